import SQLiteIndex
import LedgerRecords
import Books
import Bytes
import Synchronization

/// A request for a page of the trial balance.
struct TrialBalanceQuery: Sendable {
  static let parameters =
    ["from", "through"] + AccountSelection.parameters + ["depth", "currency", "limit", "cursor"]
  static let limitMax = 10_000
  /// The maximum number of events that may have followed the first page when a later one is asked
  /// for.
  private static let undoneCountMax: UInt64 = 1_000_000

  /// The cache key for totals, which contains everything that they depend on.
  struct TotalsKey: Equatable, Sendable {
    let sequence: UInt64
    let period: ClosedRange<Day>
    let currency: Currency?
    let selection: AccountSelection
  }

  private let period: ClosedRange<Day>
  private let selection: AccountSelection
  private let depth: Int?
  private let currency: Currency?
  private let limit: Int
  /// 32 bits of a digest of the filters.
  private let filterDigest: UInt32
  /// The event of the first page, and the last row so far.
  private var cursor: (sequence: EventSequence, last: AccountKey)?

  /// Parses the query. If it specifies no end, the period ends on `today`.
  init(_ request: EndpointRequest, currency: Currency?, today: Day) throws(HTTPProblem) {
    let query = request.query
    let from = try query.day("from") ?? .first
    let through = try query.day("through")
    self.currency = currency
    selection = try AccountSelection(request)
    depth = try query.integer("depth", in: 1...NameText.nameScalarCountMax)
    limit = try query.limit(default: 1000, max: Self.limitMax)
    var filters = TransactionQuery()
    let rest: String =
      "\(depth ?? 0) \(currency?.code ?? "")" + (selection.pattern.map { " \($0.text)" } ?? "")
    filters.account = selection.ranges.flatMap { $0.text.utf8 + [0] } + rest.utf8
    filters.fromNanoseconds = from.start
    filters.toNanoseconds = through?.start
    filterDigest = filters.filterMark
    var end = through ?? max(today, from)
    if let parts = query["cursor"]?.split(separator: UInt8(ascii: "_"), maxSplits: 2).map(
      Array.init)
    {
      guard parts.count == 3, let (sequence, given) = CursorText.position(parts[0]),
        let day = Day(text: parts[1]), let last = CursorText.accountKey(parts[2])
      else { throw .badCursor }
      guard given == filterDigest, day == through ?? day else { throw .otherList }
      cursor = (sequence, last)
      end = day
    }
    guard from <= end else { throw .parameter("from", "from must not be after through") }
    period = from...end
  }

  /// Returns the page, and the cursor of the next one.
  func page(of store: StoreSnapshot, _ index: BookIndex, ledger: String?) async throws(HTTPProblem)
    -> (
      TrialBalance, cursor: String?
    )
  {
    let sequence = cursor?.sequence ?? store.state.sequence
    guard sequence <= store.state.sequence else { throw .badCursor }
    var page = TrialBalance(of: period)
    page.describe(at: sequence, by: store.state.calendar)
    page.ledger = ledger
    page.depth = depth
    page.currency = currency?.code
    page.prefixes = selection.ranges.filter { !$0.isExact }.map(\.text)
    page.names = selection.ranges.filter(\.isExact).map {
      String(decoding: $0.start, as: UTF8.self)
    }
    page.pattern = selection.pattern?.text
    let undone =
      page.closedBy == nil
      ? try await correctionsSinceFirstPage(after: sequence, store.state, index) : [:]
    let key = TotalsKey(
      sequence: page.closedBy?.sequence ?? page.sequence, period: period, currency: currency,
      selection: selection)
    let known = index.totals.withLock { $0.first { $0.key == key }?.rows }
    let (rows, totals) = try await index.read(store) { try read(store, undone, totals: known) }
    if known == nil { index.totals.withLock { $0 = $0.suffix(15) + [(key, totals)] } }
    page.rows = Array(rows.prefix(limit))
    page.totals = totals
    guard rows.count > limit else { return (page, nil) }
    let parts = [
      CursorText.text(sequence, filterDigest), period.upperBound.description,
      CursorText.text(rows[limit - 1].key),
    ]
    return (page, parts.joined(separator: "_"))
  }

  /// Returns the corrections that undo the events which were indexed after the first page was read.
  /// They let any node serve the next page.
  private func correctionsSinceFirstPage(
    after sequence: EventSequence, _ state: StoreState, _ index: BookIndex
  )
    async throws(HTTPProblem) -> [AccountKey: PeriodSums]
  {
    guard state.redated <= sequence,
      state.sequence.rawValue - sequence.rawValue <= Self.undoneCountMax
    else { throw .cursorExpired }
    var undone: [AccountKey: PeriodSums] = [:]
    do {
      try await index.forEachWindow(after: sequence, through: state.sequence) { events in
        for event in events {
          let day = event.day(in: state.calendar)
          for step in event.steps where day <= period.upperBound {
            let units = -step.entry.minorUnits
            undone[step.sender, default: PeriodSums()].add(
              received: 0, sent: units, on: day, in: period)
            undone[step.receiver, default: PeriodSums()].add(
              received: units, sent: 0, on: day, in: period)
          }
        }
      }
    } catch { throw HTTPProblem(error as? ReadProblem ?? .stopping) }
    return undone
  }

  /// Reads more than ``limit`` rows, if that many exist. If `totals` is not known yet, it reads all
  /// accounts to compute them.
  private func read(
    _ store: StoreSnapshot, _ undone: [AccountKey: PeriodSums], totals known: [TrialBalance.Row]?
  )
    throws -> (rows: [TrialBalance.Row], totals: [TrialBalance.Row])
  {
    var rows = RowCollector(depth: depth)
    var totals = RowCollector(depth: 0)
    let first = cursor?.last.name ?? []
    var passedCount: Int {
      cursor.map { last in rows.rows.prefix { $0.key <= last.last }.count } ?? 0
    }
    var isFull = false
    for range in selection.ranges where !isFull || known == nil {
      try store.forEachAccount(of: range, from: known == nil ? [] : first, in: period) {
        key, stored in
        guard currency ?? key.currency == key.currency, selection.pattern?.matches(key.name) ?? true
        else { return true }
        var sums = stored
        if !undone.isEmpty, let change = undone[key] { sums.add(change) }
        if known == nil { totals.take(key, sums) }
        if !isFull, !key.name.lexicographicallyPrecedes(first) {
          rows.take(key, sums)
          isFull = rows.rows.count > limit && rows.rows.count - passedCount > limit
        }
        return !isFull || known == nil
      }
    }
    if !isFull { rows.finish() }
    totals.finish()
    // SQLite would not notice a lost row.
    guard
      !selection.isEverything
        || totals.rows.allSatisfy({ $0.sums.opening == 0 && $0.sums.closing == 0 })
    else {
      throw StoreDamage()
    }
    return (Array(rows.rows.dropFirst(passedCount)), known ?? totals.rows)
  }
}

extension HTTPProblem {
  static let cursorExpired = HTTPProblem(
    409, "cursor_expired",
    "Too much has changed since the first page; start again without a cursor",
    field: "cursor")
}
