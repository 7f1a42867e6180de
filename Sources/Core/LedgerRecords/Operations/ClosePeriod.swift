package import Bytes
package import PlainText

/// Closes all days up to one, permanently.
///
/// The record contains: the ``Day``, the ``BookZone``, and ``unchangedSince`` as a varint if it is
/// given. Only the day is part of the fingerprint.
package struct ClosePeriod {
  /// The last day that the operation closes.
  package let through: Day
  /// The zone of the books, as the receiving node knows it.
  package var zone: BookZone
  /// The closing is rejected if an event after this one has changed the figures of its days.
  package var unchangedSince: EventSequence?

  package init(through: Day, in zone: BookZone) {
    self.through = through
    self.zone = zone
  }
}

extension ClosePeriod: EntrylessOperation {
  static var action: OperationStep.Action { .closePeriod }
  package static var kind: EventKind { .closePeriod }
  package static var name: String { "close_period" }
  package static let fieldNames = ["through", "unchanged_since"]

  package var closing: ClosePeriod? { self }
  package var asRequested: ClosePeriod { ClosePeriod(through: through, in: .utc) }
  package var rights: [OperationRight] {
    [OperationRight(role: .policy, account: nil, field: "through")]
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    guard let through = try fields.day("through", upTo: .last) else { throw .missing("through") }
    self.init(through: through, in: .utc)
    unchangedSince = try fields.integer("unchanged_since", in: 0...UInt64(Int64.max)).map {
      EventSequence($0)
    }
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    through = try Day(from: &reader, in: bytes)
    zone = try BookZone(from: &reader, in: bytes)
    // A closing is never in a group, so nothing else can follow it.
    if !reader.isAtEnd { unchangedSince = EventSequence(try reader.varint(in: bytes)) }
  }

  package func encode(into writer: inout ByteWriter) {
    through.encode(into: &writer)
    zone.encode(into: &writer)
    if let unchangedSince { writer.varint(unchangedSince.rawValue) }
  }

  package var text: String { "close the days through \(through) in \(zone.name)" }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("through", through.description)
    if !shown.isRequest { json.member("zone", zone.name) }
    if let unchangedSince { json.member("unchanged_since", unchangedSince.rawValue) }
  }

  package static var samples: [ClosePeriod] {
    [ClosePeriod(through: .first, in: .utc), ClosePeriod(through: Day(20_787), in: .sample)]
  }
}
