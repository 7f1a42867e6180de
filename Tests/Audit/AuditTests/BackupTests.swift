import Audit
import Backups
import Bytes
import Evidence
import HostFiles
import SegmentLog
import Testing

@Suite struct BackupTests {
  /// A backup of node 1's log up to a checkpoint, made from its files.
  private func backup(_ signed: SignedCluster, at index: Int) throws -> String {
    let path = "\(signed.cluster.directory.path)/backup\(index)"
    let backup = try BackupDirectory(making: path, in: PosixFileSystem())
    let log = "\(signed.cluster.data(1))/log"
    for name in try PosixFileSystem().list(log) {
      let id = try #require(SegmentID(fileName: name))
      try backup.write(try fileBytes("\(log)/\(name)"), to: id, at: 0)
    }
    try backup.finish(
      try signed.note(signed.checkpoint(at: index)), policy: signed.policy.description,
      succession: nil, meter: ProgressMeter())
    return path
  }

  private func restore(
    _ backup: String, _ signed: SignedCluster, number: UInt16 = 1
  ) throws -> RestoredDirectory {
    try RestoredDirectory(
      backup, at: "\(backup)-restored", number: number, policyPath: nil, trustsBackup: true,
      newDirectoryID: 77,
      in: PosixFileSystem(), meter: ProgressMeter())
  }

  @Test("a log restored up to any batch can be continued", arguments: [3, 8, 9, 24, 40])
  func goesOn(index: Int) throws {
    let signed = try SignedCluster()
    let restored = try restore(try backup(signed, at: index), signed)
    #expect(restored.log.lastIndex == LogIndex(UInt64(index)))
    #expect(restored.log.ledgerDigest == signed.cluster.digests[index - 1])
    let hardState = try HardStateFile(
      PosixFileSystem(), directory: restored.path, clusterID: signed.clusterID, logIsEmpty: false)
    #expect(hardState.state.isTailSuspect && hardState.state.directoryID == 77)
    #expect(hardState.state.knownDurable == LogIndex(UInt64(index)))
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: "\(restored.path)/log", clusterID: signed.clusterID,
      visiting: { _ in })
    // A leader may continue in the last segment, so it must not be sealed, even if it is full.
    let header = signed.cluster.batches[index - 1].header
    var builder = BatchBuilder()
    let next = try builder.build(
      BatchFields(
        startsSegment: false, index: header.index.next, term: header.term,
        firstSequence: header.lastSequence.next, count: 0, commit: header.index,
        stamp: header.stamp,
        correctedMin: header.correctedMin, correctedMax: header.correctedMax,
        hybridMax: header.hybridMax, previousHash: header.hash), records: [])
    try store.append([next])
    try store.sync()
  }

  /// No existing file is removed or replaced, and errors are reported before any work is done.
  @Test func `existing targets, links and trailing slashes do no harm`() throws {
    let signed = try SignedCluster()
    let base = signed.cluster.directory.path
    let files = PosixFileSystem()
    let whole = try backup(signed, at: 9)
    func restore(to path: String) throws -> RestoredDirectory {
      try RestoredDirectory(
        whole + "/", at: path, number: 1, policyPath: nil, trustsBackup: true, newDirectoryID: 77,
        in: files,
        meter: ProgressMeter())
    }
    let file = try files.open("\(base)/file", .create)
    try file.write(([1, 2, 3] as [UInt8]).span.bytes, at: 0)
    try files.link("\(base)/dangling", to: "\(base)/nothing")
    for name in ["file", "file/", "dangling", "backup9"] {
      #expect(throws: BackupProblem.self, "\(name)") { try restore(to: "\(base)/\(name)") }
      #expect(throws: BackupProblem.self, "\(name)") {
        try BackupDirectory(making: "\(base)/\(name)", in: files)
      }
    }
    #expect(try fileBytes("\(base)/file") == [1, 2, 3])
    #expect(try files.linkTarget("\(base)/dangling") != nil)
    #expect(try !files.list(base).contains { $0.hasSuffix(".partial") })
    // An empty directory is kept, also if it is reached through a link.
    try files.createDirectory("\(base)/empty")
    try files.link("\(base)/link", to: "\(base)/empty")
    #expect(try restore(to: "\(base)/link/").path == "\(base)/link")
    #expect(try files.linkTarget("\(base)/link") == "\(base)/empty")
    #expect(try files.list("\(base)/empty") == ["hardstate", "log"])
    #expect(try restore(to: "\(base)/new//").path == "\(base)/new")
    #expect(try files.list("\(base)/new") == ["hardstate", "log"])
  }

  @Test func `a log that differs from its signed checkpoint is not backed up`() throws {
    let signed = try SignedCluster()
    try setByte(signed.cluster.segment(1, first: 9), 2000, 0x55)
    #expect(throws: BackupProblem.self) { try backup(signed, at: 40) }
    #expect(throws: FileError.self) {
      try PosixFileSystem().list("\(signed.cluster.directory.path)/backup40")
    }
  }

  /// `verify` names every file of a backup that is missing or differs from the list.
  @Test func `a backup is compared with its own list`() throws {
    let signed = try SignedCluster()
    let (path, files) = (try backup(signed, at: 20), PosixFileSystem())
    func verify() throws -> VerifyReport {
      try VerifyReport([path], signed.options(), in: files, meter: ProgressMeter())
    }
    #expect(try verify().verdict == .intact)
    for name in ["checkpoint", "trust-policy", "log/00000000000000000017.lz4"] {
      let bytes = try fileBytes("\(path)/\(name)")
      try files.remove("\(path)/\(name)")
      let gone = try verify()
      #expect(
        gone.verdict == .cut && gone.nodes[0].backupFault?.path == "\(path)/\(name)", "\(name)")
      try signed.write(String(repeating: "x", count: 100), "backup20/\(name)")
      let changed = try verify()
      #expect(changed.verdict == .fault && changed.nodes[0].backupFault != nil, "\(name)")
      try files.remove("\(path)/\(name)")
      try files.open("\(path)/\(name)", .create).write(bytes.span.bytes, at: 0)
    }
    #expect(try verify().verdict == .intact)
    // The policy is found without a checkpoint too.
    for name in ["checkpoint", BackupLayout.listName] { try files.remove("\(path)/\(name)") }
    let report = try VerifyReport([path], VerifyOptions(), in: files, meter: ProgressMeter())
    #expect(report.checkpoints.policyFoundAt == "\(path)/trust-policy")
    #expect(report.verdict == .signaturesNotChecked)
  }

  @Test func `a list with paths outside of the backup is refused`() throws {
    let signed = try SignedCluster()
    let path = try backup(signed, at: 9)
    let list = "\(path)/\(BackupLayout.listName)"
    let text = String(decoding: try fileBytes(list), as: UTF8.self)
    for name in ["../outside", "log/../../outside", "/etc/passwd", "log/1.lz4"] {
      try PosixFileSystem().remove(list)
      let file = try PosixFileSystem().open(list, .create)
      let line = "\(Digest256.zero.hexadecimal)  \(name)\n"
      try file.write(Array((text + line).utf8).span.bytes, at: 0)
      #expect(throws: BackupProblem.self) { try restore(path, signed) }
    }
  }
}
