import Bytes
import NodeRuntime
import Replica
import SegmentLog
import Trust

/// Receives the events of the transport. All calls come on the node's event loop.
protocol PeerTransportDelegate: AnyObject {
  /// Sequence of the last change of members that the node knows.
  var membersSequence: EventSequence { get }
  /// The history of the node's log; nil while it repairs the log.
  var history: PeerHistory? { get }
  /// A process with an unknown key has responded at a member's address, with this history.
  func metUnauthenticated(_ history: PeerHistory, at peer: NodeID)
  /// Whether the peer is accepted. `identity`: what it has proved. `steps`: the signed changes of
  /// members that it sent.
  func admission(
    of peer: NodeID, _ identity: PeerIdentity, by steps: [SuccessionStep]
  ) -> PeerAdmission
  /// The signed changes of members after that event.
  func succession(after sequence: EventSequence) -> [SuccessionStep]
  /// Whether the node may have to begin a new ledger. All members are dialled often then.
  var isEmptyFounder: Bool { get }
  /// An attempt to connect to a member had this result.
  func tried(_ peer: NodeID, _ result: ConnectionAttempt)
  /// A connection to the peer is established.
  func peerConnected(_ peer: NodeID, _ identity: PeerIdentity)
  /// This node runs on an old copy of its data directory: a peer has presented this node's
  /// signature with a newer start number. `announced`: the history in that signed greeting.
  func isOldCopy(newerStart: UInt64, announced: PeerHistory?)
  /// The connection to the peer is closed.
  func peerLost(_ peer: NodeID)
  /// A message arrived.
  func peerSaid(_ message: PeerMessage, peer: NodeID, at time: HostTime)
  /// All data that had arrived was delivered.
  func peersRead()
}

extension PeerTransportDelegate {
  var history: PeerHistory? { nil }
  func metUnauthenticated(_ history: PeerHistory, at peer: NodeID) {}
  var isEmptyFounder: Bool { false }
  func tried(_ peer: NodeID, _ result: ConnectionAttempt) {}
}
