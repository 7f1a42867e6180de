import Audit
import HybridTime

/// How far time and messages determine the order of all pairs of payments.
package struct AllPairs: Hashable, Sendable {
  /// The intervals do not touch, and the log has the same order.
  package fileprivate(set) var ordered: UInt64 = 0
  /// The intervals do not touch, and the log has the opposite order.
  package fileprivate(set) var reversed: UInt64 = 0
  /// The intervals touch or cannot be compared, but one node received both payments, and its hybrid
  /// clock orders them.
  package fileprivate(set) var causal: UInt64 = 0
  /// None of the above, but according to its journal the second payment's node had applied the
  /// first one when it received the second. Only pairs covered by a journal count.
  package fileprivate(set) var byMessage: UInt64 = 0
  /// Pairs included in `reversed` to which the same applies: a clock was outside its bound.
  package fileprivate(set) var contradicted: UInt64 = 0
  /// The order cannot be determined.
  package fileprivate(set) var undecidable: UInt64 = 0
}

/// The beginning or the end of the interval of time in which a payment was made.
private struct IntervalEnd: BitwiseCopyable, Comparable, Sendable {
  /// Nanoseconds since 1970.
  var time: Int64
  /// Number of payments from the log's start that the payment's node had applied before.
  var known: Int
  /// The payment's place, the node's position in the report's list, and the reference.
  private var packed: UInt64

  init(_ payment: SkewSample, _ time: Int64, known: Int, node: Int) {
    self.time = time
    self.known = known
    packed = UInt64(payment.place) << 24 | UInt64(node) << 8 | UInt64(payment.reference)
  }

  var place: Int { Int(packed >> 24) }
  var node: Int { Int(packed >> 8 & 0xffff) }
  var reference: UInt8 { UInt8(truncatingIfNeeded: packed) }

  static func < (one: IntervalEnd, other: IntervalEnd) -> Bool { one.time < other.time }
}

/// Counts all pairs of payments by what determines their order, without comparing them one by one.
///
/// It takes the beginnings and ends of all intervals in order of time. When an interval begins, the
/// intervals that have ended are certainly earlier, and a ``Timeline/PositionSet`` counts how many
/// of them precede it in the log. Memory: a few bits for each payment.
struct PairSweep {
  /// The counts.
  private(set) var pairs = AllPairs()
  /// For some payments, at about equal distances in the log, the beginning of the interval and the
  /// number of intervals that it touches. Ordered by time.
  private(set) var overlaps: [(time: Int64, count: Int)] = []
  /// The time at which most intervals touch, and their number.
  private(set) var densest: (time: Int64, count: Int) = (0, 0)

  private static let shownCountMax = 800
  private let stride: Int
  private let hasMessages: Bool
  private var clusterTime: ReferenceSweep
  private var trueTime: ReferenceSweep
  /// For the payments to be shown whose intervals have not ended: the beginning, and the number of
  /// intervals that had ended then.
  private var open: [Int: (time: Int64, endedCount: Int)] = [:]

  /// `known`: what the journals say about each node, by its position in `orders`.
  init(
    _ orders: PaymentOrders, known: [KnownPayments?], paymentCount: Int
  ) throws(AuditError) {
    stride = paymentCount / Self.shownCountMax + 1
    hasMessages = known.contains { $0 != nil }
    clusterTime = ReferenceSweep(paymentCount, nodeCount: known.count)
    trueTime = clusterTime
    let messageCount = try sweep(orders, known, paymentCount)
    let (one, other) = (clusterTime, trueTime)
    pairs.ordered = one.ordered + other.ordered
    pairs.reversed = one.reversed + other.reversed
    for (number, clock) in orders.clocks.enumerated() {
      pairs.causal +=
        Self.pairCount(clock.paymentCount) - one.nodes[number].disjoint
        - other.nodes[number].disjoint
    }
    pairs.contradicted = one.contradicted + other.contradicted
    pairs.byMessage = messageCount - one.confirmed - other.confirmed - pairs.contradicted
    pairs.undecidable =
      Self.pairCount(paymentCount) - pairs.ordered - pairs.reversed - pairs.causal
      - pairs.byMessage
  }

  private static func pairCount(_ count: Int) -> UInt64 {
    count == 0 ? 0 : UInt64(count) * UInt64(count - 1) / 2
  }

  /// Returns the number of pairs at different nodes that a message orders.
  private mutating func sweep(
    _ orders: PaymentOrders, _ known: [KnownPayments?], _ paymentCount: Int
  ) throws(AuditError) -> UInt64 {
    var (begins, ends) = (
      SortedRuns<IntervalEnd>(orders.files), SortedRuns<IntervalEnd>(orders.files)
    )
    var messageCount: UInt64 = 0
    for (number, clock) in orders.clocks.enumerated() {
      let one = PaymentOrders(clocks: [clock], files: orders.files)
      var own = PositionSet(capacity: paymentCount)
      if known[number] != nil { try one.forEachPayment { own.insert($0.place) } }
      try one.forEachPayment { payment throws(AuditError) in
        let count = known[number]?.count(before: payment) ?? 0
        if count > 0 { messageCount += UInt64(count - own.count(before: count)) }
        guard payment.provesOrder else { return }
        let moment = payment.moment
        try begins.add(IntervalEnd(payment, moment.earliest, known: count, node: number))
        try ends.add(IntervalEnd(payment, moment.latest, known: count, node: number))
        if hasMessages { withReference(payment.reference) { $0.expect(payment.place, number) } }
      }
    }
    var (earliest, latest) = (try begins.sorted(), try ends.sorted())
    var end = try latest.next()
    while let begin = try earliest.next() {
      // An interval that ends when another one begins touches it.
      while let ended = end, ended.time < begin.time {
        take(end: ended)
        end = try latest.next()
      }
      take(begin: begin)
    }
    while let ended = end {
      take(end: ended)
      end = try latest.next()
    }
    return messageCount
  }

  private mutating func withReference<T>(
    _ reference: UInt8, _ body: (inout ReferenceSweep) -> T
  ) -> T {
    reference == ClockReference.external.rawValue ? body(&trueTime) : body(&clusterTime)
  }

  private mutating func take(begin: IntervalEnd) {
    let hasMessages = hasMessages
    let (openCount, endedCount) = withReference(begin.reference) {
      $0.take(begin: begin, hasMessages)
      return ($0.begunCount - $0.ended.count, $0.ended.count)
    }
    if openCount > densest.count { densest = (begin.time, openCount) }
    if begin.place % stride == 0 { open[begin.place] = (begin.time, endedCount) }
  }

  private mutating func take(end: IntervalEnd) {
    let hasMessages = hasMessages
    let begunCount = withReference(end.reference) {
      $0.take(end: end, hasMessages)
      return $0.begunCount
    }
    guard end.place % stride == 0, let begin = open.removeValue(forKey: end.place) else { return }
    overlaps.append((begin.time, begunCount - begin.endedCount - 1))
  }
}

/// The payments whose intervals refer to the same time.
private struct ReferenceSweep {
  /// One node's payments.
  struct Node {
    /// Number of pairs of this node's payments whose intervals do not touch.
    var disjoint: UInt64 = 0
    var endedCount: UInt64 = 0
    var messages: MessageSweep
  }

  var ordered: UInt64 = 0
  var reversed: UInt64 = 0
  /// Pairs at different nodes that are certainly in the order of a message.
  var confirmed: UInt64 = 0
  /// The same in the opposite order.
  var contradicted: UInt64 = 0
  var begunCount = 0
  /// The payments whose intervals have ended.
  var ended: PositionSet
  var nodes: [Node]
  var messages: MessageSweep

  init(_ paymentCount: Int, nodeCount: Int) {
    ended = PositionSet(capacity: paymentCount)
    messages = MessageSweep(paymentCount)
    nodes = Array(repeating: Node(messages: messages), count: nodeCount)
  }

  mutating func expect(_ place: Int, _ node: Int) {
    messages.all.insert(place)
    nodes[node].messages.all.insert(place)
  }

  mutating func take(begin: IntervalEnd, _ hasMessages: Bool) {
    let node = begin.node
    let earlier = ended.count(before: begin.place)
    ordered += UInt64(earlier)
    reversed += UInt64(ended.count - earlier)
    nodes[node].disjoint += nodes[node].endedCount
    begunCount += 1
    guard hasMessages else { return }
    if begin.known > 0 {
      let count = ended.count(before: begin.known)
      confirmed += UInt64(count - nodes[node].messages.ended.count(before: begin.known))
    }
    messages.begun.insert(begin.place)
    nodes[node].messages.begun.insert(begin.place)
  }

  mutating func take(end: IntervalEnd, _ hasMessages: Bool) {
    let node = end.node
    ended.insert(end.place)
    nodes[node].endedCount += 1
    guard hasMessages else { return }
    if end.known > 0 {
      let count = messages.futureCount(before: end.known)
      contradicted += UInt64(count - nodes[node].messages.futureCount(before: end.known))
    }
    nodes[node].messages.ended.insert(end.place)
  }
}

/// Payments by how far the sweep has come.
private struct MessageSweep {
  var all: PositionSet
  var begun: PositionSet
  var ended: PositionSet

  init(_ paymentCount: Int) {
    all = PositionSet(capacity: paymentCount)
    (begun, ended) = (all, all)
  }

  /// Of the payments before `place` in the log, the number of those that certainly were made later.
  func futureCount(before place: Int) -> Int {
    all.count(before: place) - begun.count(before: place)
  }
}
