import TerminalKit
import SyncpayClient
import PaymentFiles
import PlainText

/// Prints the results of an import: for display after each step, as JSON in one object at the end.
struct ImportReport {
  private let format: OutputFormat
  /// The number of expected balances, or nil if none were given.
  private let balanceCount: Int?
  private let distinctCount: Int
  private let noun: RowNoun
  private var json: JSONDocument

  init(_ survey: FileSurvey, _ format: OutputFormat, balanceCount: Int?) {
    self.format = format
    self.balanceCount = balanceCount
    noun = RowNoun(survey)
    distinctCount = survey.rowCount - survey.repeatedCount
    json = survey.addingSkipped(to: [
      "payments": .number("\(survey.rowCount)"), "repeated": .number("\(survey.repeatedCount)"),
      "totals": survey.totalsJSON, "made": .number("0"),
    ])
  }

  private func print(_ lines: [String]) {
    guard format == .table else { return }
    for line in lines { Terminal.line(line.printable) }
  }

  /// The results of the checks.
  mutating func show(_ findings: LedgerFindings, _ differences: [BalanceCheck.Difference]) {
    print(findings.lines)
    json = json.setting(["ledger"], to: findings.json)
    show(differences, isForecast: true)
  }

  mutating func show(afterwards differences: [BalanceCheck.Difference]) {
    show(differences, isForecast: false)
  }

  private mutating func show(_ differences: [BalanceCheck.Difference], isForecast: Bool) {
    guard let balanceCount else { return }
    print(differences.lines(of: balanceCount, isForecast: isForecast))
    json = json.setting(
      ["balances"],
      to: [
        "stated": .number("\(balanceCount)"), "forecast": .bool(isForecast),
        "differences": differences.json,
      ])
  }

  /// Shows what was sent. Throws unless the ledger has all rows.
  mutating func conclude(_ sender: ImportSender, madeBefore: Int) throws(CommandFailure) {
    let made = sender.counts.made
    let before = sender.counts.madeBefore + madeBefore
    let restCount: Int = distinctCount - made - before
    print(
      sender.failures.map {
        "line \($0.line), \($0.id):"
          + " \($0.isRejected ? "rejected, and needs a new id" : "refused"): \($0.reason)"
      } + [
        "Booked \(noun.counted(made))."
          + (before == 0 ? "" : " Booked before: \(ReportText.grouped(before)).")
          + (restCount == 0 ? "" : " Remaining: \(ReportText.grouped(restCount)).")
      ])
    let failures: [JSONDocument] = sender.failures.map {
      [
        "line": .number("\($0.line)"), "transaction_id": .string($0.id),
        "outcome": $0.isRejected ? "rejected" : "refused", "reason": .string($0.reason),
      ]
    }
    for (name, count) in [("made", made), ("made_before", before), ("remaining", restCount)] {
      json = json.setting([name], to: .number("\(count)"))
    }
    json = json.setting(["failures"], to: .array(failures))
    let again: String = "run the same command again: it continues, and books nothing twice."
    if let interruption = sender.interruption {
      throw CommandFailure(interruption.reason, interruption.message + " Then " + again)
    }
    guard !failures.isEmpty else { return }
    throw CommandFailure(
      .refused,
      "the ledger has changed since the check, so no further batch was sent. Remove the cause,"
        + " give each rejected row a new id, and \(again)")
  }

  func finish() {
    if format == .json { Terminal.data(json.description) }
  }
}
