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
  /// The id.
  package let id: TransactionID
  /// Whether it may be a payment of which the ledger has no facts. Then its record is read.
  package let mayBePayment: Bool
}

/// The search for originals that the ledger's memory does not describe. It reads files; any thread
/// may run it.
package struct OriginalSearch: Sendable {
  /// The applied operations whose ids are in memory.
  fileprivate var recent: [(id: TransactionID, sequence: EventSequence)] = []
  /// The ids that may have left memory.
  fileprivate var old: [TransactionID] = []
  fileprivate var sources: (ids: OldTransactionFiles?, steps: StepArchive)?
  fileprivate let past: (any TransactionHistory)?

  /// Whether there is nothing to search for.
  package var isEmpty: Bool { recent.isEmpty && old.isEmpty }

  /// The originals that exist. Stops once they have more than `stepCountMax` steps together.
  package func run(
    stepCountMax: Int = .max
  ) throws(TransactionHistoryError) -> [TransactionID: Original] {
    guard let (ids, archive) = sources else { return [:] }
    var places = recent.map { (id: $0.id, sequence: $0.sequence, isCertain: true) }
    for id in old { places += try ids?.appliedEvents(of: id).map { (id, $0, false) } ?? [] }
    // In this order each batch of the log is read once.
    places.sort { $0.sequence < $1.sequence }
    var (found, stepCount) = ([TransactionID: Original](), 0)
    for (id, sequence, isCertain) in places where stepCount <= stepCountMax && found[id] == nil {
      var original = Original(sequence: sequence, steps: try archive.facts(of: sequence))
      if !isCertain || original.steps.isEmpty {
        guard let logged = try past?.find(id, at: sequence) else {
          guard !isCertain else { throw .segment(.zero) }
          continue
        }
        if original.steps.isEmpty { original.payment = logged.payment }
      }
      found[id] = original
      stepCount += original.steps.count
    }
    return found
  }
}

extension LedgerState {
  /// What must be read from files before operations with these references can be decided.
  /// `findsAll`: the search also returns the originals that memory describes.
  package func originalSearch(
    for references: some Sequence<OperationReference>, findsAll: Bool = false
  ) -> OriginalSearch {
    var search = OriginalSearch(past: past)
    for reference in references {
      let key = TransactionKey(reference.id)
      let position = transactions.position(key)
      let entry = transactions.locate(key, at: position).entry
      if entry.isEmpty {
        guard old.evictedThrough > .zero, old.mayContain(reference.id, at: position) else {
          continue
        }
        search.old.append(reference.id)
      } else if entry.code == .applied, findsAll || reference.mayBePayment,
        steps.has(entry.sequence) ? findsAll : reference.mayBePayment
      {
        search.recent.append((reference.id, entry.sequence))
      }
    }
    if !search.isEmpty { search.sources = (oldTransactions, stepArchive) }
    return search
  }

  /// Finds the originals of the decoded batch that only files describe. If it must not read files
  /// (`readsFiles`), throws ``LedgerError/mustReadFiles`` instead.
  mutating func resolveOriginals(readsFiles: Bool) throws(LedgerError) {
    if !originals.isEmpty { originals = [:] }
    guard claimed == nil else { return resolveClaimedOriginals() }
    guard !operations.isEmpty else { return }
    let search = originalSearch(for: operations.lazy.flatMap(\.content.references))
    guard !search.isEmpty else { return }
    guard readsFiles, past != nil else { throw .mustReadFiles }
    do { originals = try search.run() } catch { throw LedgerError(error) }
  }

  /// The event of the applied operation with an id, if that is in memory.
  func recentSequence(ofApplied id: TransactionID) -> EventSequence? {
    let key = TransactionKey(id)
    let entry = transactions.locate(key, at: transactions.position(key)).entry
    return !entry.isEmpty && entry.code == .applied ? entry.sequence : nil
  }
}
