package import Bytes

/// A configuration prepared for counting: members by position, majorities as bit sets.
///
/// The core uses only ``outcome(granted:refused:)``, ``hasMajority(_:)`` and
/// ``agreedIndex(matches:)``. While the voters change, each needs a majority of both configurations
/// (Raft §6). Learners are never counted.
package struct VoterSet: Hashable, Sendable {
  /// The state of a vote.
  package enum Outcome: Hashable, Sendable {
    /// A majority granted; of both configurations while the voters change.
    case won
    /// A required majority can no longer be reached.
    case lost
    /// Not decided yet.
    case open
  }

  /// All members, this node (even if it is not a member) and the departing nodes, ascending.
  package let ids: [NodeID]
  /// This node's position in `ids`.
  package let ownPosition: Int
  /// The voters, ascending; of both configurations while the voters change.
  package let voters: [NodeID]
  /// The positions of the voters in the latest configuration, as bits.
  private let incoming: UInt64
  /// The positions of the voters before the change in progress, as bits; 0 if there is none.
  private let outgoing: UInt64

  /// Whether `ids` contains removed members that must still be told of their removal.
  package let hasDeparting: Bool

  /// The set for `membership` on the node `own`. `departing`: nodes to keep in `ids` although
  /// `membership` no longer contains them.
  package init(_ membership: Membership, own: NodeID, departing: [NodeID] = []) {
    var ids = membership.members
    if !ids.contains(own) { ids.append(own) }
    let memberCount = ids.count
    // `ids` has at most 64 nodes. A departing node that does not fit learns of its removal from the
    // other nodes.
    for id in departing where !ids.contains(id) && ids.count < UInt64.bitWidth { ids.append(id) }
    hasDeparting = ids.count > memberCount
    ids.sort()
    assert(2 * Membership.votersCountMax + Membership.learnersCountMax < UInt64.bitWidth)
    func bits(_ part: [NodeID]) -> UInt64 {
      var bits: UInt64 = 0
      for (position, id) in ids.enumerated() where part.contains(id) { bits |= 1 << position }
      return bits
    }
    incoming = bits(membership.voters)
    outgoing = bits(membership.outgoing)
    guard let position = ids.firstIndex(of: own) else { preconditionFailure("own number missing") }
    ownPosition = position
    self.ids = ids
    voters = ids.filter { membership.isVoter($0) }
  }

  /// The position of `id`; nil if it is not in `ids`.
  package func position(of id: NodeID) -> Int? { ids.firstIndex(of: id) }

  /// Whether the member at `position` has a vote.
  package func isVoter(_ position: Int) -> Bool { (incoming | outgoing) & (1 << position) != 0 }

  /// Whether this node has a vote.
  package var hasOwnVote: Bool { isVoter(ownPosition) }

  /// Whether this node is the only voter.
  package var isAlone: Bool { hasOwnVote && (incoming | outgoing).nonzeroBitCount == 1 }

  /// Whether the members for which `isIncluded` returns true, by position, are a majority; of both
  /// configurations while the voters change. Always false for a configuration without voters.
  package func hasMajority(_ isIncluded: (Int) -> Bool) -> Bool {
    var included: UInt64 = 0
    for position in ids.indices where isIncluded(position) { included |= 1 << position }
    return outcome(granted: included, refused: 0) == .won
  }

  /// The state of a vote with these answers; `granted` and `refused` are positions as bits.
  package func outcome(granted: UInt64, refused: UInt64) -> Outcome {
    let first = Self.outcome(of: incoming, granted: granted, refused: refused)
    guard outgoing != 0 else { return first }
    switch (first, Self.outcome(of: outgoing, granted: granted, refused: refused)) {
    case (.won, .won): return .won
    case (.lost, _), (_, .lost): return .lost
    case (.open, _), (_, .open): return .open
    }
  }

  private static func outcome(of set: UInt64, granted: UInt64, refused: UInt64) -> Outcome {
    let majority = set.nonzeroBitCount / 2 + 1
    if (granted & set).nonzeroBitCount >= majority { return .won }
    return (set & ~refused).nonzeroBitCount < majority ? .lost : .open
  }

  /// The highest index that a majority holds; of both configurations while the voters change.
  /// `matches` returns the index for a position. ``LogIndex/zero`` without voters.
  package func agreedIndex(matches: (Int) -> LogIndex) -> LogIndex {
    LogIndex(agreedValue { matches($0).rawValue })
  }

  /// The highest value that a majority has reached; of both configurations while the voters change.
  /// 0 without voters.
  package func agreedValue(_ value: (Int) -> UInt64) -> UInt64 {
    let first = agreedValue(of: incoming, value)
    return outgoing == 0 ? first : min(first, agreedValue(of: outgoing, value))
  }

  /// The highest value that a majority of `set` has reached. Sorts on the stack, without
  /// allocation.
  private func agreedValue(of set: UInt64, _ value: (Int) -> UInt64) -> UInt64 {
    guard set != 0 else { return 0 }
    return withUnsafeTemporaryAllocation(of: UInt64.self, capacity: set.nonzeroBitCount) { sorted in
      var count = 0
      for position in ids.indices where set & (1 << position) != 0 {
        let own = value(position)
        var slot = count
        while slot > 0 && sorted[slot - 1] < own {
          sorted.initializeElement(at: slot, to: sorted[slot - 1])
          slot -= 1
        }
        sorted.initializeElement(at: slot, to: own)
        count += 1
      }
      return sorted[count / 2]
    }
  }
}

/// The votes of one campaign, one bit per position, so that a repeated answer counts once.
struct Ballot: Hashable, Sendable {
  /// Positions that granted. Invariant: disjoint from `refused`.
  private var granted: UInt64 = 0
  /// Positions that refused.
  private var refused: UInt64 = 0

  /// Creates a ballot that contains the candidate's own vote, at `position`.
  init(ownPosition position: Int) { granted = 1 << position }

  /// Records the answer of the member at `position`. Only its first answer counts.
  mutating func record(position: Int, isGranted: Bool) {
    let bit: UInt64 = 1 << position
    guard (granted | refused) & bit == 0 else { return }
    if isGranted { granted |= bit } else { refused |= bit }
  }

  var grantedCount: Int { granted.nonzeroBitCount }

  /// The state of the vote in `voterSet`.
  func outcome(in voterSet: VoterSet) -> VoterSet.Outcome {
    voterSet.outcome(granted: granted, refused: refused)
  }
}
