/// One measurement of a clock against the local monotonic clock.
package struct ClockPoint: Hashable, Sendable {
  /// Time of the measurement, monotonic nanoseconds.
  package var monotonic: Int64
  /// Clock − local monotonic clock, nanoseconds.
  package var offset: Int64
  /// Error bound of `offset`, ± nanoseconds. It is a guaranteed bound, not an estimate.
  package var error: Int64
  /// Round-trip time of the exchange, nanoseconds.
  package var delay: Int64
  /// Whether the point is an isolated spike. The regression ignores spikes (popcorn suppression).
  package var isSpike: Bool

  /// Creates a point from its fields.
  package init(monotonic: Int64, offset: Int64, error: Int64, delay: Int64, isSpike: Bool = false) {
    self.monotonic = monotonic
    self.offset = offset
    self.error = error
    self.delay = delay
    self.isSpike = isSpike
  }
}

/// The most likely line through a clock's points, by robust weighted least squares.
///
/// - The weight of a point falls as its delay exceeds the minimum delay, because the excess is
///   queueing. Points far from the line lose weight too (Tukey's biweight with a scale of 1.4826 ×
///   the median residual, three rounds).
/// - The rate has a prior of 0 ± 100 ppm, treated as a measurement. Without it, two noisy points
///   would determine the rate.
/// - If the residuals have fewer sign changes than chance allows (Wald–Wolfowitz runs test,
///   one-sided, 5 %), the clock's rate has changed. The oldest points are then dropped, as chrony
///   does.
///
/// The result is an estimate without a guarantee. ``ClockFit`` computes the guaranteed interval.
package struct ClockRegression: Hashable, Sendable {
  /// Clock − local monotonic clock at the newest point, nanoseconds, relative to the `offset` of
  /// that point.
  package private(set) var offset = 0.0
  /// Rate of the clock relative to the local monotonic clock, parts per billion; positive if it
  /// runs faster.
  package private(set) var rate = 0.0
  /// Weighted root mean square of the residuals, nanoseconds.
  package private(set) var deviation = 0.0
  /// Standard deviation of the rate, parts per billion.
  package private(set) var rateDeviation = 0.0
  /// Number of points used, counted from the newest.
  package private(set) var usedCount = 0

  private static let priorDeviation = 100_000.0
  private static let roundCount = 3
  private static let biweight = 4.685
  private static let runsCountMin = 8
  private static let floorNanoseconds = 500.0

  /// A point in the regression's units: seconds and nanoseconds relative to the newest point, with
  /// its standard deviation.
  private struct Entry {
    var x: Double
    var y: Double
    var sigma: Double
    var weight: Double
    var residual = 0.0
  }

  /// Fits a line through points in the order they were taken. Precondition: at least one point.
  package init(_ points: some RandomAccessCollection<ClockPoint>) {
    var entries = Self.entries(points)
    while true {
      fit(entries[...])
      for position in entries.indices {
        entries[position].residual = entries[position].y - offset - rate * entries[position].x
      }
      guard entries.count > Self.runsCountMin, Self.hasTooFewRuns(entries) else { break }
      entries.removeFirst(max(1, entries.count / 8))
    }
    usedCount = entries.count
  }

  private static func entries(_ points: some RandomAccessCollection<ClockPoint>) -> [Entry] {
    guard let newest = points.last else { preconditionFailure("a line needs a point") }
    let calm = points.filter { !$0.isSpike }
    let used = calm.isEmpty ? [newest] : calm
    let least = used.map(\.delay).min() ?? 0
    let excesses = used.map { Double($0.delay - least) / 2 }
    let floor = max(floorNanoseconds, excesses.sorted()[excesses.count / 2] / 4)
    return zip(used, excesses).map { point, excess in
      let sigma = floor + excess
      return Entry(
        x: Double(point.monotonic - newest.monotonic) * 1e-9,
        y: Double(point.offset - newest.offset), sigma: sigma, weight: 1 / (sigma * sigma))
    }
  }

  private mutating func fit(_ all: ArraySlice<Entry>) {
    var entries = all
    for round in 0...Self.roundCount {
      solve(entries)
      guard round < Self.roundCount, entries.count > 2 else { break }
      let misses = entries.map { abs($0.y - offset - rate * $0.x) / $0.sigma }
      let scale = max(1, 1.4826 * misses.sorted()[misses.count / 2])
      for (position, miss) in zip(entries.indices, misses) {
        let u = miss / (Self.biweight * scale)
        let robust = u < 1 ? (1 - u * u) * (1 - u * u) : 0
        entries[position].weight = robust / (entries[position].sigma * entries[position].sigma)
      }
    }
  }

  /// Weighted least squares with the prior on the rate.
  private mutating func solve(_ entries: ArraySlice<Entry>) {
    var (w, wx, wxx, wy, wxy) = (
      0.0, 0.0, 1 / (Self.priorDeviation * Self.priorDeviation), 0.0, 0.0
    )
    for entry in entries {
      w += entry.weight
      wx += entry.weight * entry.x
      wxx += entry.weight * entry.x * entry.x
      wy += entry.weight * entry.y
      wxy += entry.weight * entry.x * entry.y
    }
    let determinant = w * wxx - wx * wx
    rate = (w * wxy - wx * wy) / determinant
    offset = (wxx * wy - wx * wxy) / determinant
    var squares = 0.0
    for entry in entries {
      let miss = entry.y - offset - rate * entry.x
      squares += entry.weight * miss * miss
    }
    deviation = (squares / w).squareRoot()
    // The weights are estimates. Residuals larger than the weights predict increase the deviation.
    let excess = max(1, squares / Double(max(entries.count - 2, 1)))
    rateDeviation = (excess * w / determinant).squareRoot()
  }

  private static func hasTooFewRuns(_ entries: [Entry]) -> Bool {
    let signs = entries.map { $0.residual >= 0 }
    let runs = 1 + zip(signs, signs.dropFirst()).count { $0 != $1 }
    let above = Double(signs.count { $0 })
    let below = Double(signs.count) - above
    let mean = 2 * above * below / (above + below) + 1
    let variance = (mean - 1) * (mean - 2) / (above + below - 1)
    return variance > 0 && Double(runs) < mean - 1.645 * variance.squareRoot()
  }
}
