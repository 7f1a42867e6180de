import Audit
import Bytes

/// A payment's place in a list, to be sorted by a time.
private struct TimedPlace: BitwiseCopyable, Comparable, Sendable {
  /// Nanoseconds.
  var time: Int64
  var place: Int

  static func < (one: TimedPlace, other: TimedPlace) -> Bool {
    one.time == other.time ? one.place < other.place : one.time < other.time
  }
}

/// The same with an order of equal times.
private struct TiedPlace: BitwiseCopyable, Comparable, Sendable {
  /// Nanoseconds.
  var time: Int64
  var tie: Int64
  var place: Int

  static func < (one: TiedPlace, other: TiedPlace) -> Bool {
    if one.time != other.time { return one.time < other.time }
    return one.tie == other.tie ? one.place < other.place : one.tie < other.tie
  }
}

/// Sorts the payments of several nodes by their times.
struct PaymentOrders: Sendable {
  let clocks: [NodeClock]
  let files: TemporaryFiles

  /// Calls `body` with each payment, node by node in the order of its stamps.
  func forEachPayment(
    _ body: (SkewSample) throws(AuditError) -> Void
  ) throws(AuditError) {
    for clock in clocks where clock.paymentCount > 0 {
      var samples = clock.stamps.reader()
      while let sample = try samples.next() {
        if sample.isPayment { try body(sample) }
      }
    }
  }

  private func sorted<Place: BitwiseCopyable & Comparable & Sendable>(
    _ make: (SkewSample) -> Place
  ) throws(AuditError) -> SortedRuns<Place>.Merged {
    var runs = SortedRuns<Place>(files)
    try forEachPayment { payment throws(AuditError) in try runs.add(make(payment)) }
    return try runs.sorted()
  }

  /// Completes the comparison of the log's order with the order by another time.
  ///
  /// - `meter`: has read the times in the log's order.
  /// - `time`: nanoseconds.
  /// - Returns: the places of the first affected payments, ascending, at most `listed`.
  func compare(
    _ meter: inout DisorderMeter, listed: Int = 0, by time: (SkewSample) -> Int64
  ) throws(AuditError) -> [Int] {
    guard !meter.isInOrder else { return [] }
    var payments = try sorted { TimedPlace(time: time($0), place: $0.place) }
    var first = SmallestValues<Int>(countMax: listed)
    while let payment = try payments.next() {
      if meter.place(payment.place) { first.take(payment.place) }
    }
    return first.values
  }

  /// Does the same with hybrid time, which also orders payments with equal nanoseconds.
  func compareHybrid(_ meter: inout DisorderMeter) throws(AuditError) {
    guard !meter.isInOrder else { return }
    var payments = try sorted {
      TiedPlace(time: $0.hybrid, tie: Int64($0.hybridLogical), place: $0.place)
    }
    while let payment = try payments.next() { meter.place(payment.place) }
  }

  /// Number of payments that would be in another order than by corrected time, if the system clocks
  /// that are proven wrong had not been corrected.
  func wronglyMovedCount() throws(AuditError) -> Int {
    guard clocks.contains(where: { !$0.episodes.isEmpty }) else { return 0 }
    return try compareWithCorrected { $0.provenError > 0 ? $0.raw : $0.corrected }.affectedCount
  }

  /// Compares the order by `time`, nanoseconds, with the order by corrected time. Payments with
  /// equal corrected times count as in order.
  func compareWithCorrected(_ time: (SkewSample) -> Int64) throws(AuditError) -> Disorder {
    var meter = DisorderMeter()
    var runs = SortedRuns<TimedPlace>(files)
    var payments = try sorted {
      TiedPlace(time: $0.corrected, tie: time($0), place: $0.place)
    }
    while let payment = try payments.next() {
      try runs.add(TimedPlace(time: payment.tie, place: meter.disorder.count))
      meter.read(payment.tie)
    }
    guard !meter.isInOrder else { return meter.disorder }
    var reordered = try runs.sorted()
    while let payment = try reordered.next() { meter.place(payment.place) }
    return meter.disorder
  }
}
