import Audit
import HybridTime

/// Limits of the reference time (true time or cluster time) at a stamp, relative to its corrected
/// time, computed afterwards.
struct NarrowedBound: Hashable, Sendable {
  /// Lower limit of reference time − corrected time, nanoseconds.
  var low: Int64
  /// Upper limit of the same difference.
  var high: Int64
  /// Whether the limits refer to true time, from time servers' answers, even if the stamp itself
  /// did not.
  var isExternal: Bool

  /// The largest possible error of corrected time, nanoseconds.
  var reach: Int64 { max(0 &- max(low, -.max), high, 0) }
}

/// A moment of a node at which the limits of true time are known from time servers' answers before
/// and after it.
struct KnownMoment: BitwiseCopyable, Sendable {
  /// Corrected time, nanoseconds since 1970.
  var corrected: Int64
  var epoch: UInt32
  /// Limits of true time − corrected time, nanoseconds.
  var low: Int64
  var high: Int64
  /// By how much the whole range lies outside the node's own bound at that moment, nanoseconds. 0
  /// if it does not, or if the bound does not refer to true time.
  var beyondBound: Int64 = 0
}

/// The worst behaviour that the nodes' settings allow for their clocks, in parts per billion.
package struct AuditedClockLimits: Hashable, Sendable {
  /// Maximum slew rate of corrected time (`time.slew_ppm_max`).
  package var slewMax: Int64 = 500_000
  /// Maximum frequency error of an oscillator (`time.frequency_error_ppm_max`).
  package var frequencyErrorMax: Int64 = 500_000
  /// Maximum change of an oscillator's frequency (`time.drift_allowance_ppm`).
  package var drift: Int64 = 15_000

  /// The nodes' default settings.
  package init() {}

  /// The maximum rate at which corrected time can depart from true time. It covers a slew at full
  /// rate while the assumed and the true frequency are at opposite ends of the allowed range.
  var partingMax: Int64 { slewMax + 2 * frequencyErrorMax + drift }
}

/// Narrows the bounds of stamps in retrospect, using what is known of the same node's clock before
/// and after.
///
/// Each stamp that is measured against true time says that true time was within its bound. The raw
/// answers in the journal give limits at further moments. Within one epoch, corrected time runs on
/// the monotonic clock and is slewed, so it cannot depart from true time faster than
/// ``AuditedClockLimits/partingMax``. Each limit therefore also holds for other moments of the
/// epoch, widened by that rate times the time between them. One pass backward and one forward find
/// the narrowest interval for each stamp.
///
/// Some bounds stay as they were stamped: those with contradictory limits, and those measured
/// against cluster time if nothing is known about true time. Cluster time may jump when the clocks
/// of a majority are set.
///
/// The stamps are not changed. The narrowed bounds are reported in addition.
struct BoundNarrowing: Sendable {
  private let rateMax: UInt64
  private let files: TemporaryFiles

  init(_ limits: AuditedClockLimits, _ files: TemporaryFiles) {
    rateMax = UInt64(max(0, limits.partingMax))
    self.files = files
  }

  /// Limits of true time − corrected time, nanoseconds.
  private struct Limits: BitwiseCopyable, Equatable, Sendable {
    var low = Int64.min
    var high = Int64.max
  }

  /// The narrowest limits that the moments taken so far give for others of the same epoch.
  private struct Reach {
    private let rateMax: UInt64
    private var epoch: UInt32?
    private var limits = Limits()
    /// The corrected times at which the two limits were known.
    private var lowTime: Int64 = 0
    private var highTime: Int64 = 0

    init(rateMax: UInt64) { self.rateMax = rateMax }

    /// The limits at a moment.
    func limits(at corrected: Int64, _ epoch: UInt32) -> Limits {
      // A new epoch may follow a restart or a pause, during which corrected time was not kept.
      guard epoch == self.epoch else { return Limits() }
      var result = Limits()
      if limits.low > .min, let widening = widening(lowTime, corrected) {
        let low = limits.low.subtractingReportingOverflow(widening)
        if !low.overflow { result.low = low.partialValue }
      }
      if limits.high < .max, let widening = widening(highTime, corrected) {
        let high = limits.high.addingReportingOverflow(widening)
        if !high.overflow { result.high = high.partialValue }
      }
      return result
    }

    /// Rounded up, so that the limits stay valid. Nil if the times are too far apart.
    private func widening(_ one: Int64, _ other: Int64) -> Int64? {
      let span = one.subtractingReportingOverflow(other)
      guard !span.overflow else { return nil }
      if span.partialValue == 0 { return 0 }
      let product = span.partialValue.magnitude.multipliedReportingOverflow(by: rateMax)
      guard !product.overflow else {
        return Int64(
          exactly: UInt128(span.partialValue.magnitude) * UInt128(rateMax) / 1_000_000_000 + 1)
      }
      return Int64(product.partialValue / 1_000_000_000) + 1
    }

    /// Takes the limits that are known at a moment.
    mutating func take(_ known: Limits, at corrected: Int64, _ epoch: UInt32) {
      let here = limits(at: corrected, epoch)
      if epoch != self.epoch {
        self.epoch = epoch
        limits = Limits()
      }
      if known.low > here.low || limits.low == .min {
        (limits.low, lowTime) = (known.low, corrected)
      }
      if known.high < here.high || limits.high == .max {
        (limits.high, highTime) = (known.high, corrected)
      }
    }

    mutating func take(_ moment: KnownMoment) {
      take(Limits(low: moment.low, high: moment.high), at: moment.corrected, moment.epoch)
    }
  }

  /// Calls `body` with each of a node's stamps and its narrowed bound.
  ///
  /// - `stamps`: in the order in which the node made them.
  /// - `known`: what time servers' answers say about the same clock.
  func forEach(
    _ stamps: SpilledArray<SkewSample>, _ known: [KnownMoment] = [],
    _ body: (SkewSample, NarrowedBound) throws(AuditError) -> Void
  ) throws(AuditError) {
    let known = known.sorted { ($0.epoch, $0.corrected) < ($1.epoch, $1.corrected) }
    var fromLater = try limitsFromLater(stamps, known).reader(isReversed: true)
    var reach = Reach(rateMax: rateMax)
    var taken = 0
    var samples = stamps.reader()
    while let sample = try samples.next() {
      let later = try fromLater.next() ?? Limits()
      while taken < known.count, known[taken].precedes(sample) {
        reach.take(known[taken])
        taken += 1
      }
      let own = Self.own(sample)
      reach.take(own, at: sample.corrected, sample.epoch)
      let earlier = reach.limits(at: sample.corrected, sample.epoch)
      let (low, high) = (max(earlier.low, later.low), min(earlier.high, later.high))
      let isKnown = low <= high && low > .min && high < .max
      try body(
        sample,
        isKnown
          ? NarrowedBound(low: low, high: high, isExternal: true)
          : NarrowedBound(low: 0 &- sample.bound, high: sample.bound, isExternal: own.low > .min))
    }
  }

  /// For each stamp the limits that later moments give, the last stamp first. Omits the last
  /// stamps as far as they have none: all, if the node had no time server.
  private func limitsFromLater(
    _ stamps: SpilledArray<SkewSample>, _ known: [KnownMoment]
  ) throws(AuditError) -> SpilledArray<Limits> {
    var result = SpilledArray<Limits>(files)
    var reach = Reach(rateMax: rateMax)
    var left = known.count
    var samples = stamps.reader(isReversed: true)
    while let sample = try samples.next() {
      while left > 0, !known[left - 1].precedes(sample) {
        left -= 1
        reach.take(known[left])
      }
      let limits = reach.limits(at: sample.corrected, sample.epoch)
      if limits != Limits() || result.count > 0 { try result.append(limits) }
      reach.take(Self.own(sample), at: sample.corrected, sample.epoch)
    }
    return result
  }

  /// What a stamp itself says about true time.
  private static func own(_ sample: SkewSample) -> Limits {
    guard sample.isComparable, sample.isExternal else { return Limits() }
    return Limits(low: 0 &- sample.bound, high: sample.bound)
  }
}

extension KnownMoment {
  /// Whether it belongs before a stamp of the same clock.
  fileprivate func precedes(_ sample: SkewSample) -> Bool {
    (epoch, corrected) < (sample.epoch, sample.corrected)
  }
}
