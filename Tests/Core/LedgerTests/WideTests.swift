import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

/// Currencies with long codes or many decimals, amounts of up to 10^30, and conditions.
@Suite struct WideTests {
  private static let most = "1000000000000.000000000000000000"

  private var rules: PaymentRules {
    var rules = PaymentRules.widest
    rules.definedCurrencies = CurrencyList(
      [("ETH", 18), ("PTS", 0), ("A1", 0)].compactMap { Currency(code: $0.utf8, exponent: $1) })
    return rules
  }

  private static func pay(_ amount: String, _ currency: String = "ETH", type: String = "payment")
    -> String
  {
    "'type':'\(type)','sender':'a','receiver':'b','amount':'\(amount)','currency':'\(currency)'"
  }

  private static func group(_ members: String...) -> String {
    "'type':'group','operations':[" + members.map { "{\($0)}" }.joined(separator: ",") + "]"
  }

  private static func check(_ conditions: String, of account: String = "b") -> String {
    "'type':'check','account':'\(account)','currency':'USD',\(conditions)"
  }

  private func record(_ request: String, id: String) throws -> [UInt8] {
    var writer = ByteWriter()
    try operation(request, id: id, rules: rules).encode(stamp: stamp(), into: &writer)
    return writer.bytes
  }

  /// Applies requests with the ids 0, 1, …, each in a batch of its own.
  private func apply(_ requests: [String], to pair: inout LedgerAndModel) throws -> [ModelLedger
    .Event]
  {
    let first = pair.model.events.count
    for request in requests {
      try pair.apply(try record(request, id: "\(pair.model.events.count)"))
    }
    return Array(pair.model.events[first...])
  }

  private func pair() -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 1)
    let log = LoggedRecords()
    pair.log = log
    pair.ledger.readOriginals(from: log)
    return pair
  }

  @Test(arguments: [1, 2] as [UInt64])
  func `random wide operations and conditions agree with the model, also after a snapshot`(
    seed: UInt64
  ) throws {
    var pair = pair()
    var batches = RandomBatches(seed: seed)
    batches.refers = true
    batches.widens = true
    for round in 1...3 {
      while pair.model.events.count < 4_000 * round {
        try pair.apply(try batches.next() + pair.passTime(using: &batches.random))
      }
      let pieces = pair.ledger.pieces()
      pair.ledger = try LedgerState(pieces: pieces)
      if let log = pair.log { pair.ledger.readOriginals(from: log) }
      let again = pair.ledger.pieces()
      #expect(again == pieces)
      try pair.compare()
    }
    let fields = Set(pair.model.events.filter { $0.code == .checkFailed }.map(\.faulty))
    #expect(fields == Set(CheckOperation.fields))
    #expect(pair.model.events.contains { $0.lines.last?.change == Amount.minorUnitsMax })
  }

  @Test func `amounts and limits of 30 digits are exact`() throws {
    var pair = pair()
    let less = "999999999999.999999999999999999"
    let events = try apply(
      [
        "'type':'open_account','account':'a','currency':'ETH','floor':'-\(less)'",
        Self.pay(Self.most), Self.pay(less, type: "hold"),
        "'type':'capture','hold':'2','amount':'\(Self.most)'",
        "'type':'capture','hold':'2','amount':'999999999999.999999999999999998','reference':'r'",
        "'type':'refund','payment':'4','amount':'0.000000000000000001','metadata':{'k':'v'}",
        Self.pay("0.000000000000000003"), Self.pay("0.000000000000000002"),
        "'type':'refund','payment':'7'",
      ], to: &pair)
    #expect(
      events.map(\.code) == [
        .applied, .insufficientFunds, .applied, .aboveHold, .applied, .applied, .insufficientFunds,
        .applied, .applied,
      ])
    #expect(events.last?.lines.first?.balance == Amount.minorUnitsMax - 3)
    try pair.compare()
  }

  @Test func `all that ever moved or was held stays below 10^38`() throws {
    var pair = pair()
    _ = try apply([Self.pay("0.000000000000000001")], to: &pair)
    // The head of a snapshot ends with the turnover, here 1.
    var pieces = pair.ledger.pieces()
    var writer = ByteWriter()
    let start = Amount.turnoverLimit - 2 * Amount.minorUnitsMax
    writer.varint128(start)
    pieces[0] = pieces[0].dropLast() + writer.bytes
    pair.ledger = try LedgerState(pieces: pieces)
    pair.model.turnovers["ETH"] = start
    let least = Self.pay("0.000000000000000001")
    let events = try apply(
      [
        Self.group(Self.pay(Self.most), Self.pay(Self.most)), Self.pay(Self.most, type: "hold"),
        Self.pay(Self.most), Self.pay("999999999999.999999999999999999"), least,
        "'type':'capture','hold':'2'", "'type':'refund','payment':'4'", Self.pay("5", "A1"),
      ], to: &pair)
    #expect(
      events.map(\.code) == [
        .balanceOverflow, .applied, .balanceOverflow, .applied, .balanceOverflow, .applied,
        .balanceOverflow, .applied,
      ])
  }

  @Test func `a ledger takes 10,000 wide currencies, and its snapshot has them`() throws {
    var ledger = LedgerState(seed: 1)
    var writer = ByteWriter()
    var outcomes = [Outcome]()
    let codes = (0...Currency.wideCountMax).map { "LONG_CODE_\(10_000 + $0)" } + ["PTS"]
    for code in codes {
      try operation("'type':'define_currency','currency':'\(code)','decimals':2", id: code)
        .encode(stamp: stamp(), into: &writer)
    }
    let bytes = writer.bytes
    let count = UInt64(codes.count)
    let batch = BatchContext(
      firstSequence: EventSequence(1), count: count, hash: .zero, stamp: stamp())
    try ledger.apply(batch, records: bytes.span.bytes, outcomes: &outcomes)
    #expect(outcomes.suffix(3).map(\.code) == [.applied, .currenciesFull, .applied])
    let own = ledger.currencies
    let loaded = try LedgerState(pieces: ledger.pieces()).currencies
    #expect(loaded == own && own.map(\.code) == codes.filter { $0 != "LONG_CODE_20000" })
  }

  @Test func `a check sees the members before it, and names its first broken field`() throws {
    var pair = pair()
    let five = Self.pay("5", "USD")
    let hold = "'type':'hold','sender':'b','receiver':'a','amount':2"
    let events = try apply(
      [
        Self.group(Self.check("'entry_count':0")),
        Self.group(five, Self.check("'entry_count':1,'balance_min':5,'balance_max':'5.00'")),
        Self.group(Self.check("'available_max':0,'balance_max':0,'entry_count':0")),
        Self.group(five, Self.check("'available_max':0,'balance_max':9.99")),
        Self.group(hold, Self.check("'balance_min':5,'available_min':3.01")),
        Self.group(Self.check("'balance_min':-4.99", of: "a")),
        Self.group(Self.check("'available_max':4.99")),
        Self.group(Self.check("'entry_count':1,'available_min':5"), Self.pay("0", "USD")),
        Self.group(Self.check("'entry_count':2")),
      ], to: &pair)
    #expect(
      events.map { $0.faulty?.name ?? $0.code.name } == [
        "unknown_account", "applied", "entry_count", "balance_max", "available_min", "balance_min",
        "available_max", "applied", "applied",
      ])
    #expect(events.map(\.lines.count) == [0, 2, 0, 0, 0, 0, 0, 2, 0])
    try pair.compare()
  }

  @Test func `a currency may have a limit of its own`() throws {
    var rules = PaymentRules()
    rules.definedCurrencies = self.rules.definedCurrencies
    let given = ["IDR=20000000000", "ETH=0.5", "A1=1e30", "EUR=1e30", "JPY=2.5"].map {
      rules.addLimit($0)
    }
    let wrong = ["IDR=1", "BTC", "btc=1", "BTC=0", "BTC=-1", "BTC=1e31", "=1"].map {
      rules.addLimit($0)
    }
    #expect(!given.contains(false) && !wrong.contains(true))
    let limits = ["IDR", "ETH", "A1", "EUR", "JPY", "USD"].map { code in
      rules.currency(Array(code.utf8)).map(rules.amountLimit)
    }
    #expect(
      limits == [
        2_000_000_000_000, 500_000_000_000_000_000, Amount.minorUnitsMax, 1 << 63 - 1, 2,
        100_000_000,
      ])
    #expect(throws: OperationError.self) {
      try operation(Self.pay("0.500000000000000001"), rules: rules)
    }
    let all = try operation(Self.pay("all") + ",'balancing':'sender'", rules: rules)
    #expect(all.content.asPayment?.minorUnits == 500_000_000_000_000_000)
  }

  @Test func `the nearest name corrects each part, and is one that the client may read`() throws {
    var ledger = LedgerState(seed: 1)
    let names = (0..<3000).map { "wallets/c\($0)" } + ["shop", "shops/tea/till", "secret/ann"]
    _ = try ledger.apply(names.map { try draft($0, "1", "bank", $0) })
    let expected = [
      "wallet/c2999": "wallets/c2999", "wallets/c17x": "wallets/c17", "shpo": "shop",
      "shop/tee/till": "shops/tea/till", "secret/an": nil, "zebra": nil, "wallets/nobody": nil,
    ]
    for (typed, name) in expected {
      let allowed = ["bank", "shop", "wallets/"].map { NameRange(prefix: Array($0.utf8)) }
      let found = ledger.nearestName(to: Array(typed.utf8), within: allowed)
      #expect(found.map { String(decoding: $0, as: UTF8.self) } == name, "\(typed)")
    }
  }
}
