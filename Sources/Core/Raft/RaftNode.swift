package import Bytes

/// One node's consensus state machine, as a value: inputs in, effects out (Ongaro & Ousterhout, "In
/// search of an understandable consensus algorithm", extended version; Ongaro's thesis).
///
/// The core knows only the index and term of entries. The caller owns the payloads, the disk, the
/// network and the clock. The core guarantees the following, whatever the network does and whenever
/// the node stops, if the caller carries out the effects as ``RaftEffect`` says (Raft figure 3):
///
/// - At most one leader per term.
/// - If two logs contain the same entry, they are identical up to it.
/// - Every later leader holds all committed entries.
///
/// In addition to figure 2, the node
///
/// - sends pre-votes before a campaign (thesis §9.6),
/// - refuses votes while it receives messages from a leader (§4.2.3),
/// - steps down as leader if a majority does not answer (§6.2),
/// - transfers leadership (§3.10),
/// - writes its own log in parallel with its followers (§10.2.1),
/// - changes members through joint configurations (Raft §6),
/// - answers linearizable reads (thesis §6.4).
package struct RaftNode: Sendable {
  /// Highest term accepted from a peer. The limit ensures that later increments cannot overflow.
  package static let termMax = Term(1 << 62)
  /// Most terms that a message may be ahead of a node whose log is not empty, so that one message
  /// cannot use up the range of terms.
  package static let termsAheadMax: UInt64 = 1 << 20

  /// The settings of the node, fixed at its start.
  package let configuration: RaftConfiguration
  /// The configurations in the log.
  package internal(set) var memberships: MembershipLog
  /// The configuration in use, as positions and bit sets for counting majorities.
  package internal(set) var voterSet: VoterSet
  /// Term and vote. Each change is emitted as ``RaftEffect/persistVotingState(_:)`` in the same
  /// step.
  package internal(set) var votingState: VotingState
  /// The terms of the log's entries, including those not yet durable.
  package internal(set) var log: RaftLogTerms
  /// Highest index known to be committed. Never decreases. Invariant: `commit <= last.index`.
  package internal(set) var commit: LogIndex
  /// Highest index reported as durable on this node. Invariant: `durable <= last.index`.
  package internal(set) var durable: LogIndex
  /// Lowest index from which entries were deleted since the start.
  var droppedFrom = LogIndex(.max)
  /// Highest term of an entry deleted since the start. It is lower than the term of the leader that
  /// caused the deletion.
  var droppedTerm = Term.zero
  /// The highest term in which this node may have acknowledged entries that its disk lost. Until
  /// the node holds a durable entry of a later term, it neither votes nor campaigns (``init``). Nil
  /// if there is no such loss.
  package internal(set) var voteRestriction: Term?
  /// A log end of another node, below which this node helps nobody to be elected. Set if this node
  /// lost entries that it may have acknowledged: it votes as if its log ended at least here
  /// (``init``). ``EntryID/zero`` if there is no such limit.
  package internal(set) var voteFloor: EntryID
  /// Whether this node may help to elect a leader with an empty log, itself included. Such a leader
  /// begins a new history.
  package var mayFound = true
  /// Whether this node needs the votes of all voters while its log is empty. A voter with any entry
  /// refuses, so a majority that has lost its disks begins no second history.
  package var foundsUnanimously: Bool = false
  /// Whether the caller finds this node unable to lead. It then starts no campaign, but still
  /// votes.
  package var isWithdrawn: Bool = false
  /// How long this node's storage has lately taken for a write. An election needs two writes in a
  /// row, so a node that has voted waits longer for its result.
  package var writeTicks: Int = 0
  /// Whether this node has given way to another pre-candidate since it last followed a leader.
  var hasYielded: Bool = false
  /// Ticks for which this node still helps nobody to be elected, because a leader may rely on that
  /// for its lease (thesis §6.4.1).
  var boundTicks = 0
  /// Whether the storage may lack entries that this node acknowledged in the term of the next
  /// leader that sends it a message.
  var restrictsVoteByNextLeader = false
  /// Counts of messages that a correct peer never sends.
  package internal(set) var faults = RaftFaults()

  /// The role and its data.
  var state: RoleState
  /// The election timer. Does not run while this node is the leader.
  var timer: ElectionTimer
  /// The last role, term and leader reported by an effect.
  private var reported: Report
  /// Whether the hard state changed in this step, and whether the change was emitted.
  private var votingStateChange = VotingStateChange.none

  private struct Report: Equatable {
    var role: RaftRole
    var term: Term
    var leader: NodeID?
  }

  private enum VotingStateChange {
    case none
    case pending
    case emitted
  }

  /// Creates a node from its stored state. It starts as a follower that knows no leader. All of
  /// `log` is durable. `commit` may be lower than it was before the restart. A caller that stores
  /// it must store the lower of ``commit`` and ``durable``.
  ///
  /// `memberships` are the configurations in the log; nil if it contains none.
  ///
  /// `voteRestriction` is the highest term in which the node may have acknowledged entries that its
  /// disk lost. Every leader of a later term is elected without this node's vote. So for each
  /// majority that this node was part of, the new leader's majority contains another of its nodes,
  /// which still holds the entries. Once this node holds an entry of such a leader, it again holds
  /// everything that was committed (the proof in Raft §5.4.3 also holds without the lost
  /// acknowledgements).
  ///
  /// `voteFloor` is the newest end of all other members' logs, read after this node lost entries.
  /// If one of them was committed, a majority acknowledged it, so another member still holds it,
  /// and so does every log that is at least as up to date as that member's (Raft §5.4.3). The node
  /// can therefore vote at once, for such logs only, until its own log is one of them.
  ///
  /// `mayHaveGivenLease`: the node may have run with leases until just now. It then waits for the
  /// end of such a lease even if its configuration has none.
  ///
  /// Preconditions: `commit` is within `log`; `votingState.term` is not before the log's last term
  /// and, if there is a `voteRestriction`, is after it.
  package init(
    configuration: RaftConfiguration, votingState: VotingState, log: RaftLogTerms, commit: LogIndex,
    memberships: MembershipLog? = nil, voteRestriction: Term? = nil, voteFloor: EntryID = .zero,
    mayHaveGivenLease: Bool = false, random seed: UInt64
  ) {
    precondition(commit <= log.last.index, "commit is within the log")
    precondition(votingState.term >= log.last.term, "the term must not be before the last entry's")
    precondition(
      votingState.term > voteRestriction ?? .zero || voteRestriction == nil,
      "the term must be after the restricted one")
    self.configuration = configuration
    var memberships = memberships ?? MembershipLog(initial: configuration.initial)
    memberships.compact(committed: commit)
    precondition(memberships.current.index <= log.last.index, "configuration beyond the log")
    self.memberships = memberships
    voterSet = VoterSet(memberships.current.membership, own: configuration.id)
    // If this node is still the cluster's only member since the start, there never was another
    // leader, so there is no lease to wait for.
    if !voterSet.isAlone || memberships.current.index > .zero {
      boundTicks = configuration.promisedTicks
    }
    // A leader that removed itself has stepped down when that change is committed.
    if mayHaveGivenLease && (!voterSet.isAlone || memberships.current.index > commit) {
      boundTicks = configuration.electionTicksMin
    }
    self.voteRestriction = voteRestriction.flatMap { $0 < log.last.term ? nil : $0 }
    self.voteFloor = log.last.isAtLeastAsUpToDate(as: voteFloor) ? .zero : voteFloor
    self.votingState = votingState
    self.log = log
    self.commit = commit
    durable = log.last.index
    state = .follower(FollowerState())
    timer = ElectionTimer(
      limits: configuration.electionTicksMin...configuration.electionTicksMax, seed: seed)
    reported = Report(role: .follower, term: votingState.term, leader: nil)
  }

  /// This node's number.
  package var id: NodeID { configuration.id }
  /// The node's role.
  package var role: RaftRole { state.role }
  /// The latest configuration in the log.
  package var membership: Membership { memberships.current.membership }
  /// The latest term that the node has seen.
  package var term: Term { votingState.term }
  /// The last entry of the log, durable or not; ``EntryID/zero`` if the log is empty.
  package var last: EntryID { log.last }

  /// The leader of this term; nil if this node does not know it.
  package var leader: NodeID? {
    switch state {
    case .follower(let follower): follower.leader
    case .preCandidate, .candidate: nil
    case .leader: id
    }
  }

  /// Whether this node is a leader that is transferring leadership. It drops proposals then.
  package var isTransferring: Bool {
    if case .leader(let leader) = state { leader.transfer != nil } else { false }
  }

  /// A leader's replication state of all members, itself included, by node number. Empty on other
  /// nodes. Allocates; meant for status reports.
  package var progress: [PeerProgress] {
    guard case .leader(let leader) = state else { return [] }
    return zip(voterSet.ids, leader.progress).map { id, progress in
      PeerProgress(
        id: id, match: progress.match, next: progress.next, flow: progress.flow,
        inFlightMessages: progress.window.count, inFlightByteCount: progress.window.byteCount,
        ticksSilent: progress.ticksSilent)
    }
  }

  /// Whether this node refuses votes that it would grant if its disk had lost nothing.
  package var isAbstaining: Bool { voteRestriction != nil || voteFloor != .zero }

  /// The term of the entry at `index`: ``Term/zero`` at index 0, nil beyond the end of the log.
  package func term(at index: LogIndex) -> Term? { log.term(at: index) }

  /// Processes one input and appends the resulting effects, in order.
  package mutating func step(_ input: RaftInput, into effects: inout [RaftEffect]) {
    votingStateChange = .none
    switch input {
    case .tick: tick(into: &effects)
    case .restrictVote: restrictVote(into: &effects)
    case .receive(let message, let sender): receive(message, from: sender, into: &effects)
    case .propose(let count): propose(count: count, into: &effects)
    case .proposeMembership(let membership): propose(membership, into: &effects)
    case .read(let context, let overdue):
      read(context: context, ticksOverdue: overdue, into: &effects)
    case .persisted(let entry): persisted(entry, into: &effects)
    case .sent(let request, let byteCount, let peer):
      sent(request, byteCount: byteCount, to: peer, into: &effects)
    case .transferLeadership(let target): transferLeadership(to: target, into: &effects)
    case .outgrow(let later): outgrow(later, into: &effects)
    case .unreachable(let peer): unreachable(peer)
    }
    emitVotingState(into: &effects)
    assertInvariants()
  }

  // MARK: Shared by all roles

  /// Changes term and vote. The effect is emitted before any effect that depends on the change.
  mutating func setVotingState(_ new: VotingState) {
    precondition(new.term >= votingState.term, "the term never decreases")
    guard new != votingState else { return }
    votingState = new
    votingStateChange = .pending
  }

  /// Emits the hard state if it changed in this step and has not been emitted yet.
  mutating func emitVotingState(into effects: inout [RaftEffect]) {
    guard votingStateChange == .pending else { return }
    effects.append(.persistVotingState(votingState))
    votingStateChange = .emitted
  }

  /// Sends an answer that does not depend on durable state: at once, or after the write if this
  /// step changed the hard state.
  ///
  /// A change from an earlier step may not be durable yet. That is safe: such an answer reports a
  /// term but does not commit this node to anything in it.
  mutating func answer(_ message: RaftMessage, to peer: NodeID, into effects: inout [RaftEffect]) {
    if votingStateChange == .none {
      effects.append(.send(message, to: peer))
    } else {
      promise(message, to: peer, into: &effects)
    }
  }

  /// Sends a message that must stay true even if this node stops right after: it is sent after all
  /// earlier writes are durable.
  mutating func promise(_ message: RaftMessage, to peer: NodeID, into effects: inout [RaftEffect]) {
    emitVotingState(into: &effects)
    effects.append(.sendAfterPersist(message, to: peer))
  }

  /// Emits ``RaftEffect/roleChanged(_:term:leader:)`` if role, term or leader changed.
  mutating func reportRole(into effects: inout [RaftEffect]) {
    let now = Report(role: role, term: term, leader: leader)
    guard now != reported else { return }
    reported = now
    effects.append(.roleChanged(now.role, term: now.term, leader: now.leader))
  }

  private func assertInvariants() {
    precondition(commit <= last.index, "commit is within the log")
    precondition(durable <= last.index, "what is durable is within the log")
    precondition(term >= last.term, "no entry of a future term")
    precondition(votingStateChange != .pending, "a changed hard state was emitted")
    precondition(
      reported == Report(role: role, term: term, leader: leader), "a changed role was reported")
  }
}
