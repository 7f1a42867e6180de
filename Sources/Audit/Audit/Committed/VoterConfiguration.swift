import LedgerRecords
package import Bytes

/// The voters from one batch of a log on. During a change of voters there are two sets, and each
/// must give a majority (Raft §6). The latest configuration in a log applies, committed or not.
package struct VoterConfiguration: Hashable, Sendable {
  /// The batch with the configuration; zero for the cluster's initial one.
  package let index: LogIndex
  /// The voters.
  package let voters: [NodeID]
  /// The previous voters during a change; empty otherwise.
  package let outgoing: [NodeID]

  /// Creates a configuration from its parts.
  package init(index: LogIndex, voters: [NodeID], outgoing: [NodeID] = []) {
    self.index = index
    self.voters = voters
    self.outgoing = outgoing
  }

  init(_ change: MembershipChange, at index: LogIndex) {
    self.init(index: index, voters: change.voters, outgoing: change.outgoing)
  }

  /// The cluster's initial voters, derived from the first change in its log. That change is either
  /// the list of members that the first leader writes, or the first operator's change to them.
  init(before first: MembershipChange) {
    self.init(index: .zero, voters: first.outgoing.isEmpty ? first.voters : first.outgoing)
  }

  /// All voters of both sets, ascending, without duplicates.
  package var everybody: [NodeID] { Set(voters + outgoing).sorted { $0 < $1 } }

  /// Whether the included voters are a majority, in both sets during a change of voters.
  package func hasMajority(_ isIncluded: (NodeID) -> Bool) -> Bool {
    let halves = outgoing.isEmpty ? [voters] : [voters, outgoing]
    return halves.allSatisfy { half in half.count(where: isIncluded) > half.count / 2 }
  }
}
