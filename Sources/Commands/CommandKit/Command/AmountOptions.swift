package import ArgumentParser
import LedgerRecords
package import PaymentFiles
import TerminalKit

/// The option of every command that takes an amount.
package struct AmountOptions: ParsableArguments {
  @Option(help: "The decimal mark of amounts, if one like 1.250 is ambiguous.")
  package var decimalMark: DecimalMark?

  package init() {}

  /// Reads the amount of a filter as `syncpay pay` reads its own, and returns it in digits. Text
  /// that is no amount is returned as it is, for the filter to refuse.
  package func digits(of typed: String?, in currency: String?) throws -> String? {
    guard let typed, let currency, let amount = AmountText(Array(typed.utf8)) else { return typed }
    // Only the ledger knows a custom currency, which may have three decimals.
    let decimals: Int? = (try? Currency(iso4217: currency)) == nil ? 3 : nil
    do {
      let number: [UInt8] = try amount.number(in: currency, decimals: decimals, mark: decimalMark)
      return String(decoding: number, as: UTF8.self)
    } catch {
      throw ValidationError(error.message)
    }
  }

  /// Throws if a filter's amount is ambiguous. In a custom currency, it only prints a note.
  package func check(_ typed: String?, in currency: String?) throws {
    guard let digits = try digits(of: typed, in: currency), let typed, let currency,
      let amount = AmountText(Array(typed.utf8)),
      (try? amount.number(in: currency, mark: decimalMark)) == nil
    else { return }
    Terminal.note(
      "The point in \(digits) \(currency) is read as a decimal mark. If it separates thousands,"
        + " pass --decimal-mark comma.")
  }
}

extension DecimalMark: ExpressibleByArgument {
  /// Parses a decimal mark from its name or from the character itself.
  package init?(argument: String) {
    self.init(rawValue: [".": "point", "dot": "point", ",": "comma"][argument] ?? argument)
  }
}
