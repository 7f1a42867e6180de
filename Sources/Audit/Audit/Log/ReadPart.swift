import SegmentLog

/// The part of a log that is in memory while the log is read.
struct ReadPart {
  private static let byteCountMax = 1 << 20

  private var segment: ScannedSegment?
  /// Where it begins in the file.
  private var start = 0

  /// Puts the part aside if the next read is far from its beginning. `offset`: where that read
  /// begins.
  mutating func extend(to offset: Int, of next: ScannedSegment) {
    guard segment !== next || abs(offset - start) >= Self.byteCountMax else { return }
    segment?.bytes.putAside()
    (segment, start) = (next, offset)
  }
}
