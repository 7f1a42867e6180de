import LedgerRecords
import Bytes
import Evidence
import Raft
import Replica
import SegmentLog
import Trust

/// Signs this node's checkpoints and handles the signatures of other nodes.
struct CheckpointDriver<Environment: HostEnvironment> {
  private let environment: Environment
  /// `nil` if this node does not sign.
  private var cosigning: Cosigning?
  /// Whether a majority has signed a log that differs from this node's.
  private(set) var isOutvoted = false

  /// Maximum distance between the commit index and a checkpoint for the checkpoint to be signed, in
  /// batches.
  private static var signedLagMax: UInt64 { 256 }

  init(_ cosigning: Cosigning?, environment: Environment) {
    self.cosigning = cosigning
    self.environment = environment
  }

  /// Replaces this node's private keys.
  mutating func setKeys(_ keys: NodeKeyRing) { cosigning?.setKeys(keys) }

  /// Continues after a step of the succession of members that another node had stored.
  mutating func adopt(_ step: SuccessionStep, _ replica: inout Replica) {
    cosigning?.adopt(step)
    if cosigning?.kept == step { replica.setSuccession(step.change) }
  }

  /// Signs a checkpoint of the log. A node that is far behind skips checkpoints, except at the ends
  /// of segments, because no other node waits for them. `seconds`: the present time, seconds since
  /// 1970.
  mutating func sign(
    _ checkpoint: LogCheckpoint, endsSegment: Bool, _ change: MembershipChange?, seconds: Int64,
    _ replica: inout Replica
  ) {
    let lag = replica.raft.commit.rawValue - min(checkpoint.index, replica.raft.commit).rawValue
    guard endsSegment || lag <= Self.signedLagMax else { return }
    var found: [CosigningEffect] = []
    cosigning?.reached(
      Cosigning.Reached(
        checkpoint: checkpoint, endsSegment: endsSegment, change: change,
        membership: replica.raft.membership, unixSeconds: UInt64(max(seconds, 0))),
      into: &found)
    carryOut(found, &replica)
  }

  /// Handles the passing of time. `seconds`: the present time, seconds since 1970.
  mutating func wait(until seconds: Int64, _ replica: inout Replica) {
    var found: [CosigningEffect] = []
    cosigning?.wait(until: UInt64(max(seconds, 0)), into: &found)
    carryOut(found, &replica)
  }

  /// Handles a checkpoint that a peer has signed.
  mutating func take(_ message: SignedCheckpoint, from peer: NodeID, _ replica: inout Replica) {
    guard let publicKey = replica.publicKey(of: peer) else { return }
    var found: [CosigningEffect] = []
    cosigning?.record(message, from: peer, publicKey: publicKey, into: &found)
    carryOut(found, &replica)
  }

  /// Sends a peer the newest checkpoint that it has signed. If the peer runs on an old copy of its
  /// data directory, it has lost that checkpoint, and with it votes and acknowledgements.
  func remind(_ peer: NodeID, _ replica: borrowing Replica) {
    guard let publicKey = replica.publicKey(of: peer),
      let message = cosigning?.lastSigned(by: peer, publicKey: publicKey)
    else { return }
    environment.send(.signedByRecipient(message), to: peer)
  }

  /// The restore marks of a checkpoint that a peer returned, if this node has signed it and it lies
  /// beyond the end of the log. The data directory is then an old copy, or was restored.
  func marks(ifBeyondLog message: SignedCheckpoint, _ replica: borrowing Replica) -> RestoreLineage?
  {
    guard let checkpoint = cosigning?.ownCheckpoint(message),
      checkpoint.index > replica.raft.last.index, replica.raft.voteRestriction == nil
    else { return nil }
    return RestoreLineage(among: checkpoint.otherLines) ?? RestoreLineage()
  }

  private mutating func carryOut(_ effects: [CosigningEffect], _ replica: inout Replica) {
    let others = replica.raft.voterSet.ids.filter { $0 != replica.id }
    for effect in effects {
      switch effect {
      case .send(let message):
        for peer in others { environment.send(.checkpoint(message), to: peer) }
      case .signed(let checkpoint): environment.signed(checkpoint)
      case .succeeded(let step):
        environment.keep(step)
        replica.setSuccession(step.change)
        // A node with earlier steps than this one's responds with them.
        for peer in others { environment.sendSuccession(to: peer) }
      case .outvoted(let checkpoint):
        isOutvoted = true
        environment.halt(
          "a majority has signed a log that differs from this node's at batch"
            + " \(checkpoint.index.rawValue): keep this data directory for an audit, and start"
            + " the node with a new number and an empty data directory")
      case .note(let note):
        if case .successionBroken = note { replica.setSuccession(nil) }
        environment.note(.cosigning(note))
      }
    }
  }
}
