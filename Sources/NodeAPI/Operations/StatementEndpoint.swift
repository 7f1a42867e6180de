import Books
import Bytes
import HybridTime
import Ledger

extension Endpoint {
  /// Most entries that a node reads for one statement.
  fileprivate static let statementCountMax: UInt64 = 100_000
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
      throw .parameter("from", "Give from, and a later to")
    }
    var days: Range<Day>?
    if try request.query.choice("dates", ["time", "value"]) == "value",
      let first = try request.query.day("from"), let end = try request.query.day("to")
    {
      days = first..<end
    }
    let asked = node.wallNanoseconds()
    let key = try await node.account(named: request).key
    var answer = try await node.page { () async throws(HTTPProblem) in
      var found: Statement
      if let days {
        found = try await node.statement(of: key, in: days, countMax: Int(statementCountMax))
      } else {
        found = try await statement(of: key, from..<to, node)
        found.finish(at: asked)
      }
      let statement = found
      let created = node.wallNanoseconds()
      let text = try await node.readFiles(isLong: true) { _ in
        Result { () throws(StatementProblem) in try statement.text(form.format, created: created) }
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

  /// Reads the entries of the period, and those around it whose stamps reach into it.
  private static func statement(
    of key: AccountKey, _ period: Range<Int64>, _ node: NodeResources
  ) async throws(HTTPProblem) -> Statement {
    let (times, end) = try await node.withLedger { ($0.times, $0.lastSequence) }
    let (first, last) = try await node.readFiles(isLong: true) { _ in
      let before = try times?.ranges(at: max(period.lowerBound, .min + 1) - 1) ?? []
      let after = try times?.ranges(at: period.upperBound - 1) ?? []
      let starts = [
        try times?.events(from: period.lowerBound, to: nil)?.lowerBound,
        before.first { $0.is != .certain && $0.is != .undatable }?.events.lowerBound,
      ]
      let ends = [
        try times?.events(from: nil, to: period.upperBound)?.upperBound,
        after.last { $0.is != .after && $0.is != .undatable }?.events.upperBound,
      ]
      let first = starts.compactMap { $0.map { EventSequence($0.rawValue - 1) } }.min() ?? end
      return (first, max(first, ends.compactMap(\.self).max() ?? first))
    }
    let sums = try await node.sums(of: key, after: [first, last])
    var numbers = sums[0].entryCount + 1..<sums[1].entryCount + 1
    guard numbers.count <= statementCountMax else {
      throw .statementTooLong
    }
    var statement = Statement(of: key, period: period, opening: BookSums(sums[0]))
    var holds = OpenHolds()
    while !numbers.isEmpty {
      let found = try await node.withOriginalReferences(node.entries(numbers.prefix(4096), of: key))
      numbers = numbers.dropFirst(found.count)
      for entry in found.map(BookEntry.init) {
        statement.take(entry)
        if !statement.isOver { holds.take(entry) }
      }
    }
    // Back from the period, until the holds that were found explain what is held.
    let held = statement.closing.heldIn + statement.closing.heldOut
    var earlier = (1..<sums[0].entryCount + 1).suffix(Int(statementCountMax))
    while holds.reserved < held, !earlier.isEmpty {
      var (part, found) = (earlier.suffix(512), [BookEntry]())
      earlier = earlier.dropLast(part.count)
      while !part.isEmpty {
        let more = try await node.entries(part, of: key).map(BookEntry.init)
        (part, found) = (part.dropFirst(more.count), found + more)
      }
      for entry in found.reversed() { holds.take(entry) }
    }
    statement.openHolds = holds.all
    return statement
  }
}

extension BookEntry {
  init(_ item: LoggedEntry) {
    self.init(
      item.named, of: item.logged.operation, expired: item.logged.expired,
      corrected: item.logged.stamp.correctedNanoseconds, item.moment)
    originalReference = String(decoding: item.originalReference ?? [], as: UTF8.self)
  }
}

extension HTTPProblem {
  static let statementTooLong = HTTPProblem(
    422, "statement_too_long",
    "The period has more than \(Endpoint.statementCountMax) entries; choose a shorter one, or use "
      + "syncpay-audit statement", field: "to")
}
