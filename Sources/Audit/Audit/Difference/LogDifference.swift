import Books
import Bytes
import HybridTime
import Ledger
package import LedgerRecords
import SegmentLog

/// What one history of a ledger has and another one lacks, as after a restore.
package struct LogDifference: Sendable {
  /// An event of the old history that the new one lacks, or has decided differently.
  struct Loss: Sendable {
    enum Kind: String, Sendable {
      case missing
      case otherContents = "other_contents"
      case otherOutcome = "other_outcome"
      case otherAmounts = "other_amounts"
    }

    let old: LoggedEvent
    /// Whether its batch is not proven committed. A client may have had its outcome all the same.
    let isPending: Bool
    /// The new history's operation with the same id.
    var new: LoggedEvent?
    /// Its day in the old books, if it moved money there and has no value date.
    var day: Day?
    /// Whether it changes a property of an account that the new history has changed since.
    var isSuperseded: Bool = false

    /// Nil if the new history has decided the same operation in the same way.
    var kind: Kind? {
      guard let new else { return .missing }
      guard new.operation?.fingerprint == old.operation?.fingerprint else { return .otherContents }
      guard new.outcome.code == old.outcome.code else { return .otherOutcome }
      let isSame: Bool = old.entries.elementsEqual(new.entries) {
        $0.account == $1.account && $0.entry.type == $1.entry.type
          && $0.entry.statedUnits == $1.entry.statedUnits
      }
      return isSame ? nil : .otherAmounts
    }

    /// Whether the old history rejected the request, and the new one has not applied it either.
    var hadNoEffect: Bool {
      old.outcome.code.isRejection && (new?.outcome.code != .applied || kind == .otherContents)
    }
  }

  /// The last event that both histories have.
  let common: EventSequence
  /// The corrected time of the last common batch, in nanoseconds since 1970.
  let commonTime: Int64
  /// The applied operations that are lost, and those that were decided differently.
  private(set) var operations: [Loss] = []
  /// The lost requests that had no effect.
  private(set) var rejected: [Loss] = []
  /// The lost changes of rules, permissions, keys and members that still matter.
  private(set) var changes: [Loss] = []
  /// How the states at the ends of both histories differ.
  private(set) var states: [StateDifference] = []
  /// The number of operations that were sent again, with the same result.
  private(set) var repeatedCount: Int = 0
  /// The number of operations and changes that only the new history has, if states were compared.
  private(set) var onlyNewCount: Int = 0
  /// The day on which an operation without a value date would be booked now.
  private(set) var today: Day = .first
  let statements: (old: CommittedStatement, new: CommittedStatement)
  let provenances: (old: Provenance, new: Provenance)

  /// Whether nothing was lost, and both histories lead to the same state.
  package var isEmpty: Bool { operations.isEmpty && changes.isEmpty && states.isEmpty }

  /// The requests of the applied operations that the new history lacks, in their order. Those that
  /// would undo a newer change are omitted.
  package var requests: [OperationRequest] {
    operations.filter { $0.new == nil && !$0.isSuperseded }.compactMap { loss in
      guard var operation = loss.old.operation else { return nil }
      // A later sequence means another event in the new history. It is not in the fingerprint.
      if var closing = operation.content.closing, closing.unchangedSince ?? .zero > common {
        closing.unchangedSince = nil
        operation.content = closing
      }
      return OperationRequest(operation, expecting: loss.old.entries)
    }
  }

  /// The missing operations that would be booked on another day if they were sent again now.
  var redated: [Loss] { operations.filter { $0.new == nil && $0.day ?? today != today } }

  /// Compares two histories. `now` is the current time in nanoseconds since 1970. Memory grows with
  /// the events that only the old one has, and with the accounts that either has used since.
  package init<Files>(old: AgreedLog<Files>, new: AgreedLog<Files>, now: Int64) throws(AuditError) {
    let (last, hasForked) = try Self.lastCommonBatch(old, new)
    common = last.lastSequence
    commonTime = last.stamp.correctedNanoseconds
    statements = (old.statement(isPendingShown: true), new.statement())
    provenances = (old.provenance(through: old.lastIndex), new.provenance(through: new.committed))
    guard last.index < old.lastIndex else { return }
    // What the old log has too is committed or not in both.
    let end: LogIndex = max(new.committed, last.index)
    var comparison = HistoryComparison(
      old: try old.calendar(through: old.lastIndex) ?? BookCalendar(),
      new: try new.calendar(through: end) ?? BookCalendar())
    let before: ReplayedLedger = try collect(from: old, after: last.index, &comparison)
    let after: ReplayedLedger = try compare(with: new, in: last.index...end, &comparison)
    if hasForked, before.state.cluster.restores.supersedes(after.state.cluster.restores) {
      throw .swapped(restored: old.base.source.label, original: new.base.source.label)
    }
    let time: Int64 = try new.withBatch(end) { header, _ in header.stamp.correctedNanoseconds }
    today = comparison.days.new.day(of: EventSequence(.max), time: max(now, time), valueDate: nil)
    try comparison.days.addCommon(of: old, through: last.index)
    states = try comparison.differences(before.state, after.state, on: Day(at: time), in: old)
    let settings = (old: before.state.cluster.settings, new: after.state.cluster.settings)
    // A missing operation may need a rule that was changed back after it.
    let lastMissing: EventSequence = operations.last { $0.new == nil }?.old.sequence ?? .zero
    let needed = Set(
      changes.map(\.old).filter { $0.isChangeOfRule && $0.sequence < lastMissing }.map(\.subject))
    changes.removeAll {
      settings.old[$0.old.subject] == settings.new[$0.old.subject]
        && !needed.contains($0.old.subject)
    }
    for place in operations.indices where operations[place].new == nil {
      operations[place].isSuperseded = comparison.supersedes(operations[place].old)
    }
  }

  /// Returns the last batch that both logs have, and whether each has others after it.
  private static func lastCommonBatch<Files>(
    _ old: AgreedLog<Files>, _ new: AgreedLog<Files>
  ) throws(AuditError) -> (BatchHeader, hasForked: Bool) {
    guard old.base.cluster == new.base.cluster else {
      throw .severalClusters(
        [old, new].map {
          "\($0.base.source.label) belongs to cluster \($0.base.cluster?.description ?? "")"
        })
    }
    for log in [old, new] {
      try log.requireBeginning()
      try log.requireEnd()
    }
    let fork: LogIndex? = firstDivergence(old.base, new.base)
    let shared: LogIndex = fork?.previous ?? min(old.lastIndex, new.lastIndex)
    guard shared > .zero else { throw .otherLedger(old.base.source.label, new.base.source.label) }
    return (try old.withBatch(shared) { header, _ in header }, fork != nil)
  }

  private mutating func collect(
    from log: AgreedLog<some LogFileSystem>, after shared: LogIndex,
    _ comparison: inout HistoryComparison
  ) throws(AuditError) -> ReplayedLedger {
    let committed: LogIndex = log.committed
    return try log.forEachDecision(after: shared, through: log.lastIndex) { event in
      comparison.take(old: event)
      var loss = Loss(old: event, isPending: event.index > committed)
      guard let operation = event.operation else {
        if event.expiredHold == nil { changes.append(loss) }
        return
      }
      if operation.valueDate == nil, event.entries.contains(where: \.entry.type.movesMoney) {
        loss.day = event.day(in: comparison.days.old)
      }
      operations.append(loss)
    }
  }

  /// `batches` begin with the last common one.
  private mutating func compare(
    with log: AgreedLog<some LogFileSystem>, in batches: ClosedRange<LogIndex>,
    _ comparison: inout HistoryComparison
  ) throws(AuditError) -> ReplayedLedger {
    var places: [TransactionID: Int] = [:]
    for (place, loss) in operations.enumerated() {
      if let id = loss.old.operation?.id { places[id] = place }
    }
    let ledger: ReplayedLedger = try log.forEachDecision(
      after: batches.lowerBound, through: batches.upperBound
    ) { event in
      var isOnlyNew: Bool = false
      if let id = event.operation?.id {
        if let place = places[id] { operations[place].new = event }
        isOnlyNew = places[id].map { operations[$0].hadNoEffect } ?? true
      } else if event.expiredHold == nil {
        isOnlyNew = !match(change: event)
      }
      if isOnlyNew, !event.outcome.code.isRejection { onlyNewCount += 1 }
      comparison.take(new: event, isOnlyNew: isOnlyNew)
    }
    changes.removeAll { $0.new != nil }
    repeatedCount = operations.count { $0.kind == nil }
    operations.removeAll { $0.kind == nil }
    rejected = operations.filter(\.hadNoEffect)
    operations.removeAll(where: \.hadNoEffect)
    return ledger
  }

  /// Notes that the new history has made a change again, and returns whether it has. That undoes
  /// the later ones of the same rule or principal, which must then be made once more.
  private mutating func match(change event: LoggedEvent) -> Bool {
    let same: [Int] = changes.indices.filter { changes[$0].old.isSameChange(as: event) }
    guard let place = same.first(where: { changes[$0].new == nil }) ?? same.last else {
      return false
    }
    changes[place].new = event
    for later in changes.indices[(place + 1)...] where changes[later].old.subject == event.subject {
      changes[later].new = nil
    }
    return true
  }
}

extension LoggedEvent {
  fileprivate var isChangeOfRule: Bool { if case .policy? = change { true } else { false } }

  /// Whether both make the same change, whoever asked for it.
  fileprivate func isSameChange(as other: LoggedEvent) -> Bool {
    guard case .access(let one)? = change, case .access(let two)? = other.change else {
      return change?.requested(by: "").content.text == other.change?.requested(by: "").content.text
    }
    return one.action == two.action
  }
}

extension AgreedLog {
  /// Replays the log, and calls `visit` with the first request of each id after a batch, with each
  /// expiry, and with each change of the cluster.
  fileprivate func forEachDecision(
    after shared: LogIndex, through limit: LogIndex, _ visit: (LoggedEvent) -> Void
  ) throws(AuditError) -> ReplayedLedger {
    try replay(through: limit, listing: .all) { header, records, outcomes, ledger in
      guard header.index > shared else { return .proceed }
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        let kind: EventKind? = event.record.kind
        let counts: Bool =
          event.record.isFromClient
          ? event.outcome.original == .zero
          : event.hasEntries || kind?.type.changesCluster == true && kind != .restoreMark
        if counts { visit(LoggedEvent(event, of: header, records, ledger)) }
      }
      return .proceed
    }
  }
}
