import LedgerRecords
import PaymentFiles
import Testing

@Suite struct ValueDateTests {
  private func file(_ date: String) -> String {
    "transaction_id,sender,receiver,amount,currency,Booking date\nt,a,b,5,EUR,\"\(date)\"\n"
  }

  private func opened(_ text: String, column: String?) throws -> PaymentFile {
    var options = ReadingOptions()
    options.dateColumn = column
    options.today = "2026-01-01"
    return try PaymentFile(FileInput(Array(text.utf8)), options)
  }

  private func request(_ text: String, column: String? = "booking_date") throws -> String {
    var file = try opened(text, column: column)
    return String(decoding: try file.next(countMax: 1)[0].body, as: UTF8.self)
  }

  @Test(arguments: [
    "2026-11-30", " 2026/11/30 ", "20261130", "30.11.2026", "30.11.26", "30/11/2026", "11/30/2026",
    "30 Nov 2026", "November 30, 2026", "30-NOV-26", "2026-11-30 23:59:00",
    "2026-11-30T23:30:00-05:00", "30. Nov. 2026", "30 de noviembre de 2026", "30NOV26", "30112026",
    "30/11/26", "1796040000", "1796040000.5",
  ])
  func `a date that has one meaning is read`(written: String) throws {
    #expect(try request(file(written)).hasSuffix(#""value_date":"2026-11-30"}"#))
  }

  @Test(arguments: [
    "2026-02-30", "1969-12-31", "46356", "2026-11", "2026-11-30x", "1.2.3", "12:30",
    "2026-11-30 2026-12-01", "3 marks 2026", "9999-01-01", "٣٠.١١.٢٠٢٦",
  ])
  func `what is no date is refused by its line`(written: String) {
    let message = refusal(file(written)) { $0.dateColumn = "6" }
    #expect(message.hasPrefix("line 2: the date ") && message.contains("is invalid"))
  }

  @Test func `day and month must not be ambiguous`() throws {
    let message = refusal(file("03/04/2026")) { $0.dateColumn = "6" }
    #expect(
      message.hasSuffix("--date-order dmy reads 2026-04-03, and --date-order mdy reads 2026-03-04.")
    )
    #expect(try request(file("04/04/2026")).contains("2026-04-04"))
    #expect(try request(file("03.04.2026")).contains("2026-04-03"))
  }

  /// The days of a history with these dates, or its refusal.
  private func days(_ dates: String..., order: DateOrder? = nil, isPipe: Bool = false) -> String {
    var options = ReadingOptions()
    options.isHistory = true
    options.today = "2026-01-01"
    options.dateOrder = order
    options.zone = .sample
    let rows = dates.enumerated().map { "t\($0),a,b,5,EUR,\($1)\n" }
    let text = "transaction_id,sender,receiver,amount,currency,date\n" + rows.joined()
    do {
      var file = try PaymentFile(FileInput(Array(text.utf8), isPipe: isPipe), options)
      return try file.next(countMax: .max).map(\.valueDate).joined(separator: " ")
    } catch { return error.message }
  }

  @Test(arguments: [false, true])
  func `another row or an option gives the order`(isPipe: Bool) {
    #expect(days("02/03/2024", "01/15/2024", isPipe: isPipe) == "2024-02-03 2024-01-15")
    #expect(days("15/01/2024 10:00", "2/3/2024", isPipe: isPipe) == "2024-01-15 2024-03-02")
    #expect(days("02/03/24", "01/15/24", isPipe: isPipe) == "2024-02-03 2024-01-15")
    #expect(
      days("02/03/2024", "03.04.2024", order: .mdy, isPipe: isPipe) == "2024-02-03 2024-03-04")
    #expect(days("24-Oct-03", "24/10/04", order: .ymd, isPipe: isPipe) == "2024-10-03 2024-10-04")
    #expect(days("30/11/2024", order: .mdy, isPipe: isPipe).hasSuffix("--date-order states."))
    #expect(
      days("02/03/2024", "30/01/2024", "01/30/2024", isPipe: isPipe).contains("another order"))
    #expect(days("02/03/24", "30/01/24", "01/30/24", isPipe: isPipe).contains("is not a date in"))
  }

  @Test func `a date in another form proves no order, and a history may span many years`() {
    for other in ["2024-01-30", "30.01.2024", "30 Jan 2024"] {
      #expect(days("02/03/2024", other).contains("is ambiguous"))
    }
    #expect(days("15/01/25", "24/02/25").contains("--date-order ymd reads 2015-01-25"))
    #expect(days("15/01/25", "31/01/25") == "2025-01-15 2025-01-31")
  }

  @Test func `months have names in several languages`() {
    #expect(
      days("3. Okt. 2025", "1 März 2025", "2 févr. 2025", "5 mrt 2025", "9-dic-25", "4 juil. 2025")
        == "2025-10-03 2025-03-01 2025-02-02 2025-03-05 2025-12-09 2025-07-04")
    #expect(days("4 jui 2025").contains("is invalid"))
  }

  @Test func `seconds since 1970 are booked on their day in the zone of the books`() {
    #expect(days("1769902200", "1769900399") == "2026-02-01 2026-01-31")
    #expect(days("1769902200000").contains("is invalid"))
    #expect(days("2026-01-01", "1234567890").contains("unlike the others"))
  }

  @Test func `a file has day and month in one order`() throws {
    let message = refusal(file("30/11/2026") + "u,a,b,5,EUR,11/30/2026\n") { $0.dateColumn = "6" }
    #expect(message.hasPrefix("line 3") && message.contains("another order"))
    #expect(try request(file("30/11/2026") + "u,a,b,6,EUR,Nov 30 2026\n").contains("2026-11-30"))
  }

  @Test func `a column value_date is read, and another one must be named`() throws {
    let own = file("2026-11-30").replacing("Booking date", with: "Value Date")
    #expect(try request(own, column: nil).contains(#""value_date":"2026-11-30""#))
    #expect(refusal(file("2026-11-30")).contains("'Booking date': '2026-11-30'"))
    #expect(refusal(file("2026-11-30")) { $0.dateColumn = "day" }.contains("must be 'day'"))
  }

  @Test func `a row without a date among others needs an option`() throws {
    #expect(days("2024-01-02", "").hasPrefix("line 3: the row has no date, and line 2 has one"))
    #expect(days("", "2024-01-02", isPipe: true).contains("--date DAY"))
    var options = ReadingOptions()
    options.dateColumn = "6"
    options.date = Day(text: "2026-01-05".utf8)
    var dated = try PaymentFile(
      FileInput(Array((file("2026-01-02") + "u,a,b,1,EUR,").utf8)), options)
    #expect(try dated.next(countMax: 9).map(\.valueDate) == ["2026-01-02", "2026-01-05"])
  }

  @Test func `a date too far ahead refuses the file`() throws {
    #expect(try request(file("2027-01-02")).contains("2027-01-02"))
    let message = refusal(file("26.11.30")) {
      $0.dateColumn = "6"
      $0.today = "2026-01-01"
    }
    #expect(message.contains("is read as 2030-11-26, which is more than 366 days ahead"))
  }

  @Test func `a blank cell is no date, and JSON must have the key`() throws {
    #expect(try !request(file(" ")).contains("value_date"))
    let object = #"{"transaction_id":"t","sender":"a","receiver":"b","amount":5,"date":"1.2.2026"}"#
    #expect(try request(object, column: "date").contains("2026-02-01"))
    #expect(refusal(object) { $0.dateColumn = "day" }.contains("no key 'day'"))
  }
}
