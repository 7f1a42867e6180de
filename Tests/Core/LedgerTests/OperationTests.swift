import LedgerRecords
import Bytes
import HybridTime
import PlainText
import Ledger
import LedgerModel
import Testing

/// An operation from the members of its request.
func operation(
  _ members: String, id: String = "x", rules: PaymentRules = PaymentRules()
) throws(OperationError) -> ClientOperation {
  let bytes = Array("{\(members)}".replacing("'", with: "\"").utf8)
  var parser = OperationParser()
  try parser.read(json: bytes.span.bytes)
  try parser.add("transaction_id", Array(id.utf8), from: "the test")
  try parser.check(rules: rules) { TransactionID(high: 1, low: 1) }
  return parser.operation
}

@Suite struct OperationTests {
  private static func open(_ name: String, _ rest: String = "") -> String {
    "'type':'open_account','account':'\(name)'\(rest)"
  }

  private static func change(_ name: String, _ rest: String) -> String {
    "'type':'change_account','account':'\(name)',\(rest)"
  }

  private static func pay(_ names: String, _ amount: String, _ balancing: String? = nil) -> String {
    "'type':'payment','sender':'\(names.prefix(1))','receiver':'\(names.suffix(1))',"
      + "'amount':'\(amount)'" + (balancing.map { ",'balancing':'\($0)'" } ?? "")
  }

  /// Requests in order, each with its code and with the minor units that balancing moved.
  private static let stories: [String: [(String, OutcomeCode, Int64?)]] = [
    "floors": [
      (open("a", ",'floor':-10"), .applied, nil), (open("a"), .accountExists, nil),
      (pay("ab", "10.01"), .insufficientFunds, nil), (open("b", ",'floor':0"), .applied, nil),
      (pay("ab", "10"), .applied, nil), (change("a", "'floor':'5'"), .applied, nil),
      (pay("ba", "1"), .applied, nil), (pay("ab", "0.01"), .insufficientFunds, nil),
      (change("a", "'floor':'unlimited'"), .applied, nil), (pay("ab", "999"), .applied, nil),
    ],
    "ceilings": [
      (open("b", ",'ceiling':'5.00'"), .applied, nil), (pay("ab", "5.01"), .aboveCeiling, nil),
      (pay("ab", "5"), .applied, nil), (change("b", "'ceiling':1"), .applied, nil),
      (pay("ba", "1"), .applied, nil), (pay("ab", "0.01"), .aboveCeiling, nil),
      (change("b", "'floor':0"), .applied, nil), (pay("ab", "0.01"), .aboveCeiling, nil),
      (change("b", "'ceiling':null"), .applied, nil), (pay("ab", "50"), .applied, nil),
    ],
    "states": [
      (change("a", "'state':'frozen'"), .unknownAccount, nil), (pay("ab", "1"), .applied, nil),
      (change("a", "'state':'closed'"), .balanceNotZero, nil),
      (change("a", "'state':'frozen','expected_version':2"), .versionDiffers, nil),
      (change("a", "'state':'frozen','expected_version':1"), .applied, nil),
      (pay("ba", "1"), .accountFrozen, nil), (change("a", "'state':'open'"), .applied, nil),
      (pay("ba", "1"), .applied, nil), (change("b", "'state':'closed'"), .applied, nil),
      (pay("ab", "1"), .accountClosed, nil), (change("a", "'state':'frozen'"), .applied, nil),
      (pay("ab", "1"), .accountFrozen, nil), (pay("ba", "1"), .accountClosed, nil),
    ],
    "balancing": [
      (pay("ab", "all", "sender"), .applied, 0), (pay("ab", "30"), .applied, nil),
      (change("b", "'floor':5"), .applied, nil), (pay("bc", "7", "sender"), .applied, 700),
      (pay("bc", "all", "sender"), .applied, 1800), (pay("ca", "all", "both"), .applied, 2500),
      (pay("da", "all", "receiver"), .applied, 500), (pay("da", "9", "receiver"), .applied, 0),
      (change("a", "'ceiling':2"), .applied, nil), (pay("da", "9", "receiver"), .applied, 200),
      (pay("bd", "all", "receiver"), .insufficientFunds, nil),
    ],
    "currencies": [
      ("'type':'define_currency','currency':'PTS','decimals':0", .applied, nil),
      ("'type':'define_currency','currency':'PTS','decimals':0", .currencyExists, nil),
    ],
  ]

  @Test(arguments: stories.keys.sorted())
  func `the rules decide as the table says`(story: String) throws {
    var pair = LedgerAndModel(seed: 1)
    for (number, (request, code, moved)) in try #require(Self.stories[story]).enumerated() {
      var writer = ByteWriter()
      try operation(request, id: "\(number)").encode(stamp: stamp(), into: &writer)
      try pair.apply(writer.bytes)
      #expect(pair.model.events.last?.code == code, "\(request)")
      if let moved { #expect(pair.model.events.last?.lines.last?.change == Int128(moved)) }
    }
    try pair.compare()
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `random operations agree with the model`(seed: UInt64) throws {
    var pair = LedgerAndModel(seed: seed)
    var batches = RandomBatches(seed: seed)
    while pair.model.events.count < 15_000 { try pair.apply(try batches.next()) }
    try pair.compare()
    let missing = Set(OutcomeCode.allCases).subtracting(pair.model.events.map(\.code))
    #expect(
      missing
        == Self.referringCodes.union([
          .balanceOverflow, .sameAccount, .exponentMismatch, .accountsFull, .checkFailed,
          .currenciesFull, .periodClosed, .periodNotOver, .zoneDiffers, .periodChanged,
          .aboveAmountMax, .stateStricter,
        ]))
  }

  /// The outcomes that need a hold or a refund.
  private static let referringCodes: Set<OutcomeCode> = [
    .holdUnknown, .holdCaptured, .holdVoided, .holdExpired, .amountTooPrecise, .aboveHold,
    .paymentUnknown, .aboveRefundable, .holdsFull, .holdsOpen, .belowCaptured, .aboveSpendingLimit,
    .amountChanged, .operationUnknown, .totalNotReached, .currencyDiffers,
  ]

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `random holds, groups and refunds agree with the model`(seed: UInt64) throws {
    var pair = LedgerAndModel(seed: seed)
    var batches = RandomBatches(seed: seed)
    let log = LoggedRecords()
    pair.log = log
    pair.ledger.readOriginals(from: log)
    while pair.model.events.count < 15_000 {
      batches.refers = pair.model.events.count > 7_000
      try pair.apply(try batches.next() + pair.passTime(using: &batches.random))
    }
    try pair.compare()
    // The tables of `HoldTests` have these.
    let missing = Self.referringCodes.subtracting(pair.model.events.map(\.code))
    #expect(missing.isSubset(of: [.holdsFull, .holdsOpen, .amountTooPrecise, .belowCaptured]))
  }

  @Test func `the model finds a fast loop that ignores ceilings`() throws {
    var pair = LedgerAndModel(seed: 1, canary: .ignoresCeilings)
    var batches = RandomBatches(seed: 1)
    var difference = String?.none
    while difference == nil, pair.model.events.count < 15_000 {
      difference = try pair.difference(try batches.next())
    }
    #expect(difference?.contains("aboveCeiling") == true)
  }

  @Test func `a trial says what will happen, and changes nothing`() throws {
    var ledger = LedgerState(seed: 1)
    let requests = [Self.open("a", ",'floor':-1"), Self.pay("ab", "1"), Self.pay("ab", "1")]
    let operations = try requests.enumerated().map { try operation($1, id: "\($0)") }
    let balances = try ledger.dryRun(operations).map {
      $0.rejection == nil ? $0.entries.map(\.entry.sums.balance) : nil
    }
    #expect(balances == [[], [-100, 100], nil])
    let counts = (ledger.accountCount, ledger.currencies.count)
    #expect(counts == (0, 0))
    #expect(try ledger.apply([draft("p", "5", "a", "b")]).map(\.code) == [.applied])
  }

  @Test func `a payment without details has the record of the old routes`() throws {
    let plain = try operation(Self.pay("ab", "007.50") + ",'metadata':{},'reference':null")
    #expect(plain.unstamped == (try draft("x", "7.5", "a", "b").unstamped))
  }

  @Test func `a fingerprint covers the request, and not the node's limit`() throws {
    let small = try #require(PaymentRules(amountUnitsMax: 5))
    let all = Self.pay("ab", "all", "sender")
    #expect(try operation(all, rules: small).fingerprint == operation(all).fingerprint)
    let requests = [
      all, Self.pay("ab", "0.01", "sender"), Self.pay("ab", "1000000", "sender"), Self.open("a"),
      Self.pay("ab", "0.01"), Self.change("a", "'currency':'USD'"),
      Self.change("a", "'floor':null"), Self.open("a", ",'metadata':{'k':'','l':'v'}"),
    ]
    #expect(Set(try requests.map { try operation($0).fingerprint }).count == requests.count)
    #expect(
      try operation(Self.open("a", ",'metadata':{'l':'v','k':''}")) == operation(requests[7]))
  }

  private static let refusals: [(String, String)] = [
    ("'account':'a'", "type"), ("'type':'loan'", "type"), ("'type':'open_account'", "account"),
    (open(" "), "account"), (open("a", ",'flor':1"), "nearest is floor"),
    (open("a", ",'floor':'none'"), "unlimited"), (open("a", ",'floor':'--1'"), "floor"),
    (open("a", ",'ceiling':0.001"), "too_precise"), (open("a", ",'floor':-1e30"), "too_large"),
    (open("a", ",'currency':'PTS'"), "currencyUnknown"), (open("a", ",'account':'b'"), "duplicate"),
    (open("a", ",'metadata':{'k':1}"), "metadata"), (open("a", ",'metadata':{'':'v'}"), "metadata"),
    (open("a", ",'metadata':{'k':'\(String(repeating: "é", count: 512))'}"), "metadata"),
    (open("a", ",'transaction_id':'y'"), "differs"), (change("a", "'state':'shut'"), "frozen"),
    (change("a", "'expected_version':1.5"), "expected_version"), (pay("ab", "all"), "balancing"),
    (pay("ab", "0", "both"), "amountNotPositive"), (pay("aa", "1", "both"), "sameAccount"),
    ("'type':'define_currency','currency':'EUR','decimals':2", "ISO 4217"),
    ("'type':'define_currency','currency':'PTS','decimals':19", "0 to 18"),
    ("'type':'define_currency','currency':'A','decimals':0", "2 to 15"),
    ("'type':'define_currency','currency':'1INCH','decimals':0", "beginning with a letter"),
    ("'type':'define_currency','currency':'ABCDEFGHIJKLMNOP','decimals':0", "2 to 15"),
    ("'type':'define_currency','currency':'usdc','decimals':0", "capital"),
    ("'type':'check','account':'a','entry_count':1", "type"), (pay("ab", "0"), "amountNotPositive"),
    ("'type':'group','operations':[{'type':'check','account':'a'}]", "at least one"),
    (
      "'type':'group','operations':[{'type':'hold','sender':'a','receiver':'b','amount':0}]",
      "amountNotPositive"
    ),
  ]

  @Test(arguments: refusals)
  func `a wrong request is refused with its cause`(request: String, cause: String) {
    let problem = #expect(throws: OperationError.self) { try operation(request) }
    #expect("\(String(describing: problem))".contains(cause))
  }

  @Test func `every kind of clients is an operation, and its samples decode`() throws {
    for kind in EventKind.allCases {
      #expect(kind.isFromClient == (kind.type.writer == .client))
      for sample in kind.type.samples(stamp()) where kind.isFromClient {
        var writer = ByteWriter()
        (sample as any EventContent).encode(into: &writer)
        let bytes = writer.bytes
        let record = try Record(firstOf: bytes.span.bytes)
        let client = try ClientRecord(record, in: bytes.span.bytes)
        let operation = client?.operation(in: bytes.span.bytes)
        #expect(operation?.unstamped.stamped(stamp()) == bytes)
        #expect(operation?.unstamped.identities == ClientRecord.identities(in: bytes.span.bytes))
      }
    }
  }
}
