import Bytes
import SegmentLog
import Testing

/// Reads from a log whose positions do not all fit into memory.
@Suite struct PositionTests {
  private let files: MemoryFileSystem
  private let batches: [Batch]
  private let reader: LogReader<MemoryFileSystem>

  /// Five segments of 20 batches and 180 KB. Memory has the positions of two sealed ones at most.
  init() throws {
    var random = SeededGenerator(seed: 1)
    var leader = SampleLeader()
    let noise = (0..<9000).map { _ in UInt8.random(in: 0...255, using: &random) }
    batches = (0..<100).map { leader.batch(noise, count: 3, starts: $0.isMultiple(of: 20)) }
    files = try MemoryFileSystem.log(batches, sealing: true)
    let positions = LogPositions(heldCountMax: 6)
    _ = try MemoryStore.openItemwise(
      files, directory: directory, clusterID: cluster, recovery: RecoveryOptions(),
      positions: positions, visiting: { _ in })
    reader = LogReader(files, directory: directory, positions: positions)
  }

  /// A ledger that replays the log reads the payments that captures and refunds refer to.
  @Test func `the visitor of a recovery can read the batch before the one that it gets`() throws {
    var leader = SampleLeader()
    let small = (0..<100).map { leader.batch([UInt8](repeating: $0, count: 20), count: 1) }
    let files = try MemoryFileSystem.log(small, sealing: false)
    let positions = LogPositions()
    let reader = LogReader(files, directory: directory, positions: positions)
    var announced = [LogIndex]()
    var read = [[UInt8]]()
    _ = try MemoryStore.openItemwise(
      files, directory: directory, clusterID: cluster, recovery: RecoveryOptions(),
      positions: positions
    ) { item in
      if case .upcoming(let batches) = item { announced += batches.map(\.index) }
      guard case .batch(let batch) = item, batch.index > LogIndex(1) else { return }
      #expect(announced.contains(batch.index))
      read += try reader.batches(from: LogIndex(batch.index.rawValue - 1), byteLimit: 1).map(
        \.bytes)
    }
    #expect(read == small.dropLast().map(\.bytes))
  }

  /// Finds a batch by its last event, and returns the number of reads.
  private func readCount(_ number: Int) throws -> Int {
    let before = files.readCount
    let header = batches[number].header
    #expect(try reader.batch(containing: header.lastSequence)?.header == header)
    return files.readCount - before
  }

  @Test func `a batch takes one read, and four more for evicted positions`() throws {
    for segment in [0, 1, 2, 3, 0] {
      let counts = try (0..<20).map { try readCount(20 * segment + $0) }
      #expect(counts == [5] + Array(repeating: 1, count: 19), "segment \(segment)")
    }
    #expect(try readCount(99) == 1, "the unsealed segment keeps its positions")
    #expect(try reader.batch(containing: EventSequence(301)) == nil)
  }

  @Test func `the lengths of segments that were just sealed take no read`() throws {
    let files = MemoryFileSystem()
    var store = try MemoryStore.open(files, directory: directory, clusterID: cluster) { _ in }
    try store.append(batches)
    try store.sealAll()
    let before = files.readCount
    let extents = try LogReader(files, directory: directory, positions: store.positions).extents()
    #expect(files.readCount == before)
    #expect(extents.map(\.isSealed) == [true, true, true, true, false])
    #expect(Int(extents[0].byteCount) == files.bytes(files.path(1))?.count)
  }

  @Test func `a sealed segment that was cut short is still listed as sealed`() throws {
    let files = MemoryFileSystem()
    var store = try MemoryStore.open(files, directory: directory, clusterID: cluster) { _ in }
    try store.append(batches)
    try store.sealAll()
    try files.open(files.path(21), .update).truncate(to: 7)
    let extents = try LogReader(files, directory: directory, positions: store.positions).extents()
    #expect(extents[1].isSealed && extents[1].byteCount == 7)
  }

  @Test(arguments: [false, true])
  func `every batch is found, also if the footers are damaged`(isDamaged: Bool) throws {
    for first in [1, 21, 41, 61] as [UInt64] where isDamaged {
      var bytes = try #require(files.bytes(files.path(first)))
      bytes[bytes.count - 20] ^= 1
      files.put(files.path(first), bytes)
    }
    var random = SeededGenerator(seed: 2)
    for header in batches.map(\.header).shuffled(using: &random) {
      #expect(try reader.batches(from: header.index, byteLimit: 1).first?.header == header)
      #expect(try reader.index(containing: header.firstSequence) == header.index)
      #expect(try reader.batch(containing: header.firstSequence)?.header == header)
    }
  }
}
