/// A deliberate bug in the simulated system. The checkers must detect it.
package enum Canary: String, Sendable, CaseIterable {
  /// No deliberate bug.
  case none
  /// The hard state does not store the vote.
  case voteNotPersisted = "vote-not-persisted"
  /// A leader commits an entry of an earlier term by counting its copies (Raft figure 8).
  case commitOfEarlierTerm = "commit-of-earlier-term"
  /// A sync reports success without writing anything to stable storage.
  case fsyncSkipped = "fsync-skipped"
  /// The ledger does not remember which transaction ids it has applied.
  case deduplicationOff = "deduplication-off"
  /// The ledger does not recognize transaction ids that are no longer in its memory.
  case oldIDsForgotten = "old-ids-forgotten"
  /// The ledger searches for such an id in the wrong file.
  case wrongFileSearched = "wrong-file-searched"
  /// The ledger's fast loop for plain payments does not check ceilings.
  case ceilingUnchecked = "ceiling-unchecked"
  /// The ledger goes on with a group after a member that it rejects.
  case groupAppliedInPart = "group-applied-in-part"
  /// A hold expires when its time may be over, instead of when it certainly is.
  case expiredEarly = "expired-early"
  /// A refund does not count those before it.
  case refundedAgain = "refunded-again"
  /// An operation is applied although its date is closed.
  case datedIntoClosedDay = "dated-into-closed-day"
  /// A damaged log is truncated at the damage, as if the later batches had never existed.
  case damageTakenForAbsence = "damage-taken-for-absence"
  /// Peers accept a node that lost its disk under its old number.
  case lostDiskAdmitted = "lost-disk-admitted"
  /// Nodes with empty logs elect a leader without a check.
  case secondLedger = "second-ledger"
  /// The audit treats a batch as committed if a majority stores it, without comparing the terms of
  /// the nodes (Raft figure 8).
  case presenceCountsAlone = "presence-counts-alone"
  /// The clock's drift allowance is smaller than the drift of its oscillator.
  case boundTooSmall = "bound-too-small"
  /// A leader answers its clients when their payments are on its own disk.
  case answeredBeforeCommit = "answered-before-commit"
  /// A leader raises the feature level although a member is down.
  case downMemberCounted = "down-member-counted"
  /// A client's record is logged before the log has the feature level that it needs.
  case levelNotAwaited = "level-not-awaited"
  /// After a restore, a node confirms a retry from its own ledger.
  case retryConfirmedAlone = "retry-confirmed-alone"
  /// Nodes do not compare their restore marks.
  case restoreMarkIgnored = "restore-mark-ignored"
  /// A node that is known to be outdated still takes part in elections.
  case outdatedNodeVotes = "outdated-node-votes"
  /// A leader whose disk or ledger hangs keeps its role.
  case stalledLeaderStays = "stalled-leader-stays"
  /// A leader gives up its role although all disks are as slow as its own.
  case slowLeaderResigns = "slow-leader-resigns"
  /// Two nodes whose pre-votes cross both campaign.
  case votesSplit = "votes-split"
  /// A node that returns is sent its backlog again after each heartbeat.
  case backlogRepeated = "backlog-repeated"
  /// A leader limits only the number of unanswered appends, and not their size.
  case bytesUnlimited = "bytes-unlimited"
  /// A leader keeps its role although all its links are too slow for its heartbeats.
  case lateLeaderStays = "late-leader-stays"
  /// A leader whose links take seconds keeps its role while a few appends are unanswered.
  case anyDelayExcused = "any-delay-excused"
  /// A follower whose links take seconds stays ready.
  case slowFollowerReady = "slow-follower-ready"
  /// A follower fails every read if a round trip takes longer than an election timeout.
  case slowReadsDropped = "slow-reads-dropped"
  /// An election on slow disks gets no more time than any other, and the next one ends it.
  case electionHurried = "election-hurried"
  /// A node whose disk hangs goes on campaigning, and its rising term ends every election.
  case hungNodeCampaigns = "hung-node-campaigns"
  /// A leader whose disk hung while a follower was down keeps its role for twice that time.
  case slowStartRemembered = "slow-start-remembered"
  /// A follower stays with a leader that commits nothing, although others want an election.
  case idleLeaderFollowed = "idle-leader-followed"
  /// A follower whose disk hangs does not learn from the digests that the others go on.
  case digestsIgnored = "digests-ignored"
  /// A follower ignores an append without batches that it cannot prove, and does not ask for them.
  case unprovenAppendIgnored = "unproven-append-ignored"
  /// A leader of an abandoned history commits a restore mark by its index and term alone.
  case markCommittedByIndex = "mark-committed-by-index"
}
