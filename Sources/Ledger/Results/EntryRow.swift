package import Bytes

/// A place among the entries of an account.
package enum EntryPosition: Hashable, Sendable {
  /// The entry with this number.
  case number(UInt64)
  /// The end of this event.
  case sequence(EventSequence)

  /// Whether an entry lies at or before the place.
  func includes(number: UInt64, sequence: EventSequence) -> Bool {
    switch self {
    case .number(let last): number <= last
    case .sequence(let last): sequence <= last
    }
  }

  func includes(_ entry: Entry) -> Bool { includes(number: entry.number, sequence: entry.sequence) }
}

/// Successive entries of one account in one segment, with the sums before them. Memory and files
/// have the same rows (<doc:SegmentResults>).
struct EntryRow: Sendable {
  /// Most bytes of what ``RowOutput/head(_:)`` writes.
  static let headByteCountMax = 60

  /// The event of the first entry.
  let first: EventSequence
  /// The sums before the first entry.
  let before: AccountSums

  /// Reads the head of a row.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    first = EventSequence(try reader.varint(in: bytes))
    var sums = AccountSums()
    sums.entryCount = try reader.varint(in: bytes)
    sums.received = try reader.wideVarint(in: bytes)
    sums.balance = sums.received &- (try reader.wideVarint(in: bytes))
    before = sums
  }

  /// Whether its first entry lies at or before a place.
  func begins(by position: EntryPosition) -> Bool {
    position.includes(number: before.entryCount &+ 1, sequence: first)
  }

  /// Reads the entries that follow the head, and the zero that ends them.
  @inline(__always)
  func read(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan, _ visit: (Entry) -> Void
  ) throws(DecodeError) {
    var (sequence, sums) = (first, before)
    while let entry = try Self.entry(after: sequence, sums, &reader, in: bytes) {
      (sequence, sums) = (entry.sequence, entry.sums)
      visit(entry)
    }
  }

  /// Reads the entry that follows one of this event with these sums; nil at the end of the row.
  @inline(__always)
  static func entry(
    after sequence: EventSequence, _ sums: AccountSums, _ reader: inout ByteReader,
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Entry? {
    guard case let step = try reader.varint(in: bytes), step > 0 else { return nil }
    let side: EntrySide = (step - 1) & 1 == 0 ? .debit : .credit
    let units = Int64(truncatingIfNeeded: try reader.varint(in: bytes))
    var sums = sums
    sums.post(side, units)
    return Entry(
      sums: sums, sequence: EventSequence(sequence.rawValue &+ (step - 1) >> 1), minorUnits: units,
      side: side)
  }

  /// The entries of the row that begins `bytes`.
  static func entries(_ bytes: borrowing RawSpan) throws(DecodeError) -> [Entry] {
    var (reader, entries) = (ByteReader(bytes), [Entry]())
    try EntryRow(from: &reader, in: bytes).read(&reader, in: bytes) { entries.append($0) }
    return entries
  }
}

/// Writes the parts of a row into memory that has room for them.
struct RowOutput {
  private(set) var next: UnsafeMutableRawPointer

  @inline(__always) init(_ start: UnsafeMutableRawPointer) { next = start }

  /// The first integer of an entry, `distance` events after the entry before it. Never 0.
  @inline(__always)
  static func step(_ distance: UInt64, _ side: EntrySide) -> UInt64 {
    (distance << 1 | UInt64(side.rawValue)) &+ 1
  }

  /// Length of an entry.
  @inline(__always)
  static func byteCount(step: UInt64, _ entry: Entry) -> Int {
    (70 &- step.leadingZeroBitCount) / 7 &+ (70 &- (entry.minorUnits | 1).leadingZeroBitCount) / 7
  }

  /// An entry as a little-endian word; nil unless both integers are below 2^28. Its length does not
  /// decide any branch: the processor could not predict it.
  @inline(__always)
  static func shortEntry(step: UInt64, _ entry: Entry) -> (word: UInt64, byteCount: Int)? {
    func varint(_ value: UInt64) -> (word: UInt64, byteCount: Int) {
      let byteCount = ((70 &- (value | 1).leadingZeroBitCount) &* 37) &>> 8
      let halves = value & 0x3fff | (value & 0xfff_c000) &<< 2
      let bytes = halves & 0x7f_007f | (halves & 0x3f80_3f80) &<< 1
      return (bytes | 0x80_8080 &>> (32 &- 8 &* byteCount), byteCount)
    }
    let units = UInt64(truncatingIfNeeded: entry.minorUnits)
    guard (step | units) >> 28 == 0 else { return nil }
    let (first, second) = (varint(step), varint(units))
    return (
      first.word | second.word &<< (8 &* first.byteCount), first.byteCount &+ second.byteCount
    )
  }

  @inline(__always)
  mutating func varint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      next.storeBytes(of: UInt8(truncatingIfNeeded: rest) | 0x80, as: UInt8.self)
      next += 1
      rest >>= 7
    }
    next.storeBytes(of: UInt8(truncatingIfNeeded: rest), as: UInt8.self)
    next += 1
  }

  /// Writes the head of a row that begins with this entry.
  mutating func head(_ entry: Entry) {
    let (received, sent) =
      entry.side == .credit
      ? (entry.sums.received &- Int128(entry.minorUnits), entry.sums.sent)
      : (entry.sums.received, entry.sums.sent &- Int128(entry.minorUnits))
    varint(entry.sequence.rawValue)
    varint(entry.number &- 1)
    varint(UInt64(truncatingIfNeeded: received))
    varint(UInt64(truncatingIfNeeded: received >> 64))
    varint(UInt64(truncatingIfNeeded: sent))
    varint(UInt64(truncatingIfNeeded: sent >> 64))
  }

  @inline(__always)
  mutating func entry(step: UInt64, _ entry: Entry) {
    varint(step)
    varint(UInt64(truncatingIfNeeded: entry.minorUnits))
  }
}
