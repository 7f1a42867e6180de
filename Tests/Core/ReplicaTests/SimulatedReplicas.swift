// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import Evidence
import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Raft
import SegmentLog
import Testing

@testable import Replica

/// A cluster of real replicas in one process. Messages are encoded and decoded, disks are lists of
/// batches that a crash truncates to the durable part, and time is a counter.
final class SimulatedReplicas {
  struct Disk {
    var written: [Batch] = []
    /// Number of durable batches in `written`.
    var durable = 0
    var votingState = VotingState.initial
    /// The commit index in the hard state.
    var committed = LogIndex.zero
    var queue: [Item] = []
    var seals: [SegmentSeal] = []
  }

  private enum StageWork {
    case build(BatchWork)
    case apply(LedgerWork)
    case search(SubmissionSearch)
  }

  enum Item {
    case command(StorageCommand)
    case release(PeerMessage, to: NodeID)
  }

  /// Holds a replica, which cannot be copied into an array.
  final class Box {
    var replica: Replica
    init(_ replica: consuming Replica) { self.replica = replica }
  }

  struct Envelope {
    let from: NodeID
    let to: NodeID
    let bytes: [UInt8]
    let due: Int
  }

  let ids: [NodeID]
  var boxes: [NodeID: Box] = [:]
  var disks: [NodeID: Disk] = [:]
  var envelopes: [Envelope] = []
  /// What each node's stages have to do.
  private var works: [NodeID: [StageWork]] = [:]
  var generator: SeededGenerator
  var now = 0
  /// The result of the first record of each submission.
  var settled: [UInt64: SubmissionResult] = [:]
  /// The results of all records of each submission.
  var results: [UInt64: [SubmissionResult]] = [:]
  var readAnswers: [UInt64: ReadResult] = [:]
  var operatorAnswers: [UInt64: OperatorResult] = [:]
  /// The nodes that each node communicates with.
  var reachable: [NodeID: [NodeID]] = [:]
  var notes: [ReplicaNote] = []
  var checkpoints: [NodeID: [LogCheckpoint]] = [:]
  var halts: [String] = []
  var lossPercent = 0
  var repeatPercent = 0
  /// Whether answers to operators' requests from other nodes are lost.
  var losesOperatorAnswers = false
  /// The node to which all messages with log entries are lost.
  var withoutEntries: NodeID?
  var severed: Set<[NodeID]> = []
  var adjust: (inout ReplicaConfiguration) -> Void
  private var nextToken: UInt64 = 0
  private var opener = BatchOpener()
  /// The clock error of each node, nanoseconds.
  var clockErrors: [NodeID: Int64] = [:]

  /// The initial voters. The other nodes can be added later.
  let initial: [NodeID]

  init(
    count: Int, spare: Int = 0, seed: UInt64,
    adjust: @escaping (inout ReplicaConfiguration) -> Void = { _ in }
  ) {
    ids = (1...UInt16(count + spare)).map { NodeID($0) }
    initial = Array(ids.prefix(count))
    generator = SeededGenerator(seed: seed)
    self.adjust = adjust
    for id in ids {
      disks[id] = Disk()
      start(id)
    }
  }

  func configuration(_ id: NodeID) -> ReplicaConfiguration {
    var configuration = ReplicaConfiguration(
      cluster: ClusterID(name: "test"),
      raft: RaftConfiguration(
        id: id, initial: initial.contains(id) ? Membership(voters: initial) : .none,
        heartbeatTicks: 5, electionTicksMin: 30, electionTicksMax: 60, inFlightMessagesMax: 16,
        entriesPerMessageMax: 64))
    // Half of the nodes leave almost everything to their stages.
    if id.rawValue.isMultiple(of: 2) { configuration.inlineByteCountMax = 100 }
    adjust(&configuration)
    return configuration
  }

  func start(_ id: NodeID) {
    let disk = disks[id]!
    let committed = Int(disk.committed.rawValue)
    var recovery = ReplicaRecovery(
      configuration: configuration(id), knownCommitted: disk.committed, ledger: LedgerState(seed: 1)
    )
    for batch in disk.written.prefix(committed) { try! recovery.restore(batch) }
    // Half of the restarts start from a snapshot that was encoded and decoded.
    if committed > 0, Bool.random(using: &generator) {
      recovery = throughSnapshot(recovery, configuration(id))
    }
    for batch in disk.written.dropFirst(committed) { try! recovery.restore(batch) }
    boxes[id] = Box(
      Replica(
        configuration: configuration(id), recovery: recovery, votingState: disks[id]!.votingState,
        seed: generator.next()))
  }

  private func throughSnapshot(
    _ recovery: consuming ReplicaRecovery, _ configuration: ReplicaConfiguration
  ) -> ReplicaRecovery {
    let image = recovery.image()!
    var writer = ByteWriter()
    image.point.encode(into: &writer)
    var pieces: [[UInt8]] = []
    image.ledger.writeSnapshot { piece in pieces.append(piece.withUnsafeBytes { [UInt8]($0) }) }
    var loader = LedgerLoader(byteCount: UInt64(pieces.reduce(0) { $0 + $1.count }))
    for piece in pieces { try! loader.take(piece.span.bytes) }
    let bytes = writer.bytes
    let point = try! RecoveryPoint(bytes.span.bytes, opener: &opener)
    return ReplicaRecovery(
      configuration: configuration, knownCommitted: point.applied.index, point: point,
      ledger: try! loader.finish())
  }

  /// Stops a node like SIGKILL or a power failure: what was not durable may be lost.
  func crash(_ id: NodeID) {
    boxes[id] = nil
    works[id] = nil
    disks[id]!.queue = []
    let disk = disks[id]!
    let kept = Int.random(
      in: disk.durable...max(disk.durable, disk.written.count), using: &generator)
    disks[id]!.written = Array(disk.written.prefix(kept))
    disks[id]!.durable = kept
  }

  func reading(_ id: NodeID) -> ClockReading {
    ClockReading(
      rawNanoseconds: 1_800_000_000_000_000_000 + Int64(now) * 10_000_000,
      correctionNanoseconds: clockErrors[id] ?? 0, boundNanoseconds: 1_000_000, epoch: 1,
      status: .synchronized, reference: .cluster)
  }

  @discardableResult
  func submit(_ draft: PaymentDraft, at id: NodeID) -> UInt64 { submit(draft.unstamped, at: id) }

  @discardableResult
  func submit(_ records: SubmittedRecords, at id: NodeID) -> UInt64 {
    nextToken += 1
    guard boxes[id] != nil else { return nextToken }
    let submission = Submission(token: nextToken, records: records, reading: reading(id))
    feed(.submit([submission]), to: id)
    return nextToken
  }

  /// Sends an operator's request and runs until it is answered.
  func administer(_ request: OperatorRequest, at id: NodeID) -> OperatorResult? {
    nextToken += 1
    let token = nextToken
    feed(.administer(request, token: token), to: id)
    for _ in 0..<1200 where operatorAnswers[token] == nil { tick() }
    return operatorAnswers[token]
  }

  func read(at id: NodeID) -> UInt64 {
    nextToken += 1
    feed(.read(token: nextToken), to: id)
    return nextToken
  }

  func feed(_ input: ReplicaInput, to id: NodeID) {
    guard let box = boxes[id] else { return }
    var effects: [ReplicaEffect] = []
    box.replica.step(input, reading: reading(id), into: &effects)
    box.replica.flush(reading: reading(id), into: &effects)
    for effect in effects { carryOut(effect, id) }
  }

  private func carryOut(_ effect: ReplicaEffect, _ id: NodeID) {
    switch effect {
    case .store(let command): disks[id]!.queue.append(.command(command))
    case .build(let work): works[id, default: []].append(.build(work))
    case .apply(let work): works[id, default: []].append(.apply(work))
    case .search(let work): works[id, default: []].append(.search(work))
    case .sendAfterStore(let message, let to):
      disks[id]!.queue.append(.release(message, to: to))
    case .send(let message, let to): send(message, from: id, to: to)
    case .readAndSend(let request, let to):
      let first = Int(request.previous.index.rawValue)
      let batches = Array(
        disks[id]!.written.dropFirst(first).prefix(request.entryTerms.count))
      let isCurrent = zip(batches, request.entryTerms).allSatisfy { $0.term == $1 }
      feed(.loaded(request, isCurrent ? batches : [], for: to), to: id)
    case .settle(let settlement):
      settled[settlement.token] = settlement.results.first
      results[settlement.token] = settlement.results
    case .answerOperator(let answer): operatorAnswers[answer.token] = answer.result
    case .membersChanged(let members): reachable[id] = members.map(\.id)
    case .answerRead(let answer): readAnswers[answer.token] = answer.result
    case .checkpoint(let checkpoint, _, _): checkpoints[id, default: []].append(checkpoint)
    case .note(let note): notes.append(note)
    case .suspect(let segment): halts.append("segment \(segment.rawValue) is suspect")
    case .halt(let reason): halts.append(reason)
    }
  }

  private func send(_ message: PeerMessage, from: NodeID, to: NodeID) {
    if losesOperatorAnswers, case .operatorResponse = message { return }
    if to == withoutEntries, case .append(_, let batches) = message, !batches.isEmpty { return }
    var writer = ByteWriter()
    PeerFrame.encode(message, into: &writer)
    let frame = Array(writer.bytes.dropFirst(4))
    let copies = Int.random(in: 0..<100, using: &generator) < repeatPercent ? 2 : 1
    for _ in 0..<copies where Int.random(in: 0..<100, using: &generator) >= lossPercent {
      let due = now + Int.random(in: 0...(lossPercent > 0 ? 4 : 1), using: &generator)
      envelopes.append(Envelope(from: from, to: to, bytes: frame, due: due))
    }
  }

  /// One tick: time passes on every node, due messages arrive, disks finish queued commands.
  func tick() {
    now += 1
    for id in ids { finishStages(id) }
    for id in ids { feed(.tick, to: id) }
    deliver()
    for id in ids { finishStorage(id) }
    deliver()
  }

  func run(ticks: Int) { for _ in 0..<ticks { tick() } }

  private func deliver() {
    let due = envelopes.filter { $0.due <= now }
    envelopes.removeAll { $0.due <= now }
    for envelope in due where !severed.contains([envelope.from, envelope.to]) {
      let message = try! PeerFrame.decode(envelope.bytes.span.bytes, opener: &opener)
      feed(.receive(message, from: envelope.from), to: envelope.to)
    }
  }

  /// Lets the stages finish their work, each with a chance of one half.
  private func finishStages(_ id: NodeID) {
    let due = works.removeValue(forKey: id) ?? []
    for work in due {
      guard Bool.random(using: &generator) else {
        works[id, default: []].append(work)
        continue
      }
      switch work {
      case .build(var batch):
        batch.run()
        feed(.built(batch), to: id)
      case .apply(var batches):
        batches.run()
        feed(.applied(batches), to: id)
      case .search(var search):
        search.run()
        feed(.searched(search), to: id)
      }
    }
  }

  private func finishStorage(_ id: NodeID) {
    guard boxes[id] != nil else { return }
    let queue = disks[id]!.queue
    disks[id]!.queue = []
    var persisted: EntryID?
    var released: [(PeerMessage, NodeID)] = []
    for item in queue {
      switch item {
      case .release(let message, let to): released.append((message, to))
      case .command(.append(let batches)):
        let term = disks[id]!.votingState.term
        #expect(batches.allSatisfy { $0.term <= term }, "a term is durable before its entries")
        disks[id]!.written.append(contentsOf: batches)
        persisted = batches.last.map { EntryID(index: $0.index, term: $0.term) }
      case .command(.truncate(let index)):
        disks[id]!.written.removeLast(
          disks[id]!.written.count - Int(index.rawValue - 1))
        if let entry = persisted, entry.index >= index { persisted = nil }
      case .command(.hardState(let state, let commit, _)):
        precondition(commit >= disks[id]!.committed, "what is committed stays so")
        disks[id]!.votingState = state
        disks[id]!.committed = commit
      case .command(.seal(let seal)): disks[id]!.seals.append(seal)
      case .command(.indexInterval), .command(.startNumber): break
      }
    }
    disks[id]!.durable = disks[id]!.written.count
    for (message, to) in released { send(message, from: id, to: to) }
    feed(.persistedTerm(disks[id]!.votingState.term), to: id)
    if let persisted { feed(.persisted(persisted), to: id) }
  }

  /// Isolates a node from all others, in both directions.
  func isolate(_ id: NodeID) {
    for other in ids where other != id {
      severed.insert([id, other])
      severed.insert([other, id])
      feed(.peerLost(other), to: id)
      feed(.peerLost(id), to: other)
    }
  }

  func heal() {
    severed.removeAll()
    for id in ids {
      for other in ids where other != id {
        let level = boxes[other]?.replica.configuration.features.level ?? FeatureLevel.current
        feed(.peerConnected(other, PeerIdentity(featureLevel: level)), to: id)
      }
    }
  }

  var leader: NodeID? {
    ids.filter { boxes[$0]?.replica.raft.role == .leader }
      .max { boxes[$0]!.replica.raft.term < boxes[$1]!.replica.raft.term }
  }

  /// Runs until a node is the leader and its first entry is applied.
  func runUntilLed(ticksMax: Int = 500) -> NodeID? {
    for _ in 0..<ticksMax {
      tick()
      guard let leader, boxes[leader]!.replica.isRouteKnown else { continue }
      // Until a node has applied the log's level, it holds payments back.
      let isReady = boxes.values.allSatisfy {
        $0.replica.raft.leader != leader || $0.replica.appliedLevel >= FeatureLevel.base
      }
      if isReady { return leader }
    }
    return nil
  }

  /// Reads a node's ledger, after the ledger stage has returned it.
  func withLedger<R>(_ id: NodeID, _ body: (inout LedgerState) -> R) -> R {
    while boxes[id]!.replica.isLedgerAway { finishStages(id) }
    return boxes[id]!.replica.withLedger(body)!
  }

  func isPending(_ payment: TransactionID, at id: NodeID) -> Bool {
    switch boxes[id]!.replica.pendingLookup(payment) {
    case .known(let isPending): isPending
    case .search(let search): search()
    }
  }

  func applied(_ id: NodeID) -> UInt64 { boxes[id]!.replica.state.counts.applied }
  func digest(_ id: NodeID) -> Digest256 { boxes[id]!.replica.state.ledgerDigest }
}

/// A payment of `cents` from one account to another, with an ID made from `number`.
func draft(_ number: UInt64, cents: Int = 100, from: String = "alice", to: String = "bob")
  -> PaymentDraft
{
  var text: [UInt8] = []
  Amount.append(minorUnits: Int128(cents), exponent: 2, to: &text)
  return try! PaymentDraft(
    validating: PaymentRequest(
      amount: text, sender: Array(from.utf8), receiver: Array(to.utf8),
      transactionID: Array(TransactionID(high: 7, low: number).text.utf8)),
    rules: PaymentRules(), makeID: { TransactionID(high: 0, low: 0) })
}
