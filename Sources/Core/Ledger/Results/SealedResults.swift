import Bytes
import Synchronization

/// What a ledger keeps in memory of a segment that has ended.
struct SegmentFacts: Sendable {
  /// The segment's number among the segments with events, from 1.
  let number: Int
  /// The segment's events, and when they were made.
  let times: TimeStretch
  /// The ledger's digest after the segment.
  let digest: Digest256
  /// The segment's leaves in the tree of outcomes.
  let leaves: Range<UInt64>

  /// The number of pages that the segment's leaves take.
  var outcomePageCount: UInt64 {
    let byteCount =
      OutcomeTree.byteCount(size: leaves.upperBound)
      - OutcomeTree.byteCount(size: leaves.lowerBound)
    return (byteCount + UInt64(OutcomeTree.pageByteCount) - 1) / UInt64(OutcomeTree.pageByteCount)
  }

  /// Returns the check of a part of the segment's file: the first eight bytes of SHA-256 over the
  /// digest, the part's number and its bytes. So no part of another file, or from another place,
  /// passes.
  func check(_ bytes: borrowing RawSpan, part: UInt64) -> UInt64 {
    var hasher = Digest256Hasher()
    hasher.update(digest)
    withUnsafeBytes(of: part.littleEndian) { hasher.update($0) }
    hasher.update(bytes)
    return hasher.finalize().withBytes { $0.loadUnaligned(as: UInt64.self) }
  }
}

/// The results of a segment before they are in a file.
///
/// `@unchecked Sendable`: nothing changes it after its creation.
final class UnwrittenResults: @unchecked Sendable {
  /// A key with rows: its last one, and its links.
  struct Key {
    let key: Int
    let lastRow: RowPlace
    let links: SegmentLinks
  }

  private let bytes: FlatStorage<UInt8>
  /// The keys that have rows, in ascending order.
  private let keys: [Key]
  let stretches: [TimeStretch]
  /// The steps that changed in the segment, among others; ascending.
  private let steps: [[StepFacts]]
  /// The segment's part of the tree of outcomes.
  let outcomePages: [[UInt8]]

  init(
    _ bytes: consuming FlatStorage<UInt8>, keys: [Key], stretches: [TimeStretch],
    steps: [[StepFacts]], outcomePages: [[UInt8]]
  ) {
    self.outcomePages = outcomePages
    self.steps = steps
    self.bytes = bytes
    self.keys = keys
    self.stretches = stretches
  }

  private func rows(_ key: Key) -> RowChain {
    RowChain(buffer: UnsafeRawBufferPointer(bytes.elements), last: key.lastRow)
  }

  func row(key: Int, at position: EntryPosition) -> RowLookup {
    let place = partition(keys.count) { keys[$0].key < key }
    guard place < keys.count, keys[place].key == key else { return .absent }
    guard let row = withExtendedLifetime(self, { rows(keys[place]).rows(for: [position]).last })
    else { return .earlier(keys[place].links) }
    let bytes = row.bytes
    return .found((try? EntryRow.entries(bytes.span.bytes)) ?? [], earlier: nil)
  }

  func write(to file: any DerivedFile, of segment: SegmentFacts) throws(DerivedFileProblem) {
    var writer = ResultsWriter(file, of: segment)
    // The rows are scattered in memory, so prefetch those of the next keys.
    var ahead = [RowPlace](repeating: OpenRows.Tail().place, count: 8)
    for (place, key) in keys.enumerated() {
      let rows = rows(key)
      for lane in ahead.indices { ahead[lane] = rows.place(before: ahead[lane]) }
      if place + ahead.count < keys.count {
        ahead[place % ahead.count] = keys[place + ahead.count].lastRow
      }
      for row in ahead {
        bytes.prefetch(row.start, byteOffset: -RowPlace.size)
        bytes.prefetch(row.end)
      }
      writer.write(key: key.key, key.links, rows)
    }
    try writer.finish(
      steps.joined().lazy.filter { $0.segment == segment.number }, outcomePages, stretches)
  }
}

/// The results of a segment that has ended: in memory until their file is complete. Any thread may
/// read them.
final class SealedResults: Sendable {
  let facts: SegmentFacts
  private let unwritten: Mutex<UnwrittenResults?>
  /// Locked while the file is written.
  private let writeLock = Mutex(())
  private let failureCount = Atomic(0)

  init(_ facts: SegmentFacts, unwritten: UnwrittenResults? = nil) {
    self.facts = facts
    self.unwritten = Mutex(unwritten)
  }

  var events: ClosedRange<EventSequence> { facts.times.events }
  var isWritten: Bool { unwritten.withLock { $0 == nil } }

  /// Writes the file unless it is there, and returns when that is over, whoever does it. After a
  /// failure the results stay in memory.
  func write(to storage: any DerivedFileStorage) {
    writeLock.withLock { _ in
      guard let results = unwritten.withLock({ $0 }) else { return }
      do throws(DerivedFileProblem) {
        // A replay finds the files of the run before it, and replaces only corrupted ones.
        if (try? ResultsFile(storage.open(events), of: facts).checkAll()) == nil {
          try results.write(to: try storage.create(events), of: facts)
          try storage.complete(events)
        }
        unwritten.withLock { $0 = nil }
      } catch {
        storage.remove(events)
        storage.failed(error)
      }
    }
  }

  func row(
    key: Int, at position: EntryPosition, in storage: any DerivedFileStorage, _ starts: PageStarts,
    _ open: OpenResultsFiles
  ) throws(DerivedFileProblem) -> RowLookup {
    if let results = unwritten.withLock({ $0 }) { return results.row(key: key, at: position) }
    if let file = open.file(of: facts) {
      if let row = try? file.row(key: key, at: position, starts) { return row }
      // Only the file that has the name now may be judged, and removed if it is damaged.
      open.keep(nil, of: facts)
    }
    return try read(storage) { file throws(DerivedFileProblem) in
      let row: RowLookup = try file.row(key: key, at: position, starts)
      open.keep(file, of: facts)
      return row
    }
  }

  func stretches(in storage: any DerivedFileStorage) throws(DerivedFileProblem) -> [TimeStretch] {
    if let results = unwritten.withLock({ $0 }) { return results.stretches }
    return try read(storage) { file throws(DerivedFileProblem) in try file.stretches() }
  }

  func outcomePage(
    _ number: Int, in storage: any DerivedFileStorage
  ) throws(DerivedFileProblem) -> [UInt8] {
    if let results = unwritten.withLock({ $0 }) { return results.outcomePages[number] }
    return try read(storage) { file throws(DerivedFileProblem) in try file.outcomePage(number) }
  }

  /// The facts of an event's steps at the end of this segment, if they changed in it.
  /// Precondition: ``isWritten``.
  func steps(
    of sequence: EventSequence, accountCount: Int, in storage: any DerivedFileStorage
  ) throws(DerivedFileProblem) -> [StepFacts] {
    try read(storage) { file throws(DerivedFileProblem) in
      try file.steps(of: sequence, accountCount: accountCount)
    }
  }

  /// Whether enough consecutive reads have failed for the file to count as corrupted.
  var isLost: Bool { failureCount.load(ordering: .relaxed) > 8 }

  /// Reads from the results file. Precondition: ``isWritten``.
  func read<Value>(
    _ storage: any DerivedFileStorage, _ body: (ResultsFile) throws(DerivedFileProblem) -> Value
  ) throws(DerivedFileProblem) -> Value {
    do throws(DerivedFileProblem) {
      let value = try body(ResultsFile(storage.open(events), of: facts))
      failureCount.store(0, ordering: .relaxed)
      return value
    } catch {
      failureCount.add(1, ordering: .relaxed)
      // Without the file, the next start knows that it must be restored.
      if error == .damaged { storage.remove(events) }
      storage.restorer?.restore(LostResults(facts: facts))
      throw error
    }
  }
}
