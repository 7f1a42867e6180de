import Bytes
import Raft

let nodeA = NodeID(1)
let nodeB = NodeID(2)
let nodeC = NodeID(3)
let nodeD = NodeID(4)
let nodeE = NodeID(5)

extension RaftConfiguration {
  /// Heartbeats every 2 ticks, election timeouts of 10 to 20 ticks, at most 3 unanswered appends of
  /// 4 entries.
  static func test(_ id: NodeID = nodeA, of count: UInt16 = 3) -> RaftConfiguration {
    .test(id, initial: .voters(count))
  }

  /// The same settings for any configuration.
  static func test(
    _ id: NodeID, initial: Membership, leaseTicks: Int = 0
  ) -> RaftConfiguration {
    RaftConfiguration(
      id: id, initial: initial, heartbeatTicks: 2, electionTicksMin: 10, electionTicksMax: 20,
      inFlightMessagesMax: 3, entriesPerMessageMax: 4, leaseTicks: leaseTicks)
  }

  /// Election timeouts of 6 to 12 ticks, for more elections.
  static func hasty(
    _ id: NodeID, initial: Membership, entriesMax: Int, leaseTicks: Int = 0
  ) -> RaftConfiguration {
    RaftConfiguration(
      id: id, initial: initial, heartbeatTicks: 2, electionTicksMin: 6,
      electionTicksMax: 12, inFlightMessagesMax: 3, entriesPerMessageMax: entriesMax,
      leaseTicks: leaseTicks)
  }
}

extension Membership {
  /// A configuration with the nodes 1 to `count` as voters.
  static func voters(_ count: UInt16) -> Membership {
    Membership(voters: (1...count).map { NodeID($0) })
  }
}

extension RaftLogTerms {
  /// A log whose entries have these terms.
  init(_ terms: [UInt64]) {
    self.init()
    for term in terms { append(term: Term(term), count: 1) }
  }
}

extension EntryID {
  /// The ID of the entry at `index` in `term`.
  init(_ index: UInt64, _ term: UInt64) { self.init(index: LogIndex(index), term: Term(term)) }
}

extension RaftNode {
  /// Node 1 of `count`, with a log whose entries have these terms.
  static func test(
    _ id: NodeID = nodeA, of count: UInt16 = 3, term: UInt64 = 1, vote: NodeID? = nil,
    log: [UInt64] = [1], commit: UInt64 = 0, seed: UInt64 = 7
  ) -> RaftNode {
    RaftNode(
      configuration: .test(id, of: count), votingState: VotingState(term: Term(term), vote: vote),
      log: RaftLogTerms(log), commit: LogIndex(commit), random: seed)
  }

  /// Processes one input and returns its effects.
  @discardableResult mutating func take(_ input: RaftInput) -> [RaftEffect] {
    var effects: [RaftEffect] = []
    step(input, into: &effects)
    return effects
  }

  /// Processes one message and returns its effects.
  @discardableResult mutating func take(
    _ message: RaftMessage, from sender: NodeID
  ) -> [RaftEffect] {
    take(.receive(message, from: sender))
  }

  /// Processes `count` ticks and returns all their effects.
  @discardableResult mutating func takeTicks(_ count: Int) -> [RaftEffect] {
    var effects: [RaftEffect] = []
    for _ in 0..<count { step(.tick, into: &effects) }
    return effects
  }

  /// Receives an append of entries with these terms.
  @discardableResult mutating func takeAppend(
    term: UInt64, after previous: EntryID, _ terms: [UInt64], commit: UInt64 = 0,
    from sender: NodeID = nodeB
  ) -> [RaftEffect] {
    let request = AppendRequest(
      term: Term(term), previous: previous, commit: LogIndex(commit),
      entryTerms: terms.map { Term($0) })
    return take(.appendRequest(request), from: sender)
  }

  /// Receives an acknowledgement by `sender` in this node's term.
  @discardableResult mutating func takeAck(
    _ match: UInt64, from sender: NodeID
  ) -> [RaftEffect] {
    take(.accepted(term, match), from: sender)
  }

  /// Runs ticks until the node sends pre-vote requests.
  mutating func becomePreCandidate() {
    for _ in 0..<100 where role == .follower { take(.tick) }
    precondition(role == .preCandidate)
  }

  /// Lets the node win an election. Returns the effects of the step in which it won.
  @discardableResult mutating func win() -> [RaftEffect] {
    becomePreCandidate()
    let others = voterSet.voters.filter { $0 != id }.prefix(voterSet.voters.count / 2)
    for other in others { take(.preVoteResponse(term: term.next, granted: true), from: other) }
    precondition(role == .candidate)
    var effects: [RaftEffect] = []
    for other in others { effects = take(.voteResponse(term: term, granted: true), from: other) }
    precondition(role == .leader)
    return effects
  }

  /// Lets the node win an election. Its no-op entry is durable and acknowledged by all nodes.
  mutating func winAndSettle() {
    win()
    take(.propose(count: 1))
    take(.persisted(last))
    for other in voterSet.voters where other != id { takeAck(last.index.rawValue, from: other) }
    precondition(commit == last.index)
  }
}

extension RaftMessage {
  /// An acknowledgement of everything up to `match`.
  static func accepted(_ term: Term, _ match: UInt64) -> RaftMessage {
    .appendResponse(AppendResponse(term: term, outcome: .accepted(match: LogIndex(match))))
  }

  /// A refusal of an append after `previous`.
  static func rejected(
    _ term: Term, previous: UInt64, _ cause: AppendHint.Cause
  ) -> RaftMessage {
    let hint = AppendHint(previous: LogIndex(previous), cause: cause)
    return .appendResponse(AppendResponse(term: term, outcome: .rejected(hint: hint)))
  }
}

extension [RaftEffect] {
  /// The messages to `peer`, whether they may be sent at once or not.
  func messages(to peer: NodeID) -> [RaftMessage] {
    compactMap { effect in
      switch effect {
      case .send(let message, peer), .sendAfterPersist(let message, peer): message
      case .sendEntries(let request, peer): .appendRequest(request)
      default: nil
      }
    }
  }

  /// The appends to `peer`, each as previous index and number of entries.
  func appends(to peer: NodeID) -> [[UInt64]] {
    messages(to: peer).compactMap { message in
      guard case .appendRequest(let request) = message else { return nil }
      return [request.previous.index.rawValue, UInt64(request.entryTerms.count)]
    }
  }

  /// The writes among the effects.
  var writes: [RaftEffect] {
    filter { effect in
      switch effect {
      case .persistVotingState, .truncate, .append: true
      default: false
      }
    }
  }
}

extension RaftNode {
  /// A node of a cluster with the first configuration `initial`, whose log contains `changes`.
  static func member(
    _ id: NodeID, of initial: Membership, changes: [MembershipEntry] = [], term: UInt64 = 1,
    log: [UInt64] = [1], commit: UInt64 = 0, voteRestriction: UInt64? = nil,
    voteFloor: EntryID = .zero, leaseTicks: Int = 0
  ) -> RaftNode {
    var memberships = MembershipLog(initial: initial)
    for change in changes { memberships.append(change) }
    return RaftNode(
      configuration: .test(id, initial: initial, leaseTicks: leaseTicks),
      votingState: VotingState(term: Term(term), vote: nil), log: RaftLogTerms(log),
      commit: LogIndex(commit), memberships: memberships,
      voteRestriction: voteRestriction.map { Term($0) }, voteFloor: voteFloor, random: 7)
  }

  /// Receives a heartbeat of `leader` in `term`.
  @discardableResult mutating func takeHeartbeat(
    _ term: UInt64, from leader: NodeID, round: UInt64 = 1
  ) -> [RaftEffect] {
    take(.heartbeatRequest(term: Term(term), commit: .zero, round: round), from: leader)
  }

  /// Proposes a change of members and reports its entry as durable. Returns the effects of both
  /// steps.
  @discardableResult mutating func change(
    voters: [NodeID], learners: [NodeID] = []
  ) throws(MembershipRefusal) -> [RaftEffect] {
    let membership = try membershipChange(voters: voters, learners: learners)
    return take(.proposeMembership(membership)) + take(.persisted(last))
  }
}
