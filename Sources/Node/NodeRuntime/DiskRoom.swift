/// Decides whether a node's disk has enough free space for more payments. Pure: the caller reports
/// the free space from time to time.
///
/// Payments are refused while there is still space for all pending work, so the log never meets a
/// full disk. Use of the disk by other programs is detected too. A limit stays in force until the
/// free space exceeds it by a margin; otherwise every removed file would end it for a moment.
package struct DiskRoom: Hashable, Sendable {
  /// Nothing more is written to the log if less than this fraction (1/4) of the reserve is free.
  private static let lastPartDivisor: UInt64 = 4
  /// Margin above a limit at which it stops applying, as a fraction (1/8) of the limit.
  private static let marginDivisor: UInt64 = 8
  /// The rate at which space is used is that of this time, nanoseconds, or of at least
  /// ``rateNanosecondsMin``.
  private static let rateNanosecondsMax: Int64 = 3_600_000_000_000
  private static let rateNanosecondsMin: Int64 = 600_000_000_000
  /// Least distance of two reports that are kept, nanoseconds.
  private static let keptNanosecondsMin: Int64 = 60_000_000_000

  private struct Report: Hashable {
    var nanoseconds: Int64
    var freeByteCount: UInt64
  }

  /// Number of bytes to keep free; 0 disables the check.
  package let reserveByteCount: UInt64
  /// Free bytes at the last report; `nil` before the first one.
  package private(set) var freeByteCount: UInt64?
  /// Whether payments are refused.
  package private(set) var isShort = false
  /// Whether writes to the log have stopped.
  package private(set) var isExhausted = false
  /// Seconds until payments are refused, at the rate of the last hour. Nil in the first ten
  /// minutes, and while the free space does not shrink.
  package private(set) var secondsLeft: UInt64?
  /// Some reports of the last hour, the oldest first.
  private var reports: [Report] = []

  /// Creates a monitor without a report.
  package init(reserveByteCount: UInt64) { self.reserveByteCount = reserveByteCount }

  /// Reports the number of free bytes. `now`: a monotonic clock, nanoseconds.
  package mutating func look(freeByteCount: UInt64, now: Int64) {
    self.freeByteCount = freeByteCount
    secondsLeft = secondsLeft(freeByteCount, now)
    isShort = Self.holds(isShort, freeByteCount, limit: reserveByteCount)
    isExhausted = Self.holds(
      isExhausted, freeByteCount, limit: reserveByteCount / Self.lastPartDivisor)
  }

  private mutating func secondsLeft(_ free: UInt64, _ now: Int64) -> UInt64? {
    if reports.last.map({ now - $0.nanoseconds >= Self.keptNanosecondsMin }) ?? true {
      reports.removeAll { now - $0.nanoseconds > Self.rateNanosecondsMax }
      reports.append(Report(nanoseconds: now, freeByteCount: free))
    }
    guard let first = reports.first, now - first.nanoseconds >= Self.rateNanosecondsMin,
      first.freeByteCount > free
    else { return nil }
    let left = Double(free - min(free, reserveByteCount))
    let rate = Double(first.freeByteCount - free) / Double(now - first.nanoseconds) * 1e9
    return UInt64((left / rate).rounded())
  }

  private static func holds(_ held: Bool, _ free: UInt64, limit: UInt64) -> Bool {
    free < limit || (held && free < limit + limit / marginDivisor)
  }
}
