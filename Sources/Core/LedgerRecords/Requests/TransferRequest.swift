/// The bytes of a text in a request, either as a copy or in place.
protocol RequestText: RandomAccessCollection<UInt8> where Index == Int {
  func withSpan<Value, Failure: Error>(_ body: (borrowing RawSpan) throws(Failure) -> Value)
    throws(Failure) -> Value
  func part(_ range: Range<Int>) -> Self
}

extension [UInt8]: RequestText {
  func withSpan<Value, Failure: Error>(_ body: (borrowing RawSpan) throws(Failure) -> Value)
    throws(Failure) -> Value
  { try body(span.bytes) }

  func part(_ range: Range<Int>) -> [UInt8] { range.count == count ? self : Array(self[range]) }
}

extension UnsafeRawBufferPointer: RequestText {
  func withSpan<Value, Failure: Error>(_ body: (borrowing RawSpan) throws(Failure) -> Value)
    throws(Failure) -> Value
  { try body(bytes) }

  func part(_ range: Range<Int>) -> Self { Self(rebasing: self[range]) }
}

/// The fields that every payment and hold has.
struct TransferRequest<Text: RequestText> {
  let currency: Currency
  var minorUnits: Int128
  let sender, receiver: Text
  /// The client's free text, which is nil rather than empty.
  let reference: Text?
}

extension TransferRequest {
  /// Checks the fields in this order: currency, amount, sender, receiver, reference.
  @inline(__always)
  init(
    amount: Text?, sender: Text?, receiver: Text?, currency code: Text?, reference: Text?,
    rules: PaymentRules
  ) throws(PaymentProblem) {
    guard let currency = rules.currency(named: code) else { throw .currencyUnknown }
    self.currency = currency
    guard let amount else { throw .missing(.amount) }
    minorUnits = try PaymentDraft.amount(
      amount, currency: currency, limit: rules.amountLimit(currency))
    self.sender = try PaymentDraft.name(sender, .sender)
    self.receiver = try PaymentDraft.name(receiver, .receiver)
    guard self.sender.count != self.receiver.count || !self.sender.elementsEqual(self.receiver)
    else { throw .sameAccount }
    self.reference = try PaymentDraft.reference(reference)
  }
}
