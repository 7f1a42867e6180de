package import Bytes

/// Finds the damaged parts of a log and repairs them with batches from other nodes.
///
/// Procedure: call ``inspect(_:directory:clusterID:recovery:excluding:notSegmentStarts:)``; fetch
/// the batches of ``stretches`` from other nodes; pass them to ``restore(_:)`` in log order until
/// ``isWhole``; then open the log as usual. During the repair, ``batch(at:)`` returns the
/// intact local batches, so that other damaged nodes can fetch them.
///
/// A segment is not repaired in place. It is written to a new file beside the damaged one, from the
/// intact batches and the fetched ones. The new file replaces the damaged one when it is complete,
/// durable and verified against what follows. So a crash at any time leaves either the damaged file
/// or the complete one, and readers keep their open files. Run only one repair of a log at a time.
package struct LogRepair<FS: LogFileSystem>: ~Copyable, Sendable {
  let fileSystem: FS
  let directory: String
  let clusterID: ClusterID
  private let runs: [LocatedRun]
  private let knownDurable: LogIndex
  /// The last batch of a sealed segment. Batches up to it are never cut.
  private let lastSealed: LogIndex
  /// The damaged ranges in log order, as found by the inspection. They do not change during the
  /// repair.
  package let stretches: [DamagedStretch]
  /// Whether the log may have contained more batches at its end, which this node had acknowledged.
  /// The node must not take part in elections until consensus has extended its log beyond them. See
  /// ``HardState/isTailSuspect``.
  package let isTailSuspect: Bool
  /// The remaining steps, in log order.
  var steps: [RepairStep]
  /// The last batch before the next step; nil if the log does not begin at index 1.
  var chain: ChainEnd?
  /// The segment that is being written.
  var output: SegmentOutput<FS>?
  /// Complete segments whose last hash is not confirmed yet, with their last batches.
  var unverified: [(id: SegmentID, last: LogIndex)] = []
  /// The last batch of the newest segment that this repair has replaced; zero if there is none.
  package internal(set) var replacedThrough = LogIndex.zero
  /// Whether the repair has begun.
  var hasBegun = false
  /// Whether the last batch before the next step was supplied for the repair, and not read from
  /// this log.
  var isChainSupplied = false
  /// Whether an error has ended the repair.
  var hasFailed = false
  /// The sealed segment that is repaired while the log is open; nil if the whole log is repaired.
  var sealed: SealedSegment?

  /// A run and its segment.
  struct LocatedRun: Sendable {
    let segment: SegmentID
    let run: WholeRun
  }

  init(
    _ fileSystem: FS, directory: String, clusterID: ClusterID, segments: [SegmentInspection],
    plan: RepairPlan, after chain: ChainEnd?, knownDurable: LogIndex
  ) {
    self.fileSystem = fileSystem
    self.directory = directory
    self.clusterID = clusterID
    self.chain = chain
    self.knownDurable = knownDurable
    runs = segments.flatMap { segment in
      segment.runs.map { LocatedRun(segment: segment.id, run: $0) }
    }
    vouchedCommit = segments.reduce(.zero) { known, segment in
      let footer = segment.footerFault == nil ? segment.footer?.totals.commit : nil
      return max(known, footer ?? .zero, segment.runs.map(\.commit).max() ?? .zero)
    }
    lastSealed =
      segments.last { $0.footer != nil && $0.footerFault == nil }?
      .footer?.totals.lastIndex ?? .zero
    stretches = plan.stretches
    steps = plan.changesFiles ? plan.steps : []
    isTailSuspect = plan.isTailSuspect
  }

  /// Whether the repair is complete.
  package var isWhole: Bool { steps.isEmpty && !hasFailed }

  /// The next batch that ``restore(_:)`` needs; nil if it needs none.
  package var nextMissing: LogIndex? {
    for step in steps {
      guard case .fetch(let stretch) = step, let missing = stretch.missing else { continue }
      return max(missing.lowerBound, chain?.index.next ?? .zero)
    }
    return nil
  }

  /// The last batch before ``nextMissing``; nil if it is unknown, because the log does not begin at
  /// index 1.
  package var end: EntryID? { chain.map { EntryID(index: $0.index, term: $0.term) } }

  /// Greatest commit index in an intact batch or footer: the log was committed at least up to here.
  package let vouchedCommit: LogIndex

  /// The indexes of the intact batches that change the members, in order.
  package var memberChanges: [LogIndex] { runs.flatMap(\.run.memberChanges) }

  /// The index of the last intact batch; nil if there is none.
  package var lastWhole: LogIndex? { runs.last?.run.last.index }

  /// Ends the log before the next missing batch and removes everything after it. For a missing
  /// batch that no node has. Afterwards ``isWhole`` is true.
  ///
  /// Keeps all batches up to `committed`; by default, those that are known to be committed. Errors:
  /// ``LogError/notCuttable(from:)`` if it would remove one of them, or a part of a sealed segment;
  /// then nothing has changed.
  package mutating func endBeforeMissing(keeping committed: LogIndex? = nil) throws(LogError) {
    guard let chain, mayEndBeforeMissing(keeping: committed) else {
      throw .notCuttable(from: nextMissing ?? .zero)
    }
    do throws(LogError) {
      try endLog(after: chain.index)
    } catch {
      hasFailed = true
      throw error
    }
    steps = []
  }

  /// Whether ``endBeforeMissing(keeping:)`` would succeed.
  package func mayEndBeforeMissing(keeping committed: LogIndex? = nil) -> Bool {
    guard let index = nextMissing, let chain else { return false }
    return chain.index.next == index && index > lastSealed
      && index > committed ?? max(knownDurable, vouchedCommit)
  }

  /// Returns the batch at `index` if it is intact on this node, verified; otherwise nil.
  ///
  /// Call it only before ``restore(_:)``. Restored batches are available again after the log is
  /// opened.
  package func batch(at index: LogIndex) throws(LogError) -> Batch? {
    let place = runs.firstIndex { $0.run.holds(index) }
    guard let place else { return nil }
    let (fileSystem, path) = (fileSystem, path(runs[place].segment))
    let file = try files { () throws(FileError) in try fileSystem.open(path, .read) }
    var opener = BatchOpener()
    var offset = UInt64(runs[place].run.mark(before: index))
    while offset < UInt64(runs[place].run.bytes.upperBound) {
      let start = offset
      let head = try files { () throws(FileError) in
        try file.read(at: start, count: BatchHeader.byteCount)
      }
      guard let header = try? BatchHeader.decode(at: 0, in: head.span.bytes),
        header.index <= index
      else { return nil }
      offset += UInt64(header.batchByteCount)
      guard header.index == index else { continue }
      let bytes = try files { () throws(FileError) in
        try file.read(at: start, count: header.batchByteCount)
      }
      return try? opener.open(bytes)
    }
    return nil
  }

  func path(_ id: SegmentID) -> String { directory + "/" + id.fileName }

  func unfinishedPath(_ id: SegmentID) -> String { directory + "/" + id.unfinishedFileName }
}
