import Testing

extension CommandResult {
  /// Whether the summary of `syncpay pay --file` has these counts. On a busy host the command may
  /// retry a request, and then counts its payments as "made now or before".
  func hasPaid(_ made: Int, before: Int = 0, refused: Int = 0) -> Bool {
    guard let summary = (output + errors).firstMatch(of: #/(\d+) payments: (\d+ made[^.]*)\./#)
    else { return false }
    let parts = summary.2.matches(of: #/(\d+) ([a-z ]+)/#)
    func count(_ name: Substring) -> Int { parts.first { $0.2 == name }.flatMap { Int($0.1) } ?? 0 }
    return Int(summary.1) == made + before + refused && count("refused") == refused
      && count("made") <= made && count("made before") <= before
      && count("made") + count("made before") + count("made now or before") == made + before
  }
}

@Suite struct FileSummaryTests {
  @Test(arguments: [
    ("3 made, 2 made before", true), ("1 made, 4 made now or before", true), ("5 made", false),
    ("4 made, 1 made now or before", false), ("2 made, 2 made before, 1 undecided", false),
  ])
  func `a retry may hide which payments are new, but nothing else`(counts: String, fits: Bool) {
    let result = CommandResult(status: 0, output: "5 payments: \(counts).", errors: "")
    #expect(result.hasPaid(3, before: 2) == fits)
  }
}
