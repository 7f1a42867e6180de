import Bytes
import HostFiles
import Testing

@testable import SegmentLog

/// Work that is divided between two threads gives the results of one thread.
@Suite struct BesideTests {
  private let thread = Beside { HostThread.inBackground($0) }

  @Test func `a large batch has the same bytes and leaves`() throws {
    var random = SeededGenerator(seed: 1)
    let content = (0..<BatchBuilder.besideByteCountMin).map { _ in
      UInt8.random(in: 1...4, using: &random)
    }
    var leader = SampleLeader()
    let alone = leader.batch(content, count: 3_000)
    var builder = BatchBuilder()
    let built = try builder.build(alone.header.fields, records: alone.records, beside: thread)
    #expect(built.bytes == alone.bytes)
    #expect(built.leaves == alone.leaves)
    #expect(throws: BatchError.invalidRecords) {
      try builder.build(alone.header.fields, records: alone.records.dropLast(), beside: thread)
    }
  }

  @Test(arguments: [0..<0, 4096..<8192, (4 << 20) - 4096..<(4 << 20) + 4096])
  func `a long file has the same bytes and unreadable sectors`(bad: Range<Int>) throws {
    var bytes = [UInt8](repeating: 7, count: (8 << 20) + 100)
    for place in stride(from: 0, to: bytes.count, by: 1_000) { bytes[place] = UInt8(place % 251) }
    let system = MemoryFileSystem()
    system.put("file", bytes)
    system.spoil("file", bad)
    let read = try SurvivingBytes(system.open("file", .read), beside: thread)
    bytes.replaceSubrange(bad, with: repeatElement(0, count: bad.count))
    let isSame = withExtendedLifetime(read) { Array(read.bytes.pointer) == bytes }
    #expect(isSame)
    #expect(read.unreadable.flatMap { $0 } == Array(bad))
  }
}
