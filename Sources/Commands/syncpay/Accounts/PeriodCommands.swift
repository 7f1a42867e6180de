import TerminalKit
import SyncpayClient
import ArgumentParser
import Books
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
    let balance = try await reading.nodes.read {
      try await $0.trialBalance(filters + [("consistency", reading.consistency.rawValue)])
    }
    options.show(balance, as: form ?? (reading.nodes.format == .json ? .json : .table))
  }
}

extension Reader {
  /// Reads all pages of a trial balance.
  fileprivate func trialBalance(_ filters: [(String, String?)]) async throws -> TrialBalance {
    let unreadable = CommandFailure(.refused, "the node's response is not a trial balance.")
    var all = [TrialBalance.Row]()
    var cursor = String?.none
    while true {
      let page = try await get(
        "/v1/trial-balance", filters + [("limit", "10000"), ("cursor", cursor)])
      func rows(_ name: String) throws -> [TrialBalance.Row] {
        try (page[name]?.elements ?? []).map { row in
          guard let read = TrialBalance.Row({ row[$0]?.text }) else { throw unreadable }
          return read
        }
      }
      all += try rows("rows")
      if let next = page["next_cursor"]?.text {
        guard exchange(&cursor, with: next) != next else { throw unreadable }
        continue
      }
      let days = ["from", "through"].compactMap { page[$0]?.text.flatMap { Day(text: $0.utf8) } }
      guard days.count == 2, days[0] <= days[1] else { throw unreadable }
      var balance = TrialBalance(of: days[0]...days[1])
      balance.rows = all
      balance.totals = try rows("totals")
      balance.sequence = UInt64(clamping: page["sequence"]?.integer ?? 0)
      balance.ledger = page["ledger"]?.text
      balance.zone = page["zone"]?.text
      func given(_ name: String) -> String? { filters.first { $0.0 == name }?.1 }
      balance.depth = given("depth").flatMap { Int($0) }
      balance.currency = given("currency")
      balance.pattern = given("pattern")
      balance.names = page["filter"]?["accounts"]?.elements?.compactMap(\.text) ?? []
      balance.prefixes =
        page["filter"]?["prefixes"]?.elements?.compactMap(\.text) ?? [given("prefix") ?? ""]
      if let id = page["closed_by"]?["transaction_id"]?.text {
        balance.closedBy = (id, UInt64(clamping: page["closed_by"]?["sequence"]?.integer ?? 0))
      }
      return balance
    }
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
    let periods = try await reading.get("/v1/periods", [])
    guard reading.nodes.format == .table else { return Terminal.data(periods.description) }
    let state =
      periods["closed_through"]?.text.map { "are closed through \($0)" } ?? "have no closed day"
    Terminal.line("The books \(state). Their zone is \(periods["zone"]?.text ?? "").".printable)
    guard let closings = periods["closings"]?.elements, !closings.isEmpty else { return }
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
    let present = try await operation.nodes.read { try await figures(of: shown.period, $0) }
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

  private func figures(of days: ClosedRange<Day>, _ reader: Reader) async throws -> TrialBalance {
    try await reader.trialBalance([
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
    let balance = try await operation.nodes.read { reader -> TrialBalance? in
      let periods = try await reader.get("/v1/periods")
      let first =
        periods["closed_through"]?.text.flatMap { Day(text: $0.utf8) }.map { $0 + 1 } ?? .first
      // Otherwise this repeats a closing, or the node rejects it.
      guard first <= through else { return nil }
      if let today = periods["today"]?.text.flatMap({ Day(text: $0.utf8) }), today <= through {
        throw CommandFailure(
          .refused, "\(through) is not over in the time zone of the books. Nothing was closed.")
      }
      return try await figures(of: first...through, reader)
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
