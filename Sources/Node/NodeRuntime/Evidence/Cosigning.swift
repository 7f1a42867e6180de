import LedgerRecords
package import Bytes
package import Evidence
import Raft
import Replica
import SegmentLog
import Trust

/// A checkpoint that a majority has signed.
package struct CosignedCheckpoint: Hashable, Sendable {
  /// The signed checkpoint.
  package let checkpoint: LogCheckpoint
  /// The note with all signatures collected so far.
  package let note: SignedNote
  /// The nodes that have signed, ascending.
  package let signers: [NodeID]
  /// Whether the checkpoint is at the end of a segment.
  package let endsSegment: Bool
  /// The policy that trusts a majority of the voters as of the checkpoint; `nil` if the log does
  /// not contain enough of their keys.
  package let policy: TrustPolicy?
}

/// A problem that the operator should investigate.
package enum CosigningNote: Hashable, Sendable {
  /// A node sent something that is not a checkpoint of this cluster's log with that node's
  /// signatures.
  case refused(NodeID)
  /// A node has signed a log that differs from this node's. The note proves it.
  case contradicted(NodeID, LogCheckpoint, SignedNote)
  /// Too few of these voters remain to sign later changes of members. They are the voters of the
  /// last signed step of the succession.
  case successionBroken([NodeID])
  /// The log names an evidence key for this node that this node does not have.
  case evidenceKeyMissing
}

/// An effect of handling a checkpoint.
enum CosigningEffect: Sendable {
  /// Send the message to all other voters.
  case send(SignedCheckpoint)
  /// A majority has signed the checkpoint.
  case signed(CosignedCheckpoint)
  /// A majority of the previous voters has signed the last changes of members. The step must be
  /// stored permanently.
  case succeeded(SuccessionStep)
  /// A majority has signed a log that differs from this node's.
  case outvoted(LogCheckpoint)
  case note(CosigningNote)
}

/// One node's part in signing checkpoints. It signs each checkpoint that its log reaches, sends its
/// signature to the other nodes, and collects their signatures under the same text.
///
/// A node only signs what is committed and durable on it, so it never signs two histories. The
/// caller provides the public key that identifies each peer: from the members in the log, or
/// because the peer has proved it.
///
/// Each node signs with the key that identifies it. If the log names an evidence key for the node,
/// it also signs with that one, and only then the node counts as a signer. While a new evidence key
/// replaces an older one, the node signs with both.
struct Cosigning: Sendable {
  /// Maximum number of checkpoints that wait for signatures. The oldest is dropped first.
  static let openCountMax = 64
  /// Maximum number of notes per peer that wait until this node's log reaches their batch.
  static let heardCountMax = 8
  /// Maximum number of known public keys for each node. Operators replace them rarely.
  private static let knownKeyCountMax = 4

  /// A checkpoint that this node's log has reached, with the members at that point.
  struct Reached {
    let checkpoint: LogCheckpoint
    let endsSegment: Bool
    /// The last change of members up to the checkpoint; `nil` if the log has none.
    let change: MembershipChange?
    /// Voters and learners, for a log without a change of members.
    let membership: Membership
    /// The present time, seconds since 1970.
    let unixSeconds: UInt64
  }

  private struct Open {
    var reached: Reached
    var note: SignedNote
    var signers: [NodeID]
    /// Differing checkpoints for this batch, with the nodes that signed them.
    var others: [LogCheckpoint: [NodeID]] = [:]
    var endsSegment: Bool

    var checkpoint: LogCheckpoint { reached.checkpoint }
    var membership: Membership { reached.change?.membership ?? reached.membership }
  }

  private struct Heard {
    let peer: NodeID
    let keys: NodeKeys
    let checkpoint: LogCheckpoint
    let note: SignedNote
  }

  private let node: NodeID
  private let cluster: ClusterID
  private var keys: NodeKeyRing
  /// Public keys of nodes, the newest last. Their names and ids take long to make.
  private var knownKeys: [NodeID: [NodeKeys]] = [:]
  /// The policy of the last checkpoint reported, with what it was made from.
  private var policy: (change: MembershipChange, event: EventSequence?, made: TrustPolicy?)?
  /// Peers that were reported as faulty. A peer is reported once, until it sends a valid checkpoint
  /// again.
  private var suspects: Set<NodeID> = []
  /// Ascending by batch.
  private var open: [Open] = []
  private var heard: [Heard] = []
  /// The last stored step of the succession of members.
  private(set) var kept: SuccessionStep?

  /// When the present members were first seen to be too different from those of the last stored
  /// step to be led to by signatures, seconds since 1970; nil if they are not.
  private var brokenSince: UInt64?
  /// Seconds that other nodes have to send the missing steps.
  private static let patienceSeconds: UInt64 = 10

  /// The newest checkpoint signed by a majority, as stored on disk at the start.
  private let newest: SignedNote?

  /// Creates a node's state without signatures. `kept` is the last stored step of the succession,
  /// `newest` the newest checkpoint on disk.
  init(
    node: NodeID, cluster: ClusterID, keys: NodeKeyRing, kept: SuccessionStep?,
    newest: SignedNote? = nil
  ) {
    self.newest = newest
    self.node = node
    self.cluster = cluster
    self.keys = keys
    self.kept = kept
  }

  /// Replaces this node's private keys, after an operator has requested a new one.
  mutating func setKeys(_ keys: NodeKeyRing) { self.keys = keys }

  /// Handles a checkpoint that this node's log has reached.
  mutating func reached(_ reached: Reached, into effects: inout [CosigningEffect]) {
    let checkpoint = reached.checkpoint
    if let last = open.indices.last, open[last].checkpoint == checkpoint {
      open[last].endsSegment = open[last].endsSegment || reached.endsSegment
      report(open[last], into: &effects)
      return
    }
    let named = evidenceKeys(of: node, reached.change)
    guard
      let note = try? keys.sign(
        checkpoint, with: named.map(\.publicKey), unixSeconds: reached.unixSeconds)
    else { return }
    var entry = Open(reached: reached, note: note, signers: [], endsSegment: reached.endsSegment)
    if hasSigned(node, note, reached.change) {
      entry.signers = [node]
    } else {
      suspect(node, .evidenceKeyMissing, &effects)
    }
    effects.append(.send(SignedCheckpoint(note: note.description)))
    for other in heard where other.checkpoint.index == checkpoint.index {
      merge(other, into: &entry, &effects)
    }
    heard.removeAll { $0.checkpoint.index <= checkpoint.index }
    open.append(entry)
    if open.count > Self.openCountMax { open.removeFirst() }
    report(entry, into: &effects)
  }

  /// Handles a checkpoint that a peer has signed. `publicKey` is the key that the peer has proved
  /// to own.
  mutating func record(
    _ message: SignedCheckpoint, from peer: NodeID, publicKey: [UInt8],
    into effects: inout [CosigningEffect]
  ) {
    guard let keys = publicKeys(publicKey, of: peer),
      let note = try? SignedNote(parsing: message.note),
      let checkpoint = known(note.text) ?? (try? LogCheckpoint(note)),
      checkpoint.cluster == cluster, keys.haveSigned(note)
    else { return suspect(peer, .refused(peer), &effects) }
    let other = Heard(peer: peer, keys: keys, checkpoint: checkpoint, note: note)
    if let position = open.firstIndex(where: { $0.checkpoint.index == checkpoint.index }) {
      var entry = open[position]
      merge(other, into: &entry, &effects)
      let isNew = entry.signers.count > open[position].signers.count
      open[position] = entry
      if isNew { report(entry, into: &effects) }
    } else if checkpoint.index > open.last?.checkpoint.index ?? .zero {
      heard.append(other)
      let count = heard.count { $0.peer == peer }
      if count > Self.heardCountMax, let first = heard.firstIndex(where: { $0.peer == peer }) {
        heard.remove(at: first)
      }
    }
  }

  /// The checkpoint with this text, if it waits for signatures. Compared byte for byte, because
  /// signatures are: equal strings can have different bytes (Unicode Standard Annex #15).
  private func known(_ text: String) -> LogCheckpoint? {
    open.last { $0.note.text.utf8.elementsEqual(text.utf8) }?.checkpoint
  }

  private mutating func suspect(
    _ peer: NodeID, _ note: CosigningNote, _ effects: inout [CosigningEffect]
  ) {
    if suspects.insert(peer).inserted { effects.append(.note(note)) }
  }

  /// Adds a node's signatures if they are under the same text.
  private mutating func merge(
    _ other: Heard, into entry: inout Open, _ effects: inout [CosigningEffect]
  ) {
    guard other.checkpoint == entry.checkpoint else {
      if entry.others[other.checkpoint]?.contains(other.peer) != true {
        entry.others[other.checkpoint, default: []].append(other.peer)
      }
      if entry.membership.hasMajority(among: entry.others[other.checkpoint] ?? []) {
        effects.append(.outvoted(other.checkpoint))
      }
      let note = CosigningNote.contradicted(other.peer, other.checkpoint, other.note)
      return suspect(other.peer, note, &effects)
    }
    suspects.remove(other.peer)
    guard !entry.signers.contains(other.peer) else { return }
    var verified = [other.keys]
    for keys in evidenceKeys(of: other.peer, entry.reached.change)
    where !verified.contains(keys) && keys.haveSigned(other.note) { verified.append(keys) }
    for keys in verified {
      for signature in keys.signatures(under: other.note) { entry.note.add(signature) }
    }
    guard hasSigned(other.peer, other.note, entry.reached.change, verified: verified) else {
      return
    }
    entry.signers = (entry.signers + [other.peer]).sorted()
  }

  /// The evidence keys of a node that count now, or that the next step of the succession needs:
  /// those in the last change of members before a checkpoint, and in the last stored step.
  private mutating func evidenceKeys(of node: NodeID, _ change: MembershipChange?) -> [NodeKeys] {
    let changes = [change, kept?.change].compactMap { $0 }
    let named = changes.compactMap { $0.members.first { $0.id == node }?.evidenceKey }
    return named.compactMap { publicKeys($0, of: node) }
  }

  /// A node's keys for an Ed25519 public key; `nil` if ``NodeKeys`` refuses it.
  private mutating func publicKeys(_ publicKey: [UInt8], of node: NodeID) -> NodeKeys? {
    let known = knownKeys[node] ?? []
    if let keys = known.first(where: { $0.publicKey == publicKey }) { return keys }
    guard let keys = NodeKeys(publicKey: publicKey, node: node, cluster: cluster) else {
      return nil
    }
    knownKeys[node] = known.suffix(Self.knownKeyCountMax - 1) + [keys]
    return keys
  }

  /// Whether a note, which a node has signed with its identifying key, also has the signature of
  /// the node's evidence key, if the last change of members names one. `verified`: keys whose
  /// signatures were verified already.
  private mutating func hasSigned(
    _ node: NodeID, _ note: SignedNote, _ change: MembershipChange?, verified: [NodeKeys] = []
  ) -> Bool {
    guard let member = change?.members.first(where: { $0.id == node }), !member.evidenceKey.isEmpty
    else { return true }
    return publicKeys(member.evidenceKey, of: node).map {
      verified.contains($0) || $0.haveSigned(note)
    } ?? false
  }

  /// Reports a checkpoint once a majority has signed it, and again for each additional signer.
  private mutating func report(_ entry: Open, into effects: inout [CosigningEffect]) {
    guard entry.membership.hasMajority(among: entry.signers) else { return }
    effects.append(
      .signed(
        CosignedCheckpoint(
          checkpoint: entry.checkpoint, note: entry.note, signers: entry.signers,
          endsSegment: entry.endsSegment, policy: policy(for: entry))))
    succeed(entry, at: entry.reached.unixSeconds, into: &effects)
  }

  private mutating func policy(for entry: Open) -> TrustPolicy? {
    guard let change = entry.reached.change else { return nil }
    let event = entry.checkpoint.members?.sequence
    if let policy, policy.event == event, policy.change == change { return policy.made }
    let made = TrustPolicy(change, cluster: cluster, at: event)
    policy = (change, event, made)
    return made
  }
}

// MARK: - Old copies

extension Cosigning {
  /// The newest checkpoint known here that the peer has signed with this key, reduced to the peer's
  /// own signatures.
  func lastSigned(by peer: NodeID, publicKey: [UInt8]) -> SignedCheckpoint? {
    guard let keys = NodeKeys(publicKey: publicKey, node: peer, cluster: cluster),
      let note = open.last(where: { keys.haveSigned($0.note) })?.note ?? newest,
      keys.haveSigned(note)
    else { return nil }
    let own = SignedNote(text: note.text, signatures: keys.signatures(under: note))
    return SignedCheckpoint(note: own.description)
  }

  /// A checkpoint that this node has signed; `nil` if it has not signed it.
  func ownCheckpoint(_ message: SignedCheckpoint) -> LogCheckpoint? {
    guard let note = try? SignedNote(parsing: message.note),
      let checkpoint = try? LogCheckpoint(note), checkpoint.cluster == cluster,
      keys.identity.keys.haveSigned(note)
    else { return nil }
    return checkpoint
  }
}

// MARK: - Succession

extension Cosigning {
  /// Stores the checkpoint as a step of the succession if it names a later change of members than
  /// the last step, and a majority of that step's voters has signed it.
  private mutating func succeed(
    _ entry: Open, at unixSeconds: UInt64, into effects: inout [CosigningEffect]
  ) {
    guard let change = entry.reached.change, let members = entry.checkpoint.members,
      members.sequence > kept?.members.sequence ?? .zero,
      TrustPolicy(change, cluster: cluster) != nil
    else { return }
    if let before = kept, !isSigned(entry.note, by: before.change),
      isBroken(before.change, now: change)
    {
      let since = brokenSince ?? unixSeconds
      brokenSince = since
      guard unixSeconds >= since + Self.patienceSeconds else { return }
      (kept, brokenSince) = (nil, nil)
      effects.append(.note(.successionBroken(before.change.voters)))
    }
    guard isSigned(entry.note, by: kept?.change ?? change),
      let step = try? SuccessionStep(change: change, note: entry.note)
    else { return }
    kept = step
    effects.append(.succeeded(step))
  }

  /// Ends the wait for missing steps when it has lasted long enough. Without new events no
  /// checkpoint follows that would end it.
  mutating func wait(until unixSeconds: UInt64, into effects: inout [CosigningEffect]) {
    guard brokenSince != nil,
      let entry = open.last(where: { $0.membership.hasMajority(among: $0.signers) })
    else { return }
    succeed(entry, at: unixSeconds, into: &effects)
  }

  /// Continues after a step that another node had stored. The caller has verified that signatures
  /// lead to it from the last step here.
  mutating func adopt(_ step: SuccessionStep) {
    guard let kept, step.members.sequence > kept.members.sequence else { return }
    (self.kept, brokenSince) = (step, nil)
  }

  private func isSigned(_ note: SignedNote, by change: MembershipChange) -> Bool {
    TrustPolicy(change, cluster: cluster).map { (try? $0.verify(note)) != nil } ?? false
  }

  /// Whether too few of the previous voters are still members with the same evidence key, so that
  /// they may never sign later changes.
  private func isBroken(_ before: MembershipChange, now: MembershipChange) -> Bool {
    let staying = before.members.filter { member in
      before.voters.contains(member.id)
        && now.members.contains { $0.id == member.id && $0.signingKey == member.signingKey }
    }
    return 2 * staying.count <= before.voters.count
  }
}

extension Membership {
  /// Whether these nodes are a majority of the voters and, during a change of members, of the
  /// previous voters too.
  fileprivate func hasMajority(among nodes: [NodeID]) -> Bool {
    [voters, outgoing].allSatisfy { list in
      list.isEmpty || list.count { nodes.contains($0) } > list.count / 2
    } && !voters.isEmpty
  }
}
