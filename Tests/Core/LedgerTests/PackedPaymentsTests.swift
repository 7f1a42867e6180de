import LedgerRecords
import Bytes
import HybridTime
import Testing

/// What a node checks in the packed form of a request.
@Suite struct PackedPaymentsTests {
  private struct Payment {
    var id = Array("p-1".utf8)
    var sender = Array("a".utf8)
    var receiver = Array("b".utf8)
    var reference: [UInt8] = []

    var packed: [UInt8] {
      let flags: UInt8 = reference.isEmpty ? 1 : 3
      var bytes = [flags, 100] + Array("USD".utf8) + [UInt8(id.count)] + id
      for text in [sender, receiver, reference] where !text.isEmpty {
        bytes += [UInt8(text.count)] + text
      }
      return [UInt8(bytes.count), 0] + bytes
    }
  }

  private func read(
    _ payments: [Payment], count: UInt32? = nil
  ) throws(DecodeError) -> PackedPayments {
    var writer = ByteWriter()
    writer.append(contentsOf: PackedPayments.magic)
    writer.integer(count ?? UInt32(payments.count))
    for payment in payments { writer.append(contentsOf: payment.packed) }
    let bytes = writer.bytes
    return try PackedPayments(
      bytes.span.bytes, rules: PaymentRules(), principal: nil, mayPay: { _ in true })
  }

  @Test(arguments: [
    " a", "a ", " ", "\u{a0}a", "a\u{3000}", "a\u{200b}b", " sixteen letters and more",
    "a\u{301}".unicodeScalars.reversed().reduce(into: "") { $0.unicodeScalars.append($1) },
  ])
  func `a name that the JSON forms would change or refuse is malformed`(name: String) throws {
    let name = Array(name.utf8)
    let found = try read([Payment(sender: name), Payment(receiver: name), Payment()])
    #expect(found.problems == [.malformed, .malformed, nil])
  }

  @Test func `names may have spaces inside, and references at the ends`() throws {
    let found = try read([
      Payment(sender: Array("Zoë the  great".utf8), reference: Array(" May ".utf8)),
      Payment(sender: Array("Zoë".utf8), reference: Array("a\u{202e}b".utf8)),
    ])
    #expect(found.problems == [nil, .malformed])
  }

  @Test func `the text of a compact id is that id`() throws {
    let id = TransactionID(high: 0x0123_4567_89ab_cdef, low: 0xfedc_ba98_7654_3210)
    let found = try read([
      Payment(id: id.bytes, reference: Array("r".utf8)), Payment(id: Array("txn_x".utf8)),
    ])
    #expect(found.problems == [nil, nil])
    #expect(found.submissions.flatMap(\.identities).map(\.id.text) == [id.text, "txn_x"])
  }

  @Test func `long names and references are checked to their end`() throws {
    for length in 1...102 {
      let name = [UInt8](repeating: 0x78, count: length)
      let spoiled = name.indices.map { name[..<$0] + [0x7f] + name[($0 + 1)...] }.map(Array.init)
      let found = try read(([name] + spoiled).map { Payment(sender: $0) })
      #expect(found.problems == [length > 100 ? .malformed : nil] + spoiled.map { _ in .malformed })
      let references = try read(([name] + spoiled).map { Payment(reference: $0) })
      #expect(references.problems == [nil] + spoiled.map { _ in .malformed })
    }
  }

  /// A payment with a compact id, near the limits of the usual form, often with one wrong byte.
  private func nearlyUsual(_ random: inout SeededGenerator) -> [UInt8] {
    func pick<T>(_ choices: T...) -> T { choices[.random(in: choices.indices, using: &random)] }
    let currency = pick("USD", "USD", "USD", "USD", "JPY")
    let limit = UInt64(PaymentRules().amountUnitsMax) * (currency == "USD" ? 100 : 1)
    var writer = ByteWriter()
    writer.integer(UInt8(0))
    writer.varint(pick(0, 1, 127, 128, 70_000, limit, limit + 1, 1 << 55, 1 << 56))
    writer.append(contentsOf: currency.utf8)
    writer.integer(random.next())
    writer.integer(random.next())
    for _ in 0..<2 {
      let name = pick(
        "a", "b", "a b", "aaaaaaaa", "aaaaaaaaa", "sixteen letters.", "sixteen letters..")
      writer.varint(UInt64(name.utf8.count))
      writer.append(contentsOf: name.utf8)
    }
    var bytes = writer.bytes
    let place = Int.random(in: bytes.indices, using: &random)
    switch pick(0, 0, 0, 0, 1, 1, 2, 3, 4) {
    case 1: bytes[place] ^= 1 << pick(0, 1, 4, 5, 6, 7)
    case 2: bytes[place] = pick(0, 0x20, 0x7f, 0x80)
    case 3: bytes.removeLast(pick(1, bytes.count - place))
    case 4: bytes.insert(pick(0, 0x61, 0x80), at: pick(place, bytes.count))
    default: break
    }
    return [UInt8(bytes.count), 0] + bytes
  }

  /// The first payment of a request is never read as a usual one.
  @Test(arguments: [nil, "key-1"])
  func `a payment is read the same among others and alone`(principal: String?) throws {
    func read(_ payments: [[UInt8]]) throws -> PackedPayments {
      var writer = ByteWriter()
      writer.append(contentsOf: PackedPayments.magic)
      writer.integer(UInt32(payments.count))
      let bytes = writer.bytes + payments.joined()
      return try PackedPayments(
        bytes.span.bytes, rules: PaymentRules(), principal: principal,
        mayPay: { sender in sender.withUnsafeBytes { !$0.elementsEqual("a b".utf8) } })
    }
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let payments = (0..<8_000).map { _ in nearlyUsual(&random) }
    let together = try read(payments)
    let alone = try payments.map { try read([$0]) }
    #expect(together.problems == alone.flatMap(\.problems), "seed \(seed)")
    #expect(Set(together.problems).count == 5, "seed \(seed)")
    let expected = alone.flatMap(\.submissions).enumerated().flatMap { place, records in
      let first = stamp()
      return records.stamped(
        Stamp(reading: first.reading, hybrid: first.hybrid.advanced(by: place), node: first.node))
    }
    #expect(together.submissions.flatMap { $0.stamped(stamp()) } == expected, "seed \(seed)")
  }

  @Test func `the number of payments must be right`() {
    #expect(throws: DecodeError.invalidField("count", offset: 4)) { try read([], count: 0) }
    #expect(throws: DecodeError.invalidField(PackedPayments.countTooGreat, offset: 4)) {
      try read([Payment()], count: 8193)
    }
    #expect(throws: DecodeError.self) { try read([Payment()], count: 2) }
    #expect(throws: DecodeError.self) { try read([Payment(), Payment()], count: 1) }
  }
}
