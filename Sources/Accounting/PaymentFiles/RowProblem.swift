import LedgerRecords

/// Why a row of a file, or an entry of a journal, cannot be sent to any node.
package struct RowProblem: Error, Sendable {
  package let code: String
  package var reason: String
  /// The currency that the ledger lacks, if that is the problem.
  package private(set) var unknownCurrency: String?

  init(code: String, _ reason: String) {
    self.code = code
    self.reason = reason
  }

  init(unknownCurrency code: String) {
    self.init(code: PaymentProblem.currencyUnknown.code, PaymentProblem.currencyUnknown.sentence)
    unknownCurrency = code
  }

  init(_ problem: PaymentProblem, of row: FileRow) {
    guard problem != .currencyUnknown else {
      self.init(unknownCurrency: row.currency?.bytes.text ?? "")
      return
    }
    let isNegative: Bool = row.amount?.bytes.first == UInt8(ascii: "-")
    self.init(
      code: problem.code,
      problem.sentence + (isNegative ? ". --signed reverses the rows with negative amounts" : ""))
  }
}
