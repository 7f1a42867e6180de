package import HybridTime

/// How the last estimate classified a source, and why.
package enum ClockVerdict: Hashable, Sendable {
  /// The source contributes to the corrected time.
  case selected
  /// A time source whose interval does not overlap the one that a majority agrees on. The distance
  /// is in nanoseconds.
  case falseticker(awayNanoseconds: Int64)
  /// A member whose clock does not overlap the interval of the cluster's median. The distance is in
  /// nanoseconds. The clock still counts in the median.
  case outlier(awayNanoseconds: Int64)
  /// No majority of the time sources' intervals overlaps. `largest` is the size of the largest
  /// overlapping group.
  case noMajority(largest: Int, of: Int)
  /// A correct time source that is farther from the other sources than their noise explains. It
  /// counts for the bound but not for the mean.
  case notCombined(awayNanoseconds: Int64)
  /// A usable source that is not needed, because time servers determine the time.
  case superseded
  /// Too few members respond to determine the cluster's median.
  case noQuorum(heard: Int, of: Int)
  /// The responding members' clocks are this far apart and none is in the middle, so it is unknown
  /// which one is right.
  case disputed(apartNanoseconds: Int64)
  /// The last response is this old.
  case stale(nanoseconds: Int64)
  /// No response since the start or the last disruption.
  case unheard
  /// The source asked not to be polled any more.
  case refused(KissCode)
  /// The estimate waits for the first responses of the other sources.
  case settling
}

/// A source's clock at the present time, as an interval of its offset to the local monotonic clock.
package struct ClockCandidate: Hashable, Sendable {
  /// The source of the clock.
  package var source: ClockSource
  /// Clock − local monotonic clock, nanoseconds.
  package var offsetNanoseconds: Int64
  /// Error bound of the offset, ± nanoseconds. Invariant: not negative.
  package var errorNanoseconds: Int64
  /// Rate of the clock relative to the local monotonic clock, parts per billion; positive if it
  /// runs faster.
  package var ratePartsPerBillion: Int64
  /// Error bound of the rate, ± parts per billion. Invariant: not negative.
  package var rateErrorPartsPerBillion: Int64
  /// Deviation of the samples from their fitted line, nanoseconds.
  package var jitterNanoseconds: Int64

  /// Creates a candidate from its fields.
  package init(
    source: ClockSource, offsetNanoseconds: Int64, errorNanoseconds: Int64,
    ratePartsPerBillion: Int64 = 0, rateErrorPartsPerBillion: Int64 = 0,
    jitterNanoseconds: Int64 = 0
  ) {
    self.source = source
    self.offsetNanoseconds = offsetNanoseconds
    self.errorNanoseconds = errorNanoseconds
    self.ratePartsPerBillion = ratePartsPerBillion
    self.rateErrorPartsPerBillion = rateErrorPartsPerBillion
    self.jitterNanoseconds = jitterNanoseconds
  }

  var low: Int64 { offsetNanoseconds - errorNanoseconds }
  var high: Int64 { offsetNanoseconds + errorNanoseconds }
  fileprivate var interval: ClockInterval { ClockInterval(low: low, high: high) }
  fileprivate var rates: ClockInterval {
    ClockInterval(
      low: ratePartsPerBillion - rateErrorPartsPerBillion,
      high: ratePartsPerBillion + rateErrorPartsPerBillion)
  }

  /// Distance between this interval and `low...high`, nanoseconds; 0 if they touch or overlap.
  func distance(fromLow low: Int64, high: Int64) -> Int64 {
    max(self.low - high, low - self.high, 0)
  }
}

/// Interval of an offset or a rate.
private struct ClockInterval {
  var low: Int64
  var high: Int64

  func reach(from value: Int64) -> Int64 { max(high - value, value - low, 0) }
}

/// The time that a set of sources agrees on.
package struct ClockAgreement: Hashable, Sendable {
  /// The kind of time: true time or cluster time.
  package var reference: ClockReference
  /// The agreed time − local monotonic clock, nanoseconds.
  package var offsetNanoseconds: Int64
  /// Error bound of the offset when the estimate was made, ± nanoseconds.
  package var boundNanoseconds: Int64
  /// Rate of the agreed time relative to the local monotonic clock, parts per billion; positive if
  /// it runs faster.
  package var ratePartsPerBillion: Int64 = 0
  /// Error bound of the rate, ± parts per billion. The error bound of the offset grows at this
  /// rate.
  package var rateErrorPartsPerBillion: Int64 = 0
  /// Distance between the two clocks between which the cluster's median lies, nanoseconds. 0 if the
  /// median is one member's clock.
  package var apartNanoseconds: Int64 = 0
  /// The sources that contribute, in order.
  package var chosen: [ClockSource]
}

/// Pure functions that combine the clocks of time servers and members into one time.
///
/// With time servers: the intersection of their intervals. Without: **the median of all members'
/// system clocks, including this node's own.** Every node computes it from the same set of clocks,
/// so all nodes get the same time. (The predecessor of this system averaged the *other* nodes'
/// clocks on each node. That was a different set on each node, so the clocks never converged.)
package enum ClockEnsemble {
  /// The agreed time, if any, and the verdict on each source.
  package struct Outcome: Hashable, Sendable {
    /// `nil` if the candidates do not agree.
    package var agreement: ClockAgreement?
    /// One verdict per candidate, in the candidates' order.
    package var verdicts: [ClockVerdict]
  }

  /// The cluster algorithm keeps at least this many sources (RFC 5905 §11.2.2, NMIN).
  private static let combinedCountMin = 3

  /// Computes the intersection that a majority of the time sources shares (Marzullo; RFC 5905
  /// §11.2.1).
  ///
  /// Let k be the largest number of intervals that share a point. [low, high] spans all points that
  /// k intervals share. If at most n − k sources are wrong, true time is such a point. Deviation
  /// from the RFC: midpoints may lie outside, because an interval is right or wrong as a whole.
  ///
  /// The agreed time is the mean of the survivors that ``combined(_:)`` keeps, weighted by 1/error
  /// (RFC 5905 §11.2.3) and clamped to [low, high]. The bound is the distance to the farther end.
  /// The rate is their weighted mean. Its error comes from the largest intersection of all
  /// survivors' rate intervals.
  package static func intersect(_ candidates: [ClockCandidate]) -> Outcome {
    let (shared, count) = largestIntersection(candidates.map(\.interval))
    guard count * 2 > candidates.count else {
      let verdict = ClockVerdict.noMajority(largest: count, of: candidates.count)
      return Outcome(agreement: nil, verdicts: candidates.map { _ in verdict })
    }
    let survivors = candidates.filter { $0.distance(fromLow: shared.low, high: shared.high) == 0 }
    let combined = combined(survivors)
    let mean = weightedMean(combined, from: shared.low, \.offsetNanoseconds, \.errorNanoseconds)
    let offset = min(max(mean, shared.low), shared.high)
    let rate = weightedMean(combined, from: 0, \.ratePartsPerBillion, \.rateErrorPartsPerBillion)
    let rates = largestIntersection(survivors.map(\.rates)).interval
    return Outcome(
      agreement: ClockAgreement(
        reference: .external, offsetNanoseconds: offset,
        boundNanoseconds: shared.reach(from: offset),
        ratePartsPerBillion: rate, rateErrorPartsPerBillion: rates.reach(from: rate),
        chosen: survivors.map(\.source).sorted()),
      verdicts: candidates.map { candidate in
        let away = candidate.distance(fromLow: shared.low, high: shared.high)
        if away > 0 { return .falseticker(awayNanoseconds: away) }
        return combined.contains { $0.source == candidate.source }
          ? .selected
          : .notCombined(
            awayNanoseconds: Int64(clamping: (candidate.offsetNanoseconds - offset).magnitude))
      })
  }

  /// The cluster algorithm (RFC 5905 §11.2.2). While more than three sources remain, it removes the
  /// one farthest from the other sources if that distance exceeds the smallest jitter among them.
  private static func combined(_ survivors: [ClockCandidate]) -> [ClockCandidate] {
    var left = survivors
    while left.count > combinedCountMin {
      let distances = left.map { one in
        left.reduce(0.0) { sum, other in
          let apart = Double(one.offsetNanoseconds - other.offsetNanoseconds)
          return sum + apart * apart
        } / Double(left.count - 1)
      }
      let noise = left.map { Double($0.jitterNanoseconds) }.min() ?? 0
      guard let position = distances.indices.max(by: { distances[$0] < distances[$1] }),
        distances[position] > noise * noise
      else { break }
      left.remove(at: position)
    }
    return left
  }

  /// The median of the members' clocks, with a bound for what is unknown about it.
  ///
  /// The median never falls when one clock rises. The median of the true clock values therefore
  /// lies between the median of the intervals' low ends and the median of their high ends. This
  /// range is never wider than the largest error, and a wrong clock far from the middle does not
  /// widen it. The median runs at the rate of the clock in the middle, which can be any clock
  /// during a long holdover. The rate's error therefore covers the rates of all clocks.
  ///
  /// A member whose clock is unknown may have any time, so the median then lies between two known
  /// clocks. The same holds for an even number of members. The result is then the earlier clock,
  /// with a bound that reaches the later one: when more becomes known, hybrid time can move forward
  /// but not back.
  ///
  /// `memberCount` is the size of the configured cluster: the median of a minority is not the
  /// cluster's. The first `heardCount` candidates respond now; the remaining ones are extrapolated
  /// from earlier responses.
  package static func median(
    _ candidates: [ClockCandidate], memberCount: Int, heardCount: Int? = nil
  ) -> Outcome {
    let heard = heardCount ?? candidates.count
    guard memberCount > 1, heard * 2 > memberCount else {
      let verdict = ClockVerdict.noQuorum(heard: heard, of: memberCount)
      return Outcome(agreement: nil, verdicts: candidates.map { _ in verdict })
    }
    // Positions of the median if all unknown clocks are early, and if all are late.
    let lower = (memberCount - 1) / 2 - (memberCount - candidates.count)
    let upper = memberCount / 2
    let offsets = candidates.map(\.offsetNanoseconds).sorted()
    let offset = offsets[lower]
    let low = candidates.map(\.low).sorted()[lower]
    let high = candidates.map(\.high).sorted()[upper]
    let near = candidates.filter { $0.distance(fromLow: low, high: high) == 0 }
    let rate = median(of: (near.isEmpty ? candidates : near).map(\.ratePartsPerBillion))
    return Outcome(
      agreement: ClockAgreement(
        reference: .cluster, offsetNanoseconds: offset,
        boundNanoseconds: max(high - offset, offset - low), ratePartsPerBillion: rate,
        rateErrorPartsPerBillion: candidates.map { $0.rates.reach(from: rate) }.max() ?? 0,
        apartNanoseconds: offsets[upper] - offset,
        chosen: candidates.map(\.source).sorted()),
      verdicts: candidates.map {
        let away = $0.distance(fromLow: low, high: high)
        return away == 0 ? .selected : .outlier(awayNanoseconds: away)
      })
  }

  /// The median; for an even number of values, the mean of the two middle ones. Precondition: not
  /// empty.
  static func median(of values: [Int64]) -> Int64 {
    let sorted = values.sorted()
    let upper = sorted[sorted.count / 2]
    let lower = sorted[(sorted.count - 1) / 2]
    return lower + (upper - lower) / 2
  }

  /// The smallest interval that contains all points shared by the largest number of intervals, and
  /// that number.
  private static func largestIntersection(
    _ intervals: [ClockInterval]
  ) -> (interval: ClockInterval, count: Int) {
    let lows = intervals.map(\.low).sorted()
    let highs = intervals.map(\.high).sorted()
    var best = (interval: ClockInterval(low: .min, high: .max), count: 0)
    var ended = 0
    for (index, low) in lows.enumerated() {
      // Skip intervals that end before this one begins. An end that equals this start still
      // overlaps.
      while ended < highs.count, highs[ended] < low { ended += 1 }
      let open = index + 1 - ended
      // The next end closes the region: no interval ends before it.
      if open > best.count {
        best = (ClockInterval(low: low, high: highs[ended]), open)
      } else if open == best.count {
        best.interval.high = highs[ended]
      }
    }
    return best
  }

  /// The mean of a value weighted by 1/error, computed relative to `origin` in integers.
  private static func weightedMean(
    _ survivors: [ClockCandidate], from origin: Int64,
    _ value: KeyPath<ClockCandidate, Int64>, _ error: KeyPath<ClockCandidate, Int64>
  ) -> Int64 {
    let widest = Int128(survivors.map { $0[keyPath: error] }.max() ?? 0) + 1
    var weights: Int128 = 0
    var sum: Int128 = 0
    for survivor in survivors {
      let weight = widest * 1024 / (Int128(survivor[keyPath: error]) + 1)
      weights += weight
      sum += weight * Int128(survivor[keyPath: value] - origin)
    }
    return weights == 0 ? origin : origin + Int64(clamping: sum / weights)
  }
}
