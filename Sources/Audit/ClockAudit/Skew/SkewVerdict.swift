import Audit
package import Bytes
package import HybridTime
import Ledger
import PlainText

/// A clock that was provably wrong, or two clocks of which at least one was.
package struct WrongClock: Hashable, Sendable {
  /// The kind of proof.
  package enum Reason: String, Hashable, Sendable {
    /// The system clock differed from corrected time by more than the stamp's bound.
    case systemClock = "system_clock"
    /// By cause and effect, the system clock certainly differed from that of every other node,
    /// while the others may agree.
    case systemClockOutlier = "system_clock_outlier"
    /// By time and bounds, messages were received before they were sent.
    case messages = "messages"
    /// Answers of time servers in the node's journal contradict its bound.
    case measurements = "measurements"

    /// Whether the bound of stamps is contradicted. A wrong system clock does not contradict it,
    /// because the stamps are corrected.
    package var contradictsBound: Bool {
      switch self {
      case .systemClock, .systemClockOutlier: false
      case .messages, .measurements: true
      }
    }
  }

  /// The node, or two nodes of which at least one is wrong.
  package let nodes: [NodeID]
  /// The kind of proof.
  package let reason: Reason
  /// Minimum size of the error, nanoseconds. For a system clock: its difference from ``reference``
  /// or from the other nodes. Otherwise: the excess over the bound.
  package let leastNanoseconds: Int64
  /// The time that a system clock was compared with, or true time for time servers' answers; nil
  /// for the other reasons.
  package let reference: ClockReference?
}

/// The result of a skew report: which clocks were wrong, by how much, and how many payments are
/// affected.
package struct SkewVerdict: Hashable, Sendable {
  /// The clocks that were provably wrong.
  package let clocks: [WrongClock]
  /// Number of nodes with at least one stamp that proves something about time.
  package let checkedNodeCount: Int
  /// Nodes without such a stamp.
  package let uncheckedNodes: [NodeID]
  /// Number of journals that were read.
  package let journalCount: Int
  /// Number of answers of time servers in them.
  package let answerCount: Int
  /// The unreadable parts of the journals, one sentence each.
  package let unreadJournals: [String]
  /// What the clocks of outside witnesses show, and which checkpoints were of no use.
  let witnessSentences: [String]
  /// Whether a stamp is certainly later than a cosignature that covers it.
  let isAfterCosignature: Bool
  /// Whether the order of the log, or a step of its time, contradicts a timestamp.
  let isAgainstLog: Bool
  /// What the steps and the order of the log say against timestamps.
  let logSentences: [String]
  /// Whether the log ends before the period does, or begins after it.
  let missesPeriod: Bool
  /// See ``OrderEffects/stoppedAfter``.
  let effectsStoppedAfter: EventSequence?
  /// Number of batches that were committed by the leader's clock before a majority had them by
  /// their own clocks.
  package let earlyCommitCount: UInt64
  /// Number of pairs of payments that time and messages order differently.
  package let contradictedPairCount: UInt64
  /// Number of payments in the log.
  package let paymentCount: Int
  /// What the sentences call the counted events.
  let subject: SkewSubject
  /// See ``SkewReport/countText``.
  let countText: String
  /// Number of payments that the system clocks put in another order than the log's.
  package let affectedCount: Int
  /// Number of payments that corrected time puts in another order than the log's.
  let correctedAffectedCount: Int
  /// Number of payments stamped by a node whose bound is or may be contradicted.
  package let contradictedPaymentCount: Int
  /// Number of payments that are not certainly within the tolerance; nil if none was given.
  package let outOfToleranceCount: Int?
  /// Whether the payments are within the tolerance, as a sentence; nil if none was given or the log
  /// has no payment.
  let toleranceAnswer: String?

  /// Whether the bound of any stamp is contradicted by messages, commits, a journal or a witness.
  package var isContradicted: Bool {
    clocks.contains(where: \.reason.contradictsBound) || earlyCommitCount > 0
      || contradictedPairCount > 0 || isAfterCosignature || isAgainstLog
  }

  /// The condition of `--fail-on violation`: a contradicted bound, or a payment that is not
  /// certainly within a given tolerance. A wrong system clock is not a violation, because the
  /// stamps correct it.
  package var isViolation: Bool { isContradicted || outOfToleranceCount ?? 0 > 0 }
}

extension SkewReport {
  /// The result of the report.
  package var verdict: SkewVerdict {
    let contradicted = contradictedByMessages + contradictedByAnswers
    let suspects = Set(
      contradicted.flatMap(\.nodes) + witnesses.flatMap(\.lateNodes)
        + contradictions.compactMap(\.node))
    let clocks = systemClocks(besides: suspects) + contradicted
    // The nodes agree with each other, so then no stamp's bound proves anything about true time.
    let isLate: Bool = witnesses.contains { $0.lateCount > 0 }
    let suspectCount: Int = self.clocks.reduce(0) {
      $0 + (suspects.contains($1.node) ? $1.paymentCount : 0)
    }
    return SkewVerdict(
      clocks: clocks,
      checkedNodeCount: self.clocks.count(where: \.isComparable),
      uncheckedNodes: self.clocks.filter { !$0.isComparable }.map(\.node),
      journalCount: causality.journals.count, answerCount: answerCount,
      unreadJournals: unreadJournals,
      witnessSentences: witnesses.map {
        period == nil ? $0.sentence : "In the period, " + $0.sentence.withFirstInLowerCase
      }
        + unusedCheckpoints.map { "Not checked: \($0) has no witness's cosignature of this log." },
      isAfterCosignature: isLate, isAgainstLog: discreditedCount > 0 || !contradictions.isEmpty,
      logSentences: steps.map(\.sentence) + contradictions.sentences, missesPeriod: !coversPeriod,
      effectsStoppedAfter: effects?.stoppedAfter,
      earlyCommitCount: causality.earlyCommitCount,
      contradictedPairCount: allPairs.contradicted,
      paymentCount: paymentCount, subject: subject, countText: countText,
      affectedCount: rawAgainstLog.affectedCount,
      correctedAffectedCount: correctedAgainstLog.affectedCount,
      contradictedPaymentCount: max(suspectCount, discreditedCount),
      outOfToleranceCount: tolerance.map {
        max($0.paymentCount - (isLate ? 0 : $0.coveredCount), suspectCount, discreditedCount)
      },
      toleranceAnswer: tolerance?.answer(subject))
  }

  /// Wrong system clocks, without the suspects: if a bound is or may be contradicted, the
  /// correction within it proves nothing about the system clock.
  private func systemClocks(besides suspects: Set<NodeID>) -> [WrongClock] {
    let wrong = wrongSystemClocks.filter { !suspects.contains($0.nodes[0]) }
    return wrong + outliers(besides: Set(wrong.flatMap(\.nodes)))
  }

  private var wrongSystemClocks: [WrongClock] {
    clocks.compactMap { clock in
      let error = clock.systemClockError
      guard error.excess > 0 else { return nil }
      return WrongClock(
        nodes: [clock.node], reason: .systemClock, leastNanoseconds: error.excess,
        reference: ClockReference(rawValue: error.reference))
    }
  }

  /// Clocks that differ from all others, except the nodes in `known`.
  private func outliers(besides known: Set<NodeID>) -> [WrongClock] {
    causality.rawOutliers.compactMap { node in
      guard !known.contains(node) else { return nil }
      let distances = causality.pairs.compactMap { pair -> Int64? in
        guard pair.first == node || pair.second == node, pair.isRawSteady,
          let range = pair.raw.range, !range.contains(0)
        else { return nil }
        return range.lowerBound > 0 ? range.lowerBound : 0 &- max(range.upperBound, -.max)
      }
      guard let least = distances.min() else { return nil }
      return WrongClock(
        nodes: [node], reason: .systemClockOutlier, leastNanoseconds: least, reference: nil)
    }
  }

  private var contradictedByMessages: [WrongClock] {
    let wrong = causality.pairs.filter { $0.impossibleCount > 0 }
    guard !wrong.isEmpty else { return [] }
    if causality.suspects.count == 1 {
      let most = wrong.map(\.impossibleMax).max() ?? 0
      return [
        WrongClock(
          nodes: causality.suspects, reason: .messages, leastNanoseconds: most, reference: nil)
      ]
    }
    return wrong.map {
      WrongClock(
        nodes: [$0.first, $0.second], reason: .messages, leastNanoseconds: $0.impossibleMax,
        reference: nil)
    }
  }

  private var contradictedByAnswers: [WrongClock] {
    contradictedAnswers.map { node, beyond in
      WrongClock(
        nodes: [node], reason: .measurements, leastNanoseconds: beyond, reference: .external)
    }
  }
}

// MARK: - Text

extension SkewReport {
  /// How many events the report orders, such as `90 operations`.
  var countText: String {
    (subject == .payment ? outcomes?.paymentText : nil)
      ?? ReportText.count(paymentCount, subject.rawValue)
  }
}

extension LedgerCounts {
  /// The number of payments and their outcomes: `90 payments (88 applied, 2 rejected)`. Only the
  /// applied ones are in the ledger.
  var paymentText: String {
    let all = ReportText.count(applied + duplicates + rejected, "payment")
    guard duplicates + rejected > 0 else { return all }
    let parts = [(applied, "applied"), (duplicates, "repeated"), (rejected, "rejected")]
      .filter { $0.0 > 0 }.map { "\(ReportText.grouped($0.0)) \($0.1)" }
    return "\(all) (\(parts.joined(separator: ", ")))"
  }
}

extension WrongClock {
  /// The error and its proof, as a sentence.
  var sentence: String {
    let least = ReportText.duration(leastNanoseconds)
    let names = nodes.map { String($0.rawValue) }
    switch reason {
    case .systemClock:
      let other = reference == .external ? "true time" : "cluster time"
      return
        "Node \(names[0])'s system clock was wrong by at least \(least) against \(other), "
        + "according to its timestamps, which are corrected for that error."
    case .systemClockOutlier:
      return
        "Node \(names[0])'s system clock differed by at least \(least) from the other "
        + "nodes' clocks, according to the order of their messages."
    case .messages:
      if names.count == 1 {
        return
          "Node \(names[0])'s bound is contradicted: the times of its messages exceed the bounds "
          + "by at least \(least)."
      }
      return
        "The bound of node \(names.joined(separator: " or of node ")) is contradicted: the times "
        + "of the messages between the two exceed their bounds by at least \(least)."
    case .measurements:
      return
        "Node \(names[0])'s bound is contradicted: the time servers' responses in its "
        + "journal exceed it by at least \(least)."
    }
  }
}

extension SkewVerdict {
  /// One line about the tolerance, if one was given, one about the clocks and one about the
  /// payments.
  package var lines: [String] {
    [toleranceLine].compactMap(\.self)
      + ["Clocks: \(clockSentence)", "\(subject.title): \(orderSentence)"]
  }

  var toleranceLine: String? {
    guard let toleranceAnswer else { return nil }
    let reason: String? =
      isAfterCosignature
      ? "a witness contradicts the bounds"
      : isContradicted
        ? "an error bound is contradicted"
        : missesPeriod ? "the log does not cover the period" : nil
    return reason.map { "The tolerance is not proven, because \($0)." } ?? toleranceAnswer
  }

  private var clockSentence: String {
    (clocks.map(\.sentence) + logSentences + boundSentences + witnessSentences + notChecked).joined(
      separator: " ")
  }

  static let noWrongClock: String = "No clock is shown to be wrong."

  /// What holds for all clocks together.
  var boundSentences: [String] {
    var parts: [String] = []
    if earlyCommitCount > 0 {
      parts.append(
        "\(ReportText.count(earlyCommitCount, "batch")) committed, by the leader's clock, "
          + "before a majority received them by their own clocks: an error bound is "
          + "contradicted.")
    } else if contradictedPairCount > 0, !clocks.contains(where: \.reason.contradictsBound) {
      parts.append("A bound is contradicted by the order of messages and \(subject.plural).")
    }
    if clocks.isEmpty, !isContradicted, !isNothingChecked, !missesPeriod {
      parts.append(Self.noWrongClock)
    }
    if !isContradicted, !isNothingChecked {
      parts.append("No timestamp's error bound is contradicted by what was checked.")
    }
    return parts
  }

  /// Whether neither a stamp nor a journal proves anything.
  var isNothingChecked: Bool {
    journalCount == 0 && clocks.isEmpty && !isContradicted && checkedNodeCount == 0
  }

  var notChecked: [String] {
    var parts: [String] = []
    if !uncheckedNodes.isEmpty {
      let names = uncheckedNodes.map { String($0.rawValue) }.joined(separator: ", ")
      parts.append(
        "Not checked: the clock\(uncheckedNodes.count == 1 ? "" : "s") of node \(names), "
          + "which wrote no synchronized timestamp.")
    }
    parts += unreadJournals.map { "Not checked: \($0)." }
    if let last = effectsStoppedAfter {
      parts.append(
        "Not checked: the effects of another order after event \(last.rawValue), for lack of "
          + "memory (--memory).")
    }
    if journalCount == 0 {
      parts.append("Not checked against the nodes' journals: none was read.")
    } else if answerCount == 0 {
      let why = unreadJournals.isEmpty ? "the journals have none" : "none was read"
      parts.append("Not checked against time servers' responses: \(why).")
    }
    return parts
  }

  var orderSentence: String {
    guard paymentCount > 0 else { return "The log contains none." }
    let all = countText
    var parts = [
      correctedAffectedCount == 0
        ? "Corrected time orders \(all) as the log does."
        : "By corrected time, \(ReportText.grouped(correctedAffectedCount)) of \(all) would be in "
          + "another order than in the log."
    ]
    parts.append(
      affectedCount == 0
        ? "The uncorrected system clocks order them as the log does."
        : "By the uncorrected system clocks, \(ReportText.grouped(affectedCount)) would be in "
          + "another order.")
    if contradictedPaymentCount > 0 {
      parts.append(
        "\(ReportText.grouped(contradictedPaymentCount)) timestamped by a node whose bound "
          + "is or may be contradicted.")
    }
    if contradictedPairCount > 0 {
      parts.append(
        "\(ReportText.count(contradictedPairCount, "pair")) certainly ordered differently by time "
          + "than by a message.")
    }
    return parts.joined(separator: " ")
  }
}

extension String {
  fileprivate var withFirstInLowerCase: String { prefix(1).lowercased() + dropFirst() }
}
