import Bytes
import Glibc
import HostFiles
import HybridTime
import Testing

@testable import SegmentLog

/// The output and exit status of a shell command.
private func shell(_ command: String) -> (output: [UInt8], status: Int32) {
  guard let pipe = popen(command, "r") else { return ([], -1) }
  var output: [UInt8] = []
  var buffer = [UInt8](repeating: 0, count: 1 << 16)
  while true {
    let count = fread(&buffer, 1, buffer.count, pipe)
    if count == 0 { break }
    output.append(contentsOf: buffer[..<count])
  }
  return (output, pclose(pipe))
}

private let hasLZ4 = shell("command -v lz4").status == 0

@Suite struct FormatTests {
  @Test func `a batch has the golden bytes`() throws {
    var leader = SampleLeader()
    let batch = leader.batch(Array("hello".utf8))
    #expect(batch.bytes.hexadecimal == goldenBatch)
    #expect(batch.header.batchByteCount == batch.bytes.count)
    var opener = BatchOpener()
    let opened = try opener.open(batch.bytes)
    #expect(opened.header == batch.header)
    #expect(opened.records == [5, 0, 0, 0] + Array("hello".utf8))
  }

  @Test func `a file header and a footer have the golden bytes`() throws {
    var leader = SampleLeader()
    let system = try MemoryFileSystem.log(
      [leader.batch(Array("hello".utf8)), leader.batch([], starts: true)], sealing: true)
    let bytes = try #require(system.bytes(system.path(1)))
    let batchEnd = 96 + goldenBatch.utf8.count / 2
    #expect(bytes[..<96].hexadecimal == goldenFileHeader)
    #expect(bytes[96..<batchEnd].hexadecimal == goldenBatch)
    #expect(bytes[batchEnd...].hexadecimal == goldenFooter)
  }

  @Test func `the memory of an opener is used again`() async {
    await #expect(processExitsWith: .success) {
      /// The process's memory for data, bytes (proc(5), statm).
      func byteCount() -> Int {
        let text = String(decoding: shell("cat /proc/\(getpid())/statm").output, as: UTF8.self)
        return (Int(text.split(separator: " ")[5]) ?? 0) * 4096
      }
      var leader = SampleLeader()
      let batch = leader.batch(Array("hello".utf8))
      var kept: [[UInt8]] = []
      let before = byteCount()
      for number in 0..<5000 {
        var opener = BatchOpener()
        // Lies behind the opener's memory, so that the heap cannot shrink.
        kept.append([UInt8](repeating: 1, count: 40 + number % 700))
        let records = try opener.open(batch.bytes).records
        precondition(records.count == 9)
      }
      let grown = byteCount() - before
      precondition(grown < 64 << 20, "grown by \(grown) bytes with \(kept.count) arrays")
    }
  }

  @Test func `an empty batch consists of its header`() throws {
    var leader = SampleLeader()
    let batch = leader.batch([])
    #expect(batch.bytes.count == BatchHeader.byteCount)
    #expect(batch.header.lastSequence == .zero)
    var opener = BatchOpener()
    #expect(try opener.open(batch.bytes).records.isEmpty)
  }

  @Test func `the largest batch fits its limits, compressible or not`() throws {
    var random = SeededGenerator(seed: 4)
    let noise = (0..<SegmentFormat.recordsByteCountMax).map { _ in
      UInt8.random(in: 0...255, using: &random)
    }
    var leader = SampleLeader()
    var opener = BatchOpener()
    for content in [noise, [UInt8](repeating: 7, count: noise.count)] {
      // One record, so that all other bytes are its body.
      let length = UInt32(content.count - 4).littleEndian
      let records = withUnsafeBytes(of: length) { Array($0) } + content.dropFirst(4)
      let batch = leader.batch(records, isFramed: true)
      #expect(batch.bytes.count <= SegmentFormat.batchByteCountMax)
      #expect(try opener.open(batch.bytes).records == records)
    }
  }

  @Test func `a batch that exceeds a limit is not built`() throws {
    var builder = BatchBuilder()
    func fields(index: UInt64, commit: UInt64, count: Int) -> BatchFields {
      BatchFields(
        startsSegment: true, index: LogIndex(index), term: Term(1),
        firstSequence: EventSequence(1), count: count, commit: LogIndex(commit),
        stamp: sampleStamp(1), correctedMin: 0, correctedMax: 0, hybridMax: .zero,
        previousHash: .zero)
    }
    let long = [UInt8](repeating: 1, count: SegmentFormat.recordsByteCountMax + 1)
    #expect(throws: BatchError.recordsTooLarge(byteCount: long.count)) {
      _ = try builder.build(fields(index: 1, commit: 0, count: 1), records: long)
    }
    #expect(throws: BatchError.invalidField(.commit)) {
      _ = try builder.build(fields(index: 1, commit: 1, count: 1), records: [1])
    }
    #expect(throws: BatchError.invalidField(.count)) {
      _ = try builder.build(fields(index: 1, commit: 0, count: 2), records: [1])
    }
    #expect(throws: BatchError.invalidField(.index)) {
      _ = try builder.build(fields(index: 0, commit: 0, count: 1), records: [1])
    }
  }

  @Test func `a batch with a flipped bit or missing bytes is refused`() {
    var leader = SampleLeader()
    let batch = leader.batch(Array("abcabcabcabcabcabcabcabcabcabcabc, and so on".utf8))
    var opener = BatchOpener()
    for position in batch.bytes.indices {
      for bit in 0..<8 {
        var bytes = batch.bytes
        bytes[position] ^= 1 << bit
        #expect(throws: BatchError.self, "byte \(position) bit \(bit)") {
          _ = try opener.open(bytes)
        }
      }
      #expect(throws: BatchError.self) { _ = try opener.open(Array(batch.bytes[..<position])) }
    }
    #expect(throws: BatchError.trailingBytes(byteCount: 1)) {
      _ = try opener.open(batch.bytes + [0])
    }
  }

  @Test(.enabled(if: hasLZ4, "the lz4 command is not installed: apt install lz4"))
  func `lz4 prints the records of unsealed and sealed segments`() throws {
    let place = "/tmp/segment-log-\(getpid())-lz4"
    defer { _ = shell("rm -r \(place)") }
    var leader = SampleLeader()
    let batches = leader.batches(7, every: 3) + [leader.batch([])]
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: place, clusterID: cluster
    ) { _ in }
    try store.append(batches)
    func expectRecords() {
      for range in [0..<3, 3..<6, 6..<8] {
        let id = SegmentID(batches[range.lowerBound].index)
        let result = shell("lz4 -dc \(place)/\(id.fileName)")
        #expect(result.status == 0)
        #expect(result.output == batches[range].flatMap(\.records))
      }
    }
    expectRecords()
    try store.sealAll()
    expectRecords()
  }

  /// `byteValueCount` determines how well the records compress.
  @Test(
    .enabled(if: hasLZ4, "the lz4 command is not installed: apt install lz4"),
    arguments: [60 << 10, (60 << 10) + 1, 64 << 10, 300_000, SegmentFormat.recordsByteCountMax],
    [4, 256] as [UInt64])
  func `lz4 prints the batches after a long one`(byteCount: Int, byteValueCount: UInt64) throws {
    var random = SeededGenerator(seed: 1)
    let records = (0..<byteCount).map { _ in UInt8(random.next() % byteValueCount) }
    try expectPrintedTwice(records, name: "\(byteCount)-\(byteValueCount)")
  }

  /// The last block, or the end of the only one, compresses well.
  @Test(
    .enabled(if: hasLZ4, "the lz4 command is not installed: apt install lz4"),
    arguments: [1, 3000])
  func `lz4 prints the batches after one with a long first block`(shortCount: Int) throws {
    var (writer, random) = (ByteWriter(), SeededGenerator(seed: 1))
    for length in [200_000] + Array(repeating: 40, count: shortCount) {
      writer.integer(UInt32(length) | 1 << 24)
      writer.bytes += (0..<length).map { $0 < 100 ? 0 : UInt8(random.next() % 16) }
    }
    try expectPrintedTwice(writer.bytes, name: "first-\(shortCount)")
  }

  private func expectPrintedTwice(_ records: [UInt8], name: String) throws {
    let (path, byteCount) = ("/tmp/segment-log-\(getpid())-lz4-\(name)", records.count)
    defer { unlink(path) }
    var compressor = FrameCompressor(level: 0)
    let frame = Array(compressor.compress(records.span.bytes))
    var decompressor = FrameDecompressor()
    let isDecoded = decompressor.decompress(frame.span.bytes, byteCount: byteCount)
    #expect(isDecoded && frame.count <= SegmentFormat.frameByteCountMax)
    let frames = frame + frame
    try PosixFileSystem().open(path, .create).write(frames.span.bytes, at: 0)
    let result = shell("lz4 -dc \(path)")
    let isSame = result.output == records + records
    #expect(result.status == 0 && isSame)
  }
}
