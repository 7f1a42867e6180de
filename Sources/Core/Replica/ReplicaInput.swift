package import LedgerRecords
package import Bytes
package import Ledger
package import Raft
package import SegmentLog

/// An event that a replica must process.
package enum ReplicaInput: Sendable {
  /// One tick of time has passed.
  case tick
  /// Clients of this node submit records.
  case submit([Submission])
  /// A client of this node requests a linearizable read. The result is
  /// ``ReplicaEffect/answerRead(_:)``.
  case read(token: UInt64)
  /// An operator sends a request, as the principal `by` unless that is empty. The result is
  /// ``ReplicaEffect/answerOperator(_:)``.
  case administer(OperatorRequest, token: UInt64, by: String = "")
  /// This node's clock report, to be logged.
  case report(driftPartsPerBillion: Int64, sources: [ClockSourceReport])
  /// A beacon is due: this node has stamped nothing for a while, but other nodes have.
  case beacon
  /// A message arrived from a peer. Its batches have been verified.
  case receive(PeerMessage, from: NodeID)
  /// All storage commands up to the one that ended with this entry are durable.
  case persisted(EntryID)
  /// A hard state with this term is durable.
  case persistedTerm(Term)
  /// The batch stage has built a batch: ``ReplicaEffect/build(_:)``.
  case built(BatchWork)
  /// The ledger stage has applied batches: ``ReplicaEffect/apply(_:)``.
  case applied(LedgerWork)
  /// The first batches of a ``ReplicaEffect/readAndSend(_:to:)`` have been read; none if that
  /// failed.
  case loaded(AppendRequest, [Batch], for: NodeID)
  /// A search for an old payment has ended: ``ReplicaEffect/search(_:)``.
  case searched(SubmissionSearch)
  /// A search for old payments of a list or for a reader has failed.
  case searchFailed(TransactionHistoryError)
  /// A connection to the peer was established. `identity` is what the peer has proved.
  case peerConnected(NodeID, PeerIdentity)
  /// A peer has proved that there was a newer state of this node's data directory. Entries
  /// acknowledged on that state may be missing here. `newerStart`: its start number; 0 if it is not
  /// known.
  case oldCopy(newerStart: UInt64)
  /// An attempt to connect to a member had this result.
  case tried(NodeID, ConnectionAttempt)
  /// The connection to the peer broke. Messages sent to it may be lost.
  case peerLost(NodeID)
  /// Whether the disk is short of free space. While it is, no payments are accepted.
  case diskRoom(isShort: Bool)
  /// The node is about to stop: transfer leadership and accept no more payments.
  case drain
}
