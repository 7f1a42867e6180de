package import Bytes
package import HybridTime
package import PlainText

/// One kind of event: the layout of its records, its codec, and the properties that other code asks
/// of every kind.
///
/// To add a kind: write a file with such a type, add its number to ``EventKind``, and its case to
/// ``LogEvent`` or ``JournalEvent``.
package protocol EventContent: Hashable, Sendable, FeatureGated {
  /// The kind's number, as written in its records.
  static var kind: EventKind { get }
  /// Stable name, snake case: `kind` in JSON.
  static var name: String { get }
  /// Who writes events of this kind.
  static var writer: EventWriter { get }
  /// Whether ``change(_:at:)`` changes anything.
  static var changesCluster: Bool { get }
  /// The type of operation in its records; nil if they have no envelope.
  static var operationType: (any OperationContent.Type)? { get }
  /// Sample events that together use every field and form: seeds for fuzzing.
  static func samples(_ stamp: Stamp) -> [Self]

  /// Reads a record's body, which must fill `body`. Rejects every encoding that ``encode(into:)``
  /// does not produce.
  init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError)

  /// The node that accepted or wrote the event, and when.
  var stamp: Stamp { get }
  /// The principal who requested a change of the cluster, or empty if none is recorded.
  var requester: String { get }
  /// Appends the event's record in its one canonical encoding.
  func encode(into writer: inout ByteWriter)
  /// A short description for people; in parentheses unless it begins with a transaction id.
  var text: String { get }
  /// `kind` in JSON; differs from ``name`` for some kinds.
  var jsonKind: String { get }
  /// Writes the event's JSON members that follow `kind`.
  func write(to json: inout JSONWriter)
  /// Applies the event to the facts about the cluster (members, policy).
  func change(_ cluster: inout ClusterFacts, at sequence: EventSequence)
}

extension EventContent {
  /// False: most kinds change nothing about the cluster.
  package static var changesCluster: Bool { false }
  /// Nil: only ``ClientOperation`` has an envelope.
  package static var operationType: (any OperationContent.Type)? { nil }
  /// The level of the kind. A kind with parts that came later states the highest level of all.
  package var featureLevel: Int64 { Self.kind.featureLevel }
  /// ``name``.
  package var jsonKind: String { Self.name }
  /// Empty: only changes of the cluster have one.
  package var requester: String { "" }
  /// Writes no members.
  package func write(to json: inout JSONWriter) {}
  /// Changes nothing.
  package func change(_ cluster: inout ClusterFacts, at sequence: EventSequence) {}
}

extension Record {
  /// The decoded event, of whatever kind.
  package func content(in records: borrowing RawSpan) throws(DecodeError) -> any EventContent {
    guard let kind else { throw .invalidField("record.kind", offset: body.lowerBound - 1) }
    return try kind.type.init(body, in: records)
  }

  /// Writes `kind` and the event's other JSON members.
  package func write(to json: inout JSONWriter, in records: borrowing RawSpan) throws(DecodeError) {
    json.key("kind")
    if kind == .payment {
      json.string(Payment.name)
      try TransferView(self, in: records).write(to: &json, in: records)
    } else if let operation = try ClientRecord(self, in: records)?.operation(in: records) {
      json.string(operation.typeName)
      operation.write(to: &json, ShownFields(.number))
    } else {
      let event = try content(in: records)
      json.string(event.jsonKind)
      event.write(to: &json)
    }
  }
}
