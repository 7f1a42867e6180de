import Bytes
import Raft

/// An entry with its payload, which the core does not know.
struct SimulatedEntry: Hashable {
  var term: Term
  var value: UInt64
  /// The configuration in the entry, if it contains one.
  var membership: Membership?
}

/// A task that waits for a node's disk. Tasks are carried out in order.
enum DiskTask {
  case votingState(VotingState)
  case truncate(from: Int)
  case write([SimulatedEntry], upTo: EntryID)
  case send(RaftMessage, to: NodeID)
}

/// One node: its core, memory and disk, and the tasks between memory and disk.
struct SimulatedNode {
  let id: NodeID
  /// The core; nil while the node is down.
  var raft: RaftNode?
  /// The log in memory. A crash loses it.
  var entries: [SimulatedEntry] = []
  /// The hard state on disk, which survives a crash.
  var diskVotingState = VotingState.initial
  var diskEntries: [SimulatedEntry] = []
  /// The lower of the commit and durable indices, as last stored.
  var diskCommit = 0
  /// The term up to which the disk lost entries that the node had acknowledged; nil if there is no
  /// loss.
  var suspectDisk: Term?
  /// Ticks that the node missed during a pause.
  var ticksOverdue = 0
  var disk: [DiskTask] = []
  var commit = 0

  /// What a node reads from disk at its start: the terms of the log and its configurations. The
  /// first configuration is `initial` on the nodes that it contains.
  func recovered(_ initial: Membership) -> (log: RaftLogTerms, memberships: MembershipLog) {
    var log = RaftLogTerms()
    var memberships = MembershipLog(initial: initial.members.contains(id) ? initial : .none)
    for entry in diskEntries {
      log.append(term: entry.term, count: 1)
      if let membership = entry.membership {
        memberships.append(MembershipEntry(index: log.last.index, membership: membership))
      }
    }
    return (log, memberships)
  }
}

/// A message in transit.
struct Packet {
  var due: Int
  var from: NodeID
  var to: NodeID
  var message: RaftMessage
  /// The entries of an append request.
  var payload: [SimulatedEntry]
}

extension RaftInput {
  /// The input for a received append, with the configurations among its entries.
  func naming(_ payload: [SimulatedEntry]) -> RaftInput {
    guard case .receive(.appendRequest(var request), let sender) = self else { return self }
    for (offset, entry) in payload.enumerated() {
      guard let membership = entry.membership else { continue }
      let index = LogIndex(request.previous.index.rawValue + UInt64(offset) + 1)
      request.memberships.append(MembershipEntry(index: index, membership: membership))
    }
    return .receive(.appendRequest(request), from: sender)
  }
}
