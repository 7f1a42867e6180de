package import Bytes
import Evidence
package import Ledger
import PlainText
package import SegmentLog

/// The verification of one node's log and journal.
package struct NodeVerification: Sendable {
  /// The directory as it was given.
  package let label: String
  /// The replicated log; nil if the directory could not be read.
  package private(set) var log: LogVerification?
  /// The journal; nil if there is none.
  package let journal: LogVerification?
  /// Why the directory could not be read; nil if it could.
  package let failure: String?

  /// A difference between a backup's files and its list of hashes; nil if there is none or the
  /// directory is not a backup.
  package let backupFault: LogFault?
  /// The committed batches that files beside the log name.
  private let known: CommittedReferences
  /// The random id of the node's data directory; nil if the hard state does not contain it.
  package let directoryID: UInt64?
  /// The originals of a converted log; nil if there are none, or if the log is not whole.
  private(set) var originals: OriginalsCheck?
  /// The directory that contains the log; nil if it could not be read.
  private var data: String?
  /// Whether ``failure`` is a file of a newer version.
  private var isNewer = false

  /// Re-reads a directory. The journal is read first, so that a running node's log contains every
  /// batch that its journal names.
  init(
    _ directory: String, marking: Set<LogIndex>, since: LogIndex?, _ options: VerifyOptions,
    _ files: some LogFileSystem, _ meter: ProgressMeter
  ) {
    do throws(AuditError) {
      let source = try LogSource(directory, in: files)
      try source.requireKnownHardState(in: files)
      (label, data) = (source.label, source.data)
      directoryID = HardState.read(files, directory: source.data).state?.directoryID
      var known = CommittedReferences(beside: [source], in: files)
      known.addHardStates([source], in: files)
      self.known = known
      journal = source.journal.map {
        LogVerification(
          directory: $0, isLedger: false, in: files, meter: meter)
      }
      backupFault = options.bucketFaults[source.label] ?? LogFault(backup: source.label, in: files)
      log = LogVerification(
        directory: source.log, isLedger: true, marking: marking, since: since, in: files,
        meter: meter, claims: options.claimsPath,
        spreading: SpreadPlan(
          claims: source.claims, wantedCount: options.threadCount,
          coreCount: options.coreCount), replay: options.replay
      )
      failure = nil
    } catch {
      label = LogSource.withoutTrailingSlashes(directory)
      (log, journal, backupFault, known, directoryID) = (nil, nil, nil, CommittedReferences(), nil)
      (failure, isNewer) = (error.description, error.status == .newerVersion)
    }
  }

  /// Checks the originals of a converted log. Adds those of `checkpoints` to `translations` that
  /// the log does not match as it is, but did match in format 1.
  mutating func proveConversion(
    _ checkpoints: [LogCheckpoint], _ translations: inout [LogCheckpoint: LogCheckpoint],
    _ files: some LogFileSystem, _ meter: ProgressMeter
  ) {
    guard let log, let data else { return }
    originals = OriginalsCheck(in: data, log: log, journal: journal, &translations, files, meter)
    translations.translate(
      checkpoints.filter { $0.cluster == log.cluster && log.agrees(with: $0) == false },
      by: log.directory, in: files, meter: meter)
  }

  /// Whether a newer version wrote a part of the directory.
  package var hasNewer: Bool { isNewer || log?.isNewer == true || journal?.isNewer == true }

  /// Compares the log with checkpoints, the journal and the hard state.
  mutating func evaluate(_ expecting: LogExpectation) {
    log?.evaluate(expecting)
    guard let log, log.fault == nil, log.failure == nil else { return }
    let fault = missingPart(of: log, isWhole: expecting.since == nil)
    self.log?.fault = fault
  }

  /// The fault if batches are missing at the log's beginning or end; nil if there is no evidence of
  /// that.
  private func missingPart(of log: LogVerification, isWhole: Bool) -> LogFault? {
    let (first, last) = (log.firstIndex.rawValue, log.lastIndex.rawValue)
    if isWhole, first > 1, last >= first {
      return LogFault(
        path: log.segments.first.map { log.path($0.id) } ?? log.directory, offset: 0,
        index: LogIndex(1),
        reason: "the log begins at index \(first): the batches before it are missing", isCut: true)
    }
    let ends = last == 0 ? "the log is empty" : "the log ends at index \(last)"
    // Signed checkpoints have already been compared with the log, unless it is empty.
    guard let known = known.last(of: log.cluster, isUnsigned: last > 0), known.index > log.lastIndex
    else { return nil }
    let names = "\(known.path) names batch \(known.index.rawValue)"
    return log.missingEnd("\(ends), and \(names)", "\(names), so it was written completely")
  }

  /// The last batch that is committed according to the node's own files.
  package var commit: LogIndex {
    max(log?.commit ?? .zero, known.last(of: log?.cluster)?.index ?? .zero)
  }

  /// Whether the journal belongs to another cluster.
  package var hasForeignJournal: Bool {
    guard let own = log?.cluster, let other = journal?.cluster else { return false }
    return own != other
  }

  /// The first fault. Damage takes precedence over missing parts.
  package var fault: LogFault? {
    let faults = [log?.fault, journal?.fault, originals?.fault, backupFault, log?.resultsFault]
      .compactMap { $0 }
    return faults.first { !$0.isCut } ?? faults.first
  }
  /// Why some files could not be read.
  package var failures: [String] {
    [failure, log?.failure, journal?.failure, originals?.failure].compactMap { $0 }
  }
}

/// A difference between the logs of two nodes.
package struct Divergence: Hashable, Sendable {
  /// The directory of the node that was compared with.
  package let reference: String
  /// The directory of the node that differs.
  package let label: String
  /// The first index that differs.
  package let index: LogIndex
  /// The difference as a clause, with file and offset.
  package let reason: String
  /// The meaning of the difference.
  package let kind: Kind

  /// The possible meanings of a difference.
  package enum Kind: String, Sendable {
    /// One of the two logs is not the one that the cluster committed.
    case fault
    /// The difference is after the last certainly committed batch, where logs may differ.
    case uncommittedTail = "uncommitted_tail"
    /// The batches are the same but compressed differently, as in an archive.
    case compression
  }

  /// Whether the difference is after the last certainly committed batch, where logs may differ.
  package var isTail: Bool { kind == .uncommittedTail }
}

/// Options of a verification.
package struct VerifyOptions {
  /// What is done with the events of a log.
  package enum Replay: Sendable {
    /// The ledger is rebuilt.
    case whole
    /// It is also compared with a saved state.
    case comparing(StateComparison)
    /// Only their hashes are checked.
    case skipped
  }

  /// Whether the ledger is rebuilt.
  package var replay: Replay = .whole
  /// Path of a trust policy. If nil, a policy found beside the logs is used.
  package var policyPath: String?
  /// Paths of further checkpoints that the logs must match, in addition to those beside the logs.
  package var checkpointPaths: [String] = []
  /// Paths of files or directories with further signed membership changes, in addition to those
  /// beside the logs.
  package var successionPaths: [String] = []
  /// Path of a checkpoint at which reading begins. Segments before it are not read.
  package var sincePath: String?
  /// Whether the exit status reports a failure if no signature could be checked.
  package var requiresSignatures = false
  /// The directory that gets the ``SegmentClaims`` of the one log; nil if they are not wanted.
  package var claimsPath: String?
  /// Most threads that replay the segments of a log that has claims; nil to choose them by
  /// ``coreCount`` and the size of the segments.
  package var threadCount: Int?
  /// Number of processors that may be used.
  package var coreCount = 1
  /// By a bucket's URL: a missing or changed object that the caller has found.
  package var bucketFaults: [String: LogFault] = [:]
  /// How far a witness's clock may be behind true time, nanoseconds.
  package var witnessAllowance: Int64 = WitnessClocks.allowanceDefault

  /// The defaults.
  package init() {}
}

/// The result of re-reading every byte of several nodes' directories.
package struct VerifyReport: Sendable {
  /// The nodes, in the given order.
  package let nodes: [NodeVerification]
  /// The differences between nodes.
  package let divergences: [Divergence]
  /// The signed checkpoints that were found.
  package let checkpoints: SignedCheckpoints
  /// The checkpoint at which reading began, after its evaluation; nil if all was read.
  package let since: FoundCheckpoint?
  /// Whether the exit status reports a failure if no signature could be checked.
  package let requiresSignatures: Bool
  /// How the stamps compare with the witnesses' clocks. It has no effect on the verdict.
  package let witnesses: [WitnessClocks.Witness]
  /// The duration of the reading. The caller sets it, because reports do not read a clock.
  package var elapsed: Duration?

  /// Checkpoints that are after the end of every log, which proves that all logs have been cut.
  package var unreached: [FoundCheckpoint] {
    let logs = nodes.compactMap(\.log)
    return logs.first?.unreached.filter { found in logs.allSatisfy { $0.unreached.contains(found) }
    }
      ?? []
  }

  /// Keys that have signed two histories: either two texts for one batch, or one checkpoint that
  /// matches a log and an earlier one that does not.
  package var equivocations: [Equivocation] {
    var all = checkpoints.equivocations
    for log in nodes.compactMap(\.log) {
      let signed = checkpoints.found.filter { $0.checkpoint.cluster == log.cluster }
      let held = signed.filter { log.agrees(with: $0.checkpoint) == true }
      for other in signed where log.agrees(with: other.checkpoint) == false {
        for name in other.signers where !all.contains(where: { $0.name == name }) {
          guard
            let later = held.first(where: {
              $0.checkpoint.index >= other.checkpoint.index && $0.signers.contains(name)
            })
          else { continue }
          all.append(
            Equivocation(
              name: name, index: other.checkpoint.index, paths: [other.path, later.path]))
        }
      }
    }
    return all
  }

  /// Whether anything is damaged, contradicted or cut, or committed batches differ.
  package var hasFault: Bool {
    nodes.contains { $0.fault != nil } || divergences.contains { $0.kind == .fault }
      || !equivocations.isEmpty || !checkpoints.damaged.isEmpty || !unreached.isEmpty
  }

  /// Whether anything could not be read.
  package var hasFailure: Bool {
    nodes.contains { !$0.failures.isEmpty } || !checkpoints.problems.isEmpty
  }

  /// Length of all files read, in bytes.
  package var byteCount: UInt64 { sum(\.byteCount) }
  /// Uncompressed length of all records, in bytes.
  package var recordsByteCount: UInt64 { sum(\.recordsByteCount) }
  /// Number of events read, counting each copy.
  package var eventCount: UInt64 { sum(\.eventCount) }

  private func sum(_ part: (LogVerification) -> UInt64) -> UInt64 {
    nodes.flatMap { [$0.log, $0.journal] }.compactMap { $0 }.reduce(0) { $0 + part($1) }
  }

  /// Re-reads every byte under `directories` and compares the nodes' logs.
  package init(
    _ directories: [String], _ options: VerifyOptions = VerifyOptions(),
    in files: some LogFileSystem, meter: ProgressMeter
  ) throws(AuditError) {
    guard !directories.isEmpty else { throw .noSources }
    // Read before the logs: signed batches are durable, so a running node's log contains them.
    var checkpoints = try SignedCheckpoints(
      beside: directories.map(LogSource.withoutTrailingSlashes), and: options.checkpointPaths,
      successionPaths: options.successionPaths, policyPath: options.policyPath, in: files)
    var since: FoundCheckpoint?
    if let path = options.sincePath {
      since = try SignedCheckpoints.read(path, under: checkpoints.trust, in: files)
    }
    var marking = checkpoints.indices
    if let since { marking.insert(since.checkpoint.index) }
    var seen: Set<String> = []
    var nodes = directories.filter { seen.insert(LogSource.withoutTrailingSlashes($0)).inserted }
      .map { directory in
        NodeVerification(
          directory, marking: marking, since: since?.checkpoint.index, options, files, meter)
      }
    // The logs name the members, so signatures can be evaluated now.
    var records: [MembersReference: [UInt8]] = [:]
    for node in nodes { records.merge(node.log?.memberRecords ?? [:]) { first, _ in first } }
    let stated = (checkpoints.found + [since].compactMap(\.self)).map(\.checkpoint)
    for position in nodes.indices {
      nodes[position].proveConversion(stated, &checkpoints.translations, files, meter)
    }
    checkpoints.evaluate(records)
    if let path = options.sincePath {
      since = try SignedCheckpoints.read(path, under: checkpoints.trust, in: files)
        .translated(by: checkpoints.translations)
    }
    for position in nodes.indices {
      nodes[position].evaluate(
        LogExpectation(
          checkpoints: checkpoints.of(nodes[position].label, and: options.checkpointPaths),
          since: since, mayBeAhead: directories.count > 1 ? Set(options.checkpointPaths) : [],
          hasPolicy: checkpoints.policy != nil))
    }
    self.checkpoints = checkpoints
    self.since = since
    self.nodes = nodes
    requiresSignatures = options.requiresSignatures
    divergences = Self.compare(nodes)
    let longest: LogVerification? = nodes.compactMap(\.log).max { $0.lastIndex < $1.lastIndex }
    var clocks: WitnessClocks = WitnessClocks(
      checkpoints, and: since, beside: nodes.map(\.label), allowance: options.witnessAllowance,
      in: files
    ) { longest?.hash($0) }
    if let longest { clocks.compare(longest) }
    witnesses = clocks.witnesses
  }

  /// Compares every node with the one that has the longest log.
  private static func compare(_ nodes: [NodeVerification]) -> [Divergence] {
    let cluster = nodes.lazy.compactMap { $0.log?.cluster }.first
    let logs = nodes.compactMap { node in
      node.log.map { (label: node.label, log: $0, commit: node.commit) }
    }.filter { $0.log.cluster == cluster }
    guard let reference = logs.max(by: { $0.log.lastIndex < $1.log.lastIndex }) else { return [] }
    let found = logs.flatMap { log in
      log.log.directory == reference.log.directory
        ? []
        : compare(
          (log.label, log.log), with: (reference.label, reference.log),
          // A batch that only one of the two considers committed is not compared as committed: a
          // leader that failed may leave uncommitted batches.
          committed: min(log.commit, reference.commit))
    }
    // Find pairs that consider different batches committed, whatever the longest log contains.
    let known = Set(found.filter { $0.kind == .fault }.map(\.label))
    var forks: [Divergence] = []
    for (place, log) in logs.enumerated() where !known.contains(log.label) {
      for other in logs[..<place] where !known.contains(other.label) {
        guard let index = firstDivergence(log.log, other.log),
          index <= min(log.commit, other.commit)
        else { continue }
        forks.append(
          Divergence(
            reference: other.label, label: log.label, index: index,
            reason: "the batches differ, and each node's own files say that its batch is committed",
            kind: .fault))
      }
    }
    return found + forks
  }

  private static func compare(
    _ log: (label: String, log: LogVerification),
    with reference: (label: String, log: LogVerification), committed: LogIndex
  ) -> [Divergence] {
    if let index = firstDivergence(log.log, reference.log) {
      let segment = log.log.segments.last { $0.id.firstIndex <= index }
      return [
        Divergence(
          reference: reference.label, label: log.label, index: index,
          reason: "the batches differ (in \(segment.map { log.log.path($0.id) } ?? "–"))",
          kind: index > committed ? .uncommittedTail : .fault)
      ]
    }
    // The batches are the same. Then sealed files of nodes are identical, byte for byte. An
    // archive's batches are compressed again; their hashes cover the uncompressed content and were
    // checked.
    var others: [SegmentID: ScannedSegment] = [:]
    for segment in reference.log.segments { others[segment.id] = segment }
    for segment in log.log.segments where segment.footer != nil {
      guard let other = others[segment.id], other.footer != nil,
        let offset = firstDifference(segment, other)
      else { continue }
      let isCompression = offset < min(segment.footerOffset, other.footerOffset)
      // In a damaged segment the difference is the damage, which is already reported.
      if isCompression, log.log.hasFault(in: segment) || reference.log.hasFault(in: other) {
        continue
      }
      return [
        Divergence(
          reference: reference.label, label: log.label, index: segment.id.firstIndex,
          reason: isCompression
            ? "the batches are the same but compressed differently"
            : "\(log.log.path(segment.id)) differs from offset \(offset) on, though both are "
              + "sealed",
          kind: isCompression ? .compression : .fault)
      ]
    }
    return []
  }
}

/// The first index at which two logs hold different batches; nil if there is none. Hashes are
/// chained, so all later batches differ too: binary search, O(log n).
private func firstDivergence(_ left: LogVerification, _ right: LogVerification) -> LogIndex? {
  firstIndex(
    from: max(left.firstIndex, right.firstIndex), through: min(left.lastIndex, right.lastIndex)
  ) {
    left.hash($0) != right.hash($0)
  }
}

/// The first offset at which two files differ, including a difference in length; nil if they are
/// identical.
private func firstDifference(_ left: ScannedSegment, _ right: ScannedSegment) -> Int? {
  defer { for segment in [left, right] { segment.bytes.putAside() } }
  let common = min(left.bytes.byteCount, right.bytes.byteCount)
  let pieceByteCount = 64 << 10
  var parts = (ReadPart(), ReadPart())
  for start in stride(from: 0, to: common, by: pieceByteCount) {
    parts.0.extend(to: start, of: left)
    parts.1.extend(to: start, of: right)
    let range = start..<min(start + pieceByteCount, common)
    let found = left.bytes.withBytes { one in
      right.bytes.withBytes { firstDifference(one, $0, in: range) }
    }
    if let found { return found }
  }
  return left.bytes.byteCount == right.bytes.byteCount ? nil : common
}

private func firstDifference(
  _ left: borrowing RawSpan, _ right: borrowing RawSpan, in range: Range<Int>
) -> Int? {
  var offset = range.lowerBound
  while offset + 8 <= range.upperBound,
    left.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self)
      == right.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self)
  {
    offset += 8
  }
  return (offset..<range.upperBound).first {
    left.unsafeLoad(fromByteOffset: $0, as: UInt8.self)
      != right.unsafeLoad(fromByteOffset: $0, as: UInt8.self)
  }
}
