import LedgerRecords
import PlainText

extension PaymentBody {
  /// Returns the refusal of the first ignored key that is a near miss. A payment without an id also
  /// has one if a header resembles `Idempotency-Key`.
  static func nearMiss(among ignored: [String], of payment: PaymentRequest, _ key: IdempotencyKey)
    -> HTTPProblem?
  {
    for name in ignored {
      let meant: PaymentField? = nearMiss(name) {
        $0 == .currency ? payment.currency == nil : payment.transactionID == nil
      }
      if let meant { return .unread(name, meaning: meant) }
    }
    guard payment.transactionID == nil, let header = key.nearMiss else { return nil }
    return HTTPProblem(
      400, "field_unknown", "A node does not read the header \(header); send Idempotency-Key",
      field: header)
  }

  /// Returns the field that a key was probably meant to be, if it is the id or the currency.
  /// Ignoring such a key would pay a retry again, or pay in the default currency.
  ///
  /// A misspelling always counts. Another name for a field, such as `id`, counts only if the
  /// payment lacks that field.
  private static func nearMiss(_ key: String, lacking: (PaymentField) -> Bool) -> PaymentField? {
    let name: String = PaymentField.simpleName(String(key.prefix(100)))
    func resembles(_ word: String) -> Bool { Spelling.distance(name, word) <= 2 }
    func has(_ part: String) -> Bool { name.firstRange(of: part) != nil }
    guard PaymentField(loosely: key) == nil else { return nil }
    if resembles("transactionid") || resembles("idempotencykey") || has("idempot") {
      return .transactionID
    }
    if resembles("currency") { return .currency }
    let isID: Bool =
      name.hasSuffix("id")
      && ["transaction", "txn", "payment", "request"].contains { $0.hasPrefix(name.dropLast(2)) }
    if isID, lacking(.transactionID) { return .transactionID }
    let isCurrency: Bool = has("currenc") || has("ccy") || name == "cur" || name == "curr"
    return isCurrency && lacking(.currency) ? .currency : nil
  }
}

extension HTTPProblem {
  /// The refusal of a key that a plain payment does not read.
  static func unread(_ key: String, meaning field: PaymentField? = nil) -> HTTPProblem {
    let name = String(key.prefix(100))
    let advice: String =
      field.map { "if you mean \($0.rawValue), rename it" }
      ?? "it has \(PaymentField.allCases.map(\.rawValue).joined(separator: ", ")), each once, and "
      + "POST /v1/operations takes the others"
    return HTTPProblem(
      400, "field_unknown",
      "A plain payment has no field \(ReportText.safe(Array(name.utf8))); \(advice)", field: name)
  }
}
