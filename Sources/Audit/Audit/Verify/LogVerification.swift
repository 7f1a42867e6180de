package import LedgerRecords
package import Bytes
import Evidence
import Ledger
import DerivedFiles
import PlainText
package import SegmentLog

/// The result of re-reading every byte of one log.
package struct LogVerification: Sendable {
  /// The directory of segments.
  package let directory: String
  /// Number of segment files.
  package private(set) var segmentCount = 0
  /// Number of files that end with a whole footer.
  package private(set) var sealedCount = 0
  /// Number of whole batches before the first fault.
  package private(set) var batchCount: UInt64 = 0
  /// Number of events in them.
  package private(set) var eventCount: UInt64 = 0
  /// Length of all files read, in bytes.
  package private(set) var byteCount: UInt64 = 0
  /// Uncompressed length of the records, in bytes.
  package private(set) var recordsByteCount: UInt64 = 0
  /// Index of the first batch.
  package private(set) var firstIndex = LogIndex(1)
  /// Index of the last whole batch.
  package private(set) var lastIndex = LogIndex.zero
  /// Largest commit index in a batch header.
  package private(set) var commit = LogIndex.zero
  /// The ledger's digest after ``lastIndex``; nil if no ledger was rebuilt.
  package private(set) var ledgerDigest: Digest256?
  /// The last closed day of that ledger. It has rejected all that was dated into a closed day.
  private(set) var closedThrough: Day?
  /// The members after ``lastIndex``; nil if no ledger was rebuilt or the log names none.
  package private(set) var members: [ClusterMember]?
  /// The log's cluster; nil if the log is empty.
  package var cluster: ClusterID? { segments.first?.header.clusterID }
  /// The term of the last whole batch.
  package var lastTerm: Term { before?.lastTerm ?? .zero }
  /// Number of threads that replayed the segments from their claims; nil if one replayed the log.
  package private(set) var spreadThreadCount: Int?
  /// The first fault.
  package internal(set) var fault: LogFault?
  /// The first file of segment results that differs from the replay.
  package private(set) var resultsFault: LogFault?
  /// The highest number that a member has had; zero if no ledger was rebuilt.
  package var memberNumberMax: NodeID {
    memberRecords.values.flatMap { MembershipChange(firstOf: $0.span.bytes)?.members ?? [] }
      .map(\.id).max() ?? NodeID(0)
  }
  private var replay: VerifyOptions.Replay = .whole
  /// Why the log could not be read completely.
  package private(set) var failure: String?
  /// Whether ``failure`` is a frame or a record of a newer version.
  package private(set) var isNewer = false
  /// Whether reading stopped at ``fault`` or ``failure``, so that nothing after it was checked.
  package private(set) var isStopped = false
  /// The bytes after the last whole batch, if they are not a valid batch.
  package private(set) var invalidEnd: InvalidEnd?
  /// Remarks that are not faults, except the one about ``invalidEnd``.
  private var otherNotes: [String] = []
  /// Remarks that are not faults.
  package var notes: [String] {
    guard let invalidEnd, !invalidEnd.isAt(fault) else { return otherNotes }
    return otherNotes + [invalidEnd.sentence]
  }
  /// Least and greatest corrected time in the whole batches, nanoseconds since 1970; nil if there
  /// is none.
  package private(set) var times: ClosedRange<Int64>?
  /// The checkpoints that match this log.
  package internal(set) var confirmed: [FoundCheckpoint] = []
  /// Checkpoints after the end of this log, which is allowed.
  package internal(set) var unreached: [FoundCheckpoint] = []
  /// Checkpoints of other clusters' logs.
  package internal(set) var foreign: [FoundCheckpoint] = []
  /// Checkpoints of this cluster that do not match the log and have no trusted signature.
  package internal(set) var unsignedContradictions: [FoundCheckpoint] = []
  /// The whole batches of each segment, by its position in ``segments``.
  private var places: [BatchPlaces] = []
  /// The first segment without a whole seal, and the fault to report if a later segment has one.
  /// Seals are written in order.
  private var unsealed: (segment: ScannedSegment, fault: LogFault)?
  /// The Merkle tree after the events read so far, checked against the footers. Nil if the tree
  /// before them is unknown.
  private(set) var edge: MerkleFrontier? = .empty
  /// The summary of the last segment read.
  private var before: SegmentSummary?
  private(set) var marks: [LogIndex: CheckpointMark] = [:]
  /// The state of the ledger after each batch that a checkpoint covers.
  private(set) var ledgerMarks: [LogIndex: LedgerMark] = [:]
  /// The records of the membership changes.
  private(set) var memberRecords: [MembersReference: [UInt8]] = [:]
  private(set) var segments: [ScannedSegment] = []

  private init(directory: String) { self.directory = directory }

  /// The findings of one segment, as if the log before it had been right.
  init(
    of result: SegmentResult, in directory: String, _ scanner: SegmentScanner<some LogFileSystem>
  ) {
    self.init(directory: directory)
    merge(result, scanner)
  }

  /// Re-reads the log in `directory`.
  ///
  /// - `isLedger`: the records are replicated events. Each one is decoded, and the ledger is
  ///   rebuilt and compared with the digests in the footers.
  /// - `marking`: the batches that checkpoints cover.
  /// - `since`: the batch to begin at. Segments before its own are not read.
  /// - `recentIDCount`: number of the newest transaction ids with which the ledger begins.
  /// - `claims`: the directory for the claims of the segments that are replayed.
  /// - `spreading`: how to use claims that exist; nil if they are not used.
  package init(
    directory: String, isLedger: Bool, marking: Set<LogIndex> = [], since: LogIndex? = nil,
    in files: some LogFileSystem, meter: ProgressMeter,
    recentIDCount: Int = LedgerState.recentIDCountDefault, claims: String? = nil,
    spreading: SpreadPlan? = nil, replay: VerifyOptions.Replay = .whole
  ) {
    self.init(directory: directory)
    self.replay = replay
    let writer = claims.map { ClaimsWriter(to: $0, in: files) }
    do throws(LogError) {
      try read(files, marking, since, isLedger, meter, recentIDCount, writer, spreading)
    } catch {
      stop(at: error)
    }
    failure = failure ?? writer?.failure.map { AuditError.file($0).description }
    otherNotes += forcedNotes
  }

  /// The fault if committed batches are missing after the last whole one. `evidence`: the file that
  /// names such a batch, as a clause. Invalid bytes at the end are then damage, because a committed
  /// batch was once written completely.
  func missingEnd(_ reason: String, _ evidence: String) -> LogFault {
    if let invalidEnd { return invalidEnd.fault(evidence) }
    return LogFault(
      path: segments.last.map { path($0.id) } ?? directory, offset: before?.byteCount ?? 0,
      index: lastIndex.next, reason: reason, isCut: true)
  }

  /// The hash of the batch at `index`; nil if the log does not have it whole.
  func hash(_ index: LogIndex) -> Digest256? { place(index)?.hash }

  /// The term of the batch at `index`; nil if the log does not have it whole.
  func term(_ index: LogIndex) -> Term? { place(index)?.term }

  private func place(_ index: LogIndex) -> BatchPlace? {
    guard index >= firstIndex, index <= lastIndex else { return nil }
    let segment = partition(places.count) { segments[$0].id.firstIndex <= index } - 1
    return places[segment][Int(index.rawValue - segments[segment].id.firstIndex.rawValue)]
  }

  /// A note for each forced membership change in the log.
  private var forcedNotes: [String] {
    memberRecords.sorted { $0.key.sequence < $1.key.sequence }.compactMap { reference, record in
      guard let change = MembershipChange(firstOf: record.span.bytes), change.isForced else {
        return nil
      }
      return "\(directory): \(ForcedChange(change, at: reference.sequence).sentence)"
    }
  }

  /// Whether the first fault is in this segment.
  func hasFault(in segment: ScannedSegment) -> Bool { fault?.path == path(segment.id) }

  func path(_ id: SegmentID) -> String { "\(directory)/\(id.fileName)" }

  private mutating func read(
    _ files: some LogFileSystem, _ marking: Set<LogIndex>, _ since: LogIndex?, _ isLedger: Bool,
    _ meter: ProgressMeter, _ recentIDCount: Int, _ claims: ClaimsWriter?, _ plan: SpreadPlan?
  ) throws(LogError) {
    let scanner = SegmentScanner(files, directory: directory, copiesUnsealed: true)
    var ids = try scanner.segments()
    if let since { try skip(through: since, &ids, scanner) }
    meter.begin(total: scanner.byteCount(of: ids))
    // The ledger is rebuilt only from the first event on.
    var isRebuilding = isLedger && ids.first.flatMap(scanner.firstSequence) == EventSequence(1)
    if case .skipped = replay { isRebuilding = false }
    let saved: StateComparison? = if case .comparing(let saved) = replay { saved } else { nil }
    let results =
      saved.map { ComparedResults(in: $0.directory, files) }
      ?? (isRebuilding ? ComparedResults(ofLog: directory, in: files) : nil)
    var unproven: String?
    // Results and new claims need the whole ledger.
    if isRebuilding, results == nil, claims == nil, let plan,
      let spread = SpreadReplay(ids, in: directory, plan, marking: marking, files, scanner, meter)
    {
      if let proven = spread.run(), merge(proven, scanner) {
        return spreadThreadCount = spread.threadCount
      }
      unproven = plan.claims
      meter.begin(total: scanner.byteCount(of: ids))
    }
    // The headers are not checked yet. The last one may be torn.
    let last = ids.reversed().lazy.compactMap(scanner.firstSequence).first ?? EventSequence(1)
    let eventCount =
      min(last, LedgerState.sequenceMax).rawValue
      + scanner.byteCount(of: ids.suffix(1)) / LedgerState.eventByteCount
    let past = SealedTransactions(directory: directory, in: files, ids, before: last)
    var ledger =
      isRebuilding
      ? LedgerCheck(
        LedgerState(for: eventCount, recentIDCount: recentIDCount, in: files),
        directory: directory, marking: marking, results: results, saved: saved,
        complete: { LedgerState(for: eventCount, of: past, in: files) }) : nil
    ledger?.claims = claims
    self = VerificationPipeline(self, in: files, scanner, isLedger: isLedger, rebuilding: ledger)
      .run(CheckedParts(ids, after: self, scanner, marking: marking, meter))
    guard let unproven, !isStopped else { return }
    otherNotes.append(
      "\(unproven): these claims could not be proven, so the log was replayed without "
        + "them. The log itself is not affected. 'verify --write-claims' creates them again.")
  }

  /// Adds all segments of a log. If they do not form an intact one, adds nothing and returns false.
  private mutating func merge(
    _ proven: ProvenReplay, _ scanner: SegmentScanner<some LogFileSystem>
  ) -> Bool {
    var log = self
    for result in proven.results {
      // A segment without a seal has its tree from its claims.
      guard case .read(let check, _) = result, check.tree?.before == log.edge else { return false }
      log.merge(result, scanner)
      guard !log.isStopped else { return false }
    }
    (log.ledgerDigest, log.members, log.closedThrough) = (
      proven.digest, proven.members, proven.closedThrough
    )
    self = log
    return true
  }

  /// Starts with the segment that contains a checkpoint's batch. The Merkle tree before it is taken
  /// from the previous footer; the comparison with the checkpoint's root proves it.
  private mutating func skip(
    through since: LogIndex, _ ids: inout [SegmentID],
    _ scanner: SegmentScanner<some LogFileSystem>
  ) throws(LogError) {
    guard let first = ids.lastIndex(where: { $0.firstIndex <= since }), first > 0
    else { return }
    let footer = try scanner.open(ids[first - 1], successor: ids[first])?.footer
    edge = footer?.evidence.tree.after
    otherNotes.append(
      "\(directory): the \(ReportText.count(UInt64(first), "segment")) before the checkpoint's "
        + "segment were not read, and no ledger was rebuilt.")
    ids.removeFirst(first)
  }

  /// Adds what was found in the next segment.
  mutating func merge(_ result: SegmentResult, _ scanner: SegmentScanner<some LogFileSystem>) {
    do throws(LogError) {
      switch result {
      case .failed(let error): throw error
      case .incompleteHeader(let id):
        otherNotes.append(
          "\(path(id)): the file header is incomplete: the node was stopped while it created the "
            + "file.")
      case .read(let check, let replay):
        guard try merge(check) else { break }
        if check.segment.footer != nil, try !isSealedBefore(scanner) { break }
        if let replay { merge(replay) }
      }
      isStopped = fault != nil || failure != nil
    } catch {
      stop(at: error)
    }
  }

  /// Adds what the ledger showed of the segment merged last. Its fault comes before the one
  /// that ended the check of the segment.
  private mutating func merge(_ replay: SegmentReplay) {
    ledgerMarks.merge(replay.marks) { first, _ in first }
    memberRecords.merge(replay.memberRecords) { first, _ in first }
    otherNotes += replay.restores.map {
      "\(directory): event \($0.sequence.rawValue) is \($0.words). The cluster was restored or"
        + " forced before it, so operations that it had acknowledged may be missing."
    }
    // A search fails if the segment's own footer is damaged, which is then the fault to report.
    guard let found = replay.fault, !replay.isFailedSearch || fault == nil else { return }
    guard replay.isNewer else { return fault = found }
    let place = "batch \(found.index.rawValue) in \(found.path)"
    failure = AuditError.otherVersion(.newer(place: place, reason: found.reason)).description
    isNewer = true
  }

  /// Adds the state of the ledger after the last segment.
  mutating func finish(_ ledger: borrowing LedgerCheck) {
    guard !isStopped else { return }
    (ledgerDigest, members, closedThrough) = (ledger.digest, ledger.members, ledger.closedThrough)
    resultsFault = ledger.results?.fault
    guard let saved = ledger.saved else { return }
    if let reason = ledger.savedDifference {
      resultsFault = LogFault(path: saved.path, offset: 0, index: saved.index, reason: reason)
    } else if resultsFault == nil {
      otherNotes.append(
        "\(saved.path): the ledger after event \(saved.lastSequence.rawValue), with the files"
          + " of ids and results that are there, equals a replay of the whole log.")
    }
  }

  private mutating func stop(at error: LogError) {
    if let fault = LogFault(error, directory: directory) {
      self.fault = fault
    } else {
      let problem = AuditError(error, directory: directory)
      (failure, isNewer) = (problem.description, problem.status == .newerVersion)
    }
    isStopped = true
  }

  /// Adds the findings of the next segment, and compares it with the previous segments. Returns
  /// false if it does not continue them.
  private mutating func merge(_ check: SegmentCheck) throws(LogError) -> Bool {
    let segment = check.segment
    segments.append(segment)
    segmentCount += 1
    byteCount += UInt64(segment.bytes.byteCount)
    if let before, !before.isContinued(by: segment.header) {
      fault = gap(between: before, and: segment.header)
      return false
    }
    if let before, let term = check.firstTerm, term < before.lastTerm {
      fault = LogFault(
        path: path(segment.id), offset: UInt64(SegmentHeader.byteCount),
        index: segment.id.firstIndex, reason: Damage.termBelow(term).sentence)
      return false
    }
    if batchCount == 0 { firstIndex = segment.id.firstIndex }
    places.append(check.places)
    let summary = check.summary
    batchCount += summary.batchCount
    eventCount += summary.eventCount
    recordsByteCount += summary.recordsByteCount
    if summary.batchCount > 0 {
      lastIndex = summary.lastIndex
      let earliest = min(times?.lowerBound ?? .max, summary.correctedMin)
      times = earliest...max(times?.upperBound ?? .min, summary.correctedMax, earliest)
    }
    commit = max(commit, summary.commit)
    marks.merge(check.marks) { first, _ in first }
    before = summary
    if let failure = check.failure { throw failure }
    fault = check.fault
    if fault == nil { evaluate(check) }
    return true
  }

  /// The fault if a segment does not continue the previous one.
  private func gap(between before: SegmentSummary, and next: SegmentHeader) -> LogFault {
    let due = before.lastIndex.next
    guard next.clusterID == before.header.clusterID else {
      return LogFault(
        path: path(SegmentID(next.firstIndex)), offset: 0, index: due,
        reason: "the file belongs to another cluster than the one before it (\(next.clusterID))")
    }
    guard next.firstIndex <= due else {
      return LogFault(
        path: path(before.id), offset: before.byteCount, index: due,
        reason:
          "the batches up to \(next.firstIndex.previous.rawValue), before the next segment, are"
          + " missing")
    }
    return LogFault(
      path: path(SegmentID(next.firstIndex)), offset: 0, index: due,
      reason: "the segment does not continue the one before it (cluster, index, event or hash)")
  }

  private mutating func evaluate(_ check: SegmentCheck) {
    switch check.tail {
    case .sealed(let footer):
      sealedCount += 1
      // If the log begins in the middle, only its first footer contains the tree before it.
      let isContinued = edge == check.tree?.before || (segmentCount == 1 && edge == .empty)
      if check.tree != nil, edge != nil, !isContinued || footer.evidence.tree != check.tree {
        fault = LogFault(
          path: path(check.segment.id), offset: check.summary.byteCount,
          index: check.summary.lastIndex,
          reason: "the footer's Merkle tree does not match the events")
      } else if check.hasOtherIndex {
        fault = LogFault(
          path: path(check.segment.id), offset: check.summary.byteCount,
          index: check.summary.lastIndex,
          reason: SegmentCheck.otherIndex)
      }
    case .torn(let offset, let byteCount, let reason):
      judgeTorn(check.segment, offset, byteCount, reason, check.summary)
      noteUnsealed(check.segment, check.summary)
    case .whole: noteUnsealed(check.segment, check.summary)
    case nil: break
    }
    edge = check.tree?.after
  }

  private mutating func noteUnsealed(_ segment: ScannedSegment, _ summary: SegmentSummary) {
    guard unsealed == nil else { return }
    unsealed = (
      segment,
      LogFault(
        path: path(segment.id), offset: summary.byteCount, index: summary.lastIndex.next,
        reason: "the seal is missing, although a later segment has one and seals are written in "
          + "order")
    )
  }

  /// Whether the segments before a sealed one are sealed too. If not, that is the fault, unless a
  /// running node has sealed the segment since it was read.
  private mutating func isSealedBefore(
    _ scanner: SegmentScanner<some LogFileSystem>
  ) throws(LogError) -> Bool {
    guard let (segment, found) = unsealed.take() else { return true }
    let again = try scanner.open(segment.id, successor: segment.successor)
    guard again?.footer == nil else { return true }
    fault = found
    return false
  }

  /// Evaluates an incomplete end of a segment. If the segment has a successor, only its footer is
  /// incomplete: a node that is stopped while it seals leaves that. A complete but wrong footer is
  /// a fault.
  private mutating func judgeTorn(
    _ segment: ScannedSegment, _ offset: UInt64, _ byteCount: UInt64, _ reason: Damage,
    _ summary: SegmentSummary
  ) {
    let isSealing = segment.successor != nil
    if isSealing && (reason != .truncated || segment.endsWithSealMark) {
      fault = LogFault(
        path: path(segment.id), offset: offset, index: summary.lastIndex.next,
        reason: "the seal was changed after it was written (\(reason.sentence))")
      return
    }
    guard isSealing else {
      invalidEnd = InvalidEnd(
        path: path(segment.id), offset: offset, byteCount: byteCount, index: summary.lastIndex.next,
        reason: reason)
      return
    }
    otherNotes.append(
      "\(path(segment.id)) at offset \(offset): ends with \(ReportText.count(byteCount, "byte")) "
        + "of an unfinished seal: the node was stopped while it sealed the segment.")
  }
}

extension ScannedSegment {
  /// Whether the file ends with the magic bytes of a sealed one (`Formats.md`, "SPFE").
  fileprivate var endsWithSealMark: Bool {
    bytes.withBytes { span in
      span.byteCount >= 4
        && span.extracting(last: 4).withUnsafeBytes { $0.elementsEqual("SPFE".utf8) }
    }
  }
}
