import LedgerRecords
package import Bytes

/// The search for a transaction that may no longer be in memory. It reads files, so it is done
/// beside the threads that others wait for.
package struct OldTransactionSearch: Sendable {
  /// The transaction's id.
  let id: TransactionID
  let key: TransactionKey
  let position: UInt64
  let files: OldTransactionFiles

  /// The last event that is searched. Later ones were in the ledger's memory.
  package var through: EventSequence { files.through }

  /// The id's entry; an empty one if no file has the id.
  func entry() throws(TransactionHistoryError) -> TransactionEntry {
    var place: Int?
    return try files.entry(of: id, key, at: position, near: &place)
  }

  /// The status of the transaction, as ``LedgerState/lookup(_:)`` returns it.
  package func lookup() throws(TransactionHistoryError) -> TransactionLookup {
    TransactionLookup(try entry())
  }

  /// Whether a payment with this payload would be new, as ``LedgerState/precheck(_:fingerprint:)``
  /// returns it.
  package func precheck(fingerprint: UInt64) throws(TransactionHistoryError) -> Precheck {
    Precheck(try entry(), fingerprint: fingerprint)
  }
}

/// What a ledger's memory says of an id, or the search in files that decides it.
package enum FromMemory<Answer: Sendable>: Sendable {
  /// The answer.
  case known(Answer)
  /// The id may be old.
  case search(OldTransactionSearch)

  func map<Other>(_ transform: (Answer) -> Other) -> FromMemory<Other> {
    switch self {
    case .known(let answer): .known(transform(answer))
    case .search(let search): .search(search)
    }
  }
}

extension TransactionLookup {
  init(_ entry: TransactionEntry) {
    if entry.isEmpty {
      self = .unknown
    } else {
      self =
        entry.code == .applied ? .applied(entry.sequence) : .rejected(entry.sequence, entry.code)
    }
  }
}

extension Precheck {
  init(_ entry: TransactionEntry, fingerprint: UInt64) {
    if entry.isEmpty {
      self = .new
    } else {
      self =
        entry.fingerprint == fingerprint
        ? .known(entry.sequence, entry.code) : .conflict(entry.sequence)
    }
  }
}
