package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger

/// The reference model of the ledger: all rules, written plainly and slowly.
///
/// Tests and the simulator compare every outcome, entry and account with it. It shares nothing with
/// `LedgerState` except the decoding of records.
package struct ModelLedger {
  /// An entry with the sums after it, in minor units.
  package struct Line: Hashable, Sendable {
    /// The event that made the entry.
    package internal(set) var sequence: UInt64 = 0
    /// What the entry's step did.
    package internal(set) var type = StepType.payment
    /// The leg of a group that made the entry.
    package internal(set) var member: Int?
    /// The signed change of the balance.
    package internal(set) var change: Int128 = 0
    /// The sum of the credits.
    package internal(set) var received: Int128 = 0
    /// The sum of the debits.
    package internal(set) var sent: Int128 = 0
    /// What open holds have reserved for the account.
    package internal(set) var heldIn: Int128 = 0
    /// What open holds have reserved of its money.
    package internal(set) var heldOut: Int128 = 0

    /// The balance, which is received minus sent.
    package var balance: Int128 { received - sent }

    init() {}

    /// Converts an entry of the real ledger, for comparison.
    package init(_ entry: Entry) {
      sequence = entry.sequence.rawValue
      type = entry.type
      member = entry.step?.member
      change = entry.change
      received = entry.sums.received
      sent = entry.sums.sent
      heldIn = entry.sums.heldIn
      heldOut = entry.sums.heldOut
    }
  }

  package struct Account: Sendable {
    /// All the account's entries.
    package internal(set) var lines: [Line] = []
    var floor = AccountFloor.byRule
    var ceiling: Int128?
    var status = AccountStatus.open
    var isOpened: Bool = true
    var version: UInt64 = 1
    var metadataSequence: UInt64 = 0
    /// The spending limits, by ascending period.
    var spending: [Spending] = []

    /// The sums after the account's last entry.
    package var last: Line { lines.last ?? Line() }
    /// The balance in minor units.
    package var balance: Int128 { last.balance }

    /// Returns whether the real ledger's account has the same values.
    package func agrees(with state: AccountState) -> Bool {
      let sums = state.sums
      let terms = state.terms
      return (sums.balance, sums.received, Int(sums.entryCount))
        == (balance, last.received, lines.count)
        && (sums.heldIn, sums.heldOut) == (last.heldIn, last.heldOut)
        && (terms.floor, terms.ceiling, terms.status, terms.version)
          == (floor, ceiling, status, version)
        && terms.metadataSequence.rawValue == metadataSequence && terms.isUnopened != isOpened
        && spending.elementsEqual(state.allowances?.all ?? []) { $0.agrees(with: $1) }
    }
  }

  /// One event and its outcome.
  package struct Event: Sendable {
    /// What a client asked for, or nil for other kinds of events.
    package let operation: ClientOperation?
    package internal(set) var code: OutcomeCode
    /// The field at fault, where the code does not say which.
    package internal(set) var faulty: FaultyField?
    /// The member that a group was rejected for.
    package internal(set) var member: Int?
    /// The event's corrected time, in nanoseconds since 1970.
    package internal(set) var time: Int64 = 0
    /// The entries that the event made.
    package internal(set) var lines: [Line] = []
  }

  /// All events; element 0 has sequence 1.
  package internal(set) var events: [Event] = []
  package internal(set) var accounts: [AccountKey: Account] = [:]
  /// The number of payments that were applied.
  package internal(set) var appliedCount: UInt64 = 0
  /// The number of payments that repeated an earlier one.
  package internal(set) var duplicateCount: UInt64 = 0
  var firsts: [TransactionID: Int] = [:]
  private var decimals: [String: Int] = [:]
  /// For each currency code, the total that has counted toward `balance_overflow`.
  package var turnovers: [String: Int128] = [:]
  private var mayOverdraw = true
  /// The rule `accounts.open`.
  private var creation: String = "yes"
  private var permissions: [String: [AccessRule]] = [:]
  /// The principal of the operation that is being applied.
  private var principal: String?
  /// All holds, payments and captures.
  package internal(set) var steps: [StepID: Step] = [:]
  /// The open holds.
  package internal(set) var openHolds: Set<StepID> = []
  var openHoldsMax = 10_000_000
  var featureLevel: Int64 = 1
  private var voterCount: Int?
  /// The zone of the last closing or change of the rule.
  var zone = BookZone.utc
  /// The event that last changed the rule for the time zone.
  var zoneSequence: UInt64 = 0
  /// The applied closings with their events.
  package internal(set) var closings: [(sequence: UInt64, closing: ClosePeriod)] = []
  /// The timestamp of the current batch, if it is reliable enough to start timeouts.
  var clock: Stamp?
  /// The day of the current batch in UTC, and the latest era of any batch.
  var today: Int = 0
  var era: UInt32 = 0
  /// The member that is being applied.
  var member: Int?
  /// The total of the current group, and the postings of its legs that share it.
  var shared: (total: DecimalAmount, taken: [(currency: Currency, units: Int128)])?
  /// The changes that the current operation has made, so that they can be undone.
  var undo: [Undo] = []
  /// The entries of the current operation.
  var lines: [Line] = []

  /// Creates an empty ledger.
  package init() {}

  /// Returns the event with that sequence, or nil.
  package subscript(sequence: EventSequence) -> Event? {
    sequence > .zero && sequence.rawValue <= UInt64(events.count)
      ? events[Int(sequence.rawValue) - 1] : nil
  }

  /// Returns the first operation with an id, and its sequence. Returns nil if the id is unused.
  package func first(_ id: TransactionID) -> (sequence: EventSequence, event: Event)? {
    firsts[id].map { (EventSequence(UInt64($0) + 1), events[$0]) }
  }

  /// Applies the records of the next batch, which was closed at `stamp`.
  package mutating func apply(_ records: [UInt8], stamp: Stamp) throws(DecodeError) {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    var changes: [PolicyChange] = []
    var newZone: BookZone?
    var newPermissions: [String: [AccessRule]] = permissions
    let isGood = [.synchronized, .holdover].contains(stamp.reading.status)
    clock = isGood && stamp.reading.reference != .local || voterCount == 1 ? stamp : nil
    startTimeouts()
    takeDay(of: stamp)
    while let record = try cursor.next(in: span) {
      undo = []
      lines = []
      if let client = try ClientRecord(record, in: span) {
        events.append(settle(client.operation(in: span)))
        events[events.count - 1].time = client.stamp.correctedNanoseconds
        continue
      }
      var code = OutcomeCode.noted
      switch try LogEvent(record, in: span) {
      case .policy(let change): changes.append(change)
      case .zone(let change):
        newZone = change.zone
        zoneSequence = sequence
      case .membership(let change): voterCount = change.voters.count + change.outgoing.count
      case .expiry(let expiry): code = expire(expiry.hold) ? .applied : .noted
      case .access(let change):
        if case .setRules(let name, let rules) = change.action { newPermissions[name] = rules }
      case .payment, .clockReport, .beacon, .leadership, .operation, .restoreMark: break
      }
      events.append(Event(operation: nil, code: code, lines: lines))
    }
    // A rule holds from the next batch on.
    zone = newZone ?? zone
    permissions = newPermissions
    for change in changes {
      if change.key == .overdraft { mayOverdraw = change.value == 1 }
      if change.key == .accountsOpen { creation = change.key.text(of: change.value) }
      if change.key == .featureLevel { featureLevel = change.value }
      if change.key == .openHoldsMax { openHoldsMax = Int(change.value) }
    }
  }

  /// The sequence of the event that is being applied.
  var sequence: UInt64 { UInt64(events.count) + 1 }

  private mutating func settle(_ operation: ClientOperation) -> Event {
    var event = Event(operation: operation, code: .applied)
    let isPayment = operation.content is PaymentOperation
    if let first = firsts[operation.id], let earlier = events[first].operation {
      let isSame =
        operation.content.asks(as: earlier.content) && operation.valueDate == earlier.valueDate
      if isSame, isPayment { duplicateCount += 1 }
      event.code = isSame ? .duplicate : .idReused
      return event
    }
    firsts[operation.id] = events.count
    principal = operation.principal
    let before = (decimals, turnovers)
    if let (code, party) = apply(operation.content, of: operation) {
      event.code = code
      event.faulty = party
      event.member = member
      takeBack()
      (decimals, turnovers) = before
    }
    event.lines = lines
    member = nil
    if isPayment, event.code == .applied { appliedCount += 1 }
    return event
  }

  /// A code, and the field at fault.
  typealias Fault = (OutcomeCode, FaultyField?)

  /// Applies an operation or a member. After a fault, some changes may have been made.
  private mutating func apply(_ content: any OperationContent, of whole: ClientOperation) -> Fault?
  {
    func fault(_ code: OutcomeCode) -> Fault? { code == .applied ? nil : (code, nil) }
    /// Returns the content as the type of its kind.
    func typed<Content: OperationContent>(_: Content.Type = Content.self) -> Content {
      guard let typed = content as? Content else { preconditionFailure("a kind has one type") }
      return typed
    }
    if let date = whole.valueDate, isClosed(date) { return fault(.periodClosed) }
    // No `default`: a new kind does not compile without its rule.
    switch type(of: content).kind {
    case .payment, .detailedPayment: return pay(typed())
    case .openAccount: return fault(open(typed()))
    case .changeAccount: return fault(change(typed()))
    case .defineCurrency: return fault(define(typed(DefineCurrency.self).currency))
    case .hold: return hold(typed())
    case .adjustHold: return adjust(typed(), whole.scope)
    case .capture: return capture(typed(), of: whole)
    case .void: return void(typed(VoidOperation.self).hold, whole.scope)
    case .refund: return refund(typed(), whole.scope)
    case .check: return check(typed())
    case .closePeriod: return close(typed())
    case .annotate: return fault(annotate(typed()))
    case .group:
      shared = content.total.map { ($0, []) }
      for (place, content) in content.members.enumerated() {
        member = place
        if let fault = apply(content, of: whole) { return fault }
      }
      member = nil
      return isTotalReached ? nil : fault(.totalNotReached)
    case .clockReport, .beacon, .membership, .policy, .leadership, .clockMeasurement, .logProgress,
      .nodeEvent, .access, .expiry, .zone, .restoreMark:
      preconditionFailure("no client sends these")
    }
  }

  private func annotate(_ annotation: Annotation) -> OutcomeCode {
    guard let index = firsts[annotation.target], index < events.count,
      events[index].code == .applied,
      events[index].operation?.fingerprint == annotation.approvedFingerprint
    else { return .operationUnknown }
    return .applied
  }

  private func hasOtherDecimals(_ currency: Currency) -> Bool {
    decimals[currency.code].map { $0 != currency.exponent } ?? false
  }

  private mutating func define(_ currency: Currency) -> OutcomeCode {
    if decimals[currency.code] != nil { return .currencyExists }
    decimals[currency.code] = currency.exponent
    return .applied
  }

  private mutating func open(_ opening: OpenAccount) -> OutcomeCode {
    let currency = opening.account.currency
    if hasOtherDecimals(currency) { return .exponentMismatch }
    if let account = accounts[opening.account] { return adopt(account, opening) }
    decimals[currency.code] = currency.exponent
    undo.append(.opening(opening.account))
    accounts[opening.account] = Account(
      floor: opening.floor, ceiling: opening.ceiling,
      metadataSequence: opening.metadata == nil ? 0 : sequence,
      spending: spending(after: opening.spending, for: opening.account))
    return .applied
  }

  private mutating func adopt(_ account: Account, _ opening: OpenAccount) -> OutcomeCode {
    let key: AccountKey = opening.account
    let isHeld: Bool = openHolds.contains { steps[$0]?.accounts.contains(key) == true }
    let rules: [AccessRule] = principal.map { permissions[$0] ?? [] } ?? [AccessRule(.accounts)]
    let hasRole: Bool = rules.contains { $0.role == .accounts && covers([$0.prefix], key) }
    guard !account.isOpened, hasRole || account.balance == 0 && !isHeld else {
      return .accountExists
    }
    var same = ChangeAccount(key)
    same.floor = opening.floor
    same.ceiling = opening.ceiling.map { $0 }
    same.metadata = opening.metadata
    same.spending = opening.spending
    defer { accounts[key]?.isOpened = true }
    return change(same)
  }

  private mutating func change(_ change: ChangeAccount) -> OutcomeCode {
    guard var account = accounts[change.account] else { return .unknownAccount }
    if let expected = change.expectedVersion, expected != account.version { return .versionDiffers }
    let strictness: [AccountStatus?] = [.receiveOnly, .frozen, .closed]
    if featureLevel >= 10, !change.lifts, let new = strictness.firstIndex(of: change.status),
      new < strictness.firstIndex(of: account.status) ?? 0
    {
      return .stateStricter
    }
    if change.status == .closed, account.balance != 0 { return .balanceNotZero }
    let isHeld = { [steps] (id: StepID) in steps[id]?.accounts.contains(change.account) == true }
    if change.status == .closed, openHolds.contains(where: isHeld) { return .holdsOpen }
    undo.append(.account(change.account, account))
    account.floor = change.floor ?? account.floor
    if let floor = change.floor, floor != .byRule { account.isOpened = true }
    if case .some(let ceiling) = change.ceiling { account.ceiling = ceiling }
    account.status = change.status ?? account.status
    if let metadata = change.metadata { account.metadataSequence = metadata.isEmpty ? 0 : sequence }
    account.spending = spending(after: change.spending, for: change.account)
    account.version += 1
    accounts[change.account] = account
    return .applied
  }

  private func check(_ check: CheckOperation) -> Fault? {
    guard let account = accounts[check.account] else { return (.unknownAccount, nil) }
    let values = check.values
    let available = account.balance - account.last.heldOut
    let broken: [(FaultyField, Bool)] = [
      (.entryCount, values[.entryCount].map { $0 != account.lines.count } ?? false),
      (.balanceMin, account.balance < values[.balanceMin] ?? .min),
      (.balanceMax, account.balance > values[.balanceMax] ?? .max),
      (.availableMin, available < values[.availableMin] ?? .min),
      (.availableMax, available > values[.availableMax] ?? .max),
    ]
    return broken.first(where: \.1).map { (.checkFailed, $0.0) }
  }

  private mutating func pay(_ payment: PaymentOperation) -> Fault? {
    if let fault = fault(of: payment.rest, in: payment.sender.currency) { return fault }
    let amount = amount(of: payment)
    if payment.isAll, amount > payment.minorUnits { return (.aboveAmountMax, nil) }
    take(amount, in: payment.sender.currency, for: payment.rest)
    if let fault = fault(
      from: payment.sender, to: payment.receiver, amount, isForced: payment.isForced)
    {
      return fault
    }
    post(.payment, payment.accounts, moved: amount)
    set(present, Step(type: .payment, accounts: payment.accounts, amount: amount))
    return nil
  }

  /// Makes the entries of a step from the first account to the second.
  mutating func post(_ type: StepType, _ keys: [AccountKey], moved: Int128, held: Int128 = 0) {
    decimals[keys[0].currency.code] = keys[0].currency.exponent
    for (key, isSender) in zip(keys, [true, false]) {
      undo.append(accounts[key] == nil ? .opening(key) : .line(key))
      var line = accounts[key]?.last ?? Line()
      line.sequence = sequence
      line.type = type
      line.member = member
      if isSender {
        (line.change, line.sent, line.heldOut) = (-moved, line.sent + moved, line.heldOut + held)
      } else {
        (line.change, line.received) = (moved, line.received + moved)
        line.heldIn += held
      }
      let created = Account(isOpened: featureLevel < 10)
      accounts[key, default: created].lines.append(line)
      lines.append(line)
    }
  }

  func amount(of payment: PaymentOperation) -> Int128 {
    let sender = accounts[payment.sender] ?? Account()
    let receiver = accounts[payment.receiver] ?? Account()
    var spare = sender.balance - sender.last.heldOut
    if case .amount(let floor) = sender.floor, floor > 0 { spare -= floor }
    for now in spending(of: payment.sender) {
      spare = min(spare, now.limit.minorUnits - now.spent)
    }
    let room = (receiver.ceiling ?? 0) - receiver.balance - receiver.last.heldIn
    let stated: Int128 = payment.isAll && featureLevel >= 10 ? .max : payment.minorUnits
    let asked: Int128 = units(of: payment.rest, in: payment.sender.currency) ?? stated
    return switch payment.balancing {
    case nil: asked
    case .sender: max(0, min(asked, spare))
    case .receiver: max(0, min(asked, room))
    case .both: max(0, min(asked, spare, room))
    }
  }

  /// Returns why an amount cannot be moved or held. If it can, it counts toward the turnover and
  /// the spending limit.
  mutating func fault(
    from: AccountKey, to: AccountKey, _ amount: Int128, isForced: Bool, isRefund: Bool = false,
    hold: StepID? = nil
  )
    -> Fault?
  {
    if from == to { return (.sameAccount, nil) }
    if hasOtherDecimals(from.currency) { return (.exponentMismatch, nil) }
    let parties = [(from, FaultyField.sender), (to, .receiver)]
    if !isRefund, let fault = unknownParty(from: from, to: to) { return fault }
    for (key, party) in parties {
      let blocked: [AccountStatus?] = party == .sender ? [.frozen, .receiveOnly] : [.frozen]
      if blocked.contains(accounts[key]?.status), !isForced { return (.accountFrozen, party) }
      if accounts[key]?.status == .closed { return (.accountClosed, party) }
    }
    let isAllowed: Bool = isRefund || spend(amount, from: from, for: hold)
    if amount == 0 { return nil }
    if isForced { return addTurnover(amount, from.currency) }
    let sender = accounts[from] ?? Account()
    let left = sender.balance - sender.last.heldOut - amount
    switch sender.floor {
    case .byRule where creation == "safe" && accounts[from]?.isOpened != true: break
    case .byRule: if !mayOverdraw, left < 0 { return (.insufficientFunds, nil) }
    case .amount(let floor): if left < floor { return (.insufficientFunds, nil) }
    case .unlimited: break
    }
    if !isAllowed { return (.aboveSpendingLimit, nil) }
    if let receiver = accounts[to], let ceiling = receiver.ceiling,
      receiver.balance + receiver.last.heldIn + amount > ceiling
    {
      return (.aboveCeiling, nil)
    }
    return addTurnover(amount, from.currency)
  }

  /// Returns the first account that the rule `accounts.open` keeps from this transfer.
  func unknownParty(from: AccountKey, to: AccountKey) -> Fault? {
    func isOpened(_ key: AccountKey) -> Bool { accounts[key]?.isOpened == true }
    for (key, party) in [(from, FaultyField.sender), (to, .receiver)] {
      if creation == "no", accounts[key] == nil { return (.unknownAccount, party) }
      guard creation == "safe", !isOpened(key) else { continue }
      if principal != nil || isOpened(from) || isOpened(to) { return (.unknownAccount, party) }
      if accounts[key] == nil, accounts.contains(where: { $0.name == key.name && $1.isOpened }) {
        return (.unknownAccount, party)
      }
    }
    return nil
  }

  private mutating func addTurnover(_ amount: Int128, _ currency: Currency) -> Fault? {
    guard currency.isWide || amount >= 1 << 63 else { return nil }
    turnovers[currency.code, default: 0] += amount
    return "\(turnovers[currency.code] ?? 0)".count > 38 ? (.balanceOverflow, nil) : nil
  }
}

extension OperationContent {
  /// Returns whether two operations are the same request.
  package func asks(as other: any OperationContent) -> Bool {
    (other as? Self)?.asRequested == asRequested
  }
}
