package import Bytes
import CCacheLine
import HybridTime

/// Many payments in the packed form of a request (`application/vnd.syncpay.batch`), checked.
///
/// | field | form |
/// | --- | --- |
/// | magic | the bytes `SPB1` |
/// | count | u32: number of payments, 1 to 8,192 |
/// | payments | each: u16 length of what follows, then the payment |
///
/// A payment: u8 flags (bit 0: the id is a text, bit 1: a reference follows); varint amount in
/// minor units; the three letters of the currency; the id, 16 bytes, or u8 length and bytes of a
/// text; varint length and bytes of the sender, of the receiver, and of the reference. Integers are
/// little-endian, varints LEB128 in their shortest form: the encoding of ``Payment`` without its
/// stamp.
package struct PackedPayments: Sendable {
  /// Why a payment of the request is not submitted.
  package enum Problem: UInt8, Sendable {
    /// It is not in the packed form, or a name, the currency or the id is not valid.
    case malformed = 128
    /// The amount is above the limit.
    case amountTooLarge = 129
    /// Sender and receiver are the same account.
    case sameAccount = 130
    /// The client may not pay from this account.
    case accountNotAllowed = 131
    /// The currency has more decimals than this form can hold, or the amount more than 63 bits.
    case tooWide = 132
  }

  /// First bytes of a request and of its answer.
  package static let magic: [UInt8] = Array("SPB1".utf8)

  /// The field that an error names if a request has too many payments.
  package static let countTooGreat = "count.max"

  /// The valid payments, in order. One submission has room for those of usual size.
  package private(set) var submissions: [SubmittedRecords] = []
  /// For each payment of the request, its problem; nil if it is among ``submissions``.
  package private(set) var problems: [Problem?] = []
  /// The ids of the payments whose problem is ``Problem/amountTooLarge``.
  package private(set) var idsOverLimit: [TransactionID] = []

  /// The submission that is being filled.
  private var open = SubmittedRecords()
  /// The currency of the last valid payment: its code as in the request, its bits of a record's
  /// flags, and its greatest amount in minor units.
  private var last: (code: UInt32, flags: UInt8, amountMax: Int64)?

  /// Reads a request. `principal`: who sent it. `mayPay`: whether that client may pay from an
  /// account.
  ///
  /// Throws if the request as a whole is malformed: a wrong magic, a wrong count, or lengths that
  /// do not add up.
  package init(
    _ bytes: borrowing RawSpan, rules: PaymentRules, principal: String?,
    mayPay: (borrowing RawSpan) -> Bool
  ) throws(DecodeError) {
    var reader = ByteReader(bytes)
    guard try reader.array(Self.magic.count, in: bytes) == Self.magic else {
      throw .invalidField("magic", offset: 0)
    }
    let count = Int(try reader.integer(UInt32.self, in: bytes))
    guard count > 0 else { throw .invalidField("count", offset: Self.magic.count) }
    guard count <= SubmittedRecords.countMax else {
      throw .invalidField(Self.countTooGreat, offset: Self.magic.count)
    }
    problems.reserveCapacity(count)
    var name = ByteWriter()
    if let principal { ClusterMember.encode(principal, into: &name) }
    let principal = name.bytes.span.bytes
    open = SubmittedRecords(
      reserving: count, byteCount: bytes.byteCount + count * principal.byteCount)
    for _ in 0..<count {
      let length = Int(try reader.integer(UInt16.self, in: bytes))
      let payment = try reader.skip(length)
      if let (flags, sender) = usual(payment, in: bytes), mayPay(bytes.extracting(sender)) {
        append(flags: flags, bytes.extracting(payment.dropFirst()), principal)
        problems.append(nil)
      } else {
        problems.append(take(payment, in: bytes, rules, principal, mayPay))
      }
    }
    guard reader.isAtEnd else { throw .invalidField("end", offset: reader.offset) }
    if open.count > 0 { submissions.append(open) }
    open = SubmittedRecords()
  }

  /// No read of a usual payment ends later: flags, amount, currency, id and two names of 16 bytes.
  private static let usualByteCountMax = 1 + 8 + 3 + 16 + 2 * 17

  /// The flags of the record and the range of the sender, if a payment is valid and usual: it has
  /// the currency of the last one, a compact id, short ASCII names and no reference. ``take`` gives
  /// the same result for it, but slowly.
  @inline(__always)
  private func usual(
    _ payment: Range<Int>, in bytes: borrowing RawSpan
  ) -> (flags: UInt8, sender: Range<Int>)? {
    guard let last, bytes.byteCount - payment.lowerBound >= Self.usualByteCountMax,
      let start = bytes.withUnsafeBytes({ $0.baseAddress })?.advanced(by: payment.lowerBound),
      start.load(as: UInt8.self) == 0
    else { return nil }
    let word = UInt64(littleEndian: start.loadUnaligned(fromByteOffset: 1, as: UInt64.self))
    // The first byte without a top bit is the last one of the amount. It must not be zero.
    let stops = ~word & 0x8080_8080_8080_8080
    let top = stops.trailingZeroBitCount
    guard stops != 0, word &>> (top &- 7) & 0x7f != 0,
      ByteReader.joined(word & (stops ^ (stops &- 1))) <= last.amountMax
    else { return nil }
    let code = start + (2 &+ top >> 3)
    let sender = code + (Currency.codeByteCount + 16 + 1)
    guard UInt32(littleEndian: code.loadUnaligned(as: UInt32.self)) & 0xff_ffff == last.code,
      let senderCount = Self.usualNameCount(at: sender)
    else { return nil }
    let receiver = sender + (senderCount &+ 1)
    guard let receiverCount = Self.usualNameCount(at: receiver),
      receiver + receiverCount == start + payment.count,
      NameHead(at: sender, count: senderCount) != NameHead(at: receiver, count: receiverCount)
    else { return nil }
    let offset = payment.lowerBound &+ (sender - start)
    return (last.flags, Range(uncheckedBounds: (offset, offset &+ senderCount)))
  }

  /// Length of a name of 1 to 16 printable ASCII characters without a space at either end.
  @inline(__always)
  private static func usualNameCount(at name: UnsafeRawPointer) -> Int? {
    let count = Int((name - 1).load(as: UInt8.self))
    guard count >= 1, count <= (~syncpay_bytes_in_range(name, 0x20, 0x7e)).trailingZeroBitCount,
      name.load(as: UInt8.self) != 0x20, (name + (count &- 1)).load(as: UInt8.self) != 0x20
    else { return nil }
    return count
  }

  @inline(__always)
  private mutating func append(
    flags: UInt8, _ payload: borrowing RawSpan, _ principal: borrowing RawSpan
  ) {
    if !open.hasRoom(for: payload.byteCount + principal.byteCount) {
      submissions.append(open)
      open = SubmittedRecords()
    }
    open.append(
      flags: principal.isEmpty ? flags : flags | TransferView.flagPrincipal, payload,
      principal: principal)
  }

  /// Checks any payment, and adds it if it has no problem.
  @inline(never)
  private mutating func take(
    _ payment: Range<Int>, in bytes: borrowing RawSpan, _ rules: PaymentRules,
    _ principal: borrowing RawSpan, _ mayPay: (borrowing RawSpan) -> Bool
  ) -> Problem? {
    guard !payment.isEmpty else { return .malformed }
    var flags = bytes.unsafeLoad(fromByteOffset: payment.lowerBound, as: UInt8.self)
    let payload = payment.dropFirst()
    guard flags & ~(TransferView.flagTextID | TransferView.flagReference) == 0,
      let currency = Self.currency(payload, rules, in: bytes)
    else { return .malformed }
    guard !currency.isWide else { return .tooWide }
    let exponent = UInt8(truncatingIfNeeded: currency.exponent) << TransferView.exponentShift
    flags |= exponent
    guard
      let view = try? TransferView(
        payload: ByteReader(payload), flags: flags, .unset, in: bytes)
    else {
      var amount = ByteReader(payload)
      guard currency.isNarrow((try? amount.varint128(in: bytes)) ?? 0) else {
        return currency.isStandard ? .malformed : .tooWide
      }
      guard let compact = Self.withCompactID(payload, flags, in: bytes) else { return .malformed }
      return take(0..<compact.count, in: compact.span.bytes, rules, principal, mayPay)
    }
    guard NameText.isAccountName(view.sender, in: bytes),
      NameText.isAccountName(view.receiver, in: bytes),
      view.reference.isEmpty || NameText.isReference(view.reference, in: bytes)
    else { return .malformed }
    let limit = Int64(clamping: rules.amountLimit(currency))
    if view.amountMinorUnits > limit, !rules.loggedIDs.contains(view.id(in: bytes)) {
      guard mayPay(bytes.extracting(view.sender)) else { return .accountNotAllowed }
      idsOverLimit.append(view.id(in: bytes))
      return .amountTooLarge
    }
    guard !bytes.hasEqual(view.sender, view.receiver) else { return .sameAccount }
    guard mayPay(bytes.extracting(view.sender)) else { return .accountNotAllowed }
    append(flags: flags, bytes.extracting(payload), principal)
    last = (currency.packed.byteSwapped & 0xff_ffff, exponent, limit)
    return nil
  }

  /// The same payment with an id of 16 bytes; nil if its id is not the text of one.
  private static func withCompactID(
    _ payload: Range<Int>, _ flags: UInt8, in bytes: borrowing RawSpan
  ) -> [UInt8]? {
    var reader = ByteReader(payload)
    guard flags & TransferView.flagTextID != 0, (try? reader.varint(in: bytes)) != nil,
      (try? reader.skip(Currency.codeByteCount)) != nil
    else { return nil }
    let head = payload.lowerBound..<reader.offset
    guard let length = try? reader.integer(UInt8.self, in: bytes),
      let text = try? reader.skip(Int(length)),
      let (high, low) = TransactionID.compactBits(text, in: bytes)
    else { return nil }
    var writer = ByteWriter(capacity: payload.count)
    writer.integer(flags & TransferView.flagReference)
    bytes.extracting(head).withUnsafeBytes { writer.append(contentsOf: $0) }
    writer.integer(high.byteSwapped)
    writer.integer(low.byteSwapped)
    bytes.extracting(text.upperBound..<payload.upperBound).withUnsafeBytes {
      writer.append(contentsOf: $0)
    }
    return writer.bytes
  }

  /// The currency whose code follows the amount; nil if there is none.
  private static func currency(
    _ payload: Range<Int>, _ rules: PaymentRules, in bytes: borrowing RawSpan
  ) -> Currency? {
    var reader = ByteReader(payload)
    while let byte = try? reader.integer(UInt8.self, in: bytes), byte >= 0x80 {}
    guard let code = try? reader.skip(Currency.codeByteCount) else { return nil }
    return (try? Currency(iso4217: bytes.extracting(code)))
      ?? rules.currency(bytes.extracting(code).withUnsafeBytes { [UInt8]($0) })
  }
}
