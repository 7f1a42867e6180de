import Ledger
import SQLiteIndex
import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText

extension Endpoint {
  static let search = [
    Endpoint(
      "GET", "/v1/operations", for: [.readEvents], "lists operations, or searches them",
      parameters: SearchQuery.parameters + [ReadConsistency.parameter]
    ) { request, node async throws(HTTPProblem) in
      let currency = request.query["currency"] == nil ? nil : try await node.currency(request.query)
      let query = try SearchQuery(request, currency: currency, terms: node.index.terms)
      try await node.confirm(request.query)
      return try await node.indexedPage(of: .search) { store async throws(HTTPProblem) in
        try await OperationSearch(
          query: query, party: request.party, node: node, store: store
        ).page()
      }
    }
  ]
}

/// Makes one page of a search. The index gives candidates; their records and the reader's
/// permissions decide.
private struct OperationSearch: Sendable {
  /// A page ends early after this many candidates, or after this much time.
  private static let candidateCountMax = 4096
  private static let patience = Duration.seconds(1)
  /// A page also ends early after this many legs and steps.
  private static let stepCountMax = 8192
  /// A page also ends when its annotations have this many bytes.
  private static let annotationByteCountMax: Int = 512 << 10
  /// The number of candidates that are read at once.
  private static let roundCount = 128

  let query: SearchQuery
  let party: RequestParty
  let node: NodeResources
  let store: StoreSnapshot

  func page() async throws(HTTPProblem) -> PageText {
    let (all, after) = try await hits()
    let annotations: [StoredAnnotations] = try await annotations(of: all.map(\.sequence))
    let found: [DecidedOperation] = Array(all.prefix(annotations.count))
    let next: EventSequence? = found.count < all.count ? found.last?.sequence : after
    let whole = found.isEmpty ? [] : try await node.withResults(found, for: .longRead)
    let hidden = found.map { HiddenParts(of: $0, from: party.viewer) }
    let write = try await node.lookedUp(whole, annotations: annotations, hiding: hidden, for: party)
    return {
      JSONWriter.object(capacity: 64 + 1536 * found.count) { json in
        json.member("operations", list: found.indices) { write($1, &$0) }
        json.key("next_cursor")
        json.optional(next) { $0.string(CursorText.text($1, query.mark)) }
      }
    }
  }

  /// Reads the annotations of as many of the first events as fit on a page.
  private func annotations(of events: [EventSequence]) async throws(HTTPProblem)
    -> [StoredAnnotations]
  {
    guard !events.isEmpty else { return [] }
    return try await node.index.read(store) {
      var found: [StoredAnnotations] = []
      var byteCount: Int = 0
      for event in events where byteCount < Self.annotationByteCountMax {
        let one: StoredAnnotations = try store.annotations(of: event)
        found.append(one)
        byteCount += one.byteCount + 8 * one.pairs.count
      }
      return found
    }
  }

  /// A full page has a cursor only if a further hit follows. Otherwise the cursor would show that
  /// an operation which the reader may not see has a text.
  private func hits() async throws(HTTPProblem) -> ([DecidedOperation], next: EventSequence?) {
    var rest = try await events()
    var found = [DecidedOperation]()
    var candidateCount = 0
    var stepCount = 0
    let deadline = ContinuousClock.now + Self.patience
    var readCount: Int = 0
    while !rest.isEmpty {
      let count = min(readCount + query.limit + 1 - found.count, Self.roundCount)
      let (read, left) = try await self.candidates(among: rest, countMax: count)
      readCount += read.count
      // The index does not tell deep prefixes apart, and a scan finds everybody's operations.
      let candidates: [DecidedOperation] = read.filter(party.covers)
      let passing = try await visibleMatches(candidates)
      for event in query.isAscending ? passing : passing.reversed() {
        guard found.count < query.limit, stepCount < Self.stepCountMax else {
          return (found, found.last?.sequence)
        }
        found.append(event)
        stepCount += max(event.steps.count, event.operation.members.count)
      }
      (rest, candidateCount) = (left, candidateCount + candidates.count)
      if !rest.isEmpty, candidateCount >= Self.candidateCountMax || .now > deadline {
        return (found, EventSequence(query.isAscending ? rest.lowerBound - 1 : rest.upperBound))
      }
    }
    return (found, nil)
  }

  /// Returns the range of events that remains after applying the cursor and the time filters.
  private func events() async throws(HTTPProblem) -> Range<UInt64> {
    var events = 1..<store.state.sequence.rawValue + 1
    if let cursor = query.cursor?.rawValue {
      events = events.clamped(to: query.isAscending ? cursor + 1..<UInt64.max : 0..<cursor)
    }
    guard query.filter.from != nil || query.filter.to != nil else { return events }
    let times = try await node.withLedger { $0.times }
    let period = try await node.readFiles(for: .longRead) { _ in
      try times?.events(from: query.filter.from, to: query.filter.to)
    }
    return period.map { events.clamped(to: $0.lowerBound.rawValue..<$0.upperBound.rawValue + 1) }
      ?? 0..<0
  }

  /// Returns the next operations that may match, in ascending order, and the events that remain.
  private func candidates(among events: Range<UInt64>, countMax: Int) async throws(HTTPProblem)
    -> ([DecidedOperation], rest: Range<UInt64>)
  {
    let index = try node.index
    guard index.terms.isOn else { return try await scanForCandidates(among: events, index) }
    let clauses = (query.filter.clauses + narrowing).filter { $0.allSatisfy(index.terms.has) }
    let (sequences, rest) = try await index.read(store) {
      var rest = events
      let found = try store.candidates(
        for: clauses, among: &rest, isAscending: query.isAscending, countMax: countMax)
      return (found.sorted(), rest)
    }
    do {
      return (
        try await FeedWindow.operations(at: sequences, from: node.accounts, for: .longRead), rest
      )
    } catch {
      throw HTTPProblem(error)
    }
  }

  /// A clause that limits every search to the reader's own accounts and its own rejections. Without
  /// it, other tenants' operations would be candidates, and a page that ends early would show that.
  private var narrowing: [[SearchTerm]] {
    guard party.isLimited, let principal = party.principal else { return [] }
    let accounts: [SearchTerm] = party.ranges().map {
      SearchTerm($0.isExact ? .account : .prefix, $0.start)
    }
    return [accounts + [SearchTerm(.principal, principal.utf8)]]
  }

  /// Finds the next candidates by scanning the log, without the index.
  private func scanForCandidates(among events: Range<UInt64>, _ index: BookIndex)
    async throws(HTTPProblem)
    -> ([DecidedOperation], rest: Range<UInt64>)
  {
    let count = 4 * Self.roundCount
    let (part, rest) =
      query.isAscending
      ? (events.prefix(count), events.dropFirst(count))
      : (events.suffix(count), events.dropLast(count))
    var found: [DecidedOperation] = []
    do {
      try await index.forEachWindow(
        after: EventSequence(part.lowerBound - 1), through: EventSequence(part.upperBound - 1)
      ) { found += $0.filter { $0.expired == nil } }
    } catch { throw HTTPProblem(error as? ReadProblem ?? .stopping) }
    return (found, rest)
  }

  /// Returns the candidates whose visible parts match the query.
  private func visibleMatches(_ candidates: [DecidedOperation]) async throws(HTTPProblem)
    -> [DecidedOperation]
  {
    let readable = candidates.filter { query.filter.includes($0.time) }
    var filters: [OperationFilter] = readable.map { _ in query.filter }
    if case let pairs = query.filter.pairs, !pairs.isEmpty, !readable.isEmpty {
      filters = try await node.index.read(store) {
        try readable.map {
          query.filter.without(try store.annotatedPairs(of: $0.sequence, among: pairs))
        }
      }
    }
    var passing: [DecidedOperation] = []
    for part in readable.parts {
      var originals = Originals()
      do {
        if query.filter.hasTexts { originals = try await node.accounts.originals(of: part) }
      } catch {
        throw HTTPProblem(error)
      }
      passing += part.indices.filter { matches(part[$0], filters[$0], originals) }.map { part[$0] }
    }
    return passing
  }

  private func matches(
    _ candidate: DecidedOperation, _ filter: OperationFilter, _ originals: Originals
  ) -> Bool {
    guard party.isLimited else { return filter.matches(candidate, originals) }
    let viewer: RequestParty = party.viewer
    var seen = candidate
    var sight = OperationSight()
    seen.entries.removeAll { !viewer.covers($0) }
    seen.attempts.removeAll { !viewer.covers($0.sender.name) && !viewer.covers($0.receiver.name) }
    sight.hiddenMembers = HiddenParts(of: candidate, from: viewer).members
    sight.originals = { accounts, all in
      accounts.contains { viewer.covers($0.name) } && all.contains { party.covers($0.name) }
    }
    return filter.matches(seen, originals, seenWith: sight)
  }
}
