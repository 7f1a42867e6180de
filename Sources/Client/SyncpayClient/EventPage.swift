package import Bytes
import PlainText
package import LedgerRecords

/// A page of the feed, with the text of each event.
package struct EventPage: Sendable {
  /// The events as JSON, each without a line end.
  package private(set) var events: [ArraySlice<UInt8>] = []
  /// The position after each event.
  package private(set) var positions: [EventPosition] = []
  /// The position after the page, including any events that its filters skipped.
  package let position: EventPosition
  /// What the reader may read.
  package let rights: FeedRights
  /// The last event whose `webhook-id` is only its sequence, without a history hash; nil if that
  /// holds for all events.
  package let markedIDsAfter: EventSequence?

  /// Splits the body of a response. Throws unless its events follow `after` in order.
  init(_ body: [UInt8], after: EventPosition) throws {
    let bytes = body.span.bytes
    var scanner = JSONScanner(bytes)
    var list = Range<Int>?.none
    guard try scanner.value(in: bytes) == .object else { throw Malformed() }
    while let name = try scanner.member(in: bytes)?.text(in: bytes) {
      let value = try scanner.value(in: bytes)
      guard name == "events", value == .array else {
        try scanner.skipRest(of: value, in: bytes)
        continue
      }
      let first = scanner.offset
      while try scanner.element(in: bytes) {
        guard try scanner.value(in: bytes) == .object else { throw Malformed() }
        let start = scanner.offset - 1
        try scanner.skipRest(of: .object, in: bytes)
        events.append(body[start..<scanner.offset])
      }
      list = first..<scanner.offset - 1
    }
    guard let list else { throw Malformed() }
    let rest = try JSONDocument(parsing: Array(body[..<list.lowerBound] + body[list.upperBound...]))
    func read(_ json: JSONDocument?) throws -> EventPosition {
      guard let position = json?.text.flatMap(EventPosition.init) else { throw Malformed() }
      return position
    }
    guard let listed = rest["positions"]?.elements,
      let rights = rest["rights"].flatMap(FeedRights.init)
    else { throw Malformed() }
    position = try read(rest["position"])
    positions = try listed.map(read)
    self.rights = rights
    markedIDsAfter = rest["position_ids_after"]?.text.flatMap(EventPosition.init)?.sequence
    let sequences = ([after] + positions).map(\.sequence)
    guard positions.count == events.count, zip(sequences, sequences.dropFirst()).allSatisfy(<),
      sequences[sequences.count - 1] <= position.sequence
    else { throw Malformed() }
  }

  private struct Malformed: Error {}
}

/// The prefixes of the requested accounts that a feed client is allowed to read.
package struct FeedRights: Equatable, Sendable {
  /// The accounts whose events the reader gets, and those of them whose entries it gets.
  package let events, entries: [String]

  /// Reads the field `rights` of a page.
  package init?(_ json: JSONDocument) {
    guard let events = json["events"]?.all(\.text), let entries = json["entries"]?.all(\.text)
    else { return nil }
    self.events = events
    self.entries = entries
  }

  /// Returns whether these permissions include the other ones.
  func covers(_ other: FeedRights) -> Bool {
    [(events, other.events), (entries, other.entries)].allSatisfy { own, theirs in
      theirs.allSatisfy { prefix in own.contains { prefix.utf8.starts(with: $0.utf8) } }
    }
  }

  /// The permissions in the format of a page's field `rights`.
  package var json: JSONDocument {
    ["events": .array(events.map { .string($0) }), "entries": .array(entries.map { .string($0) })]
  }
}
