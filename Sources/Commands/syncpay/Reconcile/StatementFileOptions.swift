import TerminalKit
import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles

/// The options of `syncpay reconcile` that say how its files are read.
struct StatementFileOptions: ParsableArguments {
  @Option(
    help: "The currency, if the files have several or name none.", transform: { $0.uppercased() })
  var currency: String?

  @Option(help: "The files' encoding, if they declare none and are not UTF-8: windows-1252.")
  var encoding: String?

  @Option(help: "The decimal mark in CSV, if amounts like 1.250 are ambiguous.")
  var decimalMark: DecimalMark?

  @Option(help: "The order of day, month and year in CSV, if dates like 01/02/2026 are ambiguous.")
  var dateOrder: DateOrder?

  @Option(
    help: ArgumentHelp(
      "Read a field of CSV from the column with this name or number: date=Day. Repeatable.",
      valueName: "field=column"))
  var column: [String] = []

  @Option(help: ArgumentHelp("Do not read this column of CSV. Repeatable.", valueName: "column"))
  var ignoreColumn: [String] = []

  @Option(
    help: ArgumentHelp(
      "The meaning of a word in the CSV file, such as debit=Outgoing: debit, credit, "
        + "booked, unbooked, entry, balance or skip. Repeatable.",
      valueName: "meaning=text"))
  var word: [String] = []

  @Option(
    help: """
      How the CSV file marks debits: as negative amounts (amount), as positive ones (reversed), \
      or with words (column).
      """)
  var signs: BankFileOptions.Signs?

  @Option(
    help: "Whether the fees in the CSV file are separate from the amounts, or included in them.")
  var fees: BankFileOptions.Fees?

  @Option(
    help: ArgumentHelp(
      "The sign of an ordinary debit, credit or fee in CSV: fee=negative. Repeatable.",
      valueName: "kind=sign"))
  var written: [String] = []

  @Option(
    help: ArgumentHelp(
      "Read the file options from this layout file; the command line overrides them.",
      valueName: "file"))
  var layout: String?

  func validate() throws { _ = try options(over: BankFileOptions()) }

  func options() throws -> BankFileOptions {
    try options(
      over: layout.map { try HostInput.reading($0, BankFileOptions.init(layout:)) }
        ?? BankFileOptions())
  }

  private func options(over base: BankFileOptions) throws -> BankFileOptions {
    var options: BankFileOptions = base
    let given: KeyValuePairs<String, [String?]> = [
      "currency": [currency], "encoding": [encoding], "decimal-mark": [decimalMark?.rawValue],
      "date-order": [dateOrder?.rawValue], "signs": [signs?.rawValue], "fees": [fees?.rawValue],
      "column": column, "ignore-column": ignoreColumn, "word": word, "written": written,
    ]
    do { try options.set(Layout.settings(given)) } catch {
      throw ValidationError("--" + error.message)
    }
    return options
  }
}

extension StatementFiles {
  init(paths: [String], _ options: BankFileOptions, accountNumbers: [String]) throws {
    self.init(options)
    self.accountNumbers = accountNumbers
    for path in paths {
      try HostInput.reading(path) { input throws(FileFault) in
        try read(input, named: path == "-" ? "standard input" : path)
      }
    }
  }
}

extension BankFileOptions.Signs: ExpressibleByArgument {}
extension BankFileOptions.Fees: ExpressibleByArgument {}

extension DateOrder: ExpressibleByArgument {}

extension HostInput {
  /// Reads a whole file or pipe, and adds its name to any error.
  static func reading<Value>(_ path: String, _ read: (FileInput) throws(FileFault) -> Value)
    throws(CommandFailure) -> Value
  {
    do { return try read(HostInput(path).whole()) } catch {
      let isNamed = path == "-" || error.namesFile
      throw CommandFailure(.usage, (isNamed ? "" : path + ": ") + error.message)
    }
  }
}
