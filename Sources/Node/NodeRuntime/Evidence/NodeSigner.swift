package import Bytes
package import Evidence
import Raft
import SegmentLog

/// A node's private key with the two names under which it signs checkpoints.
package struct NodeSigner: Sendable {
  private let log: NoteSigner
  private let witness: NoteSigner

  /// Creates the key from a seed of ``Evidence/NoteSigner/seedByteCount`` bytes; `nil` for another
  /// length.
  package init?(seed: [UInt8], node: NodeID, cluster: ClusterID) {
    guard
      let log = NoteSigner(name: LogCheckpoint.origin(of: cluster), kind: .note, seed: seed),
      let witness = NoteSigner(
        name: LogCheckpoint.witnessName(of: node.rawValue, in: cluster), kind: .cosignature,
        seed: seed)
    else { return nil }
    self.log = log
    self.witness = witness
  }

  /// The public keys of this signer.
  package var keys: NodeKeys { NodeKeys(log: log.key, witness: witness.key) }

  /// Signs a message that is not a note (``Evidence/NoteSigner/sign(message:)``).
  func sign(message: [UInt8]) throws(EvidenceError) -> [UInt8] {
    try witness.sign(message: message)
  }

  /// Signs a text as the log only.
  fileprivate func signAsLog(_ text: String) -> SignedNote.Signature? { try? log.sign(text) }

  /// Signs a checkpoint twice: as the log, and as a witness that saw it at `unixSeconds` (seconds
  /// since 1970).
  func sign(_ checkpoint: LogCheckpoint, unixSeconds: UInt64) throws(EvidenceError) -> SignedNote {
    let text = checkpoint.text
    return SignedNote(
      text: text,
      signatures: [try log.sign(text), try witness.sign(text, time: unixSeconds)])
  }
}

/// A node's private keys. The first one identifies the node and never changes. The others have
/// replaced it as evidence keys, oldest first.
package struct NodeKeyRing: Sendable {
  /// The key that identifies the node.
  package let identity: NodeSigner
  private var evidence: [NodeSigner] = []
  /// The seeds of all keys, in the order of the key file.
  package private(set) var seeds: [[UInt8]]
  private let node: NodeID
  private let cluster: ClusterID

  /// Creates the keys from their seeds; nil if there is none, or one of another length than
  /// ``Evidence/NoteSigner/seedByteCount``.
  package init?(seeds: [[UInt8]], node: NodeID, cluster: ClusterID) {
    let signers = seeds.compactMap { NodeSigner(seed: $0, node: node, cluster: cluster) }
    guard let first = signers.first, signers.count == seeds.count else { return nil }
    (identity, evidence) = (first, Array(signers.dropFirst()))
    (self.seeds, self.node, self.cluster) = (seeds, node, cluster)
  }

  /// The newest public key: the one that an operator has requested last.
  package var newest: [UInt8] { (evidence.last ?? identity).keys.publicKey }

  /// Whether the private key of this public key is in the ring.
  package func has(_ publicKey: [UInt8]) -> Bool {
    ([identity] + evidence).contains { $0.keys.publicKey == publicKey }
  }

  /// Most evidence keys. Requests that a crash interrupted leave some behind.
  private static let evidenceCountMax = 8

  /// These keys with another evidence key; nil if the seed has a wrong length. Drops the oldest
  /// evidence key if there are too many.
  package func adding(seed: [UInt8]) -> NodeKeyRing? {
    let newest = (seeds.dropFirst() + [seed]).suffix(Self.evidenceCountMax)
    return NodeKeyRing(seeds: [seeds[0]] + newest, node: node, cluster: cluster)
  }

  /// These keys without the evidence keys that are older than the one with this public key. All
  /// keys if it is not among them.
  package func droppingKeys(before publicKey: [UInt8]) -> NodeKeyRing {
    guard let position = evidence.firstIndex(where: { $0.keys.publicKey == publicKey }) else {
      return self
    }
    var rest = self
    rest.evidence.removeFirst(position)
    rest.seeds.removeSubrange(1..<1 + position)
    return rest
  }

  /// The first three lines of a checkpoint that this node has signed, for witnesses that refuse
  /// more. All keys sign as the log, and none as a witness: that satisfies no policy's quorum.
  package func plainForm(of note: SignedNote) -> SignedNote {
    let text = note.plain.text
    return SignedNote(
      text: text, signatures: ([identity] + evidence).compactMap { $0.signAsLog(text) })
  }

  /// Signs a message that is not a note, with each key.
  package func sign(message: [UInt8]) -> [[UInt8]] {
    ([identity] + evidence).compactMap { try? $0.sign(message: message) }
  }

  /// Signs a checkpoint with the identifying key and with those of `publicKeys` that are in this
  /// ring.
  func sign(
    _ checkpoint: LogCheckpoint, with publicKeys: [[UInt8]], unixSeconds: UInt64
  ) throws(EvidenceError) -> SignedNote {
    var note = try identity.sign(checkpoint, unixSeconds: unixSeconds)
    for signer in evidence where publicKeys.contains(signer.keys.publicKey) {
      for signature in try signer.sign(checkpoint, unixSeconds: unixSeconds).signatures {
        note.add(signature)
      }
    }
    return note
  }
}

/// A node's public keys, which verify its signatures.
package struct NodeKeys: Hashable, Sendable {
  /// The node's key as the log.
  package let log: NoteKey
  /// The node's key as a witness.
  package let witness: NoteKey

  fileprivate init(log: NoteKey, witness: NoteKey) {
    self.log = log
    self.witness = witness
  }

  /// Creates the keys of a node from its Ed25519 public key; `nil` if the key has another length or
  /// small order.
  package init?(publicKey: [UInt8], node: NodeID, cluster: ClusterID) {
    guard !Self.isSmallOrder(publicKey),
      let log = NoteKey(
        name: LogCheckpoint.origin(of: cluster), kind: .note, publicKey: publicKey),
      let witness = NoteKey(
        name: LogCheckpoint.witnessName(of: node.rawValue, in: cluster), kind: .cosignature,
        publicKey: publicKey)
    else { return nil }
    self.init(log: log, witness: witness)
  }

  /// Whether a public key is a point of small order, for which anyone can forge signatures (RFC
  /// 8032 §5.1; Chalkias et al., "Taming the many EdDSAs", 2020, table 1). The sign bit is ignored.
  private static func isSmallOrder(_ key: [UInt8]) -> Bool {
    guard key.count == 32 else { return false }
    let y = key[..<31] + [key[31] & 0x7f]
    let ones = [UInt8](repeating: 0xff, count: 30)
    let zeros = [UInt8](repeating: 0, count: 31)
    let points: [[UInt8]] = [
      [0] + zeros, [1] + zeros, [0xec] + ones + [0x7f], [0xed] + ones + [0x7f],
      [0xee] + ones + [0x7f],
      smallOrderEight, smallOrderEightOther,
    ]
    return points.contains { y.elementsEqual($0) }
  }

  private static let smallOrderEight =
    [UInt8](
      hexadecimal: "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05") ?? []
  private static let smallOrderEightOther =
    [UInt8](
      hexadecimal: "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a") ?? []

  /// The Ed25519 public key, 32 bytes.
  package var publicKey: [UInt8] { log.publicKey }

  /// Whether a note has both of the node's signatures and both are valid.
  func haveSigned(_ note: SignedNote) -> Bool {
    do throws(EvidenceError) {
      let first = try log.time(ofSignatureUnder: note)
      let second = try witness.time(ofSignatureUnder: note)
      return first != nil && second != nil
    } catch {
      return false
    }
  }

  /// Whether the key has signed a message that is not a note.
  func haveSigned(message: [UInt8], _ signature: [UInt8]) -> Bool {
    log.hasSigned(message: message, signature)
  }

  /// This node's signatures under a note.
  func signatures(under note: SignedNote) -> [SignedNote.Signature] {
    note.signatures.filter {
      ($0.name == log.name && $0.keyID == log.id)
        || ($0.name == witness.name && $0.keyID == witness.id)
    }
  }
}
