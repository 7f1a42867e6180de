import Bytes
package import LedgerRecords

/// The events of the log in order, each once, whichever nodes fail meanwhile. To continue after an
/// error or a restart, keep the ``LedgerEvent/position`` of the last event.
public struct EventFeed: AsyncSequence, Sendable {
  /// How many seconds a node waits for a new event. The client gives up on an unresponsive node
  /// shortly after that.
  private static let waitSeconds = 5

  let client: LedgerClient
  /// The position to start after, or nil if the caller's text was not a valid position.
  let after: EventPosition?
  let follows: Bool
  /// Further parameters of the requests.
  package var query: [(String, String?)]

  /// Returns the events after a position. `waits` says whether the node waits if there are none.
  /// Throws if the reader has lost some of these `rights`.
  package func page(after: EventPosition, waits: Bool, rights: FeedRights? = nil)
    async throws(ClientError) -> EventPage
  {
    let wait = waits ? Self.waitSeconds : 0
    var request = NodeRequest.get(
      "/v1/events", [("after", after.description), ("wait", String(wait))] + query)
    request.reading = .bytes
    let page = try await client.read(request, wait: .seconds(wait), refusesOthers: true) {
      try? EventPage($0.bytes, after: after)
    }
    if let rights, !page.rights.covers(rights) {
      throw .refused(
        status: 403, code: "rights_changed",
        message: "The client's permissions were reduced, so it would miss events or entries")
    }
    return page
  }

  /// Calls `take` with each page, until one has passed the event `end`. Without an end it waits for
  /// new events. The next page is read meanwhile.
  package func read(
    after: EventPosition, through end: EventPosition?, _ take: (EventPage) throws -> Void
  ) async throws {
    var page = try await page(after: after, waits: end == nil)
    while end.map({ page.position.sequence < $0.sequence }) ?? true {
      let passed = page.position
      let rights = page.rights
      async let next = self.page(after: passed, waits: end == nil, rights: rights)
      try take(page)
      page = try await next
    }
    try take(page)
  }

  /// Returns the position after the last event of the log.
  package func end() async throws(ClientError) -> EventPosition {
    try await client.read(
      .get("/v1/events", [("after", "end"), ("limit", "1")]), refusesOthers: true
    ) {
      try? EventPage($0.bytes, after: .start).position
    }
  }

  /// Reads a feed.
  public struct AsyncIterator: AsyncIteratorProtocol {
    fileprivate let feed: EventFeed
    fileprivate var after: EventPosition?
    fileprivate var events: ArraySlice<LedgerEvent> = []
    /// Without following: the last event of the log when the reading began.
    fileprivate var end: UInt64?
    fileprivate var isAtEnd = false
    fileprivate var rights: FeedRights?

    /// Returns the next event, or nil at the end, and when the task is cancelled.
    public mutating func next() async throws(ClientError) -> LedgerEvent? {
      while events.isEmpty, !isAtEnd {
        guard let after else { throw .invalidOptions("that is not the position of an event.") }
        let page: EventPage
        do throws(ClientError) {
          if !feed.follows, end == nil { end = try await feed.end().sequence.rawValue }
          page = try await feed.page(after: after, waits: feed.follows, rights: rights)
          rights = page.rights
        } catch {
          if Task.isCancelled { return nil }
          throw error
        }
        let read = zip(page.events, page.positions).compactMap { text, position in
          var event = try? LedgerEvent(reading: JSONDocument(parsing: Array(text)))
          event?.position = position.description
          return event
        }
        guard read.count == page.events.count else {
          throw .unavailable(cause: "an event is malformed")
        }
        let last = end ?? .max
        events = read.prefix { $0.sequence <= last }
        self.after = page.position
        isAtEnd = page.position.sequence.rawValue >= last
      }
      return events.popFirst()
    }
  }

  /// Begins to read.
  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(feed: self, after: after) }
}

extension LedgerClient {
  /// Returns the events after a sequence. `prefix` selects accounts, and `types` selects types of
  /// events unless it is empty. `follows` says whether it waits for new events, or ends with those
  /// that exist when it begins.
  public func events(
    after: UInt64 = 0, prefix: String? = nil, types: [String] = [], follows: Bool = true
  ) -> EventFeed {
    events(from: String(after), prefix: prefix, types: types, follows: follows)
  }

  /// Returns the events after an event's ``LedgerEvent/position``. Reading is refused if the
  /// cluster's history differs up to there, because it is another cluster or was restored from an
  /// earlier backup.
  public func events(
    from position: String, prefix: String? = nil, types: [String] = [], follows: Bool = true
  ) -> EventFeed {
    EventFeed(
      client: self, after: EventPosition(position), follows: follows,
      query: [("prefix", prefix), ("type", types.isEmpty ? nil : types.joined(separator: ","))])
  }
}
