package import Bytes

/// The cluster's configuration: its voters and learners (Raft §6, thesis §4).
package struct Membership: Hashable, Sendable {
  /// Most voters of one configuration. With more, agreement costs more than the extra copies are
  /// worth.
  package static let votersCountMax = 15
  /// Most learners of one configuration.
  package static let learnersCountMax = 15

  /// Nodes with a vote, ascending. Empty only on a node that waits to be added to a cluster.
  package let voters: [NodeID]
  /// The voters before the change, during a change of voters (joint consensus): a decision needs a
  /// majority of both lists. Empty otherwise.
  package let outgoing: [NodeID]
  /// Nodes that receive the log but have no vote, ascending. Invariant: none is in `voters`.
  package let learners: [NodeID]

  /// Creates a configuration from lists in any order.
  ///
  /// Preconditions: no list names a node twice, no node is in both `voters` and `learners`, and the
  /// lists have at most ``votersCountMax`` and ``learnersCountMax`` nodes.
  package init(voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID] = []) {
    self.voters = voters.sorted()
    self.outgoing = outgoing.sorted()
    self.learners = learners.sorted()
    precondition(isWellFormed, "invalid configuration lists")
  }

  /// The configuration of a node that has not been added to a cluster yet.
  package static var none: Membership { Membership(voters: []) }

  /// Whether a change of voters is in progress.
  package var isJoint: Bool { !outgoing.isEmpty }

  /// All nodes of the configuration, ascending, each once.
  package var members: [NodeID] {
    var members = voters
    for list in [outgoing, learners] {
      for id in list where !members.contains(id) { members.append(id) }
    }
    return members.sorted()
  }

  /// Whether `id` is a voter or learner.
  package func includes(_ id: NodeID) -> Bool { isVoter(id) || learners.contains(id) }

  /// Whether `id` has a vote, in the old or the new configuration.
  package func isVoter(_ id: NodeID) -> Bool { voters.contains(id) || outgoing.contains(id) }

  /// Whether these lists form a valid configuration. Check this before calling the initializer with
  /// lists from outside.
  package static func canBe(
    voters: [NodeID], outgoing: [NodeID], learners: [NodeID]
  ) -> Bool {
    voters.count <= votersCountMax && outgoing.count <= votersCountMax
      && learners.count <= learnersCountMax && Set(voters).count == voters.count
      && Set(outgoing).count == outgoing.count && Set(learners).count == learners.count
      && Set(voters).isDisjoint(with: learners)
  }

  private var isWellFormed: Bool {
    Self.canBe(voters: voters, outgoing: outgoing, learners: learners)
  }
}

/// A configuration and its index in the log.
package struct MembershipEntry: Hashable, Sendable {
  /// The index of its log entry; ``LogIndex/zero`` for the cluster's initial configuration.
  package var index: LogIndex
  /// The configuration in use from this entry on.
  package var membership: Membership

  /// The configuration `membership`, written at `index`.
  package init(index: LogIndex, membership: Membership) {
    self.index = index
    self.membership = membership
  }
}

/// The configurations in a log, oldest first. A node uses the latest one in its log, committed or
/// not (Raft §6), so truncating the log restores an earlier one.
package struct MembershipLog: Hashable, Sendable {
  /// Invariants: never empty; indices ascend strictly.
  package private(set) var entries: [MembershipEntry]

  /// A log without configuration changes: `initial` is in use from the start.
  package init(initial: Membership) {
    entries = [MembershipEntry(index: .zero, membership: initial)]
  }

  /// The configuration in use.
  package var current: MembershipEntry { entries[entries.count - 1] }

  /// The configuration before the current one; nil if there is none or it was compacted away.
  package var previous: MembershipEntry? { entries.dropLast().last }

  /// Adds a configuration that was appended to the log.
  ///
  /// Precondition: its index is after the current one's.
  package mutating func append(_ entry: MembershipEntry) {
    precondition(entry.index > current.index, "a new configuration must come after the current one")
    entries.append(entry)
  }

  /// Removes the configurations at `index` and after it. Returns true if that changes the current
  /// configuration.
  ///
  /// Precondition: `index` is after the oldest configuration kept, which is committed.
  package mutating func truncate(from index: LogIndex) -> Bool {
    precondition(index > entries[0].index, "a committed configuration cannot be truncated")
    let count = entries.count
    while current.index >= index { entries.removeLast() }
    return entries.count != count
  }

  /// Removes all committed configurations (those up to `commit`) except the latest.
  package mutating func compact(committed commit: LogIndex) {
    while entries.count > 1 && entries[1].index <= commit { entries.removeFirst() }
  }
}
