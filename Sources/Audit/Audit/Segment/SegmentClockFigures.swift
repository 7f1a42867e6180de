package import Reports
package import Bytes
package import PlainText
package import SegmentLog

/// What the audit of time collects from the stamps of one segment.
package protocol SegmentClockFigures {
  /// Takes the stamps of the next batch.
  mutating func take(_ header: BatchHeader, _ records: borrowing RawSpan) throws(DecodeError)
  func fill(_ table: ArrowTable)
  /// An object for each node.
  var json: [JSONMembers] { get }
}
