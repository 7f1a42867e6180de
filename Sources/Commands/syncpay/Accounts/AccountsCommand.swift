import SyncpayClient
import ArgumentParser
import CommandKit
import TerminalKit
import LedgerRecords
import PlainText

/// `syncpay accounts`: accounts with their limits, states and entries.
struct AccountsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "accounts", abstract: "Open, change and show accounts.",
    discussion: Help.text(
      example: "syncpay accounts open wallets/ann --currency EUR --floor 0",
      """
      An account is a name and a currency. Money may leave it down to its floor, and arrive up to \
      its ceiling.
      """,
      page: "API"),
    subcommands: [
      AccountsOpen.self, AccountsShow.self, AccountsList.self, AccountsSet.self,
      AccountsBlock.self, AccountsFreeze.self, AccountsClose.self, AccountsReopen.self,
      AccountsEntries.self,
      AccountsTotals.self,
    ], defaultSubcommand: AccountsList.self)
}

/// The account that a command concerns.
struct AccountName: ParsableArguments {
  @Argument(help: "The account's name.")
  var account: String

  @Option(
    help: "The account's currency; default: USD. A change needs it if the name has several.",
    transform: { $0.uppercased() })
  var currency: String?

  func validate() throws {
    guard !NameText.trimmed(account).isEmpty else { throw ValidationError("specify an account.") }
  }

  var path: String { LedgerClient.path(of: account) }
}

/// The limits and the metadata of an account.
struct AccountLimits: ParsableArguments {
  @Option(
    parsing: .unconditional,
    help: "The minimum balance: an amount, 'unlimited', or 'rule' to follow accounts.overdraft.")
  var floor: String?

  @Option(parsing: .unconditional, help: "The maximum balance: an amount, or 'none'.")
  var ceiling: String?

  @Option(
    help: ArgumentHelp(
      "The most that the account may spend in each period: an amount, or 'none'. It replaces the"
        + " limit with the shortest period.",
      valueName: "amount"))
  var spendingLimit: String?

  @Option(help: "The period of the spending limit, in UTC: day, week, month or year.")
  var per: String?

  @Option(
    help: ArgumentHelp(
      "One of several spending limits, like day=50. Repeatable. These replace all earlier ones.",
      valueName: "period=amount"))
  var spendingLimits: [String] = []

  @Flag(help: "Let these spending limits give back what a hold releases.")
  var restoreReleased: Bool = false

  @Option(
    help: ArgumentHelp(
      "A metadata pair. Repeatable. Other pairs stay, and KEY= removes one, but nothing can "
        + "be erased from the log.", valueName: "key=value"))
  var metadata: [String] = []

  @OptionGroup var amounts: AmountOptions

  func validate() throws { _ = try fields() }

  func fields() throws -> [(String, JSONDocument?)] {
    guard (spendingLimit ?? "none" == "none") == (per == nil) else {
      throw ValidationError(
        "pass --spending-limit AMOUNT together with --per day, week, month or year.")
    }
    guard spendingLimit == nil || spendingLimits.isEmpty else {
      throw ValidationError("--spending-limit and --spending-limits cannot be combined.")
    }
    guard !restoreReleased || per != nil || !spendingLimits.isEmpty else {
      throw ValidationError("--restore-released needs --spending-limit or --spending-limits.")
    }
    let one: JSONDocument? = spendingLimit.map { amount in
      per.map { limit(amount, per: $0) } ?? .null
    }
    let all: [JSONDocument] = try spendingLimits.map { text in
      let parts: [String] = text.split(separator: "=").map(String.init)
      guard parts.count == 2 else {
        throw ValidationError(
          "--spending-limits must be PERIOD=AMOUNT, once for each limit; it is '\(text.printable)'."
        )
      }
      return limit(parts[1], per: parts[0])
    }
    return [
      ("spending_limit", one), (SpendingChange.listField, all.isEmpty ? nil : .array(all)),
      ("floor", floor.map { $0 == "rule" ? .null : .string($0) }),
      ("ceiling", ceiling.map { $0 == "none" ? .null : .string($0) }),
      ("metadata", try JSONDocument(metadata: metadata)),
    ]
  }

  private func limit(_ amount: String, per period: String) -> JSONDocument {
    JSONDocument(present: [
      ("amount", .string(amount)), ("per", .string(period)),
      ("restore_released", restoreReleased ? .bool(true) : nil),
    ])
  }
}

/// What all changes of an account have.
struct AccountChange: ParsableArguments {
  @OptionGroup var name: AccountName
  @OptionGroup var operation: OperationOptions

  @Option(help: "Change the account only if it has this version.")
  var expectedVersion: UInt64?

  /// Sends the change. It expects `version` unless the user has specified one.
  func make(
    _ fields: [(String, JSONDocument?)], amounts: AmountOptions? = nil, version: UInt64? = nil
  ) async throws {
    try await operation.make(
      "change_account",
      fields + [
        ("account", .string(name.account)),
        ("currency", name.currency.map { .string($0) }),
        ("expected_version", (expectedVersion ?? version).map { .number(String($0)) }),
      ], amounts: amounts)
  }
}

/// The command `syncpay accounts open`.
struct AccountsOpen: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "open", abstract: "Open an account.",
    discussion: Help.text(
      example: "syncpay accounts open ann --currency EUR --floor 0",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var name: AccountName
  @OptionGroup var limits: AccountLimits
  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    try await operation.make(
      "open_account",
      [("account", .string(name.account)), ("currency", name.currency.map { .string($0) })]
        + limits.fields(), amounts: limits.amounts)
  }
}

/// The command `syncpay accounts set`.
struct AccountsSet: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "set", abstract: "Change the limits or the metadata of an account.",
    discussion: Help.text(
      example: "syncpay accounts set ann --currency EUR --spending-limit 50 --per day",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var change: AccountChange
  @OptionGroup var limits: AccountLimits

  func validate() throws {
    guard try limits.fields().contains(where: { $0.1 != nil }) else {
      throw ValidationError(
        "pass --floor, --ceiling, --spending-limit, --spending-limits or --metadata.")
    }
  }

  func perform() async throws {
    var fields: [(String, JSONDocument?)] = try limits.fields()
    var version: UInt64?
    if let typed = try JSONDocument(metadata: limits.metadata)?.members {
      // The request replaces all pairs. Its version protects those that somebody sets meanwhile.
      let basis: AccountChange.Basis? = try await change.bases().first
      let kept: [JSONDocument.Member] = (basis?.metadata ?? []).filter { pair in
        !typed.contains { $0.name.utf8.elementsEqual(pair.name.utf8) }
      }
      fields.removeAll { $0.0 == "metadata" }
      fields.append(("metadata", .object(kept + typed.filter { $0.value != "" })))
      version = basis?.version
    }
    try await change.make(fields, amounts: limits.amounts, version: version)
  }
}

/// The command `syncpay accounts block`.
struct AccountsBlock: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "block", abstract: "Stop spending from an account, with the state receive_only.",
    discussion: Help.text(
      example: "syncpay accounts block ann --currency EUR",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var restriction: AccountRestriction

  func perform() async throws { try await restriction.make(.receiveOnly) }
}

/// The command `syncpay accounts freeze`.
struct AccountsFreeze: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "freeze", abstract: "Stop all payments from and to an account.",
    discussion: Help.text(
      example: "syncpay accounts freeze ann --currency EUR",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var restriction: AccountRestriction

  func perform() async throws { try await restriction.make(.frozen) }
}

/// The command `syncpay accounts close`.
struct AccountsClose: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "close", abstract: "Close an account whose balance is 0.",
    discussion: Help.text(
      example: "syncpay accounts close ann --currency EUR",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var change: AccountChange

  func perform() async throws { try await change.make([("state", "closed")]) }
}

/// The command `syncpay accounts reopen`.
struct AccountsReopen: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "reopen", abstract: "Open a blocked, frozen or closed account again.",
    discussion: Help.text(
      example: "syncpay accounts reopen ann --currency EUR",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var change: AccountChange

  func perform() async throws { try await change.make([("state", "open")]) }
}
