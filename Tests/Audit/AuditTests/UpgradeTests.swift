import Bytes
import FormatOne
import Foundation
import HostFiles
import SegmentLog
import Testing

@testable import Audit
@testable import Backups

@Suite struct UpgradeTests {
  private let files = PosixFileSystem()

  private func conversion(_ result: DirectoryUpgrade) throws -> Conversion {
    let done: Conversion? = if case .converted(let done) = result { done } else { nil }
    return try #require(done)
  }

  /// The fields of the batch headers in unconverted or converted segments, without hashes and
  /// lengths. Both formats have them at the same offsets.
  private func fields(_ segments: [String]) throws -> [[UInt8]] {
    var all: [[UInt8]] = []
    for bytes in try segments.map(fileBytes) {
      var offset = 96
      while offset < bytes.count, bytes[offset + 8..<offset + 12].elementsEqual("SPBH".utf8) {
        all.append(Array(bytes[offset + 14..<offset + 44] + bytes[offset + 48..<offset + 136]))
        let end = offset + 8 + Int(bytes[offset + 4])
        offset = end + bytes[end - 12..<end - 8].reversed().reduce(0) { $0 << 8 | Int($1) }
      }
    }
    return all
  }

  /// Audits repeat the conversion, so no version may change its result.
  @Test func `the conversion always gives the same hash`() throws {
    #expect(
      try conversion(OldData().upgrade("backup")).hash.hexadecimal
        == "b83b6976bf5613fa96ca9976502aba30a97b8c61a9bf2573bc4dfd5c459f3349")
  }

  @Test func `batches and votes stay, also in unequal tails, and the originals are kept`() throws {
    let data = try OldData()
    let before = try data.contents()
    for name in ["n1", "n2", "n3"] {
      let old = try ["log", "journal"].map { try fields(data.segments("\(name)/\($0)")) }
      try data.upgrade(name)
      #expect(try ["log", "journal"].map { try fields(data.segments("\(name)/\($0)")) } == old)
      let hardState = try #require(before["\(name)/hardstate"])
      let state = try #require(HardState.read(files, directory: data.path(name)).state)
      #expect(state == FormatOneHardState(file: hardState)?.state && state.term > .zero)
      for (path, bytes) in before where path.hasPrefix(name + "/") {
        let stays = path.hasSuffix("/key") || path.hasSuffix("/lock")
        let kept = stays ? path : "\(name)/format-1/\(path.dropFirst(3))"
        #expect(try fileBytes(data.path(kept)) == bytes, "\(path)")
      }
    }
    let after = try data.contents()
    for (path, bytes) in before where path.hasPrefix("n1/log/") {
      for other in ["n2", "n3"].map({ $0 + path.dropFirst(2) }) {
        #expect((before[other] == bytes) == (after[other] == after[path]), "\(other)")
      }
    }
    let report = try data.verify("n1", "n2", "n3", checkpoint: "kept.checkpoint")
    #expect(report.verdict == .intact, "\(report.sentence)")
    #expect(report.divergences.map(\.kind) == [.uncommittedTail])
  }

  @Test(arguments: ["n1", "backup"])
  func `after a kill at any step the next run gives the same files`(name: String) throws {
    func prepared() throws -> OldData {
      let data = try OldData()
      if name == "n1" { try data.archive(name) }
      return data
    }
    let whole = try prepared()
    let originals = try whole.contents()
    try whole.upgrade(name)
    #expect(try whole.verify(name).verdict == .intact)
    let wanted = try whole.contents()
    var results: Set<String> = []
    for step in 0... {
      let data = try prepared()
      let killed = KilledFiles(after: step)
      _ = try? data.upgrade(name, in: killed)
      guard killed.isKilled else { break }
      // No program takes the directory for one of this version, and an old one finds it whole or
      // cannot use it.
      let left = try data.contents()
      let version = try #require(OtherVersion(of: data.path(name), in: files))
      let isUntouched = originals.allSatisfy { left[$0.key] == $0.value }
      if case .older = version { #expect(isUntouched, "step \(step)") }
      let mark = "\(name)/\(name == "backup" ? "SHA256SUMS" : "hardstate")"
      #expect(isUntouched || left[mark] != originals[mark], "step \(step)")
      // The next run is killed too.
      _ = try? data.upgrade(name, in: KilledFiles(after: step % 5))
      results.insert(String("\(try data.upgrade(name, in: KilledFiles(after: .max)))".prefix(8)))
      #expect(try data.contents() == wanted, "step \(step)")
    }
    #expect(results.isSuperset(of: ["converte", "finished"]))
  }

  @Test func `archived segments are converted in the archive, which keeps their originals`() throws
  {
    let data = try OldData()
    let originals = try data.segments("n1/log").map(fileBytes)
    for name in ["n1", "n2"] { try data.archive(name) }
    for name in ["n1", "n2", "n3"] { try data.upgrade(name) }
    #expect(try data.segments("n1/format-1/log").map(fileBytes) == originals)
    #expect(try data.segments("archive/expired/format-1").map(fileBytes) == [originals[0]])
    #expect(try data.segments("archive").map(fileBytes) == [fileBytes(data.segments("n3/log")[1])])
    #expect(try files.linkTarget(data.segments("n2/log")[0]) == data.segments("archive/expired")[0])
    #expect(try data.verify("n1", "n2", "n3").verdict == .intact)
  }

  @Test func `a directory of segments is converted only if it is a whole log's start`() throws {
    let data = try OldData()
    for (name, kept) in [("start", 0..<2), ("middle", 1..<3)] {
      try files.createDirectory(data.path(name))
      for path in try data.segments("n1/log")[kept] {
        try files.copy(path, to: data.path("\(name)/\(path.suffix(24))"))
      }
    }
    for name in ["middle", "n1/log", "n1/journal", "n1/log/."] {
      #expect(throws: UpgradeError.self, "\(name)") { try data.upgrade(name) }
    }
    for name in ["start", "n1"] { try data.upgrade(name) }
    let report = try data.verify("start", "n1")
    #expect(report.verdict == .intact && report.nodes[0].log?.sealedCount == 2)
    #expect(throws: UpgradeError.self) { try data.upgrade("n1/format-1") }
  }

  @Test func `a batch that outgrows one mebibyte stays one batch`() throws {
    let data = try OldData("large")
    let whole = try conversion(data.upgrade("n1"))
    // Old ids are then read from the segments that were just sealed.
    #expect(try conversion(data.upgrade("backup", holding: 64)).eventCount <= whole.eventCount)
    let sizes = try fields(data.segments("n1/log")).count
    #expect(sizes == whole.lastIndex.rawValue)
    var longest = 0
    _ = try openLog([data.path("n1")]).replay(through: whole.lastIndex) { header, _, _ in
      longest = max(longest, header.recordsByteCount)
      return .proceed
    }
    #expect(longest > 1 << 20)
  }

  @Test func `a torn write is left out, and an unsynced checkpoint is set aside`() throws {
    let data = try OldData()
    let whole = try conversion(OldData().upgrade("n1"))
    let last = try #require(try data.segments("n1/log").last)
    let bytes = try fileBytes(last)
    let torn = Array(bytes[96..<200])
    try files.open(last, .update).write(torn.span.bytes, at: UInt64(bytes.count))
    try files.open(data.path("n1/evidence/newest.checkpoint"), .update).truncate(to: 0)
    let done = try conversion(data.upgrade("n1"))
    #expect(done.hash == whole.hash && done.notes.count == 2, "\(done.notes)")
    #expect(try data.verify("n1").verdict == .intact)
  }

  @Test func `a changed or missing original is refused, and nothing is converted`() throws {
    let data = try OldData()
    let before = try data.contents()
    var random = SeededGenerator(seed: 50)
    let sealed = try data.segments("n1/log").prefix(2)
    let checkpoint = try #require(before.keys.filter { $0.hasPrefix("n1/evidence/0") }.min())
    for path in Array(repeating: sealed, count: 30).joined() + [data.path(checkpoint)] {
      let bytes = try fileBytes(path)
      // A footer without its last four bytes is what a crash leaves.
      let offset = Int.random(
        in: 0..<(sealed.contains(path) ? bytes.count - 4 : 150), using: &random)
      try setByte(path, offset, bytes[offset] ^ 1)
      #expect(throws: UpgradeError.self, "\(path) at \(offset)") {
        try data.upgrade("n1", in: KilledFiles(after: .max))
      }
      try setByte(path, offset, bytes[offset])
    }
    let all = try data.segments("n1/log")
    for path in [all[0], all[1], all[all.count - 1]] {
      try files.rename(path, to: data.path("away"))
      #expect(throws: UpgradeError.self, "\(path)") { try data.upgrade("n1") }
      try files.rename(data.path("away"), to: path)
    }
    #expect(try data.contents() == before)
  }

  @Test func `verify finds a changed original, cut originals and a cut conversion`() throws {
    let data = try OldData()
    try data.upgrade("n1")
    let originals = try data.segments("n1/format-1/log")
    for path in [originals[0], try data.segments("n1/format-1/journal")[0]] {
      let byte = try fileBytes(path)[130]
      try setByte(path, 130, byte ^ 1)
      let report = try data.verify("n1")
      #expect(report.verdict == .fault && report.nodes[0].fault?.path == path)
      try setByte(path, 130, byte)
    }
    for path in [originals[originals.count - 1], try data.segments("n1/log")[originals.count - 1]] {
      try files.rename(path, to: data.path("away"))
      #expect(try data.verify("n1").verdict == .cut, "\(path)")
      try files.rename(data.path("away"), to: path)
    }
    #expect(try data.verify("n1").verdict == .intact)
  }

  @Test func `verify finds a log that is not the conversion of what was signed`() throws {
    let data = try OldData()
    let other = try OldData("single")
    for directory in [data, other] { try directory.upgrade("n1") }
    // Both clusters have the same name, and so the same id.
    for name in ["log", "journal"] {
      files.removeTree(data.path("n1/\(name)"))
      try files.rename(other.path("n1/\(name)"), to: data.path("n1/\(name)"))
    }
    let fault = try data.verify("n1").nodes[0].originals?.fault
    #expect(fault?.index == LogIndex(1) && fault?.reason.contains("not the conversion") == true)
    let first = try #require(
      try files.list(data.path("n1/format-1/evidence")).first { $0.hasSuffix(".checkpoint") })
    try files.rename(data.path("n1/format-1/evidence/\(first)"), to: data.path("first"))
    files.removeTree(data.path("n1/format-1"))
    #expect(try data.verify("n1", checkpoint: "first").verdict == .fault)
  }

  @Test func `the old checkpoint of a converted backup shows that all of it is committed`() throws {
    let data = try OldData()
    let done = try conversion(data.upgrade("backup"))
    #expect(try openLog([data.path("backup")]).committed == done.lastIndex)
  }
}
