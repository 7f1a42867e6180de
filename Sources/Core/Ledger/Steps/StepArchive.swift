import LedgerRecords
package import Bytes

/// The facts of all steps as of one moment of the ledger, also those that have left its memory
/// (<doc:EndedSteps>). Any thread can read it while the ledger continues; that reads files.
package struct StepArchive: Sendable {
  /// The maximum number of keys that one event adds: each leg of a group may refund a whole group.
  static let keyCountMax = GroupOperation.memberCountMax * GroupOperation.memberCountMax

  fileprivate let memory: StepTable
  /// The segments whose ended steps may have left memory.
  fileprivate let sealed: ArraySlice<SealedResults>
  fileprivate let storage: (any DerivedFileStorage)?
  fileprivate let ids: OldTransactionFiles?
  fileprivate let accountCount: Int

  /// Returns the facts of an event's operation and of its members, in order. A payment whose record
  /// states it has none until it is refunded.
  package func facts(of sequence: EventSequence) throws(TransactionHistoryError) -> [StepFacts] {
    let recent = memory.all(of: sequence)
    guard let home = segment(of: sequence), recent.first?.id.member != nil || recent.isEmpty else {
      return Array(recent)
    }
    let first = try read(sequence, in: home)
    guard !first.isEmpty else {
      return try newestRevision(StepID(sequence, member: nil)).map { [$0] } ?? []
    }
    return try first.map { made throws(TransactionHistoryError) in
      if let facts = memory[made.id] { return facts }
      return try newestRevision(made.id) ?? made
    }
  }

  /// Returns what an open hold has added to spending limits.
  func shares(of hold: StepID) -> HoldShares? { memory.shares[hold] }

  private func segment(of sequence: EventSequence) -> SealedResults? {
    let count = partition(sealed.count) { sealed[$0].events.upperBound < sequence }
    return count < sealed.count ? sealed[count] : nil
  }

  /// Returns the last revision of a step, or nil if it has none after its first. All revisions up
  /// to the last one exist, so the distance doubles while one is found, and halves otherwise.
  private func newestRevision(_ id: StepID) throws(TransactionHistoryError) -> StepFacts? {
    var newest = StepFacts?.none
    var distance = UInt32(1)
    while distance > 0 {
      let found = try find(id, revision: (newest?.revision ?? 0) &+ distance)
      distance = found == nil ? distance / 2 : newest == nil ? 1 : distance &* 2
      newest = found ?? newest
    }
    return newest
  }

  private func find(_ id: StepID, revision: UInt32) throws(TransactionHistoryError) -> StepFacts? {
    // The files of ids have only a part of each key.
    for event in try ids?.events(of: TransactionKey(id, revision: revision)) ?? [] {
      guard let segment = segment(of: event) else { continue }
      let facts = try read(id.sequence, in: segment).first { $0.id == id }
      if facts?.revision == revision { return facts }
    }
    return nil
  }

  private func read(
    _ sequence: EventSequence, in segment: SealedResults
  ) throws(TransactionHistoryError) -> [StepFacts] {
    guard let storage else { return [] }
    do throws(DerivedFileProblem) {
      return try segment.steps(of: sequence, accountCount: accountCount, in: storage)
    } catch {
      // Other failures may be transient, and so is any failure while the file is being restored.
      let isFinal = storage.restorer == nil && (error == .damaged || segment.isLost)
      throw isFinal ? .idFile(error) : .segment(.zero)
    }
  }
}

extension TransactionKey {
  /// Creates the key under which the files of ids have the event that began a revision of a step.
  /// No transaction id has a zero byte.
  init(_ id: StepID, revision: UInt32) {
    let words = [0, id.rawValue.littleEndian, UInt64(revision).littleEndian]
    self.init(text: words.span.bytes)
  }
}

/// Moving ended steps out of memory.
extension LedgerState {
  /// The facts of all steps as they are now.
  package var stepArchive: StepArchive {
    StepArchive(
      memory: steps.image(), sealed: results.sealed.prefix(archivedSegmentCount),
      storage: results.storage, ids: oldTransactions, accountCount: accounts.count)
  }

  /// The number of steps whose facts are in memory.
  package var recentStepCount: Int { steps.count }

  /// The number of the first segments whose results and keys are all in files.
  private var archivedSegmentCount: Int {
    guard evictsSteps else { return 0 }
    let sealed = results.sealed
    let evicted = old.evictedThrough
    return partition(results.writtenCount) { sealed[$0].events.upperBound <= evicted }
  }

  /// Takes the facts that an event has set.
  mutating func commit(_ changed: UnsafeBufferPointer<StepFacts>, of sequence: EventSequence) {
    let segment = results.isKept ? UInt32(results.sealed.count + 1) : 0
    for var facts in changed {
      if facts.segment != segment, facts.id.sequence != sequence {
        // A group may change a step twice.
        let last = steps[facts.id] ?? facts
        facts.revision = last.revision + (last.segment == segment ? 0 : 1)
        if last.segment != segment, evictsSteps || tally != nil { add(facts, at: sequence) }
      }
      facts.segment = segment
      let openCount: Int = steps.openHoldCount
      steps.set(facts)
      if steps.openHoldCount < openCount { endedHoldCounts[Int(facts.state.rawValue)] += 1 }
    }
  }

  /// Adds the key of a new revision to the ids.
  private mutating func add(_ facts: StepFacts, at sequence: EventSequence) {
    let key = TransactionKey(facts.id, revision: facts.revision)
    let entry = TransactionEntry(key: key, fingerprint: 0, sequence: sequence, code: .noted)
    tally?.add(entry)
    guard evictsSteps else { return }
    transactions.insert(entry, at: transactions.locate(key, at: transactions.position(key)))
  }

  /// A ledger keeps at least this many ended steps.
  private static let keptStepCountMin = 1 << 12

  /// The number of the oldest ids that must leave memory because it has more ended steps than
  /// ``recentCount``. Steps leave with the ids of their segment, and one id may have 64.
  var crowdingIDCount: Int {
    let endedCount = steps.count - steps.openHoldCount
    let excess = endedCount - max(recentCount, Self.keptStepCountMin)
    guard evictsSteps, excess > 0,
      let oldest = results.sealed.dropFirst(archivedSegmentCount).first
    else { return 0 }
    // A segment's ids are only known to be evicted once an id of a later segment is.
    let least = transactions.recent.count(through: oldest.events.upperBound) + 1
    return min(max(least, transactions.count * excess / endedCount), transactions.count)
  }

  /// The first event of the open segment, and the number of its steps and rejections besides plain
  /// payments, or nil if there are no events or results.
  package var openSegmentSteps: (first: EventSequence, count: UInt64)? {
    results.stretches.first.map { ($0.events.lowerBound, results.rejectionSums.entryCount) }
  }

  /// Removes ended steps from memory, in small parts in proportion to `workCount` events and steps.
  mutating func ageSteps(_ workCount: Int) {
    guard !steps.isEmpty else { return }
    steps.evict(through: UInt32(archivedSegmentCount), chunkCountMax: 8 + workCount / 128)
  }
}
