package import NodeRuntime

/// The monotonic clock and the system clock of one host, as functions of the world's true time.
///
/// The monotonic clock has a constant rate error and never jumps. The system clock has its own rate
/// error and an offset, can be set in both directions, and can stop.
package struct SimulatedClock: Sendable {
  /// True time at the start of the world, nanoseconds since 1970. Six seconds later it is Monday,
  /// 2027-02-01, so spending limits enter a new day, week and month.
  package static let worldStartNanoseconds: Int64 = 1_801_439_994_000_000_000

  private let monotonicStart: Int64
  private let monotonicDrift: Int64
  private let rawDrift: Int64
  /// Value of the system clock at `anchor`, nanoseconds since 1970.
  private var rawAtAnchor: Int64
  private var anchor: Int64 = 0
  private var isFrozen = false

  /// Creates both clocks. Drifts are in parts per billion; `rawOffset` is the system clock's
  /// initial error, nanoseconds.
  package init(
    monotonicStart: Int64, monotonicDrift: Int64, rawOffset: Int64, rawDrift: Int64
  ) {
    self.monotonicStart = monotonicStart
    self.monotonicDrift = monotonicDrift
    self.rawDrift = rawDrift
    rawAtAnchor = Self.worldStartNanoseconds + rawOffset
  }

  /// Both clocks at virtual time `now`, nanoseconds since the world's start.
  package func time(at now: Int64) -> HostTime {
    HostTime(
      rawNanoseconds: raw(at: now),
      monotonicNanoseconds: monotonicStart + now + Self.drift(monotonicDrift, over: now))
  }

  /// Changes the system clock by `amount` nanoseconds.
  package mutating func step(by amount: Int64, at now: Int64) {
    rawAtAnchor = raw(at: now) + amount
    anchor = now
  }

  /// Stops the system clock, or lets it continue from the value at which it stopped.
  package mutating func setFrozen(_ frozen: Bool, at now: Int64) {
    step(by: 0, at: now)
    isFrozen = frozen
  }

  /// Limits the error of the system clock to `limit` nanoseconds.
  package mutating func bringNear(_ limit: Int64, at now: Int64) {
    let error = raw(at: now) - Self.worldStartNanoseconds - now
    guard error.magnitude > UInt64(limit) else { return }
    step(by: (error > 0 ? limit : -limit) - error, at: now)
  }

  private func raw(at now: Int64) -> Int64 {
    isFrozen ? rawAtAnchor : rawAtAnchor + now - anchor + Self.drift(rawDrift, over: now - anchor)
  }

  /// Virtual time is below 2^40 and rates are below 2^20, so the product fits into 64 bits.
  private static func drift(_ partsPerBillion: Int64, over span: Int64) -> Int64 {
    span * partsPerBillion / 1_000_000_000
  }
}
