// What the ledger answers. The objects also have all other fields that the node has sent.

import { type Decimal, isDecimal } from "./amounts.js";
import type { Account, Entry, Hold, Movement, StatementLine, Trial } from "./tables.js";

export type { Account, Entry, Hold, Movement, StatementLine, Trial };
export type Fields = Record<string, unknown>;
export type Metadata = Record<string, string>;

/** The sums of an account at one moment. */
export interface Sums {
  balance: Decimal;
  available: Decimal;
  received: Decimal;
  sent: Decimal;
  held_in: Decimal;
  held_out: Decimal;
}

/** An operation with its outcome, or an expiry. */
export interface LedgerEvent extends Trial {
  sequence: number;
}

export interface FeedEvent extends LedgerEvent {
  /** Where to go on after it. */
  position: string;
}

/** The sums of some accounts in one currency. */
export interface Total extends Sums {
  currency: string;
  accounts: number;
}

/** An account, or a name that ends with `/` and stands for all accounts below it. */
export interface Branch {
  name: string;
  is_account: boolean;
  totals: Total[];
}

export interface Currency {
  currency: string;
  decimals: number;
}

/** The bounds of a past balance. They allow for entries whose time no stamp proves. */
export interface BalanceRange {
  least: Decimal;
  greatest: Decimal;
}

export interface Statement {
  account: string;
  currency: string;
  opening: { balance: Decimal };
  entries: StatementLine[];
  closing: { balance: Decimal };
}

/** The movements of an account in a period, in the order of the log, with its balances. */
export interface Movements {
  account: string;
  currency: string;
  opening: Decimal;
  movements: Movement[];
  closing: Decimal;
}

/** The sums of an account in a period, or of those below a name. A total has no name. */
export interface TrialBalanceRow {
  name?: string;
  currency: string;
  opening: Decimal;
  received: Decimal;
  sent: Decimal;
  closing: Decimal;
  /** The debit and the credit balances of its accounts, each added up. */
  closing_debit?: Decimal;
  closing_credit?: Decimal;
}

export interface TrialBalance {
  ledger?: string | null;
  zone?: string;
  rows: TrialBalanceRow[];
  totals: TrialBalanceRow[];
  /** Whether its days are closed, so that it never changes. */
  final: boolean;
  sequence: number;
}

/** Returns a value if it has the right form, and throws otherwise. */
export type Reader<T> = (value: unknown) => T;

function checked<T>(test: (value: unknown) => boolean): Reader<T> {
  return (value) => {
    if (!test(value)) throw new TypeError("the response has an unexpected format");
    return value as T;
  };
}

export const text = checked<string>((value) => typeof value === "string");
export const policy = checked<string>((value) => /^quorum /m.test(text(value)));
export const signed = checked<string>((value) => text(value).includes("\n— "));
export const count = checked<number>(Number.isSafeInteger);
export const decimal = checked<Decimal>(isDecimal);
export const object = checked<Fields>((value) => typeof value === "object" && value !== null);
const flag = checked<boolean>((value) => typeof value === "boolean");
const array = checked<unknown[]>(Array.isArray);

export function list<T>(read: Reader<T>): Reader<T[]> {
  return (value) => array(value).map((item) => read(item));
}

/** An object of which these fields are checked. */
function having<T>(fields: { [Name in keyof T]?: Reader<unknown> }): Reader<T> {
  return (value) => {
    for (const [name, read] of Object.entries(fields))
      (read as Reader<unknown>)(object(value)[name]);
    return value as T;
  };
}

const ofSums = {
  balance: decimal,
  available: decimal,
  received: decimal,
  sent: decimal,
  held_in: decimal,
  held_out: decimal,
};
const asked = (value: unknown): unknown => value === undefined || value === "all" || decimal(value);
const outcome = { transaction_id: text, type: text, code: text, duplicate: flag };
const balance = having<Sums>({ balance: decimal });
const row = having<TrialBalanceRow>({
  opening: decimal,
  received: decimal,
  sent: decimal,
  closing: decimal,
});

export const sums = having<Sums>(ofSums);
export const account = having<Account>({
  ...ofSums,
  account: text,
  currency: text,
  version: count,
});
export const entry = having<Entry>({ ...ofSums, account: text, number: count, amount: decimal });
export const trial = having<Trial>({ ...outcome, amount: asked, entries: list(entry) });
export const hold = having<Hold>({ amount: decimal, captured: decimal, remaining: decimal });
export const total = having<Total>({ ...ofSums, currency: text });
export const branch = having<Branch>({ name: text, totals: list(total) });
export const currency = having<Currency>({ currency: text, decimals: count });
export const trialBalance = having<TrialBalance>({ rows: list(row), totals: list(row) });
export const movements = having<Movements>({
  opening: decimal,
  movements: list(having<Movement>({ transaction_id: text, date: text, amount: decimal })),
  closing: decimal,
});
export const statement = having<Statement>({
  opening: balance,
  entries: list(having<StatementLine>({ amount: decimal, balance: decimal })),
  closing: balance,
});

export function event(value: unknown): LedgerEvent {
  return { ...trial(value), sequence: count(object(object(value).event).sequence) };
}

/** An answer without entries. */
export function briefEvent(value: unknown): LedgerEvent {
  return { ...having<LedgerEvent>({ ...outcome, sequence: count })(value), entries: [] };
}
