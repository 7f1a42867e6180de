import LedgerRecords
import Bytes
import Evidence
import Foundation
import HostFiles
import HybridTime
import SegmentLog
import Testing

@testable import Audit
@testable import Backups
@testable import ClockAudit
@testable import Reports

/// Logs with missing parts: which parts other logs supply, and what every report says if none does.
@Suite struct MissingPartsTests {
  private let files = PosixFileSystem()

  private func cluster() throws -> TestCluster {
    var cluster = TestCluster(clocks: TestCluster.plainClocks, seed: 11)
    try cluster.build(batchCount: 40, eventsPerBatch: 5)
    try cluster.writeAll()
    return cluster
  }

  private func position(_ cluster: TestCluster, node: Int, batch: Int) -> (String, offset: Int) {
    let first = (batch - 1) / 8 * 8 + 1
    let offset =
      SegmentHeader.byteCount
      + cluster.batches[first - 1..<batch - 1].reduce(0) { $0 + $1.header.batchByteCount }
    return (cluster.segment(node, first: UInt64(first)), offset)
  }

  /// Flips a bit in the header of a batch of one node's log.
  private func damageHeader(_ cluster: TestCluster, node: Int, batch: Int) throws {
    let (path, offset) = position(cluster, node: node, batch: batch)
    let bytes = try fileBytes(path)
    try setByte(path, offset + 40, bytes[offset + 40] ^ 0x10)
  }

  /// Flips a bit in a byte of a header, and makes the header's check fit.
  private func changeHeader(_ cluster: TestCluster, node: Int, batch: Int, byte: Int) throws {
    let (path, start) = position(cluster, node: node, batch: batch)
    var header = Array(try fileBytes(path)[start..<start + BatchHeader.byteCount])
    header[byte] ^= 1
    let checked = Array(header[8..<228])
    let check = Digest256Hasher.digest(checked.span.bytes).withBytes { Array($0.prefix(8)) }
    header.replaceSubrange(228..., with: check)
    try files.open(path, .update).write(header.span.bytes, at: UInt64(start))
  }

  private func balances(_ directories: [String]) throws -> String {
    let transcript = Transcript()
    var options = LedgerOptions()
    options.format = .json
    options.includesUncommitted = true
    _ = try openLog(directories).writeLedger(options, to: transcript.writer)
    let text = transcript.text
    let start = try #require(text.range(of: "\"accounts\""))
    let end = try #require(text.range(of: "\"provenance\""))
    return String(text[start.lowerBound..<end.lowerBound])
  }

  @Test func `three logs damaged at different positions form one whole log`() throws {
    let cluster = try cluster()
    let whole = try balances(cluster.all)
    for (node, batch) in [(1, 4), (2, 12), (3, 29)] {
      try damageHeader(cluster, node: node, batch: batch)
    }
    #expect(try balances(cluster.all) == whole)
    // Two of them are enough.
    #expect(try balances([cluster.data(2), cluster.data(1)]) == whole)
    let replayed = try openLog(cluster.all).replaySummary()
    #expect(replayed.index == LogIndex(39) && replayed.ledgerDigest == cluster.digests[38])
    // From one log alone, incomplete balances would be shown as complete.
    for node in 1...3 {
      let error = #expect(throws: AuditError.self) { try balances([cluster.data(node)]) }
      #expect(error?.status == .unreadable)
    }
    var options = LedgerOptions()
    options.moment = .sequence(EventSequence(10))
    let transcript = Transcript()
    _ = try openLog([cluster.data(1)]).writeLedger(options, to: transcript.writer)
  }

  @Test func `a batch that is damaged in every copy is an error in every report`() throws {
    let cluster = try cluster()
    for node in 1...3 { try damageHeader(cluster, node: node, batch: 20) }
    let error = #expect(throws: AuditError.self) { try balances(cluster.all) }
    guard case .unreadable(let index, let places)? = error else {
      Issue.record("\(String(describing: error))")
      return
    }
    #expect(index == LogIndex(20) && places.count == 3)
    #expect(throws: AuditError.self) { try openLog(cluster.all).replaySummary() }
    #expect(throws: AuditError.self) { try openLog(cluster.all).skew(SkewOptions()) }
  }

  /// The bytes belong to the term and to the hash. Batch 16 is the last one of its segment.
  @Test(arguments: [25, 200], [1, 9, 12, 16])
  func `a changed header is blamed on its own batch, and not on the next one`(
    byte: Int, batch: Int
  ) throws {
    let cluster = try cluster()
    let whole = try balances(cluster.all)
    try changeHeader(cluster, node: 1, batch: batch, byte: byte)
    let index = LogIndex(UInt64(batch))
    let errors = [
      #expect(throws: AuditError.self) { try balances([cluster.data(1)]) },
      #expect(throws: AuditError.self) { try openLog([cluster.data(1)]).skew(SkewOptions()) },
    ]
    for error in errors {
      guard case .unreadable(let found, _)? = error else {
        Issue.record("\(String(describing: error))")
        continue
      }
      #expect(found == index)
    }
    // Each of two such logs supplies the batch that the other lacks.
    try changeHeader(cluster, node: 2, batch: 30, byte: byte)
    let both = [cluster.data(1), cluster.data(2)]
    #expect(try openLog(both).damagedLogs.map(\.index) == [index, LogIndex(30)])
    #expect(try balances(both) == whole)
  }

  @Test func `a log without its beginning is cut, and other logs complete it`() throws {
    let cluster = try cluster()
    let whole = try balances(cluster.all)
    try files.remove(cluster.segment(3, first: 1))
    let report = try verify([cluster.data(3)])
    #expect(report.verdict == .cut && report.status.rawValue == 3)
    #expect(report.nodes[0].fault?.reason.contains("begins at index 9") == true)
    #expect(try verify(cluster.all).verdict == .cut)
    #expect(try balances([cluster.data(3), cluster.data(2)]) == whole)
    let error = #expect(throws: AuditError.self) { try balances([cluster.data(3)]) }
    #expect(error?.status == .cut)
  }

  @Test func `logs that all end before a checkpoint beside one of them show no balances`() throws {
    let signed = try SignedCluster(batches: 40, events: 5)
    let cluster = signed.cluster
    try signed.write(
      try signed.note(signed.checkpoint(at: 39)).description, "node2/evidence/newest.checkpoint")
    for node in 1...3 { try files.remove(cluster.segment(node, first: 33)) }
    let error = #expect(throws: AuditError.self) { try balances(cluster.all) }
    guard case .cut(let last, let known, let path)? = error else {
      Issue.record("\(String(describing: error))")
      return
    }
    #expect(last == LogIndex(32) && known == LogIndex(39) && path.contains("node2/evidence"))
    #expect(error?.status == .cut)
  }

  @Test func `a hard state alone shows that a log was cut`() throws {
    let killed = KilledCluster()
    let log = try TestLog.begun().payment(1).payment(1, "more")
    let state = HardState(term: Term(1), knownDurable: LogIndex(4))
    let data = try killed.write(1, log, state)
    #expect(try verify([data]).verdict == .signaturesNotChecked)
    let segment = "\(data)/log/\(SegmentID(LogIndex(1)).fileName)"
    let file = try files.open(segment, .update)
    try file.truncate(to: try file.size() - 10)
    #expect(try verify([data]).verdict == .cut)
    let error = #expect(throws: AuditError.self) { try balances([data]) }
    #expect(error?.status == .cut)
    try files.remove(segment)
    let empty = try verify([data])
    #expect(empty.verdict == .cut && empty.nodes[0].fault?.reason.contains("log is empty") == true)
  }

  @Test func `a journal alone shows that a log was cut`() throws {
    let cluster = try cluster()
    let mark = { (index: UInt64) in
      ProgressMark(
        position: ReachedIndices(
          arrived: LogIndex(index), arrivedTerm: Term(1), durable: LogIndex(index),
          committed: LogIndex(index), applied: LogIndex(index)),
        reading: cluster.stamp(1, at: TestCluster.start).reading, monotonicNanoseconds: 0)
    }
    try cluster.writeJournal(
      1, [.logProgress(LogProgress(node: NodeID(1), start: .zero, marks: [mark(20), mark(39)]))])
    _ = try balances([cluster.data(1)])
    try files.remove(cluster.segment(1, first: 33))
    #expect(try verify([cluster.data(1)]).verdict == .cut)
    let error = #expect(throws: AuditError.self) { try balances([cluster.data(1)]) }
    #expect(error?.status == .cut && error?.description.contains("journal names batch 39") == true)
    // Another node's log has the missing batches.
    _ = try balances([cluster.data(1), cluster.data(2)])
  }

  /// The event after the end of a cut log is reported as missing, not as nonexistent.
  @Test func `events in a missing part are not reported as nonexistent`() throws {
    let signed = try SignedCluster(batches: 40, events: 5)
    try signed.write(
      try signed.note(signed.checkpoint(at: 39)).description, "node1/evidence/newest.checkpoint")
    let data = signed.cluster.data(1)
    let names = try files.list(data + "/log")
    try files.remove("\(data)/log/\(names[4])")
    var options = LedgerOptions()
    options.moment = .sequence(EventSequence(180))
    func ask(_ data: String) -> (AuditError?, AuditError?) {
      let ledger = #expect(throws: AuditError.self) {
        try openLog([data]).writeLedger(options, to: Transcript().writer)
      }
      let replay = #expect(throws: AuditError.self) {
        try openLog([data]).replaySummary(through: LogIndex(36))
      }
      return (ledger, replay)
    }
    let cut = ask(data)
    #expect(cut.0?.status == .cut && cut.1?.status == .cut)
    try files.remove("\(signed.cluster.data(2))/log/\(names[1])")
    let hole = ask(signed.cluster.data(2))
    for error in [hole.0, hole.1] {
      #expect(error?.description.contains("are missing") == true, "\(String(describing: error))")
      #expect(error?.description.contains("begins at another index") == false)
    }
    let search = #expect(throws: AuditError.self) {
      try SearchReport(
        signed.cluster.data(2), for: .account(Array("nobody".utf8)), limit: 5, newestFirst: false,
        in: files)
    }
    #expect(search?.description.contains("Bytes.") == false, "\(String(describing: search))")
  }

  @Test func `a checkpoint without a trusted signature hides no balances`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    try signed.write(signed.policy.description, "node1/evidence/policy")
    let own = try signed.checkpoint(at: 20)
    let beyond = LogCheckpoint(
      cluster: SignedCluster.id, index: LogIndex(900), hash: own.hash,
      lastSequence: EventSequence(9000), root: own.root, ledgerDigest: own.ledgerDigest)
    let stranger = try NodeTestKeys(9)
    var note = SignedNote(text: beyond.text)
    note.add(try stranger.log.sign(note.text))
    note.add(try stranger.witness.sign(note.text, time: 1_795_000_000))
    let path = try signed.write(note.description, "node1/evidence/newest.checkpoint")
    _ = try balances([signed.cluster.data(1)])
    #expect(try openLog([signed.cluster.data(1)]).statement().lines.contains { $0.contains(path) })
    // With the signature of one member it counts.
    try files.remove(path)
    try signed.write(
      try signed.note(beyond, by: [2]).description, "node1/evidence/newest.checkpoint")
    let error = #expect(throws: AuditError.self) { try balances([signed.cluster.data(1)]) }
    #expect(error?.status == .cut)
  }

  @Test func `an unreadable last batch is named, and a search is incomplete`()
    throws
  {
    let killed = KilledCluster()
    let log = try TestLog.begun().payment(1, "first", commit: 2).payment(1, "last", commit: 3)
    let data = try killed.write(1, log, term: 1)
    let path = "\(data)/log/\(SegmentID(LogIndex(1)).fileName)"
    let size = try fileBytes(path).count
    try setByte(path, size - 12, try fileBytes(path)[size - 12] ^ 1)
    let search = try SearchReport(
      data, for: .id(try TransactionID(validating: "last")), limit: 5, newestFirst: false, in: files
    )
    #expect(search.isIncomplete && search.statement?.pending?.unreadFrom == LogIndex(4))
    let statement = try openLog([data]).statement()
    #expect(statement.lines.contains { $0.contains("cannot be read") }, "\(statement.lines)")
    let found = try SearchReport(
      data, for: .id(try TransactionID(validating: "first")), limit: 5, newestFirst: false,
      in: files)
    #expect(found.events.count == 1 && !found.isIncomplete)
  }

  @Test func `for empty logs the verdict says that nothing was checked`() throws {
    let cluster = TestCluster(clocks: TestCluster.plainClocks)
    for node in 1...2 { try files.createDirectory("\(cluster.data(node))/log") }
    let report = try verify([cluster.data(1), cluster.data(2)])
    #expect(report.status == .unreadable && report.sentence.contains("Nothing was checked"))
  }

  @Test func `an archive matches its log, and is covered by signatures`() throws {
    let signed = try SignedCluster(batches: 40, events: 50)
    for index in [8, 16, 40] {
      try signed.write(
        try signed.note(signed.checkpoint(at: index)).description,
        "node1/evidence/\(LogCheckpoint.fileName(at: LogIndex(UInt64(index))))")
    }
    let target = signed.cluster.directory.path + "/archive"
    let report = try ArchiveReport(
      signed.cluster.data(1), into: target, level: 12, in: files, meter: ProgressMeter())
    #expect(report.evidenceCount == 2, "the archive ends before the third checkpoint")
    let verified = try VerifyReport(
      [target, signed.cluster.data(1)], signed.options(), in: files, meter: ProgressMeter())
    #expect(verified.divergences.map(\.kind) == [.compression])
    #expect(verified.verdict == .intact, "\(verified.sentence)")
    let alone = try VerifyReport([target], signed.options(), in: files, meter: ProgressMeter())
    #expect(alone.covering?.checkpoint.index == LogIndex(16))
  }

  /// An interrupted write leaves the beginning of a header, or zeros.
  @Test func `an overwritten last segment is damage, not an unfinished file`() throws {
    let cluster = try cluster()
    let noise = [UInt8(0x55)] + (0..<50_000).map { _ in UInt8.random(in: 0...255) }
    for node in 1...3 {
      try Data(noise).write(to: URL(filePath: cluster.segment(node, first: 33)))
    }
    let verified = try VerifyReport(cluster.all, VerifyOptions(), in: files, meter: ProgressMeter())
    #expect(verified.verdict == .fault, "\(verified.sentence)")
    let error = #expect(throws: AuditError.self) { try balances(cluster.all) }
    #expect(error?.status == .unreadable)
  }

  @Test func `an archive without its last segment is an error in every report`()
    throws
  {
    let signed = try SignedCluster(batches: 40, events: 50)
    try signed.write(
      try signed.note(signed.checkpoint(at: 40)).description,
      "node1/evidence/\(LogCheckpoint.fileName(at: LogIndex(40)))")
    let last = try #require(try files.list(signed.cluster.data(1) + "/log").last)
    try files.remove("\(signed.cluster.data(1))/log/\(last)")
    let error = #expect(throws: AuditError.self) { try balances([signed.cluster.data(1)]) }
    #expect(error?.status == .cut)
    func find(_ subject: SearchSubject) throws -> Int {
      try SearchReport(
        signed.cluster.data(1), for: subject, limit: .max, newestFirst: false, in: files
      ).events.count
    }
    #expect(throws: AuditError.self) { try find(.account(Array("nobody".utf8))) }
    #expect(throws: AuditError.self) { try find(.id(TransactionID(high: 1, low: 1))) }
    #expect(try find(.sequence(EventSequence(5))) == 1)
    // A segment from the middle, or the first one.
    let names = try files.list(signed.cluster.data(2) + "/log")
    for name in [names[1], names[0]] {
      try files.remove("\(signed.cluster.data(2))/log/\(name)")
      #expect(throws: AuditError.self) {
        try SearchReport(
          signed.cluster.data(2), for: .account(Array("nobody".utf8)), limit: .max,
          newestFirst: false, in: files)
      }
    }
  }

  @Test func `a checkpoint without events is malformed, and causes no trap`() throws {
    let signed = try SignedCluster(batches: 12, events: 5)
    let text = try signed.note(signed.checkpoint(at: 9)).text
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    lines[1] = "0"
    lines.insert("members 1 \(lines[2])", at: lines.count - 1)
    let zero = try Checkpoint(parsing: lines.joined(separator: "\n"))
    #expect(throws: EvidenceError.self) { try LogCheckpoint(zero) }
  }

  @Test func `any file of another cluster is reported as such`() throws {
    let signed = try SignedCluster(batches: 12, events: 5)
    try signed.write(
      try signed.note(signed.checkpoint(at: 8)).description, "node1/evidence/newest.checkpoint")
    let other = ClusterID(name: "elsewhere")
    let key = try #require(
      NoteSigner(
        name: LogCheckpoint.origin(of: other), kind: .note,
        seed: [UInt8](repeating: 9, count: NoteSigner.seedByteCount)))
    let witness = try #require(
      NoteSigner(
        name: LogCheckpoint.witnessName(of: 1, in: other), kind: .cosignature,
        seed: [UInt8](repeating: 9, count: NoteSigner.seedByteCount)))
    let foreign = TrustPolicy(
      logs: [key.key], witnesses: [("node1", witness.key)], threshold: 1)
    var options = signed.options()
    options.policyPath = try signed.write(foreign.description, "foreign-policy")
    let given = try signed.verify(options)
    #expect(given.verdict == .otherLog && given.sentence.contains("trust policy"))
    // The same policy beside the log.
    try signed.write(foreign.description, "node1/evidence/policy")
    #expect(try signed.verify(VerifyOptions()).verdict == .otherLog)
    // A receipt of another log than the policy's.
    let receipt = try signed.write(try signed.receipt(3, at: 10).description, "receipt")
    let error = #expect(throws: AuditError.self) {
      try ReceiptReport(receipt, policyPath: try #require(options.policyPath), in: files)
    }
    #expect(error?.proofStatus == .otherLog)
    // One file of another cluster among a log's files.
    var store = try SegmentStore.open(
      files, directory: "\(signed.cluster.data(2))/other", clusterID: other, visiting: { _ in })
    try store.append(Array(signed.cluster.batches[..<8]))
    try store.sync()
    let name = SegmentID(LogIndex(1)).fileName
    try files.rename(
      "\(signed.cluster.data(2))/other/\(name)", to: "\(signed.cluster.data(2))/log/\(name)")
    let mixed = #expect(throws: AuditError.self) { try openLog([signed.cluster.data(2)]) }
    #expect(mixed?.status == .otherLog)
    #expect(try verify([signed.cluster.data(2)]).nodes[0].fault?.reason.contains("another") == true)
    // Another cluster's journal beside a log.
    var journal = try SegmentStore.open(
      files, directory: "\(signed.cluster.data(3))/journal", clusterID: other, visiting: { _ in })
    try journal.append(Array(signed.cluster.batches[..<3]))
    try journal.sync()
    let beside = #expect(throws: AuditError.self) { try openLog([signed.cluster.data(3)]) }
    #expect(beside?.status == .otherLog)
  }
}
