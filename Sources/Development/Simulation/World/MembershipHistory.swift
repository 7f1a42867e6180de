import LedgerRecords
import Bytes
import Raft
import Replica

/// The cluster's configurations according to the log, and the history of all node numbers.
struct MembershipHistory {
  /// The last committed configuration.
  private(set) var current: Membership
  /// All committed configurations.
  private var agreed: [(index: LogIndex, membership: Membership)]
  /// Members of the last committed configuration, with addresses and data directories.
  private(set) var members: [ClusterMember]
  /// Later configurations that are or were in some node's log and are not committed.
  private var proposed: [(index: LogIndex, membership: Membership)] = []
  /// The data directory id of each number, with the index at which it was first committed.
  private(set) var directoryIDs: [NodeID: (directoryID: UInt64, index: LogIndex)] = [:]
  /// Numbers that left the cluster, with the index of the change that removed them.
  private(set) var left: [(number: NodeID, index: LogIndex)] = []
  /// Numbers whose disks are lost.
  private(set) var lost: [NodeID] = []
  /// Position of the machine that uses or used each number, indexed by number.
  private var positions: [Int]

  /// Starts with these members, on the first machines.
  init(_ first: [ClusterMember]) {
    current = Membership(voters: first.map(\.id))
    agreed = [(.zero, current)]
    members = first
    // No node has the number 0.
    positions = [-1] + first.indices
  }

  /// A member with this number and an address derived from it.
  static func member(_ number: NodeID) -> ClusterMember {
    ClusterMember(id: number, peerAddress: "node\(number.rawValue):6001")
  }

  /// Position of the machine that uses or used a number; nil if the number was never assigned.
  func position(of number: NodeID) -> Int? {
    let position = Int(number.rawValue)
    return positions.indices.contains(position) && position > 0 ? positions[position] : nil
  }

  /// Assigns an unused number to the machine at `position`. Numbers are never reused.
  mutating func takeNumber(for position: Int) -> NodeID {
    positions.append(position)
    return NodeID(UInt16(positions.count - 1))
  }

  /// Records that the disk of that number is lost.
  mutating func lose(_ number: NodeID) { lost.append(number) }

  /// Records a membership change that a node has appended to its log.
  mutating func propose(_ change: MembershipChange, at index: LogIndex) {
    proposed.append((index, change.membership))
  }

  /// Records a committed membership change.
  mutating func commit(_ change: MembershipChange, at index: LogIndex) {
    let next = change.membership
    for number in current.members where !next.members.contains(number) {
      left.append((number, index))
    }
    for member in change.members where member.directoryID != 0 && directoryIDs[member.id] == nil {
      directoryIDs[member.id] = (member.directoryID, index)
    }
    current = next
    agreed.append((index, next))
    members = change.members
    proposed.removeAll { $0.index <= index }
  }

  /// The configurations that a node may use for majorities from now on: the last committed one, and
  /// those after `committed` that are or were in some log.
  func living(after committed: LogIndex) -> [Membership] {
    [current] + proposed.filter { $0.index > committed }.map(\.membership)
  }

  /// The configurations that a node may use for majorities that knows no more to be committed than
  /// the batches up to `index`.
  func living(forCommitted index: LogIndex) -> [Membership] {
    let first = agreed.lastIndex { $0.index <= index } ?? 0
    return (agreed[first...] + proposed).map(\.membership)
  }
}

extension Membership {
  /// The voter sets that each need a majority: two in a joint configuration, otherwise one.
  var halves: [[NodeID]] { isJoint ? [voters, outgoing] : [voters] }
}
