import Bytes
import Evidence
import HostFiles
import Logging
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Trust

/// The evidence in a node's data directory at its start. It is read before the log, because it
/// shows who owns the directory and how far the log must reach.
struct StartupEvidence: Sendable {
  let directory: EvidenceDirectory<PosixFileSystem>
  /// This node's private keys. The first one is created if the directory has none.
  let keys: NodeKeyRing
  /// The key that identifies this node.
  var signer: NodeSigner { keys.identity }
  /// The newest checkpoint that a majority has signed.
  private(set) var newest: (checkpoint: LogCheckpoint, note: SignedNote)?
  /// The trust policy as of that checkpoint.
  let policy: TrustPolicy?
  /// The signed changes of members, ascending.
  let steps: [SuccessionStep]
  let node: NodeID
  /// Name and client address that the node announces.
  private let announced: (name: String, clientAddress: String)
  /// The start number of a newer state of the data directory, which a peer has shown while the log
  /// was repaired: the directory is an old copy. 0 if none has.
  var newerStart: UInt64 = 0
  /// Identity of the cluster whose log is signed.
  let cluster: ClusterID
  /// Random number of this process. It stays the same from the repair of the log to normal
  /// operation.
  private let session = UInt64.random(in: 1 ... .max)

  /// A random seed for a new private key.
  static func newSeed() -> [UInt8] {
    (0..<NoteSigner.seedByteCount).map { _ in UInt8.random(in: 0...255) }
  }

  /// Reads the evidence. Throws if the directory belongs to another node, cluster or version, or if
  /// the key cannot be read.
  init(_ settings: NodeSettings, logger: Logger) throws(StartProblem) {
    node = settings.id
    announced = (settings.name, settings.announcedAddress)
    cluster = settings.replica.cluster
    if let version = OtherVersion(of: settings.dataDirectory, in: PosixFileSystem()) {
      throw .otherVersion(version)
    }
    do throws(LogError) {
      try HardStateFile.requireOwner(
        node, of: cluster, PosixFileSystem(), directory: settings.dataDirectory)
    } catch {
      throw .log(error)
    }
    directory = EvidenceDirectory(
      PosixFileSystem(), dataDirectory: settings.dataDirectory, cluster: cluster, node: node)
    let setAside = { (path: String) in
      logger.warning(
        "an evidence file cannot be read; it was renamed, and is written again if possible",
        metadata: ["file": "\(path)"])
    }
    if !directory.hasKey,
      HardState.read(PosixFileSystem(), directory: settings.dataDirectory).state != nil
    {
      logger.warning(
        """
        the node's private key is missing, and a new one is generated. Other nodes refuse the new \
        key, and old trust policies do not accept it. Restore the old file if there is a copy
        """,
        metadata: ["file": "\(settings.dataDirectory)/evidence/key"])
    }
    do throws(EvidenceProblem) {
      let stored = try directory.keys(newSeed: Self.newSeed())
      let note = try directory.newest(signedBy: stored.identity.keys, setAside: setAside)
      newest = note.flatMap { note in (try? LogCheckpoint(note)).map { ($0, note) } }
      policy = try directory.policy(setAside: setAside)
      steps = try directory.succession(setAside: setAside)
      // A crash may have prevented that replaced keys were deleted.
      keys = steps.last?.signingKey(of: settings.id).map(stored.droppingKeys) ?? stored
      if keys.seeds != stored.seeds { try directory.write(keys) }
    } catch {
      throw StartProblem(error, directory.dataDirectory)
    }
    logger.notice(
      "this node's public key", metadata: ["key": "\(signer.keys.publicKey.base64)"])
  }

  /// The members' keys in a stored policy that was not made from the log: the policy from before
  /// `syncpay upgrade`. The first policy that the log gives replaces it.
  var earlierKeys: [NodeID: [UInt8]] {
    guard let policy, policy.membersEvent == nil else { return [:] }
    return policy.publicKeys(in: cluster)
  }

  /// The last log index that this node has signed; zero if it has signed none.
  var signedThrough: LogIndex {
    guard let newest, (try? signer.keys.witness.time(ofSignatureUnder: newest.note)) ?? nil != nil
    else { return .zero }
    return newest.checkpoint.index
  }

  /// Discards the newest checkpoint, because the operator accepts a log that ends before it.
  mutating func disownNewest() throws(StartProblem) {
    newest = nil
    do throws(EvidenceProblem) { try directory.disownNewest() } catch {
      throw StartProblem(error, directory.dataDirectory)
    }
  }

  /// The identity that this node proves to its peers.
  func credentials(directoryID: UInt64, start: UInt64) -> PeerCredentials {
    var credentials = PeerCredentials(
      cluster: cluster, node: node, directoryID: directoryID, start: start, session: session,
      signer: signer)
    (credentials.identity.name, credentials.identity.clientAddress) = announced
    return credentials
  }
}

extension StartProblem {
  fileprivate init(_ problem: EvidenceProblem, _ directory: String) {
    switch problem {
    case .file(let error): self = .file(error)
    case .malformed(let path): self = .evidence(path: path)
    case .ofOtherNode(let owner):
      self = .log(.directoryOfOtherNode(path: directory, owner: owner))
    }
  }
}
