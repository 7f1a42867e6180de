import LedgerRecords
import PaymentFiles
import Testing

@Suite struct AmountTests {
  private func file(_ amounts: String..., in currency: String = "EUR") -> String {
    header + amounts.enumerated().map { "t\($0),a,b,\"\($1)\",\(currency),\n" }.joined()
  }

  @Test(
    arguments: [
      ("1,250.00", "1250.00"), ("1.250,00", "1250.00"), ("1\u{202f}250,00", "1250.00"),
      ("1’250.00", "1250.00"), ("1 250", "1250.00"), ("1.250.000", "1250000.00"),
      ("1,25,000.5", "125000.50"), ("1,25E+03", "1250.00"), ("0.250", "0.25"), (",5", "0.50"),
      ("12.5000", "12.50"), ("1250.000", "1250.00"), ("+0080.50", "80.50"), ("€ 5", "5.00"),
      ("5 eur", "5.00"),
    ])
  func `an amount that has one meaning is read`(written: String, meant: String) throws {
    #expect(try read(file(written)) == ["t0 a>b \(meant) EUR "])
  }

  @Test(arguments: [
    "1.250", "1,250", "999.000", "€1.250", "10.999.99", "1,2,3", "12 34", "1.250,000.5", "5k", "$5",
    "5 USD", "abc", "1-2", "1e", "5%", "1,250.00.", "٥",
  ])
  func `any other is refused by its line and its text`(written: String) {
    #expect(refusal(file("5", written)).hasPrefix("line 3: the amount '\(written)' "))
  }

  @Test func `a currency with many decimals makes no amount less ambiguous`() throws {
    let token = CurrencyList([try #require(Currency(code: "ERC20".utf8, exponent: 6))])
    #expect(refusal(file("1.250", in: "ERC20")) { $0.currencies = token }.contains("ambiguous"))
    let read = try read(file("2.5 ERC20", in: "ERC20")) { $0.currencies = token }
    #expect(read == ["t0 a>b 2.500000 ERC20 "])
  }

  @Test func `a later row or an option decides what a mark means`() throws {
    #expect(try read(file("1.250", "7", "0,5")).first == "t0 a>b 1250.00 EUR ")
    #expect(try read(file("1.250", "7", "0.5")).first == "t0 a>b 1.25 EUR ")
    #expect(try read(file("3.000", in: "JPY")) { $0.decimalMark = .comma } == ["t0 a>b 3000 JPY "])
    #expect(try read(file("1.250", in: "KWD")) == ["t0 a>b 1.250 KWD "])
    #expect(try read(file("1.250", "0,5", in: "KWD")).first == "t0 a>b 1250.000 KWD ")
    #expect(refusal(file("0.5", "0,5")).contains("'0.5' in line 2"))
    #expect(refusal(file("0.5")) { $0.decimalMark = .comma }.contains("no decimal comma"))
  }
}
