package import LedgerRecords
import Bytes

/// An applied operation that a capture, a void or a refund names by its id.
struct Original: Sendable {
  /// The operation's event.
  let sequence: EventSequence
  /// The operation's record, if that is a payment and was read.
  var payment: PaymentOperation?
  /// The operation's facts and those of its members, if some may have left the ledger's memory.
  var steps: [StepFacts] = []
  /// The operation's fingerprint, if a search has found the operation.
  var fingerprint: UInt64?
}

/// The id and the event of an applied operation that a step names.
struct OriginalID: BitwiseCopyable {
  let key: TransactionKey
  let sequence: EventSequence
}

/// The search for originals that the ledger's memory does not describe. It reads files; any thread
/// may run it.
package struct OriginalSearch: Sendable {
  /// The applied operations whose ids are in memory.
  fileprivate var recent: [(id: TransactionID, sequence: EventSequence, fingerprint: UInt64?)] = []
  /// The ids that may have left memory.
  fileprivate var old: [TransactionID] = []
  fileprivate var sources: (ids: OldTransactionFiles?, steps: StepArchive)?
  fileprivate let past: (any TransactionHistory)?

  /// Whether there is nothing to search for.
  package var isEmpty: Bool { recent.isEmpty && old.isEmpty }

  /// Returns the originals that exist. Stops once they have more than `stepCountMax` steps
  /// together.
  func run(
    stepCountMax: Int = .max
  ) throws(TransactionHistoryError) -> [TransactionKey: Original] {
    guard let (ids, archive) = sources else { return [:] }
    var places = recent
    for id in old { places += try ids?.appliedEvents(of: id).map { (id, $0, nil) } ?? [] }
    // In this order each batch of the log is read once.
    places.sort { $0.sequence < $1.sequence }
    var found = [TransactionKey: Original]()
    var stepCount = 0
    for (id, sequence, fingerprint) in places where stepCount <= stepCountMax {
      // The files of old ids give only candidates, which their records must confirm.
      let isCertain: Bool = fingerprint != nil
      let key = TransactionKey(id)
      guard found[key] == nil else { continue }
      var original = Original(
        sequence: sequence, steps: try archive.facts(of: sequence), fingerprint: fingerprint)
      if !isCertain || original.steps.isEmpty {
        guard let logged = try past?.find(id, at: sequence) else {
          guard !isCertain else { throw .segment(.zero) }
          continue
        }
        if original.steps.isEmpty { original.payment = logged.payment }
        original.fingerprint = logged.fingerprint
      }
      found[key] = original
      stepCount += original.steps.count
    }
    return found
  }
}

extension LedgerState {
  /// Returns the search for all originals with these references, also those that memory describes.
  package func originalSearch(for references: [OperationReference]) -> OriginalSearch {
    var search = OriginalSearch(past: past)
    for reference in references {
      let key = TransactionKey(reference.id)
      let position = transactions.position(key)
      let entry = transactions.locate(key, at: position).entry
      guard entry.isEmpty || reference.mayBePayment || steps.has(entry.sequence) else { continue }
      add(reference.id, entry, at: position, to: &search)
    }
    if !search.isEmpty { search.sources = (oldTransactions, stepArchive) }
    return search
  }

  /// Adds a reference to the search. `entry` is the id's entry in memory, if it has one.
  private func add(
    _ id: TransactionID, _ entry: TransactionEntry, at position: UInt64,
    to search: inout OriginalSearch
  ) {
    if !entry.isEmpty {
      if entry.code == .applied { search.recent.append((id, entry.sequence, entry.fingerprint)) }
    } else if old.evictedThrough > .zero, old.mayContain(id, at: position) {
      search.old.append(id)
    }
  }

  /// Reads the originals of the decoded batch that only files describe, in the order of the log. If
  /// it must not read files (`readsFiles`), throws ``LedgerError/mustReadFiles`` instead.
  mutating func resolveOriginals(
    in records: borrowing RawSpan, readsFiles: Bool
  ) throws(LedgerError) {
    if !originals.isEmpty { originals = [:] }
    guard claimed == nil else { return resolveClaimedOriginals() }
    guard decodedSteps.count > 0 else { return }
    var search = OriginalSearch(past: past)
    for place in 0..<decodedSteps.count {
      let ahead = min(place + Self.lookahead, decodedSteps.count - 1)
      transactions.prefetch(decodedSteps[ahead].position)
      guard !decodedSteps[place].stated.original.isEmpty else { continue }
      let position: UInt64 = decodedSteps[place].position
      let entry = transactions.locate(decodedSteps[place].original, at: position).entry
      if !entry.isEmpty, entry.code == .applied {
        decodedSteps[place].originalSequence = entry.sequence
      }
      guard entry.isEmpty || decodedSteps[place].stated.mayNamePayment && !steps.has(entry.sequence)
      else { continue }
      add(StepName(decodedSteps[place].stated, in: records).id, entry, at: position, to: &search)
    }
    guard !search.isEmpty else { return }
    guard readsFiles, past != nil else { throw .mustReadFiles }
    search.sources = (oldTransactions, stepArchive)
    do { originals = try search.run() } catch { throw LedgerError(error) }
  }

  /// Returns the applied operation that a step of the batch names, or nil if there is none.
  func original(of step: DecodedStep) -> OriginalID? {
    let found: EventSequence? = originals.isEmpty ? nil : originals[step.original]?.sequence
    guard let sequence = found ?? recentSequence(ofOriginal: step) else { return nil }
    return OriginalID(key: step.original, sequence: sequence)
  }

  /// Returns the record of an original, if that is a payment of this batch, or one that was read.
  func payment(of original: OriginalID, in records: borrowing RawSpan) -> PaymentOperation? {
    if let found = originals[original.key], found.sequence == original.sequence {
      return found.payment
    }
    guard original.sequence > lastSequence else { return nil }
    let index = Int(original.sequence.rawValue - lastSequence.next.rawValue)
    return payment(of: decoded[index], in: records)
  }

  /// Returns the fingerprint of the applied operation that a step names, or nil if there is none.
  func fingerprint(ofOriginal step: DecodedStep) -> UInt64? {
    let entry: TransactionEntry = transactions.locate(step.original, at: step.position).entry
    guard !entry.isEmpty else { return originals[step.original]?.fingerprint }
    return entry.code == .applied ? entry.fingerprint : nil
  }

  /// Returns the event of the applied operation that a step names, if its id is in memory.
  func recentSequence(ofOriginal step: DecodedStep) -> EventSequence? {
    if step.originalSequence > .zero { return step.originalSequence }
    let entry = transactions.locate(step.original, at: step.position).entry
    return !entry.isEmpty && entry.code == .applied ? entry.sequence : nil
  }
}
