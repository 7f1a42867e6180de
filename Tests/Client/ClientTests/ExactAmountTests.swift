import Testing

@testable import SyncpayClient

@Suite struct ExactAmountTests {
  @Test(arguments: ["0", "-0.05", "92233720368547758.07", "170141183460469231731687303715884.1057"])
  func `an amount keeps every digit`(text: String) {
    #expect(ExactAmount(text)?.description == text)
  }

  @Test(arguments: ["", "-", ".5", "5.", "1e3", "1.0000000000000000001", "1.2.3", "+1", "１", " 1"])
  func `other texts are no amounts`(text: String) { #expect(ExactAmount(text) == nil) }

  @Test func `wide amounts are compared without overflow`() {
    let most: ExactAmount = "99999999999999999999999999999999999999"
    let least: ExactAmount = "0.000000000000000001"
    #expect(least < most && .zero - most < .zero - least && most != least)
    #expect(
      ("999999999999.999999999999999999" + least).description == "1000000000000.000000000000000000")
    #expect(most.units(withDecimals: 1) == nil && least.units(withDecimals: 17) == nil)
  }

  @Test func `a split loses no minor unit`() throws {
    func parts(_ amount: ExactAmount, _ decimals: Int, _ shares: Int...) throws -> [String?] {
      try LedgerOperation.split(
        amount, decimals: decimals, from: "a", among: shares.map { ("b", $0) }
      )
      .map { $0.body["amount"]?.text }
    }
    #expect(try parts(100, 2, 1, 1, 1) == ["33.34", "33.33", "33.33"])
    #expect(try parts("0.05", 2, 3, 0, 7) == ["0.02", "0.00", "0.03"])
    #expect(try parts("0.01", 2, 1, 2) == ["0.00", "0.01"])
    #expect(
      try parts(1_000_000_000_000, 18, .max - 1, 1) == [
        "999999999999.999999891579782751", "0.000000108420217249",
      ])
    #expect(throws: ClientError.self) { try parts("0.001", 2, 1) }
    #expect(throws: ClientError.self) { try parts(1, 2, 0) }
    #expect(throws: ClientError.self) { try parts(1, 2, 2, -1) }
  }

  @Test func `amounts are added and compared by their values`() {
    let tenth: ExactAmount = "0.1"
    let fifth: ExactAmount = "0.20"
    #expect((tenth + fifth).description == "0.30" && tenth + fifth == "0.3")
    #expect(tenth - 1 == "-0.9" && tenth < fifth && Set([fifth, "0.2"]).count == 1)
  }
}
