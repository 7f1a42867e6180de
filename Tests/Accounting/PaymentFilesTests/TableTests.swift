import LedgerRecords
import PaymentFiles
import Testing

/// Tables as people keep them.
@Suite struct TableTests {
  private static func payouts(_ options: inout ReadingOptions) {
    options.sender = "shop"
    options.currency = "EUR"
    options.idPrefix = "p"
  }

  private static func numbered(_ options: inout ReadingOptions) {
    payouts(&options)
    options.columns = [.receiver: "1", .amount: "2", .reference: "3"]
  }

  private func survey(_ text: String, _ change: (inout ReadingOptions) -> Void) throws -> FileSurvey
  {
    var options = ReadingOptions()
    change(&options)
    return try PaymentFile(FileInput(Array(text.utf8)), options).survey
  }

  @Test func `without a header, the last cells are optional`() throws {
    #expect(
      try read("a,10.00\nb,20.00,x\nc,30.50,y,\n", Self.numbered) == [
        "p-1 shop>a 10.00 EUR ", "p-2 shop>b 20.00 EUR x", "p-3 shop>c 30.50 EUR y",
      ])
    #expect(try read("a,10.00,\"x\ny\"\nb,2,x; 5\n", Self.numbered).count == 2)
    #expect(try read("a,2,x; more\n", Self.numbered) == ["p-1 shop>a 2.00 EUR x; more"])
    for split in ["a,80,50,x\nb,2,y\n", "b,2,y\na,80,50,x\n"] {
      #expect(refusal(split, Self.numbered).contains("needs quotation marks"))
    }
    #expect(refusal("a,10.00,x\nb,2", Self.numbered).contains("truncated"))
  }

  @Test func `each line that is not paid is named`() throws {
    let titled = try survey("Payouts\nName,n/a,Note\na,1,x\n", Self.numbered)
    #expect(titled.skipped.map(\.line) == [1, 2])
    let joined = try survey("Title\nreceiver,amount\na,1\nreceiver,amount\nb,5\n", Self.payouts)
    #expect(joined.skipped.map(\.line) == [1, 4] && joined.rowCount == 2)
    #expect(refusal("a,1\nreceiver,amount\nb,5\n", Self.payouts).contains("looks like a payment"))
    for empty in ["", "[]", "receiver,amount\n"] {
      #expect(try survey(empty, Self.payouts).warnings == ["the file has no payment."])
    }
  }

  @Test(arguments: [
    "Total,30.01,", "TOTAL:,999,", "Итого,30,\nc,1,z", "Sum of both,29.99,z", "合計,31,",
    "Gesamtbetrag EUR,7,",
    "c,-2,z\nAll sums,28,z\nd,1,z", "Kopā kopumā,30,", "Všechno,30,", "a Ergebnis,30,z\nd,1,z",
    "Monatssumme,30,z",
  ])
  func `a total is no payment`(rows: String) throws {
    let bytes = Array("receiver,amount,reference\na,10,x\nb,20,y\n\(rows)\n".utf8)
    for isPipe in [false, true] {
      let fault = #expect(throws: FileFault.self) { try read(bytes, isPipe: isPipe, Self.payouts) }
      #expect(fault?.message.contains("Remove the row") == true)
    }
  }

  @Test func `a payment may look like a total`() throws {
    let rows = "a,10,x\nTotal,80,fuel\nTotal Oil,5,y\nb,95,z\n"
    #expect(try survey(rows, Self.numbered).warnings.map { $0.prefix(7) } == ["line 4:"])
    #expect(refusal("Total,30\na,10\nb,20\n", Self.numbered).contains("rows below"))
  }

  @Test(
    arguments: [
      ("Amount (EUR)", nil, "5.00 EUR"), ("amountJPY", nil, "5 JPY"),
      ("sum_in_chf", "CHF", "5.00 CHF"),
      ("Amount (EUR)", "USD", "--currency says USD"), ("Betrag €", nil, "not its currency"),
      ("Amount (ETH)", nil, "'ETH'"), ("Amount USD1", nil, "'USD1'"),
      ("Amount in sats", nil, "'sats'"), ("amount_btc", nil, "'BTC'"),
      ("Amount (salary)", "EUR", "5.00 EUR"),
      ("Amount (cUSD)", nil, "'CUSD'"), ("Amount (net)", "EUR", "5.00 EUR"),
      ("Betrag €", "EUR", "5.00 EUR"), ("amount_cents", "EUR", "'cents'"),
      ("Amount of all", nil, "5.00 USD"), ("TOP UP AMOUNT", nil, "5.00 USD"),
      ("AMOUNT (TRY)", nil, "5.00 TRY"),
    ] as [(String, String?, String)])
  func `the name of the amount may have its currency`(name: String, given: String?, part: String) {
    let texts = [
      "transaction_id,sender,receiver,\(name)\nt,a,b,5\n",
      #"{"transaction_id":"t","sender":"a","receiver":"b","\#(name)":5}"#,
    ]
    for text in texts {
      #expect(
        refusal(text) {
          $0.columns = [.amount: name]
          $0.currency = given
        }.contains(part))
    }
  }

  @Test func `a name that is not the account's is refused`() throws {
    let spaced = "de89 3704 0044 0532 0130 00"
    let compact = "DE89370400440532013000"
    for row in ["1.23457E+17,b", "a,1.23457E+17"] {
      #expect(refusal("\(header)t,\(row),5,EUR,").contains("--allow-spreadsheet-ids"))
    }
    let file = "\(header)t,a,\(spaced),5,EUR,"
    #expect(refusal(file).contains("another account than '\(compact)'"))
    #expect(try read(file) { $0.compactsIBANs = true } == ["t a>\(compact) 5.00 EUR "])
    #expect(try read(file) { $0.allowsSimilarNames = true } == ["t a>\(spaced) 5.00 EUR "])
    let wrong = try survey("\(header)t,a,\(compact.dropLast())1,5,EUR,") { _ in }
    #expect(wrong.hasInvalidIBAN)
    for (name, isInvalid) in [
      (compact.dropLast(), true), (compact + "0", true), (compact[...], false),
    ] {
      #expect(try survey("\(header)t,a,\(name),5,EUR,") { _ in }.hasInvalidIBAN == isInvalid)
    }
  }
}
