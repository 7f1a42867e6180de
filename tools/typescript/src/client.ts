import type { Amount, Decimal } from "./amounts.js";
import * as answers from "./answers.js";
import { Batcher } from "./batching.js";
import { type Refused, SyncpayError, Unproven } from "./errors.js";
import { type CallOptions, type ClientOptions, Nodes } from "./nodes.js";
import type { Operation } from "./operations.js";
import { known, plain } from "./options.js";
import {
  ask,
  cursorOf,
  feed,
  get,
  orNull,
  pageCount,
  pages,
  type Query,
  segment,
} from "./reading.js";
import { type Receipt, type ReceiptOptions, verifyReceipt } from "./receipts.js";
import { dryRunAll, sendAll } from "./sending.js";

export type Time = Date | string;

export interface AccountOptions extends CallOptions {
  /** Without one it is USD, or else the account's only one. */
  currency?: string;
}

interface Period {
  from?: Time;
  to?: Time;
  order?: "asc" | "desc";
}

/** Texts match exactly. A group matches by its members too. */
export interface Search extends CallOptions, Period {
  reference?: string;
  metadata?: answers.Metadata;
  /** The id of the hold or the payment that a capture, a void or a refund is of. */
  original?: string;
  account?: string;
  currency?: string;
  type?: string | readonly string[];
  /** Like `type`, and a group also matches by the types of its members. */
  includes?: string | readonly string[];
  /** The first and the last value date that the client gave, both inclusive. */
  value_date_from?: string;
  value_date_through?: string;
  /** Only operations with a forced posting. */
  force?: true;
  /** Only operations of the accounts under this prefix, which must end in "/". */
  prefix?: string;
  /** Only operations with a leg of this amount. It needs `currency`. */
  amount?: Amount;
  status?: "applied" | "rejected";
}

const accountPath = (name: string): string => `/v1/accounts/${segment(name)}`;

function about<T extends { transaction_id: string }>(
  id: string,
  read: answers.Reader<T>,
): answers.Reader<T> {
  return (body) => {
    if (read(body).transaction_id !== id) throw new RangeError("it is about another operation");
    return read(body);
  };
}

function only<T>([outcome]: (T | SyncpayError)[]): T {
  if (outcome instanceof SyncpayError) throw outcome;
  return outcome;
}

/** Sends each request to one node after the other, until there is a definite answer. */
export class Client {
  readonly #nodes: Nodes;
  readonly #batcher: Batcher;

  /** `nodes`: one URL or several. The other members are found through them. */
  constructor(nodes: string | readonly string[], options: ClientOptions = {}) {
    this.#nodes = new Nodes(Array.isArray(nodes) ? nodes : [String(nodes)], options);
    this.#batcher = new Batcher(this.#nodes);
  }

  /** Applies an operation once. Throws Rejected, Refused, InDoubt or Unavailable. */
  async send(operation: Operation, options: CallOptions = {}): Promise<answers.LedgerEvent> {
    return only([await this.#batcher.send(operation, options)]);
  }

  /**
   * Applies independent operations, and returns the outcome or the error of each.
   *
   * They are applied in order, unless a failure makes it send some of them again: use a group for
   * those that need each other. The time limit holds for each request, of up to a thousand. With
   * `entries: false` it is faster, and an event has no entries, amount or sentence.
   */
  sendAll(
    operations: Iterable<Operation>,
    options: CallOptions & { entries?: boolean } = {},
  ): Promise<(answers.LedgerEvent | SyncpayError)[]> {
    return sendAll(this.#nodes, operations, options);
  }

  /** What `send` would do now. Nothing is logged, and a rejection is no error. */
  async dryRun(operation: Operation, options: CallOptions = {}): Promise<answers.Trial> {
    return only<answers.Trial>(await this.dryRunAll([operation], options));
  }

  /** The same for operations that are applied in order. They must fit into one request. */
  dryRunAll(
    operations: Iterable<Operation>,
    options: CallOptions = {},
  ): Promise<(answers.Trial | Refused)[]> {
    return dryRunAll(this.#nodes, operations, options);
  }

  /** Reads any route: JSON, or else text. Only routes under /v1 have their amounts as strings. */
  async get(path: string, query: Query = {}): Promise<unknown> {
    if (!path.startsWith("/")) throw new TypeError("a path begins with a slash");
    return ask(this.#nodes, path, plain(query), (body) => body);
  }

  /** An account as it is now; null if it does not exist. */
  async account(name: string, options: AccountOptions = {}): Promise<answers.Account | null> {
    return orNull(
      "unknown_account",
      get(this.#nodes, accountPath(name), plain(options), answers.account),
    );
  }

  /** The sums of an account after an event. */
  async sumsAfter(
    name: string,
    sequence: number,
    options: AccountOptions = {},
  ): Promise<answers.Sums> {
    return get(
      this.#nodes,
      accountPath(name),
      { ...plain(options), at_sequence: String(sequence) },
      answers.sums,
    );
  }

  /** The balance of an account at a time, as far as the error bounds of the stamps say. */
  async balanceAt(
    name: string,
    at: Time,
    options: AccountOptions = {},
  ): Promise<answers.BalanceRange> {
    return get(this.#nodes, accountPath(name), { ...plain(options), at }, (value) => {
      const body = answers.object(value);
      const bound = (name: string) => answers.decimal(body[`${name}_with_undatable`] ?? body[name]);
      return { least: bound("balance_least"), greatest: bound("balance_greatest") };
    });
  }

  /** The balance from the operations that are dated up to and including a day. */
  async balanceOn(name: string, day: string, options: AccountOptions = {}): Promise<Decimal> {
    return get(this.#nodes, accountPath(name), { ...plain(options), on: day }, (body) =>
      answers.decimal(answers.object(body).balance),
    );
  }

  /** The accounts that pass all given filters, in the order of their names. */
  async *accounts(
    options: CallOptions & {
      prefix?: string;
      /** A name in which each part that is `*` matches any one part. */
      pattern?: string;
      /** Up to 100 names, which are read at one moment. Unknown ones are left out. */
      names?: readonly string[];
      currency?: string;
      metadata?: answers.Metadata;
      state?: "open" | "frozen" | "closed" | "receive_only";
      /** The bounds of the balance are inclusive, and need `currency`. */
      balance_min?: Amount;
      balance_max?: Amount;
    } = {},
  ): AsyncGenerator<answers.Account, void, undefined> {
    const { names, ...filters } = plain(options);
    if (names !== undefined && !Array.isArray(names)) throw new TypeError("names is an array");
    if (names?.length === 0) return;
    const named = new URLSearchParams(names?.map((name) => ["account", name]));
    yield* pages(this.#nodes, `/v1/accounts${names ? `?${named}` : ""}`, filters, answers.account);
  }

  /** The entries of an account, by default the oldest first. */
  entries(
    name: string,
    options: AccountOptions & Period & { reference?: string } = {},
  ): AsyncGenerator<answers.Entry, void, undefined> {
    const query = { ...plain(options), order: options.order ?? "asc" };
    return pages(this.#nodes, `${accountPath(name)}/entries`, query, answers.entry);
  }

  /** The statement from `from` to before `to`. Days are those of the books, unless `dates` is "time". */
  async statement(
    name: string,
    options: AccountOptions & { from: Time; to: Time; dates?: "value" | "time" },
  ): Promise<answers.Statement> {
    return get(this.#nodes, `${accountPath(name)}/statement`, plain(options), answers.statement);
  }

  /** The entries of an account that moved money in a period, by date. Both days count. */
  async movements(
    name: string,
    options: AccountOptions & { from?: string; through?: string } = {},
  ): Promise<answers.Movements> {
    const movements: answers.Movement[] = [];
    const read = (body: unknown) => ({ page: answers.movements(body), cursor: cursorOf(body) });
    for (const query: Query = { ...plain(options), account: name, limit: pageCount }; ; ) {
      const { page, cursor } = await get(this.#nodes, "/v1/movements", query, read);
      movements.push(...page.movements);
      if (!cursor) return { ...page, movements };
      query.cursor = cursor;
    }
  }

  /** Both days count. With `depth`, accounts are added up by so many parts of their names. */
  async trialBalance(
    options: CallOptions & {
      from?: string;
      through?: string;
      prefix?: string;
      pattern?: string;
      depth?: number;
      currency?: string;
    } = {},
  ): Promise<answers.TrialBalance> {
    const rows: answers.TrialBalanceRow[] = [];
    for (const query: Query = { ...plain(options), limit: pageCount }; ; ) {
      const read = (body: unknown) => ({
        page: answers.trialBalance(body),
        cursor: cursorOf(body),
      });
      const { page, cursor } = await ask(this.#nodes, "/v1/trial-balance", query, read);
      rows.push(...page.rows);
      if (!cursor) return { ...page, rows };
      query.cursor = cursor;
    }
  }

  /** The last day that is closed; null if none is. */
  closedThrough(options: CallOptions = {}): Promise<string | null> {
    return ask(this.#nodes, "/v1/periods", plain(options), (body) => {
      const day = answers.object(body).closed_through;
      return day === null ? null : answers.text(day);
    });
  }

  /** The sums of the accounts with a prefix or a pattern, for each currency. */
  totals(
    options: CallOptions & { prefix?: string; pattern?: string } = {},
  ): Promise<answers.Total[]> {
    const read = (body: unknown) => answers.list(answers.total)(answers.object(body).totals);
    return ask(this.#nodes, "/v1/totals", plain(options), read);
  }

  /** The names that continue a prefix up to the next `/`, with their totals. */
  branches(
    options: CallOptions & { prefix?: string } = {},
  ): AsyncGenerator<answers.Branch, void, undefined> {
    return pages(this.#nodes, "/v1/branches", plain(options), answers.branch);
  }

  /** The currencies of ISO 4217, and the defined ones. */
  currencies(options: CallOptions = {}): Promise<answers.Currency[]> {
    const read = (body: unknown) => answers.list(answers.currency)(answers.object(body).currencies);
    return ask(this.#nodes, "/v1/currencies", plain(options), read);
  }

  /** A hold as it is now, also after its end; null if there is none. */
  async hold(
    id: string,
    options: CallOptions & { member?: number } = {},
  ): Promise<answers.Hold | null> {
    const found = ask(
      this.#nodes,
      `/v1/holds/${segment(id)}`,
      plain(options),
      about(id, answers.hold),
    );
    return orNull("hold_unknown", found);
  }

  /** The open holds. */
  holds(
    options: AccountOptions & { account?: string } = {},
  ): AsyncGenerator<answers.Hold, void, undefined> {
    return pages(this.#nodes, "/v1/holds", plain(options), answers.hold);
  }

  /** The outcome of an operation, also if it was rejected; null if the id is unknown. */
  async operation(id: string, options: CallOptions = {}): Promise<answers.LedgerEvent | null> {
    const found = ask(
      this.#nodes,
      `/v1/operations/${segment(id)}`,
      plain(options),
      about(id, answers.event),
    );
    return orNull("transaction_unknown", found);
  }

  /** The logged operations that pass all given filters, by default the newest first. */
  operations(search: Search = {}): AsyncGenerator<answers.LedgerEvent, void, undefined> {
    return pages(this.#nodes, "/v1/operations", plain(search), answers.event);
  }

  /**
   * The events after a position or a sequence, in order and each once, whichever nodes fail.
   *
   * It waits for new ones; with `follow: false` it ends with those that exist when it begins. To go
   * on after an error or a restart, pass the `position` of the last event. That is refused if the
   * cluster has another history up to there. "end" begins when the first event is asked for.
   */
  events(
    options: CallOptions & {
      after?: string | number;
      prefix?: string;
      type?: Search["type"];
      follow?: boolean;
    } = {},
  ): AsyncGenerator<answers.FeedEvent, void, undefined> {
    const { after = 0, follow = true, ...query } = plain(options);
    return feed(this.#nodes, String(after), follow, query);
  }

  /** The public keys whose signatures count. Save them when you trust the nodes. */
  trustPolicy(options: CallOptions = {}): Promise<string> {
    return ask(this.#nodes, "/v1/trust-policy", plain(options), answers.policy);
  }

  /** The proof that an operation was applied, verified under a trust policy. */
  async receipt(
    id: string,
    policy: string,
    options: CallOptions & ReceiptOptions = {},
  ): Promise<Receipt> {
    known(options, ["signal", "anyOutcome", "succession"]);
    const path = options.anyOutcome
      ? `/v1/receipts/${segment(id)}`
      : `/v1/payments/${segment(id)}/receipt`;
    const text = await ask(this.#nodes, path, { signal: options.signal }, answers.signed);
    const receipt = await verifyReceipt(text, policy, options);
    if (receipt.transaction_id !== id) throw new Unproven("the receipt is of another operation");
    return receipt;
  }
}
