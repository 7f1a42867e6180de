/// Rate limit for log lines. Counts the lines above the limit.
struct LogRateLimit {
  private let countMax: Int
  private let spanNanoseconds: Int64
  /// Start of the present time span, monotonic nanoseconds.
  private var start: Int64 = .min / 2
  private var count = 0

  /// Allows `countMax` lines in each span of `spanNanoseconds`.
  init(countMax: Int, spanNanoseconds: Int64) {
    self.countMax = countMax
    self.spanNanoseconds = spanNanoseconds
  }

  /// Nil if the line exceeds the limit. Otherwise the number of lines that were suppressed in the
  /// previous span.
  mutating func take(_ now: Int64) -> Int? {
    var leftOut = 0
    if now - start > spanNanoseconds {
      leftOut = max(0, count - countMax)
      (start, count) = (now, 0)
    }
    count += 1
    return count <= countMax ? leftOut : nil
  }
}
