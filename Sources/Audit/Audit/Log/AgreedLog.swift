import LedgerRecords
package import Bytes
import Ledger
package import SegmentLog

/// Whether a pass over the log continues.
package enum VisitAction {
  /// Continue with the next batch.
  case proceed
  /// Stop the pass.
  case stop
}

/// The one log that several nodes' directories hold together.
///
/// The base is the most recent log by Raft's voting rule (§5.4.1), unless every future leader holds
/// batches that this log lacks; then it is a log that holds them. Batches that are damaged or
/// missing in one log are read from the other logs, if the hashes around them identify them.
/// Batches after ``committed`` are pending: they may still be replaced.
package final class AgreedLog<Files: LogFileSystem> {
  /// The logs as they are in the files, in the order of the directories.
  package let surveys: [LogSurvey]
  /// The same logs, each completed with batches of the other logs.
  let logs: [LogSurvey]
  package let base: LogSurvey
  /// The error if the log certainly continued after the last batch found here; nil if there is no
  /// evidence of that.
  private let shortfall: AuditError?
  /// How far the log is certainly committed, by which rule, and why not further.
  package let finding: CommittedFinding
  /// Notes for the report: damage, torn tails, divergence. One sentence each.
  package private(set) var notes: [String] = []
  /// Logs whose end is not a valid batch, and checkpoints without a trusted signature. One
  /// sentence each.
  private(set) var leftOut: [String] = []
  /// Damaged or too long journals, with the position from which they were not read. One sentence
  /// each.
  package private(set) var unreadJournals: [String] = []
  /// Membership changes by which a node made itself the only voter, in the log's order.
  package private(set) var forcedChanges: [ForcedChange] = []
  /// For each directory the first batch whose records were found damaged while reading.
  private(set) var damagedInRecords: [String: DamagedLog] = [:]
  /// Number of batches read from another log because they are damaged in the base.
  package internal(set) var repairedCount: UInt64 = 0

  /// Counts the bytes of every batch read.
  package var meter = ProgressMeter()
  /// Number of the newest transaction ids with which a replay begins.
  var recentIDCount = LedgerState.recentIDCountDefault
  package let files: Files
  /// Set if a log was skimmed. Reports may then take outcomes from derived files.
  let snapshots: (any SnapshotFiles)?
  /// Of a skimmed log, the batches that passes have read, and the derived files that were used.
  private var readBatches: [ClosedRange<LogIndex>] = []
  private var derivedPaths: [String] = []
  private var opener = BatchOpener()
  private var records: [UInt8] = []

  /// Opens the logs in `directories`.
  ///
  /// `isInUse` says whether a node is running in a data directory. By default all nodes count as
  /// stopped, which is right for copies made while none was running. `meter` counts the files
  /// whose headers are read.
  ///
  /// With `skimming`, the footers of sealed segments stand in for their headers until these are
  /// needed. That suits a question about a few events. Its answer counts only if ``isIntact`` holds
  /// afterwards.
  package convenience init(
    _ directories: [String], in files: Files,
    isInUse: @escaping (String) -> Bool = { _ in false }, skimming: (any SnapshotFiles)? = nil,
    meter: ProgressMeter = ProgressMeter()
  ) throws(AuditError) {
    try self.init(
      directories, in: files, isInUse: isInUse, skimming: skimming, canary: [], meter: meter)
  }

  /// As ``init(_:in:isInUse:skimming:meter:)``. `fromLastSeal`: reads only the last sealed segment
  /// and what follows it, which is sufficient if a batch header or a hard state shows what is
  /// committed.
  /// `canary`: the faults that the simulator injects.
  package init(
    _ directories: [String], in files: Files, isInUse: @escaping (String) -> Bool,
    fromLastSeal: Bool = false, skimming: (any SnapshotFiles)? = nil, canary: AuditCanary,
    meter: ProgressMeter = ProgressMeter()
  ) throws(AuditError) {
    guard !directories.isEmpty else { throw .noSources }
    var sources: [LogSource] = []
    for directory in directories { sources.append(try LogSource(directory, in: files)) }
    // Read before the logs: the log of a running node then contains every batch named here.
    var known = CommittedReferences(beside: sources, in: files)
    var surveys: [LogSurvey] = []
    for source in sources {
      surveys.append(
        try LogSurvey(
          source, in: files, fromLastSeal: fromLastSeal, skimming: skimming, meter: meter))
    }
    try Self.requireOneCluster(surveys, journals: Self.journalClusters(sources, files))
    let logs = surveys.indices.map { position in
      surveys[position].completed(by: surveys.indices.filter { $0 != position }.map { surveys[$0] })
    }
    let full = logs.indices.filter { !logs[$0].isEmpty }
    // The hard state of a running node may name batches that were written after its log was read.
    let resting = fromLastSeal ? [] : sources.filter { !isInUse($0.data) }
    guard let newest = full.max(by: { logs[$0].recency < logs[$1].recency }) else {
      known.addHardStates(resting, in: files)
      if let fault = surveys.lazy.compactMap(\.fault).first {
        throw .unreadable(index: fault.index, places: [fault.sentence])
      }
      if let last = known.last() { throw .cut(last: .zero, known: last.index, by: last.path) }
      throw .nothingLogged
    }
    finding = try CommittedSearch.run(
      surveys, logs, base: newest, in: files, isInUse: isInUse, canary: canary)
    known.addHardStates(resting, in: files)
    for source in sources { try source.requireKnownHardState(in: files) }
    self.files = files
    self.surveys = surveys
    self.logs = logs
    base = logs[finding.base]
    snapshots = surveys.contains(where: \.isSkimmed) ? skimming : nil
    shortfall = known.shortfall(of: base, surveys)
    for survey in surveys { note(survey) }
    for known in known.untrusted where known.index > base.lastIndex {
      leftOut.append(
        "\(known.path) names batch \(known.index.rawValue), after the log's end, but has no "
          + "trusted signature."
      )
    }
    findForcedMembers()
  }

  /// Finds the changes by which one node made itself the only voter. Payments that only other nodes
  /// had acknowledged may be missing before them.
  private func findForcedMembers() {
    for index in base.surveyedChanges where index <= base.lastIndex {
      guard let header = try? load(index),
        let change = MembershipChange(firstOf: records.span.bytes),
        change.isForced
      else { continue }
      forcedChanges.append(ForcedChange(change, at: header.firstSequence))
    }
  }

  /// Whether a sealed segment was taken by its footer.
  package var isSkimmed: Bool { snapshots != nil }

  /// Whether no damage has been found so far.
  package var isIntact: Bool { surveys.allSatisfy(\.isIntact) && repairedCount == 0 }

  /// What the passes over a skimmed log have left out so far.
  package var shortcuts: Shortcuts? {
    guard isSkimmed else { return nil }
    return Shortcuts(of: base.firstIndex...lastIndex, read: readBatches, derivedPaths: derivedPaths)
  }

  func noteDerived(from path: String) {
    if !derivedPaths.contains(path) { derivedPaths.append(path) }
  }

  /// Throws if the log certainly continued beyond these files. Every report on the whole log calls
  /// this.
  package func requireEnd() throws(AuditError) {
    guard let shortfall else { return }
    // The damage may begin in the last batch, of which only the header has been read.
    if case .unreadable = shortfall, !base.isEmpty { _ = try load(lastIndex) }
    throw shortfall
  }

  /// Throws if the log does not begin with its first batch.
  package func requireBeginning() throws(AuditError) {
    guard base.firstIndex == LogIndex(1), base.firstSequence == EventSequence(1) else {
      throw .incomplete(first: base.firstIndex)
    }
  }

  /// The clusters of the journals beside the logs, from the header of each journal's first file.
  private static func journalClusters(
    _ sources: [LogSource], _ files: Files
  ) -> [(label: String, cluster: ClusterID)] {
    sources.compactMap { source in
      guard let journal = source.journal,
        let id = (try? SegmentScanner(files, directory: journal).segments())?.first,
        let bytes = try? files.open("\(journal)/\(id.fileName)", .read)
          .read(at: 0, count: SegmentHeader.byteCount),
        let header = try? SegmentHeader.decode(bytes.span.bytes)
      else { return nil }
      return (journal, header.clusterID)
    }
  }

  private static func requireOneCluster(
    _ surveys: [LogSurvey], journals: [(label: String, cluster: ClusterID)]
  ) throws(AuditError) {
    var known = surveys.compactMap { survey in
      survey.cluster.map { (label: survey.source.label, cluster: $0) }
    }
    known += journals
    known += surveys.flatMap { survey in
      survey.foreignFiles.map { (label: $0.path, cluster: $0.cluster) }
    }
    guard Set(known.map(\.cluster)).count > 1 else { return }
    throw .severalClusters(known.map { "\($0.label) belongs to cluster \($0.cluster)" })
  }

  /// The last batch that is certainly committed (``finding``).
  package var committed: LogIndex { finding.index }
  /// Its hash, which covers all batches before it; zero if nothing is committed.
  package var committedHash: Digest256 { base.place(committed)?.hash ?? .zero }

  /// Index of the last batch.
  package var lastIndex: LogIndex { base.lastIndex }
  /// Sequence number of the last event.
  package var lastSequence: EventSequence { base.lastSequence }
  /// Number of logs given.
  package var sourceCount: Int { surveys.count }
  /// Number of batches after ``committed``, the pending ones.
  package var tailCount: UInt64 { base.lastIndex.rawValue - committed.rawValue }

  /// Whether the fault is an interrupted write at the log's end that nobody can have acknowledged.
  func isIgnored(_ fault: LogFault, of survey: LogSurvey) -> Bool {
    survey.isTornTail && committed < fault.index && shortfall == nil
  }

  private func note(_ survey: LogSurvey) {
    if let fault = survey.fault {
      if isIgnored(fault, of: survey) {
        leftOut.append(
          "The end of \(survey.source.label) is not a valid batch, and is ignored "
            + "(\(fault.sentence)): \(InvalidEnd.doubt).")
      } else {
        notes.append(
          "\(survey.source.label): corrupted (\(fault.sentence)); the batches from there "
            + "on are read from the other nodes, if they have them.")
      }
    }
    guard !survey.isEmpty else {
      notes.append("\(survey.source.label): contains no batch.")
      return
    }
    let last = min(survey.lastIndex, base.lastIndex)
    guard let theirs = survey.place(last), let ours = base.place(last), theirs.hash != ours.hash
    else { return }
    let first = firstDivergence(survey, base)?.rawValue ?? last.rawValue
    notes.append(
      "\(survey.source.label): differs from the history of \(base.source.label) from index \(first)"
        + (LogIndex(first) > committed ? ", in the uncommitted tail." : ": run verify."))
  }

  /// Records a journal that could not be read to its end.
  package func noteUnread(_ sentence: String) { unreadJournals.append(sentence) }

  /// Adds a sentence to ``notes``.
  package func note(_ sentence: String) { notes.append(sentence) }

  /// Calls `body` with the verified header and records of one batch.
  package func withBatch<R>(
    _ index: LogIndex, _ body: (BatchHeader, borrowing RawSpan) throws(AuditError) -> R
  ) throws(AuditError) -> R {
    let header = try load(index)
    let records = records
    meter.advance(by: UInt64(header.batchByteCount))
    return try body(header, records.span.bytes)
  }

  /// Calls `body` with the verified header and records of each batch in order, from
  /// `first` up to `limit`.
  package func forEachBatch(
    from first: LogIndex = .zero, through limit: LogIndex,
    _ body: (BatchHeader, borrowing RawSpan) throws(AuditError) -> VisitAction
  ) throws(AuditError) {
    try forEachBatch(from: first, through: limit, expecting: { _ in }, body)
  }

  /// The same. `expect` gets each run of batches before `body` gets the first of them.
  func forEachBatch(
    from first: LogIndex = .zero, through limit: LogIndex, expecting expect: (BatchRun) -> Void,
    _ body: (BatchHeader, borrowing RawSpan) throws(AuditError) -> VisitAction
  ) throws(AuditError) {
    let last = min(limit, base.lastIndex)
    meter.begin(total: base.byteCount(through: last) - base.byteCount(through: min(first, last)))
    let batches = OpenedBatches(base, from: first, through: last)
    let opened = PreparedAhead(in: files, burstCount: BatchOpener.aheadCountPreferred, batches.next)
    var reached: LogIndex = .zero
    defer {
      if isSkimmed, reached > .zero { readBatches.append(max(first, base.firstIndex)...reached) }
    }
    try opened.forEach { next throws(AuditError) in
      reached = next.index
      // A batch that is damaged in the base is read from another log.
      guard let run = next.run else { return try withBatch(next.index, body) == .proceed }
      meter.advance(by: UInt64(run.byteCount))
      expect(run)
      return try run.forEach { header, records throws(AuditError) in
        reached = header.index
        return try body(header, records) == .proceed
      }
    }
  }

  /// Reads one batch into ``records``, from the base or, if it is damaged there, from another log.
  private func load(_ index: LogIndex) throws(AuditError) -> BatchHeader {
    guard let expected = base.place(index) else {
      guard index >= base.firstIndex, index <= base.lastIndex else {
        throw .beyondEnd(asked: index, last: base.lastIndex)
      }
      throw .unreadable(index: index, places: ["\(base.source.log) changed while it was read"])
    }
    if let header = open(expected, of: base) { return header }
    var places = [base.describe(expected)]
    for survey in logs where survey.source != base.source {
      guard let place = survey.place(index), place.hash == expected.hash else { continue }
      if let header = open(place, of: survey) {
        repairedCount += 1
        noteDamage(expected, at: index, readFrom: survey.source.label)
        let note =
          "\(places[0]) is corrupted at index \(index.rawValue); read from "
          + "\(survey.source.label) instead."
        if repairedCount == 1, !notes.contains(note) { notes.append(note) }
        return header
      }
      places.append(survey.describe(place))
    }
    throw .unreadable(index: index, places: places)
  }

  private func noteDamage(_ place: BatchPlace, at index: LogIndex, readFrom donor: String) {
    guard let label = owner(of: place) else { return }
    if let known = damagedInRecords[label], known.index <= index { return }
    damagedInRecords[label] = DamagedLog(
      label: label, index: index,
      place: "\(base.describe(place)): its records do not match its hash", donor: donor)
  }

  private func open(_ place: BatchPlace, of survey: LogSurvey) -> BatchHeader? {
    survey.open(place, with: &opener, into: &records)
  }
}

/// The first index at which two logs hold different batches; nil if one log is a prefix of the
/// other.
///
/// Hashes are chained, so after the first difference all batches differ: a binary search finds it
/// in O(log n).
func firstDivergence(_ left: LogSurvey, _ right: LogSurvey) -> LogIndex? {
  guard !left.isEmpty, !right.isEmpty else { return nil }
  return firstIndex(
    from: max(left.firstIndex, right.firstIndex), through: min(left.lastIndex, right.lastIndex)
  ) {
    left.place($0)?.hash != right.place($0)?.hash
  }
}

/// The first index at which something differs that differs from then on.
func firstIndex(from low: LogIndex, through high: LogIndex, _ differs: (LogIndex) -> Bool)
  -> LogIndex?
{
  guard low <= high, differs(high) else { return nil }
  let count = partition(Int(high.rawValue - low.rawValue)) {
    !differs(LogIndex(low.rawValue + UInt64($0)))
  }
  return LogIndex(low.rawValue + UInt64(count))
}
