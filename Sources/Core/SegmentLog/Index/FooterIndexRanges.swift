import Bytes

/// The ranges of the two index bodies in a footer frame. They are computed from lengths that are
/// not verified yet.
struct FooterIndexRanges {
  /// The body of the index by transaction id.
  let ids: Range<Int>
  /// The body of the index by account name.
  let names: Range<Int>

  /// Finds the bodies in a frame of `byteCount` bytes. Nil if the lengths are impossible.
  init?(_ frame: borrowing RawSpan, byteCount: Int) {
    let end = byteCount - SegmentFooter.endByteCount
    guard
      let ids = Self.body(
        at: SegmentFooter.plainEnd(frame), FrameTag.transactions, frame, end: end),
      let names = Self.body(at: ids.upperBound, FrameTag.accounts, frame, end: end),
      names.upperBound == end
    else { return nil }
    self.ids = ids
    self.names = names
  }

  private static func body(
    at offset: Int, _ tag: UInt32, _ frame: borrowing RawSpan, end: Int
  ) -> Range<Int>? {
    guard offset <= end - SegmentFooter.indexHeadByteCount,
      frame.littleEndian(at: offset) == tag
    else { return nil }
    let length = Int(frame.littleEndian(at: offset + 4, as: UInt32.self)) - IndexHead.byteCount
    let start = offset + SegmentFooter.indexHeadByteCount
    guard length >= 0, length <= end - start else { return nil }
    return start..<start + length
  }
}
