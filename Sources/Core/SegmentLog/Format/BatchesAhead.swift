import Bytes
import Evidence

/// Opens consecutive batches of a file together (<doc:0003-each-byte-is-hashed-once>).
///
/// The hash of a batch is that of one long message, whose blocks depend on each other. Vector
/// instructions hash the messages of eight or sixteen batches at once. That is about three times as
/// fast as one after the other with SHA instructions, and gains more without them.
///
/// It keeps only valid batches. Its caller opens any other batch alone, and so finds the fault.
struct BatchesAhead {
  /// A batch whose hash is verified.
  struct Opened {
    let header: BatchHeader
    let records: [UInt8]
    let leaves: [Digest256]
    /// Where its bytes were. Another copy of the batch may be damaged.
    fileprivate let address: Int
  }

  /// Fewest events of a batch with which a group begins. Smaller ones gain less than it costs to
  /// copy their records.
  static let eventCountMin = 128
  /// No batch joins a group that has so many bytes of records and leaf hashes.
  private static let byteCountMax = 12 << 20

  private let countMax: Int
  private var ready: ArraySlice<Opened> = []
  /// The leaf hashes of all batches of the group.
  private var groupLeaves: [Digest256] = []

  /// `countMax`: most batches of a group; with 1 no batch is opened here.
  init(countMax: Int) {
    precondition((1...[Digest256Hasher].countMax).contains(countMax), "a group cannot be so large")
    self.countMax = countMax
  }

  /// The batch with which `bytes` begin; nil if it is not opened here. `header` is its header.
  mutating func take(
    _ header: BatchHeader, from bytes: borrowing RawSpan, _ decompressor: inout FrameDecompressor,
    _ leaves: inout EventLeaves
  ) -> Opened? {
    guard countMax > 1 else { return nil }
    if ready.first?.address != Self.address(of: bytes) || ready.first?.header != header {
      ready = []
      if header.count >= Self.eventCountMin { openGroup(bytes, &decompressor, &leaves) }
    }
    guard ready.first?.header == header else { return nil }
    // The thread may apply the whole group before it hashes again.
    [Digest256Hasher].keepWarm()
    return ready.popFirst()
  }

  /// Opens the batches with which `bytes` begin, up to the first that is not valid.
  private mutating func openGroup(
    _ bytes: borrowing RawSpan, _ decompressor: inout FrameDecompressor, _ leaves: inout EventLeaves
  ) {
    groupLeaves.removeAll(keepingCapacity: true)
    var group: [Opened] = []
    var hashers: [Digest256Hasher] = []
    var ends: [Int] = []
    var (offset, byteCount) = (0, 0)
    var noList: Digest256Hasher?
    while group.count < countMax, byteCount < Self.byteCountMax,
      let header = try? BatchHeader.decode(at: offset, in: bytes),
      header.batchByteCount <= bytes.byteCount - offset
    {
      let batch = bytes.extracting(offset..<offset + header.batchByteCount)
      let frame = batch.extracting(droppingFirst: BatchHeader.byteCount)
      guard decompressor.decompress(frame, byteCount: header.recordsByteCount),
        leaves.hash(decompressor.output.bytes, count: header.count, into: &noList)
      else { break }
      groupLeaves += leaves.hashes
      ends.append(groupLeaves.count)
      group.append(
        Opened(
          header: header, records: Array(decompressor.output), leaves: leaves.hashes,
          address: Self.address(of: batch)))
      hashers.append(Digest256Hasher(batchHeader: batch))
      offset += header.batchByteCount
      byteCount += header.recordsByteCount + header.count * Digest256.byteCount
    }
    hashers.update(groupLeaves, ends: ends)
    ready = group.prefix(zip(group, hashers).prefix { $0.header.hash == $1.finalize() }.count)
  }

  private static func address(of bytes: borrowing RawSpan) -> Int {
    bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
  }
}
