// What can be asked of the ledger. Without a currency, it is USD. A day is like "2026-11-30".
// biome-ignore-all lint/complexity/noArguments: The types must not allow the argument that is refused.

import { type Amount, exact, fromMinorUnits, toMinorUnits } from "./amounts.js";
import type { Fields, Metadata } from "./answers.js";
import { known, namesOf, optionHint, plain, refuseMisplaced } from "./options.js";
import { requestFields } from "./tables.js";

/** Fields of related types. They are read too, so that the node refuses them instead of losing them. */
const misplaced: Record<string, string | undefined> = {
  payment: "timeout_seconds",
  hold: "value_date",
  adjust_hold: "value_date",
  void: "amount value_date",
};

/**
 * A plain copy of an operation's fields. They are also read by name, because a getter of a class or
 * a proxy is not enumerable, and a refund without its amount would move everything.
 */
function fieldsOf(given: object, type = (given as Fields).type): Fields {
  const fields: Fields = { ...given, type };
  const own = requestFields[String(type)] ?? "amount";
  const names = `transaction_id ${own} ${misplaced[String(type)] ?? ""}`.trim().split(" ");
  for (const name of names) {
    const value = name in fields ? fields[name] : (given as Fields)[name];
    if (typeof value === "function" || typeof value === "symbol") {
      throw new TypeError(`${name} is a value, and not a ${typeof value}`);
    }
    if (value !== undefined) fields[name] = value;
  }
  // A class may have other getters for its own use, unless one could be a mistyped amount.
  const others = namesOf(given).filter((name) => !(name in fields) && !names.includes(name));
  refuseMisplaced(others);
  if (others.length && fields.amount === undefined && (type === "refund" || type === "capture")) {
    throw new TypeError(
      `a ${type} without an amount moves all, and ${others[0]} is no field of it`,
    );
  }
  if ("toJSON" in fields) throw new TypeError("the fields of an operation have no toJSON");
  if (Array.isArray(fields.operations)) {
    fields.operations = fields.operations.map((member) => fieldsOf(member));
  }
  return fields;
}

/** A ULID. Ids that ascend with time cost a node least. */
function newId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(10));
  const bits = bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), BigInt(Date.now()));
  const digits = [...bits.toString(32).padStart(26, "0")];
  const letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
  return `txn_${digits.map((digit) => letters[Number.parseInt(digit, 32)]).join("")}`;
}

/** The operations whose ids the client has made. */
const unnamed = new WeakSet<Operation>();
/** Those of them that are groups with a leg whose id is the caller's. */
const dropping = new WeakSet<Operation>();

/** Legs have no ids, so a second run of the application would pay such a group again. */
export function refuseDroppedIds(operation: Operation): void {
  if (dropping.has(operation)) {
    throw new TypeError("a leg has an id, but its group has none; call withId on the group");
  }
}

/** It has its id from its creation on, so sending the same value again is always safe. */
export class Operation {
  readonly fields: Readonly<Fields>;

  constructor(
    fields: Fields,
    readonly id: string,
  ) {
    // A node makes a new id for each request without one, so a retry would pay again.
    if (typeof id !== "string" || !id.trim())
      throw new TypeError("an id is a string, and not empty");
    this.fields = JSON.parse(JSON.stringify(fieldsOf(fields), refusingLoss));
  }

  /** The same with an id that the application can derive again after its own crash. */
  withId(id: string): Operation {
    return new Operation(this.fields, id);
  }

  /** The operation with its id, as the JSON that the HTTP API takes. Store it to send it later. */
  static stringify(operation: Operation): string {
    refuseDroppedIds(operation);
    return JSON.stringify({ ...operation.fields, transaction_id: operation.id });
  }

  /** Reads what `stringify` or another client has stored. Throws for other texts. */
  static parse(text: string): Operation {
    const { transaction_id: id, ...fields } = JSON.parse(text) ?? {};
    if (typeof id !== "string" || typeof fields.type !== "string") {
      throw new TypeError("a stored operation is an object with a type and a transaction_id");
    }
    return new Operation(fields, id);
  }
}

// JSON would make null of NaN, and {} of a Map. A node takes these for absent, and then moves all.
function refusingLoss(name: string, value: unknown): unknown {
  if (typeof value === "number" && !Number.isSafeInteger(value)) {
    throw new TypeError(`${name} is an integer, and not ${value}`);
  }
  if (name === "amount" && value === null) throw new TypeError("an amount is not null");
  return name === "metadata" && value && typeof value === "object" ? plain(value) : value;
}

/** `extra` is an argument too many. It may be the index that `map` passes, but not options. */
function make(type: string, given: object, extra: unknown): Operation {
  if (extra !== undefined && typeof extra !== "number" && extra !== given) {
    throw new TypeError(`an operation takes no options${optionHint}`);
  }
  const fields = fieldsOf(given, type);
  if ("transaction_id" in fields || "id" in fields) throw new TypeError("give an id with withId()");
  for (const [name, value] of Object.entries(fields)) {
    const isLimit = name === "floor" || name === "ceiling";
    const isAmountWord = value === "all" || (value === "rest" && name === "amount");
    const isWord = isAmountWord || (isLimit && (value === null || value === "unlimited"));
    if (
      (isLimit || /^(expected_)?amount$|^total$|_min$|_max$/.test(name)) &&
      value !== undefined &&
      !isWord
    ) {
      fields[name] = exact(value as Amount);
    }
  }
  if (fields.spending_limit)
    fields.spending_limit = requestedLimit(fields.spending_limit as Fields);
  if (fields.spending_limits) {
    fields.spending_limits = [...(fields.spending_limits as Fields[])].map(requestedLimit);
  }
  const made = new Operation(fields, newId());
  unnamed.add(made);
  return made;
}

/** A limit that was read from an account also has fields that a request must not have. */
function requestedLimit(given: Fields): Fields {
  const { spent: _, resets: __, ...limit } = plain(given);
  return { ...limit, amount: exact(limit.amount as Amount) };
}

interface Texts {
  reference?: string;
  metadata?: Metadata;
}

interface Dated extends Texts {
  /** The day on which it is booked. */
  value_date?: string;
}

interface Leg {
  /** In a group with a `total`, the amount may be "rest". This is then the most that it takes. */
  amount_max?: Amount;
}

interface Posting extends Dated, Leg {
  /** Ignores limits and blocked accounts. A capture may exceed or outlast its hold. */
  force?: boolean;
}

interface Transfer extends Leg {
  sender: string;
  receiver: string;
  /** With `balancing` it is the most to move, and may be "all". */
  amount: Amount;
  currency?: string;
  balancing?: "sender" | "receiver" | "both";
}

interface Limit {
  amount: Amount;
  /** The period in UTC: "day", "week", "month" or "year". */
  per: string;
  /** Whether the limit gives back what a hold releases. */
  restore_released?: boolean;
}

interface OfAccount {
  account: string;
  currency?: string;
}

/** Moves money. */
export function payment(fields: Transfer & Posting): Operation {
  return make("payment", fields, arguments[1]);
}

/** Reserves money. */
export function hold(
  fields: Transfer & Texts & { timeout_seconds?: number; force?: boolean },
): Operation {
  return make("hold", fields, arguments[1]);
}

/** Moves what the hold with this id has reserved: `amount`, or all that remains. */
export function capture(
  fields: Posting & { hold: string; member?: number; amount?: Amount; final?: boolean },
): Operation {
  return make("capture", fields, arguments[1]);
}

/** Gives an open hold a new total, which includes what was captured, or a timeout from now on. */
export function adjustHold(
  fields: Texts & {
    hold: string;
    member?: number;
    amount?: Amount;
    timeout_seconds?: number;
    /** The adjustment is rejected unless the hold still has this total. */
    expected_amount?: Amount;
    force?: boolean;
  },
): Operation {
  return make("adjust_hold", fields, arguments[1]);
}

/** Releases the hold with this id. */
export function voidHold(fields: Texts & { hold: string; member?: number }): Operation {
  return make("void", fields, arguments[1]);
}

/** Moves money back along the payment, capture or group with this id. */
export function refund(
  fields: Posting & { payment: string; member?: number; amount?: Amount },
): Operation {
  return make("refund", fields, arguments[1]);
}

/** Adds metadata to the applied operation with this id. */
export function annotate(fields: { operation: string; metadata: Metadata }): Operation {
  return make("annotate", fields, arguments[1]);
}

/** A member of a group that rejects the group unless the account meets all that is given. */
export function check(
  fields: OfAccount & {
    entry_count?: number;
    balance_min?: Amount;
    balance_max?: Amount;
    available_min?: Amount;
    available_max?: Amount;
  },
): Operation {
  return make("check", fields, arguments[1]);
}

/**
 * Applies all of its members or none. If one of them has your id, the group needs one too. Those
 * whose amount is "rest" share the `total`: each asks for what the earlier ones have left.
 */
export function group(
  members: Iterable<Operation>,
  fields: Dated & { total?: Amount } = {},
): Operation {
  const given = [...members];
  const operations = given.map((member) => member.fields);
  const made = make("group", { ...fieldsOf(fields, "group"), operations }, arguments[2]);
  if (!given.every((member) => unnamed.has(member))) dropping.add(made);
  return made;
}

/** Opens an account. `floor` may be "unlimited". */
export function openAccount(
  fields: OfAccount & {
    floor?: Amount;
    ceiling?: Amount;
    spending_limit?: Limit;
    spending_limits?: readonly Limit[];
    metadata?: Metadata;
  },
): Operation {
  return make("open_account", fields, arguments[1]);
}

/** Changes what is given. Null removes a floor, a ceiling or the spending limits. */
export function changeAccount(
  fields: OfAccount & {
    floor?: Amount | null;
    ceiling?: Amount | null;
    spending_limit?: Limit | null;
    /** Replaces all spending limits. */
    spending_limits?: readonly Limit[];
    state?: "open" | "frozen" | "closed" | "receive_only";
    /** Lets freezing or blocking weaken a stricter state. */
    lift?: boolean;
    metadata?: Metadata;
    expected_version?: number;
  },
): Operation {
  return make("change_account", fields, arguments[1]);
}

/** Defines a currency outside ISO 4217. */
export function defineCurrency(fields: { currency: string; decimals: number }): Operation {
  return make("define_currency", fields, arguments[1]);
}

/**
 * Closes all days up to and including one, for good. With `unchanged_since`, it is rejected unless
 * the figures are still those of the trial balance with this `sequence`.
 */
export function closePeriod(fields: { through: string; unchanged_since?: number }): Operation {
  return make("close_period", fields, arguments[1]);
}

/**
 * Payments that divide an amount by shares, as members of a group. They add up to it exactly.
 *
 * `shares` has each receiver with its share, and `decimals` are those of the currency. Each gets its
 * share, rounded down to a minor unit. The units that are left go to those that lost most by that,
 * and among equals to the earlier ones. A part may be 0.
 */
export function split(fields: {
  sender: string;
  shares: Iterable<readonly [string, Amount]>;
  amount: Amount;
  currency?: string;
  decimals: number;
}): Operation[] {
  const { sender, currency, decimals } = fields;
  known(fields, ["sender", "shares", "amount", "currency", "decimals"]);
  const units = toMinorUnits(fields.amount, decimals);
  const shares = [...fields.shares];
  const weights = shares.map(([, share]) => toMinorUnits(share, 18));
  const total = weights.reduce((sum, weight) => sum + weight, 0n);
  if (units < 0n || total === 0n || weights.some((weight) => weight < 0n)) {
    throw new RangeError("the amount and the shares must be 0 or more, and one share must be more");
  }
  const parts = weights.map((weight) => (units * weight) / total);
  const lost = weights.map((weight) => (units * weight) % total);
  const left = Number(parts.reduce((rest, part) => rest - part, units));
  const order = [...parts.keys()].sort((one, other) => Number(lost[other] - lost[one]));
  for (const place of order.slice(0, left)) parts[place] += 1n;
  return shares.map(([receiver], place) =>
    payment({ sender, receiver, currency, amount: fromMinorUnits(parts[place], decimals) }),
  );
}
