package import Bytes

/// A leaf of the tree of outcomes. That tree has one for each record of a client but the plain
/// payments that were applied, in the order of the log.
package struct OutcomeLeaf: Hashable, Sendable {
  /// The size of a leaf.
  package static let byteCount = 8 + Digest256.byteCount
  fileprivate static let tag = Array("syncpay outcome 1".utf8)

  /// The record's number in the log, from 1.
  package let sequence: UInt64
  /// The hash of the record and its outcome. It discloses neither.
  package let digest: Digest256

  /// Creates the leaf of a record. `statement` says what the ledger did with it.
  package init(sequence: UInt64, record: borrowing RawSpan, statement: borrowing RawSpan) {
    var hasher = Digest256Hasher()
    hasher.update(Self.tag.span.bytes)
    hasher.update(record)
    hasher.update(statement)
    self.sequence = sequence
    digest = hasher.finalize()
  }

  fileprivate init(sequence: UInt64, digest: Digest256) {
    self.sequence = sequence
    self.digest = digest
  }

  /// Reads what ``encode(into:)`` wrote.
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    sequence = try reader.integer(UInt64.self, in: bytes)
    digest = Digest256(at: try reader.skip(Digest256.byteCount).lowerBound, in: bytes)
  }

  /// Appends the sequence as a little-endian u64, and the digest.
  package func encode(into writer: inout ByteWriter) {
    writer.append(atMost: Self.byteCount) { output in
      output.integer(sequence)
      digest.withBytes { output.append($0) }
    }
  }

  /// The leaf's hash in the tree.
  package var hash: Digest256 {
    var hasher = Digest256Hasher()
    withUnsafeBytes(of: MerkleHash.leafPrefix) { hasher.update($0) }
    withUnsafeBytes(of: sequence.littleEndian) { hasher.update($0) }
    hasher.update(digest)
    return hasher.finalize()
  }
}

/// Leaves that wait to be hashed together, which is several times as fast as one by one.
package struct PendingOutcomeLeaves: Sendable {
  /// The bytes to hash for each leaf: the tag without its first byte, the record, and the outcome
  /// statement.
  private var messages = ByteWriter()
  private var ends: [UInt32] = []
  private var sequences: [UInt64] = []

  package init() {}

  /// The memory that the pending leaves take, in bytes.
  package var byteCount: Int { messages.count }

  /// Queues the leaf of a record. `writeStatement` writes what the ledger did with it.
  package mutating func add(
    sequence: UInt64, record: borrowing RawSpan, statementByteCountMax: Int,
    writeStatement: (inout ByteOutput) -> Void
  ) {
    let tag = OutcomeLeaf.tag
    messages.append(atMost: tag.count + record.byteCount + statementByteCountMax) { output in
      tag.withUnsafeBytes { output.append(UnsafeRawBufferPointer(rebasing: $0[1...])) }
      record.withUnsafeBytes { output.append($0) }
      writeStatement(&output)
    }
    ends.append(UInt32(messages.count))
    sequences.append(sequence)
  }

  /// Removes the leaves. Returns their encodings, one after the other, and their hashes.
  package mutating func take() -> (encoded: [UInt8], hashes: [Digest256]) {
    var list: Digest256Hasher?
    let digests = [Digest256](
      hashing: messages.bytes.span.bytes, ends: ends, prefix: OutcomeLeaf.tag[0], into: &list)
    var encoded = ByteWriter(capacity: digests.count * OutcomeLeaf.byteCount)
    for place in digests.indices {
      OutcomeLeaf(sequence: sequences[place], digest: digests[place]).encode(into: &encoded)
      ends[place] = UInt32(encoded.count)
    }
    let hashes = MerkleHash.leaves(encoded.bytes.span.bytes, ends: ends, &list)
    messages.bytes.removeAll(keepingCapacity: true)
    ends.removeAll(keepingCapacity: true)
    sequences.removeAll(keepingCapacity: true)
    return (encoded.bytes, hashes)
  }
}

/// The size and the root of the tree of outcomes, which a line of a checkpoint states.
package struct OutcomeTreeHead: Hashable, Sendable {
  private static let word = "outcomes"

  /// Number of leaves.
  package let size: UInt64
  package let root: Digest256

  /// Creates the head of a tree.
  package init(_ tree: MerkleFrontier) {
    size = tree.size
    root = tree.root
  }

  /// Creates the head among the extension lines of a checkpoint. Returns nil if they have none.
  package init?(among lines: [String]) throws(EvidenceError) {
    let found = lines.map { $0.split(separator: " ", omittingEmptySubsequences: false) }
      .filter { $0.first == Self.word[...] }
    guard let words = found.first else { return nil }
    guard found.count == 1, words.count == 3, let size = DecimalLine.number(words[1]),
      let root = Digest256(base64: words[2])
    else { throw .malformedCheckpoint }
    self.size = size
    self.root = root
  }

  /// The tree head's line in a checkpoint.
  package var line: String { "\(Self.word) \(size) \(root.bytes.base64)" }
}

/// Proves what the ledger did with a record: by its leaf, or by the leaves between which its leaf
/// would be.
package struct OutcomeProof: Hashable, Sendable {
  /// A leaf with its place in the tree.
  package struct Branch: Hashable, Sendable {
    let index: UInt64
    package let leaf: OutcomeLeaf
    let path: [Digest256]

    /// Creates a leaf at `index`, with its audit path.
    package init(index: UInt64, leaf: OutcomeLeaf, path: [Digest256]) {
      self.index = index
      self.leaf = leaf
      self.path = path
    }
  }

  /// The record's leaf; or else the last one before it and the first one after it, if they exist.
  package let branches: [Branch]
  /// What the record's leaf covers besides the record, or empty if there is no such leaf.
  package let statement: [UInt8]

  /// Creates a proof from its parts.
  package init(branches: [Branch], statement: [UInt8]) {
    self.branches = branches
    self.statement = statement
  }

  /// Reads ``bytes``.
  package init(decoding whole: [UInt8]) throws(EvidenceError) {
    let bytes = whole.span.bytes
    var reader = ByteReader(bytes)
    var branches = [Branch]()
    do throws(DecodeError) {
      for _ in 0..<(try reader.integer(UInt8.self, in: bytes)) {
        let index = try reader.integer(UInt64.self, in: bytes)
        let leaf = try OutcomeLeaf(from: &reader, in: bytes)
        var path: [Digest256] = []
        for _ in 0..<(try reader.integer(UInt8.self, in: bytes)) {
          path.append(Digest256(at: try reader.skip(Digest256.byteCount).lowerBound, in: bytes))
        }
        branches.append(Branch(index: index, leaf: leaf, path: path))
      }
    } catch { throw .malformedProof }
    self.init(branches: branches, statement: Array(whole[reader.offset...]))
  }

  /// The number of branches as a u8; for each its index as a u64, its leaf, the number of hashes
  /// in its path as a u8, and these; then the statement.
  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.integer(UInt8(branches.count))
    for branch in branches {
      writer.integer(branch.index)
      branch.leaf.encode(into: &writer)
      writer.integer(UInt8(branch.path.count))
      for hash in branch.path { writer.append(contentsOf: hash.bytes) }
    }
    return writer.bytes + statement
  }

  /// Verifies that the tree has the ``statement`` for this record, or no leaf for it if the
  /// statement is empty.
  package func verify(
    sequence: UInt64, record: borrowing RawSpan, under head: OutcomeTreeHead
  ) throws(EvidenceError) {
    let areIncluded = branches.allSatisfy {
      MerkleProofs.isIncluded(
        $0.leaf.hash, at: $0.index, size: head.size, root: head.root, path: $0.path)
    }
    guard areIncluded else { throw .outcomeUnproven }
    guard statement.isEmpty else {
      let leaf = OutcomeLeaf(sequence: sequence, record: record, statement: statement.span.bytes)
      guard branches.map(\.leaf) == [leaf] else { throw .outcomeUnproven }
      return
    }
    let before = branches.filter { $0.leaf.sequence < sequence }
    let after = branches.filter { $0.leaf.sequence > sequence }
    guard before.count <= 1, after.count <= 1, before + after == branches,
      before.first.map({ $0.index + 1 }) ?? 0 == after.first?.index ?? head.size
    else { throw .outcomeUnproven }
  }
}
