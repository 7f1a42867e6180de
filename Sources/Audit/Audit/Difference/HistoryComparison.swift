import Books
import Bytes
import Ledger
import LedgerRecords
import PlainText
import SegmentLog

/// Compares the states to which two histories lead. It takes the events after their last common
/// one, because nothing else can differ.
///
/// What only the new history has is no loss. So its amounts are subtracted, and a property is not
/// compared if such an event was the last to set it.
struct HistoryComparison {
  /// A hold, by a name that it has in both histories.
  private enum HoldKey: Hashable {
    case common(StepID)
    case later(StepName)
  }

  /// What the comparison must know about the later events of one history.
  private struct Tail {
    /// The ids of the operations that made holds.
    var holdIDs: [EventSequence: TransactionID] = [:]
    /// The metadata that accounts were last given.
    var metadata: [AccountKey: Metadata] = [:]
  }

  /// What events that only the new history has have done to an account.
  private struct Explained {
    var balanceChange: Int128 = 0
    var properties: Set<AccountState.Property> = []
    var hasMetadata: Bool = false
    /// Whether one of them is a change of the account.
    var isChanged: Bool = false
    /// Whether one of them may have created the account.
    var isUsed: Bool = false
  }

  var days: DayFigures
  private var old = Tail()
  private var new = Tail()
  /// All accounts that the later events of either history have changed.
  private var accounts: [AccountKey: Explained] = [:]
  private var explainedSettings: Set<String> = []
  /// The holds that only the new history has made or changed, and those that have expired in it.
  private var explainedHolds: Set<StepName> = []
  private var expiredHolds: Set<HoldKey> = []

  init(old: BookCalendar, new: BookCalendar) {
    days = DayFigures(old: old, new: new)
  }

  // MARK: Events

  mutating func take(old event: LoggedEvent) {
    guard !event.outcome.code.isRejection else { return }
    note(event, in: \.old)
    days.add(event, isOld: true)
  }

  mutating func take(new event: LoggedEvent, isOnlyNew: Bool) {
    guard !event.outcome.code.isRejection else { return }
    note(event, in: \.new)
    if let hold = event.expiredHold {
      expiredHolds.insert(key(of: hold, in: new))
      for one in event.entries { accounts[one.account]?.properties.insert(.spent) }
      return
    }
    guard let operation = event.operation else {
      return explainedSettings.set(event.subject, isOnlyNew)
    }
    if operation.content.closing != nil { explainedSettings.set(SettingName.closedDays, isOnlyNew) }
    for member in operation.members { explain(member, isOnlyNew) }
    guard isOnlyNew else { return days.add(event, isOld: false) }
    for one in event.entries {
      accounts[one.account]?.balanceChange += one.entry.change
      accounts[one.account]?.isUsed = true
      if one.entry.side == .debit { accounts[one.account]?.properties.insert(.spent) }
    }
    explainedHolds.formUnion(operation.content.references.map(\.name))
    if new.holdIDs[event.sequence] != nil { explainedHolds.insert(StepName(operation.id)) }
  }

  private mutating func note(_ event: LoggedEvent, in tail: WritableKeyPath<Self, Tail>) {
    for key in event.entries.map(\.account) + (event.operation?.content.accounts ?? [])
    where accounts[key] == nil {
      accounts[key] = Explained()
    }
    guard let operation = event.operation else { return }
    if event.entries.contains(where: { $0.entry.type == .hold }) {
      self[keyPath: tail].holdIDs[event.sequence] = operation.id
    }
    for member in operation.members where member.accounts.count == 1 {
      if let given = member.metadata { self[keyPath: tail].metadata[member.accounts[0]] = given }
    }
  }

  /// Notes who has last set the properties that an operation or a leg sets.
  private mutating func explain(_ member: any OperationContent, _ isOnlyNew: Bool) {
    guard let set = Self.properties(setBy: member), let key = member.accounts.first else { return }
    for property in set { accounts[key]?.properties.set(property, isOnlyNew) }
    if member.metadata != nil { accounts[key]?.hasMetadata = isOnlyNew }
    if isOnlyNew { accounts[key]?.isUsed = true }
    if isOnlyNew, member is ChangeAccount { accounts[key]?.isChanged = true }
  }

  /// Returns nil for an operation that neither opens nor changes an account.
  private static func properties(setBy member: any OperationContent) -> [AccountState.Property]? {
    if member is OpenAccount { return [.floor, .ceiling, .spendingLimits, .spent, .opened] }
    guard let change = member as? ChangeAccount else { return nil }
    let set: [AccountState.Property?] = [
      change.floor.map { _ in .floor }, change.ceiling.map { _ in .ceiling },
      change.status.map { _ in .state }, change.spending.map { _ in .spendingLimits },
      change.spending.map { _ in .spent },
    ]
    return set.compactMap(\.self)
  }

  /// Returns whether a lost operation would undo a change that only the new history has.
  func supersedes(_ lost: LoggedEvent) -> Bool {
    (lost.operation?.members ?? []).contains { member in
      guard member is ChangeAccount, let set = Self.properties(setBy: member),
        let newer = member.accounts.first.flatMap({ accounts[$0] }), newer.isChanged
      else { return false }
      return set.contains { $0 != .spent && newer.properties.contains($0) }
        || member.metadata != nil && newer.hasMetadata
    }
  }

  private func key(of hold: StepID, in tail: Tail) -> HoldKey {
    tail.holdIDs[hold.sequence].map { .later(StepName($0, member: hold.member)) } ?? .common(hold)
  }

  // MARK: States

  /// Returns what differs between the ledgers at the ends. `today` is the day of the new one's last
  /// batch, and `log` has the common events.
  func differences(
    _ before: borrowing LedgerState, _ after: borrowing LedgerState, on today: Day,
    in log: AgreedLog<some LogFileSystem>
  ) throws(AuditError) -> [StateDifference] {
    var found: [StateDifference] = []
    for (key, explained) in accounts.sorted(by: { $0.key < $1.key }) {
      found += differences(of: key, before.state(of: key), after.state(of: key), explained, today)
    }
    found += try differences(openHolds(of: before, old), openHolds(of: after, new), in: log)
    return found + days.differences + differences(before.cluster, after.cluster)
  }

  private func differences(
    of key: AccountKey, _ before: AccountState?, _ after: AccountState?, _ explained: Explained,
    _ today: Day
  ) -> [StateDifference] {
    let balances: [Int128] = [
      before?.sums.balance ?? 0, (after?.sums.balance ?? 0) - explained.balanceChange,
    ]
    var values: [(property: String, old: String, new: String)] = [
      (AccountState.Property.balance.rawValue, key.words(balances[0]), key.words(balances[1]))
    ]
    if let before, let after {
      values += AccountState.Property.allCases
        .filter { $0 != .balance && !explained.properties.contains($0) }
        .map {
          ($0.rawValue, before.words($0, of: key, on: today), after.words($0, of: key, on: today))
        }
      let texts: [String] = [old, new].map { $0.metadata[key]?.words ?? "unchanged" }
      if !explained.hasMetadata { values.append(("metadata", texts[0], texts[1])) }
    } else if before != nil || !explained.isUsed {
      values.append(("exists", before == nil ? "no" : "yes", after == nil ? "no" : "yes"))
    }
    return values.filter { $0.old != $0.new }.map {
      StateDifference(
        kind: .account, subject: key.words, property: $0.property, old: $0.old, new: $0.new)
    }
  }

  /// Describes the open holds of the accounts that have changed.
  private func openHolds(of ledger: borrowing LedgerState, _ tail: Tail) -> [HoldKey: String] {
    let holds: [NamedFacts] = ledger.openHolds(after: nil, limit: .max, visitedCountMax: .max) {
      accounts[AccountKey(name: Array($0), currency: $1)] != nil
    }.holds
    return Dictionary(
      uniqueKeysWithValues: holds.map { hold in
        let seconds: UInt32 = hold.facts.timeoutSeconds
        let words: String =
          "\(hold.sender.words(hold.facts.remainingUnits)) of \(hold.sender.words)"
          + (seconds > 0 ? ", for \(seconds) s" : "")
        return (key(of: hold.facts.id, in: tail), words)
      })
  }

  private func differences(
    _ before: [HoldKey: String], _ after: [HoldKey: String], in log: AgreedLog<some LogFileSystem>
  ) throws(AuditError) -> [StateDifference] {
    var found: [StateDifference] = []
    for key in Set(before.keys).union(after.keys).subtracting(expiredHolds)
    where before[key] != after[key] {
      let name: StepName =
        switch key {
        case .later(let name): name
        case .common(let hold): StepName(try log.id(at: hold.sequence), member: hold.member)
        }
      guard explainedHolds.isDisjoint(with: [name, StepName(name.id)]) else { continue }
      found.append(
        StateDifference(
          kind: .hold, subject: name.id.text + (name.member.map { ", leg \($0)" } ?? ""),
          property: "reserves", old: before[key] ?? "nothing", new: after[key] ?? "nothing"))
    }
    return found.sorted { $0.subject < $1.subject }
  }

  private func differences(_ before: ClusterFacts, _ after: ClusterFacts) -> [StateDifference] {
    // The removal of a principal also removes its keys.
    let removed: [String] = before.access.keys.values.filter {
      after.access.rules[$0.principal] == nil
        && explainedSettings.contains(SettingName.permissions(of: $0.principal))
    }.map { SettingName.key($0.id) }
    let old: [String: String] = before.settings
    let new: [String: String] = after.settings
    return Set(old.keys).union(new.keys).subtracting(explainedSettings.union(removed)).sorted()
      .filter { old[$0] != new[$0] }
      .map {
        StateDifference(
          kind: .setting, subject: $0, property: "value", old: old[$0] ?? "none",
          new: new[$0] ?? "none")
      }
  }
}

extension Set {
  fileprivate mutating func set(_ element: Element, _ isMember: Bool) {
    if isMember { insert(element) } else { remove(element) }
  }
}

extension AgreedLog {
  /// Returns the id of an event that a replay has shown to be an operation.
  fileprivate func id(at sequence: EventSequence) throws(AuditError) -> TransactionID {
    try withBatch(index(containing: sequence) ?? .zero) { header, records in
      var cursor = RecordCursor(records)
      var record: Record?
      for _ in header.firstSequence.rawValue...sequence.rawValue {
        record = try? cursor.next(in: records)
      }
      guard let record, let client = try? ClientRecord(record, in: records) else {
        preconditionFailure("only an operation makes a hold")
      }
      return client.id(in: records)
    }
  }
}
