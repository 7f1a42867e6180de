package import Bytes
import SegmentLog

extension AgreedLog {
  /// Returns the first and the last batch up to `limit` that may have an event with one of these
  /// corrected times, or nil if none does. It reads only headers, and skips sealed segments of
  /// other times.
  package func batches(during period: Range<Int64>, through limit: LogIndex) -> ClosedRange<
    LogIndex
  >? {
    func overlaps(_ earliest: Int64, _ latest: Int64) -> Bool {
      earliest < period.upperBound && latest >= period.lowerBound
    }
    var found: ClosedRange<LogIndex>?
    var (index, part) = (base.firstIndex, ReadPart())
    while index <= min(limit, base.lastIndex) {
      defer { index = index.next }
      var header: BatchHeader?
      if let place = base.place(index) {
        let segment: ScannedSegment = base.segments[place.segment]
        if let totals = segment.footer?.totals, !overlaps(totals.correctedMin, totals.correctedMax)
        {
          index = max(index, totals.lastIndex)
          continue
        }
        part.extend(to: place.offset, of: segment)
        header = segment.bytes.withBytes(
          needing: place.offset..<place.offset + BatchHeader.byteCount
        ) {
          try? BatchHeader.decode(at: place.offset, in: $0)
        }
      }
      // A header that cannot be read counts, so that the report says what is wrong with it.
      guard header.map({ overlaps($0.correctedMin, $0.correctedMax) }) ?? true else { continue }
      found = (found?.lowerBound ?? index)...index
    }
    return found
  }

  /// Returns the last batch before `index` that has changed the members.
  package func lastMemberChange(before index: LogIndex) -> LogIndex? {
    base.memberChanges.last { $0 < index }
  }
}
