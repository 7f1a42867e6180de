import Foundation
import HostFiles
import SegmentLog
import Testing

/// Real files: a copy of the sample log, whose first three segments can be moved.
@Suite struct `Archives and bad disks`: ~Copyable {
  private let root = NSTemporaryDirectory() + "syncpay-mover-\(UUID())"
  private let files = PosixFileSystem()
  private let names: [String]

  init() throws {
    let sample = URL(filePath: #filePath)
      .appending(path: "../../../../data/tests/cluster/node1/log")
    try files.createDirectory(root + "/archive/expired")
    try FileManager.default.copyItem(atPath: sample.standardized.path, toPath: root + "/log")
    names = try files.list(root + "/log")
  }

  deinit { try? FileManager.default.removeItem(atPath: root) }

  @Test(arguments: ["archive", "archive/expired"])
  func `a segment of another history is never replaced`(place: String) throws {
    let (root, names) = (root, names)
    let wanted = try names.map { try files.content("\(root)/log/\($0)") }
    try files.replace("\(root)/archive/\(names[0])", with: wanted[0])
    try files.replace("\(root)/\(place)/\(names[1])", with: [1, 2, 3])
    for expiry in [nil, Int64.max] {
      // A new mover for each step, as after restarts.
      let moved = try (0..<4).flatMap { _ in
        try SegmentMover(files, log: root + "/log", archive: root + "/archive")
          .move(before: .max, expiry: expiry, countMax: 1)
      }
      let last = expiry == nil ? "" : "/expired"
      let folders = ["archive\(last)", "archive/history-2\(last)", "archive/history-2\(last)"]
      #expect(moved.map(\.path) == zip(folders, names).map { "\(root)/\($0)/\($1)" })
      let found = try names.map { try files.content("\(root)/log/\($0)") }
      let other = try files.content("\(root)/\(place)/\(names[1])")
      #expect(found == wanted && other == [1, 2, 3])
    }
  }

  /// The kernel reports a truncated file as it reports a bad sector: with SIGBUS.
  @Test func `a mapped page that cannot be read is damage, not the end of the process`() throws {
    let id = try #require(SegmentID(fileName: names[0]))
    let segment = try #require(
      try SegmentScanner(files, directory: root + "/log").open(id, successor: nil))
    try files.open("\(root)/log/\(names[0])", .update).truncate(to: 0)
    #expect(throws: LogError.self) {
      var iterator = SegmentIterator(segment)
      while try iterator.next() != nil {}
    }
  }
}
