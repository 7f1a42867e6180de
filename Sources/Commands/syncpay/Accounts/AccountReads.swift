import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import HybridTime
import PlainText

/// The options of every command that reads accounts or operations.
struct ReadOptions: ParsableArguments {
  @OptionGroup var nodes: NodeOptions

  @Option(help: "How recent the response must be: linearizable or local.")
  var consistency: Consistency = .linearizable

  func withLedger<Result>(_ body: (LedgerClient) async throws -> Result) async throws -> Result {
    try await nodes.withLedger(consistency, body)
  }

  func get<Value: Response>(_ path: String, _ query: LedgerClient.Query = []) async throws -> Value
  {
    try await withLedger { try await $0.get(path, query) }
  }

  private static let backdatedNote: String =
    "The account has backdated entries, and this list uses the time at which they were "
    + "recorded. For the books, use 'syncpay statement --dates value' or 'syncpay accounts "
    + "show --on DAY'."

  /// Says so if an entry that was logged after a time is dated before it.
  func noteBackdated(of name: AccountName, before time: String?) async {
    guard let time, let end = try? TimeText.nanoseconds(time), end > 0 else { return }
    let period: LedgerClient.Query = [
      ("from", TimeText.exact(end - 1)), ("to", TimeText.exact(end)),
    ]
    let statement: StatementResponse? = try? await get(
      name.path + "/statement", period + [("currency", name.currency)])
    if statement?.backdated == true { Terminal.note(Self.backdatedNote) }
  }

  /// Shows up to `limit` elements of the list `name`, from as many pages as that takes.
  /// `shape` makes the rows of an element in a table. Returns the number of elements shown.
  @discardableResult
  func list<Element: Response>(
    _ name: String, of _: Element.Type, _ path: String, _ query: LedgerClient.Query, limit: Int,
    columns: [String], rows shape: (WithJSON<Element>) throws -> [JSONDocument] = { [$0.json] }
  ) async throws -> Int {
    guard limit > 0 else { throw ValidationError("--limit must be 1 or more.") }
    var rows = [JSONDocument]()
    var count = 0
    let cursor: String? = try await withLedger { ledger in
      try await ledger.forEachPage(of: name, at: path, query, limit: limit) {
        (found: [WithJSON<Element>], _) in
        count += found.count
        if nodes.format == .json {
          nodes.show(found.map(\.json), columns: columns)
        } else {
          rows += try found.flatMap(shape)
        }
        return true
      }
    }
    let isDated: Bool = !columns.contains("value_date") && rows.contains { $0["value_date"] != nil }
    if !rows.isEmpty {
      nodes.show(rows, columns: columns, ifPresent: ["value_date", "force", "operation", "opened"])
    }
    if isDated { Terminal.note(Self.backdatedNote) }
    if count == 0 { Terminal.note("No \(name).") }
    if cursor != nil { Terminal.note("There may be more results; raise --limit.") }
    return count
  }
}

extension Terminal {
  /// After an empty result, notes that a time filter does not find backdated payments.
  static func noteEmptyPeriod(_ query: [(String, String?)]) {
    guard query.contains(where: { $0.0 == "to" && $0.1 != nil }) else { return }
    note(
      "The period refers to the time at which payments were recorded. Backdated and "
        + "imported payments are found by date with 'syncpay find --value-date-from DAY "
        + "--value-date-through DAY'.")
  }
}

/// The command `syncpay accounts show`.
struct AccountsShow: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show an account, now or in the past.",
    discussion: Help.text(
      example: "syncpay accounts show ann --currency EUR",
      """
      It shows the account's sums, limits and state. For a time in the past it shows a range, \
      because a payment whose error bound includes that time may have been made before or after it.

      Without --currency it shows the account in USD, or else in its only currency.
      """,
      page: "API"))

  @OptionGroup var name: AccountName
  @OptionGroup var reading: ReadOptions

  @Option(help: "Show the lowest and highest balance that the account may have had at this time.")
  var at: String?

  @Option(help: "Show the account's sums after the event with this sequence.")
  var atSequence: UInt64?

  @Option(
    help: ArgumentHelp(
      "Show the account's sums by booking date, up to and including this day.", valueName: "day"))
  var on: String?

  func perform() async throws {
    let body: JSONDocument = try await reading.get(
      name.path,
      [
        ("currency", name.currency), ("at", at), ("on", on),
        ("at_sequence", atSequence.map { String($0) }),
      ])
    if at == nil, on == nil, atSequence == nil { _ = try LedgerAccount(reading: body) }
    await reading.noteBackdated(of: name, before: at)
    guard reading.nodes.format == .table else { return Terminal.data(body.description) }
    let members = (body.members ?? []).filter { $0.name != "entries" }
    let width = members.map(\.name.count).max() ?? 0
    for member in members {
      let gap = String(repeating: " ", count: width + 2 - member.name.count)
      Terminal.line((member.name + gap + member.cell).printable)
    }
    if let entries = body["entries"]?.elements, !entries.isEmpty {
      Terminal.line("These entries may have been made before or after that time:")
      reading.nodes.show(entries, columns: AccountsEntries.columns, ifPresent: ["force"])
    }
  }
}

/// The command `syncpay accounts list`.
struct AccountsList: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List accounts by name.",
    discussion: Help.text(
      example: "syncpay accounts list --prefix wallets/",
      "With --format json: one object per account, each on its own line.",
      page: "API"))

  @OptionGroup var reading: ReadOptions

  @OptionGroup var selection: AccountSelectionOptions

  @Option(
    name: .customLong("account"),
    help: ArgumentHelp(
      "Only accounts with this name. Repeatable, up to 100 times.", valueName: "name"))
  var names: [String] = []

  @Option(help: "Only accounts in this currency.", transform: { $0.uppercased() })
  var currency: String?

  @Option(help: ArgumentHelp("Only accounts whose names contain this.", valueName: "text"))
  var containing: String?

  @Option(
    help: ArgumentHelp("Only accounts with this metadata pair. Repeatable.", valueName: "key=value")
  )
  var metadata: [String] = []

  @Option(help: "Only accounts in this state: open, receive_only, frozen or closed.")
  var state: String?

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Only balances of at least this amount. It needs --currency.", valueName: "amount"))
  var balanceMin: String?

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Only balances of at most this amount. It needs --currency.", valueName: "amount"))
  var balanceMax: String?

  @OptionGroup var amounts: AmountOptions

  @Option(help: "The maximum number of accounts to show.")
  var limit = 1000

  func validate() throws {
    for bound in [balanceMin, balanceMax] { try amounts.check(bound, in: currency) }
  }

  func perform() async throws {
    try await reading.list(
      "accounts", of: LedgerAccount.self, "/v1/accounts",
      selection.query + names.map { ("account", $0) } + [
        ("currency", currency), ("containing", containing), ("state", state),
        ("balance_min", amounts.digits(of: balanceMin, in: currency)),
        ("balance_max", amounts.digits(of: balanceMax, in: currency)),
      ]
        + SearchOptions.query(metadata: metadata), limit: limit,
      columns: ["account", "currency", "balance", "available", "floor", "ceiling", "state"])
  }
}

/// The command `syncpay accounts entries`.
struct AccountsEntries: OperatorCommand {
  /// The order of a list.
  enum Order: String, ExpressibleByArgument, CaseIterable {
    case asc, desc
  }

  static let configuration = CommandConfiguration(
    commandName: "entries", abstract: "List the entries of an account with its balances.",
    discussion: Help.text(
      example: "syncpay accounts entries ann --currency EUR --limit 20",
      "With --format json: one object per entry, each on its own line.",
      page: "API"))
  static let columns = [
    "number", "time", "transaction_id", "type", "other_account", "amount", "balance", "available",
    "reference", "original_reference",
  ]

  @OptionGroup var name: AccountName
  @OptionGroup var reading: ReadOptions

  @Option(help: "Only entries at this time or later.")
  var from: String?

  @OptionGroup var end: PeriodEnd

  @Option(help: "Only entries of payments with this reference.")
  var reference: String?

  @Option(help: "asc for the oldest first, desc for the newest first.")
  var order = Order.asc

  @Option(help: "The maximum number of entries to show.")
  var limit = 100

  func perform() async throws {
    try await reading.list(
      "entries", of: LedgerEntry.self, name.path + "/entries",
      [
        ("currency", name.currency), ("from", from), ("to", end.text),
        ("reference", reference), ("order", order.rawValue),
      ], limit: limit, columns: Self.columns)
    await reading.noteBackdated(of: name, before: end.text)
  }
}

/// The command `syncpay accounts totals`.
struct AccountsTotals: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "totals", abstract: "Add up accounts, for each currency.",
    discussion: Help.text(
      example: "syncpay accounts totals --prefix wallets/",
      "With --format json: one object per currency, each on its own line.",
      page: "API"))

  @OptionGroup var reading: ReadOptions

  @OptionGroup var selection: AccountSelectionOptions

  func perform() async throws {
    let response: JSONDocument = try await reading.get("/v1/totals", selection.query)
    let totals: [WithJSON<LedgerTotal>] = try response.field("totals")
    guard !totals.isEmpty else { return Terminal.note("No accounts.") }
    reading.nodes.show(
      totals.map(\.json),
      columns: ["currency", "accounts", "balance", "available", "received", "sent"])
  }
}
