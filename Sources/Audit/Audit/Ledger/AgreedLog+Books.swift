package import LedgerRecords
package import Books
package import Bytes
import HybridTime
import Ledger
import SegmentLog

/// Where a replay for the books has ended.
package struct BooksEnd {
  /// The ledger's digest.
  package let digest: Digest256
  /// The corrected time of the last batch, in nanoseconds since 1970.
  package let time: Int64
  /// The last batch's hybrid time.
  package let hybridTime: Int64
  /// The currencies of the accounts with the name that was asked for.
  package let currencies: [Currency]
}

extension AgreedLog {
  /// Returns the calendar as of batch `limit`, or nil if no event up to there has a value date,
  /// sets a time zone or closes a period. The log is replayed only if it has zones or closings.
  package func calendar(through limit: LogIndex) throws(AuditError) -> BookCalendar? {
    var last = LogIndex.zero
    var isDated = false
    try forEachBatch(through: limit) { header, records in
      var cursor = RecordCursor(records)
      while let record = try? cursor.next(in: records) {
        if record.kind == .zone || record.kind == .closePeriod { last = header.index }
        isDated = isDated || record.hasValueDate(in: records)
      }
      return .proceed
    }
    var calendar = BookCalendar()
    guard last > .zero else { return isDated ? calendar : nil }
    _ = try replay(through: last, listing: .none) { _, records, outcomes, ledger in
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) { calendar.take(event, in: records) }
      return .proceed
    }
    return calendar
  }

  /// Returns the trial balance of the certainly committed log. If `through` is nil, it ends on the
  /// log's last day. Returns nil if the currency does not exist.
  package func trialBalance(
    from: Day, through: Day?, prefix: [UInt8], pattern: AccountPattern?, depth: Int?,
    currency: String?
  ) throws(AuditError) -> TrialBalance? {
    let calendar = try calendar(through: committed) ?? BookCalendar()
    var time: Int64 = 0
    if through == nil {
      try forEachBatch(through: committed) { header, _ in
        time = header.stamp.correctedNanoseconds
        return .proceed
      }
    }
    var balance = TrialBalance(of: from...(through ?? max(calendar.zone.day(at: time), from)))
    var sums: [AccountKey: PeriodSums] = [:]
    let end = try replay(through: committed, listing: .all) { header, records, outcomes, ledger in
      if balance.ledger == nil, header.count > 0 {
        balance.ledger = EventPosition.text(ofMark: EventPosition.mark(of: header.hash))
      }
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        guard event.movesMoney else { continue }
        let day: Day = calendar.day(of: event, in: records)
        for step in ledger.movements(of: event) {
          let units = step.entry.minorUnits
          sums[step.sender, default: PeriodSums()].add(
            received: 0, sent: units, on: day, in: balance.period)
          sums[step.receiver, default: PeriodSums()].add(
            received: units, sent: 0, on: day, in: balance.period)
        }
      }
      return .proceed
    }
    try requireEnd()
    let known: [String] = end.state.currencies.map(\.code)
    if let currency, !known.contains(currency), (try? Currency(iso4217: currency)) == nil {
      return nil
    }
    var rows = RowCollector(depth: depth)
    var totals = RowCollector(depth: 0)
    for (key, sums) in sums.sorted(by: { $0.key < $1.key })
    where key.name.starts(with: prefix) && pattern?.matches(key.name) ?? true
      && currency ?? key.currency.code == key.currency.code
    {
      rows.take(key, sums)
      totals.take(key, sums)
    }
    rows.finish()
    totals.finish()
    balance.rows = rows.rows
    balance.totals = totals.rows
    balance.describe(at: end.state.lastSequence, by: calendar)
    balance.depth = depth
    balance.currency = currency
    let beginning: [UInt8]? = if let pattern { pattern.beginning(within: prefix) } else { prefix }
    balance.prefixes = beginning.map { [String(decoding: $0, as: UTF8.self)] } ?? []
    balance.pattern = pattern?.text
    return balance
  }

  /// Replays the log up to `limit`. `visit` gets the entries in order, each with its batch: all, or
  /// those of the accounts with one name.
  package func forEachEntry(
    through limit: LogIndex, of name: [UInt8]? = nil,
    _ visit: (BookEntry, LogIndex) -> VisitAction
  ) throws(AuditError) -> BooksEnd {
    var time: Int64 = 0
    var hybrid: Int64 = 0
    let model = TimeModel(steps: try eraSteps(through: limit))
    let ledger = try replay(through: limit, listing: .all) { header, records, outcomes, ledger in
      time = header.stamp.correctedNanoseconds
      hybrid = header.stamp.hybrid.wallNanoseconds
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        let entries = ledger.entries(of: event, concerning: name)
        guard !entries.isEmpty else { continue }
        let operation = event.operation(in: records)
        let stamp = event.stamp(in: records)
        for named in entries where name == nil || named.account.name == name {
          let entry = BookEntry(
            named, of: operation, expired: event.expiredHold(in: records),
            stamp: stamp, model.moment(of: stamp, batchStamp: header.stamp))
          if case .stop = visit(entry, header.index) { return .stop }
        }
      }
      return .proceed
    }
    var currencies: [Currency] = []
    if let name { currencies = ledger.state.currencies(of: name) }
    return BooksEnd(
      digest: ledger.state.digest, time: time, hybridTime: hybrid, currencies: currencies)
  }

  /// Gives a statement's entries the references of the holds and payments that they refer to. This
  /// reads the log again.
  package func addOriginalReferences(to statement: inout Statement) throws(AuditError) {
    let named = (statement.entries + statement.uncertain).filter { $0.original != nil }
    var expired: [EventSequence: TransactionID] = [:]
    func name(_ entry: BookEntry) -> StepName? {
      let id = entry.original?.id ?? entry.original?.sequence.flatMap { expired[$0] }
      return id.map { StepName($0, member: entry.original?.member) }
    }
    let originals: Originals = try self.originals(
      through: named.map(\.sequence).max() ?? .zero,
      at: Set(named.compactMap { $0.original?.sequence })
    ) { ids in
      expired = ids
      return named.compactMap(name)
    }
    func completed(_ entry: BookEntry) -> BookEntry {
      var entry = entry
      if let name = name(entry) { entry.takeReference(of: name, from: originals) }
      return entry
    }
    statement.entries = statement.entries.map(completed)
    statement.uncertain = statement.uncertain.map(completed)
  }

  /// Reads the operations at the given events, those whose names `named` returns, and those that
  /// they refer to. All must be logged by `last`. `named` receives the ids found at the events.
  func originals(
    through last: EventSequence, at given: Set<EventSequence> = [],
    named: ([EventSequence: TransactionID]) -> [StepName]
  ) throws(AuditError) -> Originals {
    var originals = Originals()
    var events = given
    var found = [EventSequence: TransactionID]()
    for _ in 0..<Originals.depthMax {
      var ids = originals.missing(for: named(found))
      guard !ids.isEmpty || !events.isEmpty else { break }
      try forEachBatch(through: committed) { header, records in
        var cursor = RecordCursor(records)
        var sequence = header.firstSequence
        while let record = try? cursor.next(in: records) {
          defer { sequence = sequence.next }
          guard let client = try? ClientRecord(record, in: records) else { continue }
          let id = client.id(in: records)
          if events.remove(sequence) != nil {
            found[sequence] = id
            _ = ids.insert(id)
          }
          // Only the first record of an id takes effect.
          if ids.remove(id) != nil { originals.add([client.operation(in: records)]) }
        }
        return ids.isEmpty && events.isEmpty || sequence > last ? .stop : .proceed
      }
    }
    return originals
  }

  /// The last event that is certainly committed.
  package var committedSequence: UInt64 {
    base.place(committed.next).map { $0.firstSequence.rawValue - 1 } ?? lastSequence.rawValue
  }

  /// Returns the hash of a batch, which covers all before it, or nil if the log does not have it.
  package func hash(at index: LogIndex) -> Digest256? { base.place(index)?.hash }
}
