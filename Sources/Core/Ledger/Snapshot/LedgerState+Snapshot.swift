import LedgerRecords
import Bytes

extension LedgerState {
  /// Writes the ledger as a sequence of pieces of at most ``LedgerSnapshot/pieceByteCountMax``
  /// bytes, for ``LedgerLoader``. The span passed to `emit` is valid only during the call.
  ///
  /// Precondition: no batch is partly applied. Throws only the errors of `emit`.
  package borrowing func writeSnapshot<E: Error>(
    _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    precondition(phase.isIdle, "cannot write a snapshot: a batch is only partly applied")
    // The snapshot is of no use without these files.
    results.finishWriting()
    let head = LedgerSnapshotHead(self).encode()
    try emit(head.span.bytes)
    var pieces = PieceBuffer()
    try cluster.write(to: &pieces, emit)
    try accounts.write(to: &pieces, emit)
    try transactions.recent.write(to: &pieces, emit)
    try results.write(to: &pieces, emit)
    try steps.write(to: &pieces, emit)
  }
}

/// Collects items into pieces.
struct PieceBuffer: ~Copyable {
  private var bytes = FlatStorage<UInt8>(capacity: LedgerSnapshot.pieceByteCountMax)
  private var itemCount: UInt32 = 0

  /// Starts a piece. Precondition: the previous piece is finished.
  mutating func start(_ kind: LedgerSnapshot.PieceKind) {
    assert(bytes.count == 0)
    itemCount = 0
    bytes.append(kind.rawValue)
    for _ in 1..<LedgerSnapshot.pieceHeaderByteCount { bytes.append(0) }
  }

  /// Ensures room for an item of at most `byteCount` bytes. If the piece is full, emits it and
  /// starts another of the same kind.
  mutating func reserve<E: Error>(
    _ byteCount: Int, _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    guard bytes.count + byteCount > LedgerSnapshot.pieceByteCountMax else { return }
    guard let kind = LedgerSnapshot.PieceKind(rawValue: bytes[0]) else {
      preconditionFailure("a piece has a kind")
    }
    try finish(emit)
    start(kind)
  }

  /// Appends one item of at most `byteCountMax` bytes. `fill` writes it and returns its size.
  @inline(__always)
  mutating func append(_ byteCountMax: Int, _ fill: (UnsafeMutableRawPointer) -> Int) {
    bytes.append(byteCountMax, fill)
    itemCount += 1
  }

  /// Appends one item, in the next piece if this one is full.
  mutating func append<E: Error>(
    _ item: [UInt8], _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    try reserve(item.count, emit)
    bytes.append(0..<item.count, of: item.span.bytes)
    itemCount += 1
  }

  /// Appends up to `countMax` items of `byteCount` bytes each. `fill` writes them and returns their
  /// size together.
  @inline(__always)
  mutating func append(
    _ countMax: Int, of byteCount: Int, _ fill: (UnsafeMutableRawPointer) -> Int
  ) {
    let start = bytes.count
    bytes.append(countMax * byteCount, fill)
    itemCount += UInt32((bytes.count - start) / byteCount)
  }

  /// Emits the piece, unless it has no items.
  mutating func finish<E: Error>(_ emit: (borrowing RawSpan) throws(E) -> Void) throws(E) {
    if itemCount > 0 {
      for shift in 0..<4 {
        bytes[4 + shift] = UInt8(truncatingIfNeeded: itemCount >> UInt32(shift * 8))
      }
      try emit(UnsafeRawBufferPointer(bytes.elements).bytes)
    }
    bytes.removeAll()
    itemCount = 0
  }
}

extension ClusterFacts {
  /// Writes the facts about the cluster as one item.
  func write<E: Error>(
    to pieces: inout PieceBuffer, _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    var writer = ByteWriter()
    encode(into: &writer)
    let bytes = writer.bytes
    precondition(
      bytes.count <= LedgerSnapshot.factsByteCountMax, "the cluster facts exceed their size limit")
    pieces.start(.cluster)
    try pieces.append(bytes, emit)
    try pieces.finish(emit)
  }
}

extension AccountTable {
  /// Writes the accounts in the order of their creation.
  borrowing func write<E: Error>(
    to pieces: inout PieceBuffer, _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    pieces.start(.accounts)
    var writer = ByteWriter()
    for number in 0..<count {
      let account = accounts[number]
      writer.bytes.removeAll(keepingCapacity: true)
      writer.integer(account.balance)
      writer.storedCurrency(currency(number))
      writer.integer(UInt16(account.nameByteCount))
      writer.append(contentsOf: name(number))
      state(number).encode(into: &writer)
      try pieces.append(writer.bytes, emit)
    }
    try pieces.finish(emit)
  }
}

extension AccountState {
  /// Most bytes that ``write(to:)`` writes.
  static var byteCountMax: Int {
    10 * ByteOutput.varintByteCountMax + 2 * ByteOutput.varint128ByteCountMax + 3
      + Allowances.byteCountMax
  }

  /// The bit of the status byte that says that allowances follow.
  private static var allowanceFlag: UInt8 { 0x80 }
  /// The bit of the status byte that says that the account was never opened.
  private static var unopenedFlag: UInt8 { 0x40 }

  func encode(into writer: inout ByteWriter) {
    writer.append(atMost: Self.byteCountMax) { write(to: &$0) }
  }

  /// Writes all but the balance. HAZARD: the ledger's digest covers these bytes, so they must stay
  /// as they are for the states that exist.
  func write(to output: inout ByteOutput) {
    Self.write(sums, terms, openHoldCount: openHoldCount, allowances, to: &output)
  }

  /// Writes a state from its parts, which are cheaper to pass than a copy of the whole.
  @inline(__always)
  static func write(
    _ sums: AccountSums, _ terms: AccountTerms, openHoldCount: UInt32, _ allowances: Allowances?,
    to output: inout ByteOutput
  ) {
    output.wideVarint(sums.received)
    output.varint(sums.entryCount)
    output.floor(terms.floor)
    output.ceiling(terms.ceiling)
    let flags: UInt8 =
      (allowances == nil ? 0 : Self.allowanceFlag) | (terms.isUnopened ? Self.unopenedFlag : 0)
    output.integer(terms.status.rawValue | flags)
    allowances?.write(to: &output)
    output.varint(terms.version)
    output.varint(terms.metadataSequence.rawValue)
    output.varint(UInt64(openHoldCount))
    guard openHoldCount > 0 else { return }
    output.wideVarint(sums.heldIn)
    output.wideVarint(sums.heldOut)
  }

  /// Reads what ``encode(into:)`` wrote.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    sums.received = try reader.wideVarint(in: bytes)
    sums.entryCount = try reader.varint(in: bytes)
    terms.floor = try reader.floor(in: bytes)
    terms.ceiling = try reader.ceiling(in: bytes)
    let byte: UInt8 = try reader.integer(UInt8.self, in: bytes)
    guard let status = AccountStatus(rawValue: byte & ~(Self.allowanceFlag | Self.unopenedFlag))
    else {
      throw .invalidField("operation.choice", offset: reader.offset - 1)
    }
    terms.status = status
    terms.isUnopened = byte & Self.unopenedFlag != 0
    if byte & Self.allowanceFlag != 0 { allowances = try Allowances(from: &reader, in: bytes) }
    terms.version = try reader.varint(in: bytes)
    terms.metadataSequence = EventSequence(try reader.varint(in: bytes))
    openHoldCount = UInt32(truncatingIfNeeded: try reader.varint(in: bytes))
    guard openHoldCount > 0 else { return }
    (sums.heldIn, sums.heldOut) = (
      try reader.wideVarint(in: bytes), try reader.wideVarint(in: bytes)
    )
  }
}

extension ByteReader {
  mutating func wideVarint(in bytes: borrowing RawSpan) throws(DecodeError) -> Int128 {
    let (low, high) = (try varint(in: bytes), try varint(in: bytes))
    return Int128(truncatingIfNeeded: UInt128(high) << 64 | UInt128(low))
  }
}

extension TransactionEntry {
  /// Writes the entry: its words in order.
  func store(to target: UnsafeMutableRawPointer) {
    target.storeBytes(of: keyHigh.littleEndian, as: UInt64.self)
    target.storeBytes(of: keyLow.littleEndian, toByteOffset: 8, as: UInt64.self)
    target.storeBytes(of: fingerprint.littleEndian, toByteOffset: 16, as: UInt64.self)
    target.storeBytes(of: packed.littleEndian, toByteOffset: 24, as: UInt64.self)
  }
}

extension RecentTransactions {
  private static let writtenTogether = 1024

  /// Writes the transactions in the order of their events.
  borrowing func write<E: Error>(
    to pieces: inout PieceBuffer, _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    let byteCount = MemoryLayout<TransactionEntry>.stride
    pieces.start(.transactions)
    for first in stride(from: 0, to: count, by: Self.writtenTogether) {
      let offsets = first..<min(first + Self.writtenTogether, count)
      try pieces.reserve(offsets.count * byteCount, emit)
      pieces.append(offsets.count, of: byteCount) { target in
        for offset in offsets {
          entry(at: offset).store(to: target + (offset - first) * byteCount)
        }
        return offsets.count * byteCount
      }
    }
    try pieces.finish(emit)
  }
}
