package import LedgerRecords
package import Bytes
import Evidence
import HybridTime

/// The entries and rejections of all events: of the open segment in memory, and of each earlier one
/// in a file (<doc:SegmentResults>).
struct LedgerResults: ~Copyable {
  /// The key of the rows with rejections and steps. That of an account is its number + 1.
  static let rejectionsKey = 0

  /// Where the files are, or nil if this ledger keeps no results.
  var storage: (any DerivedFileStorage)? {
    didSet { isKept = storage != nil }
  }
  /// Whether results are kept, cached for the hot loops over events.
  private(set) var isKept = false
  /// The segments with events that have ended, in order.
  var sealed: [SealedResults] = []
  let pageStarts = PageStarts()
  let openFiles = OpenResultsFiles()
  /// The sealed segments whose results may not be written to files yet.
  private var unwritten: [SealedResults] = []
  /// For each row key, its skip-list links from the end of ``sealed``. Keys beyond the array have
  /// none.
  var links = FlatStorage<SegmentLinks>()
  /// The rows of the open segment.
  var rows = OpenRows()
  var recentPayments = RecentPayments()
  /// The stretches of the open segment.
  var stretches: [TimeStretch] = []
  /// The running sums of the open segment's rejection rows. Only their entry count is meaningful.
  var rejectionSums = AccountSums()
  /// The tree of outcomes. It grows also if no results are kept.
  var outcomes = OutcomeTree()
  /// The postings of the current batch, if it will be handed over.
  var postings: [Posting]?
  /// The runs of timestamps in the last batch.
  private(set) var lastRuns: [StampRun] = []

  func copy() -> LedgerResults {
    var copy = LedgerResults()
    copy.storage = storage
    copy.sealed = sealed
    copy.unwritten = unwritten
    copy.links = links.copy()
    copy.rows = rows.copy()
    copy.stretches = stretches
    copy.outcomes = outcomes
    return copy
  }

  /// The number of the first segments that are all in files.
  var writtenCount: Int {
    unwritten.first { !$0.isWritten }.map { $0.facts.number - 1 } ?? sealed.count
  }

  /// Number of leaves that the segments in ``sealed`` have in the tree of outcomes.
  var sealedLeafCount: UInt64 { sealed.last?.facts.leaves.upperBound ?? 0 }

  func links(of key: Int) -> SegmentLinks { key < links.count ? links[key] : SegmentLinks() }

  /// Returns the rows of the open segment with a key. Valid until the next change.
  func chain(_ key: Int) -> RowChain {
    RowChain(buffer: UnsafeRawBufferPointer(rows.bytes.elements), last: rows.lastRow(key))
  }

  /// Notes a rejection as an entry without a step, whose amount is ``Rejection/storedWord``.
  mutating func add(_ rejection: Rejection, at sequence: EventSequence) {
    add(nil, moved: Int128(rejection.storedWord), at: sequence)
  }

  /// Records an applied operation whose entries have no step, other than a plain payment. A payment
  /// is stored as a step, and an operation without entries like a rejection with the code
  /// `applied`.
  mutating func addApplied(_ pending: borrowing PendingOperation) {
    guard let last = pending.posted.elements.last else {
      return add(Rejection(.applied), at: pending.sequence)
    }
    if last.isPlain { add(last.step, moved: last.minorUnits, at: pending.sequence) }
  }

  /// Notes a step, so that it is found by its event.
  mutating func add(_ step: EntryStep?, moved units: Int128, at sequence: EventSequence) {
    rejectionSums.post(.credit, units, step)
    rows.reserve(keyCount: Self.rejectionsKey + 1)
    let entry = Entry(
      sums: rejectionSums, sequence: sequence, minorUnits: units, side: .credit, step: step)
    rows.add(entry, key: Self.rejectionsKey)
    if let posting = Posting(entry) { postings?.append(posting) }
  }

  /// Notes the times of a batch's operations and expiries. Precondition: its records have been
  /// decoded.
  mutating func noteTimes(
    of batch: BatchContext, _ records: borrowing RawSpan, _ expiries: [HoldExpiry]
  ) {
    lastRuns = (try? StampRun.all(in: records)) ?? []
    guard batch.count > 0 else { return }
    let first = batch.firstSequence
    var stretch = TimeStretch(first...EventSequence(first.rawValue + batch.count - 1))
    for run in lastRuns { stretch.take(run.first, batchStamp: batch.stamp) }
    for expiry in expiries { stretch.take(expiry.stamp, batchStamp: batch.stamp) }
    if let last = stretches.last,
      first.rawValue - last.events.lowerBound.rawValue < TimeStretch.eventCountMin
    {
      stretches[stretches.count - 1].join(stretch)
    } else {
      stretches.append(stretch)
    }
  }

  /// Ends the open segment, and begins to write its file. `digest` is the ledger's digest now.
  mutating func endSegment(digest: Digest256, steps: StepTable) {
    guard let storage, var times = stretches.first else { return }
    for stretch in stretches { times.join(stretch) }
    let number = sealed.count + 1
    while links.count < rows.tails.count { links.append(SegmentLinks()) }
    var keys: [UnwrittenResults.Key] = []
    keys.reserveCapacity(rows.keys.count)
    for key in rows.sortedKeys {
      keys.append(
        UnwrittenResults.Key(
          key: key, lastRow: rows.lastRow(key), links: links[key].seen(from: number)))
      links[key] = links[key].adding(number)
    }
    let segment = SealedResults(
      SegmentFacts(
        number: number, times: times, digest: digest,
        leaves: sealedLeafCount..<outcomes.frontier.size),
      unwritten: UnwrittenResults(
        rows.takeBytes(), keys: keys, stretches: stretches,
        steps: steps.parts(changedFrom: UInt32(number)), outcomePages: outcomes.takePages()))
    stretches = []
    rejectionSums = AccountSums()
    sealed.append(segment)
    unwritten.removeAll(where: \.isWritten)
    // Also retry any segment whose file could not be written.
    let retried = unwritten.first
    unwritten.append(segment)
    storage.beside {
      segment.write(to: storage)
      retried?.write(to: storage)
    }
  }

  /// Returns when the files of all ended segments are written, or have failed.
  func finishWriting() {
    guard let storage else { return }
    for segment in unwritten { segment.write(to: storage) }
  }
}

extension LedgerState {
  /// From now on, keeps the results of every segment in `storage`. `isReadable` says whether that
  /// returns what was written; otherwise ended steps stay in memory.
  ///
  /// Returns false if this ledger has events without results, or if files are missing and nobody
  /// restores them (`isRestored`). Then it must not be used: a replay makes them.
  package mutating func keepResults(
    in storage: any DerivedFileStorage, isReadable: Bool = true, isRestored: Bool = false
  ) -> Bool {
    let present = Set(storage.ranges())
    let last = results.stretches.last?.events.upperBound
    guard last ?? results.sealed.last?.events.upperBound ?? .zero == lastSequence,
      isRestored || results.sealed.allSatisfy({ present.contains($0.events) })
    else { return false }
    results.storage = storage
    evictsSteps = isReadable
    if isReadable { results.recentPayments.enable() }
    return true
  }

  /// Ends the results of the open segment, which the next batch would do by itself.
  package mutating func endSegment() {
    results.endSegment(digest: digest, steps: steps)
    old.repair?.know(results.sealed)
  }

  /// Returns the results of the ended segments whose files are not among these.
  package func results(missingFrom present: Set<ClosedRange<EventSequence>>) -> [LostResults] {
    results.sealed.filter { $0.isWritten && !present.contains($0.events) }.map {
      LostResults(facts: $0.facts)
    }
  }

  /// The last event of the ended segments.
  package var endedThrough: EventSequence { results.sealed.last?.events.upperBound ?? .zero }

  /// The runs of timestamps in the batch that was applied last, or nil if this ledger keeps no
  /// results.
  package var lastStampRuns: [StampRun]? { results.isKept ? results.lastRuns : nil }

  /// Memory of the results of the open segment, in bytes.
  package var openResultsByteCount: Int { results.rows.bytes.count }
}
