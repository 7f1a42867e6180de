import Dispatch
import LedgerRecords
import Bytes
import Evidence
import Ledger
import SegmentLog
import Synchronization

/// The replays of all segments of a log, from claims that were proven.
struct ProvenReplay {
  /// The result of each segment, in the order of the log.
  var results: [SegmentResult] = []
  /// The ledger's digest and the cluster's members after the last segment.
  var digest = Digest256.zero
  var members: [ClusterMember]?
  var closedThrough: Day?
}

/// Verifies the segments of a log on several threads, each from its claims, and proves the claims
/// (<doc:0004-verify-reads-each-batch-once>). It judges nothing: it gives up at any disagreement.
final class SpreadReplay<Files: LogFileSystem>: Sendable {
  let threadCount: Int
  private let files: Files
  private let scanner: SegmentScanner<Files>
  private let directory: String
  private let ids: [SegmentID]
  /// For each segment, the file of its claims, or nil for the first one.
  private let claimsPaths: [String?]
  private let marking: Set<LogIndex>
  private let meter: ProgressMeter
  private let novelties: NoveltyBuckets
  /// The join and the results so far, which start with the last segment.
  private let joined: Mutex<(join: ClaimsJoin, proven: ProvenReplay)>
  /// For each segment, signalled when the one after it has left the join.
  private let turns: [DispatchSemaphore]
  private let hasGivenUp = Atomic(false)

  /// Prepares the replay, or returns nil unless there are several threads and segments, and all but
  /// the first have claims. Precondition: the log begins with its first event.
  init?(
    _ ids: [SegmentID], in directory: String, _ plan: SpreadPlan, marking: Set<LogIndex>,
    _ files: Files, _ scanner: SegmentScanner<Files>, _ meter: ProgressMeter
  ) {
    guard let names = try? files.list(plan.claims) else { return nil }
    let largest = ids.map { scanner.byteCount(of: [$0]) }.max() ?? 0
    threadCount = min(plan.threadCount(segmentByteCountMax: largest), ids.count)
    guard threadCount > 1 else { return nil }
    let claims = SegmentClaims.bySegment(names)
    let paths = ids.dropFirst().compactMap { claims[$0]?.last }.map { "\(plan.claims)/\($0)" }
    guard paths.count == ids.count - 1 else { return nil }
    let firsts = ids.compactMap(scanner.firstSequence)
    guard firsts.count == ids.count else { return nil }
    self.files = files
    self.scanner = scanner
    self.directory = directory
    self.ids = ids
    self.meter = meter
    claimsPaths = [nil] + paths
    self.marking = marking
    novelties = NoveltyBuckets(TemporaryFiles(files), seed: files.hashSeed)
    joined = Mutex((ClaimsJoin(firsts: firsts), ProvenReplay()))
    turns = ids.map { _ in DispatchSemaphore(value: 0) }
  }

  /// Runs the replay, at most once. Returns nil if a segment has a fault or a claim could not be
  /// proven.
  func run() -> ProvenReplay? {
    turns.last?.signal()
    runInParallel(ids.count) { [self] number in try replay(ids.count - 1 - number) }
    runInParallel(NoveltyBuckets.countMax) { [self] in try novelties.isConsistent(bucket: $0) }
    var (join, proven) = joined.withLock { $0 }
    guard !hasGivenUp.load(ordering: .relaxed), join.beginsEmpty else { return nil }
    proven.results.reverse()
    return proven
  }

  /// Calls `work` with the numbers below `count`, in ascending order, until one call fails.
  private func runInParallel(_ count: Int, _ work: @escaping @Sendable (Int) throws -> Bool) {
    let numbers = Mutex((0..<count).makeIterator())
    let take: @Sendable () -> Void = { [self] in
      while !hasGivenUp.load(ordering: .relaxed), let number = numbers.withLock({ $0.next() }) {
        if (try? work(number)) != true { hasGivenUp.store(true, ordering: .relaxed) }
      }
    }
    let waits = (1..<min(threadCount, count)).map { _ in files.beside(take) }
    take()
    for wait in waits { wait() }
  }

  /// Replays a segment, and joins it with the later ones. Returns whether all agrees.
  private func replay(_ position: Int) throws -> Bool {
    var next = position > 0 ? turns[position - 1] : nil
    // Signal after a failure too, so that no thread waits forever.
    defer { next?.signal() }
    let successor = ids.dropFirst(position + 1).first
    guard let segment = try scanner.open(ids[position], successor: successor) else { return false }
    let claims = try SegmentClaims(at: claimsPaths[position], in: files)
    guard
      var ledger = try LedgerCheck(
        segment, from: claims, directory: directory, marking: marking, seed: files.hashSeed)
    else { return false }
    let checker = SegmentChecker(
      segment, directory: directory, after: segment.footer?.evidence.tree.before ?? claims.tree,
      marking: marking)
    var unread = UInt64(segment.bytes.byteCount)
    while let checked = checker.next() {
      ledger.expect(checked.run)
      try checked.forEach { try ledger.apply($0, $1, at: $2) }
      guard ledger.replay.fault == nil, !hasGivenUp.load(ordering: .relaxed) else { return false }
      meter.advance(by: UInt64(checked.run.byteCount))
      unread -= UInt64(checked.run.byteCount)
    }
    meter.advance(by: unread)
    let check = checker.check
    var replay = ledger.end(check)
    replay.compareIndex()
    guard check.fault == nil, check.failure == nil, replay.fault == nil else { return false }

    let use = SegmentUse(ledger.state, from: segment.header.firstSequence)
    let closedThrough = ledger.closedThrough
    let result = SegmentResult.read(check, replay)
    let digest = ledger.digest
    let members = ledger.members
    turns[position].wait()
    let known = joined.withLock { joined in
      if successor == nil {
        joined.proven.digest = digest
        joined.proven.members = members
        joined.proven.closedThrough = closedThrough
      }
      joined.proven.results.append(result)
      return joined.join.take(use, at: position)
    }
    next.take()?.signal()
    guard let known else { return false }
    return try idsMatchClaims(
      known, of: ledger.state, absent: use.ids.filter { $0.role == .absent })
  }

  /// Returns whether the ids that a segment introduced match what later segments claim about them.
  /// It also adds them, and the ids that it found absent, to ``novelties``.
  private func idsMatchClaims(
    _ known: [IDRow], of ledger: borrowing LedgerState, absent: [IDRow]
  ) throws(AuditError) -> Bool {
    var unproven = known.sorted { $0.recordedAt < $1.recordedAt }[...]
    try novelties.add { add in
      for row in absent { add(row.novelty) }
      ledger.forEachNewID { row in
        add(row.novelty)
        while let first = unproven.first, first.recordedAt == row.recordedAt,
          first.isProven(by: row)
        {
          unproven.removeFirst()
        }
      }
    }
    return unproven.isEmpty
  }
}
