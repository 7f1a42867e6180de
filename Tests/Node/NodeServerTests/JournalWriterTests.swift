import LedgerRecords
import Bytes
import Foundation
import HybridTime
import SegmentLog
import Testing

@testable import NodeAPI
@testable import NodeServer

/// The journal's files: their size limit, the restart, and the splitting into records within the
/// limits.
@Suite struct JournalWriterTests {
  private let directory = FileManager.default.temporaryDirectory.appendingPathComponent(
    "syncpay-journal-\(UUID().uuidString)"
  ).path

  private func stamp(_ number: Int64) -> Stamp {
    Stamp(
      ClockReading(
        rawNanoseconds: 1_790_000_000_000_000_000 + number * 1_000_003 + number * number % 997_001,
        correctionNanoseconds: number,
        boundNanoseconds: 90_000 + number % 7, epoch: 5, status: .synchronized, reference: .external
      ),
      of: NodeID(2))
  }

  private func progress(_ numbers: Range<Int64>) -> LogProgress {
    func position(_ number: Int64) -> ReachedIndices {
      let index = LogIndex(UInt64(number))
      return ReachedIndices(
        arrived: index, arrivedTerm: Term(3), durable: index, committed: index, applied: index)
    }
    return LogProgress(
      node: NodeID(2), start: position(numbers.lowerBound),
      marks: numbers.map { number in
        ProgressMark(
          position: position(number + 1), reading: stamp(number).reading,
          monotonicNanoseconds: number * 1_000_000)
      })
  }

  private func files() throws -> [(name: String, byteCount: Int)] {
    try FileManager.default.contentsOfDirectory(atPath: directory).sorted().map { name in
      let attributes = try FileManager.default.attributesOfItem(atPath: directory + "/" + name)
      return (name, (attributes[.size] as? Int) ?? 0)
    }
  }

  @Test func `the oldest segments are removed, and a restart continues`() throws {
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let limit: UInt64 = 64 << 10
    let cluster = ClusterID(name: "test")
    var first: [String] = []
    for run in 0..<3 {
      let writer = JournalWriter(directory: directory, cluster: cluster, byteCountMax: limit)
      for number in 0..<60 as Range<Int64> {
        var batch = JournalBatch()
        let start = (Int64(run) * 60 + number) * 200
        batch.append(.logProgress(progress(start..<start + 200)))
        try writer.write(batch)
      }
      let sum = try files().reduce(0) { $0 + $1.byteCount }
      #expect(sum <= Int(limit + limit / 8), "\(sum) bytes are kept")
      if run == 0 { first = try files().map(\.name) }
    }
    let kept = try files().map(\.name)
    #expect(kept.count > 4 && Set(kept).isDisjoint(with: first), "the first ones are gone: \(kept)")
  }

  @Test func `a damaged journal is renamed, and a new one begins`() throws {
    let cluster = ClusterID(name: "test")
    defer {
      for path in [directory, directory + ".damaged-1", directory + ".damaged-2"] {
        try? FileManager.default.removeItem(atPath: path)
      }
    }
    func write(_ number: Int64) throws -> String? {
      let writer = JournalWriter(directory: directory, cluster: cluster, byteCountMax: 1 << 20)
      var batch = JournalBatch()
      batch.append(.logProgress(progress(number..<number + 200)))
      try writer.write(batch)
      return writer.setAside
    }
    func damage(at share: Double) throws {
      let path = try directory + "/" + #require(files().first?.name)
      var bytes = try Data(contentsOf: URL(filePath: path))
      bytes[Int(Double(bytes.count) * share)] ^= 4
      try bytes.write(to: URL(filePath: path))
    }
    #expect(try write(0) == nil)
    #expect(try write(200) == nil, "a whole one is gone on with")
    for round in 1...2 {
      let whole = try files().map(\.byteCount)
      try damage(at: 0.3)
      #expect(try write(Int64(round) * 1000) == "\(directory).damaged-\(round)")
      #expect(FileManager.default.fileExists(atPath: "\(directory).damaged-\(round)"))
      #expect(try files().map(\.byteCount) != whole)
      #expect(try write(Int64(round) * 1000 + 300) == nil)
    }
  }

  @Test(arguments: ["zeros", "noise", "noise at the end", "noise and a zero at the end"])
  func `an overwritten journal is kept, and not cut as torn`(how: String) throws {
    let cluster = ClusterID(name: "test")
    defer {
      for path in [directory, directory + ".damaged-1"] {
        try? FileManager.default.removeItem(atPath: path)
      }
    }
    func write(_ number: Int64) throws -> String? {
      let writer = JournalWriter(directory: directory, cluster: cluster, byteCountMax: 1 << 20)
      for start in stride(from: number, to: number + 600, by: 200) {
        var batch = JournalBatch()
        batch.append(.logProgress(progress(start..<start + 200)))
        try writer.write(batch)
      }
      return writer.setAside
    }
    #expect(try write(0) == nil)
    let path = try directory + "/" + #require(files().first?.name)
    let whole = try Data(contentsOf: URL(filePath: path))
    let start = how.hasSuffix("at the end") ? whole.count / 2 : 0
    var random = SeededGenerator(seed: 1)
    var rest = (start..<whole.count).map { _ in
      how == "zeros" ? 0 : UInt8.random(in: 1...255, using: &random)
    }
    if how.contains("a zero") { rest[rest.count - 1] = 0 }
    try (whole[..<start] + Data(rest)).write(to: URL(filePath: path))
    #expect(try write(1000) == "\(directory).damaged-1")
    // The rest of an interrupted write is not damage.
    try FileManager.default.removeItem(atPath: directory + ".damaged-1")
    let again = try Data(contentsOf: URL(filePath: path))
    try again.dropLast(100).write(to: URL(filePath: path))
    #expect(try write(2000) == nil)
    // Nor is a last sector that did not reach the disk.
    var lost = try Data(contentsOf: URL(filePath: path))
    lost.resetBytes(in: (lost.count - 100) / 512 * 512..<lost.count)
    try lost.write(to: URL(filePath: path))
    #expect(try write(3000) == nil)
  }

  @Test(arguments: [1, 40, 45, 1000, 5000])
  func `marks are split into records and read back unchanged`(count: Int64) throws {
    let all = progress(0..<count)
    var batch = JournalBatch()
    batch.append(.logProgress(all))
    let records = batch.records
    var cursor = RecordCursor(records.span.bytes)
    var marks: [ProgressMark] = []
    var recordCount = 0
    var position = all.start
    while let record = try cursor.next(in: records.span.bytes) {
      let part = try LogProgress(record.body, in: records.span.bytes)
      #expect(part.start == position)
      position = part.marks.last?.position ?? position
      marks += part.marks
      recordCount += 1
      #expect(record.bytes.count <= Record.byteCountMax)
    }
    #expect(marks == all.marks && recordCount == batch.recordCount)
    #expect(batch.correctedMin == all.marks.first?.reading.correctedNanoseconds)
    #expect(batch.correctedMax == all.marks.last?.reading.correctedNanoseconds)
    // About 15 bytes for each mark before compression.
    #expect(records.count < 100 + 24 * Int(count), "\(records.count) bytes")
  }

  @Test func `a change of the clock's state begins a new record`() {
    var changed = progress(0..<10)
    for position in 5..<10 { changed.marks[position].reading.epoch = 6 }
    var batch = JournalBatch()
    batch.append(.logProgress(changed))
    #expect(batch.recordCount == 2)
  }
}
