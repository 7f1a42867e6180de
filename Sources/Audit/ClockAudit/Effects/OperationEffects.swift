import LedgerRecords
import Bytes
import HybridTime

/// How another order changes the money in one currency, in minor units. Differences in opposite
/// directions do not cancel out.
struct MoneyEffects: Hashable, Sendable {
  /// What payments, captures and refunds move only in the log's order, and only in the other.
  var movedLess: Int128 = 0, movedMore: Int128 = 0
  /// What holds reserve only in the log's order, and only in the other.
  var heldLess: Int128 = 0, heldMore: Int128 = 0
  /// What is moved in both orders, but booked on different days.
  var redated: Int128 = 0
}

/// An operation whose result is different in another order.
struct ChangedOperation: Sendable {
  /// The kind of difference. If several apply, the first case counts.
  enum Change: String, CaseIterable, Sendable {
    case rejected, accepted, amount, date
  }

  let sequence: EventSequence
  let id: TransactionID
  let type: String
  let change: Change
  let outcomes: (log: OutcomeCode, other: OutcomeCode)
  /// The operation's booking date in each order, or nil where it has no postings.
  let dates: (log: Day?, other: Day?)
  let money: [Currency: MoneyEffects]
  /// What happens to the operation in the other order, as a clause.
  var reason: String = ""
}

/// How another order changes the results of all operations. A request and its retries count once.
struct OperationEffects: Sendable {
  /// The search for the cause is slow, so it is done only for this many listed operations.
  private static let explainedCountMax: Int = 1000

  /// The number of operations with another position.
  private(set) var movedCount: Int = 0
  private(set) var counts: [ChangedOperation.Change: Int] = [:]
  private(set) var money: [Currency: MoneyEffects] = [:]
  /// The first changed operations, by their kind of change and then in the log's order.
  private(set) var affected: [ChangedOperation] = []
  let expiryCounts: (log: Int, other: Int)
  /// The number of accounts with another final balance.
  let finalBalanceCount: Int

  var changedCount: Int { counts.values.reduce(0, +) }

  init(_ both: Reordering, listed: Int) {
    expiryCounts = (both.log.expiryCount, both.other.expiryCount)
    finalBalanceCount = both.finalBalanceCount
    var first: [ChangedOperation.Change: [Int]] = [:]
    for index in both.positions.indices where both.operations.isCounted(index) {
      if both.positions[index] != index { movedCount += 1 }
      guard let change = both.change(of: index) else { continue }
      counts[change, default: 0] += 1
      both.addMoney(of: index, to: &money)
      if first[change]?.count ?? 0 < listed { first[change, default: []].append(index) }
    }
    var rejected: Set<TransactionID> = []
    for change in ChangedOperation.Change.allCases {
      for index in first[change, default: []].prefix(listed - affected.count) {
        var changed: ChangedOperation = both.changed(index, change)
        changed.reason = both.reason(
          for: changed, index, rejected, searches: affected.count < Self.explainedCountMax)
        if change == .rejected { rejected.insert(changed.id) }
        affected.append(changed)
      }
    }
  }
}

extension Reordering {
  private func counterpart(_ index: Int) -> Int { other.firstRequest(of: positions[index]) }

  private func dates(of index: Int) -> (log: Day?, other: Day?) {
    let position: Int = counterpart(index)
    return (
      log.postings(at: index).isEmpty
        ? nil : log.date(at: index, time: operations.stamp(index).correctedNanoseconds),
      other.postings(at: position).isEmpty ? nil : other.date(at: position, time: times[position])
    )
  }

  func change(of index: Int) -> ChangedOperation.Change? {
    let code = log.all[index].code
    let position = counterpart(index)
    guard code != .duplicate, code != .idReused || position == positions[index] else { return nil }
    guard (code == .applied) == (other.all[position].code == .applied) else {
      return code == .applied ? .rejected : .accepted
    }
    guard log.postings(at: index) == other.postings(at: position) else { return .amount }
    let dates: (log: Day?, other: Day?) = dates(of: index)
    return dates.log == dates.other ? nil : .date
  }

  func addMoney(of index: Int, to money: inout [Currency: MoneyEffects]) {
    struct Flow: Hashable {
      let sender: Int32, receiver: Int32
      let isHold: Bool
    }
    var flows: [Flow: (log: Int128, other: Int128)] = [:]
    func add(_ postings: ArraySlice<ReplayResults.Posting>, isLog: Bool) {
      for one in postings where one.type != .void {
        let flow = Flow(
          sender: one.sender, receiver: one.receiver, isHold: !one.type.movesMoney)
        if isLog {
          flows[flow, default: (0, 0)].log += one.minorUnits
        } else {
          flows[flow, default: (0, 0)].other += one.minorUnits
        }
      }
    }
    add(log.postings(at: index), isLog: true)
    add(other.postings(at: counterpart(index)), isLog: false)
    let dates: (log: Day?, other: Day?) = dates(of: index)
    for (flow, units) in flows {
      let currency: Currency = log.accounts.keys[Int(flow.sender)].currency
      let common: Int128 = min(units.log, units.other)
      var sums: MoneyEffects = money[currency] ?? MoneyEffects()
      if flow.isHold {
        sums.heldLess += units.log - common
        sums.heldMore += units.other - common
      } else {
        sums.movedLess += units.log - common
        sums.movedMore += units.other - common
        if dates.log != dates.other { sums.redated += common }
      }
      if sums != MoneyEffects() { money[currency] = sums }
    }
  }

  fileprivate func changed(_ index: Int, _ change: ChangedOperation.Change) -> ChangedOperation {
    let operation: ClientOperation = operations.operation(index)
    var money: [Currency: MoneyEffects] = [:]
    addMoney(of: index, to: &money)
    return ChangedOperation(
      sequence: operations.sequences[index], id: operation.id, type: operation.typeName,
      change: change, outcomes: (log.all[index].code, other.all[counterpart(index)].code),
      dates: dates(of: index), money: money)
  }

  /// Explains why an operation's result differs. `rejected` has the earlier operations that only
  /// the other order rejects.
  fileprivate func reason(
    for changed: ChangedOperation, _ index: Int, _ rejected: Set<TransactionID>, searches: Bool
  ) -> String {
    if changed.change == .amount { return "it has another amount" }
    if let before = changed.dates.log, let after = changed.dates.other {
      return "it is booked on \(after) instead of \(before)"
    }
    let isRejected: Bool = changed.change == .rejected
    let failure: ReplayResults.Result = isRejected ? other.all[counterpart(index)] : log.all[index]
    let operation: ClientOperation = operations.operation(index)
    let member: any OperationContent = operation.members[Int(failure.member)]
    let rejection = Rejection(failure.code)
    if rejection.isOfUnknownReference, let id = member.references.first?.id {
      let original: String = "its \(rejection.field ?? "") \(id.text)"
      guard isRejected else { return "\(original) is applied before it" }
      return rejected.contains(id) ? "\(original) is rejected" : "it comes before \(original)"
    }
    if failure.code == .periodClosed, let day = operation.valueDate {
      return "\(day) is \(isRejected ? "already" : "not yet") closed"
    }
    if failure.code == .totalNotReached {
      return "its sources \(isRejected ? "do not cover" : "cover") its total"
    }
    if failure.code == .aboveSpendingLimit {
      return "the sender's spending limit is \(isRejected ? "already" : "not") used up"
    }
    let logged: Int = operations.batch(of: index)
    let replayed: Int = partition(batchEnds.count) { batchEnds[$0] <= positions[index] }
    if operations.ruleChanges.contains(where: { ($0 <= logged) != ($0 <= replayed) }) {
      return "it comes \(replayed < logged ? "before" : "after") a change of the rules"
    }
    if failure.code == .unknownAccount {
      return isRejected ? "one of its accounts is not opened then" : "its accounts allow it then"
    }
    if failure.code == .insufficientFunds, searches, let account = member.accounts.first,
      let near = overtaken(by: index, funding: account, gains: !isRejected)
    {
      let neighbour: ClientOperation = operations.operation(near)
      return "it comes \(near < index ? "before" : "after") the \(neighbour.typeName) "
        + neighbour.id.text
    }
    return "other operations come before it"
  }
}
