public import Bytes
public import HybridTime

/// The position of one record within a batch's records.
///
/// | field | form |
/// | --- | --- |
/// | length | u24 little-endian: bytes of the body |
/// | kind | u8, ``EventKind`` |
/// | body | as many bytes |
public struct Record: Hashable, Sendable {
  /// Most bytes of a record, including its header.
  public static let byteCountMax = 256 << 10
  /// Bytes before the body: length and kind.
  @inlinable public static var headerByteCount: Int { 4 }

  /// The kind's number; may be unknown to this version.
  public let kindNumber: UInt8
  /// The body's range, counted from the start of the records.
  public let body: Range<Int>

  /// A record from its parts.
  @inlinable public init(kindNumber: UInt8, body: Range<Int>) {
    self.kindNumber = kindNumber
    self.body = body
  }

  /// The first record of `records`. Throws if there is none.
  package init(firstOf records: borrowing RawSpan) throws(DecodeError) {
    var cursor = RecordCursor(records)
    guard let record = try cursor.next(in: records) else { throw .truncated(offset: 0) }
    self = record
  }

  /// Whether a client sent it. ``ClientRecord`` reads such records.
  @inlinable public var isFromClient: Bool { kind?.isFromClient ?? false }

  /// Whether it asks to move money.
  @inlinable public var isPayment: Bool { kind?.isPayment ?? false }

  /// The kind; nil if this version does not know it.
  @inlinable public var kind: EventKind? { EventKind(rawValue: kindNumber) }

  /// The range of the whole record, including its header.
  @inlinable public var bytes: Range<Int> {
    body.lowerBound - Self.headerByteCount..<body.upperBound
  }

  /// Reads only the stamp. Every known kind has one near its start.
  public func stamp(in bytes: borrowing RawSpan) throws(DecodeError) -> Stamp {
    var reader = ByteReader(body)
    guard let kind else { throw .invalidField("record.kind", offset: body.lowerBound - 1) }
    // A client's record has one byte of flags before its stamp.
    if kind.isFromClient { _ = try reader.skip(1) }
    return try Stamp(from: &reader, in: bytes)
  }
}

/// Iterates over a batch's records without copying.
///
/// Like ``Bytes/ByteReader``, it must get the same span at each call.
public struct RecordCursor: Sendable {
  @usableFromInline var reader: ByteReader

  /// A cursor at the start of `records`.
  @inlinable public init(_ records: borrowing RawSpan) { reader = ByteReader(records) }

  /// A cursor at the record that begins at `offset`.
  @inlinable package init(_ records: borrowing RawSpan, from offset: Int) {
    reader = ByteReader(offset..<records.byteCount)
  }

  /// The offset of the next record.
  @inlinable public var offset: Int { reader.offset }

  /// The next record, or nil at the end. Does not check the record's body.
  @inlinable public mutating func next(
    in records: borrowing RawSpan
  ) throws(DecodeError) -> Record? {
    if reader.isAtEnd { return nil }
    let start = reader.offset
    let header = try reader.integer(UInt32.self, in: records)
    let length = Int(header & 0xff_ffff)
    guard length <= Record.byteCountMax - Record.headerByteCount else {
      throw .invalidField("record.length", offset: start)
    }
    return Record(
      kindNumber: UInt8(truncatingIfNeeded: header >> 24), body: try reader.skip(length))
  }
}

extension ByteWriter {
  /// Appends a record: its header, and what `body` writes.
  mutating func record(_ kind: EventKind, _ body: (inout ByteWriter) -> Void) {
    let start = count
    integer(UInt32(0))
    body(&self)
    let byteCount = count - start
    precondition(byteCount <= Record.byteCountMax, "a record exceeds Record.byteCountMax")
    patch(UInt32(byteCount - Record.headerByteCount) | UInt32(kind.rawValue) << 24, at: start)
  }
}
