import LedgerRecords
import Audit
import Bytes
import HybridTime
import PlainText
package import Reports
import SegmentLog

extension ReportSection {
  /// A section with a heading, sentences and a table. The table is omitted if it has no rows,
  /// unless it has `names` for CSV.
  init(
    _ heading: String, _ sentences: [String] = [],
    _ columns: [(String, TextTable.Alignment)] = [], names: [String]? = nil,
    _ rows: [[ReportCell]] = [], isLong: Bool = false
  ) {
    self.init(
      heading: heading, sentences: sentences,
      table: rows.isEmpty && names == nil ? nil : ReportTable(columns, names: names, rows),
      isLong: isLong)
  }
}

extension SkewReport {
  /// The sections of the text report: verdict, plots, and one section per question.
  package var sections: [ReportSection] {
    var sections = [
      ReportSection(role: .verdict(tone), sentences: summary), leadSection,
      ReportSection(role: .pictures { SkewPlots(self).all }),
    ]
    let further: [String] = furtherFindings
    if !further.isEmpty { sections.append(ReportSection("Further findings", further)) }
    sections += [clockSection, orderSection, certaintySection]
    if let bounds { sections.append(boundSection(bounds)) }
    if !causality.pairs.isEmpty { sections.append(causality.section) }
    sections.append(syncSection)
    if let tolerance { sections.append(tolerance.section(subject)) }
    if let whatIf { sections.append(whatIf.section(subject)) }
    sections += effects?.operationSections ?? []
    if let effects, subject == .payment { sections.append(effects.section) }
    if !affected.isEmpty { sections.append(affectedSection) }
    return sections + [
      timeSection, ReportSection("What is committed", statement.lines), provenance.section,
    ]
  }

  var orders: [(name: String, title: String, disorder: Disorder)] {
    [
      ("raw_against_log", "raw clock against the log", rawAgainstLog),
      ("corrected_against_log", "corrected time against the log", correctedAgainstLog),
      ("hlc_against_log", "hybrid time against the log", hybridAgainstLog),
      ("raw_against_corrected", "raw clock against corrected time", rawAgainstCorrected),
    ]
  }

  private var tone: ReportSection.Tone {
    if verdict.isViolation || !verdict.clocks.isEmpty { return .wrong }
    return verdict.isNothingChecked || !coversPeriod ? .unknown : .good
  }

  private var leadSection: ReportSection {
    guard let times, let bounds else {
      return ReportSection(
        role: .lead, sentences: ["The \(period == nil ? "log" : "period") contains no payment."])
    }
    return ReportSection(
      role: .lead,
      sentences: [
        "\(countText) of "
          + "\(ReportText.count(clocks.count { $0.paymentCount > 0 }, "node")), "
          + "from \(TimeText.text(nanoseconds: times.lowerBound, decimals: 3)) to "
          + "\(TimeText.text(nanoseconds: times.upperBound, decimals: 3)).",
        "Their median error bound is \(ReportText.bound(bounds.stamped.median)).",
      ])
  }

  private var clockSection: ReportSection {
    ReportSection(
      "Clocks", ["Offset is raw clock − corrected time, accurate to within the bound."],
      [
        ("node", .right), ("stamps", .right), ("offset min", .right), ("median", .right),
        ("max", .right), ("drift ppm", .right), ("bound min", .right), ("median", .right),
        ("max", .right), ("epochs", .right), ("status", .left), ("drift ± ppm", .right),
      ],
      names: [
        "node", "stamps", "offset min (ns)", "offset median (ns)", "offset max (ns)", "drift ppm",
        "bound min (ns)", "bound median (ns)", "bound max (ns)", "epochs", "status",
        "drift bound ppm",
      ],
      nodes.map { node in
        [
          .number(node.node.rawValue), .count(node.count),
          .duration(node.offset.min, isSigned: true),
          .duration(node.offset.median, isSigned: true),
          .duration(node.offset.max, isSigned: true),
          node.driftPartsPerBillion.map { .decimal(Int128($0), decimals: 3) } ?? .absent,
          .bound(node.bound.min), .bound(node.bound.median),
          .bound(node.bound.max), .count(node.epochCount),
          .text(
            ClockStatus.allCases.compactMap { status in
              node.statuses[status].map { "\(status.name) \(ReportText.grouped($0))" }
            }.joined(separator: ", ")),
          node.driftBoundPartsPerBillion.map { .decimal(Int128($0), decimals: 3) } ?? .absent,
        ]
      })
  }

  private var orderSection: ReportSection {
    ReportSection(
      "Order of \(countText)",
      [
        "Two \(subject.plural) are out of order if the later one in the log, or by corrected time, "
          + "has the earlier time.",
        "\"Pairs out of order\" counts all such pairs, \"neighbours\" those of two "
          + "\(subject.plural) directly after each other, and \"\(subject.plural) affected\" the "
          + "\(subject.plural) in at least one such pair.",
      ],
      [
        ("compared", .left), ("pairs out of order", .right), ("neighbours", .right),
        ("\(subject.plural) affected", .right), ("farthest moved", .right), ("most behind", .right),
      ],
      orders.map { order in
        [
          .text(order.title), .count(order.disorder.invertedPairCount),
          .count(order.disorder.adjacentCount),
          .count(order.disorder.affectedCount),
          .text(ReportText.count(order.disorder.displacementMax, "place")),
          .duration(order.disorder.regressionMax),
        ]
      })
  }

  private var certaintySection: ReportSection {
    let near = pairs
    let sentences =
      allPairs.contradicted == 0
      ? []
      : [
        "Of the pairs certainly in the opposite order, "
          + "\(ReportText.grouped(allPairs.contradicted)) contradict a message between the nodes: "
          + "a clock was outside its bound."
      ]
    return ReportSection(
      "How far time determines the order", sentences,
      [("pairs of \(subject.plural)", .left), ("neighbours in the log", .right), ("all", .right)],
      [
        ["certainly in the log's order", .count(near.ordered), .count(allPairs.ordered)],
        ["certainly in the opposite order", .count(near.reversed), .count(allPairs.reversed)],
        ["ordered by one node's own clock", .count(near.causal), .count(allPairs.causal)],
        ["ordered by a message, shown by a journal", "", .count(allPairs.byMessage)],
        ["undecidable by time", .count(near.undecidable), .count(allPairs.undecidable)],
      ])
  }

  private func boundSection(_ bounds: PaymentBounds) -> ReportSection {
    let rest =
      answerCount == 0
      ? "The journals contain no responses of time servers: narrowed by the timestamps alone."
      : "Narrowed by the timestamps and \(ReportText.count(answerCount, "answer")) of time "
        + "servers in the journals, from before and after."
    return ReportSection(
      "Bounds of \(subject.plural)", [rest],
      [("", .left), ("least", .right), ("median", .right), ("greatest", .right)],
      [("as timestamped", bounds.stamped), ("narrowed in retrospect", bounds.tightened)].map {
        [
          .text($0.0), .bound($0.1.min), .bound($0.1.median), .bound($0.1.max),
        ]
      })
  }

  private var syncSection: ReportSection {
    ReportSection(
      "Synchronization according to the timestamps",
      syncLog.gaps.map { gap in
        let end =
          gap.end.map { "until \(TimeText.text(nanoseconds: $0, decimals: 3))" } ?? "to the end"
        return "Node \(gap.node.rawValue) was not synchronized from "
          + "\(TimeText.text(nanoseconds: gap.start, decimals: 3)) \(end): "
          + "\(ReportText.count(gap.paymentCount, subject.rawValue)), bound at most "
          + "\(ReportText.bound(gap.boundMax))."
      },
      [
        ("time", .left), ("node", .right), ("what", .left), ("status", .left),
        ("reference", .left), ("bound", .right), ("epoch", .right),
      ],
      syncLog.events.map { event in
        [
          .time(event.time, decimals: 3), .number(event.node.rawValue),
          .text(event.kind.text), .text(event.status.name), .text(event.reference.name),
          .bound(event.bound), .number(event.epoch),
        ]
      }, isLong: true)
  }

  private var affectedSection: ReportSection {
    ReportSection(
      "First \(affected.count) of \(ReportText.grouped(rawAgainstLog.affectedCount)) "
        + "\(subject.plural) that the raw clocks put out of order", [],
      [
        ("sequence", .right), ("transaction", .left), ("node", .right), ("raw clock", .left),
        ("corrected", .left), ("bound", .right),
      ],
      affected.map { payment in
        [
          .number(payment.sequence.rawValue), .text(payment.id),
          .number(payment.stamp.node.rawValue),
          .time(payment.stamp.reading.rawNanoseconds),
          .time(payment.stamp.correctedNanoseconds),
          .bound(payment.stamp.reading.boundNanoseconds),
        ]
      })
  }

  private var timeSection: ReportSection {
    let rows = nodes.flatMap { node in node.buckets.map { (node.node, $0) } }
    return ReportSection(
      "Over time", [],
      [
        ("from", .left), ("node", .right), ("stamps", .right), ("offset median", .right),
        ("spread", .right), ("bound max", .right), ("epochs", .left), ("status", .left),
      ],
      rows.sorted { ($0.1.start, $0.0) < ($1.1.start, $1.0) }.map { node, bucket in
        [
          .time(bucket.start, decimals: 3), .number(node.rawValue),
          .count(bucket.count),
          .duration(bucket.offset.median, isSigned: true),
          .duration(bucket.offset.max &- bucket.offset.min),
          .bound(bucket.bound.max),
          bucket.epochs.count == 1
            ? "\(bucket.epochs.lowerBound)"
            : "\(bucket.epochs.lowerBound)–\(bucket.epochs.upperBound)",
          .text(bucket.statuses.map(\.name).joined(separator: ", ")),
        ]
      })
  }
}

extension SyncEvent.Kind {
  fileprivate var text: String {
    switch self {
    case .state: "clock state"
    case .step(let nanoseconds):
      "system clock set by \(ReportText.duration(nanoseconds, signed: true))"
    case .correction(let nanoseconds):
      "corrected time stepped by \(ReportText.duration(nanoseconds, signed: true))"
    case .jump(let nanoseconds):
      "offset changed by \(ReportText.duration(nanoseconds, signed: true)), by either clock"
    case .pause: "disrupted: a pause or a step"
    }
  }
}

extension CausalityReport {
  fileprivate var section: ReportSection {
    func range(_ interval: CausalInterval) -> String {
      guard let range = interval.range else {
        if let high = interval.high { return "≤ " + ReportText.bound(high, signed: true) }
        if let low = interval.low {
          return "≥ " + ReportText.bound(low, signed: true, isLower: true)
        }
        return "–"
      }
      return ReportText.bound(range.lowerBound, signed: true, isLower: true) + " … "
        + ReportText.bound(range.upperBound, signed: true)
    }
    return ReportSection(
      "Clock differences according to the order of messages", sentences,
      [
        ("nodes", .left), ("messages", .right), ("back", .right), ("raw clocks apart", .right),
        ("corrected apart", .right), ("raw out of order", .right), ("corrected", .right),
        ("impossible", .right),
      ],
      pairs.map { pair in
        [
          "\(pair.first.rawValue) → \(pair.second.rawValue)",
          .count(pair.messageCounts.there),
          .count(pair.messageCounts.back),
          .text(range(pair.raw) + (pair.isRawSteady ? "" : " moved")),
          .text(range(pair.corrected)),
          .count(pair.rawCount), .count(pair.correctedCount),
          .count(pair.impossibleCount),
        ]
      })
  }

  private var sentences: [String] {
    var lines = [
      journals.isEmpty
        ? "No journal was read: the arrival times of batches at the followers are unknown."
        : "Derived from the journals of \(ReportText.count(journals.count, "node")): a "
          + "message is always sent before it is received. Each difference is the second "
          + "clock minus the first, and is assumed to be constant within each interval."
    ]
    for node in rawOutliers {
      lines.append(
        "Node \(node.rawValue)'s system clock is the outlier: it certainly differed from all "
          + "others, and the others may agree."
      )
    }
    for message in impossible {
      let what =
        message.kind == .sequenced
        ? "sent an event of batch \(message.index.rawValue)"
        : "closed batch \(message.index.rawValue)"
      lines.append(
        "Node \(message.sender.rawValue) \(what) no earlier than "
          + "\(TimeText.text(nanoseconds: message.sentEarliest)), node "
          + "\(message.receiver.rawValue) received it no later than "
          + "\(TimeText.text(nanoseconds: message.receivedLatest)): one of the two clocks was "
          + "outside its bound.")
    }
    for node in suspects {
      lines.append("Node \(node.rawValue) takes part in all of these messages.")
    }
    if earlyCommitCount > 0 {
      lines.append(
        "Of \(ReportText.grouped(commitCount)) batches, "
          + "\(ReportText.grouped(earlyCommitCount)) have a commit time on the leader that is "
          + "earlier than their arrival times on a majority.")
    }
    return lines
  }
}

extension ToleranceReport {
  /// A share in percent with two decimals, rounded down, so that 100 % means all.
  private func percent(_ count: Int) -> String {
    guard paymentCount > 0 else { return "–" }
    return ReportText.decimal(count * 10_000 / paymentCount, decimals: 2) + " %"
  }

  fileprivate func section(_ subject: SkewSubject) -> ReportSection {
    ReportSection(
      "Tolerance \(tolerance.name) (\(ReportText.duration(tolerance.nanoseconds)))",
      [
        "\(ReportText.grouped(coveredCount)) of "
          + "\(ReportText.count(paymentCount, subject.rawValue)) (\(percent(coveredCount))) "
          + "certainly within the tolerance by their timestamps, "
          + "\(ReportText.grouped(tightenedCount)) (\(percent(tightenedCount))) in retrospect."
      ],
      [
        ("from", .left), ("to", .left), ("node", .right), ("why", .left),
        (subject.plural, .right), ("sequences", .left), ("bound max", .right),
      ],
      violations.map { violation in
        [
          .time(violation.start, decimals: 3),
          .time(violation.end, decimals: 3),
          .number(violation.node.rawValue), .text(violation.reason.rawValue),
          .count(violation.count),
          "\(violation.sequences.lowerBound)–\(violation.sequences.upperBound)",
          .bound(violation.boundMax),
        ]
      }, isLong: true)
  }
}

extension WhatIfReport {
  /// For example `node 2 off by +250.000 ms`.
  var clocksText: String {
    skews.map { skew in
      "node \(skew.node.rawValue) off by \(ReportText.duration(skew.offset, signed: true))"
        + (skew.drift == 0 ? "" : " plus drift") + (skew.jitter == 0 ? "" : " plus jitter")
    }.joined(separator: " and ")
  }

  var sentence: String {
    skews.map { skew in
      "node \(skew.node.rawValue) \(ReportText.duration(skew.offset, signed: true)), drift "
        + "\(ReportText.decimal(skew.drift, decimals: 3)) ppm, jitter "
        + "\(ReportText.duration(skew.jitter))"
    }.joined(separator: "; ")
  }

  fileprivate func section(_ subject: SkewSubject) -> ReportSection {
    ReportSection(
      "What if the clocks had been wrong, and nothing had corrected them", [sentence + "."],
      [
        ("share of it", .right), ("pairs out of order", .right),
        ("\(subject.plural) affected", .right),
        ("farthest moved", .right), ("most behind", .right),
      ],
      doses.map { dose in
        [
          .decimal(Int128(dose.permille), decimals: 3),
          .count(dose.disorder.invertedPairCount),
          .count(dose.disorder.affectedCount),
          .text(ReportText.count(dose.disorder.displacementMax, "place")),
          .duration(dose.disorder.regressionMax),
        ]
      })
  }
}

extension OrderEffects {
  fileprivate var section: ReportSection {
    ReportSection(
      "In order of \(order.rawValue) time"
        + (stoppedAfter.map { ", up to event \($0.rawValue)" } ?? ""),
      [
        "\(ReportText.count(movedCount, "payment")) would have another position, "
          + "\(ReportText.grouped(acceptanceCount)) would change between accepted and rejected, "
          + "after \(ReportText.grouped(balanceCount)) an account would have had another balance; "
          + "\(ReportText.count(finalBalanceCount, "account")) would end with another balance."
      ],
      [
        ("sequence", .right), ("transaction", .left), ("in the log", .left),
        ("in that order", .left), ("sender then", .right), ("in that order", .right),
        ("receiver then", .right), ("in that order", .right),
      ],
      affected.map { payment in
        func money(_ minorUnits: Int128) -> ReportCell {
          let amount = Amount.text(minorUnits: minorUnits, currency: payment.currency)
          return "\(amount) \(payment.currency.code)"
        }
        return [
          .number(payment.sequence.rawValue), .text(payment.id),
          .text(payment.outcomes.log.name), .text(payment.outcomes.other.name),
          money(payment.senderBalances.log),
          money(payment.senderBalances.other), money(payment.receiverBalances.log),
          money(payment.receiverBalances.other),
        ]
      })
  }
}
