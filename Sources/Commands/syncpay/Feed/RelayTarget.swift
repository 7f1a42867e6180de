import TerminalKit
import SyncpayClient
import Bytes
import LedgerRecords

/// Where a relay delivers events. It also keeps the relay's position.
protocol RelayTarget: AnyObject {
  /// Whether what the target stores is wrong without the entries.
  var needsEntries: Bool { get }
  /// The instructions for resetting the position, for error messages.
  var wayToBeginAnew: String { get }

  /// Returns the stored position, or nil if there is none. `feed` names the cluster and the
  /// filters.
  func position(of feed: String) async throws -> RelayPosition?
  /// Stores the first position.
  func begin(_ feed: String, at position: RelayPosition) async throws
  /// Delivers a page that follows `position`, or its first events, and returns the new position.
  /// After an error, the stored position says how far it got.
  func deliver(_ page: EventPage, after position: RelayPosition) async throws -> RelayPosition
  /// Reads the target's files again. After an error it is unchanged.
  func reload() async throws
}

/// What a relay stores. Relays before 1.3.0 know only ``next``, and may have moved that alone.
struct RelayPosition: Equatable {
  var after: EventPosition
  /// The permissions with which the events were read, or nil if they are not known.
  var rights: FeedRights?
  /// The last event that a relay before 1.3.0 may have delivered, or nil until that is worked out.
  var plainIDsThrough: EventSequence? = .zero

  var next: UInt64 { after.sequence.rawValue }

  var details: JSONDocument {
    [
      "position": .string(after.description), "rights": rights?.json ?? .null,
      "plain_ids_through": plainIDsThrough.map { .number("\($0.rawValue)") } ?? .null,
    ]
  }

  func moved(to position: EventPosition) -> RelayPosition {
    RelayPosition(after: position, rights: rights, plainIDsThrough: plainIDsThrough)
  }
}

extension RelayPosition {
  /// Reads an object with the members `next` and `details`.
  init?(_ stored: JSONDocument) {
    func position(_ json: JSONDocument?) -> EventPosition? {
      json?.text.flatMap(EventPosition.init)
    }
    guard let next = position(stored["next"]) else { return nil }
    guard let details = stored["details"], let marked = position(details["position"]),
      marked.sequence == next.sequence
    else {
      self.init(after: next, plainIDsThrough: nil)
      return
    }
    self.init(
      after: marked, rights: details["rights"].flatMap(FeedRights.init),
      plainIDsThrough: position(details["plain_ids_through"])?.sequence)
  }
}

/// A transient failure of a target.
struct RelayDelay: Error {
  let reason: String
  /// How long the target asks to wait.
  var retryAfter: Duration?
}

extension [EventPosition] {
  /// Returns whether one of these positions identifies the event, exactly or by its sequence.
  func names(_ event: EventPosition) -> Bool {
    contains(event) || contains(EventPosition(event.sequence))
  }
}

extension CommandFailure {
  /// Returns the error for a stored position that belongs to another cluster or other filters.
  static func otherFeed(_ stored: String, in place: String, cure: String) -> CommandFailure {
    CommandFailure(
      .refused,
      "the position in \(place) belongs to another cluster or to other filters: \(stored). "
        + "Use those, or another \(cure).")
  }
}
