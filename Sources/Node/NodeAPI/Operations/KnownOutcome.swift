import LedgerRecords
import Books
import Bytes
import Ledger

/// The outcome that the ledger has for an id, before the operation is read from the log. A batch
/// response without entries says no more than this.
struct KnownOutcome: Sendable {
  /// The event's sequence number, or zero in a dry run.
  let sequence: EventSequence
  let code: OutcomeCode
  var isDuplicate = false
}

extension KnownOutcome {
  /// Returns nil if the id is unknown.
  init?(_ lookup: TransactionLookup) {
    switch lookup {
    case .applied(let sequence): self.init(sequence: sequence, code: .applied)
    case .rejected(let sequence, let code): self.init(sequence: sequence, code: code)
    case .unknown: return nil
    }
  }

  init(_ decided: DecidedOperation) {
    self.init(
      sequence: decided.sequence, code: decided.rejection?.code ?? .applied,
      isDuplicate: decided.isDuplicate)
  }
}

extension DecidedOperation {
  /// Creates an operation without entries, and with no more than the code of a rejection.
  init(_ operation: ClientOperation, _ known: KnownOutcome) {
    self.init(
      operation, sequence: known.sequence,
      outcome: known.code == .applied ? .applied : .rejected(Rejection(known.code)))
    isDuplicate = known.isDuplicate
  }
}
