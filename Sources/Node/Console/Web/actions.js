// The operations that the user makes. Each has its id first, then a dry run, then a confirmation.

import { Problem, accountPath, get, may, request } from "./api.js";
import { address, banner, button, field, fill, form, given, h, input, note } from "./dom.js";
import { ambiguity, grouped, minorUnits, shell, sum } from "./format.js";
import { cause, entryTable } from "./steps.js";

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {HTMLElement[]} fields Their names are those of the request.
 * @property {string} path
 * @property {string} [method]
 * @property {Record<string, string | number | undefined>} [fixed] Further fields of the request.
 * @property {string[]} command The equal command of syncpay.
 * @property {(fields: Record<string, string>) => string} [subject] The command's argument.
 * @property {(answer: import("./types.js").Operation) => ?string} [effect] What else it would do, as a sentence.
 */

/**
 * The options of the commands that are not named like their fields.
 * @type {Record<string, ?string>}
 */
const options = { sender: "from", receiver: "to", transaction_id: "id", value_date: "date", timeout_seconds: "timeout-seconds", expected_version: "expected-version", unchanged_since: "unchanged-since", account: null, state: null,
  spending_limit: "spending-limit", expected_amount: "expected-amount", key: "metadata", value: null };

/** The periods of spending limits. A form with several limits has a field with the name of each. */
const periods = ["day", "week", "month", "year"];

/**
 * What the API takes for the words of forms and commands.
 * @type {Record<string, boolean | null | undefined>}
 */
const meanings = { "final=false": false, "floor=rule": null, "ceiling=none": null };

/**
 * Turns the flat fields of a form into the body of a request.
 * @param {Record<string, string | number>} body
 */
function meant({ spending_limit: limit, per, restore_released: restores, key, value: text = "", ...body }) {
  const limits = periods.filter((name) => body[name]).map((name) => ({ amount: body[name], per: name, restore_released: restores === "true" }));
  return {
    ...restores ? limits.length > 0 ? { spending_limits: limits } : { spending_limit: null } : {},
    ...Object.fromEntries(Object.entries(body).filter(([name]) => !periods.includes(name)).map(([name, value]) =>
      [name, `${name}=${value}` in meanings ? meanings[`${name}=${value}`] : name === "timeout_seconds" ? Number(value) : value])),
    ...limit ? { spending_limit: limit === "none" ? null : { amount: limit, per } } : {},
    ...key ? { metadata: { [key]: text } } : {},
  };
}

const newID = () => `console-${[...crypto.getRandomValues(new Uint8Array(12))]
  .map((byte) => byte.toString(16).padStart(2, "0")).join("")}`;

/** @param {Action} action @param {Record<string, string | number>} body */
function commandLine({ command, subject }, body) {
  const limits = periods.filter((name) => body[name]).map((name) => `--spending-limits=${name}=${body[name]}`);
  const flags = Object.entries(body).filter(([name]) => !periods.includes(name)).flatMap(([name, value]) =>
    name === "restore_released" ? limits.length === 0 ? ["--spending-limit=none"] : [...limits, ...value === "true" ? ["--restore-released"] : []] :
    options[name] === null || (name === "per" && body.spending_limit === "none") ? [] : name === "final" ? ["--not-final"]
      : [`--${options[name] ?? name}=${value}${name === "key" ? `=${body.value ?? ""}` : ""}`]);
  const argument = subject?.(/** @type {Record<string, string>} */ (body));
  const node = `--node=${new URL(".", location.href).href.slice(0, -1)}`;
  return shell(["syncpay", ...command, ...flags, node, ...argument ? ["--", argument] : []]);
}

/**
 * A warning for each of these accounts that does not exist, with what may be meant.
 * @param {(string | undefined)[]} names @param {string | undefined} currency @param {string} words
 */
const absent = (names, currency, words) => Promise.all(names.map((name) => name &&
  get(accountPath(name), { currency, nearest: "true" }).then(() => null, ({ status, body }) => {
    if (status !== 404) return null;
    const hint = body.currencies?.length ? ` That name has ${body.currencies.join(", ")}.`
      : body.nearest ? ` The nearest name is ${body.nearest}.` : "";
    return banner("warning", given(`${words} ${name} in ${currency}.${hint}`));
  })));

/** @param {Action} action */
function ask(action) {
  const id = newID();
  const result = h("div", { class: "stack", "aria-live": "polite" });
  const fields = h("fieldset", {}, ...action.fields);
  const check = h("button", { class: "primary" }, "Check");
  const tools = h("div", { class: "tools" }, button("Cancel", () => dialog.close()), check);
  /** @type {HTMLDialogElement} */
  const dialog = h("dialog", { "aria-label": action.title, close: () => dialog.remove() },
    h("h2", {}, given(action.title)), form(preview, fields, result, tools));
  let round = 0;
  // Whether a try may have made the operation. A later refusal speaks only for its own try.
  let isOpen = false;
  // What is confirmed is always what was checked.
  function forget() {
    round++;
    fill(result);
    fill(tools, tools.firstChild, check);
  }
  fields.addEventListener("input", forget);

  /** @param {Record<string, string | number>} body @param {boolean} isDry @returns {Promise<import("./types.js").Operation | Problem>} */
  const send = (body, isDry) => request(action.path, { dry_run: isDry ? "true" : null }, { method: action.method ?? "POST", body: meant(body) })
    .then(JSON.parse).catch((error) => error.body?.status === "rejected" ? error.body : error)
    .then((answer) => answer instanceof Problem || answer?.transaction_id === id && answer.code ? answer
      : new Problem(0, { error: "The response cannot be read" }));

  /** @param {Record<string, string>} typed */
  async function preview(typed) {
    const mine = ++round;
    const pairs = Object.entries({ ...typed, ...action.fixed, transaction_id: id });
    const body = Object.fromEntries(pairs.filter(([, value]) => (value ?? "") !== ""));
    const answer = await send(body, true);
    const warnings = answer instanceof Problem ? []
      : answer.code === "unknown_account" ? await absent([answer.account], answer.currency, "There is no account")
        : answer.status === "applied" && answer.type === "payment"
          ? await absent([answer.sender, answer.receiver], answer.currency, "This opens the account") : [];
    if (mine !== round) return;
    if (answer instanceof Problem) return void fill(result, banner("bad", given(answer.message)));
    if (answer.status !== "applied") return void fill(result, cause(answer), ...warnings, note("This was a dry run: nothing is logged."));
    // The answer has the decimals of the currency.
    const { amount, floor, ceiling, spending_limit: limit, spending_limits: limits = [] } = answer;
    const read = { amount, floor, ceiling, spending_limit: limit?.amount, ...Object.fromEntries(limits.map((one) => [one.per, one.amount])) };
    const [doubt] = Object.entries(read).flatMap(([name, value]) => !/\.\d{3}/.test(value ?? "") && ambiguity(typed[name]) || []);
    if (doubt) return void fill(result, banner("bad", `${doubt}.`));
    const moved = answer.amount ? `, with ${grouped(answer.amount)} ${answer.currency}` : "";
    const effect = action.effect?.(answer);
    fill(result, banner("good", `It would be applied${moved}. Nothing is logged yet.`), effect && banner("warning", effect), ...warnings,
      !!answer.entries?.length && entryTable(answer), h("pre", {}, commandLine(action, body)));
    const confirm = button("Confirm", () => make(body, confirm), true);
    fill(tools, tools.firstChild, confirm);
    confirm.focus();
  }

  /** @param {Record<string, string | number>} body @param {HTMLButtonElement} confirm */
  async function make(body, confirm) {
    // The id belongs to these fields from now on.
    fields.disabled = confirm.disabled = true;
    const answer = await send(body, false);
    if (!(answer instanceof Problem)) {
      dialog.close();
      if (may("read:events")) location.hash = address("operation", { id });
      else document.querySelector(".heading")?.after(answer.status === "applied" ? banner("good", `Applied as ${id}.`) : cause(answer));
      return;
    }
    isOpen = isOpen || answer.body?.source !== "syncpay" || answer.status >= 500;
    result.firstChild?.replaceWith(banner(isOpen ? "warning" : "bad", given(`${answer.message}. `),
      isOpen && `It may have been applied. Send it again: with the id ${id}, it is applied only once.`));
    [confirm.textContent, confirm.disabled] = ["Send again", !isOpen];
  }

  document.body.append(dialog);
  dialog.showModal();
}

/** @param {string} label @param {string} name @param {string} [value] */
const required = (label, name, value) => field(label, input(name, value, { required: true }));
/** @param {string} placeholder */
const amount = (placeholder) => field("Amount", input("amount", "", { inputmode: "decimal", placeholder, required: !placeholder }));
const reference = () => field("Reference", input("reference"));

/**
 * The field for a currency. It offers those of the ledger, and has one only if that is no guess.
 * @param {string} [known]
 */
async function currencyField(known) {
  /** @type {{currency: string, in_ledger: boolean}[]} */
  const all = await get("v1/currencies").then((answer) => answer.currencies, () => []);
  const used = all.filter((one) => one.in_ledger).map((one) => one.currency);
  const made = field("Currency", input("currency", known ?? (used.length > 1 ? "" : used[0] ?? "USD"), { required: true, list: "currencies" }));
  made.append(h("datalist", { id: "currencies" }, ...used.map((code) => new Option(code))));
  return made;
}

/** @param {string} sender @param {string} [currency] */
export const pay = async (sender = "", currency = undefined) => ask({
  title: "Pay", path: "v1/payments", command: ["pay"],
  fields: [required("From", "sender", sender), required("To", "receiver"), amount(""), await currencyField(currency), reference(),
    field("Value date", input("value_date", "", { type: "date" }))],
});

/** @param {string} prefix */
export const open = async (prefix) => ask({
  title: "Open an account", path: "v1/accounts", command: ["accounts", "open"], subject: (fields) => fields.account,
  fields: [required("Name", "account", prefix), await currencyField(),
    field("Floor", input("floor", "0")), field("Ceiling", input("ceiling", "", { placeholder: "none" }))],
});

/** @param {string} through @param {number} [sequence] That of the figures on the page. */
export const closePeriod = (through, sequence) => ask({
  title: "Close a period", fixed: { unchanged_since: sequence }, path: "v1/periods/close", command: ["period", "close"],
  fields: [field("Last day", input("through", through, { type: "date", required: true })),
    note("Afterwards, no operation can be dated on this day or earlier. It cannot be undone.")],
});

/**
 * Freezes an open account, and opens any other.
 * @param {import("./types.js").Account} account
 */
export const setState = ({ account, currency, state, version }) => ask({
  title: `${state === "open" ? "Freeze" : "Reopen"} ${account}`, method: "PATCH", path: accountPath(account), fields: [],
  fixed: { currency, state: state === "open" ? "frozen" : "open", expected_version: version },
  command: ["accounts", state === "open" ? "freeze" : "reopen"], subject: () => account,
});

/** @param {import("./types.js").Account} account */
export const block = ({ account, currency, version }) => ask({
  title: `Block spending from ${account}`, method: "PATCH", path: accountPath(account), fixed: { currency, state: "receive_only", expected_version: version },
  fields: [note("Money can still arrive, and open holds can be captured.")], command: ["accounts", "block"], subject: () => account,
});

/** @param {import("./types.js").Account} account */
export const setLimits = ({ account, currency, floor, ceiling, version }) => ask({
  title: `Limits of ${account}`, method: "PATCH", path: accountPath(account), fixed: { currency, expected_version: version },
  fields: [required("Floor: an amount, unlimited or rule", "floor", floor ?? "rule"), required("Ceiling: an amount or none", "ceiling", ceiling ?? "none")],
  command: ["accounts", "set"], subject: () => account,
});

/** @param {import("./types.js").Account} account */
export const setSpendingLimit = ({ account, currency, spending_limit: limit, version }) => ask({
  title: `Spending limit of ${account}`, method: "PATCH", path: accountPath(account), fixed: { currency, expected_version: version },
  fields: [required("An amount, or none", "spending_limit", limit?.amount ?? "none"),
    field("Per (UTC)", h("select", { name: "per" }, ...periods.map((per) => h("option", { selected: per === limit?.per }, per)))),
    note("A new amount keeps what was spent. A new period starts again at 0.")],
  command: ["accounts", "set"], subject: () => account,
});

/** @param {import("./types.js").Account} account */
export const setSpendingLimits = ({ account, currency, spending_limits: limits = [], version }) => ask({
  title: `Spending limits of ${account}`, method: "PATCH", path: accountPath(account), fixed: { currency, expected_version: version },
  fields: [...periods.map((per) => field(`Per ${per} (UTC)`, input(per, limits.find((one) => one.per === per)?.amount, { inputmode: "decimal", placeholder: "none" }))),
    field("What a hold releases, for all these limits", h("select", { name: "restore_released" }, new Option("stays spent", "false"),
      new Option("can be spent again", "true", false, limits.some((one) => one.restore_released)))),
    note("A period that stays keeps what was spent. A new one starts at 0.")],
  command: ["accounts", "set"], subject: () => account,
});

/** @param {string} id */
export const annotate = (id) => ask({
  title: `Annotate ${id}`, path: `v1/operations/${encodeURIComponent(id)}/annotate`, command: ["annotate"], subject: () => id,
  fields: [field("Key", input("key", "", { required: true, pattern: "[^=]+" })), field("Value", input("value")),
    note("A later value replaces this one, but nothing can be erased from the log.")],
});

/** @param {string} id @param {number | undefined} member @param {?string} rest Null for a whole group. */
export const refund = (id, member, rest) => ask({
  title: `Refund ${id}`, path: `v1/payments/${encodeURIComponent(id)}/refund`, fixed: { member },
  fields: [...rest ? [amount(`all that remains: ${rest}`)] : [], reference()], command: ["refund"], subject: () => id,
});

/**
 * Buttons that change or end a hold, if it is open and the user may.
 * @param {import("./types.js").Hold} hold
 */
export function holdButtons({ hold, member, state, sender, receiver, amount: total, remaining, currency }) {
  if (state !== "open" || !(may("pay", sender) || may("capture", receiver))) return [];
  const ending = (/** @type {string} */ title, /** @type {HTMLElement[]} */ fields) => button(`${title}…`, () => ask({
    title: `${title} ${hold}`, path: `v1/holds/${encodeURIComponent(hold)}/${title.toLowerCase()}`, fixed: { member },
    fields: fields.map((one) => /** @type {HTMLElement} */ (one.cloneNode(true))), command: [title.toLowerCase()], subject: () => hold,
    effect({ type, amount = remaining, final }) {
      if (type === "adjust_hold") return null;
      const rest = sum([remaining], [amount]);
      return minorUnits(rest) > 0n ? `The other ${grouped(rest)} ${currency} ${final ? "are released, and the hold ends" : "stay reserved"}.` : null;
    },
  }));
  const rest = field("What is not captured", h("select", { name: "final" }, new Option("is released", ""), new Option("stays reserved", "false")));
  const changes = [amount(`the total so far: ${total}`),
    field("Expires after, in seconds", input("timeout_seconds", "", { type: "number", placeholder: "unchanged" })),
    field("Only if the total is still", input("expected_amount", "", { inputmode: "decimal", placeholder: "any amount" }))];
  return [...may("pay", sender) ? [ending("Adjust", changes)] : [], ending("Void", []), ending("Capture", [amount(remaining), rest])];
}
