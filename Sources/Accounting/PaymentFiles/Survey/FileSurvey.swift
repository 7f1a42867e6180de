package import LedgerRecords

/// A summary of the payments in a file, as far as it has been read.
package struct FileSurvey: Sendable {
  /// The payments in one currency.
  package struct Total: Equatable, Sendable {
    /// The number of payments.
    package var count = 0
    /// The sum of the payments.
    package var minorUnits: Int128 = 0
  }

  /// Whether the file is a journal. Each entry then counts as a row, and each leg as a payment.
  package var isJournal: Bool = false
  /// The number of rows, without those that are left out.
  package var rowCount = 0
  /// The number of rows that a ``RowSelection`` excludes.
  package var leftOutCount: Int = 0
  /// Whether a row names an IBAN with wrong check digits.
  package var hasInvalidIBAN: Bool = false
  /// For a pain.001, the sum of the 48-bit digests of its payments. Their order does not change it.
  var transferDigest: UInt64 = 0
  /// The totals of the rows that can be paid, excluding repeated rows.
  package var totals: [Currency: Total] = [:]
  /// The number of rows that every node refuses.
  package var refusedCount = 0
  /// Whether a refused row has an unknown currency.
  package var hasUnknownCurrency = false
  /// The first refused rows, each with the reason.
  package var firstRefused: [(line: Int, reason: String)] = []
  /// The rows that equal an earlier one, with the same id.
  package var repeated = RowSet()
  package var repeatedCount: Int { repeated.count }
  /// The number of rows without a value date.
  package var undatedCount: Int = 0
  /// The greatest number in ids of the form `PREFIX-number` that the file has, or 0 if there is
  /// none.
  package var greatestIDNumber = 0
  /// Whether a spreadsheet would take a text for a formula.
  package var hasFormulas = false
  /// The lines with text that are no rows, each with the reason.
  package var skipped: [(line: Int, reason: String)] = []
  /// What a person should know before or after paying.
  package var warnings: [String] = []
}
