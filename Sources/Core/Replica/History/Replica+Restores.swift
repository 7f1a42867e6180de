import Ledger
package import LedgerRecords
package import Bytes
import HybridTime
import Raft
import SegmentLog

// MARK: - Writing restore marks

/// Restore marks (<doc:0015-a-restore-leaves-a-mark>).
extension Replica {
  /// The marks in the log, committed or not.
  package var loggedMarks: RestoreLineage { histories.logged.last?.marks ?? state.cluster.restores }

  /// The marks that are applied.
  package var appliedMarks: RestoreLineage {
    histories.isAnyKnown ? state.cluster.restores : RestoreLineage()
  }

  /// Whether an operator has accepted this node's log, and no mark was committed since.
  package var owesMark: Bool { configuration.owedMarkCount > state.cluster.restores.count }

  /// What this node reports to its peers.
  package var history: PeerHistory {
    var history = PeerHistory()
    if histories.isAnyKnown {
      history.marks = loggedMarks.shortened
      history.owedMarkCount = owesMark ? configuration.owedMarkCount : 0
    }
    history.applied = state.last
    history.appliedSequence = EventSequence(state.counts.events)
    return history
  }

  /// Records the restore mark of a batch that was appended to the log, if it has one.
  mutating func noteMark(of batch: Batch) {
    guard let mark = batch.restoreMark else { return }
    histories.isAnyKnown = true
    histories.logged.append((batch.index, loggedMarks.adding(mark, at: batch.header.firstSequence)))
  }

  /// On the leader: writes a mark if this node or a member owes one. Returns whether it did.
  mutating func writeOwedMark(reading: ClockReading, into effects: inout [ReplicaEffect]) -> Bool {
    guard histories.isAnyKnown else { return false }
    let marks: RestoreLineage = loggedMarks
    let debtors: [NodeID] = raft.membership.members.filter {
      histories.peers[$0]?.owedMarkCount ?? 0 > marks.count && histories.diverged[$0] == nil
    }
    guard configuration.owedMarkCount > marks.count || !debtors.isEmpty else { return false }
    // A member that still needs a mark asks again, so a wrong count causes at most one mark per
    // second.
    for debtor in debtors { histories.peers[debtor]?.owedMarkCount = marks.count }
    let mark = RestoreMark(
      stamp: batchStamp(reading), id: UInt64.random(in: 1 ... .max, using: &histories.random),
      previous: marks.ids.first)
    _ = propose(.restoreMark(mark), reading: reading, into: &effects)
    return true
  }

  /// Informs the peers when this node's marks change, or with `isRepeated` in any case, since
  /// the last message may be lost. A cluster that was never restored sends nothing.
  mutating func announceHistory(isRepeated: Bool = false, into effects: inout [ReplicaEffect]) {
    guard histories.isAnyKnown else { return }
    let marks = loggedMarks
    let appliedCount = state.cluster.restores.count
    guard marks.count > 0 || owesMark || histories.announced != nil else { return }
    let isChanged: Bool = histories.announced.map { $0 != (marks, appliedCount) } ?? true
    guard isChanged || isRepeated else { return }
    histories.announced = (marks, appliedCount)
    for peer in raft.voterSet.ids where peer != id {
      effects.append(.send(.history(history), to: peer))
      compareAgain(with: peer, into: &effects)
    }
  }
}

// MARK: - Comparing histories

extension Replica {
  /// Returns whether a peer's committed log and this node's are known to differ. If neither has
  /// committed beyond the point where the other was restored, one of them merely lags.
  func diverges(from theirs: PeerHistory, of peer: NodeID) -> Bool {
    guard configuration.historyCanary != .ignoresRestoreMarks else { return false }
    let own: RestoreLineage = state.cluster.restores
    if let marks = theirs.committedMarks, own.contains(marks) == false,
      marks.sequence.rawValue <= state.counts.events
        || histories.contradictingMarks[peer] == marks.ids.first
    {
      return true
    }
    return theirs.marks.contains(own) == false
      && (theirs.appliedSequence >= own.sequence
        || raft.term(at: theirs.applied.index) != theirs.applied.term)
  }

  /// Returns whether the peer has another history, so that its messages are ignored.
  package func hasOtherHistory(_ peer: NodeID) -> Bool {
    !histories.diverged.isEmpty && histories.diverged[peer]?.isAuthenticated == true
  }

  /// Returns whether this node may vote for the peer. A log without this node's newest mark may
  /// look more up to date by its terms, but its terms may be those of an abandoned history.
  func holdsNewestMark(_ peer: NodeID) -> Bool {
    (histories.peers[peer] ?? PeerHistory()).marks.contains(loggedMarks) != false
      || configuration.historyCanary == .ignoresRestoreMarks
  }

  /// Records the history that a peer with the right key has announced, or nil if it announces none.
  mutating func note(_ theirs: PeerHistory?, of peer: NodeID) {
    histories.peers[peer] = theirs
    if theirs?.owedMarkCount ?? 0 > 0 { histories.isAnyKnown = true }
    histories.diverged[peer] = theirs.flatMap {
      diverges(from: $0, of: peer) ? .init(history: $0, isAuthenticated: true) : nil
    }
  }

  /// Records the history that a connected peer has announced. The runtime closes the connection if
  /// the histories differ.
  mutating func take(_ theirs: PeerHistory?, of peer: NodeID, into effects: inout [ReplicaEffect]) {
    let wasKnown: Bool = hasOtherHistory(peer)
    note(theirs, of: peer)
    if hasOtherHistory(peer), !wasKnown { membersChanged(into: &effects) }
  }

  /// Records that a peer's batches contradict the committed log, or that the peer has found such a
  /// conflict.
  mutating func noteContradiction(by peer: NodeID, into effects: inout [ReplicaEffect]) {
    guard let theirs = histories.peers[peer] else { return }
    histories.contradictingMarks[peer] = theirs.committedMarks?.ids.first
    compareAgain(with: peer, into: &effects)
  }

  /// Compares the history that a peer has announced last with this node's current one. If they
  /// agree, a finding about a process with an unknown key stays, because that process came later.
  private mutating func compareAgain(with peer: NodeID, into effects: inout [ReplicaEffect]) {
    guard let theirs = histories.peers[peer],
      histories.diverged[peer]?.isAuthenticated != false || diverges(from: theirs, of: peer)
    else { return }
    take(theirs, of: peer, into: &effects)
  }

  /// Records the history of a process that responds at a member's address with an unknown key, as
  /// after a restore without keys. It only changes the reason that a node without a leader gives.
  package mutating func noteUnauthenticated(_ theirs: PeerHistory, at peer: NodeID) {
    guard !hasOtherHistory(peer), levels.connected[peer] == nil else { return }
    histories.diverged[peer] =
      diverges(from: theirs, of: peer) ? .init(history: theirs, isAuthenticated: false) : nil
  }

  /// Returns whether a node that announced this history knew nothing of this node's last restore.
  package func precedesRestore(_ earlier: PeerHistory) -> Bool {
    earlier.marks.contains(loggedMarks) == false
      || owesMark && max(earlier.marks.count, earlier.owedMarkCount) < configuration.owedMarkCount
  }

  /// Returns the history that a peer has announced last.
  package func history(of peer: NodeID) -> PeerHistory? { histories.peers[peer] }

  /// Whether an authenticated peer has proved that this node is outdated. It then takes no part in
  /// consensus, so that it cannot form a second majority with other nodes of the old history.
  var isFenced: Bool {
    outdatedness?.isLasting == true && configuration.historyCanary != .letsOutdatedNodesVote
  }

  /// Why this node's history is an abandoned one, or nil if it is not known to be.
  ///
  /// One voter decides that if its marks continue this node's. After two restores from one backup
  /// neither continues the other, and the history with a majority counts.
  package var outdatedness: Outdatedness? {
    if let known = configuration.outdatedness, !owesMark,
      known.marks.supersedes(state.cluster.restores)
    {
      return known
    }
    guard !histories.diverged.isEmpty else { return nil }
    let own = state.cluster.restores
    let ids = raft.voterSet.ids
    let isRestoring: Bool =
      owesMark || raft.leader.flatMap { histories.peers[$0] }?.owedMarkCount ?? 0 > own.count
    let isOutnumbered: Bool = raft.voterSet.hasMajority { histories.diverged[ids[$0]] != nil }
    var weaker: Outdatedness?
    for peer in raft.voterSet.voters {
      guard let found = histories.diverged[peer], found.isAuthenticated || raft.leader == nil,
        let marks = found.history.committedMarks, own.contains(marks) == false,
        isOutnumbered || !isRestoring && marks.supersedes(own)
      else { continue }
      let isLasting: Bool = found.isAuthenticated && !isRestoring && marks.supersedes(own)
      let proof = Outdatedness(peer: peer, marks: marks, isLasting: isLasting)
      if isLasting { return proof }
      weaker = weaker ?? proof
    }
    return weaker
  }
}
