package import Bytes
import CCacheLine

/// A payment record in its usual form, read with few branches: every node reads each payment twice,
/// to check and to apply it.
///
/// Usual are compact ids, names of at most 16 ASCII characters and no reference. ``TransferView``
/// reads all other records, and says what is wrong with a damaged one. ``Payment`` has the format.
struct UsualPayment {
  /// Minor units.
  let amount: Int64
  let currency: Currency
  /// The 128 bits of the id.
  let idHigh, idLow: UInt64
  let sender, receiver: Range<Int>
  let senderWords, receiverWords: TextWords

  /// Range of the names with their lengths.
  @inline(__always) var texts: Range<Int> {
    Range(uncheckedBounds: (sender.lowerBound &- 1, receiver.upperBound))
  }

  /// Offset of the clock's epoch, after flags, clock and node.
  private static let epochOffset = 3

  /// Reads the record whose body is `body`; nil if it is not a usual payment, or damaged.
  @inline(__always)
  init?(_ body: Range<Int>, in bytes: borrowing RawSpan) {
    let start = body.lowerBound
    guard let window = RecordWindow(at: start, in: bytes) else { return nil }
    // Flags, clock and node, one byte each; neither a text id, a reference nor an era.
    let opening = UInt32(truncatingIfNeeded: window.word(at: 0))
    let exponent = opening >> UInt32(TransferView.exponentShift) & 7
    guard opening & 0x0080_f0c3 == 0, opening & 0x0c00 != 0x0c00,
      exponent <= UInt32(Currency.exponentMax),
      let epochByteCount = Self.epochByteCount(in: window)
    else { return nil }
    // The raw time, eight bytes, precedes them.
    let integersStart = Self.epochOffset &+ epochByteCount &+ 8
    guard let integers = IntegerEnds(at: integersStart, in: window) else { return nil }
    let amountStart = integersStart &+ integers.fourth &+ 1
    amount = Int64(
      bitPattern: ByteReader.joined(
        window.word(at: amountStart) & (~0 &>> (64 &- 8 &* integers.amountByteCount))))
    let code = amountStart &+ integers.amountByteCount
    let letters = UInt32(truncatingIfNeeded: window.word(at: code))
    guard amount > 0, let currency = Currency(letters: letters, exponent: exponent) else {
      return nil
    }
    self.currency = currency
    idHigh = window.word(at: code &+ 3).byteSwapped
    idLow = window.word(at: code &+ 11).byteSwapped
    guard let sender = Self.text(at: code &+ 19, lowest: 0x20, in: window),
      let receiver = Self.text(at: sender.upperBound, lowest: 0x20, in: window)
    else { return nil }
    var end = receiver.upperBound
    if opening & UInt32(TransferView.flagPrincipal) != 0 {
      guard let principal = Self.text(at: end, lowest: 0x21, in: window) else { return nil }
      end = principal.upperBound
    }
    guard start &+ end == body.upperBound else { return nil }
    (self.sender, senderWords) = (sender.moved(by: start), TextWords(sender, window.word))
    (self.receiver, receiverWords) = (receiver.moved(by: start), TextWords(receiver, window.word))
  }

  /// Length of a LEB128 integer of at most four bytes in its shortest form; nil if it is another.
  @inline(__always)
  private static func epochByteCount(in window: RecordWindow) -> Int? {
    let word = UInt32(truncatingIfNeeded: window.word(at: epochOffset))
    // The first byte without a top bit is the last one.
    let stops = ~word & 0x8080_8080
    let top = UInt32(truncatingIfNeeded: stops.trailingZeroBitCount)
    guard stops != 0, top == 7 || word >> (top & 24) & 0x7f != 0 else { return nil }
    return Int(truncatingIfNeeded: top >> 3) + 1
  }

  /// A text of 1 to 16 ASCII characters from `lowest` to 0x7E, after its length.
  @inline(__always)
  private static func text(at offset: Int, lowest: UInt8, in window: RecordWindow) -> Range<Int>? {
    let count = Int(window.word(at: offset) & 0xff)
    let start = offset &+ 1
    let validCount = (~window.bits(at: start, from: lowest, to: 0x7e)).trailingZeroBitCount
    guard count >= 1, count <= validCount else { return nil }
    return Range(uncheckedBounds: (start, start &+ count))
  }
}

/// The first bytes of a record's body, and what follows it. Their bounds are checked once instead
/// of at each read, which saves a third of the instructions. Valid as long as the records are.
private struct RecordWindow {
  /// No read of a usual payment ends later, even where a damaged one has its greatest lengths: 15
  /// bytes before the integers, 16 of these, 19 of currency and id, and three texts of 17. The last
  /// records of a batch have no window.
  private static let byteCount = 15 + 16 + 19 + 3 * 17

  private let start: UnsafeRawPointer

  @inline(__always)
  init?(at offset: Int, in bytes: borrowing RawSpan) {
    guard offset >= 0, bytes.byteCount &- offset >= Self.byteCount,
      let base = bytes.withUnsafeBytes({ $0.baseAddress })
    else { return nil }
    start = base + offset
  }

  /// Eight bytes as a little-endian word.
  @inline(__always)
  func word(at offset: Int) -> UInt64 {
    assert(offset >= 0 && offset + 8 <= Self.byteCount)
    return UInt64(littleEndian: start.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }

  /// Which of 16 bytes are from `first` to `last`: one bit for each, the lowest for the first.
  @inline(__always)
  func bits(at offset: Int, from first: UInt8, to last: UInt8) -> UInt32 {
    assert(offset >= 0 && offset + 16 <= Self.byteCount)
    return syncpay_bytes_in_range(start + offset, first, last)
  }
}

extension Range<Int> {
  @inline(__always)
  fileprivate func moved(by distance: Int) -> Range<Int> {
    Range(uncheckedBounds: (lowerBound &+ distance, upperBound &+ distance))
  }
}

/// Where five successive LEB128 integers of a payment end: correction, bound, wall time ahead,
/// logical time and amount. Found for all at once, without their values.
private struct IntegerEnds {
  /// Offset of the last byte of the fourth.
  let fourth: Int
  let amountByteCount: Int

  /// Nil if they have more than 16 bytes together, if one may exceed its limit, or if one is not in
  /// its shortest form.
  @inline(__always)
  init?(at offset: Int, in window: RecordWindow) {
    // Bit n is set if the integer continues after byte n.
    let continued = window.bits(at: offset, from: 0x80, to: 0xff)
    let zeros = window.bits(at: offset, from: 0, to: 0)
    var ends = ~continued & 0xffff
    ends &= ends &- 1
    ends &= ends &- 1
    let third = ends.trailingZeroBitCount
    ends &= ends &- 1
    fourth = ends.trailingZeroBitCount
    ends &= ends &- 1
    amountByteCount = ends.trailingZeroBitCount &- fourth
    // The first three have nine bytes at most (63 bits), the logical time has four, and the amount
    // eight. A last byte of zero is superfluous.
    guard ends != 0, third <= 10, fourth &- third <= 4, amountByteCount <= 8,
      zeros & continued << 1 & (ends ^ (ends &- 1)) == 0
    else { return nil }
  }
}

extension Currency {
  /// The currency of three letters, the first in the lowest byte; nil if they are not all from A to
  /// Z. The highest byte is ignored. `exponent` is valid.
  @inline(__always)
  fileprivate init?(letters: UInt32, exponent: UInt32) {
    let isFromA = letters &+ 0x3f_3f3f
    let isAboveZ = letters &+ 0x25_2525
    guard isFromA & ~isAboveZ & ~letters & 0x80_8080 == 0x80_8080 else { return nil }
    self.init(valid: letters.byteSwapped & 0xffff_ff00 | exponent)
  }
}

extension TransferView {
  /// Throws what ``init(_:in:)`` would throw; otherwise costs less.
  package static func check(_ record: Record, in bytes: borrowing RawSpan) throws(DecodeError) {
    if record.kind == .payment, UsualPayment(record.body, in: bytes) != nil { return }
    _ = try TransferView(record, in: bytes)
  }
}
