/// The reason why a hybrid time was refused.
public enum HybridClockError: Error, Hashable, Sendable {
  /// A remote stamp is further ahead of this node's corrected time than the limit.
  case remoteAhead(nanoseconds: Int64, limitNanoseconds: Int64)
}

/// The hybrid logical clock as a value (Kulkarni et al. 2014, figure 5), with a limit on how far it
/// may run ahead of real time.
///
/// Every new stamp is greater than all stamps issued or received before, so stamps agree with the
/// order of messages. The limit is relative to *agreed time*: the time that the clocks of a
/// majority have reached. If the caller does not know agreed time, this node's own corrected time
/// is used.
///
/// A crash can lose stamps: those of payments that were sent to the leader and were not yet in the
/// node's own log. The restarted clock does not know them and could issue them again. Therefore the
/// low 8 bits of every logical part are the number of the run. A node does not issue a stamp twice
/// within 256 starts.
public struct HybridClock: Sendable {
  /// The greatest stamp issued or received so far.
  public private(set) var last: HybridTimestamp
  /// How far `last.wall` may be ahead of agreed time, nanoseconds.
  public let aheadNanosecondsMax: Int64
  /// The low 8 bits of the logical part of every stamp issued here.
  public let run: UInt8

  /// A clock that continues after `last`. After a restart, this is the greatest stamp in the node's
  /// own log. `run`: the low 8 bits of the number of times the node was started.
  public init(after last: HybridTimestamp = .zero, aheadNanosecondsMax: Int64, run: UInt8) {
    self.last = last
    self.aheadNanosecondsMax = aheadNanosecondsMax
    self.run = run
  }

  /// The stamp of a new local event. The wall time becomes the corrected time, but at most the
  /// limit beyond agreed time. If that is not later than the last stamp's wall, only the logical
  /// part increases.
  public mutating func tick(
    correctedNanoseconds: Int64, agreedNanoseconds: Int64? = nil
  ) -> HybridTimestamp {
    let wall = limited(correctedNanoseconds, agreedNanoseconds)
    last =
      wall > last.wallNanoseconds
      ? HybridTimestamp(era: last.era, wallNanoseconds: wall, logical: UInt32(run))
      : successor(of: last)
    return last
  }

  /// The first of `count` stamps for events that arrived together. The others follow it
  /// (``HybridTimestamp/advanced(by:)``). Precondition: `count` is 1 to 2^16.
  public mutating func tick(
    correctedNanoseconds: Int64, agreedNanoseconds: Int64? = nil, count: Int
  ) -> HybridTimestamp {
    precondition((1...1 << 16).contains(count), "too many stamps at once")
    var first = tick(
      correctedNanoseconds: correctedNanoseconds, agreedNanoseconds: agreedNanoseconds)
    let room = (UInt32.max - first.logical) >> 8
    if room < UInt32(count - 1), first.wallNanoseconds < .max {
      first.wallNanoseconds += 1
      first.logical = UInt32(run)
    }
    last = first.advanced(by: count - 1)
    return first
  }

  /// The first stamp of a new era. Its wall time is the corrected time (with the limit of
  /// ``tick(correctedNanoseconds:agreedNanoseconds:)``), even if the last era was far ahead.
  public mutating func beginEra(
    correctedNanoseconds: Int64, agreedNanoseconds: Int64? = nil
  ) -> HybridTimestamp {
    precondition(last.era < .max, "no further era of hybrid time is possible")
    last = HybridTimestamp(
      era: last.era + 1, wallNanoseconds: limited(correctedNanoseconds, agreedNanoseconds),
      logical: UInt32(run))
    return last
  }

  private func limited(_ corrected: Int64, _ agreed: Int64?) -> Int64 {
    guard let agreed else { return corrected }
    let (limit, isTooLate) = agreed.addingReportingOverflow(aheadNanosecondsMax)
    return isTooLate ? corrected : min(corrected, limit)
  }

  /// Records the stamp of a received message, so that later local stamps are greater. Throws if the
  /// stamp is too far ahead in time, or more than one era ahead.
  public mutating func observe(
    _ remote: HybridTimestamp, correctedNanoseconds: Int64
  ) throws(HybridClockError) {
    // A stamp of an earlier era is lower than all later stamps, whatever its wall time.
    guard remote.era >= last.era else { return }
    let difference = remote.wallNanoseconds.subtractingReportingOverflow(correctedNanoseconds)
    // An overflow is a difference of more than 292 years, in the direction of the remote time's
    // sign.
    let ahead =
      !difference.overflow
      ? difference.partialValue : remote.wallNanoseconds < 0 ? .min : .max
    guard ahead <= aheadNanosecondsMax, remote.era <= last.era &+ 1 else {
      throw .remoteAhead(nanoseconds: ahead, limitNanoseconds: aheadNanosecondsMax)
    }
    last = max(last, remote)
  }

  /// Records a stamp from the committed log. It is accepted however far ahead it is, because it is
  /// already part of the history.
  public mutating func restore(_ agreed: HybridTimestamp) { last = max(last, agreed) }

  /// The least stamp after `stamp` that this run may issue.
  private func successor(of stamp: HybridTimestamp) -> HybridTimestamp {
    var next = stamp
    next.logical = stamp.logical & ~0xFF | UInt32(run)
    guard next.logical <= stamp.logical else { return next }
    let (logical, isFull) = next.logical.addingReportingOverflow(0x100)
    next.logical = logical
    if isFull, stamp.wallNanoseconds < .max { next.wallNanoseconds += 1 }
    return next
  }
}

extension HybridTimestamp {
  /// The stamp of event number `count` after this one, among events that one node stamped together
  /// (``HybridClock/tick(correctedNanoseconds:agreedNanoseconds:count:)``).
  @inlinable public func advanced(by count: Int) -> HybridTimestamp {
    HybridTimestamp(
      era: era, wallNanoseconds: wallNanoseconds, logical: logical &+ UInt32(count) << 8)
  }

  /// How many events after `first` this stamp is, if one node stamped both together; nil if it
  /// cannot be so.
  public func distance(after first: HybridTimestamp) -> Int? {
    guard era == first.era, wallNanoseconds == first.wallNanoseconds, logical >= first.logical,
      (logical - first.logical) & 0xff == 0
    else { return nil }
    return Int((logical - first.logical) >> 8)
  }
}
