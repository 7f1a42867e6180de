package import Bytes

/// The rule that proves a batch, and all batches before it, committed (Decisions/0001).
package enum CommittedRule: String, Hashable, Sendable {
  /// No batch is proven committed.
  case nothing
  /// The header of a later batch carries its leader's commit index.
  case laterBatch = "later_batch"
  /// A node's hard state names the batch as committed.
  case hardState = "hard_state"
  /// A signed checkpoint covers it: nodes sign only batches that are committed and durable.
  case checkpoint = "signed_checkpoint"
  /// A majority of the voters holds it, and none of them knew a later term when its log had been
  /// read.
  case majority
  /// Every log that can win an election, now or later, holds it.
  case everyWinner = "every_winner"

  /// The reason, as a clause after "committed up to index 17".
  package var sentence: String {
    switch self {
    case .nothing: "no file proves a committed batch"
    case .laterBatch: "according to the header of a later batch"
    case .hardState: "according to a node's hard state"
    case .checkpoint: "according to a signed checkpoint"
    case .majority: "a majority of the voters stores it, and none of them knows a later term"
    case .everyWinner: "every node that could become the leader stores it"
    }
  }
}

/// Deliberate faults that the simulator injects into the audit to test its checkers. Empty
/// everywhere else; a test of the source enforces that.
package struct AuditCanary: OptionSet, Sendable {
  /// The bit mask.
  package let rawValue: UInt8

  /// Creates a set from its bit mask.
  package init(rawValue: UInt8) { self.rawValue = rawValue }

  /// Treats a batch as committed if a majority holds it, whatever terms these nodes know (Raft
  /// figure 8).
  package static let countsPresenceAlone = AuditCanary(rawValue: 1)
}

/// Why the majority rule does not prove the first pending batch committed.
package enum MajorityShortfall: Hashable, Sendable {
  /// The log names no voters for this batch.
  case configurationUnknown
  /// Only later segments of the log were read, and they name no voters.
  case beginningNotRead
  /// The directory has no hard state, which names its member and the term it knows.
  case hardStateMissing(String)
  /// The directory's hard state cannot be read.
  case hardStateUnreadable(String)
  /// The log names no member with these data directories.
  case strangers([String])
  /// Fewer than a majority of the voters hold the batch.
  case heldByTooFew(held: Int, voters: Int)
  /// A node that holds the batch knows a later term, so it may have voted for a leader that lacks
  /// the batch.
  case laterTermKnown(String, known: Term, batch: Term)
  /// A node that holds the batch may have lost batches it had acknowledged, or its log is damaged.
  case holderSuspect(String)
  /// The batch could not be synced to stable storage on a node that holds it.
  case holderNotDurable(String)

  /// Stable name for JSON, in snake case.
  package var name: String {
    switch self {
    case .configurationUnknown: "configuration_unknown"
    case .beginningNotRead: "beginning_not_read"
    case .hardStateMissing: "hard_state_missing"
    case .hardStateUnreadable: "hard_state_unreadable"
    case .strangers: "no_member"
    case .heldByTooFew: "held_by_too_few"
    case .laterTermKnown: "later_term_known"
    case .holderSuspect: "holder_suspect"
    case .holderNotDurable: "holder_not_durable"
    }
  }

  /// The reason, as a clause.
  package var sentence: String {
    switch self {
    case .configurationUnknown: "the log does not name the voters of that batch"
    case .beginningNotRead: "the beginning of the log, which names the voters, was not read"
    case .hardStateMissing(let label):
      "\(label) has no hard state, so it is not known which node this copy is from"
    case .hardStateUnreadable(let label):
      "the hard state of \(label) cannot be read, so it is not known which node this copy is from"
    case .strangers(let labels):
      "the log names no member for the directory \(labels.joined(separator: ", "))"
    case .heldByTooFew(let held, let voters):
      "it is stored on only \(held) of \(voters) voters, so it may not be committed"
    case .laterTermKnown(let label, let known, let batch):
      "\(label), which holds it, knows a later term (\(known.rawValue) > \(batch.rawValue))"
    case .holderSuspect(let label):
      "\(label), which holds it, may have lost batches that it had acknowledged"
    case .holderNotDurable(let label):
      "it could not be synced to stable storage on \(label)"
    }
  }
}

/// Why the election rule does not prove the first pending batch committed.
package enum ElectionShortfall: Hashable, Sendable {
  /// The directories of some voters were not given.
  case votersMissing(given: Int, voters: Int)
  /// A node was running while it was read: its memory and its messages are in no file.
  case running(String)
  /// A node's log is damaged at a relevant position, or its hard state belongs to another log.
  case unclear(String)
  /// Too few nodes may vote, so no leader can be elected.
  case nobodyCanWin
  /// A log without the batch can win an election.
  case winnerWithout

  /// Stable name for JSON, in snake case.
  package var name: String {
    switch self {
    case .votersMissing: "voters_missing"
    case .running: "nodes_running"
    case .unclear: "log_unclear"
    case .nobodyCanWin: "nobody_can_win"
    case .winnerWithout: "winner_without"
    }
  }

  /// The reason, as a clause.
  package var sentence: String {
    switch self {
    case .votersMissing(let given, let voters):
      "\(given) of \(voters) voters' directories were given"
    case .running(let label): "\(label) was in use while it was read"
    case .unclear(let label): "it is not certain which batches \(label) will hold after its repair"
    case .nobodyCanWin: "too few nodes may vote to elect a leader"
    case .winnerWithout: "a node that lacks it could still become the leader and replace it"
    }
  }
}

/// Why the batches after the committed ones are pending.
package struct PendingReason: Hashable, Sendable {
  /// Why the majority rule does not apply.
  package let majority: MajorityShortfall
  /// Why the election rule does not apply; nil if it could not be evaluated.
  package let election: ElectionShortfall?

  /// Both reasons, as a clause.
  package var sentence: String {
    guard let election else { return majority.sentence }
    if case .heldByTooFew = majority, election == .winnerWithout { return majority.sentence }
    if case .votersMissing(let given, let voters) = election {
      switch majority {
      case .hardStateMissing, .hardStateUnreadable:
        return "\(majority.sentence), and it does not count as one of the \(voters) voters"
          + (given == 0 ? "" : "; \(given) of them \(given == 1 ? "was" : "were") given")
      case .configurationUnknown, .beginningNotRead, .strangers, .heldByTooFew, .laterTermKnown,
        .holderSuspect, .holderNotDurable:
        break
      }
    }
    return "\(majority.sentence); \(election.sentence)"
  }
}

/// How far a log is committed.
package struct CommittedFinding: Hashable, Sendable {
  /// The last batch that is certainly committed.
  package var index: LogIndex
  /// The rule that proves it.
  package var rule: CommittedRule
  /// Why later batches are pending; nil if there are none, or if no rule was evaluated.
  package var reason: PendingReason?
  /// Position of the log that holds the committed batches.
  var base: Int
}
