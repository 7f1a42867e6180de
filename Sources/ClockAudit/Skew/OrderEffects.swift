package import Audit
package import Bytes
import HybridTime
package import Ledger
import SegmentLog

/// A payment that has another result if the payments are applied in another order.
package struct AffectedByOrder: Sendable {
  /// The event's sequence number.
  package let sequence: EventSequence
  /// The transaction id.
  package let id: String
  /// The outcome in the log's order, and in the other order.
  package let outcomes: (log: OutcomeCode, other: OutcomeCode)
  /// The currency of the payment and of the balances.
  package let currency: Currency
  /// The sender's balance right after the payment, in minor units, in the log's order and in the
  /// other order.
  package let senderBalances: (log: Int128, other: Int128)
  /// The receiver's balance, in the same way.
  package let receiverBalances: (log: Int128, other: Int128)
}

/// How another order of the same payments would change the ledger.
package struct OrderEffects: Sendable {
  /// The time that defines the other order.
  package let order: TimelineOrder
  /// Number of payments with another position in that order.
  package fileprivate(set) var movedCount = 0
  /// Number of payments that are accepted in only one of the two orders.
  package fileprivate(set) var acceptanceCount = 0
  /// Number of payments after which the sender or the receiver has another balance.
  package fileprivate(set) var balanceCount = 0
  /// The first affected payments in the log's order. Those that differ in acceptance precede those
  /// that differ only in a balance.
  package private(set) var affected: [AffectedByOrder] = []
  /// Number of accounts with another final balance.
  package fileprivate(set) var finalBalanceCount = 0
  /// The last event that was compared if later ones did not fit into memory; otherwise nil.
  package fileprivate(set) var stoppedAfter: EventSequence?

  /// The outcome of a payment, and the balances right after it.
  fileprivate struct Effect {
    var code: OutcomeCode
    var sender: Int128
    var receiver: Int128

    /// Whether the client was told that the payment is valid. That includes a duplicate.
    var isAccepted: Bool { code == .applied || code == .duplicate }
  }
}

/// All records of a log in one buffer, so that they can be applied in another order.
private struct RecordedPayments {
  var bytes: [UInt8] = []
  /// The record of each event.
  var ranges: [Range<Int>] = []
  /// For each event the time that defines the order, nanoseconds; nil if it is not a payment.
  var times: [Int64?] = []
  var hybrids: [UInt32] = []
  /// The stamp of each batch, and the number of events up to its end.
  var batches: [(end: Int, stamp: Stamp)] = []
  /// Eras of hybrid time if the order is by hybrid time, otherwise 0.
  var eras: [UInt32] = []

  /// The memory that a comparison needs, bytes: for each event also its effects in both orders.
  var byteCount: Int { bytes.count + ranges.count * 200 }

  /// Applies the events in an order. Returns the effect of each payment by its position in the log,
  /// and the final balances.
  func effects(
    inOrder order: [Int], seed: UInt64
  ) throws(AuditError) -> (effects: [OrderEffects.Effect?], balances: [AccountBalance]) {
    var ledger = LedgerState(seed: seed)
    ledger.readOriginals(from: Reordered(bytes: bytes, ranges: ranges, order: order))
    var effects = [OrderEffects.Effect?](repeating: nil, count: ranges.count)
    var outcomes: [Outcome] = []
    for (number, place) in order.enumerated() {
      outcomes.removeAll(keepingCapacity: true)
      let record = bytes.span.bytes.extracting(ranges[place])
      let batch = BatchContext(
        firstSequence: EventSequence(UInt64(number) + 1), count: 1, hash: .zero,
        stamp: batches[partition(batches.count) { batches[$0].end <= number }].stamp)
      do throws(LedgerError) { try ledger.apply(batch, records: record, outcomes: &outcomes) } catch
      {
        throw .ledger(index: .zero, error)
      }
      guard times[place] != nil, let outcome = outcomes.first else { continue }
      effects[place] = try decoding(.zero) { () throws(DecodeError) in
        let client = try ClientRecord(Record(firstOf: record), in: record)
        guard let draft = client?.payment(in: record) else { return nil }
        return OrderEffects.Effect(
          code: outcome.code, sender: ledger.balance(of: draft.sender, draft.currency) ?? 0,
          receiver: ledger.balance(of: draft.receiver, draft.currency) ?? 0)
      }
    }
    return (effects, ledger.balances())
  }

  /// The order in which the payments are sorted by time. All other events keep their positions.
  var orderByTime: [Int] {
    let payments = ranges.indices.filter { times[$0] != nil }
    let sorted = payments.sorted {
      (eras[$0], times[$0] ?? 0, hybrids[$0], $0) < (eras[$1], times[$1] ?? 0, hybrids[$1], $1)
    }
    var order = Array(ranges.indices)
    for (place, payment) in zip(payments, sorted) { order[place] = payment }
    return order
  }
}

/// Recorded events in some order, for the refunds among them.
private final class Reordered: TransactionHistory {
  private let bytes: [UInt8]
  private let ranges: [Range<Int>]
  private let order: [Int]

  init(bytes: [UInt8], ranges: [Range<Int>], order: [Int]) {
    (self.bytes, self.ranges, self.order) = (bytes, ranges, order)
  }

  var searchableThrough: EventSequence { .zero }

  func find(_ id: TransactionID, at sequence: EventSequence) -> LoggedTransaction? {
    let record = Array(bytes[ranges[order[Int(sequence.rawValue) - 1]]])
    return try? LoggedTransaction(id, Record(firstOf: record.span.bytes), in: record.span.bytes)
  }
}

extension AgreedLog {
  /// Applies the log's payments in the order of another time, and compares the results with the
  /// log's order. Takes as many of the first batches as fit into `byteCountMax` bytes of memory.
  package func effects(
    of order: TimelineOrder, through limit: LogIndex, listed: Int, byteCountMax: Int
  ) throws(AuditError) -> OrderEffects {
    guard base.firstSequence == EventSequence(1) else { throw .incomplete(first: base.firstIndex) }
    var recorded = RecordedPayments()
    var effects = OrderEffects(order: order)
    try forEachBatch(through: limit) { header, records throws(AuditError) in
      guard recorded.byteCount <= byteCountMax || header.count == 0 else {
        effects.stoppedAfter = EventSequence(UInt64(recorded.ranges.count))
        return .stop
      }
      try decoding(header.index) { () throws(DecodeError) in
        var cursor = RecordCursor(records)
        var start = 0
        while let record = try cursor.next(in: records) {
          let stamp = try record.stamp(in: records)
          let base = recorded.bytes.count
          records.extracting(start..<record.body.upperBound).withUnsafeBytes {
            recorded.bytes.append(contentsOf: $0)
          }
          recorded.ranges.append(base..<recorded.bytes.count)
          recorded.times.append(record.isPayment ? stamp.time(order) : nil)
          recorded.hybrids.append(order == .hlc ? stamp.hybrid.logical : 0)
          recorded.eras.append(order == .hlc ? stamp.hybrid.era : 0)
          start = record.body.upperBound
        }
      }
      recorded.batches.append((recorded.ranges.count, header.stamp))
      return .proceed
    }
    let other = recorded.orderByTime
    let logged = try recorded.effects(
      inOrder: Array(recorded.ranges.indices), seed: files.hashSeed)
    let reordered = try recorded.effects(inOrder: other, seed: files.hashSeed)
    effects.movedCount = other.enumerated().count { $0.offset != $0.element }
    effects.finalBalanceCount = differences(logged.balances, reordered.balances)
    var found: [Int] = []
    for place in recorded.ranges.indices {
      guard let one = logged.effects[place], let two = reordered.effects[place] else { continue }
      let isAccepted = one.isAccepted != two.isAccepted
      let isBalance = one.sender != two.sender || one.receiver != two.receiver
      if isAccepted { effects.acceptanceCount += 1 }
      if isBalance { effects.balanceCount += 1 }
      if isAccepted || isBalance, found.count < 1 << 20 { found.append(place) }
    }
    found.sort { first, second in
      let one = logged.effects[first]?.isAccepted != reordered.effects[first]?.isAccepted
      let two = logged.effects[second]?.isAccepted != reordered.effects[second]?.isAccepted
      return one == two ? first < second : one
    }
    for place in found.prefix(listed) {
      guard let one = logged.effects[place], let two = reordered.effects[place] else { continue }
      effects.take(
        place, try recorded.draft(of: place), log: one, other: two)
    }
    return effects
  }
}

/// Number of accounts that do not have the same balance in both lists.
private func differences(_ left: [AccountBalance], _ right: [AccountBalance]) -> Int {
  struct Account: Hashable {
    let name: [UInt8]
    let currency: Currency
  }
  var balances: [Account: Int128] = [:]
  for balance in left {
    balances[Account(name: balance.name, currency: balance.currency)] = balance.minorUnits
  }
  var count = 0
  for balance in right {
    let known = balances.removeValue(
      forKey: Account(name: balance.name, currency: balance.currency))
    if known != balance.minorUnits { count += 1 }
  }
  return count + balances.count
}

extension RecordedPayments {
  /// The payment at a position. Its record has been decoded before.
  fileprivate func draft(of place: Int) throws(AuditError) -> PaymentDraft {
    try decoding(.zero) { () throws(DecodeError) in
      let record = bytes.span.bytes.extracting(ranges[place])
      guard let draft = try ClientRecord(Record(firstOf: record), in: record)?.payment(in: record)
      else { throw .invalidField("record.kind", offset: 0) }
      return draft
    }
  }
}

extension OrderEffects {
  fileprivate init(order: TimelineOrder) { self.order = order }

  fileprivate mutating func take(_ place: Int, _ draft: PaymentDraft, log: Effect, other: Effect) {
    affected.append(
      AffectedByOrder(
        sequence: EventSequence(UInt64(place) + 1), id: draft.id.text,
        outcomes: (log.code, other.code), currency: draft.currency,
        senderBalances: (log.sender, other.sender),
        receiverBalances: (log.receiver, other.receiver)))
  }
}
