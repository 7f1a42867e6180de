package import Bytes
package import Evidence
package import LedgerRecords
import SegmentLog

/// The signatures that count for a cluster's log over time: a trust policy, and the later voters to
/// which signed changes of members lead from it.
///
/// The policy's quorum must have signed the first step. A majority of the voters that a step names
/// must have signed the next step, and the checkpoints that name that step's event. A checkpoint is
/// refused if it names an older members event than a verified step that precedes it: its signers
/// may have left the cluster. Steps replace only the cluster's nodes: what the policy requires of
/// other witnesses applies to every step and checkpoint.
package struct MemberTrust: Sendable {
  /// The initial trust policy.
  package let policy: TrustPolicy
  private var reached: [MembersReference: TrustPolicy] = [:]
  /// The verified steps, ascending by event.
  package private(set) var steps: [SuccessionStep] = []

  /// Begins with `policy` and verifies as many of `steps` as signatures lead to.
  package init(_ policy: TrustPolicy, steps: [SuccessionStep] = []) {
    self.policy = policy
    let first = EventSequence(policy.membersEvent ?? 0)
    var waiting = steps.filter { $0.members.sequence > first }.sorted {
      ($0.members.sequence, $0.checkpoint.index) < ($1.members.sequence, $1.checkpoint.index)
    }
    var hasGrown = true
    while hasGrown {
      hasGrown = false
      var rest: [SuccessionStep] = []
      for step in waiting where reached[step.members] == nil {
        guard isSigned(step), let voters = TrustPolicy(votersOf: step) else {
          rest.append(step)
          continue
        }
        let nodes = LogCheckpoint.origin(of: step.checkpoint.cluster) + "/node"
        reached[step.members] = voters.keepingQuorum(of: policy) { $0.name.hasPrefix(nodes) }
        self.steps.append(step)
        hasGrown = true
      }
      waiting = rest
    }
    self.steps.sort { $0.members.sequence < $1.members.sequence }
  }

  /// The members named by the last verified step; nil if there is none.
  package var members: MembershipChange? { steps.last?.change }

  /// All witnesses of the policy and of the verified steps, without duplicates. If a name is
  /// already in use, the later witness has the name of its key.
  package var witnesses: [(name: String, key: NoteKey)] {
    var all = policy.witnesses
    for step in steps {
      for witness in reached[step.members]?.witnesses ?? []
      where !all.contains(where: { $0.key == witness.key }) {
        let isFree = !all.contains { $0.name == witness.name }
        all.append((isFree ? witness.name : witness.key.name, witness.key))
      }
    }
    return all
  }

  /// The witnesses whose signatures count under `checkpoint`, with their names from ``witnesses``:
  /// the voters that the checkpoint names. Empty if these voters were replaced before it.
  package func witnesses(over checkpoint: LogCheckpoint) -> [(name: String, key: NoteKey)] {
    guard !isSuperseded(checkpoint) else { return [] }
    let keys = authority(over: checkpoint).witnesses.map(\.key)
    return witnesses.filter { keys.contains($0.key) }
  }

  private func isSigned(_ step: SuccessionStep) -> Bool {
    !isSuperseded(step.checkpoint)
      && (try? authority(over: step.checkpoint).verify(step.note)) != nil
  }

  /// The policy that applies to a checkpoint: the majority of the voters that it names, if a
  /// verified step names them; otherwise of the last verified voters before them; otherwise the
  /// initial policy.
  private func authority(over checkpoint: LogCheckpoint) -> TrustPolicy {
    guard let members = checkpoint.members else { return policy }
    if let voters = reached[members] { return voters }
    let before = steps.filter {
      $0.checkpoint.cluster == checkpoint.cluster && $0.members.sequence < members.sequence
    }.max { $0.members.sequence < $1.members.sequence }
    return before.flatMap { reached[$0.members] } ?? policy
  }

  /// Whether a verified step that precedes the checkpoint has a later members event than the
  /// checkpoint names, or a different event with the same sequence.
  private func isSuperseded(_ checkpoint: LogCheckpoint) -> Bool {
    steps.contains { step in
      guard step.checkpoint.cluster == checkpoint.cluster,
        step.checkpoint.index <= checkpoint.index
      else { return false }
      guard let members = checkpoint.members else { return true }
      return step.members.sequence > members.sequence
        || (step.members.sequence == members.sequence && step.members.hash != members.hash)
    }
  }

  /// Verifies a checkpoint.
  ///
  /// Errors, in addition to those of ``Evidence/TrustPolicy/verify(_:)``: `superseded` if the
  /// checkpoint names members that a verified step replaced before it; `outOfDate` if no step leads
  /// to the members that it names, and unknown keys have signed it.
  package func verify(_ note: SignedNote) throws(EvidenceError) -> TrustedCheckpoint {
    let log = try? LogCheckpoint(note)
    if let log, isSuperseded(log) { throw .superseded }
    guard let log, let members = log.members else { return try policy.verify(note) }
    do throws(EvidenceError) { return try authority(over: log).verify(note) } catch {
      throw reached[members] == nil ? policy.cause(of: error, in: note, known: witnesses) : error
    }
  }
}

extension MemberTrust {
  /// The steps of another node that follow `last`, ascending: a majority of the voters that the
  /// step before names has signed each of them.
  package static func steps(
    _ theirs: [SuccessionStep], after last: SuccessionStep, of cluster: ClusterID
  ) -> [SuccessionStep] {
    let later = theirs.filter { $0.checkpoint.cluster == cluster }
    return TrustPolicy(last.change, cluster: cluster, at: last.members.sequence)
      .map { MemberTrust($0, steps: later).steps } ?? []
  }

  /// The steps of another node that lead to the steps that this node keeps, newest first. An
  /// earlier step is accepted if a majority of the voters that it names has signed both it and the
  /// next step.
  ///
  /// The oldest kept step may have too few signatures of the previous voters, if this node joined
  /// later and stored it then. In that case the other node's checkpoint of the same event replaces
  /// it, provided that earlier steps lead to that checkpoint.
  package static func steps(
    _ theirs: [SuccessionStep], leadingTo kept: [SuccessionStep], of cluster: ClusterID
  ) -> [SuccessionStep] {
    let found = earlier(theirs, than: kept, of: cluster)
    guard found.isEmpty,
      let oldest = kept.min(by: { $0.members.sequence < $1.members.sequence }),
      let other = theirs.first(where: { $0.members == oldest.members && $0 != oldest }),
      let voters = TrustPolicy(votersOf: other), (try? voters.verify(other.note)) != nil
    else { return found }
    let others = earlier(theirs, than: kept.filter { $0 != oldest } + [other], of: cluster)
    return others.isEmpty ? [] : [other] + others
  }

  private static func earlier(
    _ theirs: [SuccessionStep], than kept: [SuccessionStep], of cluster: ClusterID
  ) -> [SuccessionStep] {
    var all = kept
    var new: [SuccessionStep] = []
    for step in theirs.sorted(by: { $0.members.sequence > $1.members.sequence }) {
      let later = all.filter { $0.members.sequence > step.members.sequence }
      guard step.checkpoint.cluster == cluster,
        !all.contains(where: { $0.members.sequence == step.members.sequence }),
        let next = later.min(by: { $0.members.sequence < $1.members.sequence }),
        step.checkpoint.index < next.checkpoint.index,
        let voters = TrustPolicy(votersOf: step),
        (try? voters.verify(step.note)) != nil, (try? voters.verify(next.note)) != nil
      else { continue }
      all.append(step)
      new.append(step)
    }
    return new
  }
}

extension TrustPolicy {
  /// The policy that requires a majority of the voters named by a change of members; nil if the
  /// change has keys for fewer voters than a majority.
  package init?(
    _ change: MembershipChange, cluster: ClusterID, at sequence: EventSequence? = nil
  ) {
    var logs: [NoteKey] = []
    var witnesses: [(name: String, key: NoteKey)] = []
    for voter in change.voters {
      guard let member = change.members.first(where: { $0.id == voter }),
        let log = NoteKey(
          name: LogCheckpoint.origin(of: cluster), kind: .note, publicKey: member.signingKey),
        let witness = NoteKey(
          name: LogCheckpoint.witnessName(of: voter.rawValue, in: cluster), kind: .cosignature,
          publicKey: member.signingKey),
        !logs.contains(log)
      else { continue }
      logs.append(log)
      witnesses.append(("node\(voter.rawValue)", witness))
    }
    let threshold = change.voters.count / 2 + 1
    guard witnesses.count >= threshold else { return nil }
    self.init(
      logs: logs, witnesses: witnesses, threshold: threshold, membersEvent: sequence?.rawValue)
  }

  /// The public keys of those witnesses that are nodes of `cluster`, by node number.
  package func publicKeys(in cluster: ClusterID) -> [NodeID: [UInt8]] {
    let prefix = LogCheckpoint.witnessName(of: 0, in: cluster).dropLast()
    var keys: [NodeID: [UInt8]] = [:]
    for (_, key) in witnesses where key.name.hasPrefix(prefix) {
      if let number = UInt16(key.name.dropFirst(prefix.count)) {
        keys[NodeID(number)] = key.publicKey
      }
    }
    return keys
  }

  fileprivate init?(votersOf step: SuccessionStep) {
    self.init(step.change, cluster: step.checkpoint.cluster)
  }
}
