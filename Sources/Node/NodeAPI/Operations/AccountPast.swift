import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText
import Ledger

/// Filters, order and page of an account's entries.
struct EntriesQuery: Sendable {
  static let parameters = ["currency", "from", "to", "reference", "order", "limit", "cursor"]
  /// Most entries that one request reads. With a filter its page may be short, and its cursor goes
  /// on with the search.
  static let readCountMax = 2000

  let limit: Int
  /// Only entries with a corrected time from `from` on and before `to`, nanoseconds since 1970.
  let from, to: Int64?
  /// Only entries of payments with this reference.
  let reference: [UInt8]?
  let isNewestFirst: Bool
  /// The number of the last entry that an earlier page has passed.
  private(set) var cursor: UInt64?
  /// 32 bits of a digest of the account, the filters and the order.
  let mark: UInt32

  init(_ text: QueryText, of key: AccountKey) throws(HTTPProblem) {
    limit = try text.limit(default: 100, max: 1000)
    (from, to) = (try text.time("from"), try text.time("to"))
    reference = text["reference"].map { (try? NameText.reference($0)) ?? $0 }
    isNewestFirst = try text.choice("order", ["asc", "desc"]) == "desc"
    var filters = TransactionQuery()
    filters.account = key.name + key.currency.code.utf8 + (reference.map { [0] + $0 } ?? [])
    (filters.fromNanoseconds, filters.toNanoseconds) = (from, to)
    filters.newestFirst = isNewestFirst
    mark = filters.filterMark
    guard let bytes = text["cursor"] else { return }
    guard let (position, given) = CursorText.position(bytes) else { throw .badCursor }
    guard given == mark else { throw .otherList }
    cursor = position.rawValue
  }

  var isFiltered: Bool { from != nil || to != nil || reference != nil }

  func passes(_ entry: BookEntry) -> Bool {
    let time = entry.time.corrected
    return time >= from ?? .min && time < to ?? .max
      && (reference == nil || entry.reference == reference)
  }
}

extension Endpoint {
  @Sendable static func entries(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let (key, state) = try await node.account(named: request)
    let query = try EntriesQuery(request.query, of: key)
    return try await node.page { () async throws(HTTPProblem) in
      var rest = try await node.numbers(for: query, of: key, count: state.sums.entryCount)
      var (page, readCount) = ([BookEntry](), 0)
      while !rest.isEmpty, page.count < query.limit, readCount < EntriesQuery.readCountMax {
        let count = max(query.limit - page.count, query.isFiltered ? 100 : 1)
        let numbers = query.isNewestFirst ? rest.suffix(count) : rest.prefix(count)
        let found = try await node.entries(numbers, of: key)
        for next in query.isNewestFirst ? found.reversed() : found where page.count < query.limit {
          if query.passes(next) { page.append(next) }
          rest = query.isNewestFirst ? rest.dropLast() : rest.dropFirst()
        }
        readCount += found.count
      }
      let passed = query.isNewestFirst ? rest.upperBound : rest.lowerBound - 1
      let cursor = rest.isEmpty ? nil : CursorText.text(EventSequence(passed), query.mark)
      page = try await node.withOriginalReferences(page)
      return { [page] in
        var json = JSONWriter(capacity: 384 * page.count)
        json.beginObject()
        json.entries(page)
        json.key("next_cursor")
        json.optional(cursor) { $0.string($1) }
        json.endObject()
        return json.bytes
      }
    }
  }
}

extension JSONWriter {
  fileprivate mutating func entries(_ list: [BookEntry]) {
    member("entries", list: list) { $0.write($1, as: .listed) }
  }
}

/// An account's balance at a time, by the rules of the audit's `ledger --at`.
private struct BalanceAtTime: Sendable {
  /// Most entries that are listed.
  static let listedCountMax = 1000
  /// Most entries whose times one request compares, and most ranges of events that it adds up.
  static let comparedCountMax = 100_000
  /// Most further entries that are read to net the operations of ranges that are wholly uncertain.
  /// Beyond that each entry counts by itself, which gives a wider range.
  static let nettedCountMax = 4096

  /// The sum of the entries that were certainly made.
  var certain: Int128 = 0
  /// The debits and the credits that may have been made before or after the time.
  var astride = Turnover()
  /// Those whose time no stamp proves.
  var undatable = Turnover()
  var listed: [BookEntry] = []
  /// The operation of the last entry, and its net change so far.
  private var last = (sequence: EventSequence.zero, change: Int128(0))

  struct Turnover {
    var sent: Int128 = 0
    var received: Int128 = 0
    var count: UInt64 = 0

    mutating func add(_ other: Turnover) {
      (sent, received, count) = (sent + other.sent, received + other.received, count + other.count)
    }
  }

  /// Adds the next entry. An operation is atomic, so only the net change of its entries can count.
  mutating func add(_ entry: BookEntry, _ certainty: MomentCertainty) {
    let before = last.sequence == entry.sequence ? last.change : 0
    let after = before + entry.change
    last = (entry.sequence, after)
    let (sent, received) = (max(-after, 0) - max(-before, 0), max(after, 0) - max(before, 0))
    add(Turnover(sent: sent, received: received, count: 1), certainty)
  }

  mutating func add(_ change: Turnover, _ certainty: MomentCertainty) {
    switch certainty {
    case .certain: certain += change.received - change.sent
    case .astride: astride.add(change)
    case .undatable: undatable.add(change)
    case .after: break
    }
  }

  func write(_ key: AccountKey, at time: Int64, to json: inout JSONWriter) {
    let (least, greatest) = (certain - astride.sent, certain + astride.received)
    json.beginObject()
    json.members(of: key)
    json.member("at", TimeText.exact(time))
    json.member("balance_least", least, key.currency)
    json.member("balance_greatest", greatest, key.currency)
    json.member("astride_count", astride.count)
    json.entries(listed)
    json.member("undatable_count", undatable.count)
    json.member("balance_least_with_undatable", least - undatable.sent, key.currency)
    json.member("balance_greatest_with_undatable", greatest + undatable.received, key.currency)
    json.endObject()
  }
}

extension NodeResources {
  /// The sums of an account after each of these events, which ascend.
  func sums(
    of key: AccountKey, after sequences: [EventSequence]
  ) async throws(HTTPProblem) -> [AccountSums] {
    let made: AccountHistory? = try await withLedger {
      $0.history(of: key, at: sequences.map { .sequence($0) })
    }
    return try await readFiles(for: .longRead) { _ in
      guard var history = made else { throw DerivedFileProblem.damaged }
      return try sequences.reversed().map { try history.sums(after: $0) }.reversed()
    }
  }

  func entries(
    _ numbers: some RandomAccessCollection<UInt64> & Sendable, of key: AccountKey
  ) async throws(HTTPProblem) -> [BookEntry] {
    let made: AccountHistory? = try await withLedger {
      $0.history(of: key, at: numbers.map { .number($0) })
    }
    let all: [UInt64] = Array(numbers)
    // Each entry of a quiet account costs a block of the log, so two threads share a page.
    let half: Int = (8...Self.shortLookupCountMax).contains(all.count) ? all.count / 2 : 0
    async let first = records(all[..<half], in: made)
    let second = await records(all[half...], in: made)
    let found: [EntryRecord] = try await first.get() + second.get()
    var stepped: [NamedEntry?] = found.map { _ in nil }
    if found.contains(where: { $0.entry.step != nil }) {
      stepped = try await withLedger(isLong: found.count > Self.shortLookupCountMax) { ledger in
        found.map { ledger.named($0.entry) }
      }
    }
    return zip(found, stepped).map { found, stepped in
      let (logged, moment) = found.record
      let accounts = logged.operation.content.accounts
      let named =
        stepped
        ?? NamedEntry(found.entry, sender: accounts.first ?? key, receiver: accounts.last ?? key)
      var entry = BookEntry(
        named, of: logged.operation, expired: logged.expired, stamp: logged.stamp, moment)
      entry.operation = logged.operation
      return entry
    }
  }

  private typealias EntryRecord = (
    entry: Entry, record: (logged: DecidedOperation, moment: PaymentMoment)
  )

  private func records(_ numbers: ArraySlice<UInt64>, in made: AccountHistory?) async -> Result<
    [EntryRecord], HTTPProblem
  > {
    guard !numbers.isEmpty else { return .success([]) }
    do {
      let found: [EntryRecord] = try await readFiles(for: .longRead) { reader in
        var history: AccountHistory? = made
        return try numbers.reversed().map { number in
          guard let entry = try history?.lastEntry(by: .number(number)), entry.number == number
          else { throw DerivedFileProblem.damaged }
          return (entry, try reader.timedOperation(at: entry.sequence))
        }
      }
      return .success(found.reversed())
    } catch { return .failure(error) }
  }

  /// The numbers of the entries that may be on a page, among the first `count`.
  fileprivate func numbers(
    for query: EntriesQuery, of key: AccountKey, count: UInt64
  ) async throws(HTTPProblem) -> Range<UInt64> {
    var numbers = 1..<count + 1
    if let cursor = query.cursor.map({ min($0, count + 1) }) {
      numbers = numbers.clamped(to: query.isNewestFirst ? 0..<cursor : cursor + 1..<UInt64.max)
    }
    guard query.from != nil || query.to != nil else { return numbers }
    let times = try await withLedger { $0.times }
    let events = try await readFiles(for: .longRead) { _ in
      try times?.events(from: query.from, to: query.to)
    }
    guard let events else { return 1..<1 }
    let before = EventSequence(events.lowerBound.rawValue - 1)
    let ends = try await sums(of: key, after: [before, events.upperBound])
    return numbers.clamped(to: ends[0].entryCount + 1..<ends[1].entryCount + 1)
  }

  /// The answer to `at_sequence`.
  func sums(of key: AccountKey, after sequence: EventSequence) async throws(HTTPProblem)
    -> HTTPAnswer
  {
    let last = try await withLedger { $0.lastSequence }
    guard sequence <= last else {
      throw .parameter(
        "at_sequence", "at_sequence must be at most \(last.rawValue), the last event")
    }
    return try await page { () async throws(HTTPProblem) in
      let sums = try await sums(of: key, after: [sequence])[0]
      return {
        JSONWriter.object(capacity: 256) { json in
          json.members(of: key)
          json.member("at_sequence", sequence.rawValue)
          json.members(of: sums, key.currency)
          json.member("entry_count", sums.entryCount)
        }
      }
    }
  }

  /// The answer to `at`.
  func balance(of key: AccountKey, at time: Int64) async throws(HTTPProblem) -> HTTPAnswer {
    try await page { () async throws(HTTPProblem) in
      let balance = try await range(of: key, at: time)
      return {
        var json = JSONWriter(capacity: 512)
        balance.write(key, at: time, to: &json)
        return json.bytes
      }
    }
  }

  private func range(of key: AccountKey, at time: Int64) async throws(HTTPProblem) -> BalanceAtTime
  {
    let times = try await withLedger { $0.times }
    let ranges = try await readFiles(for: .longRead) { _ in try times?.ranges(at: time) ?? [] }
    var comparedCount = ranges.count
    guard comparedCount <= BalanceAtTime.comparedCountMax else { throw .tooUncertain }
    let ends = [AccountSums()] + (try await sums(of: key, after: ranges.map(\.events.upperBound)))
    var (balance, nettedCount) = (BalanceAtTime(), 0)
    for (range, (before, after)) in zip(ranges, zip(ends, ends.dropFirst())) {
      var numbers = before.entryCount + 1..<after.entryCount + 1
      let isUncertain = range.is == .astride || range.is == .undatable
      if isUncertain, nettedCount + numbers.count <= BalanceAtTime.nettedCountMax {
        nettedCount += numbers.count
      } else if let certainty = range.is {
        let change = BalanceAtTime.Turnover(
          sent: after.sent - before.sent, received: after.received - before.received,
          count: UInt64(numbers.count))
        balance.add(change, certainty)
        continue
      }
      if range.is == nil { comparedCount += numbers.count }
      guard comparedCount <= BalanceAtTime.comparedCountMax else { throw .tooUncertain }
      while !numbers.isEmpty {
        let found = try await entries(numbers.prefix(Endpoint.statementPartCount), of: key)
        numbers = numbers.dropFirst(found.count)
        for item in found {
          let certainty = item.timing?.moment.certainty(at: time) ?? .undatable
          balance.add(item, certainty)
          if certainty == .astride, balance.listed.count < BalanceAtTime.listedCountMax {
            balance.listed.append(item)
          }
        }
      }
    }
    balance.listed = try await withOriginalReferences(balance.listed)
    return balance
  }
}

extension HTTPProblem {
  fileprivate static let tooUncertain = HTTPProblem(
    422, "time_too_uncertain",
    "More than \(BalanceAtTime.comparedCountMax) entries may lie on either side of that time; use "
      + "at_sequence, or syncpay-audit ledger", field: "at")
}
