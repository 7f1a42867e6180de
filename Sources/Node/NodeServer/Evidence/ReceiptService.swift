import LedgerRecords
import Bytes
import Evidence
import HostFiles
import Logging
import NIOPosix
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Trust

/// Stores signed evidence (checkpoints, trust policy, changes of members), and proves events with
/// it.
///
/// Files are written and proofs are made on a separate thread, one at a time.
final class ReceiptService: Sendable {
  /// Maximum time that a receipt waits for its checkpoint, milliseconds. Nodes sign about once a
  /// second.
  private static let waitMilliseconds = 5000
  private static let waitStepMilliseconds = 25
  /// The part of that time in which it also waits for witnesses, milliseconds.
  private static let witnessWaitMilliseconds = 3000

  /// Number of stored checkpoints that are checked before other jobs may use the thread.
  private static let checkedTogether = 16

  private struct State {
    var policy: TrustPolicy?
    var steps: [SuccessionStep]
    /// This node's private keys. Changed only on the pool, which also writes their file.
    var keys: NodeKeyRing
    /// The newest key, if a request made it since the start and no signed change names it yet.
    var requestedKey: [UInt8]?
    /// The last step that another node had stored, until the node's own signing continues after it.
    var adopted: SuccessionStep?
    /// The first step to which the step before it does not lead: steps are missing there. Nil if
    /// there is none.
    var gapEnd: EventSequence?
    var newest: (checkpoint: LogCheckpoint, note: SignedNote)?
    /// Signed changes from other members that wait to be read. Only the last text of each member is
    /// kept.
    var offers: [NodeID: SuccessionOffer] = [:]
    /// Whether offers are being read.
    var isMerging = false
    /// Hash of the last answer to each member. Two members whose changes do not help each other
    /// then answer only once.
    var answers: [NodeID: Int] = [:]

    /// Adds a step, or replaces the one for the same event.
    mutating func insert(_ step: SuccessionStep) {
      steps.removeAll { $0.members.sequence == step.members.sequence }
      steps.append(step)
      steps.sort { $0.members.sequence < $1.members.sequence }
    }
  }

  /// Signed changes of another member as text, and a function to answer it.
  private struct SuccessionOffer: Sendable {
    let peer: NodeID
    let text: [UInt8]
    let answer: @Sendable (String) -> Void
  }

  /// Identity of the cluster whose log is signed.
  let cluster: ClusterID
  /// The outside witnesses, and what they have cosigned.
  let witnesses: WitnessBoard
  private let node: NodeID
  private let directory: EvidenceDirectory<PosixFileSystem>
  private let prover: EventProver<PosixFileSystem>
  private let pool: NIOThreadPool
  /// Makes proofs.
  private let proofs: NIOThreadPool
  private let logger: Logger
  private let state: Mutex<State>
  private let met: @Sendable (LogError) -> Void

  /// Creates the service. `pool` must be started and have one thread. `met` receives all read
  /// errors.
  init(
    _ startupEvidence: StartupEvidence, witnesses: [WitnessAddress],
    reader: LogReader<PosixFileSystem>, pool: NIOThreadPool,
    proofs: NIOThreadPool, logger: Logger, met: @escaping @Sendable (LogError) -> Void
  ) {
    self.witnesses = WitnessBoard(witnesses)
    cluster = startupEvidence.cluster
    node = startupEvidence.node
    directory = startupEvidence.directory
    prover = EventProver(reader)
    self.pool = pool
    self.proofs = proofs
    self.logger = logger
    self.met = met
    state = Mutex(
      State(
        policy: startupEvidence.policy, steps: startupEvidence.steps, keys: startupEvidence.keys,
        newest: startupEvidence.newest))
    self.pool.submit { [self] _ in findGap() }
    guard let text = try? directory.witnessed() else { return }
    // After a forced start, the file may have checkpoints of a history that is given up.
    let last = startupEvidence.newest?.checkpoint.index ?? .zero
    changeWitnessed {
      $0 = WitnessedCheckpoints(parsing: text, witnesses: witnesses.map(\.key)) {
        (try? LogCheckpoint($0))?.index ?? last.next <= last
      }
    }
  }

  /// This node's private keys, from any thread.
  var keys: NodeKeyRing { state.withLock { $0.keys } }

  /// Stores a checkpoint as witnesses have cosigned it. The latest cosignature must come first: the
  /// others alone may be outdated.
  func keep(cosigned: [(note: SignedNote, witness: NoteKey)]) {
    changeWitnessed { for (note, witness) in cosigned { $0.add(note, cosignedBy: witness) } }
  }

  /// Changes and stores the cosigned checkpoints. Those of former members go, because the present
  /// policy may not trust them.
  private func changeWitnessed(_ change: (inout WitnessedCheckpoints) -> Void) {
    let members = newest?.checkpoint.members
    _ = witnesses.change {
      change(&$0)
      $0.keep { (try? LogCheckpoint($0))?.members == members }
    }
    write { [directory, witnesses] () throws(EvidenceProblem) in
      try directory.write(witnesses.change { _ in })
    }
  }

  /// The trust policy as of the newest checkpoint, from any thread. Nil if the log does not name
  /// the keys of a majority of the voters yet.
  var policy: TrustPolicy? { state.withLock { $0.policy } }

  /// The stored signed changes of members, ascending, from any thread.
  var succession: [SuccessionStep] { state.withLock { $0.steps } }

  /// The newest checkpoint that a majority has signed, from any thread.
  var newest: (checkpoint: LogCheckpoint, note: SignedNote)? { state.withLock { $0.newest } }

  /// Stores a checkpoint that a majority has signed.
  func signed(_ signed: CosignedCheckpoint) {
    var hasOtherMembers = false
    let (isNewest, policy) = state.withLock { state -> (Bool, TrustPolicy?) in
      if let newest = state.newest, newest.checkpoint.index > signed.checkpoint.index {
        return (false, nil)
      }
      hasOtherMembers = state.newest?.checkpoint.members != signed.checkpoint.members
      state.newest = (signed.checkpoint, signed.note)
      guard let policy = signed.policy, policy != state.policy else { return (true, nil) }
      state.policy = policy
      return (true, policy)
    }
    if hasOtherMembers, !witnesses.standings.isEmpty { changeWitnessed { _ in } }
    guard isNewest || signed.endsSegment else { return }
    write { [directory] () throws(EvidenceProblem) in
      // The policy is written first, so that it is never older than the newest checkpoint.
      if let policy { try directory.write(policy) }
      try directory.write(signed, asNewest: isNewest)
    }
  }

  /// Stores a signed change of members, and deletes the private keys that it has replaced.
  func keep(_ step: SuccessionStep) {
    state.withLock { $0.insert(step) }
    write { [self] () throws(EvidenceProblem) in
      try directory.write(step)
      try dropKeys(replacedBy: step)
    }
  }

  private func dropKeys(replacedBy step: SuccessionStep) throws(EvidenceProblem) {
    let keys = state.withLock { $0.keys }
    guard let named = step.signingKey(of: node) else { return }
    state.withLock { if $0.requestedKey == named { $0.requestedKey = nil } }
    let needed = keys.droppingKeys(before: named)
    guard needed.seeds != keys.seeds else { return }
    try directory.write(needed)
    state.withLock { $0.keys = needed }
  }

  /// The last step of the succession that another node had stored; nil if it was taken already.
  func takeAdopted() -> SuccessionStep? {
    state.withLock { state in
      defer { state.adopted = nil }
      return state.adopted
    }
  }

  /// Makes and stores a new evidence key, and returns all keys. A repeated request gets the same
  /// key until a signed change of members names it. Nil if it cannot be stored.
  func addKey() async -> NodeKeyRing? {
    try? await pool.runIfActive { [self] () -> NodeKeyRing? in
      let (keys, requested) = state.withLock { ($0.keys, $0.requestedKey) }
      guard requested != keys.newest else { return keys }
      guard let more = keys.adding(seed: StartupEvidence.newSeed()) else { return nil }
      do throws(EvidenceProblem) { try directory.write(more) } catch {
        logger.warning("a new key could not be written", metadata: ["reason": "\(error)"])
        return nil
      }
      state.withLock { ($0.keys, $0.requestedKey) = (more, more.newest) }
      return more
    }
  }

  /// Stored changes as text, for another member that may lack some or have some that are missing
  /// here: the newest ones, or those up to the end of a gap. Nil if there are none.
  var successionText: String? {
    let (steps, end) = state.withLock { ($0.steps, $0.gapEnd) }
    return Self.text(end.map { end in steps.prefix { $0.members.sequence <= end } } ?? steps[...])
  }

  /// Formats the oldest change, which shows how far back the changes reach, and as many of the
  /// newest as fit one frame.
  private static func text(_ steps: some Sequence<SuccessionStep>) -> String? {
    let all = Array(steps)
    guard let oldest = all.first else { return nil }
    let newest = SuccessionFile(
      newestOf: Array(all.dropFirst()),
      byteCountMax: PeerFrame.successionByteCountMax - oldest.description.utf8.count
    ).steps.suffix(SuccessionFile.newestCountMax - 1)
    return SuccessionFile([oldest] + newest).description
  }

  /// Stores those of another member's signed changes that lead to the changes stored here. A member
  /// that joined late or lost a file gets them back this way.
  ///
  /// `answer` sends a text back. It holds either the changes that the other member lacks, or, if
  /// its changes were useful and it may have earlier ones, this node's own.
  func merge(
    _ text: [UInt8], from peer: NodeID, answer: @escaping @Sendable (String) -> Void
  ) {
    let isIdle = state.withLock { state in
      state.offers[peer] = SuccessionOffer(peer: peer, text: text, answer: answer)
      defer { state.isMerging = true }
      return !state.isMerging
    }
    if isIdle { mergeNext() }
  }

  private func mergeNext() {
    pool.submit { [self] poolState in
      let isActive = if case .active = poolState { true } else { false }
      let offer = state.withLock { state -> SuccessionOffer? in
        guard isActive, let peer = state.offers.keys.min() else {
          state.isMerging = false
          return nil
        }
        return state.offers.removeValue(forKey: peer)
      }
      guard let offer else { return }
      if let answer = merge(offer.text),
        state.withLock({ $0.answers.updateValue(answer.hashValue, forKey: offer.peer) })
          != answer.hashValue
      {
        offer.answer(answer)
      }
      mergeNext()
    }
  }

  /// Stores the useful changes of a member, and returns the text to answer; nil if there is none.
  private func merge(_ text: [UInt8]) -> String? {
    guard
      let theirs = try? SuccessionFile(
        parsing: String(decoding: text, as: UTF8.self), countMax: SuccessionFile.newestCountMax)
    else { return nil }
    let later =
      succession.last.map { MemberTrust.steps(theirs.steps, after: $0, of: cluster) } ?? []
    let new = MemberTrust.steps(theirs.steps, leadingTo: succession, of: cluster) + later
    for step in new {
      do throws(EvidenceProblem) { try directory.write(step) } catch {
        logger.warning(
          "a signed checkpoint or membership change could not be written to evidence/",
          metadata: ["reason": "\(error)"])
        return nil
      }
      state.withLock { $0.insert(step) }
    }
    if let last = later.last { state.withLock { $0.adopted = last } }
    if !new.isEmpty { findGap() }
    let kept = succession
    let events = theirs.steps.map(\.members.sequence)
    guard let first = events.min(), let last = events.max() else { return nil }
    if new.isEmpty, let own = kept.first, own.members.sequence < first {
      return Self.text(kept.prefix { $0.members.sequence <= first })
    }
    let isLacking = kept.contains {
      $0.members.sequence > first && $0.members.sequence < last
        && !events.contains($0.members.sequence)
    }
    if !new.isEmpty { return successionText }
    return isLacking ? Self.text(kept.prefix { $0.members.sequence <= last }) : nil
  }

  /// Finds the last place where steps are missing. On the pool, because it verifies signatures.
  private func findGap() {
    let steps = succession
    let pair = zip(steps, steps.dropFirst()).reversed().first { step, next in
      !(TrustPolicy(step.change, cluster: cluster).map { (try? $0.verify(next.note)) != nil }
        ?? false)
    }
    state.withLock { $0.gapEnd = pair?.1.members.sequence }
  }

  /// Whether each stored change leads to the next one.
  var isSuccessionWhole: Bool {
    let steps = succession
    return zip(steps, steps.dropFirst()).allSatisfy { step, next in
      TrustPolicy(step.change, cluster: cluster).map { (try? $0.verify(next.note)) != nil } ?? false
    }
  }

  /// Checks the stored checkpoints of segment ends, some at a time.
  func checkKept(_ keys: NodeKeys) {
    pool.submit { [self] state in
      guard case .active = state else { return }
      do throws(EvidenceProblem) { check(try directory.checkpointNames()[...], keys) } catch {
        logger.warning("the directory evidence/ cannot be listed", metadata: ["reason": "\(error)"])
      }
    }
  }

  private func check(_ names: ArraySlice<String>, _ keys: NodeKeys) {
    for name in names.prefix(Self.checkedTogether) {
      do throws(EvidenceProblem) {
        try directory.check(name, keys) { path in
          logger.error(
            "a signed checkpoint was changed on disk; it was renamed; the other nodes have copies",
            metadata: ["file": "\(path)"])
        }
      } catch {
        logger.warning(
          "a file in evidence/ cannot be read", metadata: ["file": "\(name)", "reason": "\(error)"])
      }
    }
    let rest = names.dropFirst(Self.checkedTogether)
    guard !rest.isEmpty else { return }
    pool.submit { [self] state in
      guard case .active = state else { return }
      check(rest, keys)
    }
  }

  /// Writes evidence on the pool. An error is logged and does not stop payments.
  private func write(_ body: @escaping @Sendable () throws(EvidenceProblem) -> Void) {
    pool.submit { [logger] state in
      guard case .active = state else { return }
      do throws(EvidenceProblem) { try body() } catch {
        logger.warning(
          "a signed checkpoint or membership change could not be written to evidence/",
          metadata: ["reason": "\(error)"])
      }
    }
  }

  /// The proof that an event is in the log, under the checkpoint with the most witnesses, or else
  /// the newest. Waits for one that covers the event.
  func receipt(_ sequence: EventSequence) async throws(EvidenceRefusal) -> ProofFile {
    for step in 0...Self.waitMilliseconds / Self.waitStepMilliseconds {
      if step > 0 {
        do { try await Task.sleep(for: .milliseconds(Self.waitStepMilliseconds)) } catch {
          throw .stopping
        }
      }
      guard let newest, newest.checkpoint.lastSequence >= sequence else { continue }
      let (witnessed, isComplete) = witnesses.best(covering: sequence.rawValue)
      guard isComplete || step * Self.waitStepMilliseconds >= Self.witnessWaitMilliseconds else {
        continue
      }
      let note = witnessed ?? newest.note
      let size = ((try? LogCheckpoint(note)) ?? newest.checkpoint).lastSequence.rawValue
      let proof = try await proving { prover throws(LogError) in
        try prover.inclusion(of: sequence, size: size)
      }
      return ProofFile(
        extra: proof.record, index: sequence.rawValue - 1, path: proof.path,
        checkpoint: note)
    }
    throw .unsigned
  }

  /// The proof that a log with `oldSize` events is a prefix of the log with `size` events.
  ///
  /// Precondition: `oldSize` <= `size`, and `size` events are signed.
  func consistency(
    from oldSize: UInt64, to size: UInt64
  ) async throws(EvidenceRefusal) -> [Digest256] {
    try await proving { prover throws(LogError) in
      try prover.consistency(from: oldSize, to: size)
    }
  }

  private func proving<Proof: Sendable>(
    _ body: @escaping @Sendable (EventProver<PosixFileSystem>) throws(LogError) -> Proof
  ) async throws(EvidenceRefusal) -> Proof {
    do {
      return try await proofs.runBelowPayments { [prover] in try body(prover) }
    } catch let error as LogError {
      met(error)
      throw .unreadable(error)
    } catch { throw .stopping }
  }
}

extension SuccessionStep {
  /// The key whose signatures count for a node from this step on; nil if the node is no member.
  func signingKey(of node: NodeID) -> [UInt8]? {
    change.members.first { $0.id == node }?.signingKey
  }
}
