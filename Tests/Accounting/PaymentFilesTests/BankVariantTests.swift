import LedgerRecords
import PaymentFiles
import Testing

/// Statements in which a row could be lost, or be given to the wrong day or account.
@Suite struct BankVariantTests {
  private func booked(_ text: String, _ settings: [(String, String)] = [], accounts: [String] = [])
    throws(FileFault) -> [String]
  {
    var options = BankFileOptions()
    try options.set(settings)
    var files = StatementFiles(options)
    files.accountNumbers = accounts
    try files.read(FileInput(Array(text.utf8)), named: "f")
    return files.statements.map {
      $0.entries.filter(\.isBooked).map { "\($0.date) \($0.amount.text(in: "EUR"))" }.joined(
        separator: ", ")
    }
  }

  private func fault(_ read: () throws -> [String]) -> String {
    do { return "\(try read())" } catch { return (error as? FileFault)?.message ?? "" }
  }

  @Test(arguments: [
    ("03OCT25", "dmy"), ("3Oct2025", "dmy"), ("031025", "dmy"), ("10032025", "mdy"),
    ("251003", "ymd"), ("20251003", "dmy"),
  ])
  func `a date without separators is read`(date: String, order: String) throws {
    #expect(
      try booked("Date;Amount\n\(date);-5,00\n", [("date-order", order)]) == ["2025-10-03 -5.00"])
  }

  @Test(arguments: ["3. Okt. 2025", "3 de octubre de 2025", "03-ott-25", "1759485600"])
  func `a statement may have the dates that a history may have`(date: String) throws {
    #expect(try booked("Date;Amount\n\(date);-5,00\n") == ["2025-10-03 -5.00"])
    #expect(
      fault { try booked("Date;Amount\n1234567890;-5,00\n03.10.2025;1\n") }.contains("line 2"))
  }

  @Test func `a row without a posting date is pending, and no advice drops the booked ones`() throws
  {
    let dated =
      "Transaction Date,Posted Date,Text,Amount\n2025-11-20,,Diner,-40\n"
      + "2025-11-13,2025-11-14,Diner,-28\n"
    #expect(try booked(dated) == ["2025-11-14 -28.00"])
    let bare = "Date,Text,Amount\n,Diner,-40\n2025-11-14,Diner,-28\n"
    #expect(fault { try booked(bare) }.hasSuffix("--word 'unbooked='."))
    #expect(try booked(bare, [("word", "unbooked=")]) == ["2025-11-14 -28.00"])
  }

  @Test func `a column with the wanted account and others must be named`() throws {
    let text = "Date,Card,Amount\n2025-11-03,****2222,-45\n2025-11-04,****4444,-320\n"
    #expect(fault { try booked(text, accounts: ["11112222"]) }.contains("--column account=2"))
    #expect(try booked(text, [("column", "account=2")], accounts: ["11112222"]).count == 2)
  }

  @Test func `the sections of an account in one group of BAI2 are one statement`() throws {
    let section = "03,4711,EUR,,,,/\n16,409,2000,,,,PARKING\n49,2000,3/\n"
    let text =
      "01,BANK,SHOP,251104,0600,1,,,2/\n02,SHOP,BANK,1,251103,,EUR,2/\n"
      + "\(section)\(section)98,4000,2,8/\n99,4000,1,10/\n"
    #expect(try booked(text) == ["2025-11-03 -20.00, 2025-11-03 -20.00"])
  }
}
