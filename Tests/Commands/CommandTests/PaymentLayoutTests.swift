import PaymentFiles
import Testing

@testable import syncpay

@Suite struct PaymentLayoutTests {
  @Test func `a layout has the options and what its file has shown`() throws {
    var options = ReadingOptions()
    try options.set([
      ("column", "receiver=Payee"), ("column", "value_date=Day"), ("from", "shop"), ("signed", ""),
      ("ignore-column", "Long note"), ("only", "State=Due"), ("currency", "eur"),
    ])
    let head = "transaction_id;Payee;amount;Day;\"Long\nnote\";State\n"
    let first = head + "t;ann;1,50;13/01/2026;x;due\nu;bo;2;31/01/2026;y;due\n"
    let layout = try PaymentFile(FileInput(Array(first.utf8)), options).layout.layoutText
    var saved = try ReadingOptions(layout: FileInput(Array(layout.utf8)))
    let next = head + "v;ann;-1.250;03/04/2026;x;due\nw;bo;2;03/04/2026;y;paid\n"
    func rows() throws -> [String] {
      var file = try PaymentFile(FileInput(Array(next.utf8)), saved)
      return try file.next(countMax: 9).map(\.csv)
    }
    #expect(try rows() == ["v,ann,shop,1250,EUR,,2026-04-03"])
    try saved.set([("only", "state=paid"), ("date-order", "mdy")])
    #expect(try rows() == ["w,shop,bo,2,EUR,,2026-03-04"])
    for text in ["signs amount", "signed no", "column x=1", "currency", "from a\nfrom b"] {
      #expect(throws: FileFault.self) { try ReadingOptions(layout: FileInput(Array(text.utf8))) }
    }
  }
}
