import LedgerRecords
import Foundation
import Testing

@Suite struct OutcomeTableTests {
  /// `SYNCPAY_WRITE_DOCS` writes the table.
  @Test func `the manual has every rejection with its cause and cure`() throws {
    let path = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appendingPathComponent("../../../Sources/Manual/Reference/API.md").standardized
    let rows = OutcomeCode.allCases.filter { $0.isRejection && $0 != .idReused }.map { code in
      let rejection = Rejection(code)
      return
        "| `\(code.name)` | \(rejection.field.map { "`\($0)`" } ?? "") | \(rejection.reason) |\n"
    }
    let page = try String(contentsOf: path, encoding: .utf8)
    let start = try #require(page.range(of: "| cause and cure |\n| --- | --- | --- |\n")).upperBound
    let end = try #require(page[start...].range(of: "\n## ")).lowerBound
    if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil {
      try page.replacingCharacters(in: start..<end, with: rows.joined())
        .write(to: path, atomically: true, encoding: .utf8)
    } else {
      #expect(page[start..<end] == rows.joined())
    }
  }
}
