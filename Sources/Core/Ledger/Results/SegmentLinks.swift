import Bytes

/// The earlier segments in which an account has entries, as a skip list. So any of its entries is
/// found in a number of steps that grows with the logarithm of the number of segments.
///
/// Segments with events are numbered from 1; 0 is none. Level 0 is the last segment with entries.
/// Level n is the last one before the aligned block of 8^n segments that the account is in.
struct SegmentLinks: Hashable, Sendable, BitwiseCopyable {
  static let levelCount = 8

  private var levels = SIMD8<UInt32>.zero

  init() {}

  subscript(level: Int) -> Int { Int(levels[level]) }

  /// Converts an account's links from the end of the log to the links as seen from `segment`.
  func seen(from segment: Int) -> SegmentLinks {
    var links = self
    for level in 1..<Self.levelCount where self[0] >> (3 * level) != segment >> (3 * level) {
      links.levels[level] = levels[0]
    }
    return links
  }

  /// The links from the end of the log, after entries in `segment`.
  func adding(_ segment: Int) -> SegmentLinks {
    var links = seen(from: segment)
    links.levels[0] = UInt32(segment)
    return links
  }

  /// Appends a u8 with one bit for each level that differs from the one before it, and then these
  /// differences as varints. `segment` comes before level 0.
  func encode(from segment: Int, into writer: inout ByteWriter) {
    let maskOffset = writer.count
    writer.integer(UInt8(0))
    var last = segment
    for level in 0..<Self.levelCount where self[level] != last {
      writer.bytes[maskOffset] |= 1 << level
      writer.varint(UInt64(last - self[level]))
      last = self[level]
    }
  }

  /// Reads what ``encode(from:into:)`` wrote.
  init(
    from segment: Int, _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    let mask = try reader.integer(UInt8.self, in: bytes)
    var last = UInt64(segment)
    for level in 0..<Self.levelCount {
      let difference = mask >> level & 1 == 0 ? 0 : try reader.varint(in: bytes)
      guard difference <= last else { throw .invalidField("results.link", offset: reader.offset) }
      last -= difference
      levels[level] = UInt32(truncatingIfNeeded: last)
    }
  }
}
