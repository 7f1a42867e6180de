package import Books
import Bytes
import Ledger

/// Which terms the store has, and how it writes them (Ledger's decision 0007).
package struct IndexedTerms: Sendable {
  /// The events whose numbers agree above so many bits are a span, with words of its own. That
  /// bounds the work of a search for two common terms that seldom meet.
  static let spanShift: UInt64 = 21
  /// The kinds that version 2 of the store does not have.
  static let laterKinds: [SearchTerm.Kind] = [.memberType, .valueDate]

  /// Nil for no terms at all, and empty for all keys.
  private let metadataKeys: Set<[UInt8]>?

  package init(metadataKeys: [String]?) {
    self.metadataKeys = metadataKeys.map { Set($0.map { Array($0.utf8) }) }
  }

  package var isOn: Bool { metadataKeys != nil }

  /// Nearly all operations are applied, so that term would find nothing sooner.
  package func has(_ term: SearchTerm) -> Bool {
    guard let metadataKeys, term != .applied else { return false }
    return term.kind != .metadata || metadataKeys.isEmpty || metadataKeys.contains(term.key)
  }

  /// A store with another one has other terms.
  var mark: UInt64 {
    metadataKeys?.reduce(1) { $0 &+ SearchTerm(.metadata, key: $1, []).hash } ?? 0
  }
}

extension SearchTerm {
  /// Anybody can make two terms with one hash. That costs a look at a record, and gives no hit.
  var hash: UInt64 {
    let seed = HashMixer.hash(0..<key.count, in: key.span.bytes, seed: UInt64(kind.rawValue) + 1)
    return HashMixer.hash(0..<value.count, in: value.span.bytes, seed: seed)
  }

  /// Appends 49 bits of its hash and a space. Bytes above 127 are letters for SQLite.
  func appendWord(at sequence: UInt64, to text: inout [UInt8]) {
    let bits = hash &+ (sequence >> IndexedTerms.spanShift) &* 0x9e37_79b9_7f4a_7c15
    for place in 0..<UInt64(7) { text.append(UInt8(truncatingIfNeeded: bits >> (7 * place)) | 128) }
    text.append(UInt8(ascii: " "))
  }
}
