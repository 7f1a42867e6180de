import Ledger
import PlainText

/// What the name of a column, or a key of JSON, means.
struct ColumnName {
  let name: String
  /// The fields that are read from it.
  let fields: [PaymentField]
  /// Whether an option says that it is not read.
  let isIgnored: Bool
  /// Whether an export adds it.
  let isAdded: Bool

  private static let otherWords: [PaymentField: [String]] = [
    .transactionID: ["id", "txid", "txnid", "paymentid", "transaction", "idempotencykey"],
    .sender: ["from", "payer", "debtor"], .receiver: ["to", "payee", "recipient", "creditor"],
    .amount: ["amt"], .currency: ["ccy", "cur", "curr", "währung", "devise", "moneda", "valuta"],
    .reference: ["ref"],
  ]

  /// `number`: its position in CSV, from 1.
  init(_ name: String, number: Int? = nil, _ options: ReadingOptions) {
    let simple = PaymentField.simpleName(name)
    func isMeant(_ given: String) -> Bool {
      if let number, Int(given) == number { return true }
      return !simple.isEmpty && PaymentField.simpleName(given) == simple
    }
    let own = PaymentField(loosely: name)
    let isNamed = options.ignoredColumns.contains(where: isMeant)
    self.name = name
    fields = PaymentField.allCases.filter { field in
      options.columns[field].map(isMeant) ?? (field == own && !isNamed)
    }
    isIgnored = fields.isEmpty && (isNamed || own != nil)
    isAdded = fields.isEmpty && PaymentFile.addedColumns.contains(where: isMeant)
  }

  var isUnknown: Bool { fields.isEmpty && !isIgnored && !isAdded }

  /// The fields for which it may have been meant.
  var nearFields: [PaymentField] {
    let simple = PaymentField.simpleName(name)
    guard isUnknown, simple.utf8.count <= 64 else { return [] }
    return PaymentField.allCases.filter { field in
      let word = PaymentField.simpleName(field.rawValue)
      return simple.contains(word) || Spelling.distance(simple, word) <= 2
        || Self.otherWords[field, default: []].contains(simple)
    }
  }

  /// The fault of a name that is near a field which is absent.
  func fault(near field: PaymentField, line: Int) -> FileFault {
    FileFault(
      line: line,
      "there is no \(field.rawValue), but '\(name)', which is not known. Say --column"
        + " '\(field.rawValue)=\(name)' to read it, or --ignore-column '\(name)'.")
  }
}
