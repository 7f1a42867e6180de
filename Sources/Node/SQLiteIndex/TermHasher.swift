import LedgerRecords
import Books

/// Hashes the terms of records in place. The hashes are those of the terms that
/// `DecidedOperation` gives, with which a search checks its candidates; a test compares the two.
struct TermHasher: Sendable {
  private static let accountSeed: UInt64 = SearchTerm(.account, []).seed
  private static let prefixSeed: UInt64 = SearchTerm(.prefix, []).seed
  private static let referenceSeed: UInt64 = SearchTerm(.reference, []).seed
  private static let originalSeed: UInt64 = SearchTerm(.original, []).seed
  /// The hash of each type's term, indexed by the number of the event kind.
  private static let typeHashes: [(whole: UInt64, leg: UInt64)] = (0...UInt8.max).map { number in
    let name: String = EventKind(rawValue: number)?.operationType?.name ?? ""
    return (SearchTerm(.type, name.utf8).hash, SearchTerm(.memberType, name.utf8).hash)
  }

  let terms: IndexedTerms
  private(set) var hashes: [UInt64] = []
  private var lastCurrency: (currency: Currency, hash: UInt64, amountSeed: UInt64)?
  private var lastDay: (day: Day, hashes: [UInt64])?

  init(_ terms: IndexedTerms) { self.terms = terms }

  var count: Int { hashes.count }

  mutating func addType(_ kind: EventKind, isLeg: Bool = false) {
    let both = Self.typeHashes[Int(kind.rawValue)]
    hashes.append(isLeg ? both.leg : both.whole)
  }

  mutating func addForce() { hashes.append(SearchTerm.forced.hash) }

  /// Adds the terms of a payment or a hold. `amount` is nil if the record has only a maximum.
  mutating func addTransfer(
    _ sender: RecordRange, _ receiver: RecordRange, _ currency: Currency, amount: Int128?,
    in bytes: borrowing RawSpan
  ) {
    addAccount(sender.range, in: bytes)
    addAccount(receiver.range, in: bytes)
    if lastCurrency?.currency != currency {
      lastCurrency = (
        currency, SearchTerm(.currency, currency.code.utf8).hash,
        SearchTerm(amount: 0, currency).seed
      )
    }
    guard let lastCurrency else { return }
    hashes.append(lastCurrency.hash)
    if let amount { hashes.append(SearchTerm.hash(amount: amount, seed: lastCurrency.amountSeed)) }
  }

  private mutating func addAccount(_ name: Range<Int>, in bytes: borrowing RawSpan) {
    hashes.append(HashMixer.hash(name, in: bytes, seed: Self.accountSeed))
    let end: Int = count + IndexedTerms.prefixDepthMax
    for offset in name
    where bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self) == UInt8(ascii: "/")
      && count < end
    {
      hashes.append(HashMixer.hash(name.lowerBound..<offset + 1, in: bytes, seed: Self.prefixSeed))
    }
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
      if terms.has($0) { hashes.append($0.indexed.hash) }
    }
  }
}
