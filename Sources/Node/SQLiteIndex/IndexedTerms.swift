import LedgerRecords
package import Books
import Bytes

/// Which terms the index has (Ledger's decision 0007).
package struct IndexedTerms: Sendable {
  /// The store has an account's prefixes up to this depth, which bounds the terms of a posting.
  static let prefixDepthMax: Int = 4

  /// The metadata keys that are searchable. An empty set means all keys, and nil turns the search
  /// off.
  private let metadataKeys: Set<[UInt8]>?

  package init(metadataKeys: [String]?) {
    self.metadataKeys = metadataKeys.map { Set($0.map { Array($0.utf8) }) }
  }

  package var isOn: Bool { metadataKeys != nil }

  /// Returns whether the store indexes a term. The outcome "applied" is not indexed, because nearly
  /// all operations have it.
  package func has(_ term: SearchTerm) -> Bool {
    isOn && term != .applied && (term.kind != .metadata || has(key: term.key))
  }

  /// Returns whether the store has the metadata with a key.
  func has(key: @autoclosure () -> [UInt8]) -> Bool {
    metadataKeys.map { $0.isEmpty || $0.contains(key()) } ?? false
  }

  /// A hash of these settings. A store with a different mark was built with other terms.
  package var mark: UInt64 {
    metadataKeys?.reduce(1) { $0 &+ SearchTerm(.metadata, key: $1, []).hash } ?? 0
  }
}

extension SearchTerm {
  /// The term's hash. A collision, which anybody can construct, only costs the read of a record and
  /// produces no false hit.
  package var hash: UInt64 { HashMixer.hash(0..<value.count, in: value.span.bytes, seed: seed) }

  /// The term under which the store has the candidates for this one.
  package var indexed: SearchTerm {
    guard kind == .prefix else { return self }
    return Self.prefixes(of: value).prefix(IndexedTerms.prefixDepthMax).last ?? self
  }

  /// Returns the hash of an amount's term. `seed` is that of any amount in the same currency.
  static func hash(amount minorUnits: Int128, seed: UInt64) -> UInt64 {
    withUnsafeBytes(of: minorUnits.littleEndian) {
      HashMixer.hash(0..<16, in: $0.bytes, seed: seed)
    }
  }

  /// The seed with which the term's value is hashed.
  var seed: UInt64 { Self.seed(kind, key: 0..<key.count, in: key.span.bytes) }

  static func seed(_ kind: Kind, key: Range<Int>, in bytes: borrowing RawSpan) -> UInt64 {
    HashMixer.hash(key, in: bytes, seed: UInt64(kind.rawValue) + 1)
  }
}
