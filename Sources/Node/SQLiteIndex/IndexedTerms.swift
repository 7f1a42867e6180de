import LedgerRecords
package import Books
import Bytes

/// Which terms the store has, and how it writes them (Ledger's decision 0007).
package struct IndexedTerms: Sendable {
  /// Events are grouped into spans of 2^`spanShift`, and each span has its own index words. That
  /// bounds the work of a search for two common terms that seldom occur together.
  static let spanShift: UInt64 = 21
  /// The store has an account's prefixes up to this depth, which bounds the words of a posting.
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
  var mark: UInt64 {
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

  /// 49 bits of a term's hash and a space, as eight bytes. Bytes above 127 are letters for SQLite.
  static func word(_ hash: UInt64, at sequence: UInt64) -> UInt64 {
    let bits: UInt64 = hash &+ (sequence >> IndexedTerms.spanShift) &* 0x9e37_79b9_7f4a_7c15
    var word: UInt64 = 0x2080_8080_8080_8080
    for place in 0..<UInt64(7) { word |= (bits >> (7 * place) & 127) << (8 * place) }
    return word.littleEndian
  }
}

/// The words of some operations, for ``StoreWriter``.
struct TermRows {
  /// The number of recent words that are checked for a duplicate. A duplicate that is missed only
  /// wastes time.
  private static let lookBackCount: Int = 16

  private(set) var words: [UInt64] = []
  /// Each operation's sequence, and the range of bytes of its words.
  private(set) var rows: [(number: Int, blob: Range<Int>)] = []

  /// Creates empty rows with room for about so many.
  init(rowCount: Int = 0, wordCount: Int = 0) {
    rows.reserveCapacity(rowCount)
    words.reserveCapacity(wordCount)
  }

  /// Precondition: events ascend, and each gets a term.
  mutating func begin(_ sequence: EventSequence) {
    assert(rows.last?.number ?? 0 < Int(sequence.rawValue), "the events must ascend")
    rows.append((Int(sequence.rawValue), 8 * words.count..<8 * words.count))
  }

  mutating func add(_ hash: UInt64) {
    let (sequence, blob) = rows[rows.count - 1]
    let start: Int = blob.lowerBound / 8
    let word: UInt64 = SearchTerm.word(hash, at: UInt64(sequence))
    for place in max(start, words.count - Self.lookBackCount)..<words.count
    where words[place] == word { return }
    words.append(word)
    rows[rows.count - 1].blob = blob.lowerBound..<8 * words.count
  }
}
