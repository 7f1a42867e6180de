public import Bytes
public import HybridTime
package import PlainText

/// A transfer of money from one account to another: the client's request, with the stamp of the
/// node that accepted it.
///
/// | field | form |
/// | --- | --- |
/// | flags | u8: bit 0 text id, 1 reference, 2–4 exponent, 5 principal; others zero |
/// | stamp | `Stamp` |
/// | amount | varint, minor units, 1 … 2^63 − 1 |
/// | currency | 3 upper-case letters |
/// | id | 16 bytes big-endian; or u8 length and 1–100 visible ASCII bytes |
/// | sender | varint length, 1–400 bytes of UTF-8 |
/// | receiver | the same |
/// | reference | varint length, 1–800 bytes of UTF-8; only where flagged |
/// | principal | u8 length, 1–64 visible ASCII bytes; only where flagged |
///
/// Each payment has exactly one encoding; a reader rejects all others. ``TransferView`` reads it in
/// place.
public struct Payment: Hashable, Sendable {
  /// The client's request.
  public var draft: PaymentDraft
  /// The node that accepted it, and when.
  public var stamp: Stamp

  /// A stamped payment.
  public init(draft: PaymentDraft, stamp: Stamp) {
    self.draft = draft
    self.stamp = stamp
  }
}

extension Payment: EventContent {
  package static var kind: EventKind { .payment }
  package static var name: String { "payment" }
  package static var writer: EventWriter { .client }

  package init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    let view = try TransferView(payment: body, in: bytes)
    self.init(draft: view.draft(in: bytes), stamp: view.stamp)
  }

  package func encode(into writer: inout ByteWriter) { draft.encode(stamp: stamp, into: &writer) }

  package var text: String { "\(draft.id.text): \(PaymentOperation(draft).text)" }

  package func write(to json: inout JSONWriter) {
    ClientOperation(draft).write(to: &json, ShownFields(.number))
  }

  package static func samples(_ stamp: Stamp) -> [Payment] {
    func sample(
      _ amount: Int128, _ currency: Currency, _ names: (String, String), id: String? = nil,
      reference: String? = nil, principal: String? = nil
    ) -> Payment {
      let made = TransactionID(high: 0x0199_4f3a_7c00_0001, low: 0x1234_5678_9abc_def0)
      var draft = PaymentDraft(
        id: id.flatMap { try? TransactionID(validating: $0) } ?? made, amountMinorUnits: amount,
        currency: currency, sender: Array(names.0.utf8), receiver: Array(names.1.utf8),
        reference: reference.map { Array($0.utf8) })
      draft.principal = principal
      return Payment(draft: draft, stamp: stamp)
    }
    return [
      sample(15_075, .usd, ("alice", "bob")),
      sample(5, .sample("JPY"), ("alice", "bob"), id: "order-17"),
      sample(15_075, .usd, ("Zoë", "山田 太郎"), reference: "rent, 3rd floor ☂"),
      sample(1, .sample("KWD"), ("a", "b"), id: "!", reference: "r", principal: "shop"),
      sample(7, .usd, ("a", "b"), principal: "ops@example.org"),
    ]
  }
}

extension Currency {
  fileprivate static func sample(_ code: String) -> Currency {
    (try? Currency(iso4217: Array(code.utf8).span.bytes)) ?? .usd
  }
}

extension PaymentDraft {
  /// Appends the payment's record.
  public func encode(stamp: Stamp, into writer: inout ByteWriter) {
    guard isNarrow else { return ClientOperation(self).encode(stamp: stamp, into: &writer) }
    writer.record(.payment) { writer in
      writer.integer(flags)
      stamp.encode(into: &writer)
      _ = encodePayload(into: &writer)
    }
  }

  /// The record without its stamp, with its id and fingerprint: encoded once, at the ingress node.
  package var unstamped: SubmittedRecords {
    guard isNarrow else { return ClientOperation(self).unstamped }
    var writer = ByteWriter(capacity: 128)
    let texts = encodePayload(into: &writer)
    let fingerprint = HashMixer.fingerprint(
      amount: Int64(amountMinorUnits), currency: currency, texts: texts, in: writer.bytes.span.bytes
    )
    return SubmittedRecords(
      SubmittedRecords.Identity(id: id, fingerprint: fingerprint), flags: flags,
      payload: writer.bytes)
  }

  /// The bytes that follow the stamp in the record.
  var payload: [UInt8] {
    var writer = ByteWriter(capacity: 128)
    _ = encodePayload(into: &writer)
    return writer.bytes
  }

  /// The byte before the stamp in the record.
  var flags: UInt8 {
    var flags = UInt8(truncatingIfNeeded: currency.exponent) << TransferView.exponentShift
    if id.compactBits == nil { flags |= TransferView.flagTextID }
    if reference != nil { flags |= TransferView.flagReference }
    if principal != nil { flags |= TransferView.flagPrincipal }
    return flags
  }

  /// Appends the fields that follow the stamp. Returns the range of sender, receiver and reference
  /// in the output, with their lengths.
  private func encodePayload(into writer: inout ByteWriter) -> Range<Int> {
    precondition(amountMinorUnits >= 1 && isNarrow)
    writer.varint(UInt64(amountMinorUnits))
    let letters = currency.letters
    writer.integer(letters.0)
    writer.integer(letters.1)
    writer.integer(letters.2)
    id.encode(into: &writer)
    let start = writer.count
    writer.varint(UInt64(sender.count))
    writer.append(contentsOf: sender)
    writer.varint(UInt64(receiver.count))
    writer.append(contentsOf: receiver)
    if let reference {
      writer.varint(UInt64(reference.count))
      writer.append(contentsOf: reference)
    }
    let end = writer.count
    if let principal { ClusterMember.encode(principal, into: &writer) }
    return start..<end
  }
}

extension TransactionID {
  /// Appends the id as records have it.
  func encode(into writer: inout ByteWriter) {
    switch form {
    case .compact(let high, let low):
      writer.integer(high.byteSwapped)
      writer.integer(low.byteSwapped)
    case .text(let text):
      writer.integer(UInt8(text.count))
      writer.append(contentsOf: text)
    }
  }
}
