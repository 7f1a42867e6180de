package import Bytes
public import HybridTime
package import PlainText

/// A new value of the rule `books.zone`, valid from the next batch on.
///
/// The record contains: the leader's timestamp, the ``BookZone``, and any ``Requester``.
public struct ZoneChange: Hashable, Sendable {
  /// The leader that wrote the record, and when.
  public let stamp: Stamp
  package let zone: BookZone
  /// The principal who requested it, or empty if none is recorded.
  public var requester: String = ""

  package init(stamp: Stamp, zone: BookZone) {
    self.stamp = stamp
    self.zone = zone
  }
}

extension ZoneChange: EventContent {
  package static var kind: EventKind { .zone }
  package static var name: String { "zone" }
  package static var writer: EventWriter { .leader }
  package static var changesCluster: Bool { true }
  package var featureLevel: Int64 { requesterLevel }

  package init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    zone = try BookZone(from: &reader, in: bytes)
    requester = try Requester.read(from: &reader, in: bytes)
    guard reader.isAtEnd else { throw .invalidField("zone.end", offset: reader.offset) }
  }

  package func encode(into writer: inout ByteWriter) {
    writer.record(Self.kind) { writer in
      stamp.encode(into: &writer)
      zone.encode(into: &writer)
      Requester.encode(requester, into: &writer)
    }
  }

  package func change(_ cluster: inout ClusterFacts, at sequence: EventSequence) {
    cluster.setZone(zone.name)
    // Operations may have moved between any open days.
    cluster.bookings?.note(valueDate: .first, at: sequence)
  }

  private var words: String { "policy: \(BookZone.ruleName) = \(zone.name)" }
  package var text: String { "(\(attributed(words)))" }
  package func write(to json: inout JSONWriter) { write(change: words, to: &json) }

  package static func samples(_ stamp: Stamp) -> [ZoneChange] {
    [BookZone.utc, .sample].map { ZoneChange(stamp: stamp, zone: $0) }
  }
}
