import Bytes
import Glibc
import HostFiles
import SegmentLog
import Testing

@Suite struct HostFilesTests {
  /// Runs `body` with a new directory and removes the directory afterwards.
  private func inDirectory(_ name: String, _ body: (String) throws -> Void) throws {
    let path = "/tmp/segment-log-\(getpid())-\(name)"
    let system = PosixFileSystem()
    defer {
      for name in (try? system.list(path + "/deep")) ?? [] {
        try? system.remove(path + "/deep/" + name)
      }
      rmdir(path + "/deep")
      rmdir(path)
    }
    try system.createDirectory(path + "/deep")
    try body(path + "/deep")
  }

  @Test func `a large file that was removed can be read, and is closed in the end`() throws {
    try inDirectory("removed") { place in
      let (system, path) = (PosixFileSystem(), place + "/large")
      func isOpen() throws -> Bool {
        try system.list("/proc/self/fd").contains {
          (try? system.linkTarget("/proc/self/fd/" + $0))?.hasPrefix(path) ?? false
        }
      }
      do {
        let file = try system.open(path, .create)
        try file.truncate(to: 2 << 20)
        try system.remove(path)
        #expect(try isOpen())
        #expect(try file.read(at: 0, count: 2) == [0, 0])
      }
      for _ in 0..<3000 {
        guard try isOpen() else { return }
        usleep(100_000)
      }
      Issue.record("the file stays open")
    }
  }

  /// A node may cut the file meanwhile, and a mapped file would then end the process.
  @Test(arguments: [false, true])
  func `a long unsealed segment stays as it was when it was opened`(isCopied: Bool) throws {
    try inDirectory("unsealed-\(isCopied)") { place in
      var content = try #require([UInt8](hexadecimal: goldenFileHeader))
      var random = SeededGenerator(seed: 5)
      for _ in 0..<1 << 20 {
        withUnsafeBytes(of: random.next()) { content.append(contentsOf: $0) }
      }
      let header = try SegmentHeader.decode(content.span.bytes)
      let id = SegmentID(header.firstIndex)
      let file = try PosixFileSystem().open("\(place)/\(id.fileName)", .create)
      try file.write(content.span.bytes, at: 0)
      let scanner = SegmentScanner(PosixFileSystem(), directory: place, copiesUnsealed: isCopied)
      let segment = try #require(try scanner.open(id, successor: nil))
      for _ in 0..<2 {
        segment.bytes.withBytes { bytes in
          #expect(bytes.withUnsafeBytes { $0.elementsEqual(content) })
        }
        segment.bytes.putAside()
        try file.truncate(to: 100)
      }
    }
  }

  @Test func `a log on the host's disk is recovered, read and scanned`() throws {
    try inDirectory("log") { place in
      let system = PosixFileSystem()
      var leader = SampleLeader()
      let batches = leader.batches(20, every: 6)
      do {
        var store = try SegmentStore.open(system, directory: place, clusterID: cluster) { _ in }
        try store.append(batches)
        try store.sync()
        try store.sealAll()
        try store.truncate(from: LogIndex(20))
        try store.append([batches[19]])
        try store.sync()
      }
      var found: [Batch] = []
      let store = try SegmentStore.open(system, directory: place, clusterID: cluster) {
        found.append($0)
      }
      #expect(found.map(\.bytes) == batches.map(\.bytes))
      let reader = LogReader(system, directory: place, positions: store.positions)
      #expect(try reader.batches(from: LogIndex(3), byteLimit: .max).count == 18)
      var hard = try HardStateFile(
        system, directory: place, clusterID: cluster, logIsEmpty: true)
      try hard.write(HardState(term: Term(3), vote: NodeID(2), knownDurable: LogIndex(20)))
      let again = try HardStateFile(
        system, directory: place, clusterID: cluster, logIsEmpty: false)
      let vote = again.state.vote
      #expect(vote == NodeID(2))
    }
  }

  @Test func `errors contain the operation, the path and the error number`() throws {
    try inDirectory("errors") { place in
      let system = PosixFileSystem()
      let path = place + "/none"
      #expect(throws: FileError(operation: .open, path: path, errno: ENOENT)) {
        _ = try system.open(path, .read)
      }
      _ = try system.open(path, .create)
      #expect(throws: FileError(operation: .open, path: path, errno: EEXIST)) {
        _ = try system.open(path, .create)
      }
      #expect(try system.map(path).byteCount == 0)
      try system.rename(path, to: place + "/some")
      #expect(try system.list(place) == ["some"])
    }
  }

  @Test func `a second process cannot lock the directory`() throws {
    try inDirectory("lock") { place in
      do {
        let lock = try DirectoryLock(place)
        #expect(DirectoryLock.isHeld(place))
        do throws(FileError) {
          _ = try DirectoryLock(place)
          Issue.record("two locks of one directory succeeded")
        } catch {
          #expect(DirectoryLock.isTaken(error))
        }
        withExtendedLifetime(lock) {}
      }
      #expect(!DirectoryLock.isHeld(place))
      _ = try DirectoryLock(place)
      // A copy has no lock file.
      #expect(!DirectoryLock.isHeld(place + "/copy"))
    }
  }
}
