import HostFiles
import PaymentFiles
import SegmentLog
import Testing

@Suite struct SurveyTests {
  /// Long names, so that every part of the temporary file gets pieces.
  private static let name = String(repeating: "n", count: 90)
  private static let rows = (0..<20_000).map { "t\($0),a,\(name)\u{e9}\($0),0.01,EUR,\n" }.joined()

  private func survey(_ more: String) throws(FileFault) -> FileSurvey {
    let input = FileInput(Array((header + Self.rows + more).utf8))
    return try PaymentFile(input, ReadingOptions(), heldCountMax: 100) {
      PosixFileSystem().temporaryFileIfPossible()
    }.survey
  }

  @Test func `rows that do not fit into memory are compared too`() throws {
    let repeated = try survey("t500,a,\(Self.name)\u{e9}500,0.010,eur,\n")
    #expect(repeated.rowCount == 20_001 && repeated.repeatedCount == 1)
    #expect(repeated.totals.values.map(\.minorUnits) == [20_000])
    #expect(repeated.warnings.count == 1 && repeated.warnings[0].contains("502 and line 20002"))
    for more in ["t500,a,b,1,EUR,", "u,a,\(Self.name)e\u{301}500,1,EUR,"] {
      let fault = #expect(throws: FileFault.self) { try survey(more) }
      #expect(fault?.message.hasPrefix("line 20002: ") == true)
      #expect(fault?.message.contains("line 502") == true)
    }
  }

  @Test func `a pipe is not read beyond the part that is paid`() throws {
    let pieces = [header, "t,a,b,1,EUR,\n", "u,a,b,2,EUR,\n", "broken\n"].map { Array($0.utf8) }
    var readCount = 0
    let pipe = FileInput(isPipe: true) { _ in
      readCount += 1
      return pieces.dropFirst(readCount - 1).first ?? []
    }
    var file = try PaymentFile(pipe, ReadingOptions())
    #expect(try file.next(countMax: 2).count == 2 && readCount == 3)
    #expect(throws: FileFault.self) { try file.next(countMax: 2) }
  }

  @Test func `ids and prefixes that a spreadsheet changes are known`() throws {
    for prefix in ["dec", "May", "Okt", "2026", "2026-12", "12", "1e"] {
      #expect(SpreadsheetIDs.isFragile(prefix: prefix), "\(prefix)")
    }
    for prefix in ["run", "salaries-2026-12", "decisions", "202612", "run-dec"] {
      #expect(!SpreadsheetIDs.isFragile(prefix: prefix), "\(prefix)")
    }
    for (id, count) in [("000417", 1), ("2026122700000000101", 1), ("417", 0), ("12e45f", 0)] {
      let file = try PaymentFile(FileInput(Array("\(header)\(id),a,b,1,,".utf8)), ReadingOptions())
      #expect(file.survey.warnings.count == count, "\(id)")
    }
  }
}
