package import Bytes

/// Successive records of one batch.
package struct BatchPart: Sendable {
  /// The header of the whole batch.
  package let header: BatchHeader
  package let events: ClosedRange<EventSequence>
  package let records: [UInt8]
  private let ends: [Int]

  /// Nil unless the bytes are `count` whole records.
  fileprivate init?(_ header: BatchHeader, from first: Int, count: Int, records: [UInt8]) {
    guard let ends = BlockLayout.recordEnds(in: records.span.bytes), ends.count == count, count > 0
    else { return nil }
    let start = header.firstSequence.rawValue + UInt64(first)
    events = EventSequence(start)...EventSequence(start + UInt64(count - 1))
    (self.header, self.records, self.ends) = (header, records, ends)
  }

  /// All records of a batch; nil if it has none.
  package init?(_ batch: Batch) {
    self.init(batch.header, from: 0, count: batch.header.count, records: batch.records)
  }

  /// The range of an event's record. Precondition: it is one of ``events``.
  package func range(of sequence: EventSequence) -> Range<Int> {
    let place = Int(sequence.rawValue - events.lowerBound.rawValue)
    return (place == 0 ? 0 : ends[place - 1])..<ends[place]
  }
}

extension LogReader {
  /// Length of a frame's header, and its flags: independent blocks with checksums, and the content
  /// size.
  private static var frameHead: (byteCount: Int, flags: UInt8) { (15, 0x78) }

  /// Returns the records of the block that contains an event; nil if the log does not contain it.
  ///
  /// They are checked by the block's checksum, not by the batch's hash: that would take the whole
  /// batch. If the block is damaged, or the frame has another layout, it does read the whole batch.
  package func part(containing sequence: EventSequence) throws(LogError) -> BatchPart? {
    let part = try reading { () throws(LogError) -> BatchPart? in
      guard var found = try search(sequence, stepByteCountMax: Self.searchByteCount) else {
        return nil
      }
      let (header, frame) = (found.header, found.offset + UInt64(BatchHeader.byteCount))
      let size = BlockLayout(count: header.count, byteCount: header.recordsByteCount)
        .recordsPerBlock
      let number = Int(sequence.rawValue - header.firstSequence.rawValue) / size
      let end = frame + UInt64(header.frameByteCount)
      var decompressor = FrameDecompressor()
      guard let bytes = try Self.headerAndBlock(number, in: frame..<end, &found.window),
        decompressor.decompress(headerAndBlock: bytes.span.bytes)
      else { return nil }
      return BatchPart(
        header, from: number * size, count: min(size, header.count - number * size),
        records: Array(decompressor.output))
    }
    if let part { return part }
    return try batch(containing: sequence).flatMap(BatchPart.init)
  }

  /// The header of a frame, followed by one block; nil if the frame has no such block.
  private static func headerAndBlock(
    _ number: Int, in frame: Range<UInt64>, _ window: inout ReadWindow<FS.File>
  ) throws(LogError) -> [UInt8]? {
    func read(_ offset: UInt64, _ count: Int) throws(LogError) -> ArraySlice<UInt8>? {
      guard offset + UInt64(count) <= frame.upperBound else { return nil }
      let range = try window.load(offset, count: count)
      return range.count == count ? window.bytes[range] : nil
    }
    guard let head = try read(frame.lowerBound, frameHead.byteCount).map(Array.init),
      head[4] == frameHead.flags
    else { return nil }
    window.stepByteCount = 0
    var (offset, byteCount) = (frame.lowerBound + UInt64(frameHead.byteCount), 0)
    for _ in 0...number {
      offset += UInt64(byteCount)
      // The top bit says whether the block is compressed. Zero ends the frame, and a block of up to
      // 16 bytes is the end of a record.
      guard let word = try read(offset, 4)?.reversed().reduce(0, { $0 << 8 | Int($1) }),
        word & 0x7fff_ffff > 16
      else { return nil }
      byteCount = word & 0x7fff_ffff + BlockLayout.overheadByteCount
    }
    return try read(offset, byteCount).map { head + $0 }
  }
}
