public import Bytes
public import HybridTime
package import PlainText

/// An operator's request that the leader hand over leadership.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`, of the leader |
/// | target | u16 node number, 0: the node with the longest log |
/// | by | ``Requester``; only if there is one |
public struct LeadershipTransfer: Hashable, Sendable {
  /// The leader that received the request, and when.
  public var stamp: Stamp
  /// The requested new leader; nil means the node with the longest log.
  public var target: NodeID?
  /// The principal who requested it, or empty if none is recorded.
  public var requester: String = ""

  /// A request from its parts.
  public init(stamp: Stamp, target: NodeID?) {
    self.stamp = stamp
    self.target = target
  }

  /// Appends the event's record.
  public func encode(into writer: inout ByteWriter) {
    precondition(target != NodeID(0), "no node has the number 0")
    writer.record(.leadership) { writer in
      stamp.encode(into: &writer)
      writer.integer(target?.rawValue ?? 0)
      Requester.encode(requester, into: &writer)
    }
  }

  /// Reads the event's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    let number = try reader.integer(UInt16.self, in: bytes)
    target = number == 0 ? nil : NodeID(number)
    requester = try Requester.read(from: &reader, in: bytes)
    guard reader.isAtEnd else { throw .invalidField("leadership.end", offset: reader.offset) }
  }
}

extension LeadershipTransfer: EventContent {
  package static var kind: EventKind { .leadership }
  package static var name: String { "leadership" }
  package static var writer: EventWriter { .leader }
  package var featureLevel: Int64 { requesterLevel }

  package var text: String { "(\(attributed(words)))" }

  package func write(to json: inout JSONWriter) { write(change: words, to: &json) }

  private var words: String {
    "leadership: from \(stamp.node.rawValue) to " + (target.map { "\($0.rawValue)" } ?? "any")
  }

  package static func samples(_ stamp: Stamp) -> [LeadershipTransfer] {
    [NodeID(3), nil].map { LeadershipTransfer(stamp: stamp, target: $0) }
  }
}
