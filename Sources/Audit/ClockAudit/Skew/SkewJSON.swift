import Ledger
import LedgerRecords
import Audit
import Bytes
import HybridTime
public import PlainText
import Reports
import SegmentLog

/// The report as JSON. `data/schemas/skew.json` defines each member.
extension SkewReport: Report {
  package var title: (heading: String, kind: String) { ("Clocks and order", "skew report") }

  package var json: JSONMembers {
    let plain: SkewReport = plainPayments
    let found: JSONMembers =
      [
        "verdict": verdict.json(plain: plain.verdict), "payment_count": plain.paymentCount,
        "other_operation_count": otherOperationCount,
        "payment_outcomes": outcomes.map {
          ["applied": $0.applied, "duplicates": $0.duplicates, "rejected": $0.rejected]
            as JSONMembers
        },
      ] + statement.json + ["nodes": nodes]
    let narrowed: JSONMembers =
      plain.boundsJSON.map { ["payment_bounds_ns": $0, "time_server_answers": answerCount] } ?? [:]
    let clocks: JSONMembers =
      ["causality": causality, "sync_log": syncLog.events]
      + (witnesses.isEmpty ? [:] : ["witness_clocks": witnesses])
    let asked: JSONMembers = effects.map { ["effects_of_order": $0] } ?? [:]
    let last: JSONMembers = [
      "affected": plain.affected, "operations": operationsJSON, "summary": summary,
      "moved_by_wrong_clocks": wronglyMovedCount, "episodes": episodes,
      "covers_period": coversPeriod, "provenance": provenance,
    ]
    return found + plain.orderJSON + narrowed + clocks + plain.countsJSON(.payment) + asked + last
  }

  private var operationsJSON: JSONMembers {
    let count: JSONMembers = ["count": paymentCount]
    let bounds: JSONMembers = boundsJSON.map { ["bounds_ns": $0] } ?? [:]
    let asked: JSONMembers = effects.map { ["effects": $0.operationsJSON(whatIf)] } ?? [:]
    return count + orderJSON + bounds + countsJSON(.operation) + asked + ["affected": affected]
  }

  private var orderJSON: JSONMembers {
    JSONMembers(orders.map { ($0.name, $0.disorder) })
      + ["neighbours": pairs, "all_pairs": allPairs]
  }

  private var boundsJSON: JSONMembers? {
    bounds.map { ["stamped": $0.stamped, "tightened": $0.tightened] }
  }

  /// The gaps, the tolerance and the supposed clocks. `subject` names the counts.
  private func countsJSON(_ subject: SkewSubject) -> JSONMembers {
    let gaps: JSONMembers = ["sync_gaps": syncLog.gaps.map { $0.json(subject) }]
    let within: JSONMembers = tolerance.map { ["tolerance": $0.json(subject)] } ?? [:]
    return gaps + within + (whatIf.map { ["what_if": $0] } ?? [:])
  }
}

extension Spread: JSONObject {
  package var json: JSONMembers { ["min": min, "median": median, "max": max] }
}

extension Disorder: JSONObject {
  /// Counts, and durations in nanoseconds.
  public var json: JSONMembers {
    [
      "count": count, "inverted_pairs": invertedPairCount, "inverted_neighbours": adjacentCount,
      "affected": affectedCount, "displacement_max": displacementMax,
      "regression_max_ns": regressionMax,
    ]
  }
}

extension PairCertainty: JSONObject {
  package var json: JSONMembers {
    [
      "certainly_ordered": ordered, "certainly_reversed": reversed, "causal": causal,
      "undecidable": undecidable,
    ]
  }
}

extension AllPairs: JSONObject {
  package var json: JSONMembers {
    [
      "certainly_ordered": ordered, "certainly_reversed": reversed, "causal": causal,
      "by_message": byMessage, "contradicted": contradicted, "undecidable": undecidable,
    ]
  }
}

extension NodeSkew: JSONObject {
  package var json: JSONMembers {
    let counts = ClockStatus.allCases.compactMap { status in
      statuses[status].map { (name: status.name, value: $0 as any Encodable) }
    }
    return [
      "node": node, "stamps": count, "offset_ns": offset, "bound_ns": bound,
      "drift_ppb": driftPartsPerBillion, "reported_drift_ppb": reportedDriftPartsPerBillion,
      "epochs": epochCount, "statuses": JSONMembers(counts), "over_time": buckets,
      "drift_bound_ppb": driftBoundPartsPerBillion,
    ]
  }
}

extension SkewBucket: JSONObject {
  package var json: JSONMembers {
    [
      "from": TimeText.exact(start), "stamps": count, "offset_ns": offset, "bound_ns": bound,
      "epoch_first": epochs.lowerBound, "epoch_last": epochs.upperBound,
      "statuses": statuses.map(\.name),
    ]
  }
}

extension AffectedPayment: JSONObject {
  package var json: JSONMembers {
    ["sequence": sequence, "transaction_id": id, "stamp": StampMembers(stamp)]
  }
}

// MARK: - Verdict

extension SkewVerdict {
  /// `plain`: the verdict on plain payments alone.
  fileprivate func json(plain: SkewVerdict) -> JSONMembers {
    [
      "sentences": lines, "clocks": clocks, "contradicted": isContradicted,
      "violation": isViolation, "payments_affected": plain.affectedCount,
      "payments_contradicted": plain.contradictedPaymentCount,
      "payments_out_of_tolerance": plain.outOfToleranceCount,
      "operations_affected": affectedCount, "operations_contradicted": contradictedPaymentCount,
      "operations_out_of_tolerance": outOfToleranceCount, "early_commits": earlyCommitCount,
      "contradicted_pairs": plain.contradictedPairCount, "unchecked_nodes": uncheckedNodes,
      "unread_journals": unreadJournals, "journals_read": journalCount,
      "time_server_answers": answerCount,
    ]
  }
}

extension WrongClock: JSONObject {
  package var json: JSONMembers {
    [
      "node": nodes.count == 1 ? nodes[0] : nil, "one_of": nodes, "reason": reason.rawValue,
      "wrong_by_at_least_ns": leastNanoseconds, "reference": reference?.name,
      "sentence": sentence,
    ]
  }
}

// MARK: - Synchronization

extension SyncEvent.Kind {
  /// A stable name, and for a step by how much the system clock was set.
  fileprivate var json: JSONMembers {
    switch self {
    case .state: ["kind": "state"]
    case .step(let nanoseconds): ["kind": "step", "step_ns": nanoseconds]
    case .correction(let nanoseconds): ["kind": "correction", "correction_step_ns": nanoseconds]
    case .jump(let nanoseconds): ["kind": "jump", "jump_ns": nanoseconds]
    case .pause: ["kind": "pause"]
    }
  }
}

extension SyncEvent: JSONObject {
  package var json: JSONMembers {
    ["time": TimeText.exact(time), "node": node] + kind.json
      + [
        "status": status.name, "reference": reference.name, "bound_ns": bound, "epoch": epoch,
      ]
  }
}

extension SyncGap {
  fileprivate func json(_ subject: SkewSubject) -> JSONMembers {
    [
      "node": node, "from": TimeText.exact(start), "to": end.map(TimeText.exact),
      subject.plural: paymentCount, "bound_max_ns": boundMax,
    ]
  }
}

// MARK: - Optional parts

extension ToleranceReport {
  fileprivate func json(_ subject: SkewSubject) -> JSONMembers {
    [
      "name": tolerance.name, "tolerance_ns": tolerance.nanoseconds, subject.plural: paymentCount,
      "covered": coveredCount, "covered_in_retrospect": tightenedCount,
      "violations": violations.map { $0.json(subject) },
    ]
  }
}

extension ToleranceViolation {
  fileprivate func json(_ subject: SkewSubject) -> JSONMembers {
    [
      "node": node, "reason": reason.rawValue, "from": TimeText.exact(start),
      "to": TimeText.exact(end), subject.plural: count, "sequence_first": sequences.lowerBound,
      "sequence_last": sequences.upperBound, "bound_max_ns": boundMax,
    ]
  }
}

extension WhatIfReport: JSONObject {
  package var json: JSONMembers { ["injected": sentence, "seed": seed, "doses": doses] }
}

extension WhatIfDose: JSONObject {
  package var json: JSONMembers { ["permille": permille, "disorder": disorder] }
}

extension OrderEffects: JSONObject {
  package var json: JSONMembers {
    [
      "order": order.rawValue, "moved": movedCount, "acceptance_differs": acceptanceCount,
      "balance_differs": balanceCount, "final_balances_differ": finalBalanceCount,
      "stopped_after": stoppedAfter, "affected": affected,
    ]
  }
}

extension AffectedByOrder: JSONObject {
  package var json: JSONMembers {
    func money(_ minorUnits: Int128) -> ExactNumber {
      ExactNumber(minorUnits, decimals: currency.exponent)
    }
    return [
      "sequence": sequence, "transaction_id": id, "outcome": outcomes.log.name,
      "outcome_in_that_order": outcomes.other.name, "currency": currency.code,
      "sender_balance": money(senderBalances.log),
      "sender_balance_in_that_order": money(senderBalances.other),
      "receiver_balance": money(receiverBalances.log),
      "receiver_balance_in_that_order": money(receiverBalances.other),
    ]
  }
}

// MARK: - Cause and effect

extension CausalityReport: JSONObject {
  package var json: JSONMembers {
    [
      "journals": journals, "pairs": pairs, "commits": commitCount,
      "early_commits": earlyCommitCount, "raw_outliers": rawOutliers, "suspects": suspects,
      "impossible": impossible,
    ]
  }
}

extension ImpossibleMessage: JSONObject {
  package var json: JSONMembers {
    [
      "kind": kind.rawValue, "sender": sender, "receiver": receiver, "index": index,
      "sent_earliest_ns": sentEarliest, "received_latest_ns": receivedLatest,
    ]
  }
}

extension CausalPair: JSONObject {
  package var json: JSONMembers {
    [
      "first": first, "second": second, "messages": messageCounts.there,
      "messages_back": messageCounts.back, "raw_out_of_order": rawCount,
      "corrected_out_of_order": correctedCount, "impossible": impossibleCount,
      "raw_apart_ns": [raw.low, raw.high], "corrected_apart_ns": [corrected.low, corrected.high],
    ]
  }
}
