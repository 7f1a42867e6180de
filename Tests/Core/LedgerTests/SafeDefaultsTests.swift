import Bytes
import Ledger
import LedgerRecords
import Testing

/// The rules that feature level 10 changes, each beside its result at level 9.
@Suite struct SafeDefaultsTests {
  private func pay(
    _ sender: String, _ receiver: String, _ amount: String, as type: String = "payment"
  )
    -> String
  {
    "'type':'\(type)','sender':'\(sender)','receiver':'\(receiver)','amount':\(amount)"
  }

  private func set(_ state: String, _ more: String = "") -> String {
    "'type':'change_account','account':'ann','state':'\(state)'\(more)"
  }

  @Test(arguments: [9, 10] as [Int64], ["payment", "hold"])
  func `all is moved whole, or not at all`(level: Int64, type: String) throws {
    var ledger = try Wallets(level: level)
    let sweep = pay("ann", "bank", "'all'", as: type) + ",'balancing':'sender'"
    try ledger.send(pay("bank", "ann", "1000000"))
    #expect(try ledger.send(sweep) == "1000000")
    for amount in ["1000000", "0.01"] { try ledger.send(pay("bank", "ann", amount)) }
    #expect(try ledger.send(sweep) == (level == 10 ? "above_amount_max" : "1000000"))
  }

  @Test(arguments: [(9, "80", "80 0"), (10, "80", "30 50"), (10, "95", "30 65"), (10, "9", "9 0")])
  func `only the last forced capture takes more than its hold`(
    level: Int64, total: String, taken: String
  ) throws {
    var ledger = try Wallets(level: level)
    try ledger.send(pay("promo", "shop", "30", as: "hold"), id: "promo")
    try ledger.send(pay("cash", "shop", "50", as: "hold"), id: "cash")
    let legs = ["promo", "cash"].map {
      "{'type':'capture','hold':'\($0)','amount':'rest','force':true}"
    }
    let clearing = "'type':'group','total':\(total),'operations':[\(legs[0]),\(legs[1])]"
    #expect(try ledger.send(clearing) == taken)
  }

  @Test(arguments: [9, 10] as [Int64])
  func `freezing or blocking weakens no state without lift`(level: Int64) throws {
    let states = ["open", "receive_only", "frozen", "closed"]
    var ledger = try Wallets(level: level)
    try ledger.send("'type':'open_account','account':'ann'")
    for (strictness, present) in states.enumerated() {
      for (place, new) in states.enumerated() {
        try ledger.send(set("open"))
        try ledger.send(set(present))
        let isWeaker = level == 10 && place > 0 && place < strictness
        #expect(try ledger.send(set(new)) == (isWeaker ? "state_stricter" : ""))
        if isWeaker { #expect(try ledger.send(set(new, ",'lift':true")) == "") }
      }
    }
  }

  @Test func `lift raises no level, and its retry across an upgrade is the same request`() throws {
    let request = set("frozen", ",'lift':true")
    var earlier = PaymentRules()
    earlier.featureLevel = FeatureLevel.base
    for text in [request, "'type':'group','operations':[{\(request)}]"] {
      let before = try operation(text, rules: earlier)
      let after = try operation(text)
      #expect([before.featureLevel, after.featureLevel] == [9, 10])
      var writer = ByteWriter()
      after.encode(stamp: stamp(), into: &writer)
      let bytes = writer.bytes
      let read = try ClientRecord(Record(firstOf: bytes.span.bytes), in: bytes.span.bytes)
      let fingerprint = read?.fingerprint(in: bytes.span.bytes)
      #expect(read?.featureLevel == 10 && fingerprint == before.fingerprint)
    }
  }
}
