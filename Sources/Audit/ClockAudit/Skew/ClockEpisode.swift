import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import PlainText

/// A time during which a node's system clock was certainly fast, or certainly slow.
struct ClockEpisode: Sendable {
  /// What ordering by the wrong clock would have changed.
  struct Cost: Sendable {
    /// The number of operations with another result.
    var changedCount: Int = 0
    var money: [Currency: MoneyEffects] = [:]
    /// Whether all operations of the episode were compared.
    var isComplete: Bool = true
  }

  /// An episode ends if no timestamp proves the error for this long, in nanoseconds.
  private static let pauseNanosecondsMax: Int64 = 60_000_000_000

  let node: NodeID
  let isFast: Bool
  let reference: ClockReference
  /// The corrected times of the first and the last timestamp that prove the error.
  private(set) var times: ClosedRange<Int64>
  /// The smallest and the largest error that one of them proves, in nanoseconds.
  private(set) var errors: ClosedRange<Int64>
  /// The number of operations among them.
  private(set) var operationCount: Int
  /// Nil if the operations were not replayed.
  var cost: Cost?
  private var last: SkewSample

  /// Precondition: the timestamp proves an error.
  init(_ sample: SkewSample) {
    precondition(sample.provenError > 0, "the clock was wrong")
    node = NodeID(sample.node)
    isFast = sample.offset > 0
    reference = ClockReference(rawValue: sample.reference) ?? .cluster
    times = sample.corrected...sample.corrected
    errors = sample.provenError...sample.provenError
    operationCount = sample.isPayment ? 1 : 0
    last = sample
  }

  /// Takes the node's next synchronized timestamp. Returns false if the episode has ended.
  mutating func continues(with sample: SkewSample) -> Bool {
    let change: UInt64 = sample.offset.minus(last.offset).magnitude
    let explained: Int64 = sample.bound.plus(last.bound).plus(SyncLog.stepThreshold)
      .plus(Int64(clamping: sample.corrected.minus(last.corrected).magnitude / 1000))
    guard change <= explained.magnitude else { return false }
    guard sample.provenError > 0 else {
      // An error near the bound is proven only by some timestamps.
      let largest: Int64 = Int64(clamping: sample.offset.magnitude).plus(sample.bound)
      return largest >= errors.lowerBound
        && sample.corrected.minus(times.upperBound) <= Self.pauseNanosecondsMax
    }
    guard (sample.offset > 0) == isFast else { return false }
    times = times.hull(sample.corrected...sample.corrected)
    errors = errors.hull(sample.provenError...sample.provenError)
    if sample.isPayment { operationCount += 1 }
    last = sample
    return true
  }

  /// Whether its node made this timestamp during the episode.
  func contains(_ stamp: Stamp) -> Bool {
    stamp.node == node && times.contains(stamp.correctedNanoseconds)
  }

  /// The corrected times at which its operations may have changed places with others.
  var reach: ClosedRange<Int64> {
    times.widened(by: errors.upperBound.plus(last.bound).plus(last.bound))
  }

  /// The episode and its cost, in one line.
  var sentence: String { finding + costSentence }

  /// The episode without its cost. Scripts look for the words "wrong by at least", which earlier
  /// releases print for a wrong clock.
  var finding: String {
    let least: Int64 = errors.lowerBound
    let most: Int64 = errors.upperBound
    let worst: String =
      most - least > least / 10 ? ", and by \(ReportText.duration(most)) at its worst" : ""
    return "Node \(node.rawValue)'s system clock was \(isFast ? "fast" : "slow") from "
      + "\(ReportText.time(times.lowerBound)) to \(ReportText.time(times.upperBound)), "
      + "and was wrong by at least \(ReportText.duration(least)) against "
      + "\(reference == .external ? "true" : "cluster") time\(worst)."
  }

  private var costSentence: String {
    guard operationCount > 0 else { return " It received no operation then." }
    guard let cost else { return " Add --effects raw to see what it would have cost." }
    let limit: String = cost.isComplete ? "" : ", as far as --memory allowed a comparison"
    guard cost.changedCount > 0 else { return " Uncorrected, it would have cost nothing\(limit)." }
    return " Uncorrected, it would have changed the result of "
      + "\(ReportText.count(cost.changedCount, "operation"))\(limit)"
      + (cost.money.isEmpty ? "." : ": \(cost.money.text).")
  }
}

extension ClockEpisode: JSONObject {
  var json: JSONMembers {
    [
      "node": node, "from": TimeText.exact(times.lowerBound),
      "to": TimeText.exact(times.upperBound),
      "direction": isFast ? "fast" : "slow", "reference": reference.name,
      "wrong_by_at_least_ns": errors.lowerBound, "worst_at_least_ns": errors.upperBound,
      "operations": operationCount, "changed": cost?.changedCount, "amounts": cost?.money.json,
      "sentence": sentence,
    ]
  }
}

/// Finds the episodes of one node's clock.
struct EpisodeFinder: Sendable {
  /// Beyond this number, the episodes with the smallest errors are left out.
  private static let countMax: Int = 200

  private var ended: [ClockEpisode] = []
  private var open: ClockEpisode?

  var episodes: [ClockEpisode] { ended + (open.map { [$0] } ?? []) }

  /// Takes the node's next timestamp.
  mutating func take(_ sample: SkewSample) {
    guard sample.provesOrder, open?.continues(with: sample) != true else { return }
    ended += open.take().map { [$0] } ?? []
    if ended.count > Self.countMax,
      let least = ended.indices.min(by: {
        ended[$0].errors.upperBound < ended[$1].errors.upperBound
      })
    {
      ended.remove(at: least)
    }
    if sample.provenError > 0 { open = ClockEpisode(sample) }
  }
}
