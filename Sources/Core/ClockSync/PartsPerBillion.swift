/// Integer arithmetic on rates in parts per billion and spans in nanoseconds. It cannot overflow.
enum PartsPerBillion {
  static let whole: Int64 = 1_000_000_000

  /// `rate` parts per billion of `span`, truncated toward zero. Monotone in `span` for a fixed
  /// `rate`.
  @inline(__always) static func truncated(_ span: Int64, rate: Int64) -> Int64 {
    span / whole * rate + span % whole * rate / whole
  }

  /// `rate` parts per billion of `span`, rounded up: an error bound must not be too small. 0 if
  /// either argument is 0 or negative.
  @inline(__always) static func roundedUp(_ span: Int64, rate: Int64) -> Int64 {
    span <= 0 || rate <= 0 ? 0 : truncated(span, rate: rate) + 1
  }

  /// Time in nanoseconds in which `rate` (positive, parts per billion) accumulates `amount`,
  /// rounded up. At most half of ``ClockLimits/timeNanosecondsMax``.
  static func duration(of amount: Int64, rate: Int64) -> Int64 {
    precondition(rate > 0)
    let exact = (Int128(amount.magnitude) * Int128(whole) + Int128(rate - 1)) / Int128(rate)
    return Int64(min(exact, Int128(ClockLimits.timeNanosecondsMax / 2)))
  }
}

/// Limits of clock values. They keep sums of a time, a correction and a bound from overflowing.
/// Checked when a value arrives from the network; bounds are clamped to them.
package enum ClockLimits {
  /// Upper limit of a time (exclusive), 146 years: the year 2116 for a Unix time.
  package static let timeNanosecondsMax: Int64 = 1 << 62
  /// Largest correction or bound, 2.28 years. A larger bound is reported as this value.
  package static let spanNanosecondsMax: Int64 = 1 << 56

  static func isTime(_ nanoseconds: Int64) -> Bool {
    nanoseconds >= 0 && nanoseconds < timeNanosecondsMax
  }

  static func isSpan(_ nanoseconds: Int64) -> Bool {
    nanoseconds.magnitude <= UInt64(spanNanosecondsMax)
  }
}
