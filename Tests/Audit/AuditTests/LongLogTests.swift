import Bytes
import Evidence
import HostFiles
import SegmentLog
import Testing

@testable import Audit

/// What is too much for memory in a long log is read from its files again.
@Suite struct LongLogTests {
  @Test func `positions that are not in memory are read from the headers`() throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 1500, eventsPerBatch: 2, segmentBatchCount: 700)
    try cluster.writeAll()
    let survey = try openLog(cluster.all).base
    let all = cluster.batches.compactMap { survey.place($0.index) }
    try #require(all.count == 1500)
    var places = BatchPlaces(holding: 3)
    for (place, batch) in zip(all, cluster.batches) {
      places.append(place, byteCount: batch.bytes.count, in: survey.segments[place.segment])
    }
    for number in Array(all.indices.reversed()) + [511, 512, 0, 699, 700, 1499] {
      #expect(places[number] == all[number])
      #expect(places.count(through: all[number].firstSequence.next) == number + 1)
    }
    #expect(places[1500] == nil && places[-1] == nil)
    // A sealed file changes while it is mapped.
    let path = cluster.segment(1, first: 1)
    try setByte(path, all[7].offset + 24, try fileBytes(path)[all[7].offset + 24] ^ 1)
    #expect(places[7] == nil && places[512] == all[512])
  }

  @Test(arguments: [0, 7, 19], [0, 1, 2])
  func `a search notices a missing or repeated batch`(number: Int, copyCount: Int) throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 30, eventsPerBatch: 1, segmentBatchCount: 20)
    try cluster.writeAll()
    let (path, batch) = (cluster.segment(1, first: 1), cluster.batches[number].bytes)
    let bytes = try fileBytes(path).replacing(
      batch, with: repeatElement(batch, count: copyCount).joined())
    let file = try PosixFileSystem().open(path, .update)
    try file.truncate(to: 0)
    try file.write(bytes.span.bytes, at: 0)
    var lookup = try #require(try SegmentLookup(SegmentID(LogIndex(1)), file))
    let isRead = (try? lookup.visit(EventSequence(1)...EventSequence(99)) { _ in true }) != nil
    #expect(isRead == (copyCount == 1))
  }

  @Test func `proofs take the tiles that are not in memory from the footers`() throws {
    let signed = try SignedCluster(batches: 60, events: 100)
    let files = ByteCountingFiles(PosixFileSystem())
    let directory = "\(signed.cluster.data(1))/log"
    let store = try SegmentStore.open(
      files, directory: directory, clusterID: SignedCluster.id, visiting: { _ in })
    let prover = EventProver(
      LogReader(files, directory: directory, positions: store.positions),
      forest: MerkleForest(heldTileCount: 1))
    for size in [6000, 4096, 2561] as [UInt64] {
      for event in [1, 256, 257, 800, 801, 2560] as [UInt64] {
        #expect(
          try prover.inclusion(of: EventSequence(event), size: size)
            == signed.prover.inclusion(of: EventSequence(event), size: size))
        #expect(
          try prover.consistency(from: event, to: size)
            == signed.prover.consistency(from: event, to: size))
      }
    }
    let before = files.byteCount
    #expect(try prover.root(size: 2048) == signed.prover.root(size: 2048))
    #expect((1..<8000).contains(files.byteCount - before), "three footers, and no batch")
  }
}
