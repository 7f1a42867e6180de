import Evidence
package import LedgerRecords
package import Bytes
import Raft
import SegmentLog

/// A node's decision about a peer that has proved its key.
package enum PeerAdmission: Hashable, Sendable {
  /// The node communicates with the peer.
  case admitted
  /// The peer's number is not a member's in this node's log. The peer may prove that it has become
  /// one.
  case unknown
  /// The node does not communicate with the peer.
  case refused(PeerRefusal)
}

/// Which key and data directory belong to each node number.
extension Replica {
  /// Whether to communicate with a peer that has proved its identity, under its node number.
  ///
  /// The member's key comes from the last change of members in the log. If the log has no key for
  /// it, the configured key counts, and without one the first key that the peer proved. A node that
  /// lost its data directory has lost its votes and must come back under a new number. The answer
  /// may change with each ``ReplicaEffect/membersChanged(_:)``.
  package func admission(of peer: NodeID, _ identity: PeerIdentity) -> PeerAdmission {
    if isIdentityOfAnother(identity, than: peer) { return .refused(.identityOfAnother) }
    let known = changes.reachable.first { $0.id == peer }
    // If the log has no directory ID for the peer, the first one that it proved counts.
    let directoryID = [known?.directoryID, identities[peer]?.directoryID].compactMap { $0 }.first {
      $0 != 0
    }
    if let directoryID, identity.directoryID != 0, directoryID != identity.directoryID {
      return .refused(.otherDirectory)
    }
    if let key = key(of: peer, known), !identity.publicKey.isEmpty, key != identity.publicKey,
      !acceptsNewKey(of: peer, identity)
    {
      return .refused(.otherKey)
    }
    guard identity.featureLevel >= max(appliedLevel, FeatureLevel.base) else {
      return .refused(.versionTooOld)
    }
    // A connected peer has announced later histories than the one in its greeting.
    let history: PeerHistory? =
      levels.connected[peer] == nil ? identity.history : histories.peers[peer]
    if let history, diverges(from: history, of: peer) { return .refused(.otherHistory) }
    if known != nil { return .admitted }
    // Only simulated nodes have no keys.
    let isIntroduced =
      identity.publicKey.isEmpty || introduced[peer].map { $0 == identity.publicKey } ?? false
    return takesUnlisted && isIntroduced ? .admitted : .unknown
  }

  /// Learns member keys from a configured member. A node that is to be added to a cluster knows
  /// only the members in its configuration; it learns the other members from these.
  package mutating func learnMembers(_ change: MembershipChange, from peer: NodeID) {
    guard takesUnlisted, configuration.members.contains(where: { $0.id == peer }) else { return }
    for member in change.members where !member.publicKey.isEmpty {
      introduced[member.id] = member.publicKey
    }
  }

  /// Whether this node is to be added to a cluster and its log does not contain it yet. Until then
  /// it knows only some of the possible leaders.
  package var takesUnlisted: Bool {
    configuration.raft.initial.voters.isEmpty
      && !changes.reachable.contains { $0.id == id && changes.last != nil }
  }

  /// The key of a node number: from the log, the configuration, or the first one that the peer
  /// proved.
  private func key(of peer: NodeID, _ known: ClusterMember?) -> [UInt8]? {
    let configured = configuration.members.first { $0.id == peer }?.publicKey
    var logged = known.flatMap { isKeyLost($0) ? nil : $0.publicKey }
    // A node that is to be added reads the log from its start, where keys may precede a restore.
    if takesUnlisted, known != nil { logged = configured == nil ? introduced[peer] ?? logged : nil }
    let keys = [logged, configured, configuration.earlierKeys[peer], identities[peer]?.publicKey]
    return keys.compactMap { $0 }.first { !$0.isEmpty }
  }

  /// Whether the cluster is being restored from a backup: the log has another key for this node
  /// than it now uses, so the other members' keys in the log may be lost too. Until a leader writes
  /// the new keys into the log, the configured keys count, or the first ones that the peers prove.
  var isRebuilding: Bool {
    guard configuration.isRestored, !configuration.publicKey.isEmpty,
      let own = changes.current.first(where: { $0.id == id })
    else { return false }
    return !own.publicKey.isEmpty && own.publicKey != configuration.publicKey
  }

  /// Whether the key that the log names for a member no longer counts.
  func isKeyLost(_ member: ClusterMember) -> Bool {
    isRebuilding || lostKeys[member.id] == member.publicKey
  }

  /// Whether this node takes part in the restore of a whole cluster.
  private var isRecovering: Bool {
    configuration.isRestored && (configuration.isLogVouchedFor || owesMark)
  }

  /// Whether a member may prove another key than the log names, because both nodes are being
  /// restored and only this one has its key. A configured key is never replaced.
  private func acceptsNewKey(of peer: NodeID, _ identity: PeerIdentity) -> Bool {
    let configured: [UInt8] = configuration.members.first { $0.id == peer }?.publicKey ?? []
    return isRecovering && identities[peer] == nil && configuration.earlierKeys[peer] == nil
      && (configured.isEmpty || configured == identity.publicKey)
      && (!hasCaughtUp || identity.history?.owedMarkCount ?? 0 > 0)
  }

  /// Whether a leader may replace a member's key, which a restore may have lost. Once the restore
  /// is over, it may not replace a key that this node has seen in use.
  func mayHaveLostKey(_ member: ClusterMember) -> Bool {
    (configuration.isRestored || loggedMarks.count > 0)
      && (isRecovering || !hasCaughtUp || identities[member.id]?.publicKey != member.publicKey)
  }

  private func isIdentityOfAnother(_ identity: PeerIdentity, than peer: NodeID) -> Bool {
    func isSame(_ number: NodeID, _ directoryID: UInt64, _ key: [UInt8]) -> Bool {
      number != peer
        && ((directoryID != 0 && directoryID == identity.directoryID)
          || (!key.isEmpty && key == identity.publicKey))
    }
    return changes.reachable.contains { isSame($0.id, $0.directoryID, $0.publicKey) }
      || state.cluster.former.contains { isSame($0.id, $0.directoryID, $0.publicKey) }
      || identities.contains { isSame($0.key, $0.value.directoryID, $0.value.publicKey) }
  }

  /// Records the identity of an admitted peer that connected.
  mutating func learn(
    _ identity: PeerIdentity, of peer: NodeID, into effects: inout [ReplicaEffect]
  ) {
    let known = changes.reachable.first { $0.id == peer }
    if let known, !identity.publicKey.isEmpty, !known.publicKey.isEmpty,
      known.publicKey != identity.publicKey, acceptsNewKey(of: peer, identity)
    {
      lostKeys[peer] = known.publicKey
    }
    if !identity.publicKey.isEmpty, key(of: peer, known) == nil {
      effects.append(.note(.keyTaken(of: peer, identity.publicKey)))
    }
    var learned = identities[peer] ?? PeerIdentity()
    if identity.directoryID != 0 { learned.directoryID = identity.directoryID }
    if !identity.publicKey.isEmpty { learned.publicKey = identity.publicKey }
    (learned.name, learned.clientAddress) = (identity.name, identity.clientAddress)
    levels.connect(peer, level: identity.featureLevel)
    hasNewNames = true
    identities[peer] = learned
  }

  /// The key of a node number; nil if none is known yet.
  package func publicKey(of peer: NodeID) -> [UInt8]? {
    key(of: peer, changes.reachable.first { $0.id == peer })
  }

  /// The sequence of the last change of members applied here; zero if there is none.
  package var membersSequence: EventSequence { state.members?.sequence ?? .zero }

  /// All known keys of members, from the log or proved by the peers.
  package var publicKeys: [NodeID: [UInt8]] {
    var keys = identities.mapValues(\.publicKey).filter { !$0.value.isEmpty }
    for member in changes.reachable where !member.publicKey.isEmpty && !isKeyLost(member) {
      keys[member.id] = member.publicKey
    }
    return keys
  }
}

extension Replica {
  /// Handles the discovery that this node's data directory is an old copy. The node may have
  /// acknowledged entries on the newer state, up to those of the next leader that it receives
  /// messages from. It abstains from votes like a node whose disk lost them.
  mutating func becomeOldCopy(newerStart: UInt64, into effects: inout [ReplicaEffect]) {
    if newerStart > 0, newerStart < .max {
      effects.append(.store(.startNumber(newerStart + 1)))
    }
    if !isOldCopy { effects.append(.note(.oldCopy)) }
    isOldCopy = true
    raft.step(.restrictVote, into: &raftEffects)
  }
}

// MARK: - Succession

extension Replica {
  /// Records the last signed change of members that is kept on this node; nil if there is none.
  package mutating func setSuccession(_ change: MembershipChange?) { succession = change }

  /// Whether the voters may be changed: signed changes up to the current voters are kept here.
  var isSuccessionKept: Bool {
    configuration.publicKey.isEmpty || succession?.voters == raft.membership.voters
  }

  /// Whether a member may get another evidence key: the signed changes kept here name the members'
  /// present evidence keys. Otherwise too few of these could remain to sign the next change.
  var areKeysSucceeded: Bool {
    let present = changes.current.map(\.signingKey)
    return configuration.publicKey.isEmpty || succession?.members.map(\.signingKey) == present
  }

  /// Whether the end of a change of voters must wait for signatures of the old voters. Some of them
  /// leave the cluster when the change ends and could not sign afterwards.
  var holdsChange: Bool {
    mutating get {
      guard raft.membership.isJoint, !isSuccessionKept else {
        changeHeldSince = nil
        return false
      }
      let since = changeHeldSince ?? tick
      changeHeldSince = since
      return tick - since < configuration.successionTicksMax
    }
  }
}
