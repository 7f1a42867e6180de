package import Bytes

/// State that must survive a restart: term, vote and the log's state. Without it a node could vote
/// twice in one term (Raft, figure 2).
package struct HardState: Hashable, Sendable {
  /// The latest term that this node has seen.
  package var term: Term
  /// The node that this node voted for in that term, or nil.
  package var vote: NodeID?
  /// Highest index that is durable on this node and known to be committed. Advisory: it may lag.
  /// Committed batches are never cut, so it never has to decrease.
  package var knownDurable: LogIndex
  /// Whether this node's log may have lost acknowledged batches at its end
  /// (``LogRepair/isTailSuspect``). Written before the repair begins, and kept over restarts until
  /// consensus has extended the log beyond every batch that the node can have acknowledged.
  package var isTailSuspect: Bool
  /// The node helps to elect only nodes whose logs are at least as up to date as one that ends
  /// here, because it cut batches that it may have acknowledged. ``EntryID/zero`` if it cut none.
  package var voteFloor: EntryID
  /// The random number given to the data directory when it was created; 0 if none was given.
  package var directoryID: UInt64
  /// The number of the only node that may use the data directory; nil if none was recorded.
  package var number: NodeID?
  /// How often a node was started with the data directory.
  package var start: UInt64
  /// Whether the directory was created from a backup. The private keys that belong to its log may
  /// then be lost.
  package var isRestored: Bool

  /// Creates a state. The defaults are the state of a new node.
  package init(
    term: Term = .zero, vote: NodeID? = nil, knownDurable: LogIndex = .zero,
    isTailSuspect: Bool = false, voteFloor: EntryID = .zero, directoryID: UInt64 = 0,
    number: NodeID? = nil, start: UInt64 = 0, isRestored: Bool = false
  ) {
    self.isRestored = isRestored
    self.number = number
    self.start = start
    self.directoryID = directoryID
    self.term = term
    self.vote = vote
    self.knownDurable = knownDurable
    self.isTailSuspect = isTailSuspect
    self.voteFloor = voteFloor
  }
}

/// The hard state on disk: two slots written in turn, each with two copies (`Formats.md`,
/// "hardstate").
///
/// One damaged block destroys one copy, and the other still holds the newest state. Both copies of
/// a slot are unreadable only after a crash during their write. That state was never used, so the
/// other slot is valid.
///
/// HAZARD: two damaged blocks that contain both copies of the newest slot look like such a crash.
/// The node could then vote a second time in that term.
package struct HardStateFile<FS: LogFileSystem>: ~Copyable {
  /// The file's name in the log's directory.
  package static var fileName: String { HardStateRecord.fileName }

  private let file: FS.File
  private let clusterID: ClusterID
  /// Number of states written so far. Invariant: the newest state is in slot `counter % 2`.
  private var counter: UInt64
  /// The state on disk.
  package private(set) var state: HardState
  /// Whether one slot had no readable copy, as after a crash during a write.
  package let hadTornSlot: Bool
  /// Number of unreadable or outdated copies in the newest slot. Opening the file wrote the state
  /// again.
  package let repairedCopyCount: Int
  private var hasFailed = false

  /// Opens or creates the file of the log in `directory`. Writes the newest state again to the
  /// other slot, so that it is durable in both slots before it is used, whatever the result of the
  /// last write was.
  ///
  /// A new directory gets the id `newDirectoryID`. If `number` is given, the start of that node is
  /// counted. Errors: the file belongs to another cluster or another node; it is missing or
  /// unreadable although the log is not empty.
  package init(
    _ fileSystem: FS, directory: String, clusterID: ClusterID, logIsEmpty: Bool,
    newDirectoryID: UInt64 = 0, number: NodeID? = nil
  ) throws(LogError) {
    try files { () throws(FileError) in try fileSystem.createDirectory(directory) }
    let path = directory + "/" + Self.fileName
    let isThere = try files { () throws(FileError) in
      try fileSystem.list(directory).contains(Self.fileName)
    }
    guard isThere || logIsEmpty else { throw .hardStateMissing(path: path) }
    let file = try files { () throws(FileError) in
      try fileSystem.open(path, isThere ? .update : .create)
    }
    let copies = try files { () throws(FileError) in try HardStateRecord.readAll(from: file) }
    guard copies.allSatisfy({ $0.clusterID == clusterID }) else {
      throw .hardStateOfOtherCluster(path: path, isSandbox: copies[0].clusterID.isSandbox)
    }
    let newest = copies.max { $0.counter < $1.counter }
    if let number, let owner = newest?.state.number, owner != number {
      throw .directoryOfOtherNode(path: directory, owner: owner)
    }
    guard newest != nil || logIsEmpty else { throw .hardStateDamaged(path: path) }
    var state = newest?.state ?? HardState(directoryID: newDirectoryID)
    if let number {
      state.number = number
      // A hard state from a damaged or foreign writer may contain the maximum. Do not overflow.
      state.start = max(state.start, state.start &+ 1)
    }
    let again = HardStateRecord(
      counter: (newest?.counter ?? 0) + 1, clusterID: clusterID, state: state)
    try files { () throws(FileError) in
      try again.write(to: file)
      // Needed for an existing file too: the process that created it may have ended before the name
      // was durable.
      try fileSystem.syncDirectory(directory)
    }
    self.file = file
    self.clusterID = clusterID
    counter = again.counter
    self.state = again.state
    hadTornSlot = again.counter > 2 && Set(copies.map(\.slot)).count == 1
    let wholeCount = copies.count { $0.counter == newest?.counter }
    repairedCopyCount = newest == nil ? 0 : HardStateRecord.copyCount - wholeCount
  }

  /// Throws if the data directory belongs to another cluster or another node. Changes nothing. A
  /// directory without a readable hard state passes.
  package static func requireOwner(
    _ number: NodeID, of clusterID: ClusterID, _ fileSystem: FS, directory: String
  ) throws(LogError) {
    let path = directory + "/" + fileName
    guard let file = try? fileSystem.open(path, .read),
      let copies = try? HardStateRecord.readAll(from: file),
      let newest = copies.max(by: { $0.counter < $1.counter })
    else { return }
    guard newest.clusterID == clusterID else {
      throw .hardStateOfOtherCluster(path: path, isSandbox: newest.clusterID.isSandbox)
    }
    if let owner = newest.state.number, owner != number {
      throw .directoryOfOtherNode(path: directory, owner: owner)
    }
  }

  /// Writes a state and makes it durable. After an error every later write fails.
  package mutating func write(_ newState: HardState) throws(LogError) {
    guard !hasFailed else { throw .failed }
    let copy = HardStateRecord(counter: counter + 1, clusterID: clusterID, state: newState)
    do throws(FileError) {
      try copy.write(to: file)
    } catch {
      hasFailed = true
      throw .file(error)
    }
    counter += 1
    state = newState
  }
}

extension HardState {
  /// How a node takes part in elections after a start.
  package enum Standing: Sendable {
    /// It votes as usual.
    case votes
    /// It abstains, because its log may have lost batches that it has acknowledged.
    case abstains
    /// It cannot start, because the hard state belongs to another log.
    case belongsToOtherLog
  }

  /// Returns the standing of a node whose log ends in `lastTerm`. `hasLostBatches` says that
  /// something other than the hard state shows a loss.
  ///
  /// Recovery acts on the result, and the audit predicts the next leader from it.
  package func standing(lastTerm: Term, hasLostBatches: Bool) -> Standing {
    if isTailSuspect || hasLostBatches { return .abstains }
    // A node stores a term before the entries of that term.
    return term >= lastTerm ? .votes : .belongsToOtherLog
  }
}
