import LedgerRecords
import PaymentFiles
import Testing

/// Files as `syncpay import` reads them.
@Suite struct HistoryTests {
  private let start = "transaction_id,sender,receiver,amount,currency,"

  private func file(_ text: String, isHistory: Bool = true) throws(FileFault) -> PaymentFile {
    var options = ReadingOptions()
    options.isHistory = isHistory
    options.zone = .sample
    options.dateColumn = isHistory ? nil : "date"
    return try PaymentFile(FileInput(Array(text.utf8)), options)
  }

  private func operations(_ text: String) throws -> [String] {
    var file = try file(text)
    return try file.next(countMax: .max).map {
      String(decoding: $0.operation(hasMetadata: true), as: UTF8.self)
    }
  }

  private func fault(_ text: String) -> String {
    do { return "read \(try file(text).survey.rowCount)" } catch { return error.message }
  }

  @Test(arguments: [
    ("2026-01-31 23:30:00+00", "02-01"), ("2026-01-31T22:59:59.999Z", "01-31"),
    ("2026-07-31T22:00Z", "08-01"), ("20260131T233000Z", "02-01"), ("20260131T1800-05:00", "02-01"),
    ("2026-01-31 23:30:00", "01-31"),
    ("2026-01-31 6:00 PM -0500", "02-01"), ("2026-01-31 12:30 am +05:30", "01-30"),
    ("31.01.2026 23:00:00 UTC", "02-01"), ("2026-02-01 00:30:00 +0200 EET", "01-31"),
    ("2026-01-31T22:59:60Z", "01-31"), ("2026-01-31t23:30:00z", "02-01"),
    ("2026-01-31T24:00:00", "02-01"), ("2026-01-31T18:00:00-05:00[America/New_York]", "02-01"),
  ])
  func `a time with an offset is booked on its day in the zone of the books`(
    time: String, day: String
  ) throws {
    #expect(try operations(start + "date\na,b,c,1,EUR,\(time)")[0].contains("\"2026-\(day)\""))
  }

  @Test(arguments: [
    ("created_utc", "23:30", "02-01"), ("Created (UTC)", "23:30+01:00", "01-31"),
    ("timeGMT", "22:30", "01-31"), ("Date (UTC-05:00)", "18:00", "02-01"),
    ("date GMT+9", "07:00", "01-30"), ("createdutc", "24:00", "02-01"),
    ("date_utc-12", "", "01-31"),
    ("outcome_time", "23:30", "01-31"), ("created_pst", "23:30", "warning"),
    ("Date (America/New_York)", "23:30", "warning"),
  ])
  func `a column's name may give the zone of its times`(name: String, time: String, day: String)
    throws
  {
    var options = ReadingOptions()
    options.isHistory = true
    options.zone = .sample
    options.dateColumn = "6"
    let text = start + "\(name)\na,b,c,1,EUR,2026-01-31 \(time)"
    var file = try PaymentFile(FileInput(Array(text.utf8)), options)
    let isWarned = file.survey.warnings.contains { $0.contains("local to the books") }
    #expect(try (isWarned ? "warning" : file.next(countMax: 1)[0].valueDate.suffix(5)) == day)
  }

  @Test func `a zone that is not clear is refused, and pay warns of an offset`() throws {
    for zone in ["CST", "+1x", "+25:00"] {
      #expect(fault(start + "date\na,b,c,1,EUR,2026-01-31 23:30 \(zone)").contains("is ambiguous"))
    }
    var paid = try file(start + "date\na,b,c,1,EUR,2026-01-31 23:30+00", isHistory: false)
    #expect(paid.survey.warnings.contains { $0.contains("offset") })
    #expect(try paid.next(countMax: 1)[0].valueDate == "2026-01-31")
  }

  @Test func `value_date precedes date, and dates under another name must be named`() throws {
    let json = #"{"transaction_id":"a","sender":"b","receiver":"c","amount":1,"#
    for text in [
      start + "Date,Value Date\na,b,c,1,EUR,2026-01-01,2026-01-02",
      json + #""value_date":"2026-01-02","date":"2026-01-01"}"#,
    ] {
      #expect(try operations(text)[0].contains("2026-01-02"))
    }
    for text in [
      start + "booked_on\na,b,c,1,EUR,2026-01-01", json + #""created":"2026-01-01T10:00Z"}"#,
    ] {
      #expect(fault(text).contains("have values, but are not read"))
    }
    #expect(
      fault(start + "date\na,b,c,1,EUR,2026-01-01\na,b,c,1,EUR,2026-01-02").contains(
        "another payment"))
  }

  @Test func `each row keeps the day that it states`() throws {
    #expect(
      try operations(start + "value_date,date\na,b,c,1,EUR,,2026-01-02")[0].contains("2026-01-02"))
    for (column, cell) in [
      ("timestamp", "2026-01-01T10:00Z"), ("day", "20260101"), ("Belegdatum", "0103"),
      ("created_ms", "1767261600000"), ("made_at", "1767261600"),
    ] {
      #expect(
        fault(start + "\(column)\na,b,c,1,EUR,\(cell)").contains("have values, but are not read"))
    }
    #expect(fault(start + "date\na,b,c,1,EUR,0001-01-01T00:00:00Z").contains("before 1970"))
  }

  @Test func `ids from a prefix stay with their rows when lines are added above`() throws {
    var options = ReadingOptions()
    options.isHistory = true
    options.idPrefix = "old"
    for title in ["", "sep=,\n\n"] {
      let text = title + start + "date\n,b,c,1,EUR,\n\nown,b,c,2,EUR,\n,b,c,4,EUR,\n"
      var file = try PaymentFile(FileInput(Array(text.utf8)), options)
      #expect(try file.next(countMax: 9).map { $0[.transactionID] } == ["old-1", "own", "old-3"])
    }
  }

  @Test func `a negative amount reverses its row only with an option`() throws {
    let text = header + "t,a,b,-5.00,EUR,\nu,a,b,(1),EUR,\nv,a,b,2,EUR,\n"
    #expect(try file(text).survey.firstRefused[0].reason.contains("--signed"))
    #expect(
      try read(text) { $0.isSigned = true } == [
        "t b>a 5.00 EUR ", "u b>a 1.00 EUR ", "v a>b 2.00 EUR ",
      ])
    let table = "receiver,amount,currency\nb,-5,EUR\nc,2,EUR\nSubtotal,-3,EUR\nd,1,EUR\n"
    #expect(
      refusal(table) {
        $0.isSigned = true
        $0.sender = "a"
        $0.idPrefix = "x"
      }
      .hasPrefix("line 4: 'Subtotal' gets the sum"))
  }

  @Test func `metadata comes from columns and from objects`() throws {
    let json = #"{"transaction_id":"a","sender":"b","receiver":"c","amount":1,"#
    for text in [
      start + "metadata.Currency,metadata.n\na,b,c,1,EUR,7,",
      json + #""metadata":{"Currency":7,"n":null}}"#, json + #""metadata.Currency":"7"}"#,
    ] {
      #expect(try operations(text)[0].hasSuffix(#""metadata":{"Currency":"7"}}"#))
    }
    #expect(fault(start + "metadata.a,metadata.a\na,b,c,1,EUR,1,2").contains("specified twice"))
  }

  @Test func `a currency in a title is not taken for the one with which its code begins`() throws {
    let voucher = try #require(Currency(code: "GBP_VOUCHER".utf8, exponent: 2))
    for title in ["amount GBP_VOUCHER", "amount_gbp_voucher", "GBP_VOUCHER amount"] {
      let text = "transaction_id,sender,receiver,\(title)\na,b,c,40"
      #expect(
        try read(text) {
          $0.columns[.amount] = title
          $0.currencies = CurrencyList([voucher])
        }
          == ["a b>c 40.00 GBP_VOUCHER "])
    }
    let titles = ["amount GBP_VOUCHER": "line 2", "GBP_AMOUNT": "paid [\"a b>c 40.00 GBP "]
    for (title, start) in titles {
      #expect(
        refusal("transaction_id,sender,receiver,\(title)\na,b,c,40") { $0.columns[.amount] = title }
          .hasPrefix(start))
    }
  }

  @Test func `stated balances are numbers in any notation`() throws {
    func read(_ rows: String) throws(FileFault) -> [StatedBalance] {
      try StatedBalance.all(
        in: FileInput(Array(("Account;Date;Currency;Balance\r\n" + rows).utf8)), ReadingOptions())
    }
    let all = try read(
      "a;31.12.2022;eur;1.250\nb;2022-12-31;EUR;-1.010,5000\nc;2022-12-31;EUR;-0,00\n")
    #expect(zip(all, [125_000, -101_050, 0]).allSatisfy { $0.equals($1) && !$0.equals($1 + 1) })
    #expect(!all[1].equals(101_050))
    #expect(try "\(read("a;02/01/2022;EUR;1\na;01/31/2022;EUR;1\n")[0].day)" == "2022-02-01")
    for rows in ["", "a;2022-12-31;EUR\n", "a;2022-12-31;EUR;1.250\n", "a;2022-12-31;XYZ9;1\n"] {
      #expect(throws: FileFault.self) { try read(rows) }
    }
  }
}
