package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger

/// Records that a client sent together, checked and encoded, with the clock reading at their
/// arrival.
package struct Submission: Sendable {
  /// The caller's ID for the submission; the ``SubmissionAnswer`` contains it.
  package var token: UInt64
  /// The records to log, at least one.
  package var records: SubmittedRecords
  /// The reading of the node's clock when the request was read.
  package var reading: ClockReading
  /// Whether the answer has ``SubmissionAnswer/decisions``.
  package var wantsEntries: Bool

  /// A submission of `records`, which arrived at the time `reading`.
  package init(
    token: UInt64, records: SubmittedRecords, reading: ClockReading, wantsEntries: Bool = false
  ) {
    self.wantsEntries = wantsEntries
    self.token = token
    self.records = records
    self.reading = reading
  }
}

/// Why a record was not accepted or has no result in time. Nothing was applied, except possibly
/// with `inDoubt` and `unconfirmed`.
package enum SubmissionRefusal: Hashable, Sendable {
  /// No payments are accepted now, by this node or by the leader.
  case unavailable(PaymentObstacle)
  /// There was no result in time, but the payment may still be applied. Look it up by its ID, or
  /// send it again with the same ID.
  case inDoubt
  /// This node's ledger has an outcome for the ID, but no leader has confirmed that the cluster has
  /// it too. Send it again with the same ID.
  case unconfirmed
  /// The ID is or was used with other contents.
  case idReused
}

/// The result of one record of a submission.
package enum SubmissionResult: Sendable {
  /// The record was applied.
  case applied(sequence: EventSequence, index: LogIndex, stamp: Stamp)
  /// The same record was applied before, as the event with that sequence.
  case duplicate(of: EventSequence)
  /// The ledger rejected it, or (`isRepeated`) the same record before.
  case rejected(OutcomeCode, sequence: EventSequence, isRepeated: Bool)
  /// The record was not logged, or there was no result in time.
  case refused(SubmissionRefusal)

  /// The result of a payment that the ledger knows already; nil if it is new.
  package init?(_ known: Precheck) {
    switch known {
    case .known(let sequence, .applied): self = .duplicate(of: sequence)
    case .known(let sequence, let code):
      self = .rejected(code, sequence: sequence, isRepeated: true)
    case .conflict: self = .refused(.idReused)
    case .new: return nil
    }
  }

  /// Whether it states what the log has for the ID.
  package var isOutcome: Bool {
    switch self {
    case .applied, .duplicate, .rejected, .refused(.idReused): true
    case .refused(.unavailable), .refused(.inDoubt), .refused(.unconfirmed): false
    }
  }

  /// What a client gets if no leader confirms this node's log.
  package var withoutConfirmation: SubmissionResult { isOutcome ? .refused(.unconfirmed) : self }

  /// Whether the record may still be applied.
  var isInDoubt: Bool { if case .refused(.inDoubt) = self { true } else { false } }

  /// The result of a record of this node that was logged as event `sequence` with this outcome.
  init(_ outcome: Outcome, sequence: EventSequence, index: LogIndex, stamp: Stamp) {
    if outcome.code == .applied {
      self = .applied(sequence: sequence, index: index, stamp: stamp)
    } else if outcome.code == .idReused {
      self = .refused(.idReused)
    } else if outcome.code != .duplicate {
      self = .rejected(outcome.code, sequence: sequence, isRepeated: false)
    } else {
      self =
        outcome.stands
        ? .duplicate(of: outcome.original)
        : .rejected(outcome.originalCode, sequence: outcome.original, isRepeated: true)
    }
  }
}

/// All that the ledger did with a record that it applied or rejected.
package struct Decision: Sendable {
  package let sequence: EventSequence
  package let index: LogIndex
  package let stamp: Stamp
  /// Nil if it was applied.
  package let rejection: Rejection?
  /// Of each step the sender's, then the receiver's.
  package let entries: [NamedEntry]
}

/// The answer to one ``Submission``.
package struct SubmissionAnswer: Sendable {
  /// The submission's token.
  package var token: UInt64
  /// The result of each record, in order.
  package var results: [SubmissionResult]
  /// If the submission wants entries: of the records that were no repetitions, ascending.
  package var decisions: [Decision]

  package init(token: UInt64 = 0, results: [SubmissionResult], decisions: [Decision] = []) {
    (self.token, self.results, self.decisions) = (token, results, decisions)
  }
}
