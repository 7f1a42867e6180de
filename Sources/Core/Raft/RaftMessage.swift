package import Bytes

/// The messages between nodes. Any message may be lost, repeated, late or out of order.
package enum RaftMessage: Hashable, Sendable {
  /// Asks whether the receiver would vote for the sender in `term`, the term in which the sender
  /// would campaign (thesis §9.6).
  case preVoteRequest(term: Term, last: EntryID)
  /// The answer to a pre-vote request. If granted, `term` is the term of the request; if refused,
  /// it is the answering node's own term.
  case preVoteResponse(term: Term, granted: Bool)
  /// Requests a vote in `term`. `transfer`: the leader asked the sender to campaign, so nodes
  /// answer even if they still receive messages from the leader (thesis §4.2.3).
  case voteRequest(term: Term, last: EntryID, transfer: Bool)
  /// The answer to a vote request, with the answering node's term.
  case voteResponse(term: Term, granted: Bool)
  /// A leader's entries. Without entries it is a probe or reports a new commit index.
  case appendRequest(AppendRequest)
  /// The answer to an append request.
  case appendResponse(AppendResponse)
  /// A leader's heartbeat. `commit` is at most the highest index that the leader knows this
  /// follower holds. `round` counts the leader's heartbeats in its term; the answer repeats it.
  case heartbeatRequest(term: Term, commit: LogIndex, round: UInt64)
  /// The answer to a heartbeat, with the answering node's term. `round` is 0 if the heartbeat was
  /// of an earlier term. `promisedTicks`: for how long the sender helps nobody else to be elected,
  /// even if it loses the leader's connection; 0 if it gives no leases.
  case heartbeatResponse(term: Term, round: UInt64, promisedTicks: Int = 0)
  /// The leader transfers leadership to the receiver, which campaigns at once (thesis §3.10).
  case timeoutNow(term: Term)
  /// Asks the leader for a read index: the index up to which the sender must have applied the log
  /// to answer a linearizable read (thesis §6.4). `context` is the sender's ID for the read.
  case readRequest(term: Term, context: UInt64)
  /// The answer to a read request. A leader sends it only after a majority confirmed that it still
  /// leads, or while it holds a lease.
  case readResponse(term: Term, context: UInt64, index: LogIndex)

  /// The term in the message.
  package var term: Term {
    switch self {
    case .preVoteRequest(let term, _), .preVoteResponse(let term, _),
      .voteRequest(let term, _, _), .voteResponse(let term, _),
      .heartbeatRequest(let term, _, _), .heartbeatResponse(let term, _, _),
      .timeoutNow(let term), .readRequest(let term, _), .readResponse(let term, _, _):
      term
    case .appendRequest(let request): request.term
    case .appendResponse(let response): response.term
    }
  }
}

/// A leader's request to append entries (AppendEntries, Raft figure 2), without their payloads.
package struct AppendRequest: Hashable, Sendable {
  /// The leader's term.
  package var term: Term
  /// The entry just before the first of these entries. The follower must hold it.
  package var previous: EntryID
  /// The leader's commit index.
  package var commit: LogIndex
  /// The terms of the entries from `previous.index + 1` on.
  package var entryTerms: [Term]
  /// The configurations among the entries, ascending. The receiver reads them from the payloads;
  /// they are not sent separately. Empty in the requests of effects.
  package var memberships: [MembershipEntry]
  /// The first index at which the receiver's log has a different payload than the leader's although
  /// index and term are the same: a false leader sent those entries. Set by the receiver, never
  /// sent. Invariant: the entry is not committed at the receiver.
  package var differsFrom: LogIndex?

  /// A request to append `entryTerms.count` entries after `previous`.
  package init(
    term: Term, previous: EntryID, commit: LogIndex, entryTerms: [Term],
    memberships: [MembershipEntry] = []
  ) {
    self.memberships = memberships
    self.term = term
    self.previous = previous
    self.commit = commit
    self.entryTerms = entryTerms
  }

  /// The index of the last entry; that of `previous` if there are no entries.
  package var lastIndex: LogIndex { previous.index.advanced(by: entryTerms.count) }

  /// Whether a correct leader could have sent the request: terms never decrease along the log nor
  /// exceed the leader's, only the position before the first entry has term 0, and indices do not
  /// overflow.
  var isWellFormed: Bool {
    guard (previous.index == .zero) == (previous.term == .zero) else { return false }
    guard previous.index.rawValue <= .max - UInt64(entryTerms.count) else { return false }
    var before = max(previous.term, .zero.next)
    for entryTerm in entryTerms {
      guard entryTerm >= before else { return false }
      before = entryTerm
    }
    var configured = previous.index
    for entry in memberships {
      guard entry.index > configured, entry.index <= lastIndex else { return false }
      configured = entry.index
    }
    return entryTerms.isEmpty ? previous.term <= term : before <= term
  }
}

/// A follower's answer to an ``AppendRequest``.
package struct AppendResponse: Hashable, Sendable {
  /// The result of the append.
  package enum Outcome: Hashable, Sendable {
    /// The follower's log matches the leader's up to `match`, and that part is durable.
    case accepted(match: LogIndex)
    /// The follower does not hold the entry `previous`.
    case rejected(hint: AppendHint)
  }

  /// The follower's term.
  package var term: Term
  /// The result of the append.
  package var outcome: Outcome

  /// The answer with `outcome` and the follower's `term`.
  package init(term: Term, outcome: Outcome) {
    self.term = term
    self.outcome = outcome
  }
}

/// Where a follower's log differs from the leader's. It lets the leader go back by whole terms
/// instead of single entries (Raft §5.3, end).
package struct AppendHint: Hashable, Sendable {
  /// Why the follower does not hold `previous`.
  package enum Cause: Hashable, Sendable {
    /// The entry at that index has another term: `term`, whose first entry in the follower's log is
    /// at `first`.
    case conflict(term: Term, first: LogIndex)
    /// The follower's log ends before it; `last` is the last entry.
    case logEnd(last: EntryID)
  }

  /// `previous.index` of the refused request. It lets the leader recognize a late answer.
  package var previous: LogIndex
  /// Why the follower does not hold that entry.
  package var cause: Cause

  /// The hint for a refused request whose previous entry was at `previous`.
  package init(previous: LogIndex, cause: Cause) {
    self.previous = previous
    self.cause = cause
  }
}
