import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Testing

/// Payments in their usual form are read in another way than all others, except the last ones of a
/// batch. Nothing may depend on it.
@Suite struct UsualPaymentTests {
  /// A number of random length, so that its encoding has every length.
  private func number(_ bits: Int, _ random: inout SeededGenerator) -> UInt64 {
    let count = Int.random(in: 0...bits, using: &random)
    return count == 0 ? 0 : random.next() >> UInt64(64 - count)
  }

  private func randomStamp(_ random: inout SeededGenerator) -> Stamp {
    let status = ClockStatus.allCases.randomElement(using: &random) ?? .synchronized
    let reference = ClockReference.allCases.randomElement(using: &random) ?? .local
    let reading = ClockReading(
      rawNanoseconds: Int64(bitPattern: random.next()) >> 2,
      correctionNanoseconds: Int64(number(40, &random)) - 1000,
      boundNanoseconds: Int64(number(63, &random)), epoch: UInt32(number(32, &random)),
      status: status, reference: reference)
    return Stamp(
      reading: reading,
      hybrid: HybridTimestamp(
        era: Int.random(in: 0..<8, using: &random) == 0 ? 3 : 0,
        wallNanoseconds: reading.correctedNanoseconds &+ Int64(number(30, &random)),
        logical: UInt32(number(32, &random))),
      node: NodeID(UInt16(1 + number(9, &random))))
  }

  private func randomPayment(_ random: inout SeededGenerator) throws -> AnyEvent {
    func name(_ random: inout SeededGenerator, most: Int = 97) -> String {
      let letters = "abcdefghijklmnopqrstuvwxyz 0123456789~" + (random.next() % 4 == 0 ? "é" : "")
      let count = Int.random(in: 0...(Bool.random(using: &random) ? 18 : most), using: &random)
      return "x" + String((0..<count).map { _ in letters.randomElement(using: &random) ?? "a" })
        + "x"
    }
    // One bit turns the last kind into the text of a compact id, which a record must not have.
    let ids = [
      nil, name(&random).replacing(" ", with: "-").replacing("é", with: "e"),
      "txo_" + TransactionID(high: random.next(), low: 1).text.dropFirst(4),
    ]
    let id = ids[Int.random(in: ids.indices, using: &random)]
    var payment = try draft(
      id ?? TransactionID(high: random.next(), low: random.next()).text,
      "\(1 + number(19, &random))", "s" + name(&random), "r" + name(&random),
      ["USD", "JPY", "KWD"].randomElement(using: &random) ?? "USD",
      reference: Bool.random(using: &random) ? name(&random, most: 198) : nil)
    if Int.random(in: 0..<3, using: &random) == 0 {
      payment.principal = String(repeating: "k", count: .random(in: 1...70, using: &random))
    }
    return .payment(Payment(draft: payment, stamp: randomStamp(&random)))
  }

  @Test func `only valid payments are skipped as usual ones, anywhere in a batch`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    var counts = [true: 0, false: 0]
    var skipCount = 0
    for _ in 0..<20_000 {
      var bytes = records([try randomPayment(&random)])
      let body = Record.headerByteCount..<bytes.count
      if Bool.random(using: &random) {
        bytes[Int.random(in: body, using: &random)] ^= 1 << UInt8.random(in: 0..<8, using: &random)
      }
      let following = (0..<200).map { _ in UInt8.random(in: 0...255, using: &random) }
      let record = Record(kindNumber: EventKind.payment.rawValue, body: body)
      let isAccepted = (try? TransferView(record, in: bytes.span.bytes).stamp) != nil
      for records in [bytes, bytes + following] {
        var cursor = RecordCursor(records.span.bytes)
        if cursor.skipUsualPayments(in: records.span.bytes) > 0 {
          #expect(isAccepted && cursor.offset == bytes.count, "seed \(seed): \(bytes)")
          skipCount += 1
        }
      }
      counts[isAccepted, default: 0] += 1
    }
    #expect(counts.values.allSatisfy { $0 > 300 } && skipCount > 300, "seed \(seed)")
  }

  @Test func `payments have the same result together and alone`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    var payments = try (0..<1_500).map { _ in try randomPayment(&random) }
    payments += payments.prefix(200)
    var together = LedgerState(seed: 1)
    var alone = LedgerState(seed: 2)
    let outcomes = try together.apply(bytes: records(payments), count: payments.count)
    let single = try payments.flatMap { try alone.apply(bytes: records([$0]), count: 1) }
    #expect(outcomes == single, "seed \(seed)")
    #expect(outcomes.filter { $0.code == .duplicate }.count > 150, "seed \(seed)")
    #expect(together.balances() == alone.balances(), "seed \(seed)")
  }
}
