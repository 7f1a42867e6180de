import LedgerRecords
import Bytes

/// The steps in a snapshot: an item for each facts with their shares, then one of u8 0 and
/// the number of movements.
extension StepTable {
  func write<E: Error>(
    to pieces: inout PieceBuffer, _ emit: (borrowing RawSpan) throws(E) -> Void
  ) throws(E) {
    var writer = ByteWriter()
    pieces.start(.steps)
    for facts in parts.joined() {
      shares.store(facts, into: &writer)
      try pieces.append(writer.bytes, emit)
      writer.bytes.removeAll(keepingCapacity: true)
    }
    writer.integer(UInt8(0))
    writer.varint(movementCount)
    try pieces.append(writer.bytes, emit)
    try pieces.finish(emit)
  }

  /// Loads items. `last` is the id of the facts before them. Returns true after the last item.
  mutating func load(
    _ itemCount: Int, from reader: inout ByteReader, in piece: borrowing RawSpan,
    _ head: LedgerSnapshotHead, after last: inout StepID
  ) throws(DecodeError) -> Bool {
    for item in 1...itemCount {
      guard let facts = try shares.load(from: &reader, in: piece, accountCount: head.accountCount)
      else {
        movementCount = try reader.varint(in: piece)
        guard movementCount >> 62 == 0, item == itemCount else {
          throw .invalidField("ledger.steps", offset: 0)
        }
        return true
      }
      guard facts.id > last, facts.id.sequence <= head.lastSequence else {
        throw .invalidField("ledger.step", offset: reader.offset)
      }
      set(facts)
      last = facts.id
    }
    return false
  }
}
