import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText

/// The text of some events for one reader of the feed.
struct FeedPage: Sendable {
  /// What a reader asks for, besides its position.
  struct Request: Sendable {
    static let limitDefault = 1000
    static let limitMax = 10_000

    let filter: FeedFilter
    /// The permissions that decide which entries the reader gets, or nil if it gets none.
    let balances: RequestParty?
    /// The permissions that decide which legs of groups the reader sees.
    let viewer: RequestParty
    /// Whether the reader has asked for no entries. Groups and refunds then list their steps.
    let listsSteps: Bool
    /// The maximum number of events.
    let limit: Int
    /// Whether the reader reads server-sent events.
    let isStream: Bool

    /// The accounts whose events the reader gets, and those of them whose entries it gets.
    var rights: [[NameRange]] {
      [filter.scope, filter.scope.flatMap { balances?.ranges(within: $0) ?? [] }]
    }
  }

  /// A page ends once the upper estimate of its text reaches this many bytes. The actual text is
  /// usually half as long.
  private static let byteCountMax = (page: 6 << 20, stream: 1 << 20)
  /// The maximum number of events that one page examines.
  private static let passedCountMax: UInt64 = 200_000
  /// The limit for the estimated size of the text that one thread writes at once.
  private static let partByteCountMax = 512 << 10

  let request: Request
  /// The text of the page's events.
  private var parts: [[UInt8]] = []
  /// The position after each event.
  private var positions: [EventPosition] = []
  /// An upper estimate of the size of the page's text.
  private var byteCount = 0
  private(set) var count = 0
  private(set) var position: FeedPosition
  /// Whether the page has reached the end of the log.
  private(set) var isAtEnd: Bool

  /// Creates a page without events.
  init(_ request: Request, at position: FeedPosition, isAtEnd: Bool = false) {
    self.request = request
    self.position = position
    self.isAtEnd = isAtEnd
  }

  private var isFull: Bool {
    count >= request.limit
      || byteCount >= (request.isStream ? Self.byteCountMax.stream : Self.byteCountMax.page)
  }

  /// Adds events until the page is full, or the log ends at `end`. Their text is written meanwhile,
  /// below the priority of payments.
  mutating func read(
    through end: AppliedEnd, from feed: Feed, text: AnswerText
  ) async throws(ReadProblem) {
    let start = position.next
    let deadline = ContinuousClock.now + .seconds(3)
    // A reader without entries adds nothing to sums, so it must not pass any on.
    let addsUp = request.balances != nil
    var sums = addsUp ? feed.takeSums(after: start) : RunningSums(after: start)
    var texts: [Task<[UInt8], any Error>] = []
    while !isFull, !isAtEnd, position.next.rawValue - start.rawValue < Self.passedCountMax {
      let window = try await feed.window(after: position.next, through: end)
      // Another reader's window may end later than this reader's permissions are known.
      let rest = window.events(after: position.next, through: end.sequence)
      let passing = select(from: rest)
      let events = rest.prefix(passing.count)
      let decided = try await sums.settle(
        events, passing: passing, for: request.balances, feed.node)
      if !decided.isEmpty {
        let marked = decided.map(\.sequence).map {
          EventPosition($0, mark: window.mark(of: $0))
        }
        positions += marked
        texts.append(
          Task { [request] in
            try await feed.node.readFiles(for: .longRead) { _ in
              var json = JSONWriter(capacity: (request.listsSteps ? 640 : 1600) * decided.count)
              for (one, position) in zip(decided, marked) {
                if request.isStream { json.prefix("id: \(position.description)\ndata: ") }
                Self.write(one, request, text, to: &json)
              }
              return json.bytes
            }
          })
      }
      let isWhole = events.count == rest.count
      let last =
        isWhole
        ? min(window.end.sequence, end.sequence) : events.last?.sequence ?? position.next
      isAtEnd = isWhole && last >= end.sequence
      if !isAtEnd, last == position.next { try await Feed.awaitDisk(until: deadline) }
      if window.end.index > .zero { window.move(&position, to: last) }
    }
    sums.sequence = position.next
    if addsUp, !isAtEnd { feed.keep(sums) }
    do { for text in texts { parts.append(try await text.value) } } catch { throw .stopping }
  }

  /// Takes the next events for one part. Returns for each whether it passes the filter.
  private mutating func select(from events: ArraySlice<DecidedOperation>) -> [Bool] {
    var passing: [Bool] = []
    let end = byteCount + Self.partByteCountMax
    for event in events {
      guard !isFull, byteCount < end else { break }
      passing.append(request.filter.passes(event))
      guard passing.last == true else { continue }
      count += 1
      byteCount += event.textByteCountMax(hasEntries: request.balances != nil)
    }
    return passing
  }

  private static func write(
    _ decided: DecidedOperation, _ request: Request, _ text: AnswerText, to json: inout JSONWriter
  ) {
    json.beginObject()
    let hidden = HiddenParts(of: decided, from: request.viewer)
    text.members(of: decided, for: request.balances, hiding: hidden, into: &json)
    if request.listsSteps, decided.expired == nil,
      [.group, .refund].contains(type(of: decided.operation.content).kind)
    {
      json.steps(decided.steps, of: decided.operation, hiding: hidden)
    }
    json.endObject()
    if request.isStream { json.endEvent() }
  }

  private var watermark: JSONMembers? {
    let time = position.watermark
    return time == .zero
      ? nil : ["era": time.era, "wall": String(time.wallNanoseconds), "logical": time.logical]
  }

  /// Returns the body of the response.
  func body(markedIDsAfter: EventSequence?) -> [UInt8] {
    JSONWriter.object(capacity: parts.reduce(512 + 40 * count) { $0 + $1.count + 1 }) { json in
      json.member("events", list: parts) { $0.verbatim($1) }
      json.member("position", position.marked.description)
      json.member("positions", list: positions) { $0.string($1.description) }
      let rights = request.rights.map { $0.map(\.text) }
      json.key("rights")
      json.value(["events": rights[0], "entries": rights[1]] as JSONMembers)
      json.key("position_ids_after")
      json.value(markedIDsAfter?.rawValue)
      json.member("next", position.next.rawValue)
      json.key("watermark")
      json.value(watermark)
    }
  }

  /// Returns the next piece of a stream. It has an event `progress` if it has no other, or if
  /// `isProgressDue`.
  func piece(isProgressDue: Bool = false) -> [UInt8] {
    var json = JSONWriter(capacity: 0)
    if count == 0 || isProgressDue {
      json.prefix("id: \(position.marked.description)\nevent: progress\ndata: ")
      json.value(
        [
          "next": position.next.rawValue, "watermark": watermark,
          "position": position.marked.description,
        ] as JSONMembers)
      json.endEvent()
    }
    return parts.reduce(into: []) { $0 += $1 } + json.bytes
  }
}

extension JSONWriter {
  /// Ends a server-sent event.
  mutating func endEvent() {
    endLine()
    endLine()
  }

  /// Writes the member `steps`.
  fileprivate mutating func steps(
    _ steps: [NamedEntry], of operation: ClientOperation, hiding parts: HiddenParts
  ) {
    key("steps")
    beginArray()
    for step in steps {
      guard !parts.hides(step) else {
        hidden()
        continue
      }
      beginObject()
      member("type", step.entry.type.name)
      member("member", step.entry.step?.member)
      members(ofSteps: [step], as: .text)
      member(isForced: operation.isForced(step.entry))
      member("reference", utf8: operation.reference(member: step.entry.step?.member))
      endObject()
    }
    endArray()
  }
}
