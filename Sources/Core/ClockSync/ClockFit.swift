/// Origin for points in seconds and nanoseconds, so that the values are small enough for a Double.
private struct ClockPointOrigin {
  let monotonic: Int64
  let offset: Int64

  func position(_ point: ClockPoint) -> (x: Double, low: Double, high: Double) {
    let y = Double(point.offset - offset)
    let error = Double(point.error)
    return (Double(point.monotonic - monotonic) * 1e-9, y - error, y + error)
  }
}

/// The upper hull (`sign` 1) or the lower hull (−1) of points that are added from right to left. It
/// finds the hull point to which a point on the left has the steepest slope, times `sign` (Andrew's
/// monotone chain, 1979).
struct SlopeHull {
  private let sign: Double
  /// From right to left; y is multiplied by `sign`.
  private var vertices: [(x: Double, y: Double)] = []

  init(sign: Double) { self.sign = sign }

  /// Adds a point to the left of all others. A point with the same x as the last one is ignored.
  mutating func append(x: Double, y: Double) {
    let point = (x: x, y: y * sign)
    if let last = vertices.last, last.x <= x { return }
    while vertices.count >= 2,
      Self.slope(point, vertices[vertices.count - 2])
        >= Self.slope(point, vertices[vertices.count - 1])
    {
      vertices.removeLast()
    }
    vertices.append(point)
  }

  /// The largest slope (`sign` 1) or the smallest slope (−1) from a point to the hull points on its
  /// right; `nil` if there are none. Precondition: the point is to the left of all hull points, or
  /// has the x of the last one.
  func steepest(fromX x: Double, y: Double) -> Double? {
    let point = (x: x, y: y * sign)
    var best: Double?
    for vertex in vertices.reversed() where vertex.x > x {
      let slope = Self.slope(point, vertex)
      if let best, slope <= best { break }
      best = slope
    }
    return best.map { $0 * sign }
  }

  private static func slope(_ left: (x: Double, y: Double), _ right: (x: Double, y: Double))
    -> Double
  {
    (right.y - left.y) / (right.x - left.x)
  }
}

/// A clock as a line over the local monotonic clock: the most likely line and a guaranteed
/// interval.
///
/// The interval depends on two assumptions only:
/// 1. each point's clock was within its ± error;
/// 2. the rate difference between the two clocks is at most ``Limits/rateMax``, and it changes by
///    at most ``Limits/wander`` over the period of the points and the extrapolation.
///
/// By assumption 1, any two points bound the mean rate between them. By assumption 2, the rate at
/// any time is within `wander` of that mean, so it lies in the intersection over all pairs. From
/// each point a cone of these rates extends to any later time. The true offset lies in all cones.
package struct ClockFit: Hashable, Sendable {
  /// Possible rates, parts per billion.
  package struct Limits: Hashable, Sendable {
    /// Maximum rate difference between the two clocks.
    package var rateMax: Int64
    /// Maximum change of that difference between any two times that the fit covers.
    package var wander: Int64

    /// Creates limits from their fields.
    package init(rateMax: Int64, wander: Int64) {
      self.rateMax = rateMax
      self.wander = wander
    }
  }

  /// Time of the newest point, monotonic nanoseconds.
  package private(set) var monotonic: Int64
  /// Round-trip time of the newest point, nanoseconds.
  package private(set) var delay: Int64
  /// The most likely offset at `monotonic`, nanoseconds. Invariant: within `low...high`.
  package private(set) var offset: Int64
  /// The most likely rate, parts per billion. Invariant: within `rateLow...rateHigh`.
  package private(set) var rate: Int64
  /// Lower end of the guaranteed interval of the offset at `monotonic`, nanoseconds.
  package private(set) var low: Int64
  /// Upper end of that interval.
  package private(set) var high: Int64
  /// Lower end of the guaranteed interval of the rate, parts per billion.
  package private(set) var rateLow: Int64
  /// Upper end of that interval.
  package private(set) var rateHigh: Int64
  /// Weighted root mean square distance of the points from the line, nanoseconds.
  package private(set) var deviation: Int64
  /// Standard deviation of the most likely rate, parts per billion.
  package private(set) var rateDeviation: Int64 = 0
  /// Number of points that agree with each other, counted from the newest.
  package private(set) var consistentCount: Int
  /// Number of those points that the most likely line uses.
  package private(set) var usedCount: Int

  /// Fits points in the order they were taken. It uses the newest points, as many as agree with
  /// each other. Precondition: at least one point.
  package init(_ points: some RandomAccessCollection<ClockPoint>, _ limits: Limits) {
    guard let newest = points.last else { preconditionFailure("a fit needs a point") }
    (rateLow, rateHigh) = (-limits.rateMax, limits.rateMax)
    monotonic = newest.monotonic
    delay = newest.delay
    (low, high) = (newest.offset - newest.error, newest.offset + newest.error)
    (offset, rate, deviation, consistentCount, usedCount) = (newest.offset, 0, 0, 1, 1)
    var agreeing = confine(points, limits)
    while !intersect(agreeing) {
      // The rate limits from the older points are invalid too. A single point always agrees with
      // itself.
      (rateLow, rateHigh) = (-limits.rateMax, limits.rateMax)
      agreeing = confine(agreeing.suffix(max(1, agreeing.count / 2)), limits)
    }
    consistentCount = agreeing.count
    estimate(agreeing)
  }

  /// Error bound of the most likely rate, ± parts per billion: the distance to the farther end of
  /// the guaranteed interval.
  package var rateError: Int64 { max(rateHigh - rate, rate - rateLow) }

  /// The clock's estimate at a monotonic time. A time before the newest point counts as the newest
  /// point's time.
  package func estimate(atMonotonic now: Int64) -> ClockEstimate {
    let age = max(now - monotonic, 0)
    let (low, high) = (
      low + PartsPerBillion.truncated(age, rate: rateLow) - 1,
      high + PartsPerBillion.truncated(age, rate: rateHigh) + 1
    )
    let offset = min(max(offset + PartsPerBillion.truncated(age, rate: rate), low), high)
    return ClockEstimate(
      offsetNanoseconds: offset, errorNanoseconds: max(high - offset, offset - low),
      ratePartsPerBillion: rate, rateErrorPartsPerBillion: rateError,
      delayNanoseconds: delay, monotonicNanoseconds: monotonic)
  }

  /// Narrows the rate interval point by point, starting with the newest, until a point does not
  /// agree with the later ones.
  ///
  /// The rate limits from a point and all later points are the slopes to the hulls of the later
  /// points' low ends and high ends. This takes n log n instead of all pairs.
  private mutating func confine<Points: RandomAccessCollection<ClockPoint>>(
    _ points: Points, _ limits: Limits
  ) -> [ClockPoint] {
    let (from, wander) = (
      ClockPointOrigin(monotonic: monotonic, offset: offset), Double(limits.wander)
    )
    var agreeing: [ClockPoint] = []
    agreeing.reserveCapacity(points.count)
    var (lows, highs) = (SlopeHull(sign: 1), SlopeHull(sign: -1))
    for point in points.reversed() {
      let (x, low, high) = from.position(point)
      // The mean rate since this point is at least `least` and at most `most`, each from a later
      // point.
      let least = (lows.steepest(fromX: x, y: high) ?? -.infinity) - 1
      let most = (highs.steepest(fromX: x, y: low) ?? .infinity) + 1
      let (rateFrom, rateTo) = (
        max(Double(rateLow), least - wander), min(Double(rateHigh), most + wander)
      )
      guard rateFrom <= rateTo, most >= rateFrom, least <= rateTo else { break }
      (rateLow, rateHigh) = (Int64(rateFrom.rounded(.down)), Int64(rateTo.rounded(.up)))
      agreeing.append(point)
      lows.append(x: x, y: low)
      highs.append(x: x, y: high)
    }
    return agreeing.reversed()
  }

  /// Sets the offset interval to the intersection of all points' cones at the newest point's time.
  /// Returns false if it is empty.
  private mutating func intersect(_ points: [ClockPoint]) -> Bool {
    var (low, high) = (Int64.min, Int64.max)
    for point in points {
      let age = monotonic - point.monotonic
      low = max(low, point.offset - point.error + PartsPerBillion.truncated(age, rate: rateLow) - 1)
      high = min(
        high, point.offset + point.error + PartsPerBillion.truncated(age, rate: rateHigh) + 1)
    }
    guard low <= high else { return false }
    (self.low, self.high) = (low, high)
    return true
  }

  private mutating func estimate(_ points: [ClockPoint]) {
    let line = ClockRegression(points)
    let base = points.last?.offset ?? 0
    // Clamped before the conversion to integers, because a peer may report any value.
    func integer(_ value: Double, _ low: Int64, _ high: Int64) -> Int64 {
      let clamped = min(max(value, Double(low)), Double(high))
      return clamped.isNaN ? low : min(max(Int64(exactly: clamped.rounded()) ?? low, low), high)
    }
    offset = base + integer(line.offset, low - base, high - base)
    rate = integer(line.rate, rateLow, rateHigh)
    deviation = integer(line.deviation, 0, ClockLimits.spanNanosecondsMax)
    rateDeviation = integer(line.rateDeviation, 0, PartsPerBillion.whole)
    usedCount = line.usedCount
  }
}
