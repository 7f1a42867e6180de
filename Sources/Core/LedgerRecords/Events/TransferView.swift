public import Bytes
public import HybridTime
package import PlainText

/// A decoded view of a plain payment's record: numbers as values, texts as ranges of the records it
/// was read from. ``ClientRecord`` reads the records of all operations.
public struct TransferView: Hashable, Sendable {
  /// The node that accepted it, and when.
  public let stamp: Stamp
  /// Minor units, 1 or more.
  public let amountMinorUnits: Int64
  /// ISO 4217 code and exponent.
  public let currency: Currency
  /// The 128 bits of a compact id; zero if ``idText`` is not empty.
  public let idHigh, idLow: UInt64
  /// Range of a text id; empty for a compact id.
  public let idText: Range<Int>
  /// Range of the sender's name.
  public let sender: Range<Int>
  /// Range of the receiver's name.
  public let receiver: Range<Int>
  /// Range of the reference; empty if there is none.
  public let reference: Range<Int>
  /// Whether a principal's name follows the texts.
  private let hasPrincipal: Bool
  /// Range of sender, receiver and reference with their lengths: all text of the payload.
  let texts: Range<Int>

  @inlinable package static var flagTextID: UInt8 { 1 }
  @inlinable package static var flagReference: UInt8 { 2 }
  package static let flagPrincipal: UInt8 = 0x20
  @inlinable package static var exponentShift: UInt8 { 2 }

  /// Reads a record. Throws if it is of another kind.
  @inline(__always)
  public init(_ record: Record, in bytes: borrowing RawSpan) throws(DecodeError) {
    guard record.kind == .payment else {
      throw .invalidField("record.kind", offset: record.body.lowerBound - 1)
    }
    try self.init(payment: record.body, in: bytes)
  }

  /// Reads a payment's body, which must fill `body`: see ``Payment`` for its fields.
  init(payment body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    let flags = try reader.integer(UInt8.self, in: bytes)
    let stamp = try Stamp(from: &reader, in: bytes)
    try self.init(payload: reader, flags: flags, stamp, in: bytes)
  }

  /// Reads what follows a payment's stamp, up to the reader's end.
  @inline(__always)
  init(
    payload: ByteReader, flags: UInt8, _ stamp: Stamp, in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    var reader = payload
    let exponent = Int((flags & ~Self.flagPrincipal) >> Self.exponentShift)
    guard exponent <= Currency.narrowExponentMax else {
      throw .invalidField("payment.flags", offset: reader.offset)
    }
    self.stamp = stamp
    let amountOffset = reader.offset
    let amount = try reader.varint(in: bytes)
    guard amount >= 1, amount <= UInt64(Int64.max) else {
      throw .invalidField("payment.amount", offset: amountOffset)
    }
    amountMinorUnits = Int64(bitPattern: amount)
    currency = try Self.currency(&reader, exponent: exponent, in: bytes)
    if flags & Self.flagTextID == 0 {
      idHigh = UInt64(bigEndian: try reader.integer(UInt64.self, in: bytes).littleEndian)
      idLow = UInt64(bigEndian: try reader.integer(UInt64.self, in: bytes).littleEndian)
      idText = reader.offset..<reader.offset
    } else {
      (idHigh, idLow) = (0, 0)
      idText = try Self.textID(&reader, in: bytes)
    }
    let textsStart = reader.offset
    sender = try Self.text(&reader, "payment.sender", NameText.nameScalarCountMax, in: bytes)
    receiver = try Self.text(&reader, "payment.receiver", NameText.nameScalarCountMax, in: bytes)
    if flags & Self.flagReference != 0 {
      reference = try Self.text(
        &reader, "payment.reference", NameText.referenceScalarCountMax, in: bytes)
    } else {
      reference = reader.offset..<reader.offset
    }
    texts = textsStart..<reader.offset
    hasPrincipal = flags & Self.flagPrincipal != 0
    if hasPrincipal { try Self.skipPrincipal(&reader, in: bytes) }
    guard reader.isAtEnd else { throw .invalidField("payment.end", offset: reader.offset) }
  }

  @inline(__always)
  private static func currency(
    _ reader: inout ByteReader, exponent: Int, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Currency {
    let code = try reader.skip(Currency.codeByteCount)
    let letters = (
      bytes.unsafeLoad(fromByteOffset: code.lowerBound, as: UInt8.self),
      bytes.unsafeLoad(fromByteOffset: code.lowerBound + 1, as: UInt8.self),
      bytes.unsafeLoad(fromByteOffset: code.lowerBound + 2, as: UInt8.self)
    )
    guard let currency = Currency(letters: letters, exponent: exponent) else {
      throw .invalidField("payment.currency", offset: code.lowerBound)
    }
    return currency
  }

  static func textID(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Range<Int> {
    let start = reader.offset
    let length = Int(try reader.integer(UInt8.self, in: bytes))
    guard length >= 1, length <= TransactionID.textByteCountMax else {
      throw .invalidField("payment.id", offset: start)
    }
    let range = try reader.skip(length)
    // A text that has the compact form must be written in the compact form.
    guard TransactionID.isVisibleASCII(range, in: bytes),
      TransactionID.compactBits(range, in: bytes) == nil
    else { throw .invalidField("payment.id", offset: start) }
    return range
  }

  /// Range of the principal's name in its record; empty if there is none.
  public func principal(in bytes: borrowing RawSpan) -> Range<Int> {
    let start = texts.upperBound + 1
    guard hasPrincipal else { return start..<start }
    let length = bytes.unsafeLoad(fromByteOffset: start - 1, as: UInt8.self)
    guard length == ClusterMember.longMark else { return start..<start + Int(length) }
    let long = UInt16(
      littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: start, as: UInt16.self))
    return start + 2..<start + 2 + Int(long)
  }

  /// Checks the principal's name. Not inlined, because few payments have one.
  @inline(never)
  static func skipPrincipal(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    let start = reader.offset
    let length = try ClusterMember.textByteCount(from: &reader, in: bytes)
    let range = try reader.skip(length)
    guard length >= 1, length <= ClusterMember.addressByteCountMax,
      TransactionID.isVisibleASCII(range, in: bytes)
    else { throw .invalidField("payment.principal", offset: start) }
  }

  @inline(__always)
  static func text(
    _ reader: inout ByteReader, _ field: String, _ scalarCountMax: Int,
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Range<Int> {
    let start = reader.offset
    let length = try reader.varint(in: bytes)
    guard length >= 1, length <= UInt64(scalarCountMax * 4) else {
      throw .invalidField(field, offset: start)
    }
    let range = try reader.skip(Int(truncatingIfNeeded: length))
    guard NameText.isStorable(range, in: bytes, scalarCountMax: scalarCountMax) else {
      throw .invalidField(field, offset: start)
    }
    return range
  }

  /// The transaction id, copied out of the records.
  public func id(in bytes: borrowing RawSpan) -> TransactionID {
    guard !idText.isEmpty else { return TransactionID(high: idHigh, low: idLow) }
    return TransactionID(stored: idText, in: bytes)
  }

  /// Whether the record has this transaction id.
  package func has(_ id: TransactionID, in bytes: borrowing RawSpan) -> Bool {
    switch id.form {
    case .compact(let high, let low): idText.isEmpty && idHigh == high && idLow == low
    case .text(let text): Self.isEqual(idText, text, in: bytes)
    }
  }

  /// Appends the transaction id's text.
  package func appendID(_ bytes: borrowing RawSpan, to text: inout [UInt8]) {
    if idText.isEmpty {
      TransactionID.appendText(high: idHigh, low: idLow, to: &text)
    } else {
      bytes.extracting(idText).withUnsafeBytes { text.append(contentsOf: $0) }
    }
  }

  /// Whether `account` (UTF-8) is the sender or the receiver.
  package func concerns(_ account: [UInt8], in bytes: borrowing RawSpan) -> Bool {
    Self.isEqual(sender, account, in: bytes) || Self.isEqual(receiver, account, in: bytes)
  }

  private static func isEqual(
    _ range: Range<Int>, _ text: [UInt8], in bytes: borrowing RawSpan
  ) -> Bool {
    guard range.count == text.count else { return false }
    return bytes.extracting(range).withUnsafeBytes { $0.elementsEqual(text) }
  }

  /// 64-bit fingerprint of the payload. Two transfers with one id are the same payment only if
  /// their fingerprints are equal.
  @inline(__always)
  package func fingerprint(in bytes: borrowing RawSpan) -> UInt64 {
    HashMixer.fingerprint(amount: amountMinorUnits, currency: currency, texts: texts, in: bytes)
  }

  /// The client's request, copied out of the records.
  public func draft(in bytes: borrowing RawSpan) -> PaymentDraft {
    var draft = PaymentDraft(
      id: id(in: bytes), amountMinorUnits: Int128(amountMinorUnits), currency: currency,
      sender: Self.array(sender, in: bytes), receiver: Self.array(receiver, in: bytes),
      reference: reference.isEmpty ? nil : Self.array(reference, in: bytes))
    if hasPrincipal {
      draft.principal = String(
        decoding: Self.array(principal(in: bytes), in: bytes), as: UTF8.self)
    }
    return draft
  }

  private static func array(_ range: Range<Int>, in bytes: borrowing RawSpan) -> [UInt8] {
    bytes.extracting(range).withUnsafeBytes { [UInt8]($0) }
  }
}

extension TransferView {
  /// Writes `transaction_id`, `sender`, `receiver`, `amount`, `currency` and, if there are any,
  /// `reference` and `principal`.
  package func write(to json: inout JSONWriter, in bytes: borrowing RawSpan) {
    json.key("transaction_id")
    if idText.isEmpty {
      json.string { TransactionID.appendText(high: idHigh, low: idLow, to: &$0) }
    } else {
      json.string(utf8: idText, in: bytes)
    }
    json.key("sender")
    json.string(utf8: sender, in: bytes)
    json.key("receiver")
    json.string(utf8: receiver, in: bytes)
    json.key("amount")
    json.decimal(Int128(amountMinorUnits), decimals: currency.exponent)
    json.key("currency")
    json.string { currency.appendCode(to: &$0) }
    if !reference.isEmpty {
      json.key("reference")
      json.string(utf8: reference, in: bytes)
    }
    let principal = principal(in: bytes)
    if !principal.isEmpty {
      json.key("principal")
      json.string(utf8: principal, in: bytes)
    }
  }
}
