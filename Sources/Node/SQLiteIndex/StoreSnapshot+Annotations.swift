package import Books
package import Bytes
import SQLite

/// The current pairs that annotations have given an operation.
package struct StoredAnnotations: Sendable {
  /// A read returns at most this many pairs, and at most this many bytes of their keys and values.
  package static let pairCountMax: Int = 1000
  package static let byteCountMax: Int = 64 << 10

  /// The pairs in the order of their keys.
  package fileprivate(set) var pairs: [(key: [UInt8], value: [UInt8])] = []
  /// The length of all keys and values together.
  package fileprivate(set) var byteCount: Int = 0
  /// Whether older pairs were omitted.
  package fileprivate(set) var isTruncated: Bool = false

  package init() {}
}

extension StoreSnapshot {
  /// Returns the newest annotated pairs of an operation.
  package func annotations(of operation: EventSequence) throws -> StoredAnnotations {
    var found = StoredAnnotations()
    try database.run(
      """
      SELECT key, value FROM annotations INDEXED BY newest_annotations WHERE operation = ?
      ORDER BY sequence DESC
      """, [.integer(Int(operation.rawValue))]
    ) { row in
      let key: [UInt8] = row.blob(0)
      let value: [UInt8] = row.blob(1)
      let byteCount: Int = found.byteCount + key.count + value.count
      found.isTruncated =
        found.pairs.count == StoredAnnotations.pairCountMax
        || byteCount > StoredAnnotations.byteCountMax
      guard !found.isTruncated else { return false }
      found.pairs.append((key, value))
      found.byteCount = byteCount
      return true
    }
    found.pairs.sort { $0.key.lexicographicallyPrecedes($1.key) }
    return found
  }

  /// Returns those of some pairs with which an operation was ever annotated.
  package func annotatedPairs(of operation: EventSequence, among pairs: [SearchTerm]) throws
    -> [SearchTerm]
  {
    let only: Range<UInt64> = operation.rawValue..<operation.rawValue + 1
    return try pairs.filter {
      try !annotated(with: $0, among: only, isAscending: true, countMax: 1).isEmpty
    }
  }

  /// Returns the first operations among `events` that were ever annotated with a pair.
  func annotated(
    with pair: SearchTerm, among events: Range<UInt64>, isAscending: Bool, countMax: Int
  ) throws -> [UInt64] {
    var found: [UInt64] = []
    try database.run(
      """
      SELECT operation FROM annotated
      WHERE key = ? AND value = ? AND operation >= ? AND operation < ?
      ORDER BY operation \(isAscending ? "ASC" : "DESC")
      """,
      [
        .blob(pair.key), .blob(pair.value), .integer(Int(events.lowerBound)),
        .integer(Int(events.upperBound)),
      ]
    ) { row in
      found.append(UInt64(clamping: row.integer(0)))
      return found.count < countMax
    }
    return found
  }
}
