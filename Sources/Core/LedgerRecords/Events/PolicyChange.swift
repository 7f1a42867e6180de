public import Bytes
public import HybridTime
package import PlainText

/// A new value of a cluster-wide rule, valid from this event on.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`, of the leader |
/// | key | u16, ``PolicyKey`` |
/// | value | zigzag varint, within the key's range |
/// | by | ``Requester``; only if there is one |
public struct PolicyChange: Hashable, Sendable {
  /// The leader that wrote it, and when.
  public var stamp: Stamp
  /// The rule that changes.
  public var key: PolicyKey
  /// Its new value.
  public var value: Int64
  /// The principal who requested it, or empty if none is recorded.
  public var requester: String = ""

  /// A change from its parts.
  public init(stamp: Stamp, key: PolicyKey, value: Int64) {
    self.stamp = stamp
    self.key = key
    self.value = value
  }

  /// Appends the event's record. Precondition: `value` is within the key's range.
  public func encode(into writer: inout ByteWriter) {
    precondition(key.range.contains(value), "a policy value must be checked before it is written")
    writer.record(.policy) { writer in
      stamp.encode(into: &writer)
      writer.integer(key.rawValue)
      writer.signedVarint(value)
      Requester.encode(requester, into: &writer)
    }
  }

  /// Reads the event's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    let start = reader.offset
    guard let key = PolicyKey(rawValue: try reader.integer(UInt16.self, in: bytes)) else {
      throw .invalidField("policy.key", offset: start)
    }
    self.key = key
    value = try reader.signedVarint(in: bytes)
    guard key != .featureLevel || value <= FeatureLevel.current else {
      throw .invalidField("policy.feature_level", offset: start)
    }
    requester = try Requester.read(from: &reader, in: bytes)
    guard reader.isAtEnd, key.range.contains(value) else {
      throw .invalidField("policy.value", offset: start)
    }
  }
}

extension PolicyChange: EventContent {
  package static var kind: EventKind { .policy }
  package static var name: String { "policy" }
  package static var writer: EventWriter { .leader }
  package static var changesCluster: Bool { true }
  package var featureLevel: Int64 { max(key.featureLevel(of: value), requesterLevel) }

  package func change(_ cluster: inout ClusterFacts, at sequence: EventSequence) {
    cluster.setPolicy(key, to: value, at: sequence)
  }

  package var text: String { "(\(attributed(words)))" }

  package func write(to json: inout JSONWriter) { write(change: words, to: &json) }

  private var words: String { "policy: \(key.name) = \(key.text(of: value))" }

  package static func samples(_ stamp: Stamp) -> [PolicyChange] {
    var requested = PolicyChange(stamp: stamp, key: .overdraft, value: 1)
    requested.requester = "alice"
    return [
      PolicyChange(stamp: stamp, key: .clockToleranceMicroseconds, value: 250_000),
      PolicyChange(stamp: stamp, key: .overdraft, value: 0), requested,
    ]
  }
}
