import Foundation
import Testing

/// Text that users see has the words of the manual.
@Suite struct WordingTests {
  /// Phrases to avoid, each with the usual word.
  private static let replacements = [
    "answer": "response", "answers": "responses", "answered": "responded",
    "stamp": "timestamp", "stamps": "timestamps", "damaged": "corrupted", "cut off": "truncated",
    "left out": "omitted", "leave out": "omit", "go on": "continue", "goes on": "continues",
    "authority": "CA", "authorities": "CAs", "say --": "pass", "give --": "pass",
    "ask again": "retry", "tries": "attempts", "rights": "permissions", "anew": "again",
    "astride": "on either side", "mend": "fix", "demands": "requires", "hazard": "warning",
  ]

  /// Checks the literals of several words, without interpolations and without those of assertions.
  private func violations(_ file: SourceFile) -> [String] {
    var found = [String]()
    var assertionDepth = 0
    for (number, (line, code)) in zip(file.lines, file.code).enumerated() {
      if assertionDepth > 0
        || ["precondition", "assert", "fatalError"].contains(where: code.hasBytes)
      {
        assertionDepth = max(
          0, assertionDepth + code.count { $0 == "(" } - code.count { $0 == ")" })
        continue
      }
      guard line != code, !line.hasBytes("// ") else { continue }
      let lower = line.lowercased()
      for (phrase, usual) in Self.replacements where lower.hasBytes(phrase) {
        let text = lower.replacing(
          #/\\\((?:[^()]|\([^()]*\))*\)|"[^" ]*"|'\{[^ ]*\}'|--accept-rights/#, with: "X")
        if text.hasToken(phrase), !code.lowercased().hasToken(phrase) {
          found.append("\(file.place(number + 1)): write '\(usual)' instead of '\(phrase)'")
        }
      }
    }
    return found
  }

  @Test func `messages, help texts and descriptions use the manual's words`() {
    for file in SourceTree.files where file.folder != "Development" {
      for violation in violations(file) { Issue.record("\(violation)") }
    }
  }

  @Test func `the check finds a word in a message, but not in a name or a field`() {
    let text = #"""
      let answer = row["stamp"]
      throw Failure("no node answered: \(answer.text)")
      precondition(isKnown, "the answer is known")
      """#
    #expect(
      violations(SourceFile(path: "a", text: text)) == [
        "a:2: write 'responded' instead of 'answered'"
      ])
  }

  @Test func `the guides and the reference have at most 50,000 words`() {
    let pages = SourceTree.pages.filter { $0.contains(#/Manual/(Guides|Reference)//#) }
    let counts = pages.map { SourceTree.text($0).utf8.split { $0 == 0x20 || $0 == 0x0a }.count }
    #expect((30_000...50_000).contains(counts.reduce(0, +)))
  }

  @Test func `every help text has an example, and names a page of the manual`() {
    var count = 0
    for file in SourceTree.files where file.folder == "Commands" {
      let pages = file.lines.filter { $0.hasBytes(" page: \"") }.compactMap {
        $0.firstMatch(of: #/page: "(\w+)"/#)?.1
      }
      #expect(
        file.code.count { $0.hasBytes("CommandConfiguration(") } == pages.count, "\(file.path)")
      for page in pages {
        #expect(
          SourceTree.pages.contains { $0.hasSuffix("/\(page).md") && $0.hasBytes("/Manual/") })
      }
      count += pages.count
    }
    #expect(count > 100)
  }
}
