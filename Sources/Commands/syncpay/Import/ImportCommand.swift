import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText

/// The command `syncpay import`.
struct ImportCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "import", abstract: "Import the history of another ledger.",
    discussion: Help.text(
      example: "syncpay import history.csv --balances month-ends.csv --open-accounts --dry-run",
      """
      Reads the same files as 'syncpay pay --file'. A column value_date or date gives the day of \
      each row, and a time with an offset is converted to the time zone of the books. Columns \
      named metadata.KEY become metadata. With --journal, the lines of each entry become one \
      atomic payment or group. The output of 'hledger print -O csv' is recognized as a journal.

      Nothing is sent until the whole file has been checked against the ledger. After an \
      interruption, run the same command again: it continues, and books nothing twice. --timeout \
      is the limit for each request.

      Exit codes: 0 the ledger has all rows, and the balances agree; 1 rows would be or were \
      rejected, or balances differ; 2 no definite response in time; 64 the command line is \
      invalid, or a file is ambiguous or cannot be read.
      """,
      page: "Migrate"))

  @Argument(help: "The payments, oldest first; - is standard input.")
  var file: String

  @Flag(
    help: "Read journal lines with transaction_id, account, and debit and credit or one amount.")
  var journal: Bool = false

  @Flag(help: "Stop after the checks.")
  var dryRun: Bool = false

  @Option(
    help: ArgumentHelp(
      "In a journal with one amount, the word that marks a debit or a credit: debit=D. Repeatable.",
      valueName: "meaning=text"))
  var word: [String] = []

  @Flag(help: "Book rows although they count against today's spending limits.")
  var useSpendingLimits: Bool = false

  @Flag(help: "Open the accounts that do not exist, with the default limits.")
  var openAccounts: Bool = false

  @Flag(help: "Also post the rows that violate today's limits. This needs the role force.")
  var force: Bool = false

  @Option(
    help: ArgumentHelp(
      "A CSV file with the expected balances: date, account, currency, balance.", valueName: "file"
    ))
  var balances: String?

  @Option(name: .customLong("from"), help: "The account that pays, for rows without a sender.")
  var sender: String?

  @Option(
    help: "The currency for rows without one.",
    transform: { NameText.trimmed($0).uppercased() })
  var currency: String?

  @Option(
    help: ArgumentHelp("The date of rows without one.", valueName: "day"), transform: Day.typed)
  var date: Day?

  @Option(
    name: .customLong("ids"),
    help: ArgumentHelp(
      "Generate an id for each row that has none, from this prefix and the row's position. In a"
        + " journal, put the prefix before each id."))
  var idPrefix: String?

  @Option(help: "The decimal mark of amounts, if one like 1.250 is ambiguous.")
  var decimalMark: DecimalMark?

  @OptionGroup(title: "How the file is read") var fileOptions: PaymentFileOptions
  @OptionGroup var nodes: NodeOptions

  func validate() throws {
    guard file != "-" || balances != "-" else {
      throw ValidationError("only one of the files can be standard input.")
    }
    guard !journal || sender == nil else {
      throw ValidationError("--from and --journal cannot be combined.")
    }
  }

  func perform() async throws {
    do {
      var options: ReadingOptions = try fileOptions.reading(
        file, idPrefix: idPrefix,
        Layout.settings([
          "journal": [journal ? "" : nil], "word": word, "from": [sender], "currency": [currency],
          "decimal-mark": [decimalMark?.rawValue],
        ]))
      options.date = date
      // That copy is numbered by line, so its payments would get other ids here.
      if let idPrefix { try IDCopy(path: file, prefix: idPrefix).requireAbsent() }
      let input = try HostInput(file)
      try await nodes.withLedger(waits: true) { try await run(input, options, $0) }
    } catch let fault as FileFault {
      throw CommandFailure(.usage, fault.text(outcome: "No row was sent."))
    }
  }

  private func run(_ input: HostInput, _ given: ReadingOptions, _ ledger: LedgerClient) async throws
  {
    let (options, today) = try await completed(given, ledger)
    Terminal.progress("reading \(file) …")
    var history = try PaymentFile(onHost: try input.whole(), options)
    let stated: BalanceCheck? = try balances.map { path in
      let all: [StatedBalance] = try HostInput.reading(path) { input throws(FileFault) in
        try StatedBalance.all(in: input, history.options)
      }
      return BalanceCheck(all, today: today)
    }
    try describe(&history, today: today)
    try fileOptions.saveLayout(of: history)
    let sender = try await FileSender(for: &history, fileOptions, ledger)
    if force { try await requireForce(&history, ledger) }
    var report = ImportReport(
      history.survey, nodes.format, balanceCount: stated?.stated.count)
    defer { report.finish() }
    let (findings, missing, differences) = try await check(&history, sender, stated)
    report.show(findings, differences)
    guard findings.rejected.count == 0, differences.isEmpty else {
      throw CommandFailure(.refused, "no row was sent." + advice(on: findings))
    }
    if !useSpendingLimits, let objection = findings.spendingObjection {
      throw CommandFailure(.refused, objection + " No row was sent.")
    }
    var importer = ImportSender(sender)
    try await importer.open(missing, isDry: true)
    guard !dryRun else { return Terminal.note("No row was sent.") }
    try await importer.open(missing, isDry: false)
    await importer.send(&history, findings)
    try report.conclude(importer, madeBefore: findings.made.count)
    guard let found = try await stated?.differences(asking: ledger) else { return }
    report.show(afterwards: found)
    guard found.isEmpty else {
      throw CommandFailure(.refused, "all rows are booked, but the balances differ.")
    }
  }

  /// Adds what the ledger knows to the options.
  private func completed(_ given: ReadingOptions, _ ledger: LedgerClient) async throws -> (
    ReadingOptions, today: Day
  ) {
    let periods: PeriodsResponse = try await ledger.periods()
    let today = try Day(inResponse: periods.today)
    var options: ReadingOptions = given
    await options.useTime(of: nodes)
    options.isHistory = true
    options.today = today.description
    options.currencies = try await ledger.definedCurrencies()
    options.zone = BookZone.onHost(named: periods.zone)
    return (options, today)
  }

  /// Prints how the file is read. Throws if it is not the expected one.
  private func describe(_ history: inout PaymentFile, today: Day) throws(FileFault) {
    let survey: FileSurvey = history.survey
    survey.warn()
    if survey.undatedCount > 0 {
      Terminal.complain(
        "warning: rows without a date are booked today, on \(today). The file has"
          + " \(ReportText.grouped(survey.undatedCount)).")
    }
    if nodes.format == .table {
      if dryRun { try history.showDryRun(.table) } else { Terminal.line(survey.sentence) }
    }
    try survey.require(fileOptions, mark: history.options.decimalMark)
  }

  private func requireForce(_ history: inout PaymentFile, _ ledger: LedgerClient) async throws {
    try history.rewind()
    guard var payment = try history.next(countMax: 1000).first(where: { (try? $0.drafts()) != nil })
    else { return }
    payment.isForced = true
    payment = payment.with(id: TransactionID.random().bytes)
    let line: OperationLine = payment.operationLine(hasMetadata: false)
    guard let item = try await ledger.trials(of: [line], isBrief: true)[0],
      item.errorStatus == 403
    else { return }
    throw CommandFailure(
      .refused, "line \(payment.line) cannot be sent with --force: \(item.reason). No row was sent."
    )
  }

  /// Returns the findings, the accounts that must be opened, and the balances that would differ.
  private func check(_ history: inout PaymentFile, _ sender: FileSender, _ stated: BalanceCheck?)
    async throws -> (LedgerFindings, [AccountKey], [BalanceCheck.Difference])
  {
    var attempt: Int = 1
    while true {
      let check = try await FileCheck(
        &history, sender, purpose: .history(opensAccounts: openAccounts, mayForce: force),
        balances: stated)
      let findings = check.findings
      let accounts = check.accounts
      let differences: [BalanceCheck.Difference] =
        try await check.balances?.differences(asking: sender.ledger, missing: accounts.missing)
        ?? []
      // The last batch of an interrupted run may have been applied during the check.
      if attempt < 3, findings.rejected.count + findings.forced.count + differences.count > 0,
        try await LedgerAccounts(
          accounts.missing.union(accounts.existing.keys), asking: sender.ledger
        ).existing
          != accounts.existing
      {
        attempt += 1
        continue
      }
      return (findings, check.accountsToOpen, differences)
    }
  }

  private func advice(on findings: LedgerFindings) -> String {
    let breaksLimits: Bool = [
      .insufficientFunds, .aboveCeiling, .aboveSpendingLimit, .accountFrozen,
    ].contains(
      where: findings.has)
    let lacksAccounts: Bool = findings.has(.unknownAccount) && !openAccounts
    return (lacksAccounts ? " --open-accounts opens the missing accounts." : "")
      + (breaksLimits
        ? " Check the order of the rows, and give accounts such as a bank's their limits first, as"
          + " in 'syncpay accounts open bank --floor unlimited'. --force posts the rows despite"
          + " limits."
        : "")
  }
}
