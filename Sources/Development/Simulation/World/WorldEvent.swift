import Bytes
import NodeRuntime
import Raft
import Replica

/// All kinds of events. A host is identified by its position, a process by its host and `life`.
enum WorldEvent {
  case tick(Int, life: Int)
  case pump(Int, life: Int)
  case stored(Int, life: Int)
  case built(Int, life: Int, BatchWork)
  case applied(Int, life: Int)
  case searched(Int, life: Int, SubmissionSearch)
  case readDone(Int, life: Int, AppendRequest, peer: NodeID)
  case rangeRead(Int, life: Int, BatchesRequest, LogEnds, peer: NodeID)
  case repairTick(Int, life: Int)
  case snapshotDue(Int, life: Int)
  case scrubTick(Int, life: Int)
  case scrubDue(Int, life: Int)
  case frame(Frame, life: Int)
  case dial(Int, Int)
  case connected(Int, Int, connection: Int, lives: (Int, Int))
  case closed(owner: Int, peer: Int, connection: Int)
  case peerNotice(owner: Int, life: Int, PeerNotice)
  case silenceCheck
  case serverAsked(Int, datagram: [UInt8], host: Int, life: Int)
  case serverAnswered(Int, datagram: [UInt8], host: Int, life: Int)
  case start(Int)
  case fault(FaultKind)
  case faultEnds(FaultEnd)
  case strikeLeader(Int, life: Int)
  case flap([(Int, Int)], Int64)
  case begin(client: Int)
  /// Consecutive calls whose payments arrive together.
  case calls(ClosedRange<Int>)
  case lookup(host: Int, operation: Int)
  case answer(call: Int)
  case read(Int)
  case readResult(Int)
  case timedOut(operation: Int, attempt: Int)
  case activeEnds
  case settleCheck

  /// The host whose process receives the event, or nil. While that process is paused, the event
  /// waits.
  var addressee: Int? {
    switch self {
    case .tick(let host, _), .pump(let host, _), .stored(let host, _),
      .built(let host, _, _), .applied(let host, _), .searched(let host, _, _),
      .readDone(let host, _, _, _), .rangeRead(let host, _, _, _, _), .repairTick(let host, _),
      .snapshotDue(let host, _), .scrubTick(let host, _), .scrubDue(let host, _),
      .peerNotice(let host, _, _),
      .serverAnswered(_, _, let host, _), .lookup(let host, _):
      host
    case .frame(let frame, _): frame.to
    case .dial, .connected, .closed, .silenceCheck, .serverAsked, .start, .fault, .faultEnds, .flap,
      .strikeLeader,
      .begin, .calls, .answer, .read, .readResult, .timedOut, .activeEnds, .settleCheck:
      nil
    }
  }

  /// A unique number per kind, for the trace hash.
  var kind: UInt64 {
    switch self {
    case .tick: 1
    case .pump: 2
    case .stored: 3
    case .readDone: 4
    case .built: 32
    case .applied: 33
    case .searched: 34
    case .frame: 5
    case .dial: 6
    case .connected: 7
    case .closed: 8
    case .peerNotice: 9
    case .silenceCheck: 10
    case .serverAsked: 11
    case .serverAnswered: 12
    case .start: 13
    case .fault: 14
    case .faultEnds: 15
    case .begin: 16
    case .calls: 17
    case .lookup: 18
    case .answer: 19
    case .timedOut: 20
    case .activeEnds: 21
    case .settleCheck: 22
    case .flap: 23
    case .rangeRead: 27
    case .repairTick: 28
    case .snapshotDue: 29
    case .scrubTick: 30
    case .scrubDue: 31
    case .strikeLeader: 26
    case .read: 24
    case .readResult: 25
    }
  }
}

/// The kinds of faults.
package enum FaultKind: String, Sendable, CaseIterable {
  /// ``FaultRates`` describes each kind.
  case kill, crash, blackout, rollingRestart, pause, partition, clog, disconnect
  case diskError, diskFull, slowDisk, damage, hardStateDamage, snapshotDamage
  case clockFault, transfer, members, wipe, policy, upgrade

  /// Mean time between two faults of this kind, nanoseconds. 0 disables the kind.
  func mean(_ rates: FaultRates) -> Int64 {
    switch self {
    case .kill: rates.killMean
    case .crash: rates.crashMean
    case .blackout: rates.blackoutMean
    case .rollingRestart: rates.rollingRestartMean
    case .pause: rates.pauseMean
    case .partition: rates.partitionMean
    case .clog: rates.clogMean
    case .disconnect: rates.disconnectMean
    case .diskError: rates.diskErrorMean
    case .diskFull: rates.diskFullMean
    case .slowDisk: rates.slowDiskMean
    case .damage: rates.damageMean
    case .hardStateDamage: rates.hardStateDamageMean
    case .snapshotDamage: rates.snapshotDamageMean
    case .clockFault: rates.clockFaultMean
    case .transfer: rates.transferMean
    case .members: rates.membersMean
    case .wipe: rates.wipeMean
    case .policy: rates.policyMean
    case .upgrade: rates.upgradeMean
    }
  }
}

/// Notification to a node that a connection to a peer was opened or closed.
struct PeerNotice {
  let peer: NodeID
  /// The identity that the peer has proved.
  let identity: PeerIdentity
  let isUp: Bool
}

/// The end of a fault that lasts for some time.
enum FaultEnd {
  /// Ends a partition. Each cut link is given by both ends.
  case restore([(Int, Int)])
  case diskFull(Int)
  case slowDisk(Int)
  case clockFrozen(Int)
  case drained(Int, life: Int)
}
