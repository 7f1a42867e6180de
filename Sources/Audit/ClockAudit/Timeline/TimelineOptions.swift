package import Audit
import Books
package import Bytes
package import Reports

/// The time by which a timeline is ordered.
package enum TimelineOrder: String, Sendable, CaseIterable {
  /// Corrected time, on which the nodes' clocks agree.
  case corrected
  /// Hybrid logical clock: corrected time that also follows every message.
  case hlc
  /// Each node's own system clock, uncorrected.
  case raw
  /// The earliest possible time by the bound. Required by ``TimelineOptions/groupsUncertain``.
  case earliest
  /// The order in which the events were applied.
  case log
}

/// Options of a timeline.
package struct TimelineOptions: Sendable {
  /// The order of the events. ``from`` and ``to`` and the displayed times use the same time.
  package var order = TimelineOrder.corrected
  /// Table or JSON lines.
  package var format = ReportFormat.table
  /// Earliest time to show, nanoseconds since 1970.
  package var from = Int64.min
  /// End of the shown time, exclusive, nanoseconds since 1970.
  package var to = Int64.max
  /// If set, show only payments from or to this account. UTF-8.
  package var account: [UInt8]?
  /// The further conditions. Its search has neither the times nor the account.
  package var filter = EventFilter()
  /// If set, show only so many rows from the end.
  package var last: Int?
  /// Maximum number of events to show.
  package var limit = Int.max
  /// How far an event may be moved from the log's order by its time, nanoseconds. An event that is
  /// farther away is shown where it occurs in the log and marked as late.
  package var windowNanoseconds: Int64 = 10_000_000_000
  /// Whether to show also clock reports, beacons and changes of members, leader and rules.
  package var showsAll = false
  /// Whether to show also entries of the nodes' journals: refused payments, elections, health,
  /// clock states, and with ``showsAll`` also answers of clock sources and marks of the log's
  /// progress. Not available in the order of the log.
  package var showsJournals = false
  /// Whether to number the groups of events that time cannot order (``CertainOrder``). Requires the
  /// order ``TimelineOrder/earliest``.
  package var groupsUncertain = false
  /// Whether to show also batches that are not certainly committed.
  package var showsUncommitted = true
  /// Whether to add the provenance (version and input files) at the end. In JSON it is the last
  /// line, with the single member `provenance`.
  package var showsProvenance = false

  /// The defaults: every payment by corrected time, as a table.
  package init() {}

  /// If set, show only events received by this node.
  package var node: NodeID? {
    get { filter.node }
    set { filter.node = newValue }
  }

  /// Whether only some of the rows are shown.
  var isCut: Bool { limit < .max || last != nil }

  /// The maximum number of rows of a small question.
  static let smallCountMax: Int = 100_000

  /// Whether so few rows are asked for that a part of the log may be enough.
  package var isSmall: Bool {
    guard let last else {
      return limit <= Self.smallCountMax && !groupsUncertain && filter.operations.clauses.isEmpty
    }
    return last <= Self.smallCountMax && needsNoEarlierEvents
  }

  /// Whether the rows of a period follow from its own events. Those of an account, and those of
  /// expiries, depend on earlier holds.
  package var needsNoEarlierEvents: Bool {
    account == nil && !showsAll && !showsJournals && filter.operations.clauses.isEmpty
      && (order == .corrected || order == .log)
  }

  /// Whether particular operations are asked for, which are then shown even if they move no money.
  var isSelective: Bool {
    filter.id != nil || filter.principal != nil || !filter.operations.clauses.isEmpty
  }

  /// The times from ``from`` to ``to``.
  var period: Range<Int64> { from..<max(from, to) }
}

/// The result of writing a timeline.
package struct TimelineSummary: Hashable, Sendable {
  /// Number of events shown.
  package var shownCount: UInt64 = 0
  /// Number of operations that are out of the log's order with at least one other.
  package var reorderedCount: UInt64 = 0
  /// Number of events that were too late to be shown in order.
  package var lateCount: UInt64 = 0
  /// Number of events shown that are not certainly committed.
  package var uncommittedCount: UInt64 = 0
  /// Maximum number of events held in memory at once.
  package var heldCountMax = 0
  /// Number of groups of events that time cannot order.
  package var groupCount: UInt64 = 0
  /// Number of events in the largest group.
  package var groupEventCountMax: UInt64 = 0
  /// Number of nodes that received the payments shown.
  package var nodeCount = 0
  /// Number of nodes that the log names, as members or in stamps.
  package var knownNodeCount = 0
  /// Whether there are more events than ``TimelineOptions/limit``.
  package var hasMore = false
  /// Number of payments of the requested account that were read, shown or not.
  package var concerningCount: UInt64 = 0
  /// Number of events shown, by the reference of their error bounds.
  var references = ReferenceCounts()
  /// Number of events shown whose timestamps a clock step has discredited.
  package var discreditedCount: UInt64 = 0
  /// Number of events from journals.
  package var journalCount: UInt64 = 0

  /// An empty summary.
  package init() {}
}
