import LedgerRecords
import Bytes
import PlainText
import Synchronization

extension Endpoint {
  /// Longest wait of a page, in seconds.
  static let feedWaitSecondsMax = 60

  /// The endpoints of the event feed.
  package static let feed = [
    Endpoint(
      "GET", "/v1/events", for: [.readEvents],
      "lists operations and expiries in the order of the log, or streams them",
      parameters: [
        "after", "prefix", "type", "wait", "limit", "entries", "id", ReadConsistency.parameter,
      ],
      events)
  ]

  @Sendable private static func events(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let query = request.query
    let isStream = request.headers.acceptsEvents
    _ = try FeedPage.Request(query, for: request.party, isStream: isStream)
    let deadline = ContinuousClock.now + .seconds(try query.waitSeconds)
    let consistency = try query.consistency(default: .linearizable)
    let after = try request.after
    let reader = try FeedReader(request, node)
    let start = try await reader.start(at: after, consistency)
    var page = try await reader.page(at: start)
    guard !isStream else {
      let stream = EventStream(reader, consistency, after: page)
      return HTTPAnswer(events: page.piece(), stream)
    }
    // The permissions that the response reports apply to all events that it has covered.
    let rights = page.request.rights
    while page.count == 0, .now < deadline, !Task.isCancelled {
      page = try await reader.next(
        after: page.position, isAtEnd: page.isAtEnd, by: min(deadline, .now + FeedReader.waitMax))
      guard page.request.rights != rights else { continue }
      page = try await reader.page(at: start)
      break
    }
    return HTTPAnswer(200, page.body(markedIDsAfter: node.feed.node.markedIDsAfter()))
  }
}

/// One request to the feed. It counts in the limit of readers while it exists.
final class FeedReader: Sendable {
  /// The longest wait after which the client is authenticated again.
  static let waitMax = Duration.seconds(3)

  let node: NodeResources
  private let request: EndpointRequest

  init(_ request: EndpointRequest, _ node: NodeResources) throws(HTTPProblem) {
    guard node.feed.readers.enter() else {
      throw HTTPProblem(
        503, "overloaded",
        "This node has as many readers of the feed as http.feed_readers_max allows; try "
          + "another node",
        retryAfterSeconds: 1)
    }
    self.request = request
    self.node = node
    node.counters.feedReaderCount.add(1, ordering: .relaxed)
  }

  deinit {
    node.feed.readers.leave()
    node.counters.feedReaderCount.subtract(1, ordering: .relaxed)
  }

  /// Returns the reader's starting position, which is the end of the log if `after` is nil. Throws
  /// if `after` belongs to another log.
  func start(
    at after: EventPosition?, _ consistency: ReadConsistency
  ) async throws(HTTPProblem) -> FeedPosition {
    let feed = node.feed
    let sequence = after?.sequence ?? .zero
    // A node that is behind cannot compare the mark.
    let isLocal =
      consistency == .local && (after?.mark == nil || sequence <= feed.node.publishedEnd().sequence)
    try await node.confirm(isLocal ? .local : .linearizable)
    let (end, position): (EventSequence, FeedPosition)
    do throws(ReadProblem) {
      end = try await feed.node.appliedEnd().sequence
      position =
        sequence > end
        ? FeedPosition(next: sequence) : try await feed.position(after: after?.sequence ?? end)
    } catch { throw HTTPProblem(error) }
    let cause =
      node.sandbox != nil
      ? "this position belongs to another ledger, or is from before a reset of this sandbox"
      : "this position belongs to another cluster, or is later than the backup that this "
        + "cluster was restored from"
    guard sequence <= end || isLocal else {
      throw HTTPProblem(
        409, "after_beyond_log", "The log ends at event \(end.rawValue): \(cause)", field: "after")
    }
    guard after?.mark == nil || after?.mark == position.mark else {
      throw HTTPProblem(
        409, "history_differs",
        "The log has other events up to \(sequence.rawValue) than the client has seen: \(cause)",
        field: "after")
    }
    return position
  }

  /// Returns what the client asks for, with its current permissions. Throws if its key was revoked.
  private func requestedFilter() async throws(HTTPProblem) -> FeedPage.Request {
    try FeedPage.Request(
      request.query, for: try await request.admitAgain?() ?? request.party,
      isStream: request.headers.acceptsEvents)
  }

  /// Returns the events that the node has now.
  func page(at position: FeedPosition) async throws(HTTPProblem) -> FeedPage {
    // In this order, no event is newer than the permissions.
    let end = node.feed.node.publishedEnd()
    let request = try await requestedFilter()
    var page = FeedPage(request, at: position)
    guard position.next <= end.sequence else {
      return FeedPage(request, at: position, isAtEnd: true)
    }
    try await node.budget.run(in: .feed) { () async throws(HTTPProblem) in
      do throws(ReadProblem) {
        try await page.read(through: end, from: node.feed, text: node.text)
      } catch {
        throw HTTPProblem(error)
      }
    }
    return page
  }

  /// Returns the page after another one. At the end of the log it waits for an event, until a
  /// deadline.
  func next(
    after position: FeedPosition, isAtEnd: Bool, by deadline: ContinuousClock.Instant
  ) async throws(HTTPProblem) -> FeedPage {
    guard isAtEnd else { return try await page(at: position) }
    let request = try await requestedFilter()
    let awaited = await node.feed.wait(from: position, for: request.filter, until: deadline)
    // With its new permissions, the client may see events that the wait has skipped.
    guard try await requestedFilter().rights == request.rights else {
      return try await page(at: position)
    }
    guard awaited.hasMore else { return FeedPage(request, at: awaited.position, isAtEnd: true) }
    return try await page(at: awaited.position)
  }
}

/// The server-sent events of one reader (HTML Living Standard §9.2). The next piece is read only
/// when the connection has taken the last one.
package final class EventStream: Sendable, Hashable {
  /// The time between two events `progress`.
  private static let progressInterval = Duration.seconds(3)

  private let reader: FeedReader
  private let consistency: ReadConsistency
  private let state: Mutex<(position: FeedPosition, isAtEnd: Bool, due: ContinuousClock.Instant)>
  /// The permissions with which the last piece was read.
  private let rights: Mutex<[[NameRange]]>

  fileprivate init(
    _ reader: FeedReader, _ consistency: ReadConsistency, after page: FeedPage
  ) {
    self.reader = reader
    self.consistency = consistency
    rights = Mutex(page.request.rights)
    state = Mutex((page.position, page.isAtEnd, .now + Self.progressInterval))
  }

  /// Returns the next piece. An error ends the stream.
  package func next() async throws(HTTPProblem) -> [UInt8] {
    let (position, isAtEnd, due) = state.withLock { $0 }
    let page = try await reader.next(after: position, isAtEnd: isAtEnd, by: due)
    guard !Task.isCancelled else { throw HTTPProblem(ReadProblem.stopping) }
    let present = page.request.rights
    let isCovered = zip(rights.withLock { exchange(&$0, with: present) }, present).allSatisfy {
      earlier, present in
      earlier.allSatisfy { range in present.contains { $0.includes(range) } }
    }
    guard isCovered else {
      throw HTTPProblem(
        403, "rights_changed",
        "The client's permissions were reduced, so it would miss events or entries")
    }
    let isDue = due <= .now
    // A node that is cut off must not pass for an idle cluster.
    if isDue { try await reader.node.confirm(consistency) }
    state.withLock {
      $0 = (page.position, page.isAtEnd, isDue ? .now + Self.progressInterval : due)
    }
    return page.piece(isProgressDue: isDue)
  }

  /// Returns the last event of a stream.
  package static func end(_ problem: HTTPProblem) -> [UInt8] {
    Array("event: error\ndata: ".utf8) + problem.body + "\n\n".utf8
  }

  package static func == (left: EventStream, right: EventStream) -> Bool { left === right }
  package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

extension FeedPage.Request {
  fileprivate init(_ query: QueryText, for party: RequestParty, isStream: Bool) throws(HTTPProblem)
  {
    _ = try query.choice("id", ["position"])
    let listsSteps = try query.choice("entries", ["true", "false"]) == "false"
    self.init(
      filter: try FeedFilter(query, for: party),
      balances: listsSteps ? nil : party.with(.readBalances), viewer: party.viewer,
      listsSteps: listsSteps,
      limit: try query.limit(default: Self.limitDefault, max: Self.limitMax), isStream: isStream)
  }
}

extension EndpointRequest {
  /// The event after which the reader begins, or nil for the end of the log.
  fileprivate var after: EventPosition? {
    get throws(HTTPProblem) {
      if let id = headers.lastEventID, !id.isEmpty {
        guard let position = EventPosition(id) else {
          throw HTTPProblem(
            400, "header_invalid",
            "Last-Event-ID must be the id of an event: a whole number, or a position",
            field: "Last-Event-ID")
        }
        return position
      }
      let text = query["after"].map { String(decoding: $0, as: UTF8.self) } ?? "0"
      guard text != "end" else { return nil }
      guard let position = EventPosition(text) else {
        throw .parameter("after", "after must be a whole number, a position, or end")
      }
      return position
    }
  }
}

extension QueryText {
  /// The parameter `wait`.
  fileprivate var waitSeconds: Int {
    get throws(HTTPProblem) {
      guard let text = self["wait"] else { return 0 }
      guard let seconds = Int(String(decoding: text, as: UTF8.self)),
        (0...Endpoint.feedWaitSecondsMax).contains(seconds)
      else {
        throw .parameter(
          "wait", "wait must be a whole number of seconds from 0 to \(Endpoint.feedWaitSecondsMax)")
      }
      return seconds
    }
  }
}

extension HTTPProblem {
  package static let readerTooSlow = HTTPProblem(
    408, "reader_too_slow",
    "The client has not read from the stream for too long; reconnect with the id of the "
      + "last event")
}
