import LedgerRecords
import Books

/// Hashes the terms of records in place. The hashes are those of the terms that
/// `DecidedOperation` gives, with which a search checks its candidates; a test compares the two.
struct TermHasher: Sendable {
  private static let accountSeed: UInt64 = SearchTerm(.account, []).seed
  private static let referenceSeed: UInt64 = SearchTerm(.reference, []).seed
  private static let originalSeed: UInt64 = SearchTerm(.original, []).seed
  /// By the number of the kind.
  private static let types: [(whole: UInt64, leg: UInt64)] = (0...UInt8.max).map { number in
    let name: String = EventKind(rawValue: number)?.operationType?.name ?? ""
    return (SearchTerm(.type, name.utf8).hash, SearchTerm(.memberType, name.utf8).hash)
  }

  private let terms: IndexedTerms
  private(set) var hashes: [UInt64] = []
  private var lastCurrency: (currency: Currency, hash: UInt64)?
  private var lastDay: (day: Day, hashes: [UInt64])?

  init(_ terms: IndexedTerms) { self.terms = terms }

  var count: Int { hashes.count }

  mutating func addType(_ kind: EventKind, isLeg: Bool = false) {
    let both = Self.types[Int(kind.rawValue)]
    hashes.append(isLeg ? both.leg : both.whole)
  }

  mutating func addForce() { hashes.append(SearchTerm.forced.hash) }

  mutating func addAccounts(
    _ sender: RecordRange, _ receiver: RecordRange, _ currency: Currency,
    in bytes: borrowing RawSpan
  ) {
    hashes.append(HashMixer.hash(sender.range, in: bytes, seed: Self.accountSeed))
    hashes.append(HashMixer.hash(receiver.range, in: bytes, seed: Self.accountSeed))
    if lastCurrency?.currency != currency {
      lastCurrency = (currency, SearchTerm(.currency, currency.code.utf8).hash)
    }
    if let lastCurrency { hashes.append(lastCurrency.hash) }
  }

  mutating func addOriginal(_ id: RecordRange, in bytes: borrowing RawSpan) {
    hashes.append(HashMixer.hash(id.range, in: bytes, seed: Self.originalSeed))
  }

  /// Returns the range of the new hashes.
  mutating func addTexts(
    _ reference: RecordRange, _ metadata: RecordRange, in bytes: borrowing RawSpan
  ) -> Range<Int> {
    let start: Int = count
    if !reference.isEmpty {
      hashes.append(HashMixer.hash(reference.range, in: bytes, seed: Self.referenceSeed))
    }
    guard !metadata.isEmpty else { return start..<count }
    Metadata.forEachPair(metadata, in: bytes) { key, value in
      guard terms.has(key: key.array(in: bytes)) else { return }
      let seed: UInt64 = SearchTerm.seed(.metadata, key: key.range, in: bytes)
      hashes.append(HashMixer.hash(value.range, in: bytes, seed: seed))
    }
    return start..<count
  }

  mutating func add(_ valueDate: Day) {
    if lastDay?.day != valueDate { lastDay = (valueDate, SearchTerm.of(valueDate).map(\.hash)) }
    hashes += lastDay?.hashes ?? []
  }

  /// Adds all terms that an operation states itself.
  mutating func add(_ operation: ClientOperation) {
    DecidedOperation(operation, outcome: .applied).forEachTerm(Originals()) {
      if terms.has($0) { hashes.append($0.hash) }
    }
  }
}
