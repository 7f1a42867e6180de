/// Tracks the host's system clock against its monotonic clock. Both are read together, every four
/// seconds; the last minute is kept.
struct HostTrack: Hashable, Sendable {
  /// Maximum number of points.
  private static let pointCountMax = 16
  private static let spacingNanoseconds: Int64 = 4_000_000_000
  /// Spacing of the first points, nanoseconds. It is short so that a rate is available soon.
  private static let firstSpacingNanoseconds: Int64 = 250_000_000
  /// Assumed maximum error from reading the two clocks one after the other, nanoseconds.
  private static let readingErrorNanoseconds: Int64 = 5_000
  /// Minimum number of points before a rate is reported.
  private static let pointCountMin = 4

  private let limits: ClockFit.Limits
  private var points: [ClockPoint] = []
  private var fit: ClockFit?

  init(_ limits: ClockFit.Limits) { self.limits = limits }

  /// Adds a point from a raw and a monotonic time that were read together. Ignored if the last
  /// point is too recent.
  mutating func record(rawNanoseconds raw: Int64, atMonotonic now: Int64) {
    let spacing =
      points.count < Self.pointCountMin ? Self.firstSpacingNanoseconds : Self.spacingNanoseconds
    if let last = points.last, now - last.monotonic < spacing { return }
    if points.count == Self.pointCountMax { points.removeFirst() }
    points.append(
      ClockPoint(
        monotonic: now, offset: raw - now, error: Self.readingErrorNanoseconds, delay: 0))
    let fit = ClockFit(points, limits)
    points.removeFirst(points.count - fit.consistentCount)
    self.fit = fit
  }

  /// Drops all points, because the system clock was set.
  mutating func removeAll() {
    points.removeAll(keepingCapacity: true)
    fit = nil
  }

  /// Rate of the system clock relative to the monotonic clock, parts per billion; positive if the
  /// system clock runs faster. `nil` with fewer than four points.
  var ratePartsPerBillion: Int64? {
    points.count >= Self.pointCountMin ? fit?.rate : nil
  }

  /// The system clock as a candidate for the cluster median. Its offset is exact, so its error is
  /// 0.
  func candidate(rawNanoseconds raw: Int64, atMonotonic now: Int64) -> ClockCandidate {
    ClockCandidate(
      source: .host, offsetNanoseconds: raw - now, errorNanoseconds: 0,
      ratePartsPerBillion: fit?.rate ?? 0,
      rateErrorPartsPerBillion: fit?.rateError ?? limits.rateMax)
  }
}
