import ArgumentParser
import PaymentFiles
import TerminalKit

/// The balances of a statement whose file lacks them.
struct BalanceOptions: ParsableArguments {
  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "The bank's balance before the file's first entry. It is negative if you owe money.",
      valueName: "amount"))
  var openingBalance: String?

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp("The bank's balance after the file's last entry.", valueName: "amount"))
  var closingBalance: String?

  /// Gives the balances to the only statement, or to the only one that lacks them.
  func applied(to given: [ReadStatement], _ options: BankFileOptions) throws(CommandFailure)
    -> [ReadStatement]
  {
    guard openingBalance ?? closingBalance != nil else { return given }
    let places: [Int] = given.indices.filter { given.count == 1 || given[$0].lacksBalance }
    guard places.count == 1 else {
      throw CommandFailure(
        .usage,
        "--opening-balance and --closing-balance are those of one statement, but "
          + "\(places.count) of the \(given.count) lack balances. Give one such file at a time.")
    }
    var statements: [ReadStatement] = given
    let code: String = given[places[0]].currency ?? options.currency ?? "the account's currency"
    func amount(_ typed: String?, _ option: String) throws(CommandFailure) -> BankAmount? {
      guard let typed else { return nil }
      do { return try BankAmount(typed: Array(typed.utf8), in: code, mark: nil) } catch {
        throw CommandFailure(
          .usage, "\(option) '\(typed)' is not a clear amount in \(code): write it like -1250.50.")
      }
    }
    statements[places[0]].state(
      opening: try amount(openingBalance, "--opening-balance"),
      closing: try amount(closingBalance, "--closing-balance"))
    return statements
  }
}

extension ReadStatement {
  /// Whether a balance is missing, or some entries lie outside those that the file states.
  fileprivate var lacksBalance: Bool {
    addsUp == nil || isClosingOfOtherDay
      || entries.contains { $0.isBeforeBalances || $0.isAfterBalances }
  }
}
