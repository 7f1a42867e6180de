package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger
package import DerivedFiles
package import Raft
package import Replica
package import SegmentLog

/// Recovers a node from its data directory: rebuilds its replica and opens its storage.
///
/// A server and a simulator start a node with this same code. Only the file system differs.
package struct NodeRecovery<FileSystem: LogFileSystem>: ~Copyable {
  /// Positions of batches in the segments, for readers that run beside the writer.
  package let positions: LogPositions
  /// Directory of the replicated log.
  package let logDirectory: String
  /// The files with the results of its segments.
  package let results: DerivedFileDirectory<FileSystem>
  /// The results whose files are missing. The running node must restore them.
  package let lostResults: [LostResults]
  /// The members with their addresses, according to the log, or to the configuration if the log
  /// does not name them.
  package let members: [ClusterMember]
  /// Former members, as far as the node remembers them.
  package let formerMembers: [ClusterMember]
  /// Random number that identifies this data directory. It was generated when the directory was
  /// created.
  package let directoryID: UInt64
  /// Number of times a node was started on this directory, including this start.
  package let start: UInt64
  /// What opening the log found and cut off.
  package let report: RecoveryReport
  /// The term and vote for the replica to start with.
  package let votingState: VotingState
  /// Whether this node may have lost entries that it acknowledged, and therefore abstains for a
  /// while from all votes or from some.
  package let isAbstaining: Bool
  /// Whether the log ends before a checkpoint that this node has signed.
  package let isBehindSigned: Bool
  /// Whether the node would abstain from votes if the operator had not confirmed that the log is
  /// complete.
  package let wasVouchedFor: Bool
  /// The time by which the ledger decides what is due, as of that entry.
  package let ledgerTime: LedgerTime
  /// The last applied entry. Only entries that the disk shows to be committed are applied.
  package let applied: EntryID
  /// The snapshot that recovery started from; `nil` if it replayed the whole log.
  package let snapshot: SnapshotID?
  /// The last event in that snapshot; zero without one.
  package let snapshotSequence: EventSequence
  /// Snapshots that could not be used, with the reason.
  package let snapshotNotes: [SnapshotNote]
  private let owedMark: OwedMark<FileSystem>
  private var replica: Replica?
  private var worker: StorageWorker<FileSystem>?

  /// Loads the newest snapshot that matches the log and replays the log after it. Without such a
  /// snapshot it replays the whole log. It applies all entries known to be committed, and seals
  /// segments that a crash left unsealed.
  ///
  /// - `seed`: for the replica's random numbers.
  /// - `ledgerSeed`: for the hash tables of a ledger that starts empty.
  /// - `isVouchedFor`: the operator confirms that no committed entry is missing from this log,
  ///   although the disk lost part of it. The node then votes normally, and owes a restore mark.
  /// - `signedThrough`: the batch of a checkpoint that this node has signed. A log that ends before
  ///   it has lost durable entries.
  /// - `reserveByteCount`: free disk space below which the node refuses payments.
  /// - `report`: called with the events of the files of old transaction ids and of results.
  ///
  /// Errors: file errors; damage; a log that the ledger cannot apply (`stopped`); a log that ends
  /// before a snapshot (`lost`), because every applied entry was durable.
  package init(
    _ files: FileSystem, directory: String, configuration: ReplicaConfiguration,
    ledgerSeed: UInt64, seed: UInt64, isVouchedFor: Bool = false,
    signedThrough: LogIndex = .zero, reserveByteCount: UInt64 = 0,
    monitor: (any ReplayMonitor)? = nil,
    report note: @escaping @Sendable (DerivedFileNote) -> Void = { _ in }
  ) throws(LogError) {
    let logDirectory = directory + "/log"
    let isEmpty = try Self.isEmpty(files, logDirectory)
    var hardStateFile = try HardStateFile(
      files, directory: directory, clusterID: configuration.cluster, logIsEmpty: isEmpty,
      newDirectoryID: Self.newDirectoryID(seed: seed), number: configuration.raft.id)
    var configuration = configuration
    configuration.directoryID = hardStateFile.state.directoryID
    configuration.start = hardStateFile.state.start
    configuration.isRestored = hardStateFile.state.isRestored
    configuration.isLogVouchedFor = isVouchedFor
    let opening = LogOpener(
      files: files, logDirectory: logDirectory, configuration: configuration,
      knownDurable: hardStateFile.state.knownDurable, ledgerSeed: ledgerSeed,
      ids: DerivedFileDirectory(
        files, .ids, dataDirectory: directory, reserveByteCount: reserveByteCount,
        report: note),
      results: DerivedFileDirectory(files, .results, dataDirectory: directory, report: note),
      snapshots: SnapshotDirectory(
        files, dataDirectory: directory, clusterID: configuration.cluster),
      monitor: monitor)
    // Leftover files use disk space, and a node without free space makes no snapshot that would
    // remove them.
    try? opening.snapshots.removeLeftovers()
    let opened = try opening.open()
    let last = EntryID(
      index: opened.store.positions.last?.index ?? .zero, term: opened.store.lastTerm)
    let isBehind = last.index < signedThrough
    let standing = hardStateFile.state.standing(lastTerm: last.term, hasLostBatches: isBehind)
    guard standing != .belongsToOtherLog else {
      throw .hardStateDamaged(path: directory + "/" + HardStateFile<FileSystem>.fileName)
    }
    let mayHaveLost =
      standing == .abstains || !last.isAtLeastAsUpToDate(as: hardStateFile.state.voteFloor)
    let owed: OwedMark<FileSystem> = OwedMark(files: files, directory: directory)
    // Before the hard state lets the node vote. A node that has lost nothing refuses the flag.
    if isVouchedFor, mayHaveLost { try owed.record(after: opened.recovery.markCount) }
    configuration.owedMarkCount = try owed.count(beyond: opened.recovery.appliedMarkCount)
    let voteRestriction = try Self.limitVotes(
      in: &hardStateFile, last: last, standing: standing, isVouchedFor: isVouchedFor)
    let remembered = hardStateFile.state
    (owedMark, isBehindSigned, directoryID) = (owed, isBehind, configuration.directoryID)
    self.start = hardStateFile.state.start
    (self.logDirectory, results) = (logDirectory, opening.results)
    lostResults = opened.lostResults
    positions = opened.store.positions
    report = opened.store.recoveryReport
    votingState = VotingState(term: remembered.term, vote: remembered.vote)
    applied = opened.recovery.applied
    isAbstaining = voteRestriction != nil || remembered.voteFloor != .zero
    wasVouchedFor = isVouchedFor && mayHaveLost
    snapshot = opened.recovery.began.map { SnapshotID($0.index) }
    snapshotSequence = opened.recovery.began?.lastSequence ?? .zero
    snapshotNotes = opened.notes
    worker = StorageWorker(store: opened.store, hardState: hardStateFile)
    let replica = Replica(
      configuration: configuration, recovery: opened.recovery, votingState: votingState,
      voteRestriction: voteRestriction, voteFloor: remembered.voteFloor, seed: seed)
    ledgerTime = replica.state.time
    members = replica.members
    formerMembers = replica.formerMembers
    self.replica = consume replica
  }

  /// Updates what the hard state says about votes, because the disk may have lost entries that this
  /// node acknowledged. `last`: the end of the log. Returns the term up to which the node abstains;
  /// nil if it does not.
  private static func limitVotes(
    in file: inout HardStateFile<FileSystem>, last: EntryID,
    standing: SegmentLog.HardState.Standing, isVouchedFor: Bool
  ) throws(LogError) -> Term? {
    var state = file.state
    var restriction: Term?
    if standing == .abstains {
      // Start a new term: leaders of earlier terms may count acknowledgements of entries that were
      // lost.
      restriction = isVouchedFor ? nil : state.term
      state.isTailSuspect = !isVouchedFor
      state.term = max(state.term.next, last.term)
      state.vote = nil
    }
    if isVouchedFor || last.isAtLeastAsUpToDate(as: state.voteFloor) { state.voteFloor = .zero }
    if state != file.state { try file.write(state) }
    return restriction
  }

  private static func newDirectoryID(seed: UInt64) -> UInt64 {
    var generator = SeededGenerator(seed: seed)
    return UInt64.random(in: 1 ... .max, using: &generator)
  }

  private static func isEmpty(
    _ files: FileSystem, _ logDirectory: String
  ) throws(LogError) -> Bool {
    do throws(FileError) {
      try files.createDirectory(logDirectory)
      return try !files.list(logDirectory).contains { SegmentID(fileName: $0) != nil }
    } catch {
      throw .file(error)
    }
  }

  /// Makes the node the only voter of its cluster by appending a change of members to the log on
  /// disk. The node must be recovered again afterwards. Returns false if there is nothing to
  /// change.
  package mutating func forceNewCluster(reading: ClockReading) throws(LogError) -> Bool {
    var replica = takeReplica()
    var worker = takeWorker()
    let forced: (batch: Batch, votingState: VotingState)?
    do throws(BatchError) { forced = try replica.forcedChange(reading: reading) } catch {
      throw .failed
    }
    guard let forced else { return false }
    try owedMark.record(after: replica.loggedMarks.count)
    _ = try worker.perform([
      .command(
        .hardState(forced.votingState, commit: replica.state.last.index, isTailSuspect: false)),
      .command(.append([forced.batch])),
    ])
    return true
  }

  /// Returns the replica. May be called once.
  package mutating func takeReplica() -> Replica {
    guard let replica = replica.take() else { preconditionFailure("replica taken twice") }
    return replica
  }

  /// Returns the storage worker. May be called once.
  package mutating func takeWorker() -> StorageWorker<FileSystem> {
    guard let worker = worker.take() else { preconditionFailure("worker taken twice") }
    return worker
  }
}
