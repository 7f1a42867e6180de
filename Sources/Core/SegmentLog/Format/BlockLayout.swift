import Evidence

/// How the records of a batch are divided among the blocks of its LZ4 frame. All blocks but the
/// last have the same number of records, which follows from the batch's header. So a reader finds
/// the block of an event, and decodes only that.
struct BlockLayout {
  /// Average length of a block's records, at most. Shorter blocks compress less well.
  private static let byteCountUsual = 32 << 10
  /// Longer records stay in one piece: with more blocks, their frame could exceed its limit.
  private static let dividedByteCountMax = 1 << 20
  /// Bytes of a block's length and checksum.
  static let overheadByteCount = 8

  let recordsPerBlock: Int

  /// For `count` records with `byteCount` bytes together. Precondition: there are some.
  init(count: Int, byteCount: Int) {
    let blockCount =
      byteCount > Self.dividedByteCountMax ? 1 : (byteCount - 1) / Self.byteCountUsual + 1
    recordsPerBlock = (count - 1) / blockCount + 1
  }

  /// The offsets at which the blocks end. Bytes that are no records make one block.
  static func ends(of records: borrowing RawSpan) -> [Int] {
    guard records.byteCount > byteCountUsual, let ends = recordEnds(in: records) else {
      return [records.byteCount]
    }
    let count = BlockLayout(count: ends.count, byteCount: records.byteCount).recordsPerBlock
    return stride(from: count, to: ends.count, by: count).map { ends[$0 - 1] } + [records.byteCount]
  }

  /// The offset after each record; nil unless the bytes are whole records.
  static func recordEnds(in records: borrowing RawSpan) -> [Int]? {
    var (ends, offset) = ([Int](), 0)
    ends.reserveCapacity(records.byteCount / 64)
    while let record = EventLeaf.range(at: offset, in: records) {
      offset = record.upperBound
      ends.append(offset)
    }
    return offset == records.byteCount ? ends : nil
  }
}
