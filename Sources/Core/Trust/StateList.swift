package import Bytes
package import Evidence
package import SegmentLog

/// Why a node's saved state cannot be used, as a clause.
package struct StateError: Error, Sendable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) { self.description = description }
}

/// The hashes of a snapshot and of the files that belong to it, signed by the node that has them
/// (`Formats.md`, "Saved state"). No checkpoint proves these files.
package struct StateList: Hashable, Sendable {
  /// Files are hashed and stored in parts of this length.
  package static let partByteCount: Int = 32 << 20
  /// The maximum size of an encoded list, which is enough for 400,000 segments.
  package static let byteCountMax: Int = 64 << 20
  private static let heading: String = "syncpay-state 1"

  /// A file of a data directory.
  package struct File: Hashable, Sendable {
    package let name: String
    /// The folder of the data directory that has the file.
    package let folder: String
    /// The numbers in the file's name: the batch of a snapshot, or else its first and last event.
    package let numbers: [UInt64]
    package var byteCount: Int = 0
    /// The SHA-256 of each part.
    package var digests: [Digest256] = []

    /// Parses the name of a state file. Returns nil for any other name, including one that could
    /// lead out of the folder.
    package init?(name: String) {
      let words: [Substring] = name.split(separator: ".", omittingEmptySubsequences: false)
      let digits: [Substring] = words[0].split(separator: "-", omittingEmptySubsequences: false)
      guard words.count == 2, ["snapshot", "ids", "results"].contains(words[1]) else { return nil }
      self.name = name
      folder = words[1] == "snapshot" ? "snapshots" : String(words[1])
      numbers = digits.filter { $0.utf8.count == 20 && $0.first != "+" }.compactMap { UInt64($0) }
      guard numbers.count == digits.count, numbers.count == (isSnapshot ? 1 : 2) else { return nil }
    }

    package var isSnapshot: Bool { folder == "snapshots" }
    /// The file's path in a data directory.
    package var path: String { "\(folder)/\(name)" }

    /// Returns the bytes of a part.
    package func range(ofPart part: Int) -> Range<Int> {
      let start: Int = part * partByteCount
      return start..<start + min(partByteCount, byteCount - start)
    }

    /// Computes the length and the hashes of a file.
    package mutating func hash(_ file: some LogFile) throws(FileError) {
      byteCount = Int(try file.size())
      let partCount: Int = (byteCount + partByteCount - 1) / partByteCount
      digests = try (0..<partCount).map(range).map { range throws(FileError) in
        var hasher = Digest256Hasher()
        for start in stride(from: range.lowerBound, to: range.upperBound, by: 1 << 18) {
          let bytes: [UInt8] = try file.read(at: UInt64(start), count: 1 << 18)
          hasher.update(bytes.span.bytes)
        }
        return hasher.finalize()
      }
    }

    /// Returns whether a data directory has the file with these hashes.
    package func isIntact(in directory: String, _ files: some LogFileSystem) -> Bool {
      var found: File = self
      return (try? found.hash(files.open("\(directory)/\(path)", .read))) != nil && found == self
    }

    /// Throws unless these are the bytes of a part.
    package func check(_ bytes: [UInt8], part: Int) throws(StateError) {
      guard Digest256Hasher.digest(bytes.span.bytes) == digests[part] else {
        throw StateError("\(name) differs from its signed hash")
      }
    }
  }

  package let cluster: ClusterID
  package let node: NodeID
  /// The last event in the snapshot.
  package let lastSequence: EventSequence
  /// The snapshot comes first. Invariant: no file has a later event. After a restore, such an event
  /// may be another one, and a file of ids would then hide its id.
  package let files: [File]
  /// Signatures of ``message``, one with each key of the node.
  package var signatures: [[UInt8]] = []

  package init(cluster: ClusterID, node: NodeID, lastSequence: EventSequence, files: [File])
    throws(StateError)
  {
    guard files.first?.isSnapshot == true, Set(files.map(\.name)).count == files.count,
      files.dropFirst().allSatisfy({ !$0.isSnapshot && $0.numbers[1] <= lastSequence.rawValue })
    else { throw StateError("its files do not belong to one snapshot") }
    self.cluster = cluster
    self.node = node
    self.lastSequence = lastSequence
    self.files = files
  }

  package init(parsing bytes: [UInt8]) throws(StateError) {
    let damage = StateError(
      "its list of files is corrupted, or was written by another version")
    guard bytes.count <= Self.byteCountMax, bytes.starts(with: Self.heading.utf8) else {
      throw damage
    }
    let lines: [[String]] = bytes.split(separator: 0x0A).map {
      $0.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) }
    }
    guard lines.count > 4, lines.allSatisfy({ $0.count >= 2 }),
      let cluster = [UInt8](hexadecimal: lines[1][1]).flatMap(ClusterID.init(bytes:)),
      let node = UInt16(lines[2][1]), let sequence = UInt64(lines[3][1])
    else { throw damage }
    var files: [File] = []
    for words in lines where words[0] == "file" {
      guard words.count > 3, var file = File(name: words[1]), let count = Int(words[2]), count > 0,
        (count - 1) / Self.partByteCount == words.count - 4
      else { throw damage }
      file.byteCount = count
      file.digests = words[3...].compactMap { Digest256(hexadecimal: $0) }
      files.append(file)
    }
    try self.init(
      cluster: cluster, node: NodeID(node), lastSequence: EventSequence(sequence), files: files)
    signatures = lines.dropFirst(4 + files.count).prefix(16).compactMap {
      [UInt8](hexadecimal: $0[1])
    }
    guard text.utf8.elementsEqual(bytes) else { throw damage }
  }

  /// The last batch in the snapshot.
  package var index: LogIndex { LogIndex(files[0].numbers[0]) }

  private var unsigned: String {
    "\(Self.heading)\ncluster \(cluster)\nnode \(node.rawValue)\n"
      + "sequence \(lastSequence.rawValue)\n"
      + files.map {
        "file \($0.name) \($0.byteCount) \($0.digests.map(\.hexadecimal).joined(separator: " "))\n"
      }.joined()
  }

  package var text: String { unsigned + Self.lines(ofSignatures: signatures) }

  package static func lines(ofSignatures signatures: [[UInt8]]) -> String {
    signatures.map { "signature \($0.hexadecimal)\n" }.joined()
  }

  /// The bytes that the node signs. They contain a zero byte, so they cannot be mistaken for a
  /// signed note or a cosigned message.
  package var message: [UInt8] {
    let bytes: [UInt8] = Array(unsigned.utf8)
    return Array("syncpay-state\0".utf8) + Digest256Hasher.digest(bytes.span.bytes).bytes
  }

  /// Throws unless a log that ends at `end` covers the snapshot, and its node is trusted there.
  package func verify(for end: LogCheckpoint, under trust: MemberTrust) throws(StateError) {
    guard cluster == end.cluster else { throw StateError("it belongs to another cluster") }
    let (name, message) = (LogCheckpoint.witnessName(of: node.rawValue, in: cluster), message)
    let keys: [NoteKey] = trust.witnesses(over: end).map(\.key).filter { $0.name == name }
    guard
      keys.contains(where: { key in signatures.contains { key.hasSigned(message: message, $0) } })
    else { throw StateError("it is not signed by a voter that the trust policy accepts") }
    guard index <= end.index else {
      throw StateError("its snapshot is later than the end of the log")
    }
  }
}
