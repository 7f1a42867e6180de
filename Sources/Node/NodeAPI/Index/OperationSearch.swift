import Books
import Bytes
import HybridTime
import PlainText
import Ledger

extension Endpoint {
  static let search = [
    Endpoint(
      "GET", "/v1/operations", for: [.readEvents], "lists operations, or searches them",
      parameters: SearchQuery.parameters + [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      let currency = request.query["currency"] == nil ? nil : try await node.currency(request.query)
      let query = try SearchQuery(request, currency: currency, terms: node.index.terms)
      try await node.confirm(request.query)
      return try await node.indexedPage { store async throws(HTTPProblem) in
        try await OperationSearch(
          query: query, party: request.party, node: node, store: store
        ).page()
      }
    }
  ]
}

/// Makes one page of a search. The index gives candidates; their records and the reader's rights
/// decide.
private struct OperationSearch: Sendable {
  /// After so many candidates, or so much time, the page ends early.
  private static let candidateCountMax = 4096
  private static let patience = Duration.seconds(1)
  /// So it does after so many members and steps.
  private static let stepCountMax = 8192
  /// Candidates that are read at once.
  private static let roundCount = 128

  let query: SearchQuery
  let party: RequestParty
  let node: NodeResources
  let store: StoreSnapshot

  func page() async throws(HTTPProblem) -> PageText {
    let (found, next) = try await hits()
    let decided = found.map {
      DecidedOperation(sequence: $0.logged.sequence, code: $0.rejection?.code ?? .applied)
    }
    let settled =
      found.isEmpty ? [] : try await node.settled(decided, found.map(\.logged), isLong: true)
    let write = try await node.lookedUp(settled, hiding: found.map(hiddenParts), for: party)
    return {
      JSONWriter.object(capacity: 64 + 1536 * found.count) { json in
        json.member("operations", list: found.indices) { write($1, &$0) }
        json.key("next_cursor")
        json.optional(next) { $0.string(CursorText.text($1, query.mark)) }
      }
    }
  }

  /// A full page has a cursor only if a further hit follows. Otherwise the cursor would show that
  /// an operation which the reader may not see has a text.
  private func hits() async throws(HTTPProblem) -> ([FeedEvent], next: EventSequence?) {
    var (rest, found) = (try await events(), [FeedEvent]())
    var (candidateCount, stepCount) = (0, 0)
    let deadline = ContinuousClock.now + Self.patience
    while !rest.isEmpty {
      let count = min(candidateCount + query.limit + 1 - found.count, Self.roundCount)
      let (candidates, left) = try await self.candidates(among: rest, countMax: count)
      let passing = try await confirmed(candidates)
      for event in query.isAscending ? passing : passing.reversed() {
        guard found.count < query.limit, stepCount < Self.stepCountMax else {
          return (found, found.last?.logged.sequence)
        }
        found.append(event)
        stepCount += max(event.steps.count, event.logged.operation.members.count)
      }
      (rest, candidateCount) = (left, candidateCount + candidates.count)
      if !rest.isEmpty, candidateCount >= Self.candidateCountMax || .now > deadline {
        return (found, EventSequence(query.isAscending ? rest.lowerBound - 1 : rest.upperBound))
      }
    }
    return (found, nil)
  }

  /// The events that the cursor and the times leave.
  private func events() async throws(HTTPProblem) -> Range<UInt64> {
    var events = 1..<store.state.sequence.rawValue + 1
    if let cursor = query.cursor?.rawValue {
      events = events.clamped(to: query.isAscending ? cursor + 1..<UInt64.max : 0..<cursor)
    }
    guard query.filter.from != nil || query.filter.to != nil else { return events }
    let times = try await node.withLedger { $0.times }
    let period = try await node.readFiles(isLong: true) { _ in
      try times?.events(from: query.filter.from, to: query.filter.to)
    }
    return period.map { events.clamped(to: $0.lowerBound.rawValue..<$0.upperBound.rawValue + 1) }
      ?? 0..<0
  }

  /// The next operations that may match, ascending, and the events that remain.
  private func candidates(among events: Range<UInt64>, countMax: Int) async throws(HTTPProblem)
    -> ([FeedEvent], rest: Range<UInt64>)
  {
    let index = try node.index
    guard index.terms.isOn else { return try await scanned(among: events, index) }
    let clauses = query.filter.clauses.filter { $0.allSatisfy(index.terms.has) }
    let (sequences, rest) = try await index.read(store) {
      var rest = events
      let found = try store.candidates(
        for: clauses, among: &rest, isAscending: query.isAscending, countMax: countMax)
      return (found.sorted(), rest)
    }
    do { return (try await FeedWindow.operations(at: sequences, from: node.accounts), rest) } catch
    {
      throw HTTPProblem(error)
    }
  }

  /// The same from the log alone.
  private func scanned(among events: Range<UInt64>, _ index: BookIndex) async throws(HTTPProblem)
    -> ([FeedEvent], rest: Range<UInt64>)
  {
    let count = 4 * Self.roundCount
    let (part, rest) =
      query.isAscending
      ? (events.prefix(count), events.dropFirst(count))
      : (events.suffix(count), events.dropLast(count))
    var found: [FeedEvent] = []
    do {
      try await index.forEachWindow(
        after: EventSequence(part.lowerBound - 1), through: EventSequence(part.upperBound - 1)
      ) { found += $0.filter { $0.expired == nil } }
    } catch { throw HTTPProblem(error as? ReadProblem ?? .stopping) }
    return (found, rest)
  }

  private func hiddenParts(of event: FeedEvent) -> HiddenParts {
    HiddenParts(of: event.logged.operation, steps: event.steps, from: party.viewer)
  }

  /// Those that the reader may read, and that match by what it sees.
  private func confirmed(_ candidates: [FeedEvent]) async throws(HTTPProblem) -> [FeedEvent] {
    let readable = candidates.filter {
      query.filter.includes($0.logged.stamp.correctedNanoseconds)
        && (party.covers($0.logged.operation) || $0.steps.contains(where: party.covers))
    }
    var passing: [FeedEvent] = []
    for part in FeedEvent.parts(of: readable) {
      var originals = Originals()
      do {
        if query.filter.hasTexts { originals = try await node.accounts.originals(of: part) }
      } catch {
        throw HTTPProblem(error)
      }
      passing += part.filter { query.filter.matches(seen($0), originals) }
    }
    return passing
  }

  private func seen(_ event: FeedEvent) -> SearchedOperation {
    let (hidden, viewer) = (hiddenParts(of: event), party.viewer)
    var seen = SearchedOperation(
      event.logged.operation, isApplied: event.rejection == nil,
      steps: event.steps.filter { !hidden.hides($0) })
    seen.hiddenMembers = hidden.members
    guard party.isLimited else { return seen }
    seen.sight = { accounts, all in
      accounts.contains { viewer.covers($0.name) } && all.contains { party.covers($0.name) }
    }
    return seen
  }
}
