import LedgerRecords
import Bytes
import HostFiles
import Logging
import NodeAPI
import NodeRuntime
import DerivedFiles
import Raft
import Replica
import SegmentLog

extension NodeRecovery<PosixFileSystem> {
  /// Recovers the node from its data directory, and logs the result.
  init(
    _ settings: NodeSettings, _ startupEvidence: StartupEvidence, _ watch: StartWatch
  ) throws(StartProblem) {
    let (start, logger) = (ContinuousClock.now, watch.logger)
    var configuration = settings.replica
    configuration.publicKey = startupEvidence.signer.keys.publicKey
    configuration.earlierKeys = startupEvidence.earlierKeys
    if DirectoryMark.ledgerElsewhere.text(in: settings.dataDirectory) != nil {
      configuration.founding = .never
    }
    configuration.outdatedness = DirectoryMark.outdated.text(in: settings.dataDirectory)
      .flatMap(Outdatedness.init(text:))
    do {
      try self.init(
        PosixFileSystem(), directory: settings.dataDirectory, configuration: configuration,
        ledgerSeed: UInt64.random(in: 0 ... .max),
        seed: UInt64.random(in: 0 ... .max), isVouchedFor: settings.isLogVouchedFor,
        signedThrough: startupEvidence.signedThrough,
        reserveByteCount: UInt64(settings[.storageReserve]), monitor: watch.progress,
        report: watch.report)
    } catch {
      throw StartProblem(opening: error, in: settings.dataDirectory + "/log")
    }
    for note in snapshotNotes {
      logger.snapshotPassedOver(note)
      if case .digestMismatch = note.problem { watch.counters.foundDamage(in: .snapshot) }
    }
    if report.batchCount == 0, configuration.founding == .never, !settings.isJoining {
      logger.warning("\(OperatorLog.emptyReason)")
    }
    logCuts(logger)
    if wasVouchedFor {
      logger.warning(
        """
        the disk lost acknowledged log entries; this node votes again because the operator \
        declared its log complete
        """
      )
    }
    if isBehindSigned {
      logger.error(
        """
        the log ends before a checkpoint that this node has signed: this is an old or partial copy \
        of its data directory
        """,
        metadata: ["signed": "\(startupEvidence.signedThrough.rawValue)"])
    }
    if isAbstaining {
      logger.warning(
        """
        the disk lost acknowledged log entries; until this node holds an entry of a later leader, \
        it does not vote, or only for nodes with newer logs
        """
      )
    }
    logger.notice(
      "log recovered",
      metadata: [
        "events": "\(report.eventCount)", "batches": "\(report.batchCount)",
        "segments": "\(report.segmentCount)", "applied": "\(applied.index.rawValue)",
        "term": "\(votingState.term.rawValue)",
        "snapshot": "\(snapshot.map { "\($0)" } ?? "none")",
        "took": "\(ContinuousClock.now - start)",
      ])
  }

  private func logCuts(_ logger: Logger) {
    for cut in report.cuts {
      logger.warning(
        cut.kind == .footer
          ? """
          a segment's index was corrupted or incomplete; it is written again. No \
          payment is lost
          """
          : "an incomplete write at the end of the log was truncated",
        metadata: [
          "segment": "\(cut.segment)", "offset": "\(cut.offset)", "bytes": "\(cut.byteCount)",
        ])
    }
  }
}

extension StartWatch {
  /// Logs an event of the derived files, also after the start.
  @Sendable fileprivate func report(_ note: DerivedFileNote) {
    switch note {
    case .failed(let problem):
      logger.warning(
        "a file of old transaction ids or of segment results could not be written",
        metadata: ["reason": "\(problem)"])
    case .rebuilding(let events, let done):
      let (first, last) = (events.lowerBound.rawValue, events.upperBound.rawValue)
      let metadata: Logger.Metadata = ["events": "\(first)–\(last)"]
      progress.rebuiltIDs(done.rawValue + 1 - first, of: last + 1 - first)
      if done < events.lowerBound {
        logger.error(
          "a file of old transaction ids is missing or corrupted; it is rebuilt",
          metadata: metadata)
        counters.foundDamage(in: .ids)
      } else if done == events.upperBound {
        logger.notice("a file of old transaction ids is restored", metadata: metadata)
      }
    }
  }
}

/// Holds the lock of the data directory during its lifetime.
final class DataDirectoryLock: Sendable {
  private let lock: DirectoryLock

  /// Throws also if the node has halted.
  init(_ directory: String, logger: Logger) throws(StartProblem) {
    do { lock = try DirectoryLock(directory) } catch {
      throw DirectoryLock.isTaken(error) ? .directoryTaken(directory) : .file(error)
    }
    if let reason = DirectoryMark.halted.text(in: directory) {
      throw .halted(reason: reason, mark: DirectoryMark.halted.path(in: directory))
    }
    guard let status = FileStatus(directory), status.isForeignToRoot else { return }
    logger.warning(
      "the node runs as root on another user's directory: that user cannot change its new files",
      metadata: ["owner": "\(status.owner)"])
  }
}

extension NodeRecovery where FileSystem == PosixFileSystem {
  /// Reads the log beside its writer.
  var reader: LogReader<PosixFileSystem> {
    LogReader(PosixFileSystem(), directory: logDirectory, positions: positions)
  }
}
