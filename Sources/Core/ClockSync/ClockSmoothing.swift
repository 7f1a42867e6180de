/// Computes past values of true time on a node's monotonic clock, from the responses of time
/// sources before and after.
///
/// A running clock uses only past responses. Later analysis can compute two ``ClockFit``s for any
/// time: one from the responses up to it and one, with time reversed, from the responses after it.
/// True time lies in both intervals. In a gap between responses the intersection is narrow at both
/// ends and widest in the middle, while the node's own bound grew until the end of the gap. The
/// assumptions are those of ``ClockFit``. Several sources are intersected as in ``ClockEnsemble``.
package struct ClockSmoothing: Sendable {
  /// Guaranteed interval of true time − monotonic clock, nanoseconds.
  package struct Interval: Hashable, Sendable {
    /// Lower end.
    package let low: Int64
    /// Upper end. Invariant: not below `low`.
    package let high: Int64
  }

  /// Maximum number of responses in one fit.
  private static let pointCountMax = 64

  private struct Source {
    let source: ClockSource
    /// Monotonic times of the responses, ascending.
    let times: [Int64]
    /// Fits of the responses up to each response, and from each response on.
    let before: [ClockFit]
    let after: [ClockFit]

    init(_ source: ClockSource, _ points: [ClockPoint], _ limits: ClockFit.Limits) {
      self.source = source
      times = points.map(\.monotonic)
      before = points.indices.map {
        ClockFit(points[max(0, $0 + 1 - ClockSmoothing.pointCountMax)...$0], limits)
      }
      let mirrored = points.reversed().map { point in
        var point = point
        point.monotonic = 0 &- point.monotonic
        return point
      }
      after = mirrored.indices.map {
        ClockFit(mirrored[max(0, $0 + 1 - ClockSmoothing.pointCountMax)...$0], limits)
      }.reversed()
    }

    /// `nil` if the fits before and after contradict each other.
    func interval(atMonotonic now: Int64) -> Interval? {
      var (low, high) = (Int64.min, Int64.max)
      let position = countUp(to: now)
      func confine(_ estimate: ClockEstimate) {
        low = max(low, estimate.offsetNanoseconds - estimate.errorNanoseconds)
        high = min(high, estimate.offsetNanoseconds + estimate.errorNanoseconds)
      }
      if position > 0 { confine(before[position - 1].estimate(atMonotonic: now)) }
      if position < after.count { confine(after[position].estimate(atMonotonic: 0 &- now)) }
      return low <= high ? Interval(low: low, high: high) : nil
    }

    /// Number of responses up to and including `now`.
    private func countUp(to now: Int64) -> Int {
      var (low, high) = (0, times.count)
      while low < high {
        let middle = (low + high) / 2
        if times[middle] <= now { low = middle + 1 } else { high = middle }
      }
      return low
    }
  }

  private let sources: [Source]

  /// Number of responses used.
  package var pointCount: Int { sources.reduce(0) { $0 + $1.times.count } }

  /// Takes the responses of each source during one run of one monotonic clock, ascending in time:
  /// true time − that clock, with guaranteed errors. `rateMax` and `wander` are as in
  /// ``ClockFit/Limits``, parts per billion.
  package init(
    _ points: [ClockSource: [ClockPoint]], rateMax: Int64 = 500_000, wander: Int64 = 15_000
  ) {
    let limits = ClockFit.Limits(rateMax: rateMax, wander: wander)
    sources = points.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map {
      Source($0.key, $0.value, limits)
    }
  }

  /// Interval of true time at a monotonic time; `nil` if no majority of the sources agrees.
  package func interval(atMonotonic now: Int64) -> Interval? {
    let candidates = sources.compactMap { source in
      source.interval(atMonotonic: now).map { (source.source, $0) }
    }
    // A source that contradicts itself does not vote but still counts toward the total.
    guard candidates.count * 2 > sources.count else { return nil }
    guard candidates.count > 1 else { return candidates.first?.1 }
    let outcome = ClockEnsemble.intersect(
      candidates.map { source, interval in
        // Rounded up, because an interval of odd width has no integer middle.
        let error = (interval.high - interval.low + 1) / 2
        return ClockCandidate(
          source: source, offsetNanoseconds: interval.low + error, errorNanoseconds: error)
      })
    guard let agreement = outcome.agreement, agreement.chosen.count * 2 > sources.count else {
      return nil
    }
    return Interval(
      low: agreement.offsetNanoseconds - agreement.boundNanoseconds,
      high: agreement.offsetNanoseconds + agreement.boundNanoseconds)
  }
}
