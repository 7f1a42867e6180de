import LedgerRecords
import Bytes

/// The snapshot format of a ledger (<doc:LedgerSnapshots>): a sequence of pieces, each of which can
/// be checked and read separately.
package enum LedgerSnapshot {
  /// The format version in the first piece.
  static let version: UInt8 = 15
  /// The version that also has a bitmap of the applied events. Saved states in backups may have it.
  static let versionWithBitmap: UInt8 = 14
  /// Most bytes of one piece.
  package static let pieceByteCountMax = 1 << 20
  /// Size of a piece's header: kind, zeros, and number of items.
  static let pieceHeaderByteCount = 8
  /// Most bytes of the ``ClusterFacts`` piece: every rule, what clients may do, one change of
  /// members, and the former members.
  static let factsByteCountMax =
    18 + PolicyKey.allCases.count * 12 + MembershipChange.byteCountMax + AccessTable.byteCountMax
    + ClusterFacts.formerCountMax * (64 + 3 * ClusterMember.addressByteCountMax)
  /// Size of an account up to its name.
  static let accountByteCountMin = 22

  /// The contents of a piece. All pieces of one kind come before the next kind, in this order.
  enum PieceKind: UInt8 {
    case head = 1
    case cluster = 2
    case accounts = 3
    case applied = 4
    case transactions = 5
    case results = 6
    case steps = 7
  }
}

/// A snapshot's first piece: all fields of the ledger outside its tables.
struct LedgerSnapshotHead {
  /// The seed of the hash tables. HAZARD: an attacker who knows it can choose ids that all fall
  /// into one segment of this node's table. Protect a snapshot like the data directory.
  var seed: UInt64
  var lastSequence: EventSequence
  var digest: Digest256
  var counts: LedgerCounts
  var accountCount: UInt64
  var transactionCount: UInt64
  /// All transactions up to this event were evicted: only the log has their details.
  var evictedThrough: EventSequence
  var evictedIDs: EvictedIDs
  var currencies = CurrencyFacts()
  /// Whether the snapshot that was read has a bitmap, which the loader skips.
  private(set) var hasBitmap = false

  /// Without the currencies that are wide or have a turnover, which follow at its end.
  static let byteCount = 8 + 8 + 8 + 32 + 5 * 8 + 3 * 8 + Currency.codeCount + EvictedIDs.byteCount
}

extension LedgerSnapshotHead {
  init(_ ledger: borrowing LedgerState) {
    seed = ledger.transactions.seed
    lastSequence = ledger.lastSequence
    digest = ledger.digest
    counts = ledger.counts
    accountCount = UInt64(ledger.accounts.count)
    transactionCount = UInt64(ledger.transactions.count)
    evictedThrough = ledger.old.evictedThrough
    evictedIDs = ledger.old.allIDs
    currencies = ledger.currencyFacts
  }

  func encode() -> [UInt8] {
    var writer = ByteWriter(capacity: Self.byteCount)
    writer.integer(LedgerSnapshot.PieceKind.head.rawValue)
    writer.integer(LedgerSnapshot.version)
    writer.integer(UInt16(0))
    writer.integer(UInt32(1))
    writer.integer(seed)
    writer.integer(lastSequence.rawValue)
    digest.withBytes { writer.append(contentsOf: $0) }
    for count in [
      counts.events, counts.applied, counts.duplicates, counts.rejected, counts.noted,
      accountCount, transactionCount, evictedThrough.rawValue,
    ] {
      writer.integer(count)
    }
    var exponents = [UInt8](repeating: 0, count: Currency.codeCount)
    for currency in currencies.list.all where !currency.isWide {
      exponents[currency.codeIndex] = UInt8(currency.exponent + 1)
    }
    writer.append(contentsOf: exponents)
    evictedIDs.encode(into: &writer)
    assert(writer.count == Self.byteCount)
    currencies.encode(into: &writer) { $0.isWide || currencies.turnovers[$0] != nil }
    return writer.bytes
  }

  /// Reads the first piece; `byteCount` is the total size of all pieces.
  init(
    _ piece: borrowing RawSpan, byteCount: UInt64
  ) throws(DecodeError) {
    var reader = ByteReader(piece)
    guard piece.byteCount >= Self.byteCount else { throw .truncated(offset: piece.byteCount) }
    let opening = try reader.integer(UInt64.self, in: piece)
    hasBitmap = UInt8(truncatingIfNeeded: opening >> 8) == LedgerSnapshot.versionWithBitmap
    let version = UInt64(hasBitmap ? LedgerSnapshot.versionWithBitmap : LedgerSnapshot.version)
    let expected = UInt64(LedgerSnapshot.PieceKind.head.rawValue) | version << 8 | 1 << 32
    guard opening == expected else { throw .invalidField("ledger.version", offset: 0) }
    seed = try reader.integer(UInt64.self, in: piece)
    lastSequence = EventSequence(try reader.integer(UInt64.self, in: piece))
    digest = Digest256(at: try reader.skip(Digest256.byteCount).lowerBound, in: piece)
    counts = LedgerCounts()
    counts.events = try reader.integer(UInt64.self, in: piece)
    counts.applied = try reader.integer(UInt64.self, in: piece)
    counts.duplicates = try reader.integer(UInt64.self, in: piece)
    counts.rejected = try reader.integer(UInt64.self, in: piece)
    counts.noted = try reader.integer(UInt64.self, in: piece)
    accountCount = try reader.integer(UInt64.self, in: piece)
    transactionCount = try reader.integer(UInt64.self, in: piece)
    evictedThrough = EventSequence(try reader.integer(UInt64.self, in: piece))
    for code in 0..<Currency.codeCount {
      let mark = try reader.integer(UInt8.self, in: piece)
      guard mark > 0 else { continue }
      guard let currency = Currency(codeIndex: code, exponent: Int(mark) - 1) else {
        throw .invalidField("ledger.exponents", offset: reader.offset - 1)
      }
      currencies.list.insert(currency)
    }
    evictedIDs = try EvictedIDs(from: &reader, in: piece)
    try currencies.load(&reader, in: piece)
    try check(byteCount: byteCount)
  }

  /// Rejects counts that the pieces' total size cannot hold, and counts that contradict each other.
  private func check(byteCount: UInt64) throws(DecodeError) {
    guard lastSequence <= LedgerState.sequenceMax, counts.events == lastSequence.rawValue,
      [counts.applied, counts.duplicates, counts.rejected, counts.noted]
        .allSatisfy({ $0 <= counts.events }),
      counts.applied + counts.duplicates + counts.rejected + counts.noted == counts.events
    else { throw .invalidField("ledger.counts", offset: 56) }
    guard accountCount <= UInt64(AccountKey.countMax),
      accountCount <= byteCount / UInt64(LedgerSnapshot.accountByteCountMin)
    else { throw .invalidField("ledger.accountCount", offset: 96) }
    guard transactionCount / UInt64(1 + StepArchive.keyCountMax) <= counts.events,
      transactionCount <= byteCount / UInt64(MemoryLayout<TransactionEntry>.stride)
    else { throw .invalidField("ledger.transactionCount", offset: 104) }
    guard evictedThrough <= lastSequence else {
      throw .invalidField("ledger.evictedThrough", offset: 112)
    }
  }
}
