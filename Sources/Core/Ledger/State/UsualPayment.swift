import LedgerRecords
import Bytes
import CCacheLine

/// A payment record in its usual form, read with few branches: every node reads each payment twice,
/// to check and to apply it.
///
/// Usual are those whose texts are ASCII, with a reference of at most 127 characters.
/// ``TransferView`` reads all other records, and says what is wrong with a damaged one. ``Payment``
/// has the format.
struct UsualPayment {
  /// The number of bytes that must follow a record. Their values do not matter.
  @inline(__always) static var slackByteCount: Int { RecordWindow.slackByteCount }

  /// Minor units.
  let amount: Int64
  let currency: Currency
  /// Offset of the next record.
  let end: Int
  private let window: RecordWindow
  /// Offset of the sender's name in the window.
  private let senderStart: Int
  private let senderCount, receiverCount: Int
  /// Length of the id's text; 0 for a compact id.
  private let idCount: Int
  /// Offset in the window after the receiver's name, or after the reference.
  private let textsEnd: Int

  @inline(__always) private var receiverStart: Int { senderStart &+ senderCount &+ 1 }
  @inline(__always) var sender: Range<Int> { window.range(at: senderStart, count: senderCount) }
  @inline(__always) var senderHead: NameHead { window.head(at: senderStart, count: senderCount) }

  @inline(__always) var receiver: Range<Int> {
    window.range(at: receiverStart, count: receiverCount)
  }

  @inline(__always) var receiverHead: NameHead {
    window.head(at: receiverStart, count: receiverCount)
  }

  /// Whether the name of a principal follows the texts.
  @inline(__always) var hasPrincipal: Bool { textsEnd != window.bodyCount }

  /// The text of the id, which precedes the sender's length; empty for a compact id.
  @inline(__always) var idText: Range<Int> {
    window.range(at: senderStart &- 1 &- idCount, count: idCount)
  }

  /// The key of the id. `records`: those that the payment was read from.
  @inline(__always)
  func key(in records: borrowing RawSpan) -> TransactionKey {
    guard idCount == 0 else { return TransactionKey(text: records.extracting(idText)) }
    return TransactionKey(
      high: window.word(at: senderStart &- 17).byteSwapped,
      low: window.word(at: senderStart &- 9).byteSwapped, isText: false)
  }

  /// The same as ``TransferView/fingerprint(in:)``.
  @inline(__always) var fingerprint: UInt64 {
    HashMixer.hash(
      Range(uncheckedBounds: (senderStart &- 1, textsEnd)),
      seed: HashMixer.fingerprintSeed(amount: amount, currency: currency), window.word)
  }

  /// "txn_", with which the text of a compact id begins.
  private static var compactPrefix: UInt32 { 0x5f6e_7874 }
  /// Offset of the clock's epoch, after flags, clock and node.
  private static let epochOffset = 3

  /// Reads the record at `offset`; nil if it is not a usual payment, or damaged.
  @inline(__always)
  init?(at offset: Int, in bytes: borrowing RawSpan) {
    guard let window = RecordWindow(ofRecordAt: offset, in: bytes) else { return nil }
    self.window = window
    // Flags, clock and node, one byte each; no era.
    let opening = UInt32(truncatingIfNeeded: window.word(at: 0))
    let exponent = opening >> UInt32(TransferView.exponentShift) & 7
    guard opening & 0x0080_f0c0 == 0, opening & 0x0c00 != 0x0c00,
      exponent <= UInt32(Currency.narrowExponentMax),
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
    if opening & UInt32(TransferView.flagTextID) == 0 {
      (idCount, senderStart) = (0, code &+ 20)
    } else {
      guard let count = window.textCount(at: code &+ 4, TransactionID.textByteCountMax, from: 0x21),
        count != TransactionID.compactTextByteCount
          || UInt32(truncatingIfNeeded: window.word(at: code &+ 4)) != Self.compactPrefix
      else { return nil }
      (idCount, senderStart) = (count, code &+ 5 &+ count)
    }
    let most = NameText.nameScalarCountMax
    guard let sender = window.textCount(at: senderStart, most, from: 0x20),
      let receiver = window.textCount(at: senderStart &+ sender &+ 1, most, from: 0x20)
    else { return nil }
    (senderCount, receiverCount) = (sender, receiver)
    var bodyCount = senderStart &+ sender &+ 1 &+ receiver
    if opening & UInt32(TransferView.flagReference) != 0 {
      // The length of a longer one has two bytes.
      guard let count = window.textCount(at: bodyCount &+ 1, 127, from: 0x20) else { return nil }
      bodyCount &+= 1 &+ count
    }
    textsEnd = bodyCount
    if opening & UInt32(TransferView.flagPrincipal) != 0 {
      // A longer one needs a feature level.
      guard
        let count = window.textCount(
          at: bodyCount &+ 1, ClusterMember.shortTextByteCountMax, from: 0x21)
      else { return nil }
      bodyCount &+= 1 &+ count
    }
    guard bodyCount == window.bodyCount else { return nil }
    // From the header, so that the processor can begin the next record before this one is read.
    end = window.offset &+ window.bodyCount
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
}

/// The body of a payment's record, and what follows it. Their bounds are checked once instead of at
/// each read, which saves a third of the instructions. Valid as long as the records are.
private struct RecordWindow {
  /// No read ends further behind the body, even where a damaged one has its greatest lengths: 15
  /// bytes before the integers, 16 of these, 19 of currency and id, and a word. The last record of
  /// a large batch has no window; a small batch is read from a padded copy.
  static var slackByteCount: Int { 15 + 16 + 19 + 8 }

  private let start: UnsafeRawPointer
  /// Offset of the body in the records.
  let offset: Int
  /// Length of the body.
  let bodyCount: Int

  @inline(__always)
  init?(ofRecordAt offset: Int, in bytes: borrowing RawSpan) {
    let room = bytes.byteCount &- offset &- (Record.headerByteCount + Self.slackByteCount)
    guard offset >= 0, room >= 0, let base = bytes.withUnsafeBytes({ $0.baseAddress }) else {
      return nil
    }
    let header = UInt32(littleEndian: (base + offset).loadUnaligned(as: UInt32.self))
    bodyCount = Int(header & 0xff_ffff)
    guard header >> 24 == EventKind.payment.rawValue, bodyCount <= room else { return nil }
    self.offset = offset &+ Record.headerByteCount
    start = base + self.offset
  }

  /// Length of the text at `offset`, after its length of one byte. Nil unless it lies in the body,
  /// and has 1 to `countMax` ASCII characters from `lowest` to 0x7E.
  @inline(__always)
  func textCount(at offset: Int, _ countMax: Int, from lowest: UInt8) -> Int? {
    let count = Int(word(at: offset &- 1) & 0xff)
    guard count >= 1, count <= countMax, offset &+ count <= bodyCount,
      syncpay_all_in_range(start + offset, Int64(count), lowest, 0x7e)
    else { return nil }
    return count
  }

  /// The range in the records of some bytes of the window.
  @inline(__always)
  func range(at offset: Int, count: Int) -> Range<Int> {
    Range(uncheckedBounds: (self.offset &+ offset, self.offset &+ offset &+ count))
  }

  /// The head of a name.
  @inline(__always)
  func head(at offset: Int, count: Int) -> NameHead {
    assert(offset >= 0 && offset + NameHead.byteCount <= bodyCount + Self.slackByteCount)
    return NameHead(at: start + offset, count: min(count, NameHead.byteCount))
  }

  /// Eight bytes as a little-endian word.
  @inline(__always)
  func word(at offset: Int) -> UInt64 {
    assert(offset >= 0 && offset + 8 <= bodyCount + Self.slackByteCount)
    return UInt64(littleEndian: start.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }

  /// Which of 16 bytes are from `first` to `last`: one bit for each, the lowest for the first.
  @inline(__always)
  func bits(at offset: Int, from first: UInt8, to last: UInt8) -> UInt32 {
    assert(offset >= 0 && offset + 16 <= bodyCount + Self.slackByteCount)
    return syncpay_bytes_in_range(start + offset, first, last)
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

extension RecordCursor {
  /// Skips the valid payments in their usual form that follow, and returns their number.
  package mutating func skipUsualPayments(in records: borrowing RawSpan) -> Int {
    var (next, count) = (offset, 0)
    while let payment = UsualPayment(at: next, in: records) {
      (next, count) = (payment.end, count &+ 1)
    }
    self = RecordCursor(records, from: next)
    return count
  }
}
