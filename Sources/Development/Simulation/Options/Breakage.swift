/// What goes wrong in a cluster that has settled.
package enum Breakage: String, Sendable, CaseIterable {
  /// No flush of one node ends.
  case hungDisk
  /// Each flush of one node takes seconds.
  case crawlingDisk
  /// The ledger stage of one node does not return.
  case hungLedger
  /// One link, or all links of one node, work in one direction only.
  case oneWayLinks
  /// One link carries only a few messages a second.
  case narrowLink
  /// No link of the leader can carry all its heartbeats.
  case narrowLeader
  /// Each flush of every node takes seconds.
  case slowDisks
  /// The leader's process ends, and the pre-votes of its two followers cross.
  case crossingVotes
  /// A node that has missed payments returns over narrow links.
  case slowReturn
  /// The disk of a follower hangs just when another node takes over as the leader.
  case hungAtTransfer
  /// The disk of the leader or of its chosen successor hangs, and the other disks are so slow that
  /// an election takes longer than its timeout.
  case hungAmongSlowDisks
  /// The disk of the leader hangs while too many followers are down, and then they return.
  case hungDuringOutage
  /// Cut links leave the leader with a bare majority, in which one disk then hangs.
  case hungBesideCut
  /// The delay of all links of one node grows to as much as three seconds, under large batches.
  case growingDelay
}
