import Ledger
import Audit
import Bytes
import Evidence
import HostFiles
import HybridTime
import SegmentLog
import Testing

@Test func `three whole nodes are intact and agree on the ledger's digest`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 20, eventsPerBatch: 5)
  try cluster.writeAll()
  let report = try verify(cluster.all)
  #expect(!report.hasFault && !report.hasFailure && report.divergences.isEmpty)
  #expect(report.nodes.allSatisfy { $0.log?.ledgerDigest == cluster.digests.last })
  #expect(report.nodes.allSatisfy { $0.log?.sealedCount == 2 && $0.log?.segmentCount == 3 })
  #expect(report.eventCount == 300)
}

@Test func `a flipped bit at any byte of a sealed segment is found, and its batch named`() throws {
  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 3, eventsPerBatch: 2, segmentBatchCount: 2)
  try cluster.writeAll()
  let path = cluster.segment(1, first: 1)
  let bytes = try fileBytes(path)
  let secondBatch = 96 + cluster.batches[0].bytes.count
  let footer = secondBatch + cluster.batches[1].bytes.count
  #expect(bytes.count > footer)
  for offset in bytes.indices {
    try setByte(path, offset, bytes[offset] ^ (1 << UInt8(offset % 8)))
    let report = try verify(cluster.all)
    let fault = report.nodes[0].fault
    #expect(report.hasFault, "byte \(offset)")
    #expect(fault?.path == path, "byte \(offset)")
    let frames = [0, 96, secondBatch, footer]
    let expected = frames.last { $0 <= offset }
    #expect(fault?.offset == expected.map { UInt64($0) }, "byte \(offset)")
    try setByte(path, offset, bytes[offset])
  }
  #expect(try !verify(cluster.all).hasFault)
}

@Test func `a membership change that the batch's header does not mention is a fault`() throws {
  let killed = KilledCluster()
  let whole = try TestLog.begun().members(1, [1, 2, 4]).payment(1)
  let hidden = try TestLog.begun().hiddenMembers(1, [1, 2, 4]).payment(1)
  for (log, fault) in [(whole, nil), (hidden, LogIndex(3))] {
    let data = try killed.write(1, log, HardState(term: Term(1)), to: "node\(fault == nil)")
    let report = try verify([data])
    #expect(report.nodes[0].fault?.index == fault)
    if fault != nil {
      #expect(report.nodes[0].fault?.reason.contains("changes the members") == true)
    }
  }
}

@Test func `a node with another history is named with the first index that differs`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks, seed: 3)
  try cluster.build(batchCount: 12, eventsPerBatch: 3)
  try cluster.write(1, cluster.batches)
  try cluster.write(2, cluster.batches)
  var other = TestCluster(clocks: TestCluster.plainClocks, seed: 3)
  try other.build(batchCount: 12, eventsPerBatch: 3)
  var fields = cluster.batches[6].header.fields
  fields.hybridMax.logical += 1
  var builder = BatchBuilder()
  let replaced = try builder.build(fields, records: cluster.batches[6].records)
  // One more batch, whose header says that it was committed.
  fields = cluster.batches[7].header.fields
  fields.previousHash = replaced.header.hash
  let next = try builder.build(fields, records: cluster.batches[7].records)
  try cluster.write(3, Array(cluster.batches[..<6]) + [replaced, next], seals: false)
  let report = try verify(cluster.all)
  #expect(report.hasFault)
  #expect(report.divergences.map(\.index) == [LogIndex(7)])
  #expect(report.divergences.first?.label == cluster.data(3))
  #expect(report.divergences.first?.isTail == false)
}

@Test func `an uncommitted tail may differ`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 4, eventsPerBatch: 3)
  try cluster.write(1, cluster.batches)
  var fields = cluster.batches[3].header.fields
  fields.hybridMax.logical += 1
  var builder = BatchBuilder()
  let replaced = try builder.build(fields, records: cluster.batches[3].records)
  try cluster.write(2, Array(cluster.batches[..<3]) + [replaced])
  let report = try verify([cluster.data(1), cluster.data(2)])
  #expect(!report.hasFault)
  #expect(report.divergences.map(\.isTail) == [true])
}

@Test func `a sealed file with other bytes for the same history is a fault`() throws {
  var cluster = TestCluster(nodeCount: 2, clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 10, eventsPerBatch: 3)
  try cluster.write(1, cluster.batches)
  var digests = cluster
  digests.digests[7] = .zero
  try digests.write(2, cluster.batches)
  let report = try verify(cluster.all)
  #expect(report.nodes[0].fault == nil)
  #expect(report.nodes[1].fault?.reason.contains("ledger digest after") == true)
  #expect(report.divergences.count == 1 && report.hasFault)
}

@Test func `a footer whose tree is not that of its events is a fault`() throws {
  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 10, eventsPerBatch: 3)
  for isFalse in [false, true] {
    let data = cluster.data(1)
    try? PosixFileSystem().remove(cluster.segment(1, first: 1))
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: "\(data)/\(isFalse)/log", clusterID: ClusterID(name: "test"),
      recovery: RecoveryOptions(keys: .payments), visiting: { _ in })
    try store.append(cluster.batches)
    var tree = EventTree()
    var before = Digest256.zero
    for range in store.unsealedSegments {
      tree.beginSegment()
      for batch in cluster.batches
      where batch.index >= range.id.firstIndex && batch.index <= range.lastIndex {
        var leaves = batch.leaves
        if isFalse, batch.index == LogIndex(2) { leaves[0] = .zero }
        tree.append(leaves)
      }
      let after = cluster.digests[Int(range.lastIndex.rawValue) - 1]
      try store.seal(
        segment: range.id.firstIndex,
        SegmentEvidence(ledgerBefore: before, ledgerAfter: after, tree: tree.segment))
      before = after
    }
    let report = try verify(["\(data)/\(isFalse)"])
    #expect(report.hasFault == isFalse)
    if isFalse {
      #expect(report.nodes[0].fault?.reason.contains("Merkle tree") == true)
      #expect(report.nodes[0].fault?.index == store.sealedSegment(after: .zero)?.lastIndex)
    }
  }
}

@Test func `a torn tail is a note and no fault`() throws {
  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 5, eventsPerBatch: 3)
  try cluster.write(1, cluster.batches)
  let path = cluster.segment(1, first: 1)
  let size = try fileBytes(path).count
  let file = try PosixFileSystem().open(path, .update)
  for cut in [1, 50, cluster.batches[4].bytes.count - 1] {
    try file.truncate(to: UInt64(size - cut))
    let report = try verify(cluster.all)
    #expect(!report.hasFault)
    #expect(report.nodes[0].log?.notes.count == 1)
    #expect(report.nodes[0].log?.lastIndex == LogIndex(4))
  }
}

/// Raft §5.3: uncommitted batches of a failed leader are replaced by those that the other nodes
/// agree on.
@Test func `a failed leader's uncommitted end may differ, its committed part not`() throws {
  let killed = KilledCluster()
  let common = try TestLog.begun().payment(1, "common")
  let ghost = try common.payment(1, "ghost", commit: 3)
  let others = try common.empty(2).payment(2, "next", commit: 4).payment(2, "more", commit: 5)
  let all = [
    try killed.write(1, ghost, term: 1), try killed.write(2, others, term: 2),
    try killed.write(3, others, term: 2),
  ]
  let report = try verify(all)
  #expect(report.divergences.map(\.kind) == [.uncommittedTail])
  #expect(report.verdict == .signaturesNotChecked, "\(report.sentence)")
  // The same end, with one more batch that says that it was committed.
  let told = try killed.write(
    1, ghost.payment(1, "later", commit: 4), HardState(term: Term(1)), to: "other")
  let contradicted = try verify([told, all[1], all[2]])
  #expect(contradicted.divergences.map(\.kind) == [.fault] && contradicted.verdict == .fault)
}

/// The longest log may lack the commit information that the others have.
@Test func `two nodes that committed different batches are always named`()
  throws
{
  let killed = KilledCluster()
  let common = try TestLog.begun().payment(1, "common")
  let one = try common.payment(1, "one")
  let other = try common.payment(1, "other").payment(1, "next", commit: 4)
  let directories = [
    try killed.write(1, one, HardState(term: Term(1), knownDurable: LogIndex(4))),
    try killed.write(2, other, term: 1),
    try killed.write(3, one.payment(1, "more", commit: 3).payment(1, "most", commit: 3), term: 1),
  ]
  let report = try verify(directories)
  #expect(report.divergences.contains { $0.kind == .fault && $0.index == LogIndex(4) })
  #expect(report.verdict == .fault)
}

@Test func `two copies of one node's directory count as one node`() throws {
  let killed = KilledCluster()
  let log = try TestLog.begun().payment(1)
  let first = try killed.write(1, log, term: 1)
  let copy = try killed.write(1, log, HardState(term: Term(1)), to: "copy")
  let twice = try verify([first, copy])
  #expect(!twice.sentence.contains("agree") && twice.sentence.contains("the same node's directory"))
  #expect(try verify([first, first + "/"]).nodes.count == 1)
  #expect(try verify([first, killed.write(2, log, term: 1)]).sentence.contains("all nodes agree"))
}

@Test func `the journal is read too`() throws {
  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 9, eventsPerBatch: 3)
  try cluster.write(1, cluster.batches)
  try cluster.write(1, cluster.batches, to: "journal")
  #expect(try verify(cluster.all).eventCount == 54)
  let path = "\(cluster.data(1))/journal/\(SegmentID(LogIndex(1)).fileName)"
  try setByte(path, 400, try fileBytes(path)[400] ^ 1)
  let report = try verify(cluster.all)
  #expect(report.nodes[0].fault?.path == path)
}

@Test func `missing, empty and foreign directories are explained in a sentence`() throws {
  let directory = TemporaryDirectory()
  let files = PosixFileSystem()
  let report = try verify(["\(directory.path)/absent", directory.path])
  #expect(report.hasFailure && !report.hasFault)
  #expect(report.nodes[0].failure?.contains("there is no such directory") == true)
  #expect(report.nodes[1].failure?.contains("is empty") == true)
  #expect(throws: AuditError.self) { try openLog([directory.path]) }
  #expect(throws: AuditError.self) { try openLog([]) }
  try files.createDirectory("\(directory.path)/node/log")
  #expect(throws: AuditError.self) { try openLog(["\(directory.path)/node"]) }
  let name = "\(directory.path)/node/log/\(SegmentID(LogIndex(1)).fileName)"
  let file = try files.open(name, .create)
  try file.write(Array(repeating: 7, count: 5000).span.bytes, at: 0)
  _ = try files.open("\(directory.path)/stray", .create)
  let strayReport = try verify([directory.path, "\(directory.path)/stray"])
  #expect(strayReport.nodes[0].failure?.contains("neither log/ nor segments") == true)
  #expect(strayReport.nodes[1].failure?.contains("is a file") == true)
}

/// The offset of a batch in its segment file. `segment`: the index of the segment's first batch.
private func offset(_ batch: Int, _ segment: Int, _ cluster: TestCluster) -> Int {
  cluster.batches[segment - 1..<batch - 1].reduce(SegmentHeader.byteCount) {
    $0 + $1.bytes.count
  }
}

private func flipByte(_ path: String, _ offset: Int) throws {
  try setByte(path, offset, try fileBytes(path)[offset] ^ 0x10)
}

@Test func `a damaged segment is reported once, with its batch, and not as compression`() throws {
  var cluster = TestCluster(clocks: TestCluster.plainClocks)
  try cluster.build(batchCount: 20, eventsPerBatch: 5)
  try cluster.writeAll()
  let path = cluster.segment(1, first: 9)
  try flipByte(path, offset(12, 9, cluster) + cluster.batches[11].bytes.count / 2)
  let report = try verify(cluster.all)
  #expect(report.divergences.isEmpty && report.lags.isEmpty)
  #expect(report.nodes[0].fault?.index == LogIndex(12))
  let names = (1...3).map { cluster.data($0) }
  #expect(
    report.sentence == "Not intact: \(names[0]) was changed or corrupted in batch 12, and not "
      + "checked after it; \(names[1]) and \(names[2]) are without a fault and agree.")
}

@Test func `a changed last batch is damage if a checkpoint covers it, otherwise in doubt`() throws {
  let signed = try SignedCluster(batches: 20, events: 5)
  let path = signed.cluster.segment(1, first: 17)
  let start = offset(20, 17, signed.cluster)
  let note = try signed.note(signed.checkpoint(at: 20)).description
  try flipByte(path, start + 40)
  let doubtful = try verify([signed.cluster.data(1)])
  #expect(!doubtful.hasFault && doubtful.verdict == .signaturesNotChecked)
  #expect(doubtful.nodes[0].log?.invalidEnd?.offset == UInt64(start))
  let byteCount = signed.cluster.batches[19].bytes.count
  #expect(
    doubtful.sentence.contains(
      "the last \(byteCount) bytes of \(signed.cluster.data(1)) are not valid: an interrupted "
        + "write or a change"), "\(doubtful.sentence)")
  try signed.write(note, "node1/evidence/newest.checkpoint")
  let damaged = try verify([signed.cluster.data(1)])
  let fault = try #require(damaged.nodes[0].fault)
  #expect(damaged.verdict == .fault && !fault.isCut, "\(damaged.sentence)")
  #expect(fault.path == path && fault.offset == UInt64(start) && fault.index == LogIndex(20))
  #expect(damaged.nodes[0].log?.notes.isEmpty == true)
  // A batch of which only the beginning is there was cut.
  let file = try PosixFileSystem().open(path, .update)
  try file.truncate(to: UInt64(start + byteCount / 2))
  try flipByte(path, start + 40)
  let cut = try verify([signed.cluster.data(1)])
  #expect(cut.verdict == .cut && cut.nodes[0].fault?.offset == UInt64(start), "\(cut.sentence)")
}

@Test func `for a missing directory the verdict says that nothing was checked`() throws {
  let report = try verify(["/nonexistent/node1"])
  #expect(report.sentence == "Nothing was checked: there is no such directory.")
}

@Test func `the lengths of logs of different clusters are not compared`() throws {
  let killed = KilledCluster()
  let log = try TestLog.begun()
  let one = try killed.write(1, log, HardState(term: Term(1)))
  let other = try killed.write(2, log.payment(1), HardState(term: Term(1)), cluster: "other")
  let report = try verify([one, other])
  #expect(report.verdict == .otherLog && report.lags.isEmpty, "\(report.lags)")
}
