import Testing

@testable import syncpay

@Suite struct `Exact decimals` {
  @Test func `a tenth three times is three tenths`() throws {
    let tenth = try #require(MoneySum("0.1"))
    let fifth = try #require(MoneySum("0.2"))
    let threeTenths = try #require(MoneySum("0.3"))
    #expect(tenth + tenth + tenth == MoneySum("0.30"))
    #expect((tenth + fifth).description == "0.30")
    #expect(tenth + tenth + tenth + -threeTenths == .zero)
  }

  @Test(arguments: [
    ("900000000000.01", "900000000000.01"), ("-150.75", "-150.75"), ("-0.05", "-0.05"),
    ("7", "7.00"), ("0.00", "0.00"), ("-0", "0.00"), ("1.125", "1.125"), ("0.0001", "0.0001"),
  ])
  func `sums have two decimals, or as many more as they need`(_ text: String, _ shown: String) {
    #expect(MoneySum(text)?.description == shown)
  }

  @Test(arguments: [
    "", "-", ".5", "5.", "1e3", "1.2.3", "--1", "1,5", " 1", "٣", "0.0000000000000000001",
  ])
  func `anything else is not an amount`(_ text: String) {
    #expect(MoneySum(text) == nil)
  }

  @Test func `a text with too many digits is not an amount`() {
    #expect(MoneySum(String(repeating: "9", count: 38)) != nil)
    #expect(MoneySum(String(repeating: "9", count: 39)) == nil)
  }

  @Test func `cents are hundredths`() {
    #expect(MoneySum(cents: 15_075).description == "150.75")
    #expect(MoneySum(cents: 1).description == "0.01")
  }
}
