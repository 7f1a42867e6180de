import Bytes

/// The byte ranges of a payment's fields in a request, for fields that contain no JSON escapes.
package struct PaymentRanges {
  /// The ranges of the required fields. The amount is decimal text.
  package var amount, sender, receiver, id: Range<Int>
  /// The ranges of the optional fields, each of which is nil if the field is absent.
  package var currency, reference: Range<Int>?

  /// Creates a payment without a currency and a reference.
  package init(amount: Range<Int>, sender: Range<Int>, receiver: Range<Int>, id: Range<Int>) {
    self.amount = amount
    self.sender = sender
    self.receiver = receiver
    self.id = id
  }
}

/// Encodes the payments of a list from the request's bytes, without a copy of each field.
package struct PaymentsInPlace {
  /// The payments so far, in order.
  package var submissions: [SubmittedRecords] = []
  private let rules: PaymentRules
  /// The principal, encoded as in a record. It is empty if there is none.
  private let principal: [UInt8]
  private var payload = ByteWriter(capacity: 512)

  /// Creates an empty list for the payments that `principal` has sent.
  package init(rules: PaymentRules, principal: String?) {
    var name = ByteWriter()
    if let principal { ClusterMember.encode(principal, into: &name) }
    self.rules = rules
    self.principal = name.bytes
  }

  /// Adds the record that ``PaymentDraft`` would give, and returns its id. Adds nothing and returns
  /// nil if a field is not valid as it stands, or needs a wide record. The draft then takes over.
  package mutating func add(_ fields: PaymentRanges, in bytes: borrowing RawSpan) -> TransactionID?
  {
    var currency: Currency? = .usd
    if let code = fields.currency {
      currency =
        (try? Currency(iso4217: bytes.extracting(code)))
        ?? rules.currency(bytes.extracting(code).withUnsafeBytes { [UInt8]($0) })
    }
    guard let currency,
      let amount = try? Amount.minorUnits(
        of: bytes.extracting(fields.amount), currency: currency,
        limit: rules.amountLimit(currency)), currency.isNarrow(amount),
      NameText.isAccountName(fields.sender, in: bytes),
      NameText.isAccountName(fields.receiver, in: bytes),
      !bytes.hasEqual(fields.sender, fields.receiver),
      let id = try? TransactionID(validating: bytes.extracting(fields.id))
    else { return nil }
    if let reference = fields.reference {
      guard !reference.isEmpty, NameText.isReference(reference, in: bytes) else { return nil }
    }
    payload.bytes.removeAll(keepingCapacity: true)
    var flags: UInt8 = payload.plainPayment(
      id, amount, currency, between: (fields.sender, fields.receiver),
      reference: fields.reference, in: bytes)
    if !principal.isEmpty { flags |= TransferView.flagPrincipal }
    payload.append(contentsOf: principal)
    let record = payload.bytes
    submissions.append(flags: flags, record.span.bytes)
    return id
  }
}

extension ByteWriter {
  /// Appends the payload of a ``Payment`` up to its principal, and returns its flags. The texts are
  /// ranges of `bytes`.
  @inline(__always)
  mutating func plainPayment(
    _ id: TransactionID, _ minorUnits: Int128, _ currency: Currency,
    between names: (sender: Range<Int>, receiver: Range<Int>), reference: Range<Int>?,
    in bytes: borrowing RawSpan
  ) -> UInt8 {
    varint(UInt64(minorUnits))
    let letters = currency.letters
    integer(UInt16(letters.0) | UInt16(letters.1) << 8)
    integer(letters.2)
    id.encode(into: &self)
    bytes.withUnsafeBytes { all in
      text(all.part(names.sender))
      text(all.part(names.receiver))
      if let reference { text(all.part(reference)) }
    }
    return UInt8(truncatingIfNeeded: currency.exponent) << TransferView.exponentShift
      | (id.compactBits == nil ? TransferView.flagTextID : 0)
      | (reference == nil ? 0 : TransferView.flagReference)
  }
}
