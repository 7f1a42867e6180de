/// Why four timestamps do not form a sample.
package enum ClockSampleRefusal: UInt8, Error, Hashable, Sendable, CaseIterable {
  /// A timestamp is outside ``ClockLimits``.
  case timeOutOfRange
  /// The response was received before the request was sent: the caller mixed up its clocks.
  case receivedBeforeSent
  /// The remote transmitted before it received: its clock was set back in between.
  case transmittedBeforeReceived
  /// The remote held the request longer than the whole exchange took: its clock was set forward in
  /// between.
  case negativeDelay
  /// The exchange took longer than ``ClockSample/delayNanosecondsMax``.
  case delayTooLong
  /// The remote's own error is negative or larger than ``ClockSample/errorNanosecondsMax``.
  case errorOutOfRange
  /// A sample with a later time was already recorded.
  case outOfOrder
  /// The request was sent before this node detected a step or a pause.
  case beforeDisruption
}

/// One four-timestamp exchange with a source (RFC 5905 §8), against the local *monotonic* clock.
///
/// t1 and t4 are monotonic times. A change of the system clock between them therefore does not
/// distort the offset, and the sample stays valid after one: it states how far the remote's clock
/// is ahead of the monotonic clock. The local raw time is stored too.
package struct ClockSample: Hashable, Sendable {
  /// Longest usable exchange, nanoseconds. RFC 5905's distance limit corresponds to half of it.
  package static let delayNanosecondsMax: Int64 = 4_000_000_000
  /// RFC 5905's MAXDISP, 16 s. A remote with a larger error of its own is not usable.
  package static let errorNanosecondsMax: Int64 = 16_000_000_000
  /// A delay down to this far below zero counts as 0. It covers the resolution and the rate
  /// difference of the two clocks.
  static let delaySlackNanoseconds: Int64 = 2_000

  /// Hops from the remote to a reference clock (RFC 5905 §7.3); 0 if unknown.
  package let stratum: UInt8
  /// Monotonic time of sending (t1), nanoseconds.
  package let sentMonotonicNanoseconds: Int64
  /// Monotonic time of receipt (t4), nanoseconds. This is the time of the sample.
  package let monotonicNanoseconds: Int64
  /// Local raw clock at receipt, nanoseconds since 1970.
  package let rawNanoseconds: Int64
  /// Remote clock − local monotonic clock: ((t2 − t1) + (t3 − t4)) / 2, nanoseconds.
  package let offsetNanoseconds: Int64
  /// (t4 − t1) − (t3 − t2), nanoseconds. Invariant: not negative.
  package let delayNanoseconds: Int64
  /// The remote's own error when it transmitted, nanoseconds. Time server: root delay / 2 + root
  /// dispersion + precision. Peer: 0, because the raw clock itself is measured.
  package let remoteErrorNanoseconds: Int64
  /// A peer's statement about its corrected clock; `nil` for a time server.
  package let claim: PeerClockClaim?
  /// The leap second that the source announces.
  package var leap = NTPPacket.Leap.none
  /// The reference id of a time server's response; 0 for other sources.
  package var referenceID: UInt32 = 0

  /// Creates a sample from the times of one exchange, nanoseconds. t1 and t4 are on the local
  /// monotonic clock, t2 and t3 on the remote's clock.
  package init(
    sentMonotonicNanoseconds t1: Int64, receiveNanoseconds t2: Int64,
    transmitNanoseconds t3: Int64, monotonicNanoseconds t4: Int64, rawNanoseconds: Int64,
    remoteErrorNanoseconds: Int64 = 0, claim: PeerClockClaim? = nil, stratum: UInt8 = 0
  ) throws(ClockSampleRefusal) {
    guard ClockLimits.isTime(t1), ClockLimits.isTime(t2), ClockLimits.isTime(t3),
      ClockLimits.isTime(t4)
    else { throw .timeOutOfRange }
    guard t4 >= t1 else { throw .receivedBeforeSent }
    guard t3 >= t2 else { throw .transmittedBeforeReceived }
    guard t4 - t1 <= Self.delayNanosecondsMax else { throw .delayTooLong }
    let delay = (t4 - t1) - (t3 - t2)
    guard delay >= -Self.delaySlackNanoseconds else { throw .negativeDelay }
    guard remoteErrorNanoseconds >= 0, remoteErrorNanoseconds <= Self.errorNanosecondsMax,
      claim.map({ $0.boundNanoseconds >= 0 }) ?? true
    else { throw .errorOutOfRange }
    sentMonotonicNanoseconds = t1
    monotonicNanoseconds = t4
    self.rawNanoseconds = rawNanoseconds
    self.stratum = stratum
    let toRemote = t2 - t1
    offsetNanoseconds = toRemote + ((t3 - t4) - toRemote) / 2
    delayNanoseconds = max(delay, 0)
    self.remoteErrorNanoseconds = remoteErrorNanoseconds
    self.claim = claim
  }

  /// Remote clock − local raw clock at the time of the sample, nanoseconds. For display.
  package var rawOffsetNanoseconds: Int64 {
    offsetNanoseconds - (rawNanoseconds - monotonicNanoseconds)
  }

  /// Error bound of ``offsetNanoseconds`` at a monotonic time, nanoseconds. `rate` is the maximum
  /// rate difference between the two clocks, parts per billion.
  ///
  /// Delay / 2 covers any path asymmetry. The clocks also drift apart while the request travels,
  /// and the remote's rate affects the measured delay. Together this is at most 3/2 of the
  /// exchange, at up to twice `rate` if a peer's raw clock carries its corrected one.
  package func errorNanoseconds(
    atMonotonic now: Int64, remoteError: Int64, rate: Int64
  ) -> Int64 {
    let exchange = monotonicNanoseconds - sentMonotonicNanoseconds
    let age = max(now - monotonicNanoseconds, 0) + 3 * exchange
    // 2 ns cover the rounding of the division by two and the resolution of the wire format.
    return (delayNanoseconds + 1) / 2 + remoteError + 2
      + PartsPerBillion.roundedUp(age, rate: rate)
  }
}
