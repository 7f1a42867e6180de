import Audit
import Bytes
import Evidence
import LedgerRecords
import SegmentLog

/// The number and the private keys with which a node is to be restored.
struct RestoredIdentity {
  /// Maximum size of a key file, in bytes.
  private static let keyByteCountMax: Int = 4096

  let number: NodeID
  /// Whether the node is a new member.
  let joins: Bool
  /// The content of the node's key file, or nil if the node is to make a new key.
  private(set) var keyFile: [UInt8]?
  /// The public keys in that file. The first one identifies the node.
  private(set) var publicKeys: [[UInt8]] = []
  let keyPath: String

  /// Determines the restored node's identity. `joiningSeed` is the random seed for a new member's
  /// key, or nil if the log already lists the node as a member.
  init(number: UInt16, keyPath: String?, joiningSeed: [UInt8]?, in files: some LogFileSystem)
    throws(BackupProblem)
  {
    self.number = NodeID(number)
    joins = joiningSeed != nil
    self.keyPath = keyPath ?? ""
    keyFile = joiningSeed.map { Array(NoteSigner.fileText(seeds: [$0]).utf8) }
    guard let keyPath else { return }
    let bytes: [UInt8] = try backing { () throws(FileError) in
      try files.open(keyPath, .read).read(at: 0, count: Self.keyByteCountMax)
    }
    let seeds: [[UInt8]] = NoteSigner.seeds(ofFile: String(decoding: bytes, as: UTF8.self)) ?? []
    publicKeys = seeds.compactMap { NoteSigner(name: "key", kind: .note, seed: $0)?.key.publicKey }
    guard !publicKeys.isEmpty else { throw .notTheKey(keyPath, number) }
    keyFile = bytes
  }

  /// Throws unless the node fits one of these lists of members. `highest` is the highest number
  /// that the log is known to have had.
  func check(against lists: [[ClusterMember]], highest: NodeID) throws(BackupProblem) {
    guard !joins else {
      guard number > highest else { throw .numberTaken(highest: highest.rawValue) }
      return
    }
    guard let newest = lists.last else { return }
    let named: [ClusterMember] = lists.joined().filter { $0.id == number }
    guard !named.isEmpty else {
      throw .notAMember(number.rawValue, members: newest.map(\.id.rawValue))
    }
    try check(keys: named.map(\.publicKey))
  }

  /// Throws unless the node has one of these keys, by which a running cluster identifies the
  /// member.
  func check(keys: [[UInt8]]) throws(BackupProblem) {
    guard let own = publicKeys.first, !keys.contains(where: { $0.isEmpty || $0 == own }) else {
      return
    }
    throw .notTheKey(keyPath, number.rawValue)
  }

  /// Returns a warning if the key file lacks the key with which this member signs checkpoints.
  func warning(for members: [ClusterMember]) -> String? {
    guard let key = members.first(where: { $0.id == number })?.evidenceKey, !key.isEmpty,
      !publicKeys.isEmpty, !publicKeys.contains(key)
    else { return nil }
    return "\(keyPath) lacks the signing key that node \(number.rawValue) has used since a "
      + "rotation. Use a newer copy if you have one. Otherwise the node needs a new signing "
      + "key, which it creates when it starts with --vouch-for-log, or with 'syncpay members "
      + "rotate-key'. Old trust policies may not accept that key."
  }
}
