import TerminalKit
import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import Reconciliation

/// The command `syncpay reconcile`.
struct ReconcileCommand: OperatorCommand, FormattedCommand {
  static let formatOption = "--as"
  static let configuration = CommandConfiguration(
    commandName: "reconcile",
    abstract: "Compare a bank's statements with the account that mirrors it.",
    discussion: Help.text(
      example: "syncpay reconcile --account bank november.xml --rules rules.csv --propose fees.csv",
      """
      Reads camt.052, .053 and .054, MT940, BAI2, OFX and CSV. It changes nothing. The exit status \
      is 0 if everything is reconciled, 1 if not, and 64 if a file cannot be read.
      """,
      page: "MonthEnd"))

  @Argument(help: ArgumentHelp("The statements; - is standard input.", valueName: "file"))
  var files: [String]

  @Option(help: ArgumentHelp("The account that mirrors the one at the bank.", valueName: "name"))
  var account: String?

  @Flag(help: "Print the statements' entries without contacting a cluster.")
  var show = false

  @Option(
    help: ArgumentHelp(
      "The account number at the bank, if the files have several accounts. Repeatable.",
      valueName: "number"))
  var bankAccount: [String] = []

  @Option(
    help: """
      The account's sign convention. With 'mirror', the default, money at the bank is a negative \
      balance.
      """)
  var sign: Mirror.Sign?

  @Option(
    help: ArgumentHelp("The first day; default: that of the statements.", valueName: "day"),
    transform: Day.typed)
  var from: Day?

  @Option(
    help: ArgumentHelp("The last day; default: that of the statements.", valueName: "day"),
    transform: Day.typed)
  var through: Day?

  @Option(
    help: ArgumentHelp(
      "The maximum number of days between two entries that are matched without an id.",
      valueName: "days"))
  var window = 5

  @Option(
    help: ArgumentHelp(
      "Search this many days before and after the period for items in transit.", valueName: "days"))
  var transit = 45

  @Option(
    help: ArgumentHelp(
      "A CSV file with manual matches: bank_id, ledger_id, note.", valueName: "file"
    ))
  var matches: String?

  @OptionGroup var balances: BalanceOptions
  @OptionGroup var proposing: ProposalOptions

  @Option(
    help: ArgumentHelp(
      "With --show, save how the CSV file was read, so that you can pass it as --layout.",
      valueName: "file"))
  var writeLayout: String?

  @Option(name: .customLong("as"), help: "The output format; --format takes these values too.")
  var form: ReportForm?

  @OptionGroup var fileOptions: StatementFileOptions
  @OptionGroup var reading: ReadOptions

  func validate() throws {
    guard show || !NameText.trimmed(account ?? "").isEmpty else {
      throw ValidationError("pass the --account that mirrors the bank account, or --show.")
    }
    guard !show || proposing.propose ?? matches == nil else {
      throw ValidationError("--show compares nothing: omit --propose and --matches.")
    }
    guard (0...366).contains(window), (0...3660).contains(transit) else {
      throw ValidationError("--window must be 0 to 366, and --transit 0 to 3660.")
    }
    guard writeLayout == nil || show && files.count == 1 else {
      throw ValidationError("--write-layout needs --show and one file.")
    }
    if let writeLayout, writeLayout == "-" || Files.areSame(files[0], writeLayout) {
      throw ValidationError("--write-layout must not name an input file.")
    }
    try proposing.validate(
      account: name, inputs: files + [matches, fileOptions.layout].compactMap(\.self))
  }

  private var name: String { NameText.trimmed(account ?? "") }

  func perform() async throws {
    let form = form ?? (reading.nodes.format == .json ? .json : .table)
    let options: BankFileOptions = try fileOptions.options()
    let read = try StatementFiles(
      paths: files, options, accountNumbers: bankAccount)
    let all: [ReadStatement] = read.statements
    if let writeLayout {
      guard let layout = read.layouts.first else {
        throw CommandFailure(.usage, "only a CSV file has a layout.")
      }
      try writeOutput(Array(layout.layoutText.utf8), to: writeLayout)
    }
    guard !show else {
      let listing = StatementListing(try balances.applied(to: all, options))
      Terminal.data(lines: listing.text(form))
      return (form == .csv ? listing.remarks : []).forEach(Terminal.note)
    }
    let decided = try matches.map { try HostInput.reading($0, DecidedMatch.all) } ?? []
    let isExplained: Bool
    do {
      let chosen: [ReadStatement] = try BankAccount.choose(
        among: all, numbers: bankAccount, name: name, currency: options.currency)
      let statements: [ReadStatement] = try balances.applied(to: chosen, options)
      let counts: [Int] = [all, statements].map { $0.reduce(0) { $0 + $1.entries.count } }
      isExplained = try await reading.withLedger { client in
        let ledger = MirrorReader(ledger: client, account: name)
        let currency: Currency = try await ledger.currency(
          statements.lazy.compactMap(\.currency).first ?? options.currency)
        let bank = try BankAccount(
          statements, in: currency, from: from, through: through, otherCount: counts[0] - counts[1])
        let isOwn: Bool = statements.allSatisfy { $0.isOwn && $0.account == name }
        // Holds come first, so that one which is captured meanwhile is among the entries.
        var basis: ProposalBasis? = try await proposing.basis(of: name, in: currency, ledger)
        basis?.lacksBankAccount = bankAccount.isEmpty && BankAccount.areSeveral(in: all)
        var result = try await reconcile(bank, sign ?? (isOwn ? .same : .mirror), decided, ledger)
        // A reader that closes the pipe ends the process.
        if let basis { result.withheld = try await proposing.write(result, basis, ledger) }
        Terminal.data(lines: result.text(form))
        (form == .csv ? result.remarks : []).forEach(Terminal.note)
        return result.isExplained
      }
    } catch let fault as ReconciliationError { throw CommandFailure(.usage, fault.message) }
    if !isExplained { throw ExitCode(ExitReason.refused.rawValue) }
  }

  private func reconcile(
    _ bank: BankAccount, _ sign: Mirror.Sign, _ decided: [DecidedMatch], _ ledger: MirrorReader
  ) async throws -> Reconciliation {
    // This waits for the index, which the reads of movements need.
    _ = try await ledger.closings()
    let currency: Currency = bank.currency
    var mirror = Mirror(name: name, sign: sign)
    let first = bank.days.lowerBound
    let last = min(bank.days.upperBound + max(window, transit), .last)
    (mirror.opening, mirror.movements) = try await ledger.movements(in: currency, first...last)
    let isSettled = bank.opening == mirror.opening * mirror.sign.factor && decided.isEmpty
    let earliest = max(first + -max(window, isSettled ? 0 : transit), .first)
    if earliest < first {
      mirror.movements += try await ledger.movements(in: currency, earliest...first + -1).all
    }
    // What was proposed for a closed day is dated on the first day that was open then.
    let closings = try await ledger.closings()
    for day in closings where day >= last {
      mirror.movements += try await ledger.movements(in: currency, day + 1...day + 1).all
    }
    mirror.closedThrough = closings.last
    let note: String? = try await ledger.annotate(&mirror.movements)
    var result = Reconciliation(bank, mirror, window: window, transit: transit, decided: decided)
    result.notes += note.map { [$0] } ?? []
    return result
  }
}

extension Mirror.Sign: ExpressibleByArgument {}
extension ReportForm: ExpressibleByArgument {}
