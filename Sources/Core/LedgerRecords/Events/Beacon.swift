package import Bytes
public import HybridTime

/// A node's statement that it has no earlier event in flight at the stamp's time. A merge of the
/// nodes' events by time does not wait for this node up to that time.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp` |
public struct Beacon: Hashable, Sendable {
  /// The node, and the time of its statement.
  public var stamp: Stamp

  /// A beacon.
  public init(stamp: Stamp) { self.stamp = stamp }
}

extension Beacon: EventContent {
  package static var kind: EventKind { .beacon }
  package static var name: String { "beacon" }
  package static var writer: EventWriter { .node }

  package init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    guard reader.isAtEnd else { throw .invalidField("beacon.end", offset: reader.offset) }
  }

  package func encode(into writer: inout ByteWriter) {
    writer.record(Self.kind) { stamp.encode(into: &$0) }
  }

  package var text: String { "(beacon)" }

  package static func samples(_ stamp: Stamp) -> [Beacon] {
    var recent = stamp
    recent.reading.status = .holdover
    recent.reading.reference = .cluster
    return [Beacon(stamp: recent)]
  }
}
