import Bytes
import Ledger

/// A payment whose id may be old, and the search that decides it. The search reads files, so it is
/// done beside the node's event loop.
package struct SubmissionSearch: Sendable {
  let submission: Submission
  private let search: OldTransactionSearch
  private let fingerprint: UInt64
  /// If no file has the payment, no event up to this one has it. Later than the events in the files
  /// if the ledger's memory was asked too.
  let excludedThrough: EventSequence
  /// What is known of the payment; nil before ``run()``.
  private(set) var result: Result<Precheck, TransactionHistoryError>?

  init(
    _ submission: Submission, _ search: OldTransactionSearch, fingerprint: UInt64,
    excludedThrough: EventSequence
  ) {
    self.submission = submission
    self.search = search
    self.fingerprint = fingerprint
    self.excludedThrough = excludedThrough
  }

  /// Searches for the id. On the thread that has the work.
  package mutating func run() {
    result = Result { () throws(TransactionHistoryError) in
      try search.precheck(fingerprint: fingerprint)
    }
  }
}
