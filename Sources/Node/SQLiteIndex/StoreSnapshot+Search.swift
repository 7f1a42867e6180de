package import LedgerRecords
package import Bytes
package import Books
import SQLite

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
    let shift = IndexedTerms.spanShift
    let start = ((isAscending ? events.lowerBound : events.upperBound - 1) >> shift) << shift
    let span = events.clamped(to: start..<start + (1 << shift))
    let usable: [[SearchTerm]] =
      clauses.isEmpty ? [SearchTerm.typeNames.map { SearchTerm(.type, $0.utf8) }] : clauses
    let groups = usable.map { terms in
      let words = terms.map { term in
        withUnsafeBytes(of: SearchTerm.word(term.indexed.hash, at: start)) { Array($0) }
      }
      return Array("(".utf8) + words.joined(separator: "OR ".utf8) + ")".utf8
    }
    var found: [UInt64] = []
    try database.run(
      "SELECT rowid FROM terms WHERE terms MATCH ? AND rowid >= ? AND rowid < ? ORDER BY rowid"
        + (isAscending ? "" : " DESC"),
      [
        .blob(Array(groups.joined(separator: " AND ".utf8))), .integer(Int(span.lowerBound)),
        .integer(Int(span.upperBound)),
      ]
    ) { row in
      found.append(UInt64(clamping: row.integer(0)))
      return found.count < countMax
    }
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
