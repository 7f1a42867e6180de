package import LedgerRecords
package import Bytes
package import Books
import SQLite
import TermIndex

/// The reads of a search. They give candidates, which the caller must check.
extension StoreSnapshot {
  /// Returns the next operations among `events` that have one term of each clause, and removes the
  /// searched part from `events`. It may find none although further events remain.
  ///
  /// Precondition: `events` is not empty, and the store has the terms.
  package func candidates(
    for clauses: [[SearchTerm]], among events: inout Range<UInt64>, isAscending: Bool, countMax: Int
  ) throws -> [EventSequence] {
    assert(!events.isEmpty, "there is nothing to search")
    guard let runs else { preconditionFailure("the snapshot is for a search") }
    let usable: [[SearchTerm]] =
      clauses.isEmpty ? [SearchTerm.typeNames.map { SearchTerm(.type, $0.utf8) }] : clauses
    var rest: Range<UInt64> = events
    var found: [UInt64] = try runs.find(
      usable.map { $0.map(\.indexed.hash) }, among: &rest, isAscending: isAscending,
      countMax: countMax)
    let span: Range<UInt64> =
      isAscending ? events.lowerBound..<rest.lowerBound : rest.upperBound..<events.upperBound
    for pair in clauses.joined() where pair.kind == .metadata {
      found += try annotated(with: pair, among: span, isAscending: isAscending, countMax: countMax)
    }
    found = Array(Set(found).sorted { isAscending ? $0 < $1 : $0 > $1 }.prefix(countMax))
    guard found.allSatisfy(span.contains) else { throw StoreDamage() }
    let last = found.count == countMax ? found.last : nil
    events =
      isAscending
      ? (last.map { $0 + 1 } ?? span.upperBound)..<events.upperBound
      : events.lowerBound..<(last ?? span.lowerBound)
    return found.map { EventSequence($0) }
  }

  /// Returns the first `countMax` accounts with a prefix and after a key that have ever had a pair.
  package func accounts(
    with pair: SearchTerm, in range: NameRange, after last: AccountKey?, countMax: Int
  ) throws -> [AccountKey] {
    let start: [UInt8] = range.start
    let first = last.map { start.lexicographicallyPrecedes($0.name) ? $0.name : start } ?? start
    var found: [AccountKey] = []
    try database.run(
      """
      SELECT name, decimals, code FROM labels WHERE pair = ? AND name >= ? AND name < ?
      ORDER BY name, code, decimals
      """, [.integer(Int(truncatingIfNeeded: pair.hash)), .blob(first), .blob(range.end)]
    ) { row in
      let key = try StoreFormat.key(in: row)
      if last.map({ $0 < key }) ?? true { found.append(key) }
      return found.count < countMax
    }
    return found
  }
}
