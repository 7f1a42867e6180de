import Bytes

/// An applied operation that a capture, a void or a refund names by its id.
package struct Original: Sendable {
  /// Its event.
  let sequence: EventSequence
  /// Its record, if that is a payment and was read.
  var payment: PaymentOperation?
  /// Its facts and those of its members, if some may have left the ledger's memory.
  var steps: [StepFacts] = []
}

/// The id of an operation that another one refers to.
package struct OperationReference: Hashable, Sendable {
  let id: TransactionID
  /// Whether it may be a payment of which the ledger has no facts. Then its record is read.
  let mayBePayment: Bool
}

/// The search for an original that the ledger's memory does not describe. It reads files; any
/// thread may run it.
package struct OriginalSearch: Sendable {
  fileprivate enum Place {
    case known(EventSequence)
    case old(OldTransactionFiles?, StepArchive)
  }

  /// The id of the original.
  package let id: TransactionID
  fileprivate let place: Place
  fileprivate let past: (any TransactionHistory)?

  /// Runs searches, and returns the originals that exist.
  package static func run(
    _ searches: [OriginalSearch]
  ) throws(TransactionHistoryError) -> [TransactionID: Original] {
    var found: [TransactionID: Original] = [:]
    for search in searches where found[search.id] == nil { found[search.id] = try search.run() }
    return found
  }

  private func run() throws(TransactionHistoryError) -> Original? {
    var original: Original
    switch place {
    case .known(let sequence): original = Original(sequence: sequence)
    case .old(let files, let archive):
      guard case .applied(let found)? = try files?.search(for: id)?.lookup() else { return nil }
      original = Original(sequence: found, steps: try archive.facts(of: found))
    }
    guard original.steps.isEmpty else { return original }
    guard let logged = try past?.find(id, at: original.sequence) else { throw .segment(.zero) }
    original.payment = logged.payment
    return original
  }
}

extension LedgerState {
  /// What must be read from files before these operations can be decided.
  package func originalSearches(for operations: [ClientOperation]) -> [OriginalSearch] {
    var searches: [OriginalSearch] = []
    for operation in operations {
      for reference in operation.content.references {
        let key = TransactionKey(reference.id)
        let position = transactions.position(key)
        let entry = transactions.locate(key, at: position).entry
        if entry.isEmpty {
          guard old.evictedThrough > .zero, old.mayContain(reference.id, at: position) else {
            continue
          }
          searches.append(
            OriginalSearch(id: reference.id, place: .old(oldTransactions, stepArchive), past: past))
        } else if entry.code == .applied, reference.mayBePayment, !steps.has(entry.sequence) {
          searches.append(
            OriginalSearch(id: reference.id, place: .known(entry.sequence), past: past))
        }
      }
    }
    return searches
  }

  /// Finds the originals of the decoded batch that only files describe. If it must not read files
  /// (`readsFiles`), throws ``LedgerError/mustReadFiles`` instead.
  mutating func resolveOriginals(readsFiles: Bool) throws(LedgerError) {
    if !originals.isEmpty { originals = [:] }
    guard claimed == nil else { return resolveClaimedOriginals() }
    let searches = operations.isEmpty ? [] : originalSearches(for: operations)
    guard !searches.isEmpty else { return }
    guard readsFiles, past != nil else { throw .mustReadFiles }
    do { originals = try OriginalSearch.run(searches) } catch { throw LedgerError(error) }
  }

  /// The event of the applied operation with an id, if that is in memory.
  func recentSequence(ofApplied id: TransactionID) -> EventSequence? {
    let key = TransactionKey(id)
    let entry = transactions.locate(key, at: transactions.position(key)).entry
    return !entry.isEmpty && entry.code == .applied ? entry.sequence : nil
  }
}
