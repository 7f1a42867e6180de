package import LedgerRecords

/// What a file asks for, as far as it has been read.
package struct FileSurvey: Sendable {
  /// The payments in one currency.
  package struct Total: Equatable, Sendable {
    /// Their number.
    package var count = 0
    /// Their sum.
    package var minorUnits: Int128 = 0
  }

  /// Number of rows.
  package var rowCount = 0
  /// The rows that can be paid, without those that repeat an earlier one.
  package var totals: [Currency: Total] = [:]
  /// Number of rows that every node refuses.
  package var refusedCount = 0
  /// Whether one of them has a currency that is not known.
  package var hasUnknownCurrency = false
  /// The first of these rows, each with the reason.
  package var firstRefused: [(line: Int, reason: String)] = []
  /// The rows that equal an earlier one, with the same id.
  package var repeated: RowSet = RowSet()
  package var repeatedCount: Int { repeated.count }
  /// Number of rows without a value date.
  package var undatedCount: Int = 0
  /// The greatest number in ids of the form `PREFIX-number` that the file has; 0 if there is none.
  package var greatestIDNumber = 0
  /// Whether a spreadsheet would take a text for a formula.
  package var hasFormulas = false
  /// The lines with text that are no rows, each with the reason.
  package var skipped: [(line: Int, reason: String)] = []
  /// What a person should know before or after paying.
  package var warnings: [String] = []
}
