import Bytes
package import HybridTime

/// Records that a client sends together, without their stamps. The ingress node encodes them once.
package struct SubmittedRecords: Hashable, Sendable {
  /// What identifies a payment: the ledger applies each id once, and takes two records with equal
  /// id and fingerprint for the same payment.
  package struct Identity: Hashable, Sendable {
    /// The transaction id.
    package let id: TransactionID
    /// 64-bit fingerprint of the payload.
    package let fingerprint: UInt64
  }

  /// Most records of one submission.
  package static let countMax = 8192
  /// Most bytes of a submission's records with their stamps, as in a batch.
  package static let byteCountMax = 1 << 20

  /// Each record: its header, whose length is that of the payload; u8, its flags; the payload,
  /// which is what follows the stamp.
  private var bytes: [UInt8] = []
  /// Number of records.
  package private(set) var count = 0
  /// The identity of a payment that was sent alone; nil for records that were sent together.
  package let identity: Identity?

  private static let headByteCount = Record.headerByteCount + 1

  /// No records yet.
  package init() { identity = nil }

  /// No records yet, but memory for `count` with `byteCount` bytes of payloads together.
  init(reserving count: Int, byteCount: Int) {
    self.init()
    bytes.reserveCapacity(min(count * Self.headByteCount + byteCount, Self.byteCountMax))
  }

  /// One record.
  init(_ identity: Identity, kind: EventKind = .payment, flags: UInt8, payload: [UInt8]) {
    self.identity = identity
    bytes.reserveCapacity(Self.headByteCount + payload.count)
    append(kind, flags: flags, payload.span.bytes)
  }

  /// Narrow payments that were sent together.
  package init(_ drafts: [PaymentDraft]) {
    self.init()
    for draft in drafts { append(flags: draft.flags, draft.payload.span.bytes) }
  }

  /// Whether another record with a payload of this size can be added.
  func hasRoom(for payloadByteCount: Int) -> Bool {
    count < Self.countMax
      && stampedByteCountMax + Self.headByteCount + payloadByteCount + Stamp.encodedByteCountMax
        <= Self.byteCountMax
  }

  /// Adds a record. Precondition: there is room for it.
  @inline(__always)
  mutating func append(
    _ kind: EventKind = .payment, flags: UInt8, _ payload: borrowing RawSpan,
    principal: borrowing RawSpan = RawSpan()
  ) {
    let byteCount = payload.byteCount + principal.byteCount
    precondition(hasRoom(for: byteCount))
    let header = UInt32(byteCount) | UInt32(kind.rawValue) << 24
    bytes.append(addingCapacity: Self.headByteCount + byteCount) { free in
      free.withUnsafeMutableBufferPointer { target, writtenCount in
        var output = RecordOutput(target)
        output.append(header)
        output.append(flags)
        output.append(payload)
        if !principal.isEmpty { output.append(principal) }
        writtenCount = output.count
      }
    }
    count += 1
  }

  /// Most bytes that the records take in a log.
  package var stampedByteCountMax: Int { bytes.count + count * Stamp.encodedByteCountMax }

  /// The complete records as written to the log. `stamp` is the stamp of the first one; each
  /// further one has the next hybrid time (``HybridTime/HybridTimestamp/advanced(by:)``).
  package func stamped(_ stamp: Stamp) -> [UInt8] {
    var reading = ByteWriter(capacity: Stamp.encodedByteCountMax)
    stamp.encodeReading(into: &reading)
    var era = ByteWriter()
    if stamp.hybrid.era > 0 { era.varint(UInt64(stamp.hybrid.era)) }
    let span = bytes.span.bytes
    return [UInt8](unsafeUninitializedCapacity: stampedByteCountMax) { target, byteCount in
      var output = RecordOutput(target)
      var (offset, number) = (0, 0)
      while offset < span.byteCount {
        let header = UInt32(
          littleEndian: span.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
        let payload = offset + Self.headByteCount
        let end = payload + Int(header & 0xff_ffff)
        let start = output.count
        output.append(header)
        output.append(span.unsafeLoad(fromByteOffset: payload - 1, as: UInt8.self))
        output.append(reading.bytes.span.bytes)
        output.append(varint: stamp.hybrid.advanced(by: number).logical)
        if era.count > 0 { output.append(era.bytes.span.bytes) }
        output.append(span.extracting(payload..<end))
        let length = UInt32(output.count - start - Record.headerByteCount)
        output.put(length | header & 0xff00_0000, at: start)
        (offset, number) = (end, number + 1)
      }
      byteCount = output.count
    }
  }
}

extension [SubmittedRecords] {
  /// Adds a payment to the last submission, or to a new one if that is full.
  package mutating func append(_ draft: PaymentDraft) {
    append(draft.isNarrow ? (.payment, draft.flags, draft.payload) : ClientOperation(draft).parts)
  }

  /// The same for any operation.
  package mutating func append(_ operation: ClientOperation) { append(operation.parts) }

  /// The same for the parts of a record.
  mutating func append(_ kind: EventKind = .payment, flags: UInt8, _ payload: borrowing RawSpan) {
    if isEmpty || !self[count - 1].hasRoom(for: payload.byteCount) { append(SubmittedRecords()) }
    self[count - 1].append(kind, flags: flags, payload)
  }

  private mutating func append(_ parts: (kind: EventKind, flags: UInt8, payload: [UInt8])) {
    let payload = parts.payload
    append(parts.kind, flags: parts.flags, payload.span.bytes)
  }
}

extension SubmittedRecords {
  /// The IDs and fingerprints of the records, in order.
  package var identities: [Identity] {
    if let identity { return [identity] }
    return map { payload, flags, bytes throws(DecodeError) in
      let payment = try TransferView(payload: payload, flags: flags, .unset, in: bytes)
      return Identity(id: payment.id(in: bytes), fingerprint: payment.fingerprint(in: bytes))
    } other: { view, bytes in
      Identity(id: view.id(in: bytes), fingerprint: view.fingerprint(in: bytes))
    }
  }

  /// The keys and times of the IDs, in order.
  package var keys: [(key: TransactionKey, time: IDTime?)] {
    map(plain: TransactionKey.timed) { view, bytes in
      let id = view.id(in: bytes)
      return (TransactionKey(id), IDTime(id))
    }
  }

  /// A value for each record, in order. `plain` gets the payload and the flags of a plain payment.
  private func map<R>(
    plain: (ByteReader, UInt8, borrowing RawSpan) throws(DecodeError) -> R,
    other: (OperationView, borrowing RawSpan) -> R
  ) -> [R] {
    var found: [R] = []
    found.reserveCapacity(count)
    let span = bytes.span.bytes
    forEachRecord { record in
      let kind = span.unsafeLoad(fromByteOffset: record.lowerBound + 3, as: UInt8.self)
      let flags = span.unsafeLoad(fromByteOffset: record.lowerBound + 4, as: UInt8.self)
      let payload = ByteReader(record.lowerBound + Self.headByteCount..<record.upperBound)
      do throws(DecodeError) {
        if kind != EventKind.payment.rawValue, let kind = EventKind(rawValue: kind) {
          let view = try OperationView(kind, payload: payload, flags: flags, .unset, in: span)
          found.append(other(view, span))
        } else {
          found.append(try plain(payload, flags, span))
        }
      } catch {
        preconditionFailure("only checked records are submitted")
      }
    }
    return found
  }

  private func forEachRecord(_ body: (Range<Int>) -> Void) {
    let span = bytes.span.bytes
    var offset = 0
    while offset < span.byteCount {
      let header = UInt32(
        littleEndian: span.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
      let end = offset + Self.headByteCount + Int(header & 0xff_ffff)
      body(offset..<end)
      offset = end
    }
  }

  /// The records without those at `places`, which ascend.
  package func without(_ places: [Int]) -> SubmittedRecords {
    var rest = SubmittedRecords()
    var left = places[...]
    var number = 0
    forEachRecord { record in
      if left.first == number {
        left.removeFirst()
      } else {
        rest.bytes += bytes[record]
        rest.count += 1
      }
      number += 1
    }
    return rest
  }
}

extension Stamp {
  /// Any stamp, to read payments that have none yet.
  package static let unset = Stamp(
    reading: ClockReading(
      rawNanoseconds: 0, correctionNanoseconds: 0, boundNanoseconds: 0, epoch: 0,
      status: .unsynchronized, reference: .local), hybrid: .zero, node: NodeID(0))
}

/// Writes records into memory of sufficient size. Every write is bounds-checked.
private struct RecordOutput {
  private let target: UnsafeMutableRawBufferPointer
  private(set) var count = 0

  init(_ target: UnsafeMutableBufferPointer<UInt8>) {
    self.target = UnsafeMutableRawBufferPointer(target)
  }

  @inline(__always)
  mutating func append(_ value: some FixedWidthInteger & BitwiseCopyable) {
    target.storeBytes(of: value.littleEndian, toByteOffset: count, as: type(of: value))
    count += value.bitWidth / 8
  }

  @inline(__always)
  mutating func append(varint value: UInt32) {
    var rest = value
    while rest >= 0x80 {
      append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    append(UInt8(truncatingIfNeeded: rest))
  }

  @inline(__always)
  mutating func append(_ bytes: borrowing RawSpan) {
    let place = UnsafeMutableRawBufferPointer(rebasing: target[count..<count + bytes.byteCount])
    bytes.withUnsafeBytes { place.copyMemory(from: $0) }
    count += bytes.byteCount
  }

  @inline(__always)
  func put(_ value: UInt32, at offset: Int) {
    target.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt32.self)
  }
}
