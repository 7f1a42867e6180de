public import Bytes

extension Stamp {
  /// Most bytes that ``encode(into:)`` writes.
  public static let encodedByteCountMax = 1 + 3 + 5 + 8 + 10 + 10 + 10 + 5 + 5

  /// Appends the canonical encoding. Each stamp has exactly one.
  ///
  /// | field | form |
  /// | --- | --- |
  /// | clock | u8: status in bits 0–1, reference in bits 2–3, bit 4 if an era follows |
  /// | node | varint |
  /// | epoch | varint |
  /// | raw | i64 little-endian, nanoseconds since 1970 |
  /// | correction | zigzag varint, nanoseconds |
  /// | bound | varint, nanoseconds |
  /// | HLC wall − corrected | zigzag varint, nanoseconds |
  /// | HLC logical | varint |
  /// | HLC era | varint, above 0; only with bit 4 |
  @inlinable public func encode(into writer: inout ByteWriter) {
    encodeReading(into: &writer)
    writer.varint(UInt64(hybrid.logical))
    if hybrid.era > 0 { writer.varint(UInt64(hybrid.era)) }
  }

  /// Appends the part of the encoding before the logical time. It is the same for all events that
  /// one node stamps together.
  @inlinable public func encodeReading(into writer: inout ByteWriter) {
    writer.integer(
      reading.status.rawValue | reading.reference.rawValue << 2 | (hybrid.era > 0 ? 16 : 0))
    writer.varint(UInt64(node.rawValue))
    writer.varint(UInt64(reading.epoch))
    writer.integer(reading.rawNanoseconds)
    writer.signedVarint(reading.correctionNanoseconds)
    writer.varint(UInt64(bitPattern: reading.boundNanoseconds))
    writer.signedVarint(hybrid.wallNanoseconds &- reading.correctedNanoseconds)
  }

  /// Reads a stamp. Rejects every encoding that ``encode(into:)`` does not produce.
  @inlinable public init(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    let start = reader.offset
    let clock = try reader.integer(UInt8.self, in: bytes)
    guard clock < 32, let status = ClockStatus(rawValue: clock & 3),
      let reference = ClockReference(rawValue: clock >> 2 & 3)
    else { throw .invalidField("stamp.clock", offset: start) }
    let node = try reader.varint(in: bytes)
    guard node <= UInt64(NodeID.countMax) else {
      throw .invalidField("stamp.node", offset: start)
    }
    let epoch = try reader.varint(in: bytes)
    let raw = try reader.integer(Int64.self, in: bytes)
    let correction = try reader.signedVarint(in: bytes)
    let bound = try reader.varint(in: bytes)
    let wallAhead = try reader.signedVarint(in: bytes)
    let logical = try reader.varint(in: bytes)
    let era = clock & 16 == 0 ? 0 : try reader.varint(in: bytes)
    guard epoch <= UInt64(UInt32.max), bound <= UInt64(Int64.max),
      logical <= UInt64(UInt32.max), era <= UInt64(UInt32.max), (era > 0) == (clock & 16 != 0)
    else { throw .invalidField("stamp", offset: start) }
    reading = ClockReading(
      rawNanoseconds: raw, correctionNanoseconds: correction,
      boundNanoseconds: Int64(bitPattern: bound), epoch: UInt32(truncatingIfNeeded: epoch),
      status: status, reference: reference)
    hybrid = HybridTimestamp(
      era: UInt32(truncatingIfNeeded: era), wallNanoseconds: raw &+ correction &+ wallAhead,
      logical: UInt32(truncatingIfNeeded: logical))
    self.node = NodeID(UInt16(truncatingIfNeeded: node))
  }
}
