import Bytes
import Ledger
import DerivedFiles
import Raft
import Replica
import SegmentLog

/// An opened log and the replica state rebuilt from it.
struct OpenedLog<FileSystem: LogFileSystem>: ~Copyable {
  let store: SegmentStore<FileSystem>
  let recovery: ReplicaRecovery
  /// Snapshots that could not be used, with the reason.
  let notes: [SnapshotNote]
  /// The results of the snapshot whose files are missing.
  let lostResults: [LostResults]
}

/// Opens a log and rebuilds the replica's state from it.
struct LogOpener<FileSystem: LogFileSystem> {
  let files: FileSystem
  let logDirectory: String
  let configuration: ReplicaConfiguration
  /// Highest index known to be committed and durable, from the hard state.
  let knownDurable: LogIndex
  let ledgerSeed: UInt64
  /// The files of old transaction ids.
  let ids: DerivedFileDirectory<FileSystem>
  /// The results of the segments.
  let results: DerivedFileDirectory<FileSystem>
  let snapshots: SnapshotDirectory<FileSystem>
  let monitor: (any ReplayMonitor)?

  /// Opens the log with the newest readable snapshot that matches it. Without such a snapshot it
  /// replays the log from the start.
  func open() throws(LogError) -> OpenedLog<FileSystem> {
    var notes: [SnapshotNote] = []
    var limit = LogIndex(.max)
    while let newest = snapshots.newest(through: limit, { notes.append($0) }) {
      let id: SnapshotID = SnapshotID(newest.point.applied.index)
      do throws(LogError) {
        if let opened = try open(from: newest, notes) { return opened }
        notes.append(SnapshotNote(id: id, problem: .idFilesMissing))
      } catch {
        guard let problem = Self.unfitness(error) else { throw error }
        notes.append(SnapshotNote(id: id, problem: problem))
      }
      limit = id.applied.previous
    }
    let positions = LogPositions()
    var ledger = LedgerState(seed: ledgerSeed, canary: configuration.ledgerCanary)
    _ = keep(&ledger, positions)
    let recovery = ReplicaRecovery(
      configuration: configuration, knownCommitted: knownDurable, ledger: ledger)
    return try open(recovery, from: nil, positions, notes)
  }

  /// Opens the log with this snapshot; nil if files are missing that it needs.
  func open(from given: consuming LoadedSnapshot, _ notes: [SnapshotNote] = []) throws(LogError)
    -> OpenedLog<FileSystem>?
  {
    var snapshot: LoadedSnapshot = given
    let (point, positions) = (snapshot.point, LogPositions())
    guard keep(&snapshot.ledger, positions) else { return nil }
    return try open(
      snapshot.recovery(configuration, knownCommitted: knownDurable), from: point, positions, notes)
  }

  /// Lets a ledger move old transactions from memory to files and to this log, and keep the results
  /// of its segments. False if files are missing that it needs.
  private func keep(_ ledger: inout LedgerState, _ positions: LogPositions) -> Bool {
    let reader = LogReader(files, directory: logDirectory, positions: positions)
    return ledger.keepResults(in: results, isRestored: configuration.restoresResults)
      && ledger.keep(
        newest: configuration.heldTransactionsMax, past: SealedTransactions(reader), ids: ids,
        filterByteCountMax: configuration.idFilterByteCountMax, log: reader.recordReader)
  }

  /// Bytes of the segments that a replay from a snapshot reads.
  private func byteCount(from point: RecoveryPoint?) -> UInt64 {
    let scanner = SegmentScanner(files, directory: logDirectory)
    let all = (try? scanner.segments()) ?? []
    return scanner.byteCount(of: all.filter { $0.firstIndex >= point?.segmentFirst ?? .zero })
  }

  /// Writes a snapshot if one is due, so that the next start goes on from here.
  private func save(_ recovery: borrowing ReplicaRecovery) {
    // A snapshot states that its batches are durable.
    let (applied, began) = (recovery.applied.index, recovery.began?.index ?? .zero)
    guard let monitor, applied > began, applied <= knownDurable, monitor.isSnapshotDue,
      let image = recovery.image()
    else { return }
    monitor.save { [snapshots] isGivenUp throws(SnapshotProblem) in
      // The next start would try these first, and remove the files of ids that do not fit them.
      snapshots.remove(after: applied)
      return try snapshots.write(image, isGivenUp: isGivenUp)
    }
  }

  private func open(
    _ beginning: consuming ReplicaRecovery, from point: RecoveryPoint?, _ positions: LogPositions,
    _ notes: [SnapshotNote]
  ) throws(LogError) -> OpenedLog<FileSystem> {
    var recovery = beginning
    let options = RecoveryOptions(
      knownDurable: knownDurable,
      trustedThrough: point.map {
        LogPoint(index: $0.applied.index, hash: $0.lastBatch.header.hash)
      },
      visitedFrom: point?.segmentFirst, keys: .payments)
    monitor?.begin(byteCount: byteCount(from: point))
    defer { monitor?.end() }
    var read: (now: UInt64, atSegmentEnd: UInt64) = (0, 0)
    // A snapshot cannot give an earlier segment its missing footer.
    var areSealed = true
    var store = try SegmentStore.openItemwise(
      files, directory: logDirectory, clusterID: configuration.cluster, recovery: options,
      positions: positions,
      visiting: { item in
        switch item {
        case .segment(let id, let byteCount, let tree):
          if areSealed { save(recovery) }
          areSealed = areSealed && tree != nil
          read = (read.atSegmentEnd, read.atSegmentEnd + UInt64(byteCount))
          recovery.enter(id, byteCount, tree)
        case .upcoming(let batches): recovery.expect(batches)
        case .batch(let batch):
          try recovery.restore(batch)
          read.now += UInt64(batch.bytes.count)
        }
        monitor?.advance(to: read.now)
      })
    do throws(RestoreError) { try recovery.completeIDs() } catch {
      throw .stopped(at: recovery.applied.index, error)
    }
    if let (index, error) = recovery.newerBatch { throw .stopped(at: index, error) }
    for segment in store.unsealedSegments where segment.id.firstIndex < point?.segmentFirst ?? .zero
    {
      // The snapshot does not contain this segment's ledger digests. They come from the
      // neighbouring segments' footers, or else from a full replay.
      guard let before = segment.ledgerBefore, let after = segment.ledgerAfter else {
        throw .notSealable(segment.id)
      }
      try store.seal(segment: segment.id.firstIndex, ledgerBefore: before, ledgerAfter: after)
    }
    // Segments that are already sealed are compared: the replayed ledger must match their footers.
    for seal in recovery.seals {
      try store.seal(segment: seal.segment, seal.evidence)
    }
    let lost = configuration.restoresResults ? recovery.results(missingFrom: results.present()) : []
    return OpenedLog(store: store, recovery: recovery, notes: notes, lostResults: lost)
  }

  /// The problem with the snapshot that this error indicates; `nil` if the log cannot be opened
  /// with any snapshot.
  private static func unfitness(_ error: LogError) -> SnapshotProblem? {
    if case .otherHistory(let index) = error { return .otherHistory(at: index) }
    if case .notSealable(let segment) = error { return .segmentNotSealed(segment) }
    if case .sealMismatch = error { return .otherLedger }
    guard case .stopped(_, let reason as RestoreError) = error else { return nil }
    switch reason {
    case .otherHistory(let index): return .otherHistory(at: index)
    case .ledger(.pastUnreadable(let segment)): return .segmentNotSealed(SegmentID(segment))
    case .ledger(.idFileUnreadable): return .idFilesMissing
    case .ledger(let error): return error.newerReason == nil ? .otherLedger : nil
    }
  }
}
