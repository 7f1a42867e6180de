import type { Fields, LedgerEvent } from "./answers.js";

/** The base of all errors of a call. The subclass says what became of an operation. */
export class SyncpayError extends Error {}

/** The ledger has logged and rejected the operation. Its id stays rejected. */
export class Rejected extends SyncpayError {
  override readonly name = "Rejected";
  readonly code: string;

  constructor(readonly event: LedgerEvent) {
    super(`${event.error ?? "rejected"} (${event.code})`);
    this.code = event.code;
  }
}

/** A node has refused the request, and logged nothing: it is wrong, or not allowed. */
export class Refused extends SyncpayError {
  override readonly name = "Refused";

  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly fields: Fields = {},
  ) {
    super(`${message} (${code})`);
  }
}

/** The call has ended, and the operation may have been applied. Send it again with the same id. */
export class InDoubt extends SyncpayError {
  override readonly name = "InDoubt";

  constructor(
    readonly transactionId: string,
    cause: Error,
  ) {
    // After an abort, the cause is the signal's reason.
    const isAborted = cause instanceof Unavailable && "cause" in cause;
    super(`${transactionId} may or may not have been applied: ${cause.message}`, {
      cause: isAborted ? cause.cause : cause,
    });
  }
}

/** The time is up or the call was aborted, and it has changed nothing. */
export class Unavailable extends SyncpayError {
  override readonly name = "Unavailable";
}

/** A receipt does not prove its operation. */
export class Unproven extends SyncpayError {
  override readonly name = "Unproven";
}
