import Bytes
import Evidence

/// Opens consecutive batches of a file together (<doc:0003-each-byte-is-hashed-once>).
///
/// The hash of a batch is that of one long message, whose blocks depend on each other. Vector
/// instructions hash the messages of eight or sixteen batches at once. That is about three times as
/// fast as one after the other with SHA instructions, and gains more without them.
///
/// Small batches have too few records to fill the lanes, so they are opened as a ``BatchRun``.
///
/// The headers that it reads ahead are not checked here: a batch is only returned to a caller that
/// has the same header.
/// It keeps only valid batches. Its caller opens any other batch alone, and so finds the fault.
struct BatchesAhead {
  /// A batch whose hash is verified. It is a class, because its header is expensive to copy.
  final class Opened: Sendable {
    let header: BatchHeader
    let records: [UInt8]
    /// Its part of the leaf hashes of its group.
    fileprivate let leafRange: Range<Int>
    /// Where its bytes were. Another copy of the batch may be damaged.
    fileprivate let address: Int

    fileprivate init(
      _ header: BatchHeader, _ bytes: borrowing RawSpan, records: borrowing RawSpan, firstLeaf: Int
    ) {
      self.header = header
      self.records = records.withUnsafeBytes { [UInt8]($0) }
      leafRange = firstLeaf..<firstLeaf + header.count
      address = BatchesAhead.address(of: bytes)
    }
  }

  /// No batch joins a group that has so many bytes of records and leaf hashes.
  private static let byteCountMax = 12 << 20

  private let countMax: Int
  private var ready: ArraySlice<Opened> = []
  /// The leaf hashes of all batches of the group.
  private var groupLeaves: [Digest256] = []
  private var runs = RunOpener()

  /// `countMax`: most large batches of a group; with 1 no batch is opened here.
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
    if !isNext(header, bytes) {
      ready = []
      if header.count >= BatchRun.largeEventCount {
        openGroup(bytes, &decompressor, &leaves)
      } else {
        openSmallGroup(bytes, &decompressor)
      }
      guard isNext(header, bytes) else { return nil }
    }
    // The thread may apply the whole group before it hashes again.
    [Digest256Hasher].keepWarm()
    return ready.popFirst()
  }

  /// The leaf hashes of the batch that was taken last.
  func leaves(of batch: Opened) -> [Digest256] { Array(groupLeaves[batch.leafRange]) }

  private func isNext(_ header: BatchHeader, _ bytes: borrowing RawSpan) -> Bool {
    guard let next = ready.first else { return false }
    return next.address == Self.address(of: bytes) && next.header == header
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
      let header = BatchHeader.decodeUnchecked(at: offset, in: bytes)
    {
      let batch = bytes.extracting(droppingFirst: offset)
      guard header.batchByteCount <= batch.byteCount,
        decompressor.decompress(
          batch.extracting(BatchHeader.byteCount..<header.batchByteCount),
          byteCount: header.recordsByteCount),
        leaves.hash(decompressor.output.bytes, count: header.count, into: &noList)
      else { break }
      let opened = Opened(
        header, batch, records: decompressor.output.bytes, firstLeaf: groupLeaves.count)
      groupLeaves += leaves.hashes
      ends.append(groupLeaves.count)
      group.append(opened)
      hashers.append(Digest256Hasher(batchHeader: batch))
      offset += header.batchByteCount
      byteCount += header.recordsByteCount + header.count * Digest256.byteCount
    }
    hashers.update(groupLeaves, ends: ends)
    ready = group.prefix(zip(group, hashers).prefix { $0.header.hash == $1.finalize() }.count)
  }

  /// The same for small batches. The group also ends before a large one.
  private mutating func openSmallGroup(
    _ bytes: borrowing RawSpan, _ decompressor: inout FrameDecompressor
  ) {
    let headers: [BatchHeader] = BatchRun.smallHeaders(in: bytes) {
      BatchHeader.decodeUnchecked(at: $0, in: bytes)
    }
    guard let run = runs.open(headers, in: bytes, &decompressor) else { return }
    groupLeaves = run.leaves
    var offset: Int = 0
    var leaf: Int = 0
    run.forEach { header, records in
      ready.append(
        Opened(header, bytes.extracting(droppingFirst: offset), records: records, firstLeaf: leaf))
      offset += header.batchByteCount
      leaf += header.count
      return true
    }
  }

  private static func address(of bytes: borrowing RawSpan) -> Int {
    bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
  }
}
