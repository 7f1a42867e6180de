import Bytes
import Testing

@testable import SegmentLog

/// One event is read without the other blocks of its batch.
@Suite struct BlockTests {
  private func records(_ lengths: [Int]) -> [[UInt8]] {
    var random = SeededGenerator(seed: 1)
    return lengths.map { length in
      var writer = ByteWriter()
      writer.integer(UInt32(length) | 1 << 24)
      return writer.bytes + (0..<length).map { _ in UInt8(random.next() % 16) }
    }
  }

  private func batch(_ records: [[UInt8]]) -> Batch {
    var leader = SampleLeader()
    return leader.batch(Array(records.joined()), count: records.count, isFramed: true)
  }

  private func reader(_ files: MemoryFileSystem) throws -> LogReader<MemoryFileSystem> {
    let positions = LogPositions()
    _ = try MemoryStore.openItemwise(
      files, directory: directory, clusterID: cluster, recovery: RecoveryOptions(),
      positions: positions, visiting: { _ in })
    return LogReader(files, directory: directory, positions: positions)
  }

  /// Checks about 50 events, and returns the most bytes of a part.
  private func check(_ all: [[UInt8]], in batch: Batch) throws -> Int {
    let reader = try reader(MemoryFileSystem.log([batch], sealing: false))
    #expect(try reader.part(containing: EventSequence(UInt64(all.count) + 1)) == nil)
    let places = Array(stride(from: 0, to: all.count, by: all.count / 50 + 1)) + [all.count - 1]
    return try places.map { place in
      let sequence = EventSequence(UInt64(place) + 1)
      let part = try #require(try reader.part(containing: sequence))
      let isRight = Array(part.records[part.range(of: sequence)]) == all[place]
      #expect(isRight, "event \(sequence.rawValue)")
      return part.records.count
    }.max() ?? 0
  }

  @Test(arguments: [1, 2, 255, 256, 257, 4000, 8192])
  func `records of one size are found in blocks of 32 KiB`(count: Int) throws {
    let all = records(Array(repeating: 124, count: count))
    #expect(try check(all, in: batch(all)) <= 32 << 10 + 128)
  }

  @Test(arguments: [
    [65_000, 1, 1], [1, 1, 65_000], [200_000, 200_000, 1], [0, 70_000, 0, 0, 9],
  ])
  func `records of very different sizes are found`(lengths: [Int]) throws {
    let all = records(lengths + lengths.map { _ in 3 } + lengths)
    _ = try check(all, in: batch(all))
  }

  @Test func `a frame with one long block is read whole`() throws {
    let all = records(Array(repeating: 124, count: 1000))
    let divided = batch(all)
    let bytes = Array(all.joined())
    var compressor = FrameCompressor(level: 0)
    let frame = Array(compressor.compress(bytes.span.bytes, blockEnds: [bytes.count]))
    let header = BatchHeader(
      fields: divided.header.fields, recordsByteCount: bytes.count, hash: divided.header.hash,
      frameByteCount: frame.count)
    var writer = ByteWriter()
    BatchHeader.encodeHashed(header.fields, recordsByteCount: bytes.count, into: &writer)
    header.encodeRest(into: &writer)
    let whole = Batch(
      header: header, bytes: writer.bytes + frame, records: bytes, leaves: divided.leaves)
    #expect(try check(all, in: whole) == bytes.count)
  }

  @Test func `a damaged block is an error, and does not concern the others`() throws {
    let files = try MemoryFileSystem.log(
      [batch(records(Array(repeating: 124, count: 1000)))], sealing: false)
    let reader = try reader(files)
    var bytes = try #require(files.bytes(files.path(1)))
    bytes[bytes.count - 100] ^= 1
    files.put(files.path(1), bytes)
    #expect(try reader.part(containing: EventSequence(1))?.events.lowerBound == EventSequence(1))
    #expect(throws: LogError.self) { try reader.part(containing: EventSequence(1000)) }
  }
}
