import Bytes
import HostFiles
import HybridTime
import SegmentLog
import Synchronization
import Testing

@testable import Audit
@testable import Reports

/// A log of three segments, whose first segment is changed in various ways.
private struct TamperedLog {
  var cluster: TestCluster
  let path: String
  let bytes: [UInt8]
  /// The offset and expected index of each frame: the file header, each batch, the footer.
  private(set) var frames: [(offset: Int, index: LogIndex)] = [(0, LogIndex(1))]
  private let file: PosixFileSystem.File

  init() throws {
    cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 12, eventsPerBatch: 2, segmentBatchCount: 4)
    try cluster.write(1, cluster.batches)
    path = cluster.segment(1, first: 1)
    bytes = try fileBytes(path)
    file = try PosixFileSystem().open(path, .update)
    var offset = 96
    for batch in cluster.batches.prefix(4) {
      frames.append((offset, batch.index))
      offset += batch.bytes.count
    }
    frames.append((offset, LogIndex(5)))
  }

  func fault(_ changed: [UInt8]) throws -> LogFault? {
    try file.truncate(to: UInt64(changed.count))
    try file.write(changed.span.bytes, at: 0)
    let report = try VerifyReport([cluster.data(1)], in: PosixFileSystem(), meter: ProgressMeter())
    #expect(report.hasFault == (report.nodes[0].log?.fault != nil))
    return report.nodes[0].log?.fault
  }

  /// The frame that contains a byte.
  func frame(of place: Int) -> (offset: Int, index: LogIndex) {
    frames.last { $0.offset <= place } ?? (0, LogIndex(1))
  }
}

@Suite struct TamperTests {
  @Test func `every changed byte of a sealed segment is found in its batch`() throws {
    let log = try TamperedLog()
    #expect(try log.fault(log.bytes) == nil)
    for place in log.bytes.indices {
      var changed = log.bytes
      changed[place] ^= 1 << UInt8(place % 8)
      let fault = try log.fault(changed)
      let frame = log.frame(of: place)
      #expect(fault?.path == log.path, "byte \(place)")
      #expect(fault?.offset == UInt64(frame.offset), "byte \(place)")
      #expect(fault?.index == frame.index, "byte \(place)")
    }
  }

  @Test func `a sealed segment that was cut at any byte is found`() throws {
    let log = try TamperedLog()
    for length in 0..<log.bytes.count {
      let fault = try log.fault(Array(log.bytes[..<length]))
      let frame = log.frame(of: length)
      #expect(fault?.offset == UInt64(frame.offset), "length \(length)")
      #expect(fault?.index == frame.index, "length \(length)")
    }
  }

  @Test func `swapped, missing and duplicate batches are found`() throws {
    let log = try TamperedLog()
    let batches = log.cluster.batches.prefix(4).map(\.bytes)
    let end = log.frame(of: log.bytes.count).offset
    let (head, footer) = (Array(log.bytes[..<96]), Array(log.bytes[end...]))
    for first in 0..<4 {
      for second in 0..<4 where second != first {
        var swapped = batches
        swapped.swapAt(first, second)
        var doubled = batches
        doubled[first] = batches[second]
        let cases = [(swapped, min(first, second)), (doubled, first)]
        for (changed, place) in cases {
          let fault = try log.fault(head + changed.joined() + footer)
          #expect(fault?.index == log.cluster.batches[place].index, "\(first), \(second)")
        }
      }
      var fewer = batches
      fewer.remove(at: first)
      #expect(try log.fault(head + fewer.joined() + footer)?.index == LogIndex(UInt64(first + 1)))
    }
  }

  @Test func `one thread and several report the same`() throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 40, eventsPerBatch: 2, segmentBatchCount: 2)
    try cluster.write(1, cluster.batches)
    func report(_ files: PosixFileSystem) throws -> String {
      let transcript = Transcript()
      try VerifyReport([cluster.data(1)], VerifyOptions(), in: files, meter: ProgressMeter())
        .write(.json, to: transcript.writer)
      return transcript.text
    }
    let seed = UInt64.random(in: 0...(.max))
    var random = SeededGenerator(seed: seed)
    for _ in 0..<200 {
      // Damage in several segments: only the first fault counts.
      var changes: [(path: String, place: Int, byte: UInt8)] = []
      for _ in 0..<Int.random(in: 0...3, using: &random) {
        let path = cluster.segment(1, first: 1 + 2 * UInt64.random(in: 0..<20, using: &random))
        let bytes = try fileBytes(path)
        let place = Int.random(in: bytes.indices, using: &random)
        changes.append((path, place, bytes[place]))
        try setByte(path, place, ~bytes[place])
      }
      let alone = try report(PosixFileSystem(isAlone: true))
      let together = try report(PosixFileSystem())
      #expect(alone == together, "seed \(seed), changes \(changes)")
      for change in changes.reversed() { try setByte(change.path, change.place, change.byte) }
    }
  }

  @Test func `few segments are read after the first fault`() throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 60, eventsPerBatch: 1, segmentBatchCount: 1)
    try cluster.write(1, cluster.batches)
    // With zeros after its footer, a segment counts as unsealed, and is copied to memory.
    for first in 1...60 as ClosedRange<UInt64> {
      try PosixFileSystem().open(cluster.segment(1, first: first), .update).truncate(to: 1 << 20)
    }
    let readByteCount = Mutex<UInt64>(0)
    let log = LogVerification(
      directory: "\(cluster.data(1))/log", isLedger: true, in: PosixFileSystem(),
      meter: ProgressMeter { progress in readByteCount.withLock { $0 = progress.done } })
    #expect(log.fault?.path == cluster.segment(1, first: 1))
    #expect(readByteCount.withLock { $0 } < 16 << 20)
  }
}
