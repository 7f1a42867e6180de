import JSONText

/// The events of the log in order, each once, whichever nodes fail meanwhile. To go on after an
/// error or a restart, keep the `sequence` of the last event, and pass it as `after`.
public struct EventFeed: AsyncSequence, Sendable {
  /// Seconds for which a node waits for an event. A node that hangs is left a little later.
  private static let waitSeconds = 5

  let client: LedgerClient
  let after: UInt64
  let follows: Bool
  /// Further parameters of the requests.
  package var query: [(String, String?)]

  /// The events after one. `waits`: whether the node waits if there are none.
  package func page(after: UInt64, waits: Bool) async throws(ClientError) -> EventPage {
    let wait = waits ? Self.waitSeconds : 0
    var request = NodeRequest.get(
      "/v1/events", [("after", String(after)), ("wait", String(wait))] + query)
    request.isAnswerParsed = false
    return try await client.read(request, wait: .seconds(wait)) { try? EventPage($0.bytes) }
  }

  /// Calls `take` with each page, until one has passed the event `end`. Without an end it waits for
  /// new events. The next page is read meanwhile.
  package func read(
    after: UInt64, through end: UInt64?, _ take: (EventPage) throws -> Void
  ) async throws {
    var page = try await page(after: after, waits: end == nil)
    while page.next < end ?? .max {
      let passed = page.next
      async let next = self.page(after: passed, waits: end == nil)
      try take(page)
      page = try await next
    }
    try take(page)
  }

  /// The last event of the log.
  package func end() async throws(ClientError) -> UInt64 {
    try await client.read(.get("/v1/events", [("after", "end"), ("limit", "1")])) {
      try? EventPage($0.bytes).next
    }
  }

  /// Reads a feed.
  public struct AsyncIterator: AsyncIteratorProtocol {
    fileprivate let feed: EventFeed
    fileprivate var after: UInt64
    fileprivate var events: ArraySlice<LedgerEvent> = []
    /// Without following: the last event of the log when the reading began.
    fileprivate var end: UInt64?

    /// The next event; nil at the end, and when the task is cancelled.
    public mutating func next() async throws(ClientError) -> LedgerEvent? {
      while events.isEmpty {
        let page: EventPage
        do throws(ClientError) {
          if !feed.follows, end == nil { end = try await feed.end() }
          guard after != end else { return nil }
          page = try await feed.page(after: after, waits: feed.follows)
        } catch {
          if Task.isCancelled { return nil }
          throw error
        }
        let read = page.events.compactMap { try? LedgerEvent(JSONDocument(parsing: Array($0))) }
        guard read.count == page.events.count else {
          throw .unavailable(cause: "an event is malformed")
        }
        let last = end ?? .max
        (events, after) = (read.prefix { $0.sequence <= last }, Swift.min(page.next, last))
      }
      return events.popFirst()
    }
  }

  /// Begins to read.
  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(feed: self, after: after) }
}

extension LedgerClient {
  /// The events after a sequence. `prefix`: only those of accounts that begin with it. `types`:
  /// only these, unless it is empty. `follows`: whether it waits for new events, or ends with
  /// those that exist when it begins.
  public func events(
    after: UInt64 = 0, prefix: String? = nil, types: [String] = [], follows: Bool = true
  ) -> EventFeed {
    EventFeed(
      client: self, after: after, follows: follows,
      query: [("prefix", prefix), ("type", types.isEmpty ? nil : types.joined(separator: ","))])
  }
}

/// A page of the feed, with the text of each event.
package struct EventPage: Sendable {
  /// The events as JSON, each without a line end.
  package private(set) var events: [ArraySlice<UInt8>] = []
  /// The last event that the page has passed.
  package let next: UInt64

  /// Splits the body of an answer.
  package init(_ body: [UInt8]) throws {
    let bytes = body.span.bytes
    var (scanner, next) = (JSONScanner(bytes), UInt64?.none)
    guard try scanner.value(in: bytes) == .object else { throw Malformed() }
    while let name = try scanner.member(in: bytes)?.text(in: bytes) {
      switch (name, try scanner.value(in: bytes)) {
      case ("events", .array):
        while try scanner.element(in: bytes) {
          guard try scanner.value(in: bytes) == .object else { throw Malformed() }
          let start = scanner.offset - 1
          try scanner.skipRest(of: .object, in: bytes)
          events.append(body[start..<scanner.offset])
        }
      case ("next", .number(let number)):
        next = UInt64(String(decoding: number.text(in: bytes), as: UTF8.self))
      case (_, let value): try scanner.skipRest(of: value, in: bytes)
      }
    }
    guard let next else { throw Malformed() }
    self.next = next
  }

  private struct Malformed: Error {}
}
