import Foundation
import HostFiles
import SegmentLog
import Testing

@testable import Audit

/// Conversions of directories that were changed meanwhile, or hold more than a node wrote.
@Suite struct UpgradeResumeTests {
  private let files = PosixFileSystem()

  /// A node whose conversion was killed at the first step after which `path` exists.
  private func killed(at path: String) throws -> OldData {
    // A search by halves, since each try converts the log.
    var before = 0
    var after = 1024
    var found = OldData?.none
    while after - before > 1 {
      let step = (before + after) / 2
      let data = try OldData()
      let killed = KilledFiles(after: step)
      _ = try? data.upgrade("n1", in: killed)
      let left = try files.list(data.path("n1"))
      let isPast =
        FileManager.default.fileExists(atPath: data.path(path)) || left.contains("format-1")
      if isPast {
        after = step
        found = data
      } else {
        before = step
      }
    }
    return try #require(found)
  }

  @Test func `a conversion is made again if the old version could run after it`() throws {
    let data = try killed(at: "n1/upgrade.ready")
    // The old version has run: the files are now those of another node.
    let own = try data.segments("n1/log")
    let other = try data.segments("n3/log")
    try #require(try own.map(fileBytes) != other.map(fileBytes))
    for name in ["log", "hardstate", "evidence"] {
      try FileManager.default.removeItem(atPath: data.path("n1/\(name)"))
      try FileManager.default.copyItem(
        atPath: data.path("n3/\(name)"), toPath: data.path("n1/\(name)"))
    }
    for name in ["n1", "n3"] { try data.upgrade(name) }
    #expect(try data.segments("n1/log").map(fileBytes) == data.segments("n3/log").map(fileBytes))
  }

  @Test func `a hard state that was put back amid the exchange stops it`() throws {
    let data = try killed(at: "n1/upgrade.ready/format-1/log/00000000000000000001.lz4")
    try files.remove(data.path("n1/hardstate"))
    try files.rename(
      data.path("n1/upgrade.ready/format-1/hardstate"), to: data.path("n1/hardstate"))
    let before = try data.contents()
    let problem = #expect(throws: UpgradeError.self) { try data.upgrade("n1") }
    #expect(problem?.sentence.contains("has a new hard state file") == true)
    #expect(try data.contents() == before)
  }

  @Test func `what no node wrote stays in its place`() throws {
    let data = try OldData()
    let foreign = ["log/lost+found/#12", "journal/.snapshot/daily", "evidence/README"]
    for name in foreign.map({ data.path("n1/\($0)") }) {
      try files.createDirectory(LogSource.parent(of: name))
      try files.replace(name, [1])
    }
    try data.upgrade("n1")
    for name in foreign { #expect(try fileBytes(data.path("n1/\(name)")) == [1]) }
    #expect(try data.verify("n1").verdict == .intact)
  }

  @Test func `converted files have the owner, group and mode of those that they replace`() throws {
    let data = try OldData()
    try data.archive("n1")
    let paths =
      try data.segments("n1/log") + data.segments("n1/journal") + [data.path("n1/hardstate")]
    func permissions(_ path: String) -> [UInt32] {
      var status = stat()
      return stat(path, &status) == 0 ? [status.st_uid, status.st_gid, status.st_mode] : []
    }
    for (place, path) in (paths + [data.path("n1/log")]).enumerated() {
      chmod(path, place == paths.count ? 0o711 : place.isMultiple(of: 2) ? 0o600 : 0o664)
      if geteuid() == 0 { chown(path, 4000, 4000 + UInt32(place)) }
    }
    let before = paths.map(permissions)
    try data.upgrade("n1")
    #expect(paths.map(permissions) == before)
    #expect(permissions(data.path("n1/format-1/log")) == permissions(data.path("n1/log")))
  }
}
