package import LedgerRecords
package import Books
package import Bytes
import SQLite
package import TermIndex

/// The store as of one commit. The writer continues meanwhile.
///
/// `@unchecked Sendable`: its owner makes one call at a time, and waits for its end.
package final class StoreSnapshot: @unchecked Sendable {
  let database: Database
  package var state: StoreState
  /// For a search, the terms of all events up to that of ``state``.
  package var runs: TermIndex?

  package init(_ path: String) throws {
    database = try StoreFormat.open(path, mayCreate: false)
    try database.run("BEGIN")
    state = try StoreState(in: database)
  }

  /// Makes the running call fail. Any thread may call it.
  package func interrupt() { database.interrupt() }

  /// Returns the sums of one account.
  package func sums(of account: AccountKey, in period: ClosedRange<Day>) throws -> PeriodSums {
    var sums = PeriodSums()
    try database.run(
      "SELECT block, bytes FROM sums WHERE (name, decimals, code) = (?, ?, ?) AND block <= ?",
      StoreFormat.key(account) + [.integer(period.upperBound.number >> StoreFormat.blockShift)]
    ) { row in
      try StoreFormat.days(of: row.blob(1), block: row.integer(0)) {
        sums.add(received: $1, sent: $2, on: $0, in: period)
      }
      return true
    }
    return sums
  }

  /// Calls `take` with the accounts that have a prefix, in the order of their names from `first`
  /// on, until it returns false.
  package func forEachAccount(
    of names: NameRange, from first: [UInt8], in period: ClosedRange<Day>,
    _ take: (AccountKey, PeriodSums) -> Bool
  ) throws {
    var present: (key: AccountKey, sums: PeriodSums)?
    let range: [Database.Value] = [
      .blob(names.start.lexicographicallyPrecedes(first) ? first : names.start), .blob(names.end),
    ]
    try database.run(
      """
      SELECT name, decimals, code, block, bytes FROM sums
      WHERE name >= ? AND name < ? AND block <= ?
      ORDER BY name, code, decimals, block
      """, range + [.integer(period.upperBound.number >> StoreFormat.blockShift)]
    ) { row in
      let key = try StoreFormat.key(in: row)
      if let done = present, done.key != key {
        present = nil
        guard take(done.key, done.sums) else { return false }
      }
      var sums = present?.sums ?? PeriodSums()
      try StoreFormat.days(of: row.blob(4), block: row.integer(3)) {
        sums.add(received: $1, sent: $2, on: $0, in: period)
      }
      present = (key, sums)
      return true
    }
    if let present { _ = take(present.key, present.sums) }
  }

  /// Includes all events of an account that belong to these days, and whose times are not among
  /// their ``usualTimes(of:)``: the first `countMax` after an event, in ascending order.
  package func displaced(
    of account: AccountKey, in days: Range<Day>, after: EventSequence, countMax: Int
  ) throws -> [EventSequence] {
    var events = [UInt64]()
    var bound = UInt64.max
    func keepFirst() {
      events = Array(Set(events).sorted().prefix(countMax))
      if events.count == countMax { bound = events.last ?? 0 }
    }
    try database.run(
      "SELECT bytes FROM displaced WHERE (name, decimals, code) = (?, ?, ?)"
        + " AND day >= ? AND day < ?",
      StoreFormat.key(account) + [days.lowerBound, days.upperBound].map { .integer($0.number) }
    ) { row in
      let values = row.blob(0)
      var reader = ByteReader(values.span.bytes)
      var event = UInt64(0)
      while !reader.isAtEnd, event < bound {
        event &+= try reader.varint(in: values.span.bytes)
        if event > after.rawValue, event < bound { events.append(event) }
      }
      if events.count > 2 * countMax { keepFirst() }
      return true
    }
    keepFirst()
    return events.map { EventSequence($0) }
  }
}
