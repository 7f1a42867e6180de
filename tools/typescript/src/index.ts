/** A client of the payment ledger syncpay. Fields have the names that they have in the HTTP API. */

export { type Amount, type Decimal, fromMinorUnits, toMinorUnits } from "./amounts.js";
export type {
  Account,
  BalanceRange,
  Branch,
  Currency,
  Entry,
  FeedEvent,
  Hold,
  LedgerEvent,
  Metadata,
  Movement,
  Movements,
  Statement,
  StatementLine,
  Sums,
  Total,
  Trial,
  TrialBalance,
  TrialBalanceRow,
} from "./answers.js";
export { type AccountOptions, Client, type Search, type Time } from "./client.js";
export { InDoubt, Refused, Rejected, SyncpayError, Unavailable, Unproven } from "./errors.js";
export type { CallOptions, ClientOptions } from "./nodes.js";
export {
  adjustHold,
  annotate,
  capture,
  changeAccount,
  check,
  closePeriod,
  defineCurrency,
  group,
  hold,
  Operation,
  openAccount,
  payment,
  refund,
  split,
  voidHold,
} from "./operations.js";
export { type Receipt, type ReceiptOptions, verifyReceipt } from "./receipts.js";
export { operationTypes, outcomeCodes, postingTypes, type SpendingLimit } from "./tables.js";
