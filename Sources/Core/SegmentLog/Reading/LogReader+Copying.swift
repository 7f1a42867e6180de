import Bytes

/// The length of a segment in a copy of the log.
package struct SegmentExtent: Hashable, Sendable {
  /// The segment's id.
  package let id: SegmentID
  /// Number of completely written bytes: the whole file if the segment is sealed, otherwise up to
  /// the end of its last batch.
  package let byteCount: UInt64
  /// Whether it is sealed.
  package let isSealed: Bool
}

extension LogReader {
  /// Returns the present segments, in order. Reads no file that is known to be sealed.
  package func extents() throws(LogError) -> [SegmentExtent] {
    try positions.places.map { place throws(LogError) in try extent(of: place) }
  }

  private func extent(of place: LogPositions.Place) throws(LogError) -> SegmentExtent {
    if let known = place.sealedByteCount {
      return SegmentExtent(id: place.segment, byteCount: known, isSealed: true)
    }
    // Asked before the length, so that the length includes the whole footer.
    var isSealed = positions.sealedPlace(place.segment) != nil
    let file = try file(of: place)
    let size = try files { () throws(FileError) in try file.size() }
    guard size >= place.end + UInt64(SegmentFooter.byteCountMin) else {
      // If it is sealed, it was cut short: a reader must not wait for its footer.
      return SegmentExtent(
        id: place.segment, byteCount: isSealed ? size : place.end, isSealed: isSealed)
    }
    if !isSealed {
      let tail = try files { () throws(FileError) in try file.read(at: size - 4, count: 4) }
      isSealed = tail.count == 4 && tail.span.bytes.littleEndian(at: 0) == FrameTag.trailer
    }
    if isSealed { positions.learned(size, of: place) }
    return SegmentExtent(
      id: place.segment, byteCount: isSealed ? size : place.end, isSealed: isSealed)
  }

  /// Returns at most `byteLimit` bytes of a segment's file from `offset` on, without incompletely
  /// written data. Nil if the segment does not exist.
  ///
  /// HAZARD: uncommitted bytes may be cut and replaced between two calls.
  package func bytes(
    of segment: SegmentID, from offset: UInt64, byteLimit: Int
  ) throws(LogError) -> [UInt8]? {
    guard let place = positions.place(of: segment) else { return nil }
    let end = try extent(of: place).byteCount
    guard offset < end else { return [] }
    let file = try file(of: place)
    let count = Int(min(end - offset, UInt64(byteLimit)))
    return try files { () throws(FileError) in try file.read(at: offset, count: count) }
  }
}
