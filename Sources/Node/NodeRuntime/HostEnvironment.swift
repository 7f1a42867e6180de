package import LedgerRecords
package import Bytes
package import ClockSync
package import Raft
package import Replica
package import SegmentLog
package import Trust

/// A host's two clocks, read at the same instant.
package struct HostTime: Hashable, Sendable {
  /// The system clock, nanoseconds since 1970.
  package var rawNanoseconds: Int64
  /// A clock that never runs back, nanoseconds since an arbitrary start.
  package var monotonicNanoseconds: Int64

  /// Creates a time from both clocks' values.
  package init(rawNanoseconds: Int64, monotonicNanoseconds: Int64) {
    self.rawNanoseconds = rawNanoseconds
    self.monotonicNanoseconds = monotonicNanoseconds
  }
}

/// The kernel's estimate of the host clock's error, maintained by the daemon that disciplines the
/// clock (adjtimex(2)).
package struct KernelClock: Hashable, Sendable {
  /// An estimate with a larger error is not used: its daemon has poor sources, or has stopped.
  package static let errorNanosecondsMax: Int64 = 100_000_000

  /// Both clocks at the time of the query.
  package var time: HostTime
  /// Error bound of the system clock against true time, ± nanoseconds. It contains the daemon's
  /// maximum error, its growth in the kernel since then, and the remaining slew.
  package var errorNanoseconds: Int64
  /// The leap second that the daemon has announced to the kernel.
  package var leap = NTPPacket.Leap.none

  /// Creates an estimate from its fields.
  package init(time: HostTime, errorNanoseconds: Int64) {
    self.time = time
    self.errorNanoseconds = errorNanoseconds
  }
}

/// An event that a node reports to its operator or its journal.
package enum NodeNote: Sendable {
  /// An event of consensus, storage or a peer.
  case replica(ReplicaNote)
  /// A peer's health changed.
  case peerHealth(NodeID, PeerHealth)
  /// The clock's status, reference or chosen sources changed.
  case clock(ClockSnapshot)
  /// An event of checkpoints and their signatures.
  case cosigning(CosigningNote)
  /// A clock source has responded. For the journal.
  case clockMeasured(ClockMeasurement)
  /// The log has advanced from the given indices. For the journal.
  case logWentOn(ProgressMark, from: ReachedIndices)
}

/// Everything a node needs from its host. A server implements it with real resources, a test of
/// whole clusters simulates it.
///
/// All calls come from the one thread that drives the node. They must not block.
package protocol HostEnvironment {
  /// Reads both clocks.
  func hostTime() -> HostTime
  /// Sends a message over the connection to the peer, or drops it if there is no connection. The
  /// message is sent only after the driver's current call has ended, so after the progress marks
  /// that the call writes.
  func send(_ message: PeerMessage, to peer: NodeID)
  /// Appends work to the storage queue. Reports return through ``ReplicaDriver/stored(_:)``, in
  /// order.
  func store(_ work: [StorageWork])
  /// Builds a batch beside the node's thread. It returns through ``ReplicaDriver/built(_:)``. There
  /// is at most one that the node still needs.
  func build(_ work: BatchWork)
  /// Applies batches to the ledger beside the node's thread. They return through
  /// ``ReplicaDriver/applied(_:)``. There is at most one such work at a time.
  func apply(_ work: LedgerWork)
  /// Searches for a payment that may be old, beside the node's thread. It returns through
  /// ``ReplicaDriver/searched(_:)``.
  func search(_ work: SubmissionSearch)
  /// Reads the batches after `previous` from the segments and sends them. Asynchronous.
  func readAndSend(_ request: AppendRequest, to peer: NodeID)
  /// Answers a node in repair with batches from the segments, as
  /// ``SegmentLog/LogReader/answer(_:ends:met:)`` does. Asynchronous.
  func readAndSend(_ request: BatchesRequest, ends: LogEnds, to peer: NodeID)
  /// Receives a node's answer to a request for batches from this node's scrub.
  func receive(_ answer: BatchesAnswer, from peer: NodeID)
  /// Sends a part of a file of results, without blocking.
  func readAndSend(_ part: ResultsPart, to peer: NodeID)
  /// Takes a part of a file of results that this node has asked for.
  func receive(_ part: ResultsPart, _ bytes: [UInt8], from peer: NodeID)
  /// Sends submission answers to clients.
  func settle(_ settlements: [SubmissionAnswer])
  /// Informs clients whether their reads may proceed.
  func answerReads(_ answers: [ReadAnswer])
  /// Sends answers to operators.
  func answerOperators(_ answers: [OperatorAnswer])
  /// Sets the nodes to communicate with; connections to all other nodes must end. Called when the
  /// members or the knowledge about them have changed, so ``ReplicaDriver/admission(of:_:)`` may
  /// return a different result. The list may include this node.
  func setMembers(_ members: [ClusterMember])
  /// Publishes new parameters of the corrected clock for readers on other threads.
  func publish(_ discipline: ClockDiscipline)
  /// Sends a request to a time server. The response returns through
  /// ``ReplicaDriver/timeServerAnswered(_:datagram:at:)``.
  func askTimeServer(_ server: UInt16, datagram: [UInt8])
  /// The kernel's current estimate of the host clock's error; `nil` if no daemon disciplines the
  /// clock.
  func kernelClock() -> KernelClock?
  /// Reports a checkpoint that a majority has signed. Called again for each additional signer.
  func signed(_ checkpoint: CosignedCheckpoint)
  /// Sets the start number for this node's greetings to peers from now on.
  func countOn(from start: UInt64)
  /// Sends the stored steps of the succession of members to a peer, which may lack some.
  func sendSuccession(to peer: NodeID)
  /// Receives the steps that a peer has stored, as text.
  func receiveSuccession(_ text: [UInt8], from peer: NodeID)
  /// Stores a step of the succession of members permanently.
  func keep(_ step: SuccessionStep)
  /// Reports an event to the operator or the journal.
  func note(_ note: NodeNote)
  /// Requests a check, and if necessary a repair, of a sealed segment. The node cannot apply
  /// anything more before that.
  func suspect(_ segment: SegmentID)
  /// Stops the process, because continuing would violate a guarantee.
  func halt(_ reason: String)
}
