import ArgumentParser
import SyncpayClient
import CommandKit
import Glibc
import HybridTime
import LedgerRecords
import PaymentFiles

/// The options of `syncpay pay --file` and `syncpay import` that say how a file is read.
struct PaymentFileOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Pay nothing unless the file has exactly this many rows.", valueName: "count"))
  var expectCount: Int?

  @Option(
    help: ArgumentHelp(
      "Pay nothing unless this is the sum: 1330.50, or EUR=1330.50 for each currency.",
      valueName: "sum"))
  var expectTotal: [String] = []

  @Option(help: "The file's encoding, if it declares none and is not UTF-8: windows-1252.")
  var encoding: String?

  @Option(help: "The order of day, month and year, if dates like 01/02/2026 are ambiguous.")
  var dateOrder: DateOrder?

  @Option(
    help: ArgumentHelp(
      "Read a field from the column with this name or number: sender=nameOrig. Repeatable.",
      valueName: "field=column"))
  var column: [String] = []

  @Option(help: ArgumentHelp("Do not read this column. Repeatable.", valueName: "column"))
  var ignoreColumn: [String] = []

  @Option(
    help: ArgumentHelp(
      "Omit the rows that have another value in this column: state=posted. Repeatable.",
      valueName: "column=value"))
  var only: [String] = []

  @Flag(help: "Reverse the direction of the rows whose amount is negative.")
  var signed: Bool = false

  @Flag(help: "Read amounts as whole numbers of the currency's smallest unit, such as cents.")
  var minorUnits: Bool = false

  @Flag(help: "Keep an apostrophe before = + - or @ as part of the text.")
  var rawText = false

  @Flag(help: "Remove an apostrophe before = + - or @, which exports add to escape formulas.")
  var guardedText = false

  @Flag(help: "Accept names that look alike as different accounts.")
  var allowSimilarNames = false

  @Flag(
    name: .customLong("allow-spreadsheet-ids"),
    help: "Accept ids that look like dates, and ids and names like 2.02E+18 or 101.0.")
  var allowSpreadsheetIDs = false

  @Flag(
    name: .customLong("compact-ibans"),
    help: "Remove the spaces from IBANs, and convert them to capitals.")
  var compactIBANs = false

  @Flag(
    name: .customLong("allow-invalid-ibans"),
    help: "Accept IBANs with wrong check digits as new accounts.")
  var allowInvalidIBANs: Bool = false

  @Flag(help: "Make the new payments of a pain.001 whose MsgId was paid with other contents.")
  var allowChangedMessage: Bool = false

  @Option(
    help: ArgumentHelp(
      "Read the file options from this layout file; the command line overrides them.",
      valueName: "file"))
  var layout: String?

  @Option(
    help: ArgumentHelp(
      "Save how the file was read, so that you can pass it as --layout.", valueName: "file"))
  var writeLayout: String?

  /// The options that a layout can have, and that were given.
  private var settings: [Layout.Setting] {
    let flags: KeyValuePairs<String, Bool> = [
      "signed": signed, "minor-units": minorUnits, "raw-text": rawText, "guarded-text": guardedText,
      "allow-similar-names": allowSimilarNames, "allow-spreadsheet-ids": allowSpreadsheetIDs,
      "compact-ibans": compactIBANs,
    ]
    return flags.filter(\.value).map { ($0.key, "") }
      + Layout.settings([
        "encoding": [encoding], "date-order": [dateOrder?.rawValue], "column": column,
        "ignore-column": ignoreColumn, "only": only,
      ])
  }

  /// The name of an option that was given.
  var given: String? {
    let others: KeyValuePairs<String, Bool> = [
      "expect-count": expectCount != nil, "expect-total": !expectTotal.isEmpty,
      "allow-invalid-ibans": allowInvalidIBANs, "allow-changed-message": allowChangedMessage,
      "layout": layout != nil, "write-layout": writeLayout != nil,
    ]
    return (settings.first?.name ?? others.first(where: \.value)?.key).map { "--" + $0 }
  }

  func validate() throws {
    guard !rawText || !guardedText else {
      throw ValidationError("--raw-text and --guarded-text cannot be combined.")
    }
    guard layout != "-", writeLayout != "-" else {
      throw ValidationError("a layout must be a file.")
    }
    _ = try apply([], to: ReadingOptions())
  }

  private func apply(_ more: [Layout.Setting], to base: ReadingOptions) throws -> ReadingOptions {
    var options: ReadingOptions = base
    do { try options.set(settings + more) } catch { throw ValidationError("--" + error.message) }
    return options
  }

  /// Returns how the file at `path` is read. `idPrefix` is the value of `--ids`, and `more` are the
  /// command's own options.
  func reading(_ path: String, idPrefix: String?, _ more: [Layout.Setting]) throws
    -> ReadingOptions
  {
    if let idPrefix, (try? TransactionID(validating: "\(idPrefix)-2")) == nil {
      throw ValidationError(
        "--ids '\(idPrefix)' would generate invalid ids. "
          + "\(PaymentProblem.transactionIDInvalid.sentence).")
    }
    if let writeLayout, Files.areSame(path, writeLayout) {
      throw ValidationError("--write-layout must not name an input file.")
    }
    let saved = try layout.map { try HostInput.reading($0, ReadingOptions.init(layout:)) }
    var options: ReadingOptions = try apply(more, to: saved ?? ReadingOptions())
    options.idPrefix = idPrefix
    options.setTime(Int64(time(nil)) * 1_000_000_000)
    return options
  }

  /// Writes the layout of a file that could be read, if that is wanted.
  func saveLayout(of file: PaymentFile) throws {
    if let writeLayout { try writeOutput(Array(file.layout.layoutText.utf8), to: writeLayout) }
  }
}

extension Layout {
  /// Returns a setting for each value that was given.
  static func settings(_ given: KeyValuePairs<String, [String?]>) -> [Setting] {
    given.flatMap { name, values in values.compactMap(\.self).map { (name, $0) } }
  }
}

extension ReadingOptions {
  /// Sets the current time, in nanoseconds since 1970, and its date in the local time zone.
  mutating func setTime(_ time: Int64) {
    tzset()
    let offset: Int64 = Int64(ZoneOption.offset(time)) * 1_000_000_000
    today = String(TimeText.text(nanoseconds: time + offset).prefix(10))
    now = (time, offset)
  }

  /// Takes the current time from the ledger, whose clock differs from the host's in a sandbox. If
  /// no node responds soon, the host's time stays.
  mutating func useTime(of nodes: NodeOptions) async {
    let health: HealthResponse? = try? await nodes.brief.withLedger(.local) {
      try await $0.get("/health")
    }
    guard let health, case let seconds = health.timestamp.nanoseconds / 1_000_000_000,
      (0..<4_300_000_000).contains(seconds)
    else { return }
    setTime(seconds * 1_000_000_000)
  }
}
