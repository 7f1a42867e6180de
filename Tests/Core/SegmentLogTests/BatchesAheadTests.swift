import Bytes
import Evidence
import Testing

@testable import SegmentLog

/// Batches that are opened together, against the same batches opened alone.
@Suite struct BatchesAheadTests {
  private struct Walk: Equatable {
    var records: [[UInt8]] = []
    var leaves: [[Digest256]] = []
    var fault: String?
  }

  /// Large, small and empty batches, some of them equally long.
  private static func batches(seed: UInt64) -> [Batch] {
    var random = SeededGenerator(seed: seed)
    var leader = SampleLeader()
    return (0..<20).map { number in
      let counts = [300, 300, 300, .random(in: 128...400, using: &random), 5, 0]
      let count = counts[number == 0 ? 0 : .random(in: counts.indices, using: &random)]
      let content = (0..<9 * count).map { _ in UInt8.random(in: 1...4, using: &random) }
      return leader.batch(content, count: count)
    }
  }

  private static func file(_ batches: [Batch]) throws -> [UInt8] {
    let system = try MemoryFileSystem.log(batches)
    let count = SegmentHeader.byteCount + batches.reduce(0) { $0 + $1.bytes.count }
    return try system.open(system.path(1), .read).read(at: 0, count: count)
  }

  private static func walk(_ file: [UInt8], aheadCountMax: Int) throws -> Walk {
    let start = SegmentSummary(header: try SegmentHeader.decode(file.span.bytes), lastTerm: .zero)
    var walker = SegmentWalker(after: start, aheadCountMax: aheadCountMax)
    var walk = Walk()
    do throws(SegmentFault) {
      while case .batch = try walker.next(in: file.span.bytes) {
        var records: [UInt8] = [1]
        walker.copyRecords(into: &records)
        let lent = walker.withRecords { $0.withUnsafeBytes { Array($0) } }
        #expect(lent == records)
        walk.records.append(records)
        walk.leaves.append(walker.leaves)
      }
    } catch {
      walk.fault = "\(error)"
    }
    #expect(try walkInRuns(file) == walk)
    return walk
  }

  private static func walkInRuns(_ file: [UInt8]) throws -> Walk {
    let start = SegmentSummary(header: try SegmentHeader.decode(file.span.bytes), lastTerm: .zero)
    var walker = SegmentWalker(after: start, aheadCountMax: 1)
    var walk = Walk()
    do throws(SegmentFault) {
      while true {
        let offset = walker.offset
        if let run = walker.nextRun(in: file.span.bytes) {
          let batches = run.batches(in: file.span.bytes.extracting(droppingFirst: offset))
          #expect(batches.flatMap(\.bytes) == Array(file[offset..<walker.offset]))
          walk.records += batches.map(\.records)
          walk.leaves += batches.map(\.leaves)
          continue
        }
        guard case .batch = try walker.next(in: file.span.bytes) else { break }
        walk.records.append(walker.withRecords { $0.withUnsafeBytes { Array($0) } })
        walk.leaves.append(walker.leaves)
      }
    } catch {
      walk.fault = "\(error)"
    }
    return walk
  }

  @Test func `a chain of small batches ends at its limit, and before a batch of another log`() {
    var leader = SampleLeader()
    var other = SampleLeader()
    let batches = (0..<70).map { leader.batch([UInt8](repeating: $0, count: 20), count: 1) }
    let others = (1..<70).map { other.batch([UInt8](repeating: $0, count: 20), count: 1) }
    let whole = batches.flatMap(\.bytes)
    var opener = BatchOpener()
    for (limit, count) in [(1, 1), (9, 9), (1_000, BatchRun.countMax)] {
      let run = opener.openChain(at: 0, in: whole.span.bytes, countMax: limit)
      #expect(run?.records == batches[..<count].flatMap(\.records))
    }
    let mixed = (batches[..<5] + others[5...]).flatMap(\.bytes)
    let run = opener.openChain(at: 0, in: mixed.span.bytes, countMax: 64)
    #expect(run?.headers == batches[..<5].map(\.header))
  }

  @Test(arguments: [2, 3, 8, 16], [1, 2, 3] as [UInt64])
  func `the records and leaves are those that were written`(count: Int, seed: UInt64) throws {
    let batches = Self.batches(seed: seed)
    let walk = try Self.walk(Self.file(batches), aheadCountMax: count)
    #expect(walk == Walk(records: batches.map(\.records), leaves: batches.map(\.leaves)))
  }

  /// If it refused them, its caller would open each alone, with the same results.
  @Test(arguments: [2, 8, 16], [1, 20, 300])
  func `it opens all batches of a valid file`(countMax: Int, size: Int) {
    var leader = SampleLeader()
    let batches = (0..<70).map {
      leader.batch([UInt8](repeating: $0, count: 3 * size), count: size)
    }
    let file = batches.flatMap(\.bytes)
    var ahead = BatchesAhead(countMax: countMax)
    var decompressor = FrameDecompressor()
    var leaves = EventLeaves()
    var offset = 0
    for batch in batches {
      let opened = ahead.take(
        batch.header, from: file.span.bytes.extracting(droppingFirst: offset), &decompressor,
        &leaves)
      #expect(
        opened?.records == batch.records && opened.map { ahead.leaves(of: $0) } == batch.leaves)
      offset += batch.bytes.count
    }
  }

  @Test func `a changed or cut file gives the same batches and the same fault`() throws {
    let whole = try Self.file(Self.batches(seed: 4))
    var random = SeededGenerator(seed: 4)
    for round in 0..<40 {
      var file = whole
      let place = Int.random(in: SegmentHeader.byteCount..<file.count, using: &random)
      if round.isMultiple(of: 5) { file.removeLast(file.count - place) } else { file[place] ^= 1 }
      let alone = try Self.walk(file, aheadCountMax: 1)
      let count = round.isMultiple(of: 2) ? 16 : 8
      #expect(try Self.walk(file, aheadCountMax: count) == alone, "byte \(place)")
    }
  }

  @Test func `every changed byte of a tiny batch is found, wherever it is in a group`() throws {
    var leader = SampleLeader()
    let batches = (0..<70).map { leader.batch([UInt8](repeating: $0, count: 20), count: 1) }
    let whole = try Self.file(batches)
    for byte in 0..<(batches.map(\.bytes.count).min() ?? 0) {
      let place = byte % batches.count
      let start = batches[..<place].reduce(SegmentHeader.byteCount) { $0 + $1.bytes.count }
      var file = whole
      file[start + byte] ^= 1
      let walk = try Self.walk(file, aheadCountMax: 16)
      #expect(walk.records.count == place && walk.fault != nil, "byte \(byte)")
      #expect(try walk == Self.walk(file, aheadCountMax: 1), "byte \(byte)")
    }
  }

  @Test func `the small batches of a frame are opened together, up to the first damaged one`() {
    var leader = SampleLeader()
    let batches = (0..<70).map { leader.batch([UInt8](repeating: $0, count: 20), count: 1) }
    var (whole, ranges) = ([UInt8](), [Range<Int>]())
    for batch in batches {
      whole += [0, 0, 0, 0] + batch.bytes
      ranges.append(whole.count - batch.bytes.count..<whole.count)
    }
    var opener = BatchOpener()
    let all = opener.openSmall(ranges, of: whole.span.bytes, recordsByteCountMax: .max)
    #expect(all.map(\.bytes) == batches.map(\.bytes) && all.map(\.leaves) == batches.map(\.leaves))
    #expect(all.map(\.records) == batches.map(\.records))
    let limit = 5 * batches[0].records.count
    let limited = opener.openSmall(ranges, of: whole.span.bytes, recordsByteCountMax: limit)
    #expect(limited.count == 5)
    for byte in 0..<(ranges.map(\.count).min() ?? 0) {
      var frame = whole
      frame[ranges[byte % 70].lowerBound + byte] ^= 1
      let opened = opener.openSmall(ranges, of: frame.span.bytes, recordsByteCountMax: .max)
      #expect(opened.count == byte % 70, "byte \(byte)")
    }
  }

  /// A changed byte fails the checksum of its frame. These frames are valid.
  @Test(arguments: 0..<18, [(8, 300), (16, 300), (16, 1), (8, 3)])
  func `other records under a batch's hash are refused, wherever it is in a group`(
    place: Int, group: (Int, Int)
  ) throws {
    let (countMax, size) = group
    var leader = SampleLeader()
    var forger = SampleLeader()
    let batches = (0..<18).map {
      leader.batch([UInt8](repeating: $0, count: 3 * size), count: size)
    }
    let other = forger.batch([UInt8](repeating: 99, count: 3 * size), count: size)
    let frame = other.bytes.dropFirst(BatchHeader.byteCount)
    let real = batches[place].header
    var forged = ByteWriter(capacity: other.bytes.count)
    BatchHeader.encodeHashed(real.fields, recordsByteCount: real.recordsByteCount, into: &forged)
    BatchHeader(
      fields: real.fields, recordsByteCount: real.recordsByteCount, hash: real.hash,
      frameByteCount: frame.count
    ).encodeRest(into: &forged)
    var parts = batches.map(\.bytes)
    parts[place] = forged.bytes + frame
    let file = try Array(Self.file(batches).prefix(SegmentHeader.byteCount)) + parts.joined()
    let walk = try Self.walk(file, aheadCountMax: countMax)
    #expect(walk.records == batches[..<place].map(\.records))
    #expect(walk.fault?.contains("hashMismatch") == true)
  }

  @Test func `a damaged copy of a batch that was opened ahead is refused`() throws {
    let batches = Self.batches(seed: 5)
    let file = batches.flatMap(\.bytes)
    var opener = BatchOpener(aheadCountMax: 8)
    try opener.decode(batches[0].header, batch: file.span.bytes)
    let second = batches[1]
    try #require(second.header.count > 0)
    var copy = second.bytes
    copy[BatchHeader.byteCount] ^= 1
    var found: BatchError?
    do throws(BatchError) { try opener.decode(second.header, batch: copy.span.bytes) } catch {
      found = error
    }
    #expect(found == .invalidFrame)
  }
}
