import LedgerRecords
package import Bytes

/// Rebuilds a ledger from the pieces that ``LedgerState/writeSnapshot(_:)`` wrote.
///
/// Precondition: the caller has verified each piece's digest. The loader still checks all counts
/// against the actual bytes, so that intact pieces with wrong contents cause an error, not a crash.
package struct LedgerLoader: ~Copyable {
  private var ledger: LedgerState
  private var head: LedgerSnapshotHead?
  /// Total size of all pieces, bytes.
  private let byteCount: UInt64
  private var hasFacts = false
  /// The events that the skipped pieces of a bitmap cover. Each of its items has 2^16.
  private var skippedEventCount: UInt64 = 0
  private var hasResults = false
  private var hasSteps = false
  private var lastStep = StepID(rawValue: 0)

  /// A loader for pieces with a total size of `byteCount` bytes.
  package init(byteCount: UInt64) {
    self.byteCount = byteCount
    ledger = LedgerState(seed: 1)
  }

  /// Loads the next piece. After an error, discard the loader.
  package mutating func take(_ piece: borrowing RawSpan) throws(DecodeError) {
    guard let head else {
      let head = try LedgerSnapshotHead(piece, byteCount: byteCount)
      ledger = LedgerState(loading: head)
      ledger.reserve(head.transactionCount)
      self.head = head
      if head.accountCount == 0 { try ledger.accounts.endLoading() }
      return
    }
    var reader = ByteReader(piece)
    let opening = try reader.integer(UInt32.self, in: piece)
    let itemCount = Int(try reader.integer(UInt32.self, in: piece))
    guard opening < 256, let kind = LedgerSnapshot.PieceKind(rawValue: UInt8(opening)),
      kind == due(head), itemCount > 0
    else { throw .invalidField("ledger.piece", offset: 0) }
    switch kind {
    case .head: throw .invalidField("ledger.piece", offset: 0)
    case .cluster:
      let facts = try reader.skip(reader.remaining)
      guard itemCount == 1, facts.count <= LedgerSnapshot.factsByteCountMax else {
        throw .invalidField("ledger.cluster", offset: facts.lowerBound)
      }
      ledger.cluster = try ClusterFacts(decoding: piece.extracting(facts))
      hasFacts = true
    case .accounts:
      try ledger.accounts.load(itemCount, from: &reader, in: piece, head)
      if ledger.accounts.count == Int(head.accountCount) { try ledger.accounts.endLoading() }
    case .applied:
      _ = try reader.skip(reader.remaining)
      skippedEventCount += UInt64(itemCount) << 16
    case .transactions: try ledger.transactions.load(itemCount, from: &reader, in: piece, head)
    case .results: hasResults = try ledger.results.load(itemCount, from: &reader, in: piece, head)
    case .steps:
      hasSteps = try ledger.steps.load(itemCount, from: &reader, in: piece, head, after: &lastStep)
    }
    guard reader.isAtEnd else { throw .invalidField("ledger.piece.end", offset: reader.offset) }
  }

  /// The kind that the next piece must have; nil after the last piece.
  private borrowing func due(_ head: LedgerSnapshotHead) -> LedgerSnapshot.PieceKind? {
    if !hasFacts { return .cluster }
    if ledger.accounts.count < Int(head.accountCount) { return .accounts }
    if head.hasBitmap, skippedEventCount < head.counts.events { return .applied }
    if ledger.transactions.count < Int(head.transactionCount) { return .transactions }
    if !hasResults { return .results }
    return hasSteps ? nil : .steps
  }

  /// Returns the ledger. Throws if a piece is missing.
  package consuming func finish() throws(DecodeError) -> LedgerState {
    guard let head, due(head) == nil else { throw .invalidField("ledger.end", offset: 0) }
    return ledger
  }
}

extension LedgerState {
  /// A ledger with empty tables, ready for loading.
  fileprivate init(loading head: LedgerSnapshotHead) {
    self.init(seed: head.seed)
    currencyFacts = head.currencies
    old.evictedThrough = head.evictedThrough
    (old.evictedIDs, old.allIDs) = (head.evictedIDs, head.evictedIDs)
    counts = head.counts
    lastSequence = head.lastSequence
    digest = head.digest
  }
}

extension AccountTable {
  /// Loads accounts. They can be found only after ``endLoading()``.
  fileprivate mutating func load(
    _ itemCount: Int, from reader: inout ByteReader, in piece: borrowing RawSpan,
    _ head: LedgerSnapshotHead
  ) throws(DecodeError) {
    for _ in 0..<itemCount {
      guard count < Int(head.accountCount) else {
        throw .invalidField("ledger.accounts", offset: reader.offset)
      }
      let balance = try reader.integer(Int128.self, in: piece)
      let currency = try reader.storedCurrency(in: piece)
      let nameByteCount = Int(try reader.integer(UInt16.self, in: piece))
      guard (1...NameText.nameByteCountMax).contains(nameByteCount) else {
        throw .invalidField("ledger.account.name", offset: reader.offset - 2)
      }
      let name = try reader.skip(nameByteCount)
      var state = try AccountState(from: &reader, in: piece)
      state.sums.balance = balance
      append(name, in: piece, currency)
      set(state, of: count - 1)
      noteIfOpened(count - 1)
    }
  }

  /// Builds the hash table of all accounts. Throws if two accounts have the same name and currency.
  fileprivate mutating func endLoading() throws(DecodeError) {
    var placeCount = 128
    while isCrowded(placeCount) { placeCount *= 2 }
    positions = FlatStorage(repeating: 0, count: placeCount)
    mask = UInt32(placeCount - 1)
    let names = UnsafeRawBufferPointer(names.elements).bytes
    for number in 0..<accounts.count {
      let account = accounts[number]
      let bytes = names.extracting(
        account.nameOffset..<account.nameOffset + Int(account.nameByteCount))
      let name = hasher.name(0..<bytes.byteCount, in: bytes, account.currency)
      let place = locate(name, in: bytes, account.currency)
      guard place.number == nil else {
        throw .invalidField("ledger.account.repeated", offset: number)
      }
      positions[place.slot] = UInt64(name.hash) << 32 | UInt64(number + 1)
    }
  }
}

extension TransactionTable {
  fileprivate mutating func load(
    _ itemCount: Int, from reader: inout ByteReader, in piece: borrowing RawSpan,
    _ head: LedgerSnapshotHead
  ) throws(DecodeError) {
    let byteCount = MemoryLayout<TransactionEntry>.stride
    let entries = try reader.skip(itemCount * byteCount)
    guard itemCount <= Int(head.transactionCount) - count else {
      throw .invalidField("ledger.transactions", offset: entries.lowerBound)
    }
    var last = count == 0 ? head.evictedThrough : recent.entry(at: count - 1).sequence
    for offset in stride(from: entries.lowerBound, to: entries.upperBound, by: byteCount) {
      let ahead = offset + LedgerState.lookahead * byteCount
      if ahead < entries.upperBound {
        prefetch(position(TransactionEntry(at: ahead, in: piece).key))
      }
      let entry = TransactionEntry(at: offset, in: piece)
      let location = locate(entry.key, at: position(entry.key))
      // The keys of steps follow the id of their event.
      let isKey = entry.codeNumber == OutcomeCode.noted.rawValue
      guard
        isKey
          ? entry.sequence >= max(last, head.evictedThrough.next)
          : entry.isStorable && entry.sequence > last,
        entry.sequence <= head.lastSequence, location.entry.isEmpty
      else { throw .invalidField("ledger.entry", offset: offset) }
      insert(entry, at: location)
      last = entry.sequence
    }
  }
}

extension TransactionEntry {
  /// Reads an entry. Precondition: it lies within `bytes`.
  @inline(__always)
  fileprivate init(at offset: Int, in bytes: borrowing RawSpan) {
    func word(_ position: Int) -> UInt64 {
      UInt64(
        littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset + position, as: UInt64.self))
    }
    self.init(keyHigh: word(0), keyLow: word(8), fingerprint: word(16), packed: word(24))
  }

  /// Whether the code is a possible outcome of a new id.
  var isStorable: Bool {
    guard let code = OutcomeCode(rawValue: codeNumber) else { return false }
    return code == .applied || code.isRejection && code != .idReused
  }
}
