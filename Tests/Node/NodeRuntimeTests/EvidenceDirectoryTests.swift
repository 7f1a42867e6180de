import Bytes
import Evidence
import Foundation
import HostFiles
import SegmentLog
import Testing
import Trust

@testable import NodeRuntime

/// What a node reads from `evidence/` when it starts.
@Suite struct EvidenceDirectoryTests {
  private let directory = TemporaryDirectory()
  private var evidence: EvidenceDirectory<PosixFileSystem> {
    EvidenceDirectory(
      PosixFileSystem(), dataDirectory: directory.path, cluster: ClusterID(name: "a"),
      node: NodeID(1))
  }

  /// Kinds of damage, as functions of the file's path.
  private static let damages: [(name: String, make: @Sendable (String) throws -> Void)] = [
    ("empty", { try Data().write(to: URL(filePath: $0)) }),
    ("not UTF-8", { try Data([0xFF, 0xFE, 0, 1]).write(to: URL(filePath: $0)) }),
    ("of another kind", { try Data("a\nb\n".utf8).write(to: URL(filePath: $0)) }),
    ("too long", { try Data(repeating: 65, count: 1 << 20).write(to: URL(filePath: $0)) }),
    (
      "a directory",
      { try FileManager.default.createDirectory(atPath: $0, withIntermediateDirectories: true) }
    ),
    (
      "a link to nothing",
      { try FileManager.default.createSymbolicLink(atPath: $0, withDestinationPath: "nothing") }
    ),
  ]

  @Test func `unreadable files are renamed and do not stop the start`() throws {
    let path = directory.path + "/evidence"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    let names = ["policy", "newest.checkpoint", "00000000000000000024.members"]
    for (round, damage) in Self.damages.enumerated() {
      for name in names { try damage.make("\(path)/\(name)") }
      var aside: [String] = []
      #expect(try evidence.policy { aside.append($0) } == nil, "\(damage.name)")
      #expect(try evidence.newest { aside.append($0) } == nil, "\(damage.name)")
      #expect(try evidence.succession { aside.append($0) }.isEmpty, "\(damage.name)")
      #expect(aside == names.map { "\(path)/\($0)" }, "\(damage.name)")
      // Nothing is deleted: each file still exists under a new name.
      let left = try FileManager.default.contentsOfDirectory(atPath: path)
      #expect(left.allSatisfy { $0.contains(".unreadable") }, "\(left)")
      #expect(left.count == names.count * (round + 1), "\(left)")
      #expect(try evidence.policy { aside.append($0) } == nil && aside.count == names.count)
    }
  }

  @Test func `an unreadable key stops the start`() throws {
    let path = directory.path + "/evidence/key"
    try FileManager.default.createDirectory(
      atPath: directory.path + "/evidence", withIntermediateDirectories: true)
    for damage in Self.damages {
      try damage.make(path)
      #expect(throws: EvidenceProblem.self, "\(damage.name)") {
        try evidence.keys(newSeed: [UInt8](repeating: 5, count: NoteSigner.seedByteCount))
      }
      try FileManager.default.removeItem(atPath: path)
    }
  }

  /// The node sends this checkpoint to other nodes as its newest one, so another node's signature
  /// is not enough.
  @Test func `a newest checkpoint that this node has not signed is renamed`() throws {
    func signer(_ node: UInt16) throws -> NodeSigner {
      try #require(
        NodeSigner(
          seed: [UInt8](repeating: UInt8(node), count: NoteSigner.seedByteCount),
          node: NodeID(node),
          cluster: ClusterID(name: "a")))
    }
    let checkpoint = LogCheckpoint(
      cluster: ClusterID(name: "a"), index: LogIndex(7),
      hash: Digest256Hasher.digest([1].span.bytes), lastSequence: EventSequence(9),
      root: Digest256Hasher.digest([2].span.bytes),
      ledgerDigest: Digest256Hasher.digest([3].span.bytes))
    let path = directory.path + "/evidence/newest.checkpoint"
    try FileManager.default.createDirectory(
      atPath: directory.path + "/evidence", withIntermediateDirectories: true)
    for number in [1, 2] as [UInt16] {
      let note = try signer(number).sign(checkpoint, unixSeconds: 1_795_000_000)
      try Data(note.description.utf8).write(to: URL(filePath: path))
      var aside: [String] = []
      let newest = try evidence.newest(signedBy: signer(1).keys) { aside.append($0) }
      #expect((newest == nil) == (number == 2) && aside.isEmpty == (number == 1))
    }
  }

  @Test func `a stored checkpoint with any byte changed is renamed`() throws {
    let signer = try #require(
      NodeSigner(
        seed: [UInt8](repeating: 5, count: NoteSigner.seedByteCount), node: NodeID(1),
        cluster: ClusterID(name: "a")))
    let checkpoint = LogCheckpoint(
      cluster: ClusterID(name: "a"), index: LogIndex(7),
      hash: Digest256Hasher.digest([1].span.bytes), lastSequence: EventSequence(9),
      root: Digest256Hasher.digest([2].span.bytes),
      ledgerDigest: Digest256Hasher.digest([3].span.bytes))
    let note = try signer.sign(checkpoint, unixSeconds: 1_795_000_000)
    let name = LogCheckpoint.fileName(at: LogIndex(7))
    let path = directory.path + "/evidence/" + name
    let whole = Array(note.description.utf8)
    func isSetAside(_ bytes: [UInt8], _ name: String = name) throws -> Bool {
      let path = directory.path + "/evidence/" + name
      try Data(bytes).write(to: URL(filePath: path))
      var aside: [String] = []
      try evidence.check(name, signer.keys) { aside.append($0) }
      #expect(aside.isEmpty == FileManager.default.fileExists(atPath: path))
      return !aside.isEmpty
    }
    #expect(try evidence.checkpointNames().isEmpty)
    #expect(try !isSetAside(whole))
    #expect(try evidence.checkpointNames() == [name])
    let textEnd = try #require(note.description.range(of: "\n\n")).lowerBound
    let textCount = note.description[..<textEnd].utf8.count
    for position in 0..<textCount {
      var changed = whole
      changed[position] ^= 1
      #expect(try isSetAside(changed), "byte \(position)")
    }
    #expect(try isSetAside(Array(whole.dropLast(20))))
    #expect(try isSetAside([]))
    #expect(try isSetAside(whole, LogCheckpoint.fileName(at: LogIndex(8))))
    #expect(try !isSetAside(whole))
    #expect(FileManager.default.fileExists(atPath: path))
  }
}
