import Bytes
import LedgerModel
import Testing

@testable import Ledger
@testable import LedgerRecords

/// Payments between accounts that were open before their batch are applied and indexed by account
/// numbers, all others by names. Nothing may depend on it.
@Suite struct OpenAccountsTests {
  /// Names that differ only in their length, after their sixteenth byte, or not at all.
  private static let names =
    (1...20).map { String(repeating: "a", count: $0) }
    + ["sixteen letters.x", "sixteen letters.y", "é"]

  /// New payments, retries and reused ids.
  private func payments(_ count: Int, _ random: inout SeededGenerator) -> [PaymentDraft] {
    func name() -> [UInt8] { Array((Self.names.randomElement(using: &random) ?? "a").utf8) }
    var drafts: [PaymentDraft] = []
    for _ in 0..<count {
      let earlier = drafts.randomElement(using: &random)
      let kind = Int.random(in: 0..<20, using: &random)
      let new = PaymentDraft(
        id: (kind == 0 ? earlier?.id : nil) ?? TransactionID(high: random.next(), low: 1),
        amountMinorUnits: .random(in: 1...1_000, using: &random), currency: .usd, sender: name(),
        receiver: name(), reference: kind == 2 ? [0x72] : nil)
      drafts.append(kind == 1 ? earlier ?? new : new)
    }
    return drafts
  }

  @Test func `outcomes and balances are those of a model, with and without overdraft`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    var rest = payments(20_000, &random)[...]
    var pair = LedgerAndModel(seed: seed)
    while !rest.isEmpty {
      let batch = Array(rest.prefix(.random(in: 1...150, using: &random)))
      rest = rest.dropFirst(batch.count)
      try pair.apply(records(batch))
      let change = PolicyChange(
        stamp: stamp(), key: .overdraft, value: .random(in: 0...1, using: &random))
      try pair.apply(records([.policy(change)]))
    }
    try pair.compare()
    #expect(Set(pair.model.events.map(\.code)).count == 6, "seed \(seed)")
  }

  @Test func `the collected keys are those of the records`() throws {
    func names(_ keys: LookupKeys) -> Set<[UInt64]> {
      Set(zip(keys.names, keys.nameEvents).map { [$0, UInt64($1) >> LookupKeys.nameStretchShift] })
    }
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let drafts = payments(17_000, &random)
    var read = LookupKeys(SipHash(keyOf: .zero))
    var ledger = LedgerState(seed: seed)
    ledger.collectKeys(from: EventSequence(1), under: read.hash)
    for first in stride(from: 0, to: drafts.count, by: 100) {
      let bytes = records(Array(drafts[first..<first + 100]))
      _ = try ledger.apply(bytes: bytes, count: 100)
      let isRead = read.appendPayments(of: bytes.span.bytes, from: UInt32(first))
      try #require(isRead)
    }
    let taken = ledger.takeKeys()
    let collected = try #require(taken)
    #expect(collected.ids == read.ids && collected.idEvents == read.idEvents, "seed \(seed)")
    #expect(names(collected) == names(read), "seed \(seed)")
    #expect(collected.names.count < read.names.count / 4, "seed \(seed)")
  }

  @Test func `the keys of an operation are its id and the accounts that it names`() throws {
    var batches = RandomBatches(seed: 3)
    batches.refers = true
    let hash = SipHash(keyOf: .zero)
    func key(_ text: [UInt8]) -> UInt64 { hash.hash(text.indices, in: text.span.bytes) }
    var kinds: Set<EventKind?> = []
    for _ in 0..<100 {
      let batch = try batches.next(countMax: 60)
      let bytes = batch.span.bytes
      var (keys, cursor) = (LookupKeys(hash), RecordCursor(bytes))
      let isRead = keys.appendPayments(of: bytes, from: 0)
      var (ids, names, event) = ([UInt64](), Set<[UInt64]>(), UInt64(0))
      while let record = try cursor.next(in: bytes) {
        defer { event += 1 }
        guard let operation = try ClientRecord(record, in: bytes)?.operation(in: bytes) else {
          continue
        }
        kinds.insert(record.kind)
        ids.append(key(operation.id.indexedBytes))
        let unnamed = operation.content.references.map { _ in ClientOperation.unnamedAccounts }
        names.formUnion(
          (operation.content.accounts.map(\.name) + unnamed).map { [key($0), event] })
      }
      #expect(isRead && keys.ids == ids)
      #expect(Set(zip(keys.names, keys.nameEvents).map { [$0, UInt64($1)] }) == names)
    }
    #expect(kinds.count >= 8)
  }

  /// Random hashes would use 1 − e^−¼ of the slots: 7,248.
  @Test(
    arguments: [0, 1, 2, .max] as [UInt64], ["", "a", "account-", "account-10", "longer-account-"])
  func `numbered names spread over the table`(seed: UInt64, prefix: String) {
    let hasher = NameHasher(seed: seed)
    let slots = (0..<8_192).map { number in
      let name = Array("\(prefix)\(number)".utf8)
      return hasher.name(0..<name.count, in: name.span.bytes, CurrencyMark(narrow: .usd)).hash
        % 32_768
    }
    #expect(Set(slots).count > 7_000)
  }
}
