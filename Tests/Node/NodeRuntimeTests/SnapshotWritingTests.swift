// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import Bytes
import Evidence
import Glibc
import HostFiles
@testable import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Testing

@Suite struct SnapshotWritingTests {
  @Test func `a cancelled snapshot leaves no file`() throws {
    let node = try SampleNode(sampleLog(20, every: 6, seed: 31))
    let recovery = try recovered(node.batches)
    let image = recovery.image()!
    #expect(throws: SnapshotProblem.givenUp) { try node.snapshots.write(image) { true } }
    #expect(try PosixFileSystem().list(node.directory.path + "/snapshots").isEmpty)
  }

  @Test func `an error at any file operation leaves the older snapshot and no wrong one`() throws {
    let node = try SampleNode(sampleLog(30, every: 6, seed: 35))
    try node.snapshot(10)
    try node.snapshot(14)
    let recovery = try recovered(Array(node.batches.prefix(20)))
    let image = recovery.image()!
    var failures = 0
    while true {
      let files = FailingFiles(after: failures)
      let snapshots = SnapshotDirectory(
        files, dataDirectory: node.directory.path, clusterID: cluster)
      guard (try? snapshots.write(image)) == nil else { break }
      failures += 1
      let newest = node.snapshots.newest { note in Issue.record("\(failures): \(note)") }
      guard let newest else {
        Issue.record("after \(failures) operations nothing is left")
        return
      }
      let applied = newest.recovery(configuration(), knownCommitted: .zero).applied.index
      #expect([14, 20].contains(applied.rawValue), "after \(failures) operations")
      // An error after the rename leaves a complete snapshot. Remove it to test the remaining
      // operations.
      try? PosixFileSystem().remove(node.path(SnapshotID(LogIndex(20))))
      #expect(node.snapshots.ids().first?.applied == LogIndex(14))
    }
    #expect(failures >= 10)
    #expect(node.snapshots.ids().map(\.applied.rawValue) == [20, 14])
    let names = try PosixFileSystem().list(node.directory.path + "/snapshots")
    #expect(names.count == 2)
  }

  @Test func `an incomplete file of a crash is removed by the next snapshot`() throws {
    let node = try SampleNode(sampleLog(10, every: 6, seed: 36))
    try node.snapshot(4)
    let partial = node.path(SnapshotID(LogIndex(8))) + ".partial"
    writeBytes([1, 2, 3], to: partial)
    #expect(node.snapshots.ids().map(\.applied.rawValue) == [4])
    try node.snapshot(8)
    let names = try PosixFileSystem().list(node.directory.path + "/snapshots")
    #expect(names == ["00000000000000000004.snapshot", "00000000000000000008.snapshot"])
  }
}

@Suite struct SnapshotScheduleTests {
  private func seal(_ index: UInt64, _ sequence: UInt64) -> SegmentSeal {
    SegmentSeal(
      segment: LogIndex(1), last: EntryID(index: LogIndex(index), term: Term(1)),
      lastSequence: EventSequence(sequence),
      evidence: SegmentEvidence(
        ledgerBefore: .zero, ledgerAfter: .zero, tree: EventTree().segment))
  }

  private func written(_ index: UInt64, _ sequence: UInt64) -> WrittenSnapshot {
    WrittenSnapshot(
      id: SnapshotID(LogIndex(index)), byteCount: 1, lastSequence: EventSequence(sequence))
  }

  @Test func `one snapshot at a time, when enough events were added since the last`() {
    var schedule = SnapshotSchedule(eventsMin: 100, lastSequence: .zero)
    #expect(schedule.sealed(seal(5, 99)) == false)
    #expect(schedule.sealed(seal(6, 100)) == true)
    #expect(schedule.sealed(seal(7, 900)) == false)
    schedule.built(written(6, 100))
    #expect(schedule.sealed(seal(8, 199)) == false)
    #expect(schedule.sealed(seal(9, 200)) == true)
    schedule.built(nil)
    #expect(schedule.sealed(seal(10, 205)) == true)
  }

  @Test(arguments: [1000, 31_000_000_000] as [UInt64])
  func `a large ledger is written less often, however long its log is`(eventCount: UInt64) {
    var schedule = SnapshotSchedule(eventsMin: 100, lastSequence: .zero)
    schedule.built(
      WrittenSnapshot(
        id: SnapshotID(LogIndex(4)), byteCount: 100 << 20, lastSequence: EventSequence(eventCount)))
    #expect(schedule.sealed(seal(5, eventCount + 299)) == false)
    #expect(schedule.sealed(seal(6, eventCount + 300)) == true)
  }

  @Test func `a stop takes a snapshot if it saves enough time, and zero disables snapshots`() {
    var schedule = SnapshotSchedule(eventsMin: 100, lastSequence: EventSequence(50))
    #expect(schedule.stopping(EventSequence(59)) == false)
    #expect(schedule.stopping(EventSequence(60)) == true)
    var never = SnapshotSchedule(eventsMin: 0, lastSequence: .zero)
    #expect(never.sealed(seal(5, 99_999)) == false)
    #expect(never.stopping(EventSequence(60)) == false)
  }
}

/// The host's files. After the specified number of successful changing operations, every further
/// one fails.
private final class FailingFiles: LogFileSystem {
  private let files = PosixFileSystem()
  let left: Mutex<Int>

  init(after count: Int) { left = Mutex(count) }

  func spend(_ operation: FileOperation, _ path: String) throws(FileError) {
    let isSpent = left.withLock { left in
      left -= 1
      return left < 0
    }
    if isSpent { throw FileError(operation: operation, path: path, errno: EIO) }
  }

  func createDirectory(_ path: String) throws(FileError) {
    try spend(.createDirectory, path)
    try files.createDirectory(path)
  }
  func list(_ directory: String) throws(FileError) -> [String] { try files.list(directory) }
  func open(_ path: String, _ mode: FileMode) throws(FileError) -> FailingFile {
    if mode != .read { try spend(.open, path) }
    return FailingFile(self, try files.open(path, mode))
  }
  func map(_ path: String) throws(FileError) -> MappedBytes { try files.map(path) }
  func remove(_ path: String) throws(FileError) {
    try spend(.remove, path)
    try files.remove(path)
  }
  func rename(_ path: String, to newPath: String) throws(FileError) {
    try spend(.rename, path)
    try files.rename(path, to: newPath)
  }
  func syncDirectory(_ directory: String) throws(FileError) {
    try spend(.syncDirectory, directory)
    try files.syncDirectory(directory)
  }
}

private final class FailingFile: LogFile {
  private let system: FailingFiles
  private let file: PosixFile

  init(_ system: FailingFiles, _ file: PosixFile) {
    self.system = system
    self.file = file
  }

  func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> Int { try file.read(at: offset, into: buffer) }
  func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) {
    try system.spend(.write, "")
    try file.write(bytes, at: offset)
  }
  func size() throws(FileError) -> UInt64 { try file.size() }
  func sync() throws(FileError) {
    try system.spend(.sync, "")
    try file.sync()
  }
  func truncate(to byteCount: UInt64) throws(FileError) { try file.truncate(to: byteCount) }
}
