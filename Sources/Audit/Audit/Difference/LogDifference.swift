import Bytes
import HybridTime
import Ledger
import LedgerRecords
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
  }

  /// The last event that both histories have; zero if they have none in common.
  let common: EventSequence
  /// The corrected time of the last common batch, in nanoseconds since 1970.
  let commonTime: Int64?
  private(set) var operations: [Loss] = []
  /// The lost changes of rules, permissions, keys and members.
  private(set) var changes: [Loss] = []
  /// The number of operations that were sent again, with the same result.
  private(set) var repeatedCount: Int = 0
  let statements: (old: CommittedStatement, new: CommittedStatement)
  let provenances: (old: Provenance, new: Provenance)

  /// Whether nothing was lost.
  package var isEmpty: Bool { operations.isEmpty && changes.isEmpty }

  /// Compares two histories. Memory grows with the events that only the old one has.
  package init<Files>(old: AgreedLog<Files>, new: AgreedLog<Files>) throws(AuditError) {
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
    let shared: LogIndex =
      firstDivergence(old.base, new.base)?.previous ?? min(old.lastIndex, new.lastIndex)
    let last: BatchHeader? =
      shared == .zero ? nil : try old.withBatch(shared) { header, _ in header }
    common = EventSequence((last?.sequenceAfter.rawValue ?? 1) - 1)
    commonTime = last?.stamp.correctedNanoseconds
    statements = (old.statement(isPendingShown: true), new.statement())
    provenances = (old.provenance(through: old.lastIndex), new.provenance(through: new.committed))
    guard shared < old.lastIndex else { return }
    try collect(from: old, after: shared)
    if shared < new.committed, !isEmpty { try compare(with: new, after: shared) }
  }

  private mutating func collect(
    from log: AgreedLog<some LogFileSystem>, after shared: LogIndex
  ) throws(AuditError) {
    let committed: LogIndex = log.committed
    try log.forEachDecision(after: shared, through: log.lastIndex) { event in
      let loss = Loss(old: event, isPending: event.index > committed)
      if event.operation == nil { changes.append(loss) } else { operations.append(loss) }
    }
  }

  private mutating func compare(
    with log: AgreedLog<some LogFileSystem>, after shared: LogIndex
  ) throws(AuditError) {
    var places: [TransactionID: Int] = [:]
    for (place, loss) in operations.enumerated() {
      if let id = loss.old.operation?.id { places[id] = place }
    }
    try log.forEachDecision(after: shared, through: log.committed) { event in
      if let id = event.operation?.id {
        if let place = places[id] { operations[place].new = event }
      } else {
        match(change: event)
      }
    }
    changes.removeAll { $0.new != nil }
    repeatedCount = operations.count { $0.kind == nil }
    operations.removeAll { $0.kind == nil }
  }

  /// Notes that the new history has made a change again. That undoes the later ones of the same
  /// rule or principal, which must then be made once more.
  private mutating func match(change event: LoggedEvent) {
    let same: [Int] = changes.indices.filter { changes[$0].old.isSameChange(as: event) }
    guard let place = same.first(where: { changes[$0].new == nil }) ?? same.last else { return }
    changes[place].new = event
    for later in changes.indices[(place + 1)...] where changes[later].old.subject == event.subject {
      changes[later].new = nil
    }
  }
}

extension LoggedEvent {
  /// Whether both make the same change, whoever asked for it.
  fileprivate func isSameChange(as other: LoggedEvent) -> Bool {
    guard case .access(let one)? = change, case .access(let two)? = other.change else {
      return text == other.text
    }
    return one.action == two.action
  }

  /// What the change sets.
  fileprivate var subject: String {
    if case .policy(let policy)? = change { return policy.key.name }
    if case .zone? = change { return "zone" }
    guard case .access(let access)? = change else { return "members" }
    return switch access.action {
    case .setRules(let principal, _): "rules of \(principal)"
    case .addKey(let key): "key \(key.id)"
    case .removeKey(let id): "key \(id)"
    }
  }
}

extension AgreedLog {
  /// Replays the log, and calls `visit` with the first request of each id after a batch, and with
  /// each change of the cluster.
  fileprivate func forEachDecision(
    after shared: LogIndex, through limit: LogIndex, _ visit: (LoggedEvent) -> Void
  ) throws(AuditError) {
    _ = try replay(through: limit, listing: .all) { header, records, outcomes, ledger in
      guard header.index > shared else { return .proceed }
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        let kind: EventKind? = event.record.kind
        let counts: Bool =
          event.record.isFromClient
          ? event.outcome.original == .zero
          : kind?.type.changesCluster == true && kind != .restoreMark
        if counts { visit(LoggedEvent(event, of: header, records, ledger)) }
      }
      return .proceed
    }
  }
}
