import Bytes
import HybridTime
import Ledger

/// A period in which a node left no trace: it was stopped, paused or cut off.
struct Outage: Sendable {
  /// By default a node logs a clock report at least every 10 seconds.
  static let silenceNanosecondsMin: Int64 = 25_000_000_000
  /// A node's journal follows the log closely, but its last second may not be on disk.
  private static let journalLagNanosecondsMax: Int64 = 3_000_000_000
  /// The maximum number of outages of a node that are taken from its timestamps, and from its
  /// journal.
  static let countMax: Int = 200

  let node: NodeID
  /// Corrected time, in nanoseconds since 1970.
  let times: ClosedRange<Int64>

  /// Returns the long gaps between the timestamps of each node, and the restarts in its journal.
  /// `isWhole` says whether the journals were read to their ends.
  static func all(
    _ clocks: [NodeClock], _ journals: [NodeJournal], _ steps: [EraStep], isWhole: Bool
  ) -> [Outage] {
    let end: Int64 = clocks.compactMap { $0.shown.last?.sample.time(after: steps) }.max() ?? 0
    return clocks.flatMap { clock -> [Outage] in
      let journal: NodeJournal? = journals.first { $0.node == clock.node }
      // Until a clock is synchronized, its corrected time may be far off.
      let anchors = (journal?.anchors ?? []).lazy
        .filter { $0.moment.isComparable || !clock.isComparable }
      var gaps: [ClosedRange<Int64>] = []
      var previous: ClockAnchor?
      let discredited = Set(clock.shown.lazy.filter(\.sample.isDiscredited).map(\.sample.epoch))
      for next in anchors {
        defer { previous = next }
        guard next.process != previous?.process ?? 0, gaps.count < countMax else { continue }
        // A node that was killed may have timestamps in the log after the end of its journal.
        let epoch: UInt32 = journal?.processes[next.process].first?.epoch ?? 0
        let stamp: SkewSample? = clock.shown.last { $0.sample.epoch < epoch }?.sample
        // Discredited timestamps do not show when the node was down, or for how long.
        guard stamp?.isDiscredited != true, !discredited.contains(next.moment.epoch) else {
          continue
        }
        if let start = [stamp?.corrected, previous?.moment.corrected].compactMap(\.self).max() {
          gaps.append(min(start, next.moment.corrected)...next.moment.corrected)
        }
      }
      let journalEnd: Int64? = isWhole ? anchors.last?.moment.corrected : nil
      let last: Int64 = max(clock.shown.last?.sample.time(after: steps) ?? end, journalEnd ?? .min)
      if last < end &- (journalEnd == nil ? silenceNanosecondsMin : journalLagNanosecondsMax) {
        gaps.append(last...max(last, end))
      }
      gaps += clock.silences.filter { !gaps.contains(where: $0.overlaps) }
      gaps.removeAll { gap in steps.contains { $0.mayHaveJumped(during: gap) } }
      return gaps.map { Outage(node: clock.node, times: $0) }
    }
  }
}

extension EraStep {
  /// Returns whether a gap in a node's times may be the jump that this step has undone: it begins
  /// before the step, and ends at a time that only the wrong clocks can have shown.
  fileprivate func mayHaveJumped(during gap: ClosedRange<Int64>) -> Bool {
    gap.contains(time) && gap.upperBound.minus(gap.lowerBound) >= nanoseconds
      && gap.upperBound <= time.plus(nanoseconds).plus(Outage.silenceNanosecondsMin)
  }
}
