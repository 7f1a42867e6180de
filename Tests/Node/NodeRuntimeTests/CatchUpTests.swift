// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import Bytes
import HostFiles
import Raft
import SegmentLog
import Testing

@testable import NodeRuntime

/// What a leader reads from its disk for a follower that is far behind.
@Suite struct CatchUpTests {
  @Test func `a request reads its own batches and none after them`() throws {
    let node = try SampleNode(sampleLog(40, every: 40, seed: 5, terms: false))
    let positions = try node.recover().positions
    // Whoever reads further meets this damage.
    let path = node.directory.path + "/log/" + SegmentID(LogIndex(1)).fileName
    var bytes = readBytes(path)
    let next = bytes.firstRange(of: node.batches[12].bytes)!
    bytes[next.lowerBound + next.count / 2] ^= 0x10
    writeBytes(bytes, to: path)
    let reader = LogReader(
      PosixFileSystem(), directory: node.directory.path + "/log", positions: positions)
    let term = node.batches[0].header.term
    let request = AppendRequest(
      term: term, previous: EntryID(index: LogIndex(2), term: term), commit: LogIndex(2),
      entryTerms: [Term](repeating: term, count: 10))
    let batches = try reader.batches(of: request, byteLimit: 1 << 20)
    #expect(batches.map(\.header) == node.batches[2..<12].map(\.header))
    #expect(try reader.batches(of: request, byteLimit: 1).count == 1)
  }
}
