import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Trust

/// One machine. Its disk and clocks outlive the processes that run on it.
final class SimulatedHost {
  /// Index among the hosts, from 0.
  let position: Int
  /// The current number of its node. Numbers are never reused.
  var id: NodeID
  /// The members in the node's configuration at the start, including itself.
  var configured: [ClusterMember] = []
  /// Whether the node waits to be added to a cluster, instead of starting one.
  var isJoining = false
  var founding = Founding.withAll
  /// Whether its next process gets `--vouch-for-log`.
  var isVouchedFor: Bool = false
  /// Whether the machine is unused.
  var isSpare = false
  /// Whether the disk was lost and the node still uses its old number.
  var isGhost = false
  /// The peers its node connects to.
  var listed: [NodeID] = []
  /// Number of the current disk, counted from 0. Each disk has its own signing key.
  var diskNumber = 0
  /// Number of evidence keys that an operator has requested on this disk.
  var evidenceKeyCount = 0
  /// The succession steps stored on its disk: signed membership changes.
  var steps: [SuccessionStep] = []
  /// Id of the data directory; 0 while unknown.
  var directoryID: UInt64 = 0
  /// The latest configuration in its node's log, committed or not.
  var membership = Membership.none
  /// Whether its node had a suspect tail when last checked. Such a node does not vote.
  var isAbstaining = false
  let disk: SimulatedDisk
  var clock: SimulatedClock
  /// Configuration of the next process.
  var options: NodeOptions
  /// The feature level of the installed version. It changes only while no process runs.
  var level = FeatureLevel.current
  /// The levels of the peers that the running process was told are connected.
  var peerLevels: [NodeID: Int64] = [:]
  /// Number of processes started so far. It identifies the running process.
  var life = 0
  /// The running process, or nil.
  var process: SimulatedProcess?
  /// The repair of a damaged log. It runs instead of the process.
  var repair: SimulatedRepair?
  /// Virtual time until which the process is paused, nanoseconds.
  var pausedUntil: Int64 = 0
  /// Factor by which storage work takes longer.
  var diskSlowness: Int64 = 1
  /// Additional duration of the next storage work, nanoseconds.
  var diskHang: Int64 = 0
  /// Additional duration of all storage work, nanoseconds.
  var diskDelay: Int64 = 0
  /// The part of its node that finishes no work; nil if there is none.
  var hungPart: NodePart?
  /// Number of batches that other nodes have sent to it.
  var sentBatchCount: Int = 0
  /// Since when an authenticated peer has shown its node to be outdated, nanoseconds.
  var outdatedSince: Int64?
  /// Whether its node has asked for, or has helped, a leader since its last tick.
  var hasTakenPart: Bool = false
  /// Why no process can start here again; nil if one can.
  var lostReason: String?
  /// Whether its durable bytes were changed or may be out of order. Majorities must not depend on
  /// it.
  var isSuspect = false
  /// Whether unsynced bytes were lost since the last start. A write of several batches may then
  /// have kept a later sector and lost an earlier one. That looks like damage and is repaired like
  /// it.
  var mayBeTorn = false
  /// Whether the host crashes after the current call, because the node sent a message about a vote.
  var crashesSoon = false
  /// Whether a start is planned.
  var isStarting = false
  /// The log of the running process, from index 1.
  var log: [Batch] = []
  var durability = Durability()
  /// The last term that storage was asked to write, or found at the start.
  var storedTerm = Term.zero
  /// Pending reads of the running process for its followers, by follower.
  var catchUps: [NodeID: CatchUpQueue] = [:]
  /// The last term that the running process reported.
  var term: Term?
  /// Whether a file of old transaction ids was damaged.
  var hasDamagedIDs = false
  /// Snapshots with damaged bytes on disk.
  var damagedSnapshots: Set<SnapshotID> = []
  /// Snapshots that an earlier start rejected, or may have rejected before it failed. It then
  /// removed the files of old transaction ids that they need.
  var passedOverSnapshots: Set<SnapshotID> = []
  /// Damage to batches after `vouched`.
  var unvouchedDamage: [UnvouchedDamage] = []
  /// The damaged bytes of each damaged hard state copy, by the copy's index in the file.
  var rottenCopies: [Int: [UInt8]] = [:]
  /// The commit index in the hard state on disk. It certifies the log up to there.
  var vouched = LogIndex.zero

  /// Its process has written a snapshot, which may replace an unusable one.
  func wrote(_ snapshot: SnapshotID) {
    damagedSnapshots.remove(snapshot)
    passedOverSnapshots.remove(snapshot)
  }

  /// Whether its node is the only voter, according to its log.
  var isAlone: Bool { membership.voters == [id] && !membership.isJoint }

  /// The data directory id that its node reports to peers. During a repair it is 0.
  var greetingDirectoryID: UInt64 { repair == nil ? directoryID : 0 }

  /// Whether a process or a repair runs that talks to other nodes.
  var isUp: Bool { process != nil || repair != nil }

  static let directory = "data"

  init(position: Int, id: NodeID, clock: SimulatedClock, options: NodeOptions, diskSeed: UInt64) {
    self.position = position
    self.id = id
    disk = SimulatedDisk(seed: diskSeed)
    self.clock = clock
    self.options = options
  }
}

/// A running node with its storage.
final class SimulatedProcess {
  var node: ReplicaDriver<SimulatedEnvironment>
  let environment: SimulatedEnvironment
  private var worker: StorageWorker<SimulatedDisk>
  let reader: LogReader<SimulatedDisk>
  var snapshots: SimulatedSnapshots
  let scrub: SimulatedScrub
  /// The group of storage work in progress.
  var current: [StorageWork] = []
  var isStoring = false
  /// The work of the ledger stage; nil if it has none.
  var ledgerWork: LedgerWork?
  var isPumpDue = false
  /// State of the node after the last call.
  var progress: RuntimeStatus
  let started: Int64

  init(
    node: consuming ReplicaDriver<SimulatedEnvironment>, environment: SimulatedEnvironment,
    worker: consuming StorageWorker<SimulatedDisk>, reader: LogReader<SimulatedDisk>,
    snapshots: SimulatedSnapshots, scrub: SimulatedScrub, started: Int64
  ) {
    progress = node.snapshot()
    self.node = node
    self.environment = environment
    self.worker = worker
    self.reader = reader
    self.snapshots = snapshots
    self.scrub = scrub
    self.started = started
  }

  func sealedSegment(_ target: ScrubTarget) -> SealedSegment? { worker.sealedSegment(target) }

  /// Carries out the file operations of the current group.
  func performCurrent() throws(LogError) -> StorageReport { try worker.perform(current) }
}

/// Connects a node to the simulated world.
final class SimulatedEnvironment: HostEnvironment {
  private unowned let world: World
  private let host: SimulatedHost
  /// Storage work that waits until the current group is finished.
  var waiting: [StorageWork] = []
  /// The clock discipline used to stamp clients' payments.
  private(set) var discipline: ClockDiscipline?
  /// Whether the clock has synchronized since the start.
  var hasSynchronized: Bool { discipline?.hasSynchronized ?? false }
  /// Why the node must stop; nil while it may run.
  private(set) var haltReason: String?

  init(world: World, host: SimulatedHost) {
    self.world = world
    self.host = host
  }

  func hostTime() -> HostTime { host.clock.time(at: world.now) }

  func send(_ message: PeerMessage, to peer: NodeID) { world.send(message, from: host, to: peer) }

  func store(_ work: [StorageWork]) {
    waiting.append(contentsOf: work.compactMap { world.canaried($0) })
    world.logged(work, at: host)
  }

  func build(_ work: BatchWork) { world.build(work, at: host) }

  func apply(_ work: LedgerWork) { world.apply(work, at: host) }

  func search(_ work: SubmissionSearch) { world.search(work, at: host) }

  func readAndSend(_ request: AppendRequest, to peer: NodeID) {
    world.read(request, for: peer, at: host)
  }

  func readAndSend(_ request: BatchesRequest, ends: LogEnds, to peer: NodeID) {
    world.read(request, ends, for: peer, at: host)
  }

  func receive(_ answer: BatchesAnswer, from peer: NodeID) {
    world.scrubAnswered(answer, from: peer, at: host)
  }

  // Simulated nodes make damaged results anew at their next start, and ask nobody.
  func readAndSend(_ part: ResultsPart, to peer: NodeID) {}
  func receive(_ part: ResultsPart, _ bytes: [UInt8], from peer: NodeID) {}

  func settle(_ settlements: [SubmissionAnswer]) {
    for settlement in settlements { world.settled(settlement) }
  }

  func answerReads(_ answers: [ReadAnswer]) {
    for answer in answers { world.readAnswered(answer, at: host) }
  }

  func answerOperators(_ answers: [OperatorAnswer]) {
    for answer in answers { world.operatorAnswered(answer) }
  }

  func setMembers(_ members: [ClusterMember]) { world.setMembers(members, at: host) }

  func publish(_ discipline: ClockDiscipline) { self.discipline = discipline }

  /// Returns nil: no daemon disciplines a simulated host's clock.
  func kernelClock() -> KernelClock? { nil }

  func askTimeServer(_ server: UInt16, datagram: [UInt8]) {
    world.askServer(Int(server), datagram: datagram, from: host)
  }

  func signed(_ checkpoint: CosignedCheckpoint) { world.signed(checkpoint, at: host) }

  func keep(_ step: SuccessionStep) { host.steps.append(step) }

  /// Does nothing: only `NodeServer` exchanges succession steps between nodes.
  func sendSuccession(to peer: NodeID) {}
  func receiveSuccession(_ text: [UInt8], from peer: NodeID) {}

  /// Does nothing: a simulated disk is never replaced by an old copy.
  func countOn(from start: UInt64) {}

  func note(_ note: NodeNote) { world.noted(note, at: host) }

  func suspect(_ segment: SegmentID) { host.process?.scrub.plan.suspect(segment) }

  func halt(_ reason: String) { haltReason = haltReason ?? reason }

  /// The clock as the tasks that serve clients read it. Nil before the first discipline is
  /// published.
  func readClock() -> ClockReading? {
    let time = hostTime()
    return discipline?.reading(
      rawNanoseconds: time.rawNanoseconds, monotonicNanoseconds: time.monotonicNanoseconds)
  }
}
