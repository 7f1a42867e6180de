import Bytes
import HybridTime
import JSONText
import Ledger
import Synchronization

/// The text of some events for one reader of the feed.
struct FeedPage: Sendable {
  /// What a reader asks for, besides its position.
  struct Request: Sendable {
    static let limitDefault = 1000
    static let limitMax = 10_000

    let filter: FeedFilter
    /// Whose entries it gets; nil for none.
    let balances: RequestParty?
    /// Whether it has asked for no entries. Groups and refunds then list their steps.
    let listsSteps: Bool
    /// Most events.
    let limit: Int
    /// Whether it reads server-sent events.
    let isStream: Bool
  }

  /// A page ends with the event that exceeds so many bytes.
  private static let byteCountMax = (page: 3 << 20, stream: 512 << 10)
  /// Most events that one page passes.
  private static let passedCountMax: UInt64 = 200_000
  /// Most steps that are written at once, about half a megabyte.
  private static let partStepCountMax = 400

  private let request: Request
  private var json = JSONWriter()
  private(set) var count = 0
  private(set) var position: FeedPosition
  /// Whether it has reached the end of the log.
  private(set) var isAtEnd: Bool

  /// A page without events.
  init(_ request: Request, at position: FeedPosition, isAtEnd: Bool = false) {
    (self.request, self.position, self.isAtEnd) = (request, position, isAtEnd)
    guard !request.isStream else { return }
    json.beginObject()
    json.key("events")
    json.beginArray()
  }

  private var isFull: Bool {
    count >= request.limit
      || json.bytes.count > (request.isStream ? Self.byteCountMax.stream : Self.byteCountMax.page)
  }

  /// Adds events until it is full, or the log ends at `end`.
  mutating func read(
    through end: AppliedEnd, from feed: Feed, text: AnswerText
  ) async throws(ReadProblem) {
    let start = position.next
    var sums = feed.takeSums(after: start)
    let deadline = ContinuousClock.now + .seconds(3)
    while !isFull, !isAtEnd, position.next.rawValue - start.rawValue < Self.passedCountMax {
      let window = try await feed.window(after: position.next, through: end)
      let rest = window.events(after: position.next)
      let part = try await Part.select(
        from: rest, request, room: request.limit - count, &sums, feed)
      if !part.events.isEmpty { try await write(part, &sums, feed, text) }
      let isWhole = part.events.count == rest.count
      let last = isWhole ? window.end.sequence : part.events.last?.logged.sequence ?? position.next
      isAtEnd = isWhole && last >= end.sequence
      if !isAtEnd, last == position.next {
        // A node may apply a batch before its own disk has it.
        guard .now < deadline, (try? await Task.sleep(for: .milliseconds(2))) != nil else {
          throw .busy(retryAfterSeconds: 1)
        }
      }
      if window.end.index > .zero { position = window.position(at: last) }
    }
    sums.sequence = position.next
    if !isAtEnd { feed.keep(sums) }
  }

  /// The next events of a window, with what their entries need.
  private struct Part: Sendable {
    var events: ArraySlice<FeedEvent> = []
    var passing: [Bool] = []
    var plan: RunningSums.Plan?
    var histories: [AccountHistory?] = []

    /// Takes up to `room` events that pass.
    static func select(
      from rest: ArraySlice<FeedEvent>, _ request: Request, room: Int, _ sums: inout RunningSums,
      _ feed: Feed
    ) async throws(ReadProblem) -> Part {
      var (part, count, stepCount) = (Part(), 0, 0)
      for event in rest {
        guard count < room, stepCount < partStepCountMax else { break }
        let passes = request.filter.passes(event)
        part.passing.append(passes)
        if passes { (count, stepCount) = (count + 1, stepCount + max(event.steps.count, 1)) }
      }
      part.events = rest.prefix(part.passing.count)
      part.plan = request.balances.map { sums.plan(part.events, passing: part.passing, for: $0) }
      guard let missing = part.plan?.missing, !missing.isEmpty else { return part }
      part.histories = try await feed.node.withLedger(isLong: missing.count > 64) { ledger in
        missing.map { ledger.history(of: $0.account, at: [.sequence($0.first)]) }
      }
      return part
    }
  }

  /// Writes the events of a part below the priority of payments.
  private mutating func write(
    _ part: Part, _ sums: inout RunningSums, _ feed: Feed, _ text: AnswerText
  ) async throws(ReadProblem) {
    // Moved, so that neither is copied when it changes.
    let moved = MovedValue(
      (exchange(&json, with: JSONWriter()), exchange(&sums, with: .init(after: .zero))))
    (json, sums) = try await feed.node.readFiles(isLong: true) { [request] _ in
      var (json, sums) = moved.take()
      if let plan = part.plan { try sums.fill(plan, from: part.histories) }
      var offset = 0
      for (event, passes) in zip(part.events, part.passing) {
        let entries = part.plan.map { sums.take(event, of: $0, at: &offset) } ?? event.steps
        if passes { Self.write(event, entries, request, text, to: &json) }
      }
      return (json, sums)
    }
    count += part.passing.count { $0 }
  }

  private static func write(
    _ event: FeedEvent, _ entries: [NamedEntry], _ request: Request, _ text: AnswerText,
    to json: inout JSONWriter
  ) {
    if request.isStream { json.prefix("id: \(event.logged.sequence.rawValue)\ndata: ") }
    json.beginObject()
    let settled = SettledOperation(
      operation: event.logged.operation, logged: event.logged, rejection: event.rejection,
      entries: entries, expired: event.expired)
    text.members(of: settled, for: request.balances, into: &json)
    if request.listsSteps, ["group", "refund"].contains(event.typeName) {
      json.steps(event.steps, of: event.logged.operation)
    }
    json.endObject()
    if request.isStream { json.endEvent() }
  }

  /// The body of the answer, or the next piece of a stream. That has an event `progress` if it has
  /// no other, or if `isProgressDue`.
  consuming func finish(isProgressDue: Bool = false) -> [UInt8] {
    if request.isStream {
      guard count == 0 || isProgressDue else { return json.bytes }
      json.prefix("id: \(position.next.rawValue)\nevent: progress\ndata: ")
      json.beginObject()
    } else {
      json.endArray()
    }
    json.key("next")
    json.integer(position.next.rawValue)
    json.key("watermark")
    json.optional(position.watermark == .zero ? nil : position.watermark) { json, time in
      json.value(
        ["era": time.era, "wall": String(time.wallNanoseconds), "logical": time.logical]
          as JSONMembers)
    }
    json.endObject()
    if request.isStream { json.endEvent() }
    return json.bytes
  }
}

/// A value that goes to another thread, and has one owner all the time.
private final class MovedValue<Value: Sendable>: Sendable {
  private let value: Mutex<Value?>

  init(_ value: Value) { self.value = Mutex(value) }

  func take() -> Value {
    guard let value = value.withLock({ $0.take() }) else { preconditionFailure("taken once") }
    return value
  }
}

extension JSONWriter {
  /// Ends a server-sent event.
  mutating func endEvent() {
    endLine()
    endLine()
  }

  /// Writes the member `steps`.
  fileprivate mutating func steps(_ steps: [NamedEntry], of operation: ClientOperation) {
    key("steps")
    beginArray()
    for step in steps {
      beginObject()
      key("type")
      string(step.entry.type.name)
      if let member = step.entry.step?.member {
        key("member")
        integer(member)
      }
      members(ofSteps: [step], as: .text)
      member(reference: operation.reference(member: step.entry.step?.member))
      endObject()
    }
    endArray()
  }
}
