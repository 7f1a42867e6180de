package import Bytes

/// Identifies the event that defines the current members: the last members change in a log.
package struct MembersReference: Hashable, Sendable {
  /// The event's sequence.
  package let sequence: EventSequence
  /// The RFC 6962 leaf hash of its record.
  package let hash: Digest256

  /// Creates a reference from its parts.
  package init(sequence: EventSequence, hash: Digest256) {
    self.sequence = sequence
    self.hash = hash
  }

  /// Creates a reference to the event with these record bytes.
  package init(sequence: EventSequence, record: borrowing RawSpan) {
    self.init(sequence: sequence, hash: MerkleHash.leaf(record))
  }
}

/// The state of a log after one of its batches, which the cluster's nodes sign.
///
/// It is a function of the log alone, so all nodes sign the same text.
package struct LogCheckpoint: Hashable, Sendable {
  private static let originPrefix = "syncpay/"
  private static let batchWord = "batch"
  private static let ledgerWord = "ledger"
  private static let membersWord = "members"
  private static let sandboxLine: String = "sandbox"

  /// The cluster that the log belongs to.
  package let cluster: ClusterID
  /// The index of the batch after which the state is taken.
  package let index: LogIndex
  /// The chain hash of that batch.
  package let hash: Digest256
  /// The sequence of the last event.
  package let lastSequence: EventSequence
  /// The root of the Merkle tree over all events.
  package let root: Digest256
  /// The ledger's running digest after that batch.
  package let ledgerDigest: Digest256
  /// The last members change up to that batch; nil if the log contains none.
  package let members: MembersReference?
  /// The extension lines after those above, in order: lines of later feature levels, known to this
  /// version or not.
  package let otherLines: [String]

  /// Creates a checkpoint from its parts.
  package init(
    cluster: ClusterID, index: LogIndex, hash: Digest256, lastSequence: EventSequence,
    root: Digest256, ledgerDigest: Digest256, members: MembersReference? = nil,
    otherLines: [String] = []
  ) {
    self.cluster = cluster
    self.index = index
    self.hash = hash
    self.lastSequence = lastSequence
    self.root = root
    self.ledgerDigest = ledgerDigest
    self.members = members
    self.otherLines = otherLines
  }

  /// The origin line of a cluster's checkpoints: `syncpay/` and the cluster id as 32 hexadecimal
  /// digits.
  package static func origin(of cluster: ClusterID) -> String {
    originPrefix + cluster.description
  }

  /// The key name of a node that signs as a witness: the log's origin, `/node` and the node's
  /// number.
  package static func witnessName(of node: UInt16, in cluster: ClusterID) -> String {
    "\(origin(of: cluster))/node\(node)"
  }

  /// Decodes the text of a signed checkpoint. Unknown extension lines after the known ones are kept
  /// unchanged.
  package init(_ checkpoint: Checkpoint) throws(EvidenceError) {
    let lines = checkpoint.extensions.map {
      $0.split(separator: " ", omittingEmptySubsequences: false)
    }
    guard checkpoint.origin.hasPrefix(Self.originPrefix),
      let bytes = [UInt8](
        hexadecimal: String(checkpoint.origin.dropFirst(Self.originPrefix.count))),
      let cluster = ClusterID(bytes: bytes), lines.count >= 2,
      lines[0].count == 3, lines[0][0] == Self.batchWord,
      let index = DecimalLine.number(lines[0][1]), let hash = Digest256(base64: lines[0][2]),
      lines[1].count == 2, lines[1][0] == Self.ledgerWord,
      let ledgerDigest = Digest256(base64: lines[1][1])
    else { throw .malformedCheckpoint }
    var members: MembersReference?
    if lines.count > 2, lines[2][0] == Self.membersWord {
      guard lines[2].count == 3, let sequence = DecimalLine.number(lines[2][1]),
        sequence >= 1, sequence <= checkpoint.size, let hash = Digest256(base64: lines[2][2])
      else { throw .malformedCheckpoint }
      members = MembersReference(sequence: EventSequence(sequence), hash: hash)
    }
    let others = checkpoint.extensions.dropFirst(members == nil ? 2 : 3)
      .dropLast(cluster.isSandbox ? 1 : 0)
    guard !others.contains(where: { $0.hasPrefix(Self.membersWord + " ") }) else {
      throw .malformedCheckpoint
    }
    self.init(
      cluster: cluster, index: LogIndex(index), hash: hash,
      lastSequence: EventSequence(checkpoint.size), root: checkpoint.root,
      ledgerDigest: ledgerDigest, members: members, otherLines: Array(others))
    // The text must be canonical: another spelling of the same values would be a different signed
    // text.
    guard self.checkpoint == checkpoint else { throw .malformedCheckpoint }
  }

  /// Decodes the checkpoint in a signed note.
  package init(_ note: SignedNote) throws(EvidenceError) {
    try self.init(Checkpoint(parsing: note.text))
  }

  /// The checkpoint in the C2SP tlog-checkpoint format. Batch, ledger and members are extension
  /// lines.
  package var checkpoint: Checkpoint {
    let membersLines = members.map {
      ["\(Self.membersWord) \($0.sequence.rawValue) \($0.hash.bytes.base64)"]
    }
    let lastLines: [String] = otherLines + (cluster.isSandbox ? [Self.sandboxLine] : [])
    return Checkpoint(
      origin: Self.origin(of: cluster), size: lastSequence.rawValue, root: root,
      extensions: [
        "\(Self.batchWord) \(index.rawValue) \(hash.bytes.base64)",
        "\(Self.ledgerWord) \(ledgerDigest.bytes.base64)",
      ] + (membersLines ?? []) + lastLines)
  }

  /// The text that is signed.
  package var text: String { checkpoint.text }
}
