import SyncpayClient
import TerminalKit
import ArgumentParser
import PlainText

/// `syncpay currencies`: the currencies that accounts may have.
struct CurrenciesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "currencies", abstract: "List currencies, or define a custom one.",
    discussion: Help.text(
      example: "syncpay currencies list",
      "A currency's number of decimals is fixed once it is defined or used.",
      page: "API"),
    subcommands: [CurrenciesList.self, CurrenciesDefine.self],
    defaultSubcommand: CurrenciesList.self)
}

/// The command `syncpay currencies list`.
struct CurrenciesList: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List the currencies that are defined or have accounts.",
    discussion: Help.text(
      example: "syncpay currencies list",
      "With --format json: one object per currency, each on its own line.",
      page: "API"))

  @OptionGroup var reading: ReadOptions

  @Flag(help: "Also list the other currencies of ISO 4217.")
  var all = false

  func perform() async throws {
    let currencies = try await reading.withLedger { try await $0.allCurrencies() }
      .filter { all || $0.value.inLedger }.map(\.json)
    guard !currencies.isEmpty else {
      return Terminal.note("The ledger has no currency yet; --all lists those of ISO 4217.")
    }
    reading.nodes.show(currencies, columns: ["currency", "decimals", "iso_4217"])
  }
}

/// The command `syncpay currencies define`.
struct CurrenciesDefine: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "define", abstract: "Define a currency, such as points or a token.",
    discussion: Help.text(
      example: "syncpay currencies define POINTS --decimals 0",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var operation: OperationOptions

  @Argument(help: "A code outside ISO 4217: 2 to 15 letters, digits or _.")
  var currency: String

  @Option(help: "Its number of decimals, 0 to 18. It can never be changed.")
  var decimals: UInt

  func perform() async throws {
    try await operation.make(
      "define_currency",
      [("currency", .string(currency.uppercased())), ("decimals", .number(String(decimals)))])
  }
}
