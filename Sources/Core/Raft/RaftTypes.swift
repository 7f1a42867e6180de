package import Bytes

/// State that must be durable before the node answers a request that depends on it (Raft figure 2,
/// "persistent state").
package struct VotingState: Hashable, Sendable {
  /// Latest term the node has seen.
  package var term: Term
  /// The candidate that got the node's vote in `term`; nil if the node has not voted.
  package var vote: NodeID?

  /// The hard state with `term` and `vote`.
  package init(term: Term, vote: NodeID?) {
    self.term = term
    self.vote = vote
  }

  /// The hard state of a node that has never run.
  package static var initial: VotingState { VotingState(term: .zero, vote: nil) }
}

/// A node's role (Raft §5.1; thesis §9.6 for the pre-candidate).
package enum RaftRole: Hashable, Sendable {
  /// Answers requests of leaders and candidates.
  case follower
  /// Asks whether it could win an election, without changing any node's term.
  case preCandidate
  /// Requests votes in its own new term.
  case candidate
  /// Replicates its log. At most one node per term.
  case leader
}

/// A non-empty range of log indices, both ends included.
package struct LogIndexRange: Hashable, Sendable {
  /// The first index.
  package let first: LogIndex
  /// The last index. Invariant: `first <= last`.
  package let last: LogIndex

  /// The indices `first` through `last`.
  ///
  /// Precondition: `first <= last`.
  package init(first: LogIndex, last: LogIndex) {
    precondition(first <= last, "an index range is never empty")
    self.first = first
    self.last = last
  }

  /// The number of indices in the range.
  package var count: Int { Int(last.rawValue - first.rawValue) + 1 }
}

extension LogIndex {
  /// The index `count` positions after this one.
  func advanced(by count: Int) -> LogIndex { LogIndex(rawValue + UInt64(count)) }
}
