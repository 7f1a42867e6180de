/// The set of features that a version knows. Each node announces its level to the others.
///
/// The log has a level too (``PolicyKey/featureLevel``), and holds nothing that needs a higher one.
/// A leader raises it above ``base`` only while all members run and have announced the new level.
/// So nodes can be upgraded one by one, and until the level is raised the last release can return.
public enum FeatureLevel {
  /// The level of this version.
  public static let current: Int64 = 10

  /// The level of the last release. Every peer has at least this level, and a leader raises a lower
  /// log to it before it writes any other event.
  package static let base: Int64 = 9
  /// The level of a log in which no event has set one.
  package static let first: Int64 = 1

  // A replay must compute what the nodes computed then, so these levels still decide results.

  /// The level that adds the tree of outcomes to checkpoints, and signatures of their first three
  /// lines alone.
  package static let outcomes: Int64 = 5
  /// The level from which relays identify an event by its ``EventPosition`` instead of its
  /// sequence.
  package static let markedIDs: Int64 = 6
  /// The level that adds ``Rejection/originalMember`` to results and snapshots.
  package static let originalMembers: Int64 = 7
  /// The level that adds ``RecentBookings`` to snapshots and claims.
  package static let checkedClosings: Int64 = 7
  /// The level that adds the ``EraStarts`` to snapshots and claims.
  package static let spendingLimits: Int64 = 8
  /// The level that adds the shares of holds to snapshots and claims.
  package static let severalLimits: Int64 = 9
  /// The level that adds ``Rejection/hints`` to results and snapshots.
  package static let rejectionHints: Int64 = 9
  /// The level from which `"all"` never stops at a limit, a forced capture of the rest takes its
  /// hold first, a change of state needs `lift` to weaken a stricter one, the ledger records which
  /// accounts were never opened, an ``OperationScope`` matches whole parts of names, metrics
  /// need a role, a clock step restarts discredited timeouts, and changes of rules and members
  /// record their principal.
  package static let safeDefaults: Int64 = 10
}

/// Something that a node of the last release may refuse or compute differently: a kind, a rule, a
/// record, a request, a line of a checkpoint. A whole needs the highest level of its parts.
package protocol FeatureGated {
  /// The lowest level of the log at which it may be used.
  var featureLevel: Int64 { get }
}

extension FeatureGated {
  /// The level of everything that the last release has.
  package var featureLevel: Int64 { FeatureLevel.base }
}

extension EventKind: FeatureGated {}
extension PolicyKey: FeatureGated {}
