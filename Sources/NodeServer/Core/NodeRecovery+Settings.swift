import Bytes
import HostFiles
import Ledger
import Logging
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension NodeRecovery<PosixFileSystem> {
  /// Recovers the node from its data directory, and logs the result.
  init(
    _ settings: NodeSettings, _ startupEvidence: StartupEvidence, logger: Logger
  ) throws(StartProblem) {
    let start = ContinuousClock.now
    var configuration = settings.replica
    configuration.publicKey = startupEvidence.signer.keys.publicKey
    configuration.earlierKeys = startupEvidence.earlierKeys
    do {
      try self.init(
        PosixFileSystem(), directory: settings.dataDirectory, configuration: configuration,
        ledgerSeed: UInt64.random(in: 0 ... .max),
        seed: UInt64.random(in: 0 ... .max), isVouchedFor: settings.isLogVouchedFor,
        signedThrough: startupEvidence.signedThrough,
        reserveByteCount: UInt64(settings[.storageReserve])
      ) { problem in
        logger.warning(
          "a file of old transaction ids or of segment results could not be written",
          metadata: ["reason": "\(problem)"])
      }
    } catch {
      throw StartProblem(opening: error, in: settings.dataDirectory + "/log")
    }
    for note in snapshotNotes { logger.snapshotPassedOver(note) }
    for cut in report.cuts {
      logger.warning(
        cut.kind == .footer
          ? "a segment's index was damaged or incomplete; it is written again. No payment is lost"
          : "torn bytes at the end of the log were cut",
        metadata: [
          "segment": "\(cut.segment)", "offset": "\(cut.offset)", "bytes": "\(cut.byteCount)",
        ])
    }
    if wasVouchedFor {
      logger.warning(
        """
        the disk lost acknowledged entries; this node votes again because the operator declared \
        its log complete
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
        the disk lost acknowledged entries; until this node holds an entry of a later leader, it \
        does not vote, or only for nodes with newer logs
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
}

/// Holds the lock of the data directory during its lifetime.
final class DataDirectoryLock: Sendable {
  private let lock: DirectoryLock

  init(_ directory: String) throws(StartProblem) {
    do { lock = try DirectoryLock(directory) } catch {
      throw DirectoryLock.isTaken(error) ? .directoryTaken(directory) : .file(error)
    }
  }
}

extension NodeRecovery where FileSystem == PosixFileSystem {
  /// Reads the log beside its writer.
  var reader: LogReader<PosixFileSystem> {
    LogReader(PosixFileSystem(), directory: logDirectory, positions: positions)
  }
}
