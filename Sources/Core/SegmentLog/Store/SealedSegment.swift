package import Bytes

/// The expected content of a sealed segment, as its writer knows it. With it, any thread can check
/// and repair the segment while the writer is running.
package struct SealedSegment: Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// Length of the file header and the batches in bytes, without the footer.
  package let byteCount: UInt64
  let before: ChainEnd?
  let last: ChainEnd
  let evidence: EvidenceEnds
  let positions: LogPositions
  let clusterID: ClusterID
  /// How to find lookup keys in the segment's records.
  let keys: RecordKeys

  /// The index of its last batch.
  package var lastIndex: LogIndex { last.index }

  /// Reports that another process or thread has replaced the segment's file, so that readers open
  /// the new one.
  package func fileWasReplaced() { positions.replaced(id) }
}

extension StoredSegment {
  /// Opens a sealed segment by its header and footer, without reading batches. Nil if one of them
  /// is damaged or belongs to another segment.
  static func sealed(
    _ id: SegmentID, in file: some LogFile
  ) throws(FileError) -> StoredSegment? {
    let head = try file.read(at: 0, count: SegmentHeader.byteCount)
    guard let header = try? SegmentHeader.decode(head.span.bytes),
      header.firstIndex == id.firstIndex,
      let found = try FooterInFile(file), found.footer.tells(of: header, until: found.offset)
    else { return nil }
    return StoredSegment(
      summary: SegmentSummary(header: header, footer: found.footer, byteCount: found.offset),
      seal: EvidenceEnds(found.footer.evidence), sealedByteCount: found.fileByteCount)
  }
}

extension SegmentFooter {
  /// Whether the footer can belong to the segment with this header, whose batches end at
  /// `byteCount`.
  func tells(of header: SegmentHeader, until byteCount: UInt64) -> Bool {
    totals.firstIndex == header.firstIndex && totals.firstSequence == header.firstSequence
      && totals.lastIndex >= totals.firstIndex
      && totals.batchCount == totals.lastIndex.rawValue - totals.firstIndex.rawValue + 1
      && totals.eventCount == totals.lastSequence.rawValue &- totals.firstSequence.rawValue &+ 1
      && sparseIndex.first?.index == header.firstIndex
      && sparseIndex.first?.offset == UInt64(SegmentHeader.byteCount)
      && sparseIndex.last.map({ $0.offset < byteCount }) ?? false
      && termRuns.first?.firstIndex == header.firstIndex
  }
}
