import Audit
import Bytes
import SegmentLog
import Synchronization

/// Bounds of the payments of a log.
package struct PaymentBounds: Hashable, Sendable {
  /// As stamped, nanoseconds.
  package let stamped: Spread
  /// Narrowed in retrospect, nanoseconds.
  package let tightened: Spread
}

/// What the stamps of a log say about the order of its payments.
struct OrderFindings: Sendable {
  var raw: DisorderMeter
  var corrected: DisorderMeter
  var hybrid: DisorderMeter
  var rawAgainstCorrected = Disorder()
  /// Places of the first payments that the raw clocks put in another order.
  var affected: [Int] = []
  var pairs = AllPairs()
  /// Some payments, and how many others time cannot order relative to them.
  var overlaps: [(time: Int64, count: Int)] = []
  /// Payments where most intervals touch, ordered by time; empty if none do.
  var densest: [SkewSample] = []
  /// Bounds of the payments as stamped, and narrowed in retrospect; nil without payments.
  var bounds: PaymentBounds?

  /// Compares the orders beside each other.
  ///
  /// - `stamps`: has read the log.
  /// - `known`: what the journals say about each node, by its position in `payments`.
  /// - `listed`: maximum number of affected payments.
  init(
    _ stamps: StampPass, _ payments: PaymentOrders, _ known: [KnownPayments?], _ listed: Int,
    in files: some LogFileSystem
  ) throws(AuditError) {
    (raw, corrected, hybrid) = (stamps.raw, stamps.corrected, stamps.hybrid)
    let comparisons = OrderComparisons(
      payments: payments, known: known, listed: listed, paymentCount: stamps.paymentCount,
      raw: raw, corrected: corrected, hybrid: hybrid)
    let answers = try together(OrderQuestion.allCases, in: files) { comparisons.answer($0) }
    for answer in answers { take(answer) }
  }

  private mutating func take(_ answer: OrderAnswer) {
    switch answer {
    case .pairs(let sweep, let densest):
      (pairs, overlaps, self.densest) = (sweep.pairs, sweep.overlaps, densest)
    case .rawAgainstCorrected(let disorder): rawAgainstCorrected = disorder
    case .raw(let meter, let affected): (raw, self.affected) = (meter, affected)
    case .corrected(let meter): corrected = meter
    case .hybrid(let meter): hybrid = meter
    case .bounds(let spreads):
      guard let stamped = spreads.first, let tightened = spreads.last else { return }
      bounds = PaymentBounds(stamped: stamped, tightened: tightened)
    }
  }
}

/// The comparisons that can be made beside each other. The longest come first.
private enum OrderQuestion: CaseIterable {
  case pairs, rawAgainstCorrected, raw, corrected, hybrid, bounds
}

/// Answers the questions about the order of the payments.
private struct OrderComparisons: Sendable {
  let payments: PaymentOrders
  let known: [KnownPayments?]
  let listed: Int
  let paymentCount: Int
  let raw: DisorderMeter
  let corrected: DisorderMeter
  let hybrid: DisorderMeter

  func answer(_ question: OrderQuestion) -> Result<OrderAnswer, AuditError> {
    do throws(AuditError) { return .success(try found(question)) } catch { return .failure(error) }
  }

  private func found(_ question: OrderQuestion) throws(AuditError) -> OrderAnswer {
    switch question {
    case .pairs:
      let sweep = try PairSweep(payments, known: known, paymentCount: paymentCount)
      return .pairs(sweep, densest: try payments.nearest(sweep.densest))
    case .rawAgainstCorrected:
      return .rawAgainstCorrected(try payments.compareWithCorrected(\.raw))
    case .raw:
      var meter = raw
      let affected = try payments.compare(&meter, listed: listed) { $0.raw }
      return .raw(meter, affected: affected)
    case .corrected:
      var meter = corrected
      _ = try payments.compare(&meter) { $0.corrected }
      return .corrected(meter)
    case .hybrid:
      var meter = hybrid
      try payments.compareHybrid(&meter)
      return .hybrid(meter)
    case .bounds: return .bounds(try payments.boundSpreads())
    }
  }
}

private enum OrderAnswer: Sendable {
  case pairs(PairSweep, densest: [SkewSample])
  case rawAgainstCorrected(Disorder)
  case raw(DisorderMeter, affected: [Int])
  case corrected(DisorderMeter)
  case hybrid(DisorderMeter)
  /// As stamped, and narrowed in retrospect; empty without payments.
  case bounds([Spread])
}

extension PaymentOrders {
  /// Maximum number of payments to show as intervals.
  private static var intervalCountMax: Int { 60 }
  /// Number of a node's stamps before a time, and after it, among which the nearest payments are.
  private static var nearStampCount: Int { 1000 }

  /// The payments around the time at which most intervals touch, ordered by time. Empty if none do.
  fileprivate func nearest(
    _ densest: (time: Int64, count: Int)
  ) throws(AuditError) -> [SkewSample] {
    guard densest.count > 1 else { return [] }
    var near: [SkewSample] = []
    for clock in clocks where clock.paymentCount > 0 {
      // A node's intervals begin about in the order of its stamps.
      let middle = try partition(clock.stamps.count) { place throws(AuditError) in
        var stamp = clock.stamps.reader(place..<place + 1)
        return try stamp.next().map { $0.moment.earliest < densest.time } ?? false
      }
      let places = middle - Self.nearStampCount..<middle + Self.nearStampCount
      var stamps = clock.stamps.reader(places.clamped(to: 0..<clock.stamps.count))
      while let stamp = try stamps.next() {
        if stamp.isPayment, stamp.isComparable { near.append(stamp) }
      }
    }
    near.sort { $0.distance(to: densest.time) < $1.distance(to: densest.time) }
    near.removeLast(max(0, near.count - Self.intervalCountMax))
    // Payments further away would make the intervals too narrow to see.
    let reach = UInt64(8 * max(near.first?.bound ?? 1, 1))
    return near.filter { $0.distance(to: densest.time) <= reach }
      .sorted { $0.corrected < $1.corrected }
  }

  /// The spreads of the payments' bounds, as stamped and narrowed; empty without payments.
  fileprivate func boundSpreads() throws(AuditError) -> [Spread] {
    var (stamped, tightened) = (SpreadSearch(), SpreadSearch())
    while !stamped.isFound || !tightened.isFound {
      for clock in clocks where clock.paymentCount > 0 {
        var (samples, bounds) = (clock.stamps.reader(), clock.narrowed.reader())
        while let sample = try samples.next(), let bound = try bounds.next() {
          guard sample.isPayment else { continue }
          stamped.take(sample.bound)
          tightened.take(bound)
        }
      }
      stamped.endReading()
      tightened.endReading()
    }
    return [stamped.spread, tightened.spread].compactMap(\.self)
  }
}

extension SkewSample {
  /// How far the payment's interval begins from `time`, nanoseconds.
  fileprivate func distance(to time: Int64) -> UInt64 {
    let difference = moment.earliest.subtractingReportingOverflow(time)
    return difference.overflow ? .max : difference.partialValue.magnitude
  }
}

/// Does the same with several items beside each other, and returns the results in order.
func together<Item: Sendable, Found: Sendable>(
  _ items: [Item], in files: some LogFileSystem,
  _ work: @escaping @Sendable (Item) -> Result<Found, AuditError>
) throws(AuditError) -> [Found] {
  let results = Mutex([Result<Found, AuditError>?](repeating: nil, count: items.count))
  let ends = items.enumerated().map { place, item in
    files.beside {
      let result = work(item)
      results.withLock { $0[place] = result }
    }
  }
  for end in ends { end() }
  var found: [Found] = []
  for result in results.withLock({ $0 }) {
    if let result { found.append(try result.get()) }
  }
  return found
}
