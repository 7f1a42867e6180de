import Bytes
import Evidence
import FormatOne
import PlainText
import SegmentLog

/// The verification of the originals that `syncpay upgrade` has kept beside a converted log.
///
/// It verifies their hashes, converts them again, and compares the result with the log. Then it
/// compares their footers and signed checkpoints with a replay of the log.
struct OriginalsCheck: Sendable {
  /// The first fault.
  private(set) var fault: LogFault?
  /// Why the originals could not be read.
  private(set) var failure: String?
  /// What was checked, and remarks that are not faults.
  private(set) var notes: [String] = []
  private let directory: String

  /// Checks the originals in a data directory, a backup or an archive. Returns nil if it has none,
  /// or if the converted log is not whole. Adds the checkpoints that it has proved to
  /// `translations`.
  init?(
    in data: String, log: LogVerification, journal: LogVerification?,
    _ translations: inout [LogCheckpoint: LogCheckpoint], _ files: some LogFileSystem,
    _ meter: ProgressMeter
  ) {
    directory = "\(data)/\(OtherVersion.originalsName)"
    let names: [String]
    do {
      guard !log.isStopped, let found = try files.listIfPresent(directory) else { return nil }
      names = found
    } catch {
      failure = error.sentence
      return
    }
    let path = names.contains(UpgradeLayout.log) ? "\(directory)/\(UpgradeLayout.log)" : directory
    do throws(UpgradeError) {
      let segments = try OriginalLog.segments(in: path, files)
      guard log.firstIndex <= segments.last?.id.firstIndex ?? LogIndex(1),
        try OriginalLog.segments(in: log.directory, files).first?.id.firstIndex ?? .zero
          <= LogIndex(1),
        path != directory || segments.first?.id.firstIndex == LogIndex(1)
      else {
        notes.append("\(directory): the originals were not read, because the log's start was not.")
        return
      }
      try check(segments, at: path, log, &translations, files, meter)
      if let journal, !journal.isStopped { try check(journal, files, meter) }
    } catch .fault(let found) {
      fault = found
    } catch .evidence(let problem) {
      fault = LogFault(path: directory, offset: 0, index: .zero, reason: problem)
    } catch {
      failure = error.reason
    }
  }

  private mutating func check(
    _ segments: [OriginalLog.Segment], at path: String, _ log: LogVerification,
    _ translations: inout [LogCheckpoint: LogCheckpoint], _ files: some LogFileSystem,
    _ meter: ProgressMeter
  ) throws(UpgradeError) {
    let evidence = try OriginalEvidence(in: directory, files)
    if let first = segments.first, first.id.firstIndex > LogIndex(1) {
      throw .fault(.missingStart(of: first))
    }
    meter.begin(total: nil, verb: "converted again")
    var difference: (index: LogIndex, term: Term, path: String)?
    let original = try OriginalLog(segments, in: files, meter: meter) { segment, _, batch in
      guard difference == nil, batch.index >= log.firstIndex else { return }
      if log.hash(batch.index) != batch.header.hash {
        difference = (batch.index, batch.term, segment.path)
      }
    }
    let statements = try evidence.statements(about: original, at: path) + original.seals
    var agreed = original.lastIndex
    if let difference {
      let committed =
        statements.map(\.checkpoint.index)
        + [original.commit, evidence.hardState?.state.knownDurable ?? .zero]
      // A leader replaces batches that are not committed by batches of another term (Raft §5.3).
      guard committed.allSatisfy({ $0 < difference.index }),
        log.term(difference.index) != difference.term
      else { throw .fault(Self.fault(at: difference.index, of: difference.path, log)) }
      agreed = difference.index.previous
      notes.append(
        "\(path): the batches from \(difference.index.rawValue) on were not committed, and the log "
          + "no longer has them.")
    }
    translations.translate(
      statements.map(\.checkpoint), by: log.directory, in: files, meter: meter)
    for statement in statements where translations[statement.checkpoint] == nil {
      throw .fault(statement.mismatch)
    }
    notes.append(
      "\(path): the originals of format 1 match "
        + "\(ReportText.count(statements.count - original.seals.count, "signed checkpoint")), and "
        + "converting them again gives the log up to batch \(agreed.rawValue).")
  }

  /// Compares the batches that the journal still has with their originals.
  private mutating func check(
    _ journal: LogVerification, _ files: some LogFileSystem, _ meter: ProgressMeter
  ) throws(UpgradeError) {
    let segments = try OriginalLog.segments(in: "\(directory)/\(UpgradeLayout.journal)", files)
    var isFirst = true
    var isAnother = false
    _ = try OriginalLog(segments, in: files, meter: meter) {
      segment, _, batch throws(UpgradeError) in
      guard !isAnother, let hash = journal.hash(batch.index) else { return }
      defer { isFirst = false }
      guard hash != batch.header.hash else { return }
      // A node whose journal was removed begins a new one.
      guard isFirst else { throw .fault(Self.fault(at: batch.index, of: segment.path, journal)) }
      isAnother = true
    }
    if isAnother { notes.append("\(journal.directory) does not continue the original journal.") }
  }

  private static func fault(at index: LogIndex, of path: String, _ log: LogVerification) -> LogFault
  {
    let isCut = index > log.lastIndex
    return LogFault(
      path: path, offset: 0, index: index,
      reason: isCut
        ? "\(log.directory) ends before batch \(index.rawValue), which is committed in the "
          + "original files"
        : "batch \(index.rawValue) of \(log.directory) is not the conversion of this original",
      isCut: isCut)
  }
}

extension LogFault {
  /// Returns the fault of a log of format 1 whose first segment does not begin with batch 1.
  package static func missingStart(of first: OriginalLog.Segment) -> LogFault {
    LogFault(
      path: first.path, offset: 0, index: LogIndex(1),
      reason: "the batches before this file are missing", isCut: true)
  }
}
