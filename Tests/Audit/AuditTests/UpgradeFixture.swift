import Bytes
import Foundation
import HostFiles
import SegmentLog
import Synchronization
import Testing

@testable import Audit
@testable import Backups
@testable import ClockAudit

/// Files that the release c65e216 wrote, from an archive in `data/tests/format-1`.
final class OldData {
  private let directory = TemporaryDirectory()

  init(_ name: String = "tails") throws {
    let archive = URL(fileURLWithPath: #filePath)
      .appending(path: "../../../../data/tests/format-1/\(name).tar.gz").standardized.path
    let tar = try Process.run(
      URL(fileURLWithPath: "/usr/bin/env"), arguments: ["tar", "xzof", archive, "-C", root])
    tar.waitUntilExit()
    try #require(tar.terminationStatus == 0)
  }

  var root: String { directory.path }
  var nodes: [String] { (1...3).map { path("n\($0)") } }

  func path(_ name: String) -> String { "\(root)/\(name)" }

  /// The paths of the segments in a directory.
  func segments(_ name: String) throws -> [String] {
    try PosixFileSystem().list(path(name)).filter { $0.hasSuffix(".lz4") }
      .map { path("\(name)/\($0)") }
  }

  @discardableResult
  func upgrade(
    _ name: String, in files: some LogFileSystem = PosixFileSystem(), holding heldCount: Int? = nil
  ) throws(UpgradeError) -> DirectoryUpgrade {
    try DirectoryUpgrade(path(name), in: files, holding: heldCount, meter: ProgressMeter()) {
      _, _ in self
    }
  }

  /// Verifies directories under the policy that was kept from the release.
  func verify(_ names: String..., checkpoint: String? = nil) throws -> VerifyReport {
    var options = VerifyOptions()
    options.policyPath = path("trusted.txt")
    options.checkpointPaths = checkpoint.map { [path($0)] } ?? []
    return try VerifyReport(names.map(path), options, in: PosixFileSystem(), meter: ProgressMeter())
  }

  /// Moves a node's first two segments to an archive as a node does, the first one to `expired/`.
  /// The second link is relative.
  func archive(_ name: String) throws {
    let files = PosixFileSystem()
    try files.createDirectory(path("archive/expired"))
    for (segment, place) in zip(try segments("\(name)/log"), ["archive/expired", "archive"]) {
      let file = "\(place)/\(segment.suffix(24))"
      try files.rename(segment, to: path(file))
      try files.link(segment, to: place == "archive" ? "../../\(file)" : path(file))
    }
  }

  /// All files with their content, by their paths below the root. A link is its target.
  func contents(_ name: String = ".") throws -> [String: [UInt8]] {
    let files = PosixFileSystem()
    var all: [String: [UInt8]] = [:]
    for entry in try files.list(path(name)).map({ name == "." ? $0 : "\(name)/\($0)" }) {
      if let target = try files.linkTarget(path(entry)) {
        all[entry] = Array(target.replacing(root, with: "").utf8)
      } else if (try? files.list(path(entry))) != nil {
        all.merge(try contents(entry)) { first, _ in first }
      } else {
        all[entry] = try fileBytes(path(entry))
      }
    }
    return all
  }
}

/// The host's files for a process that is killed at one of its changes: this change and all later
/// ones fail, and a write leaves half of its bytes.
final class KilledFiles: LogFileSystem {
  private let base = PosixFileSystem()
  private let left: Atomic<Int>

  init(after changeCount: Int) { left = Atomic(changeCount) }

  var isKilled: Bool { left.load(ordering: .relaxed) < 0 }

  private func change() throws(FileError) {
    left.subtract(1, ordering: .relaxed)
    if isKilled { throw FileError(operation: .write, path: "killed", errno: 4) }
  }

  func createDirectory(_ path: String) throws(FileError) {
    guard (try? list(path)) == nil else { return }
    try change()
    try base.createDirectory(path)
  }

  func open(_ path: String, _ mode: FileMode) throws(FileError) -> File {
    if mode == .create { try change() }
    return File(try base.open(path, mode), self)
  }

  func remove(_ path: String) throws(FileError) {
    try change()
    try base.remove(path)
  }

  func rename(_ path: String, to newPath: String) throws(FileError) {
    try change()
    try base.rename(path, to: newPath)
  }

  func link(_ path: String, to target: String) throws(FileError) {
    try change()
    try base.link(path, to: target)
  }

  func list(_ directory: String) throws(FileError) -> [String] { try base.list(directory) }
  func map(_ path: String) throws(FileError) -> MappedBytes { try base.map(path) }
  func linkTarget(_ path: String) throws(FileError) -> String? { try base.linkTarget(path) }
  func syncDirectory(_ directory: String) throws(FileError) {}

  final class File: LogFile {
    private let base: PosixFile
    private let files: KilledFiles

    init(_ base: PosixFile, _ files: KilledFiles) {
      self.base = base
      self.files = files
    }

    func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) {
      if !files.isKilled {
        try base.write(bytes.extracting(first: bytes.byteCount / 2), at: offset)
      }
      try files.change()
      try base.write(bytes, at: offset)
    }

    func truncate(to byteCount: UInt64) throws(FileError) {
      try files.change()
      try base.truncate(to: byteCount)
    }

    func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(FileError)
      -> Int
    {
      try base.read(at: offset, into: buffer)
    }

    func size() throws(FileError) -> UInt64 { try base.size() }
    func sync() throws(FileError) {}
  }
}
