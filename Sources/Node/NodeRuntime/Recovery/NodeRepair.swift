package import LedgerRecords
package import Bytes
import DerivedFiles
import Raft
package import Replica
package import SegmentLog

/// Repairs a node's damaged log with batches from other nodes, before the node takes part in
/// anything (Alagappan et al., "Protocol-aware recovery for consensus-based storage", FAST '18).
///
/// Until then the node neither votes nor acknowledges, because it does not know what it has
/// acknowledged before. It gives its own undamaged batches to other nodes in the same state, so the
/// cluster can repair different damage on every node.
///
/// One thread calls ``tick()`` every tick and ``receive(_:from:)`` for every message. When
/// ``state`` is ``State/whole``, the node starts normally.
package struct NodeRepair<FileSystem: LogFileSystem>: ~Copyable {
  /// State of the repair.
  package enum State: Hashable, Sendable {
    /// The repair requests missing batches.
    case underway
    /// The log is repaired and can be opened.
    case whole
    /// All nodes were asked, and none has an undamaged copy of this batch. Some payments are lost,
    /// or exist only in a copy outside the cluster. The operator must decide; no payment is dropped
    /// silently.
    case unrecoverable(LogIndex)
  }

  /// How long to keep asking for a batch of which no node has an undamaged copy. Running nodes
  /// repair their logs too and may have it soon.
  private static var hopeTicks: Int { 500 }

  private let files: FileSystem
  private let directory: String
  private let logDirectory: String
  private var options: RecoveryOptions
  /// The undamaged batches up to this one are committed: what this node knew before the repair.
  private let certainThrough: LogIndex
  /// The last batch that the hard state or a snapshot records as committed and durable. Without it
  /// the log could not be opened.
  private let recordedDurable: LogIndex
  /// The hard state before the repair. Its `knownDurable` was known in its term.
  private let recorded: SegmentLog.HardState
  private let clusterID: ClusterID
  private var log: LogRepair<FileSystem>
  private var sources: RepairSources
  /// The last batches of the damaged stretch, as far as other nodes have sent them. The next
  /// undamaged batch proves them, committed or not.
  private var proven: [Batch] = []
  /// Indexes of batches in this log that committed batches have contradicted.
  private var excluding: Set<LogIndex> = []
  /// Committed batches that begin no segment, although this log has a file that begins there.
  private var notSegmentStarts: Set<LogIndex> = []
  private var tickCount = 0
  /// The batch of which all nodes had answered that they have no undamaged copy, and the tick.
  private var lost: (index: LogIndex, since: Int)?
  /// The latest term in the hard state.
  private var term: Term
  /// State of the repair.
  package private(set) var state = State.underway
  /// The first batch that was cut from the log, because no node knows it to be committed; `nil` if
  /// nothing was cut.
  package private(set) var cutFrom: LogIndex?
  /// Whether the log was cut on the operator's decision, although the batches may have been
  /// committed.
  package private(set) var isGivenUp = false
  /// The damage found, in the order of the log.
  package let stretches: [DamagedStretch]
  /// All nodes that may have the missing batches: the members according to the configuration, the
  /// newest snapshot, and every undamaged change of members in the log.
  package let members: [ClusterMember]

  /// Inspects the log in `directory`. Records in the hard state if the end of the log may have been
  /// lost, and makes the repairs that need no other node.
  ///
  /// `signedThrough` is the last batch that this node has signed. It matters for a node without
  /// other members, because no other node can confirm that the batch was committed.
  ///
  /// Errors: file errors, and logs that no peer can repair: another cluster's log, a newer format
  /// version, or a log without its hard state.
  package static func begin(
    _ files: FileSystem, directory: String, configuration: ReplicaConfiguration,
    signedThrough: LogIndex = .zero
  ) throws(LogError) -> NodeRepair {
    let logDirectory = directory + "/log"
    let hardState = try HardStateFile(
      files, directory: directory, clusterID: configuration.cluster, logIsEmpty: false)
    var durable = hardState.state.knownDurable
    var members = configuration.members
    var decisive = Set(members.map(\.id))
    let snapshots = SnapshotDirectory(
      files, dataDirectory: directory, clusterID: configuration.cluster)
    if let snapshot = snapshots.newest({ _ in }) {
      // Everything in the snapshot was durable on this node too.
      durable = max(durable, snapshot.point.applied.index)
      let recovery = snapshot.recovery(configuration, knownCommitted: durable)
      decisive = Set(recovery.members.map(\.id))
      Self.add(recovery.members, to: &members)
    }
    let first = try LogRepair.inspect(
      files, directory: logDirectory, clusterID: configuration.cluster,
      recovery: RecoveryOptions(knownDurable: durable))
    for index in first.memberChanges {
      guard let change = try first.batch(at: index)?.membershipChange else { continue }
      // Nodes that left before the last entry known to be committed may have been gone for years.
      if index <= max(durable, first.vouchedCommit) { decisive.removeAll() }
      decisive.formUnion(change.members.map(\.id))
      Self.add(change.members, to: &members)
    }
    // Other nodes may have the batches that this node signed without knowing yet that they were
    // committed.
    if members.allSatisfy({ $0.id == configuration.raft.id }) {
      durable = max(durable, signedThrough)
    }
    // Include what the undamaged batches show to be committed.
    let options = RecoveryOptions(knownDurable: max(durable, first.vouchedCommit))
    var repair = NodeRepair(
      files, directory, configuration, options, members: members, decisive: decisive,
      recorded: hardState.state, recordedDurable: durable,
      log: try LogRepair.inspect(
        files, directory: logDirectory, clusterID: configuration.cluster, recovery: options))
    try repair.noteSuspicion()
    try repair.restore([])
    if let missing = repair.log.nextMissing { try repair.consider(missing) }
    return repair
  }

  /// The next missing batch, and the nodes that may have it: connected ones and absent ones. `nil`
  /// if nothing is missing.
  package var waiting: (index: LogIndex, connected: [NodeID], absent: [NodeID])? {
    log.nextMissing.map { index in
      (index, sources.connected, sources.absent)
    }
  }

  private static func add(_ more: [ClusterMember], to members: inout [ClusterMember]) {
    for member in more {
      if let position = members.firstIndex(where: { $0.id == member.id }) {
        members[position] = member
      } else {
        members.append(member)
      }
    }
  }

  private init(
    _ files: FileSystem, _ directory: String, _ configuration: ReplicaConfiguration,
    _ options: RecoveryOptions, members: [ClusterMember], decisive: Set<NodeID>,
    recorded: SegmentLog.HardState, recordedDurable: LogIndex, log: consuming LogRepair<FileSystem>
  ) {
    self.files = files
    self.directory = directory
    logDirectory = directory + "/log"
    clusterID = configuration.cluster
    self.recorded = recorded
    term = recorded.term
    self.recordedDurable = recordedDurable
    self.options = options
    certainThrough = options.knownDurable
    self.members = members
    stretches = log.stretches
    sources = RepairSources(
      members.map(\.id).filter { $0 != configuration.raft.id }, decisive: decisive)
    self.log = log
  }

  /// Changes the hard state, before the log is changed.
  private func remember(_ change: (inout SegmentLog.HardState) -> Void) throws(LogError) {
    var file = try HardStateFile(
      files, directory: directory, clusterID: clusterID, logIsEmpty: false)
    var state = file.state
    change(&state)
    if state != file.state { try file.write(state) }
  }

  /// Records that the end of the log may be lost.
  private func noteSuspicion() throws(LogError) {
    if log.isTailSuspect { try remember { $0.isTailSuspect = true } }
  }

  /// Advances by one tick and returns the requests to send.
  package mutating func tick() -> [(message: PeerMessage, to: NodeID)] {
    tickCount += 1
    guard state == .underway, let request, let peer = sources.tick(request) else { return [] }
    return [(.batchesRequest(request), peer)]
  }

  /// The request for the missing batches before those that are proven.
  private var request: BatchesRequest? {
    var request = log.nextRequest(isCommitted: false)
    if let first = proven.first?.header {
      request?.last = first.index.previous
      request?.lastHash = first.previousHash
    }
    if let last = request?.last, request?.lastHash == nil, last <= recorded.knownDurable,
      recorded.term > .zero
    {
      request?.committedIn = recorded.term
    }
    return request
  }

  /// Reports that a connection to the peer was established or broke.
  package mutating func setConnected(_ peer: NodeID, _ isConnected: Bool) {
    sources.setConnected(peer, isConnected)
  }

  /// Handles batches from other nodes and answers requests of other damaged nodes. All other
  /// messages are dropped, because this node does not take part yet.
  package mutating func receive(
    _ message: PeerMessage, from peer: NodeID
  ) throws(LogError) -> [(message: PeerMessage, to: NodeID)] {
    switch message {
    case .batchesRequest(let request):
      return try answer(request).map { [(.batches($0), peer)] } ?? []
    case .batches(let answer):
      try take(answer, from: peer)
      return []
    case .raft, .append, .forward, .forwardRefused, .clockRequest, .clockResponse,
      .operatorRequest, .operatorResponse, .digest, .refused, .succession, .signedByRecipient,
      .checkpoint, .resultsRequest, .results, .history:
      return []
    }
  }

  /// This node's answer to another damaged node; `nil` if it cannot answer yet.
  private func answer(_ request: BatchesRequest) throws(LogError) -> BatchesAnswer? {
    guard cutFrom == nil else { return nil }
    let first = try log.batch(at: request.first)
    if let first, request.first <= certainThrough {
      return BatchesAnswer(request, committed: [first])
    }
    let last = try log.batch(at: request.last)
    if let last, last.header.hash == request.lastHash {
      return BatchesAnswer(request, proven: [last])
    }
    guard let missing = log.nextMissing else { return nil }
    // Batches before the next missing one that cannot be read are repaired already, and available
    // again once the log is open. Others may turn out to be committed.
    let mayHelpLater =
      request.lastHash == nil
      ? first != nil || request.first < missing : last == nil && request.last < missing
    guard !mayHelpLater else { return nil }
    let isDamaged = log.stretches.contains { $0.missing?.contains(request.last) == true }
    // The log may get undamaged batches back that follow the missing ones.
    let isEndKnown = sources.areExhausted || log.lastWhole ?? .zero < missing
    return BatchesAnswer(
      request,
      problem: request.first <= options.knownDurable ? .lost : isDamaged ? .damaged : .absent,
      end: isEndKnown ? log.end : nil)
  }

  private mutating func take(_ answer: BatchesAnswer, from peer: NodeID) throws(LogError) {
    guard state == .underway, let request else { return }
    // What is not committed is not believed, but verified.
    let helps = answer.areCommitted || isProof(answer.batches, request.lastHash)
    guard sources.take(answer, to: request, from: peer, helps: helps) else { return }
    guard helps else { return try consider(request.first) }
    var batches = answer.batches
    if !answer.areCommitted {
      batches += proven
      guard batches[0].index <= request.first else { return proven = batches }
    }
    proven = []
    try restore(batches, areCommitted: answer.areCommitted)
  }

  /// Whether the batches follow each other, and the last one has the requested hash.
  private func isProof(_ batches: [Batch], _ lastHash: Digest256?) -> Bool {
    guard let last = batches.last else { return false }
    return last.header.hash == lastHash
      && zip(batches, batches.dropFirst()).allSatisfy { $0.header.hash == $1.header.previousHash }
  }

  /// Handles the case that no node can help.
  ///
  /// If no node has the batch or knows it to be committed, it was never acknowledged, and the log
  /// is cut before it. Otherwise other nodes may soon have it, or know that theirs is committed. If
  /// not, the batch is lost.
  private mutating func consider(_ index: LogIndex) throws(LogError) {
    guard sources.areExhausted else { return }
    if sources.areAwaited, sources.knowLoss || !log.mayEndBeforeMissing() {
      let since = lost?.index == index ? lost?.since ?? tickCount : tickCount
      lost = (index, since)
      guard tickCount - since >= Self.hopeTicks else { return }
    }
    guard !sources.knowLoss else { return state = .unrecoverable(index) }
    guard let ends = sources.ends else { return }
    try cut(from: index, isGivenUp: false, ends: ends)
  }

  /// Cuts the log before a batch. `ends`: the ends of the other nodes' logs.
  ///
  /// Not all batches after it must be missing everywhere. If another node has some, they may have
  /// been committed with this node's help, so it votes only for logs at least as new as the newest
  /// of the others. It does not abstain: otherwise two nodes with the same torn write after a power
  /// failure could never elect a leader again.
  private mutating func cut(
    from index: LogIndex, isGivenUp: Bool, ends: [EntryID] = []
  ) throws(LogError) {
    let newest = ends.filter { $0.index >= index }.max { !$0.isAtLeastAsUpToDate(as: $1) }
    // Another node holds everything that this log shows to be committed, but nobody knows it there.
    let isElsewhere = newest.map { $0.index >= options.knownDurable } ?? false
    let kept = isGivenUp ? LogIndex.zero : isElsewhere ? recordedDurable : options.knownDurable
    guard log.mayEndBeforeMissing(keeping: kept) else { return state = .unrecoverable(index) }
    do throws(FileError) { try keepFiles(from: index) } catch {
      // A node without other members drops nothing without a copy. Otherwise, the other nodes have
      // confirmed that they never had the batch.
      guard !isAlone else { throw .file(error) }
    }
    if isGivenUp { try forget(from: index) }
    if let newest {
      try noteTerm(newest.term)
      try remember { state in
        if newest.isAtLeastAsUpToDate(as: state.voteFloor) { state.voteFloor = newest }
      }
    }
    try log.endBeforeMissing(keeping: kept)
    (state, cutFrom, self.isGivenUp) = (.whole, index, isGivenUp)
  }

  /// Whether no other node is known that may have the missing batches.
  package var isAlone: Bool { sources.isEmpty }

  /// Drops the missing batch and everything after it, on the decision of the operator of a node
  /// without other members. The end of a sealed segment cannot be dropped; then nothing changes.
  package mutating func giveUp() throws(LogError) {
    guard isAlone, case .unrecoverable(let index) = state else { return }
    try cut(from: index, isGivenUp: true)
  }

  /// Removes the records that more was committed: hard state, snapshots, and the ids of old
  /// payments. Otherwise the log could not be opened, or an id would be missing there.
  private func forget(from index: LogIndex) throws(LogError) {
    try remember { state in
      state.knownDurable = min(state.knownDurable, index.previous)
      state.isTailSuspect = true
    }
    do throws(FileError) {
      for kind in [DerivedFileKind.ids, .results] {
        let derived = DerivedFileDirectory(files, kind, dataDirectory: directory)
        if !derived.ranges().isEmpty { try derived.removeAll() }
      }
    } catch {
      throw .file(error)
    }
    let snapshots = "\(directory)/snapshots"
    let kept = Self.keptDirectory(in: directory, from: index)
    do throws(FileError) {
      for name in try files.listIfPresent(snapshots) ?? []
      where SnapshotID(fileName: name).map({ $0.applied >= index }) ?? false {
        try files.rename("\(snapshots)/\(name)", to: "\(kept)/\(name)")
      }
    } catch {
      throw .file(error)
    }
  }

  /// Directory for the original files of the end of the log, copied before it is cut.
  package static func keptDirectory(in dataDirectory: String, from index: LogIndex) -> String {
    "\(dataDirectory)/cut/\(index.rawValue)"
  }

  /// Copies the files that will be cut. On a node without other members, only they can show what
  /// was acknowledged. A partial copy of an interrupted run is replaced. A complete copy is kept
  /// under another name, since it may be of an earlier cut at the same index.
  private func keepFiles(from index: LogIndex) throws(FileError) {
    let target = Self.keptDirectory(in: directory, from: index)
    if let earlier = try files.listIfPresent(target) {
      guard !earlier.isEmpty else { return }
      let taken = try files.list("\(directory)/cut")
      var number = 1
      while taken.contains("\(index.rawValue).earlier-\(number)") { number += 1 }
      try files.rename(target, to: "\(target).earlier-\(number)")
    }
    let partial = target + ".partial"
    try files.createDirectory(partial)
    for name in try files.list(partial) { try files.remove("\(partial)/\(name)") }
    let ids = try files.list(logDirectory).compactMap { SegmentID(fileName: $0) }.sorted()
    let first = ids.last { $0.firstIndex <= index }
    for id in ids where first.map({ id >= $0 }) ?? true {
      try files.copy("\(logDirectory)/\(id.fileName)", to: "\(partial)/\(id.fileName)")
    }
    try files.syncDirectory(partial)
    try files.rename(partial, to: target)
    try files.syncDirectory("\(directory)/cut")
  }

  /// Writes the batches. If they contradict undamaged ones of this log, one of the two belongs to a
  /// history that was given up: this log's if the batches are committed. Otherwise it is the
  /// undamaged batch that proves them, because it does not follow the batches before them.
  private mutating func restore(
    _ batches: [Batch], areCommitted: Bool = true
  ) throws(LogError) {
    let last = batches.last?.index ?? .zero
    do throws(LogError) {
      try noteTerm(batches.last?.term ?? .zero)
      try log.restore(batches)
      if log.isWhole { state = .whole }
      return
    } catch {
      // Forget what contradicted batches that are replaced by now.
      excluding = excluding.filter { [through = log.replacedThrough] in $0 > through }
      switch error {
      case .contradicted(let index) where areCommitted: excluding.insert(index)
      case .notSegmentStart(let index) where areCommitted: notSegmentStarts.insert(index)
      case .contradicted, .notSegmentStart, .brokenChain, .outOfOrder: break
      case .file, .damaged, .wrongCluster, .missingSegment, .brokenSegmentChain, .lost,
        .otherHistory, .notCuttable, .stopped, .beforeStart, .ended, .sealed, .notSealable,
        .sealMismatch, .failed, .hardStateDamaged, .hardStateMissing, .hardStateOfOtherCluster,
        .directoryOfOtherNode:
        throw error
      }
    }
    if areCommitted {
      // What was contradicted is fetched again, at least as far as it is known to be committed. A
      // shorter log could lack batches that this node had acknowledged.
      options.knownDurable = max(options.knownDurable, last)
    } else {
      guard excluding.insert(last.next).inserted else { return state = .unrecoverable(last) }
    }
    try inspect()
  }

  /// Records the term of batches before they are written: a log never has a later term than the
  /// hard state.
  private mutating func noteTerm(_ batchTerm: Term) throws(LogError) {
    guard batchTerm > term else { return }
    try remember { state in (state.term, state.vote) = (batchTerm, nil) }
    term = batchTerm
  }

  private mutating func inspect() throws(LogError) {
    log = try LogRepair.inspect(
      files, directory: logDirectory, clusterID: clusterID, recovery: options,
      excluding: excluding, notSegmentStarts: notSegmentStarts)
    proven = []
    try noteSuspicion()
    // Make the repairs that need no batches at once.
    try log.restore([])
    if log.isWhole { state = .whole }
  }
}
