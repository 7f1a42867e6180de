package import LedgerRecords
import Bytes
package import Raft
import SegmentLog

/// The changes of members in the log, with addresses. It corresponds to ``Raft/MembershipLog`` in
/// consensus.
struct MemberChanges {
  /// The cluster's first members, from the configuration file.
  private let initial: [ClusterMember]
  /// The changes in ascending order. Of the applied ones only the last is kept.
  private var changes: [(index: LogIndex, change: MembershipChange)] = []

  init(initial: [ClusterMember]) { self.initial = initial }

  /// The members after the last change in the log.
  var current: [ClusterMember] { changes.last?.change.members ?? initial }

  /// The last change; nil if there is none.
  var last: MembershipChange? { changes.last?.change }

  /// The members after the last change up to `index`; empty if that change is no longer kept.
  func members(through index: LogIndex) -> [ClusterMember] {
    changes.last { $0.index <= index }?.change.members ?? []
  }

  /// All members of the last applied change and of later ones: the nodes to communicate with.
  var reachable: [ClusterMember] {
    var members = current
    for change in changes.reversed() {
      for member in change.change.members
      where !members.contains(where: { $0.id == member.id }) {
        members.append(member)
      }
    }
    return members.sorted { $0.id < $1.id }
  }

  mutating func append(_ change: MembershipChange, at index: LogIndex) {
    changes.append((index, change))
  }

  mutating func truncate(from index: LogIndex) { changes.removeAll { $0.index >= index } }

  /// Removes changes that a later applied one replaced. Returns true if there were any.
  mutating func compact(applied: LogIndex) -> Bool {
    var hasForgotten = false
    while changes.count > 1, changes[1].index <= applied {
      changes.removeFirst()
      hasForgotten = true
    }
    return hasForgotten
  }
}

extension MembershipChange {
  /// The configuration for consensus.
  package var membership: Membership {
    Membership(voters: voters, outgoing: outgoing, learners: learners)
  }
}

extension Batch {
  /// The change of members in this batch; nil if it contains none or cannot be read.
  package var membershipChange: MembershipChange? {
    guard header.changesMembers else { return nil }
    let records = records
    return MembershipChange(firstOf: records.span.bytes)
  }
}
