import LedgerRecords

/// What a column of a payment file or of a journal can contain, apart from dates and metadata.
package enum FileField: String, CaseIterable, Sendable {
  case transactionID = "transaction_id"
  case sender, receiver, amount, currency, reference
  case account, debit, credit
  /// A word that says whether the amount of a journal's line is a debit or a credit.
  case sign

  /// Returns the fields of a journal's lines, or those of payments.
  package static func all(inJournal isJournal: Bool) -> [FileField] {
    isJournal
      ? [.transactionID, .account, .debit, .credit, .amount, .sign, .currency, .reference]
      : PaymentFile.fields
  }

  /// Finds a field by its name, apart from letter case, `_`, `-` and spaces.
  package init?(loosely name: String, inJournal isJournal: Bool) {
    let simple: String = PaymentField.simpleName(name)
    guard
      let field = Self.all(inJournal: isJournal).first(where: {
        PaymentField.simpleName($0.rawValue) == simple
      })
    else { return nil }
    self = field
  }

  var isAmount: Bool { self == .amount || self == .debit || self == .credit }
}
