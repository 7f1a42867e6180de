import Bytes
import HybridTime
import Testing

@Suite struct HybridClockTests {
  @Test func `stamps of a node always increase`() throws {  // Kulkarni et al. 2014, figure 5
    var clock = HybridClock(aheadNanosecondsMax: 1000, run: 0)
    let times: [Int64] = [10, 10, 9, 11, 11, 5, 200]
    var last = HybridTimestamp.zero
    for time in times {
      let stamp = clock.tick(correctedNanoseconds: time)
      #expect(stamp > last)
      #expect(stamp.wallNanoseconds >= time)
      last = stamp
    }
    #expect(last == HybridTimestamp(wallNanoseconds: 200, logical: 0))
  }

  @Test func `a new stamp is greater than the stamp of a received message`() throws {
    var clock = HybridClock(aheadNanosecondsMax: 1000, run: 0)
    let remote = HybridTimestamp(wallNanoseconds: 500, logical: 3)
    try clock.observe(remote, correctedNanoseconds: 100)
    #expect(clock.tick(correctedNanoseconds: 101) > remote)
  }

  @Test func `a remote stamp beyond the limit is refused and changes nothing`() throws {
    var clock = HybridClock(aheadNanosecondsMax: 1000, run: 0)
    #expect(throws: HybridClockError.remoteAhead(nanoseconds: 1001, limitNanoseconds: 1000)) {
      try clock.observe(
        HybridTimestamp(wallNanoseconds: 1101, logical: 0), correctedNanoseconds: 100)
    }
    #expect(clock.last == .zero)
    try clock.observe(
      HybridTimestamp(wallNanoseconds: 1100, logical: 0), correctedNanoseconds: 100)
  }

  @Test func `after a clock goes back, stamps continue after the last one`() {
    var clock = HybridClock(
      after: HybridTimestamp(wallNanoseconds: 5000, logical: 0), aheadNanosecondsMax: 1000, run: 0)
    #expect(
      clock.tick(correctedNanoseconds: 1000) == HybridTimestamp(wallNanoseconds: 5000, logical: 256)
    )
    #expect(
      clock.tick(correctedNanoseconds: 6000) == HybridTimestamp(wallNanoseconds: 6000, logical: 0))
  }

  @Test func `a clock ahead of agreed time stamps no later than the limit allows`() {
    var clock = HybridClock(aheadNanosecondsMax: 1000, run: 0)
    let stamp = clock.tick(correctedNanoseconds: 1_000_000, agreedNanoseconds: 5000)
    #expect(stamp == HybridTimestamp(wallNanoseconds: 6000, logical: 0))
    // If agreed time plus the limit overflows, corrected time is used.
    #expect(
      clock.tick(correctedNanoseconds: 7000, agreedNanoseconds: .max).wallNanoseconds == 7000)
  }

  @Test func `a new era begins at agreed time and is greater than all earlier stamps`() throws {
    let year: Int64 = 366 * 86_400_000_000_000
    var clock = HybridClock(
      after: HybridTimestamp(wallNanoseconds: year, logical: 3), aheadNanosecondsMax: 1000, run: 0)
    let before = clock.tick(correctedNanoseconds: 10)
    let first = clock.beginEra(correctedNanoseconds: 10, agreedNanoseconds: 10)
    #expect(first == HybridTimestamp(era: 1, wallNanoseconds: 10, logical: 0))
    #expect(first > before)
    // A message of the previous era changes nothing.
    try clock.observe(before, correctedNanoseconds: 11)
    #expect(clock.last == first)
    // A stamp that skips an era is refused.
    #expect(throws: HybridClockError.self) {
      try clock.observe(
        HybridTimestamp(era: 3, wallNanoseconds: 12, logical: 0), correctedNanoseconds: 12)
    }
  }

  @Test(arguments: [0, 1, 254, 255, 256, 700, UInt32.max - 3, .max])
  func `a restarted clock does not repeat stamps that its log lacks`(logical: UInt32) {
    let logged = HybridTimestamp(wallNanoseconds: 9000, logical: logical)
    var stamps: Set<HybridTimestamp> = []
    for run in UInt8.min ... .max {
      // The clock is behind the log, and no stamp of the earlier runs reached the log.
      var clock = HybridClock(after: logged, aheadNanosecondsMax: 1000, run: run)
      var last = logged
      for time: Int64 in [10, 10, 11, 9001, 9001, 9500] {
        let stamp = clock.tick(correctedNanoseconds: time)
        #expect(stamp > last)
        last = stamp
        #expect(stamps.insert(stamp).inserted)
      }
    }
  }

  @Test func `an overflow of the logical part increases the wall time`() throws {
    var clock = HybridClock(
      after: HybridTimestamp(wallNanoseconds: 7, logical: .max), aheadNanosecondsMax: 10, run: 0)
    #expect(
      clock.tick(correctedNanoseconds: 7)
        == HybridTimestamp(wallNanoseconds: 8, logical: 0))
  }
}

@Test func `the names of statuses and references are stable`() {  // answers and reports
  #expect(
    ClockStatus.allCases.map(\.name)
      == ["unsynchronized", "synchronized", "holdover", "disrupted"])
  #expect(ClockReference.allCases.map(\.name) == ["local", "cluster", "external"])
}

@Suite struct StampCodecTests {
  private static func random(using generator: inout SeededGenerator) -> Stamp {
    let shift = Int64.random(in: 0...62, using: &generator)
    return Stamp(
      reading: ClockReading(
        rawNanoseconds: .random(in: .min ... .max, using: &generator),
        correctionNanoseconds: .random(in: .min ... .max, using: &generator) >> shift,
        boundNanoseconds: .random(in: 0 ... .max, using: &generator) >> shift,
        epoch: .random(in: 0 ... .max, using: &generator),
        status: ClockStatus.allCases.randomElement(using: &generator) ?? .holdover,
        reference: ClockReference.allCases.randomElement(using: &generator) ?? .local),
      hybrid: HybridTimestamp(
        wallNanoseconds: .random(in: .min ... .max, using: &generator),
        logical: .random(in: 0 ... .max, using: &generator)),
      node: NodeID(.random(in: 0...NodeID.countMax, using: &generator)))
  }

  @Test func `every stamp round-trips through its encoding`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var generator = SeededGenerator(seed: seed)
    for _ in 0..<2000 {
      let stamp = Self.random(using: &generator)
      var writer = ByteWriter()
      stamp.encode(into: &writer)
      #expect(writer.count <= Stamp.encodedByteCountMax)
      var reader = ByteReader(writer.bytes.span.bytes)
      #expect(try Stamp(from: &reader, in: writer.bytes.span.bytes) == stamp, "seed \(seed)")
      #expect(reader.isAtEnd)
    }
  }

  @Test func `changed bytes are refused or are the canonical encoding of another stamp`() {
    let seed = UInt64.random(in: 0 ... .max)
    var generator = SeededGenerator(seed: seed)
    for _ in 0..<5000 {
      var writer = ByteWriter()
      Self.random(using: &generator).encode(into: &writer)
      var bytes = writer.bytes
      bytes[Int.random(in: 0..<bytes.count, using: &generator)] ^= UInt8(
        1 << Int.random(in: 0..<8, using: &generator))
      var reader = ByteReader(bytes.span.bytes)
      guard let stamp = try? Stamp(from: &reader, in: bytes.span.bytes) else { continue }
      var again = ByteWriter()
      stamp.encode(into: &again)
      #expect(again.bytes == Array(bytes[..<reader.offset]), "seed \(seed)")
    }
  }

  @Test func `earliest and latest are corrected time minus and plus the bound`() {
    let reading = ClockReading(
      rawNanoseconds: 100, correctionNanoseconds: -20, boundNanoseconds: 7, epoch: 0,
      status: .synchronized, reference: .cluster)
    let stamp = Stamp(reading: reading, hybrid: .zero, node: NodeID(1))
    #expect(stamp.correctedNanoseconds == 80)
    #expect(stamp.earliestNanoseconds == 73)
    #expect(stamp.latestNanoseconds == 87)
  }
}
