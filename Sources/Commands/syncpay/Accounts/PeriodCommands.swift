import TerminalKit
package import SyncpayClient
import ArgumentParser
package import Books
import CommandKit
import LedgerRecords
import PlainText

/// The option `--date`.
struct DateOption: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The date on which it is booked, such as 2026-11-30; default: today.", valueName: "day"),
    transform: Day.typed)
  var date: Day?

  var field: (String, JSONDocument?) { ("value_date", date.map { .string($0.description) }) }
}

/// The command `syncpay trial-balance`.
struct TrialBalanceCommand: OperatorCommand, FormattedCommand {
  static let formatOption = "--as"
  static let configuration = CommandConfiguration(
    commandName: "trial-balance", abstract: "Write the trial balance of a period.",
    discussion: Help.text(
      example: "syncpay trial-balance --from 2026-11-01 --through 2026-11-30 --depth 1 --as html",
      TrialBalanceOptions.discussion,
      page: "MonthEnd"))

  @OptionGroup var reading: ReadOptions
  @OptionGroup var options: TrialBalanceOptions

  @Option(name: .customLong("as"), help: "The output format; --format takes these values too.")
  var form: TrialBalance.Format?

  func perform() async throws {
    let filters =
      [
        ("from", options.from?.description), ("through", options.through?.description),
        ("depth", options.depth.map { String($0) }), ("currency", options.currency),
      ] + options.selection.query
    let balance = try await reading.withLedger { try await $0.trialBalance(filteredBy: filters) }
    options.show(balance, as: form ?? (reading.nodes.format == .json ? .json : .table))
  }
}

extension LedgerClient {
  /// Reads all pages of a trial balance.
  fileprivate func trialBalance(filteredBy filters: Query) async throws -> TrialBalance {
    var rows: [TrialBalance.Row] = []
    var last: JSONDocument = .null
    try await forEachPage(of: "rows", at: "/v1/trial-balance", filters, pageSize: 10_000) {
      rows += try ($0 as [WithJSON<TrialBalance.Row>]).map {
        _ = try $0.json.field("name") as String
        return $0.value
      }
      last = $1
      return true
    }
    let page = try TrialBalanceResponse(reading: last)
    let days: [Day] = try [page.from, page.through].map(Day.init(inResponse:))
    guard days[0] <= days[1] else {
      throw CommandFailure(.refused, "the node's response is not a trial balance.")
    }
    var balance = TrialBalance(of: days[0]...days[1])
    balance.rows = rows
    balance.totals = try page.totals.map(TrialBalance.Row.init(reading:))
    balance.sequence = UInt64(clamping: page.sequence)
    balance.ledger = page.ledger
    balance.zone = page.zone
    func given(_ name: String) -> String? { filters.first { $0.0 == name }?.1 }
    balance.depth = given("depth").flatMap { Int($0) }
    balance.currency = given("currency")
    balance.pattern = given("pattern")
    balance.names = page.filter?.accounts ?? []
    balance.prefixes = page.filter?.prefixes ?? [given("prefix") ?? ""]
    balance.closedBy = page.closedBy.map { ($0.transactionID, UInt64(clamping: $0.sequence)) }
    return balance
  }
}

extension TrialBalance.Row: Response {
  package init(reading json: JSONDocument) throws(FieldError) {
    self = try require(Self { json[$0]?.text })
  }
}

/// The command `syncpay period`.
struct PeriodCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "period", abstract: "Show which days are closed, and close further ones.",
    discussion: Help.text(
      example: "syncpay period show",
      "The figures of closed days never change.",
      page: "MonthEnd"),
    subcommands: [PeriodShow.self, PeriodClose.self], defaultSubcommand: PeriodShow.self)
}

/// The command `syncpay period show`.
struct PeriodShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show the time zone of the books, and the closed periods.",
    discussion: Help.text(
      example: "syncpay period show",
      page: "MonthEnd"))

  @OptionGroup var reading: ReadOptions

  func perform() async throws {
    let found: WithJSON<PeriodsResponse> = try await reading.get("/v1/periods")
    guard reading.nodes.format == .table else { return Terminal.data(found.json.description) }
    let state = found.value.closedThrough.map { "are closed through \($0)" } ?? "have no closed day"
    Terminal.line("The books \(state). Their zone is \(found.value.zone).".printable)
    let closings: [JSONDocument] = try found.json.field("closings")
    guard !closings.isEmpty else { return }
    reading.nodes.show(
      closings, columns: ["through", "zone", "transaction_id", "sequence", "time"])
  }
}

/// The command `syncpay period close`.
struct PeriodClose: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "close", abstract: "Permanently close all days up to a date.",
    discussion: Help.text(
      example: "syncpay period close --through 2026-11-30",
      """
      No operation can be dated in a closed period, and it cannot be reopened. The command shows \
      the trial balance of the days that it closes, and asks for confirmation. If these figures \
      change meanwhile, nothing is closed.

      \(OperationOptions.discussion)
      """,
      page: "MonthEnd"))

  @Option(
    help: ArgumentHelp("The last day to close. It must be over.", valueName: "day"),
    transform: Day.typed)
  var through: Day

  @Flag(help: "Close without showing the trial balance or asking for confirmation.")
  var yes = false

  @Option(
    help: ArgumentHelp(
      "Close only if the figures are still those of the trial balance with this sequence.",
      valueName: "sequence"))
  var unchangedSince: UInt64?

  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    guard !yes, !operation.dryRun, let shown = try await askForConfirmation() else {
      return try await close(unchangedSince: unchangedSince)
    }
    let present = try await operation.nodes.withLedger { try await figures(of: shown.period, $0) }
    guard present.rows == shown.rows, present.zone == shown.zone else {
      show(present)
      throw CommandFailure(.refused, "the figures have changed meanwhile. Nothing was closed.")
    }
    try await close(unchangedSince: min(unchangedSince ?? .max, present.sequence))
  }

  private func close(unchangedSince sequence: UInt64?) async throws {
    try await operation.make(
      "close_period",
      [
        ("through", .string(through.description)),
        ("unchanged_since", sequence.map { .number("\($0)") }),
      ])
  }

  private func figures(of days: ClosedRange<Day>, _ ledger: LedgerClient) async throws
    -> TrialBalance
  {
    try await ledger.trialBalance(filteredBy: [
      ("from", "\(days.lowerBound)"), ("through", "\(days.upperBound)"), ("depth", "1"),
    ])
  }

  private func show(_ balance: TrialBalance) {
    let text = String(decoding: balance.text(.table), as: UTF8.self)
    for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
      Terminal.note(String(line))
    }
  }

  /// Returns the figures that the user has confirmed, or nil if the days are closed already.
  private func askForConfirmation() async throws -> TrialBalance? {
    let balance = try await operation.nodes.withLedger { ledger -> TrialBalance? in
      let periods: PeriodsResponse = try await ledger.periods()
      let first: Day = try periods.closedThrough.map { try Day(inResponse: $0) + 1 } ?? .first
      // Otherwise this repeats a closing, or the node rejects it.
      guard first <= through else { return nil }
      if try Day(inResponse: periods.today) <= through {
        throw CommandFailure(
          .refused, "\(through) is not over in the time zone of the books. Nothing was closed.")
      }
      return try await figures(of: first...through, ledger)
    }
    guard let balance else { return nil }
    show(balance)
    Terminal.note("Close all days through \(through)? This cannot be undone. Type yes or no.")
    guard ["y", "yes"].contains(NameText.trimmed(readLine() ?? "").lowercased()) else {
      throw CommandFailure(.refused, "nothing was closed. Type yes, or pass --yes.")
    }
    return balance
  }
}
