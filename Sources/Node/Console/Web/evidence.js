// Verifies a receipt with WebCrypto, and reads its record. It follows C2SP (signed-note, tlog-checkpoint,
// tlog-cosignature, tlog-policy, tlog-proof), RFC 9162 and the pages Ledger.md and OutcomeTree.md.
// It imports nothing, because tools/verify_receipt.html has a copy.

/**
 * @typedef {{name: string, id: string, kind: number, key: Uint8Array}} Key
 * @typedef {Key | {least: number, of: Member[]}} Member A witness, or a group.
 * @typedef {{logs: Key[], quorum: Member}} Policy
 * @typedef {{text: string, origin: string, size: bigint, root: string, batch: bigint,
 *   members: ?{event: bigint, hash: string}, signatures: {name: string, bytes: Uint8Array}[]}} Checkpoint
 * @typedef {{type: string, id: string, facts: [string, string][]}} LoggedRecord
 * @typedef {{code: string, steps: string[]}} Outcome
 * @typedef {{record: LoggedRecord, event: bigint, checkpoint: Checkpoint, signers: string[], outcome: ?Outcome}} Proven
 */

export class Unproven extends Error {}

/** @param {unknown} condition @param {string} reason @returns {asserts condition} */
function demand(condition, reason) {
  if (!condition) throw new Unproven(reason);
}

const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);
const hex = (/** @type {Uint8Array} */ bytes) => [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join("");
const toBase64 = (/** @type {Uint8Array} */ bytes) => btoa(String.fromCharCode(...bytes));

/** @param {string} text */
function fromBase64(text) {
  demand(/^[A-Za-z0-9+/]*={0,2}$/.test(text) && text.length % 4 === 0, "a line is not base 64");
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** @param {string | undefined} text */
function natural(text = "") {
  demand(/^(0|[1-9]\d{0,19})$/.test(text), "a number is malformed");
  return BigInt(text);
}

/** @param {...(Uint8Array | number[])} parts */
async function sha256(...parts) {
  demand(crypto.subtle, "the browser verifies only on pages from HTTPS, localhost or a file");
  return new Uint8Array(await crypto.subtle.digest("SHA-256", Uint8Array.from(parts.flatMap((part) => [...part]))));
}

/**
 * A text as it was signed, before mail or an editor changed its line ends.
 * @param {string} text
 */
const restored = (text) => `${text.replace(/\r*\n|\r/g, "\n").trim()}\n`;

/** @param {string} name @param {number} kind @param {Uint8Array} key @returns {Promise<Key>} */
const makeKey = async (name, kind, key) =>
  ({ name, kind, key, id: hex((await sha256(utf8(`${name}\n`), [kind], key)).slice(0, 4)) });

/** @param {string} text */
async function readKey(text = "") {
  const [, name = "", id, encoded = ""] = /^([^+]+)\+([^+]+)\+(.+)$/.exec(text) ?? [];
  const bytes = fromBase64(encoded);
  const key = await makeKey(name, bytes[0], bytes.slice(1));
  demand(key.id === id, "the policy has a malformed key");
  return key;
}

/** @param {string} text @returns {Promise<Policy>} */
async function readPolicy(text) {
  /** @type {Map<string, Member>} */
  const members = new Map([["none", { least: 0, of: [] }]]);
  const member = (/** @type {string} */ name) => {
    const found = members.get(name);
    demand(found, "the policy uses a name that it does not define");
    return found;
  };
  const logs = [];
  let quorum;
  for (const line of restored(text).split("\n")) {
    const [word, name, value, ...names] = line.trim().split(/\s+/);
    if (word === "log") logs.push(await readKey(name));
    else if (word === "witness") members.set(name, await readKey(value));
    else if (word === "quorum") quorum = member(name);
    else if (word === "group") {
      const least = value === "all" ? names.length : value === "any" ? 1 : Number(natural(value));
      demand(least > 0 && new Set(names).size === names.length, "the policy has a malformed group");
      members.set(name, { least, of: names.map(member) });
    } else demand(word === "" || word.startsWith("#"), "the policy has an unknown line");
  }
  demand(logs.length && quorum, "the policy names no log or no quorum");
  return { logs, quorum };
}

/**
 * The beginning of a valid policy's SHA-256, to compare it with other copies.
 * @param {string} text
 */
export async function fingerprint(text) {
  await readPolicy(text);
  return hex(await sha256(utf8(restored(text)))).slice(0, 16);
}

/** @param {string} note @returns {Checkpoint} */
function readCheckpoint(note) {
  const gap = note.lastIndexOf("\n\n");
  demand(gap > 0, "the checkpoint has no signatures");
  const text = note.slice(0, gap + 1);
  const [origin, size, root, ...more] = text.split("\n");
  const extension = (/** @type {string} */ name) => more.find((line) => line.startsWith(`${name} `))?.split(" ");
  const members = extension("members");
  const signatures = note.slice(gap + 2, -1).split("\n").map((line) => {
    const [dash, name, encoded = "!", ...rest] = line.split(" ");
    demand(dash === "—" && rest.length === 0, "a signature's line is malformed");
    return { name, bytes: fromBase64(encoded) };
  });
  return {
    text, origin, size: natural(size), root, batch: natural(extension("batch")?.[1]), signatures,
    members: members ? { event: natural(members[1]), hash: members[2] } : null,
  };
}

/**
 * Whether a key has signed. A false signature with its id is an error.
 * @param {Key} key @param {Checkpoint} checkpoint
 */
async function hasSigned({ name, id, kind, key }, { text, signatures }) {
  const bytes = signatures.find((one) => one.name === name && hex(one.bytes.slice(0, 4)) === id)?.bytes.slice(4);
  if (!bytes || ![1, 4].includes(kind)) return false;
  demand(bytes.length === (kind === 4 ? 72 : 64), `the signature of ${name} is invalid`);
  const head = kind === 4 ? `cosignature/v1\ntime ${new DataView(bytes.buffer).getBigUint64(0)}\n` : "";
  const imported = await crypto.subtle.importKey("raw", key, "Ed25519", false, ["verify"]).catch(() => null);
  demand(imported, "this browser cannot use the key, or has no Ed25519");
  demand(await crypto.subtle.verify("Ed25519", imported, bytes.slice(-64), utf8(head + text)), `the signature of ${name} is invalid`);
  return true;
}

/**
 * The witnesses that signed, if they are enough.
 * @param {Checkpoint} checkpoint @param {Policy} policy
 */
async function signers(checkpoint, { logs, quorum }) {
  const own = logs.filter(({ name }) => name === checkpoint.origin);
  demand((await Promise.all(own.map((key) => hasSigned(key, checkpoint)))).includes(true), "no log of the policy has signed it");
  // A witness may have signed the first three lines alone.
  const plain = {
    ...checkpoint, text: `${checkpoint.text.split("\n", 3).join("\n")}\n`,
    signatures: checkpoint.signatures.flatMap(({ name, bytes }) => name.startsWith("syncpay/plain/") ? [{ name: name.slice(14), bytes }] : []),
  };
  /** @type {Set<string>} */
  const names = new Set();
  /** @param {Member} member @returns {Promise<boolean>} */
  async function holds(member) {
    if ("of" in member) return (await Promise.all(member.of.map(holds))).filter(Boolean).length >= member.least;
    const signed = await hasSigned(member, checkpoint) || await hasSigned(member, plain);
    if (signed) names.add(member.name.replace(`${checkpoint.origin}/`, ""));
    return signed;
  }
  demand(await holds(quorum), "fewer witnesses have signed than the policy requires");
  return [...names].sort();
}

/** Reads fields one after the other. */
class Reader {
  /** @param {Uint8Array} bytes */
  constructor(bytes) { this.rest = bytes; }

  /** The kind of a record, after its length. */
  kind() {
    demand(this.integer(3) === this.rest.length - 1, "the record has a wrong length");
    return this.integer(1);
  }

  /** @param {number} count */
  bytes(count) {
    demand(count <= this.rest.length, "the record ends too early");
    const taken = this.rest.subarray(0, count);
    this.rest = this.rest.subarray(count);
    return taken;
  }

  /** @param {number} count Of bytes. */
  integer(count) { return this.bytes(count).reduceRight((sum, byte) => sum * 256 + byte, 0); }

  /** A signed integer. @param {number} count Of bytes. */
  long(count = 8) { return BigInt.asIntN(8 * count, this.bytes(count).reduceRight((sum, byte) => sum << 8n | BigInt(byte), 0n)); }

  /**
   * The code and the decimals of a currency in a record.
   * @returns {[string, number]}
   */
  currency() { return [this.text(this.rest[0] < 65 ? this.short() : this.bytes(3)), this.integer(1)]; }

  varint() {
    for (let value = 0n, shift = 0n; ; shift += 7n) {
      const byte = this.integer(1);
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return value;
    }
  }

  /** Bytes after a length of one byte, or of 255 and two more. */
  short() {
    const count = this.integer(1);
    return this.bytes(count === 255 ? this.integer(2) : count);
  }

  /** @param {Uint8Array} bytes By default those after a varint length. */
  text(bytes = this.bytes(Number(this.varint()))) { return new TextDecoder().decode(bytes); }

  skipStamp() {
    const clock = this.integer(1);
    this.varint();
    this.varint();
    this.bytes(8);
    for (let count = clock & 16 ? 5 : 4; count > 0; count--) this.varint();
  }

  /** @param {boolean} isText */
  id(isText) {
    if (isText) return this.text(this.short());
    const digits = BigInt(`0x${hex(this.bytes(16))}`).toString(32).padStart(26, "0");
    return `txn_${[...digits].map((digit) => "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[parseInt(digit, 32)]).join("")}`;
  }
}

/** @param {bigint} units @param {number} decimals */
function decimal(units, decimals) {
  const digits = String(units).padStart(decimals + 1, "0");
  return decimals ? `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}` : digits;
}

/** @type {Record<number, string>} */
const types = {
  1: "payment", 4: "open_account", 12: "change_account", 13: "define_currency", 14: "payment", 15: "hold",
  16: "capture", 17: "void", 18: "refund", 19: "group", 23: "close_period", 24: "adjust_hold", 26: "annotate",
};

/** @param {Uint8Array} bytes @returns {LoggedRecord} */
function readRecord(bytes) {
  const reader = new Reader(bytes);
  const kind = reader.kind();
  const type = types[kind];
  demand(type, "the record is not an operation that this verifier knows");
  const flags = reader.integer(1);
  reader.skipStamp();
  /** @type {[string, string][]} */
  const facts = [];
  if (kind === 1) {
    facts.push(["Amount", `${decimal(reader.varint(), flags >> 2 & 7)} ${reader.text(reader.bytes(3))}`]);
    const id = reader.id(!!(flags & 1));
    facts.push(["From", reader.text()], ["To", reader.text()]);
    if (flags & 2) facts.push(["Reference", reader.text()]);
    return { type, id, facts };
  }
  const id = reader.id(!!(flags & 1));
  if (flags & 32) reader.short();
  for (let list = flags & 2 ? 2 : 0; list > 0; list--) {
    for (let count = reader.integer(1); count > 0; count--) reader.text();
  }
  const day = () => new Date(Number(reader.varint() >> 1n) * 86400000).toISOString().slice(0, 10);
  if (flags & 4) facts.push(["Value date", day()]);
  if (kind === 23) facts.push(["Closed through", day()], ["Zone", reader.text()]);
  else if ([14, 15].includes(kind)) {
    const [currency, decimals] = reader.currency();
    facts.push(["From", reader.text()], ["To", reader.text()]);
    const amount = `${decimal(reader.varint(), decimals)} ${currency}`;
    const mark = reader.integer(1);
    facts.unshift(["Amount", mark === 4 ? `${amount}, forced` : mark ? `at most ${amount}` : amount]);
  } else if (kind === 26) {
    facts.push(["Of", reader.text(reader.short())]);
    reader.bytes(2);
    for (let count = reader.integer(1); count > 0; count--) facts.push(["Annotation", `${reader.text()}: ${reader.text()}`]);
  } else if ([16, 17, 18, 24].includes(kind)) facts.push(["Of", reader.text(reader.short())]);
  else if ([4, 12].includes(kind)) facts.push(["Currency", reader.currency()[0]], ["Account", reader.text()]);
  return { type, id, facts };
}

/**
 * The policy after a change of members: a majority of its voters, and the first policy's outside witnesses.
 * @param {Uint8Array} record @param {string} origin @param {Policy} first @returns {Promise<Policy>}
 */
async function policyAfter(record, origin, first) {
  const reader = new Reader(record);
  demand(reader.kind() === 5, "a step of the succession is not a change of members");
  reader.skipStamp();
  const list = (/** @type {() => any} */ read) => Array.from({ length: reader.integer(1) }, read);
  const [voters] = [0, 1, 2].map(() => list(() => reader.integer(2)));
  /** @type {Map<number, Uint8Array>} */
  const keys = new Map(list(() => {
    const [node, , , , key] = [reader.integer(2), reader.short(), reader.short(), reader.bytes(8), reader.short()];
    return [node, key];
  }));
  const more = reader.rest.length ? reader.integer(1) : 0;
  if (more & 2) keys.forEach(() => reader.short());
  for (const node of more & 4 ? keys.keys() : []) {
    const key = reader.short();
    if (key.length) keys.set(node, key);
  }
  const signing = [...keys].filter(([node, key]) => voters.includes(node) && key.length === 32);
  const witnesses = await Promise.all(signing.map(([node, key]) => makeKey(`${origin}/node${node}`, 4, key)));
  /** @param {Member} member @returns {Member} */
  const outside = (member) => "of" in member ? { least: member.least, of: member.of.map(outside) }
    : member.name.startsWith(`${origin}/node`) ? { least: 0, of: [] } : member;
  return {
    logs: await Promise.all(signing.map(([, key]) => makeKey(origin, 1, key))),
    quorum: { least: 2, of: [{ least: Math.floor(voters.length / 2) + 1, of: witnesses }, outside(first.quorum)] },
  };
}

/**
 * The policy for a checkpoint: the given one, or one that signed changes of members lead to.
 * @param {Checkpoint} checkpoint @param {string} text @param {string} succession
 */
async function policyFor({ members, batch }, text, succession) {
  const first = await readPolicy(text);
  let policy = first;
  let event = BigInt(/^# members (\d+)\s*$/m.exec(text)?.[1] ?? 0);
  for (const step of restored(succession).split("syncpay-succession/v1\n").slice(1)) {
    const gap = step.indexOf("\n\n");
    const [record, signed] = [fromBase64(step.slice(0, gap).trim()), readCheckpoint(restored(step.slice(gap)))];
    demand(signed.members?.hash === toBase64(await sha256([0], record)), "a step of the succession names another change");
    if (signed.members.event <= event || !await signers(signed, policy).catch(() => null)) continue;
    if (!members || members.event < signed.members.event ||
      (members.event === signed.members.event && members.hash !== signed.members.hash)) {
      demand(batch < signed.batch, "the members that signed it had been replaced before");
      break;
    }
    [policy, event] = [await policyAfter(record, signed.origin, first), signed.members.event];
  }
  return policy;
}

/**
 * Whether a path leads from a leaf to the root of a tree (RFC 9162, 2.1.3.2).
 * @param {Uint8Array} leaf @param {bigint} index @param {Uint8Array[]} path @param {{size: bigint, root: string}} tree
 */
async function isIncluded(leaf, index, path, { size, root }) {
  let [node, last, hash] = [index, size - 1n, await sha256([0], leaf)];
  for (const sibling of path) {
    demand(last > 0n && sibling.length === 32, "the path is malformed");
    if (node % 2n || node === last) {
      hash = await sha256([1], sibling, hash);
      while (node && node % 2n === 0n) [node, last] = [node / 2n, last / 2n];
    } else hash = await sha256([1], hash, sibling);
    [node, last] = [node / 2n, last / 2n];
  }
  return index >= 0n && index < size && last === 0n && toBase64(hash) === root;
}

const rejections = `transaction_id_reused balance_overflow same_account currency_exponent_mismatch accounts_full insufficient_funds
  unknown_account account_frozen account_closed above_ceiling account_exists version_differs balance_not_zero currency_exists
  hold_unknown hold_captured hold_voided hold_expired amount_too_precise above_hold payment_unknown above_refundable holds_full
  holds_open check_failed currencies_full period_closed period_not_over zone_differs period_changed below_captured
  above_spending_limit amount_changed operation_unknown total_not_reached currency_differs above_amount_max
  state_stricter`.split(/\s+/);

/** @param {Uint8Array} statement @returns {Outcome} */
function readStatement(statement) {
  const reader = new Reader(statement);
  const [number] = reader.bytes(4);
  const steps = [];
  while (reader.rest.length) {
    const [first] = reader.bytes(2);
    const type = ["payment", "hold", "capture", "void", "expiry", "refund", "adjust_hold"][first & 127];
    const size = first & 128 ? 16 : 8;
    const [moved, held, decimals] = [reader.long(size), reader.long(size), reader.integer(1)];
    const currency = reader.text(first & 128 ? reader.short() : reader.bytes(3).slice().reverse());
    const [sender, receiver] = [0, 1].map(() => reader.text(reader.bytes(reader.integer(2))));
    const units = type === "hold" ? held : type === "void" ? -held : moved;
    steps.push(`${type} of ${decimal(units, decimals)} ${currency} from ${sender} to ${receiver}`);
  }
  return { code: ["applied", "duplicate"][number - 1] ?? rejections[number - 16] ?? `code ${number}`, steps };
}

/**
 * What the ledger did with a client's record; null if the checkpoint covers no outcomes.
 * @param {Uint8Array} record @param {bigint} event @param {Checkpoint} checkpoint @returns {Promise<?Outcome>}
 */
async function provenOutcome(record, event, { text, signatures }) {
  const head = text.split("\n").slice(3).find((line) => line.startsWith("outcomes "))?.split(" ");
  if (!head) return null;
  const tree = { size: natural(head[1]), root: head[2] };
  const reader = new Reader(signatures.find(({ name }) => name === "syncpay/outcome")?.bytes ?? new Uint8Array(4));
  const hidden = "its outcome was removed or changed, so it may hide a rejection";
  demand(reader.text(reader.bytes(4)) === "out1", hidden);
  let [before, after, own] = [-1n, tree.size, ""];
  for (let count = reader.integer(1); count > 0; count--) {
    const [index, leaf] = [reader.long(), reader.bytes(40)];
    demand(await isIncluded(leaf, index, Array.from({ length: reader.integer(1) }, () => reader.bytes(32)), tree), hidden);
    const sequence = new Reader(leaf).long();
    if (sequence < event) before = index;
    else if (sequence > event) after = index;
    else own = hex(leaf.subarray(8));
  }
  if (!reader.rest.length) {
    demand(record[3] === 1 && before + 1n === after, hidden);
    return { code: "applied", steps: [] };
  }
  demand(own === hex(await sha256(utf8("syncpay outcome 1"), record, reader.rest)), hidden);
  return readStatement(reader.rest);
}

/**
 * Throws Unproven unless the receipt's record is in a log that the policy's keys have signed.
 * @param {string} receipt @param {string} policy @param {string} succession
 * @returns {Promise<Proven>}
 */
export async function verifyReceipt(receipt, policy, succession = "") {
  demand(receipt.length < 1 << 20, "the text is too long for a receipt");
  const parts = /^c2sp\.org\/tlog-proof@v1\nextra (.*)\nindex (.*)\n((?:.+\n)*)\n([^]*)$/.exec(restored(receipt));
  demand(parts, "the text is not a receipt");
  const [record, index, checkpoint] = [fromBase64(parts[1]), natural(parts[2]), readCheckpoint(parts[4])];
  const names = await signers(checkpoint, await policyFor(checkpoint, policy, succession));
  const path = parts[3].split("\n").slice(0, -1).map(fromBase64);
  demand(await isIncluded(record, index, path, checkpoint), "the record is not in the signed log");
  const event = index + 1n;
  return { record: readRecord(record), event, checkpoint, signers: names, outcome: await provenOutcome(record, event, checkpoint) };
}

/**
 * What is proven, as a clause.
 * @param {Proven} proven
 */
export const conclusion = ({ outcome }) => !outcome ? "the record is in the signed log. This receipt does not prove that it was applied"
  : outcome.code === "applied" ? "the ledger applied it" : `the ledger did not apply it (${outcome.code})`;

/**
 * What is proven, as names with values.
 * @param {Proven} proven @returns {[string, string][]}
 */
export const describe = ({ record, event, checkpoint, signers, outcome }) => [
  ["Id", record.id], ["Type", record.type], ...record.facts,
  ...(outcome?.steps ?? []).map((step) => /** @type {[string, string]} */ (["Applied", step])),
  ["Event", `${event} of ${checkpoint.size}`], ["Signed by", signers.join(", ") || checkpoint.origin],
  .../** @type {[string, string][]} */ (checkpoint.text.endsWith("\nsandbox\n") ? [["Ledger", "a sandbox for tests"]] : []),
];
