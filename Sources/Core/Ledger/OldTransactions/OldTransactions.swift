import Dispatch
import LedgerRecords
import Bytes
import Synchronization

/// The transactions that a ledger no longer holds in memory. Files have their ids, and the log has
/// their details.
///
/// The files are written and merged beside the ledger, so that it need not wait. A transaction is
/// removed from memory only when a durable file has its id.
struct OldTransactions: ~Copyable, Sendable {
  /// The files, the oldest first. Their ranges of events have no gaps.
  private(set) var files: [IDFile] = [] {
    didSet { largestFirst = files.sorted { $0.shape.count > $1.shape.count } }
  }
  /// The same files in the order of a search.
  private var largestFirst: [IDFile] = []
  /// The ids in the files; nil if there are none, or if no memory is allowed.
  private var filter: IDFilter?
  /// See ``IDFilter/falseCount(with:)``.
  private var falseCount: Int = 0
  private var filterView = IDFilterView(nil)
  /// The last event whose transaction was removed from memory.
  var evictedThrough = EventSequence.zero {
    didSet {
      while let oldest = keptIDs.first, oldest.first <= evictedThrough {
        evictedIDs.formUnion(keptIDs.removeFirst().ids)
      }
    }
  }
  /// The ids of the transactions up to that event.
  var evictedIDs = EvictedIDs()
  /// The ids of all events. A ledger from a snapshot takes them all for evicted.
  var allIDs = EvictedIDs()
  /// The ids of later events, in parts from an event on. An entry in memory has no room for a time.
  private var keptIDs: [(first: EventSequence, ids: EvictedIDs)] = []
  private var storage: (any DerivedFileStorage)?
  /// Most bytes of the filter.
  private(set) var filterByteCountMax = 0
  /// Number of ids for which a filter is made at least.
  private var expectedCount: UInt64 = 0
  private var writing: IDFileTask<WrittenIDs>?
  private var merging: (task: IDFileTask<IDFile>, files: Range<Int>)?
  /// After a failure, files are merged only when there are more than this.
  private var fileCountToRest = 0
  /// Nil if files cannot be made again without a replay.
  private(set) var repair: IDRepair?
  /// Whether files are missing or damaged since ``open``: ``complete()`` must come before any use.
  private(set) var isIncomplete = false
  /// Whether a merge or a new filter has met damage in a file, and there is no ``repair``. No later
  /// one could succeed, and memory would grow, so the ledger must be rebuilt. The files are
  /// removed.
  private(set) var isDamaged = false

  /// If the newest snapshot covers more files, these are merged; otherwise the later ones.
  private static let savedFileCountMax = 7

  /// Opens the files that cover the events from the first one on, and removes all others. Returns
  /// false if some up to ``evictedThrough`` are missing and there is no `repair`: then the ledger
  /// cannot be used.
  mutating func open(
    _ storage: any DerivedFileStorage, seed: UInt64, last: EventSequence, filterByteCountMax: Int,
    expectedCount: UInt64, repair: IDRepair?
  ) -> Bool {
    self.repair = repair
    self.storage = storage
    self.filterByteCountMax = filterByteCountMax
    self.expectedCount = expectedCount
    storage.saved(through: last)
    var next = EventSequence(1)
    // A merged file comes before the files that it replaces.
    let ranges = storage.ranges().sorted {
      $0.lowerBound == $1.lowerBound
        ? $0.upperBound > $1.upperBound : $0.lowerBound < $1.lowerBound
    }
    for range in ranges {
      let followsGap =
        repair != nil && range.lowerBound > next && range.lowerBound <= evictedThrough
      // Files with later events only are written again while the log is replayed.
      guard range.lowerBound == next || followsGap, range.lowerBound <= last,
        let file = try? Self.again({ () throws(DerivedFileProblem) in
          try IDFile(storage.open(range), range, seed: seed)
        })
      else {
        storage.remove(range)
        continue
      }
      files.append(file)
      next = range.upperBound.next
    }
    if gaps.isEmpty, (try? makeFilter()) != nil { return true }
    isIncomplete = repair != nil && evictedThrough > .zero
    if isIncomplete { return true }
    guard gaps.isEmpty else { return false }
    // A damaged file is of no use later either.
    for file in files { storage.remove(file.shape.events) }
    files = []
    return evictedThrough == .zero
  }

  /// The events up to ``evictedThrough`` that no file covers.
  private var gaps: [ClosedRange<EventSequence>] {
    let starts = [EventSequence(1)] + files.map(\.shape.events.upperBound.next)
    let ends = files.map(\.shape.events.lowerBound) + [evictedThrough.next]
    return zip(starts, ends).filter(<).map { $0...EventSequence($1.rawValue - 1) }
  }

  private mutating func makeFilter() throws(DerivedFileProblem) {
    let (files, count, byteCount) = (files, expectedCount, filterByteCountMax)
    set(
      try Self.again { [storage] () throws(DerivedFileProblem) in
        try IDFilter.over(files, for: count, byteCountMax: byteCount, helper: storage)
      })
  }

  /// Makes the files again that ``open`` has found missing or damaged.
  mutating func complete() throws(TransactionHistoryError) {
    guard isIncomplete, let repair else { return }
    for gap in gaps {
      let place = files.count { $0.shape.events.upperBound < gap.lowerBound }
      files.insert(try repair.rebuild(gap), at: place)
    }
    if (try? makeFilter()) == nil {
      try repair.replaceDamaged(files)
      files = files.map(\.current)
      do { try makeFilter() } catch { throw .idFile(error) }
    }
    isIncomplete = false
  }

  /// Reads again if a file operation fails.
  private static func again<R>(
    _ read: () throws(DerivedFileProblem) -> R
  ) throws(DerivedFileProblem) -> R {
    for _ in 0..<2 {
      do throws(DerivedFileProblem) { return try read() } catch {
        guard case .file = error else { throw error }
      }
    }
    return try read()
  }

  /// The last event whose id is in a file.
  var coveredThrough: EventSequence { files.last?.shape.events.upperBound ?? .zero }

  /// What an image of the ledger needs.
  func image() -> OldTransactions {
    var image = OldTransactions()
    image.evictedThrough = evictedThrough
    image.allIDs = allIDs
    image.storage = storage
    return image
  }

  /// Reports that a snapshot up to this event is durable.
  func wasSaved(through sequence: EventSequence) { storage?.saved(through: sequence) }

  /// Number of ids in the files.
  var count: UInt64 { files.reduce(0) { $0 + $1.shape.count } }

  /// Whether a file is being written.
  var isWriting: Bool { writing != nil }

  /// Waits until the file that is being written is complete. Call ``continueWriting()`` next.
  func awaitWriting() { writing?.end.wait() }

  // MARK: - Searching

  private mutating func set(_ filter: IDFilter?) {
    self.filter = filter
    filterView = IDFilterView(filter)
    falseCount = filter?.falseCount(with: count) ?? 0
  }

  /// Notes the ids of the batch that begins at `first`. Those of about `eventCount` successive
  /// events count as evicted together.
  mutating func note(_ ids: EvictedIDs, from first: EventSequence, eventCount: Int) {
    allIDs.formUnion(ids)
    guard let last = keptIDs.last?.first, first.rawValue - last.rawValue < eventCount else {
      return keptIDs.append((first, ids))
    }
    keptIDs[keptIDs.count - 1].ids.formUnion(ids)
  }

  /// Requests the memory that ``filterContains(_:)`` will read.
  @inline(__always)
  func prefetch(_ position: UInt64) { filterView.prefetch(position) }

  /// Whether an id at this position may be in a file.
  @inline(__always)
  func filterContains(_ position: UInt64) -> Bool { filterView.contains(position) }

  /// Whether a transaction with this id may have been removed from memory.
  func mayContain(_ id: TransactionID, at position: UInt64) -> Bool {
    evictedIDs.mayContain(IDTime(id)) && filterView.contains(position)
  }

  /// The files as they are now. `onlyOldest`: a deliberate fault for the simulator.
  func now(
    in history: any TransactionHistory, seed: UInt64, onlyOldest: Bool
  ) -> OldTransactionFiles {
    OldTransactionFiles(
      through: evictedThrough, ids: evictedIDs,
      files: onlyOldest ? Array(files.prefix(1)) : largestFirst,
      filter: filter, falseCount: falseCount, seed: seed, history: history, storage: storage,
      repair: repair)
  }

  // MARK: - Writing

  /// Starts to write a file with the transactions at `offsets`.
  mutating func write(_ recent: borrowing RecentTransactions, _ offsets: Range<Int>, seed: UInt64) {
    guard let storage else { return }
    let events = coveredThrough.next...recent.entry(at: offsets.upperBound - 1).sequence
    let shape = IDFileShape(seed: seed, events: events, count: UInt64(offsets.count))
    let shared = SharedTransactions(recent.share())
    let (earlier, filterByteCountMax, expectedCount) = (files, filterByteCountMax, expectedCount)
    let filter = filter.flatMap { filter in
      filter.hasRoom(for: count + shape.count, byteCountMax: filterByteCountMax) ? filter : nil
    }
    writing = IDFileTask(events, in: storage) { () throws(DerivedFileProblem) in
      let file = try IDFileWriter(shape, storage.create(events), filter: filter)
        .write(shared.recent, offsets)
      try storage.complete(events)
      if let filter { return WrittenIDs(file: file, filter: filter) }
      return WrittenIDs(
        file: file,
        filter: try IDFilter.over(
          earlier + [file], for: expectedCount, byteCountMax: filterByteCountMax))
    }
  }

  /// Takes the files that are complete, and starts to merge files if there are too many. Returns
  /// false if a new file could not be written.
  mutating func continueWriting() -> Bool {
    guard let storage else { return true }
    var isSound = true
    if files.contains(where: { $0.current !== $0 }) { files = files.map(\.current) }
    if let result = writing?.takeResult() {
      writing = nil
      switch result {
      case .success(let written):
        files.append(written.file)
        set(written.filter)
      case .failure(let problem):
        fail(problem, in: storage)
        isSound = false
      }
    }
    if let (task, merged) = merging, let result = task.takeResult() {
      merging = nil
      switch result {
      case .success(let file):
        files.replaceSubrange(merged, with: CollectionOfOne(file))
        fileCountToRest = 0
      case .failure(let problem):
        fail(problem, in: storage)
        fileCountToRest = files.count + MergePolicy.fileCountMax / 2
      }
    }
    if merging == nil, !isDamaged, files.count > max(MergePolicy.fileCountMax, fileCountToRest),
      repair?.isBusy != true
    {
      if let range = dueForMerging(in: storage) {
        merge(range, in: storage)
      } else {
        fileCountToRest = files.count
      }
    }
    return isSound
  }

  private mutating func fail(_ problem: DerivedFileProblem, in storage: any DerivedFileStorage) {
    guard problem == .damaged else { return storage.failed(problem) }
    if let repair {
      repair.suspect(files)
      return
    }
    isDamaged = true
    for file in files { storage.remove(file.shape.events) }
  }

  private mutating func merge(_ range: Range<Int>, in storage: any DerivedFileStorage) {
    let merged = Array(files[range])
    let shape = IDFileShape(merging: merged)
    let task = IDFileTask(shape.events, in: storage) { () throws(DerivedFileProblem) in
      let file = try IDFileWriter(shape, storage.create(shape.events)).write(merging: merged)
      try storage.complete(shape.events)
      // They stay open, and can be searched, until the ledger takes the new file.
      for replaced in merged { storage.remove(replaced.shape.events) }
      return file
    }
    merging = (task, range)
  }

  /// The files to merge next; nil if the disk has no room. Precondition: there are too many.
  ///
  /// Files that the newest snapshot covers are not merged with later ones. After a restart, all ids
  /// of such a file that are applied again would have to be searched for in it.
  private func dueForMerging(in storage: any DerivedFileStorage) -> Range<Int>? {
    let saved = storage.savedThrough
    let start = files.firstIndex { $0.shape.events.upperBound > saved } ?? files.count
    let group = start > Self.savedFileCountMax ? 0..<start : start..<files.count
    return MergePolicy.filesToMerge(
      in: group, sizes: files.map { ($0.shape.count, $0.byteCount) },
      freeByteCount: storage.freeByteCount)
  }
}

/// Transactions that a task reads while the ledger goes on.
///
/// `@unchecked Sendable`: their memory does not change (``RecentTransactions/share()``).
private final class SharedTransactions: @unchecked Sendable {
  let recent: RecentTransactions

  init(_ recent: consuming RecentTransactions) { self.recent = recent }
}

/// A new file, and the filter with its ids.
private struct WrittenIDs: Sendable {
  let file: IDFile
  let filter: IDFilter?
}

/// Writes files beside the ledger.
private final class IDFileTask<Output: Sendable>: Sendable {
  private let result = Mutex<Result<Output, DerivedFileProblem>?>(nil)
  /// Signalled once, when there is a result.
  let end = DispatchSemaphore(value: 0)

  /// Starts the task, which writes the file for `events`.
  init(
    _ events: ClosedRange<EventSequence>, in storage: any DerivedFileStorage,
    _ work: @escaping @Sendable () throws(DerivedFileProblem) -> Output
  ) {
    storage.beside { [self] in
      let result = Result { () throws(DerivedFileProblem) in try work() }
      if case .failure = result { storage.remove(events) }
      self.result.withLock { $0 = result }
      end.signal()
    }
  }

  /// The result; nil if the task is not finished.
  func takeResult() -> Result<Output, DerivedFileProblem>? { result.withLock { $0.take() } }
}
