import SQLiteIndex
import Ledger
import LedgerRecords
import Books
import Bytes
import HybridTime

extension Endpoint {
  /// The maximum number of entries in a node's statement.
  static let statementCountMax: Int = 100_000
  /// The number of entries whose whole operations are in memory at a time.
  static let statementPartCount: Int = 1024
  /// The media types of the forms of a statement.
  static let statementTypes: [(format: Statement.Format, type: String)] = [
    (.json, "application/json"), (.table, "text/plain"), (.csv, "text/csv"), (.html, "text/html"),
    (.camt053, "application/xml"),
  ]

  @Sendable static func statement(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let name = try request.query.choice("format", statementTypes.map(\.format.rawValue))
    let form = statementTypes.first { $0.format.rawValue == name } ?? statementTypes[0]
    guard let from = try request.query.time("from"), let to = try request.query.time("to"),
      from < to
    else {
      throw .parameter("from", "Specify the parameters from and to, with to later than from")
    }
    let days: Range<Day>? = try days(in: request.query)
    let key = try await node.account(named: request).key
    let (count, read) = try await plan(of: key, from..<to, days, node)
    var answer = try await node.page(entryCount: min(count, statementCountMax)) {
      () async throws(HTTPProblem) in
      var statement: Statement = try await read()
      let created = node.wallNanoseconds()
      if node.identity.isSandbox { statement.sandboxTime = created }
      let text = try await node.readFiles(for: .document) { [statement] _ in
        Result { () throws(StatementError) in try statement.text(form.format, created: created) }
      }
      switch text {
      case .success(let bytes): return { bytes }
      case .failure(let problem):
        throw HTTPProblem(422, "statement_unfit", problem.sentence, field: "format")
      }
    }
    if form.format != .json { answer.contentType = form.type + "; charset=utf-8" }
    return answer
  }

  /// Returns the days of a statement by dates, or nil for one by timestamps.
  private static func days(in query: QueryText) throws(HTTPProblem) -> Range<Day>? {
    let ends: [String?] = ["from", "to"].map { query[$0].flatMap(Day.usualText) }
    let dates: String? = try query.choice("dates", ["time", "value"])
    guard dates ?? (ends.contains(nil) ? "time" : "value") == "value" else { return nil }
    let days: [Day?] = ends.map { $0.flatMap { Day(text: $0.utf8) } }
    guard let first = days[0], let end = days[1], first < end else {
      throw .parameter(
        days[0] == nil ? "from" : "to",
        "A statement by dates needs days such as 2026-11-30, from \(Day.first) to \(Day.last)")
    }
    return first..<end
  }

  /// Finds how many entries a statement must read, so that their memory can be reserved first.
  private static func plan(
    of key: AccountKey, _ period: Range<Int64>, _ days: Range<Day>?, _ node: NodeResources
  ) async throws(HTTPProblem) -> (count: Int, read: () async throws(HTTPProblem) -> Statement) {
    if let days {
      let dated: DatedEntries = try await node.withIndex { store async throws(HTTPProblem) in
        try await DatedEntries(of: key, in: days, countMax: statementCountMax, store, node)
      }
      guard !dated.isCut else { throw .statementTooLong }
      return (dated.count, { () async throws(HTTPProblem) in try await dated.statement(node) })
    }
    // The time is read before the entries, so that they include everything that was logged by then.
    let logTime: Int64 = await Self.logTime(past: period.upperBound, node)
    let model: TimeModel = try await node.modelOfSteps()
    let (numbers, opening, last) = try await node.budget.run(in: .page) {
      () async throws(HTTPProblem) in
      try await Self.numbers(of: key, near: period, by: model, node)
    }
    let isBackdated: Bool = await hasEntry(
      of: key, after: last, datedBefore: period.upperBound, node)
    func read() async throws(HTTPProblem) -> Statement {
      var statement = Statement(of: key, period: period, opening: opening)
      statement.hasBackdated = isBackdated
      try await fill(&statement, with: numbers, by: model, node)
      statement.finish(at: logTime)
      return statement
    }
    return (numbers.count, read)
  }

  /// Returns whether an entry after an event is backdated to a day that begins before a time. The
  /// figures do not depend on that, so the statement does not fail while the index is being built.
  private static func hasEntry(
    of key: AccountKey, after event: EventSequence?, datedBefore time: Int64, _ node: NodeResources
  ) async -> Bool {
    guard let event, time > 0 else { return false }
    let days: Range<Day> = Day.first..<Day(at: time - 1) + 1
    let found: [EventSequence]? = try? await node.withIndex { store async throws(HTTPProblem) in
      try await node.index.read(store) {
        try store.displaced(of: key, in: days, after: event, countMax: 1)
      }
    }
    return found?.isEmpty == false
  }

  /// Returns the log's time. If only an idle log has not passed the cut-off yet, this moves it
  /// there.
  private static func logTime(past boundary: Int64, _ node: NodeResources) async -> Int64 {
    var time: Int64 { node.status.status().ledgerTime.wallNanoseconds }
    guard Statement.isPast(boundary, atLogTime: node.wallNanoseconds()) else { return time }
    for _ in 0..<20 where !Statement.isPast(boundary, atLogTime: time) {
      node.status.advanceLogTime()
      try? await Task.sleep(for: .milliseconds(50))
    }
    return time
  }

  /// Returns the entries of the period, and those around it whose timestamps reach into it. `last`
  /// is the last event that may have one of them, or nil if the log ends there.
  private static func numbers(
    of key: AccountKey, near period: Range<Int64>, by model: TimeModel, _ node: NodeResources
  ) async throws(HTTPProblem) -> (Range<UInt64>, before: AccountSums, last: EventSequence?) {
    let (times, end) = try await node.withLedger { ($0.times, $0.lastSequence) }
    let (first, last) = try await node.readFiles(for: .longRead) { _ in
      let before = try times?.ranges(at: max(period.lowerBound, .min + 1) - 1, by: model) ?? []
      let after = try times?.ranges(at: period.upperBound - 1, by: model) ?? []
      let starts = [
        try times?.events(from: period.lowerBound, to: nil)?.lowerBound,
        before.first { $0.is != .certain && $0.is != .undatable }?.events.lowerBound,
      ]
      let discredited: [EventSequence?] = try model.steps.map { step in
        guard let claimed = step.claimedTimes(during: period) else { return nil }
        return try times?.events(from: nil, to: claimed.upperBound).map {
          min($0.upperBound, step.events.upperBound)
        }
      }
      let ends =
        discredited + [
          try times?.events(from: nil, to: period.upperBound)?.upperBound,
          after.last { $0.is != .after && $0.is != .undatable }?.events.upperBound,
          model.steps.last { $0.stamp.correctedNanoseconds < period.upperBound }?.events.upperBound,
        ]
      let first = starts.compactMap { $0.map { EventSequence($0.rawValue - 1) } }.min() ?? end
      return (first, max(first, ends.compactMap(\.self).max() ?? first))
    }
    let sums = try await node.sums(of: key, after: [first, last])
    // Earlier timestamps belong to the period if they were logged late. This is a binary search for
    // the first such entry, which begins with the last one because there is rarely any.
    var low = UInt64(0)
    var high = sums[0].entryCount
    var probe = sums[0].entryCount
    while low < high {
      let item: BookEntry = try await node.entries([probe], of: key)[0]
      if Statement.isPast(period.lowerBound, atLogTime: item.timing?.moment.logTime ?? .min) {
        high = probe - 1
      } else {
        low = probe
      }
      probe = (low + high + 1) / 2
    }
    var before: AccountSums = sums[0]
    if high < before.entryCount {
      before = high == 0 ? AccountSums() : try await node.entries([high], of: key)[0].sums
    }
    return (before.entryCount + 1..<sums[1].entryCount + 1, before, last < end ? last : nil)
  }

  private static func fill(
    _ statement: inout Statement, with all: Range<UInt64>, by model: TimeModel,
    _ node: NodeResources
  ) async throws(HTTPProblem) {
    let key: AccountKey = statement.account
    var numbers = all
    var holds = OpenHolds()
    while !numbers.isEmpty {
      let found = try await node.withOriginalReferences(
        node.entries(numbers.prefix(statementPartCount), of: key))
      numbers = numbers.dropFirst(found.count)
      for entry in found.map({ $0.timed(by: model).inStatement }) {
        statement.take(entry)
        if !statement.isOver { holds.take(entry) }
      }
      guard max(statement.entries.count, statement.uncertain.count) <= statementCountMax else {
        throw .statementTooLong
      }
    }
    // This walks backward from the period until the holds that it has found add up to the held
    // amount.
    let held = statement.closing.heldIn + statement.closing.heldOut
    var earlier = (1..<all.lowerBound).suffix(statementCountMax)
    while holds.reserved < held, !earlier.isEmpty {
      var part = earlier.suffix(512)
      var found = [BookEntry]()
      earlier = earlier.dropLast(part.count)
      while !part.isEmpty {
        let more = try await node.entries(part, of: key).map { $0.timed(by: model).inStatement }
        (part, found) = (part.dropFirst(more.count), found + more)
      }
      for entry in found.reversed() { holds.take(entry) }
    }
    statement.openHolds = holds.all
  }
}

extension HTTPProblem {
  static let statementTooLong = HTTPProblem(
    422, "statement_too_long",
    "The period has more than \(Endpoint.statementCountMax) entries; choose a shorter one, or use "
      + "syncpay-audit statement", field: "to")
}
