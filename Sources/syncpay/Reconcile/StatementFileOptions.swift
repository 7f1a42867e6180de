import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles

/// The options of `syncpay reconcile` that say how its files are read.
struct StatementFileOptions: ParsableArguments {
  @Option(
    help: "The currency, if the files have several or name none.", transform: { $0.uppercased() })
  var currency: String?

  @Option(help: "The files' encoding, if it is none of UTF-8, UTF-16 and Windows-1252.")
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

  func validate() throws { _ = try options() }

  private func options() throws -> BankFileOptions {
    var options = BankFileOptions()
    (options.currency, options.encoding, options.ignoredColumns) = (
      currency, encoding, ignoreColumn
    )
    (options.decimalMark, options.dateOrder) = (decimalMark, dateOrder)
    for text in column {
      let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
      guard parts.count == 2, let field = StatementField(rawValue: parts[0]),
        options.columns.updateValue(parts[1], forKey: field) == nil
      else {
        throw ValidationError(
          "--column '\(text)' must be FIELD=COLUMN, once for each of: "
            + StatementField.allCases.map(\.rawValue).joined(separator: ", ") + ".")
      }
    }
    return options
  }

  func statements(in paths: [String]) throws -> [ReadStatement] {
    var files = StatementFiles(try options())
    for path in paths {
      try HostInput.reading(path) { input throws(FileFault) in
        try files.read(input, named: path == "-" ? "standard input" : path)
      }
    }
    return files.statements
  }
}

extension DateOrder: ExpressibleByArgument {}

extension HostInput {
  /// Reads a file or a pipe as a whole. A fault names it.
  static func reading<Value>(_ path: String, _ read: (FileInput) throws(FileFault) -> Value)
    throws(CommandFailure) -> Value
  {
    do { return try read(HostInput(path).whole()) } catch {
      let isNamed = path == "-" || error.message.hasPrefix(path + " ")
      throw CommandFailure(.usage, (isNamed ? "" : path + ": ") + error.message)
    }
  }
}
