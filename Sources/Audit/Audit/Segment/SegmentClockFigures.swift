package import Reports
package import Bytes
package import PlainText
package import SegmentLog

/// What the audit of time collects from the timestamps of one segment.
package protocol SegmentClockFigures {
  /// Takes the timestamps of the next batch.
  mutating func take(_ header: BatchHeader, _ records: borrowing RawSpan) throws(DecodeError)
  func fill(_ table: ArrowTable)
  /// The clock figures, as one JSON object for each node.
  var json: [JSONMembers] { get }
}
