package import Bytes
package import Ledger

/// The reference model of the ledger: all rules, written plainly and slowly.
///
/// Tests and the simulator compare every outcome, entry and account with it. It shares nothing with
/// `LedgerState` except the decoding of records.
package struct ModelLedger {
  /// An entry with the sums after it, minor units.
  package struct Line: Hashable, Sendable {
    /// The event that made it.
    package let sequence: UInt64
    /// The signed change of the balance.
    package let change: Int128
    /// Sum of the credits.
    package let received: Int128
    /// Sum of the debits.
    package let sent: Int128

    /// Received − sent.
    package var balance: Int128 { received - sent }

    /// The same facts of the ledger's entry.
    package init(_ entry: Entry) {
      self.init(entry.sequence.rawValue, entry.change, entry.sums.received, entry.sums.sent)
    }

    fileprivate init(_ sequence: UInt64, _ change: Int128, _ received: Int128, _ sent: Int128) {
      (self.sequence, self.change, self.received, self.sent) = (sequence, change, received, sent)
    }
  }

  /// An account.
  package struct Account: Sendable {
    /// All its entries.
    package fileprivate(set) var lines: [Line] = []
    fileprivate var floor = AccountFloor.byRule
    fileprivate var ceiling: Int64?
    fileprivate var status = AccountStatus.open
    fileprivate var version: UInt64 = 1
    fileprivate var metadataSequence: UInt64 = 0

    /// Minor units.
    package var balance: Int128 { lines.last?.balance ?? 0 }

    /// Whether the ledger has the same facts.
    package func agrees(with state: AccountState) -> Bool {
      let (sums, terms) = (state.sums, state.terms)
      return (sums.balance, sums.received, Int(sums.entryCount))
        == (balance, lines.last?.received ?? 0, lines.count)
        && (terms.floor, terms.ceiling, terms.status, terms.version)
          == (floor, ceiling, status, version)
        && terms.metadataSequence.rawValue == metadataSequence
    }
  }

  /// One event and its outcome.
  package struct Event: Sendable {
    /// What a client asked for; nil for other kinds of events.
    package let operation: ClientOperation?
    /// The outcome.
    package fileprivate(set) var code: OutcomeCode
    /// The account at fault, where the code does not say which.
    package fileprivate(set) var party: PaymentParty?
    /// The entries that it made.
    package fileprivate(set) var lines: [Line] = []
  }

  /// All events; element 0 has sequence 1.
  package private(set) var events: [Event] = []
  /// All accounts.
  package private(set) var accounts: [AccountKey: Account] = [:]
  /// Number of payments that were applied.
  package private(set) var appliedCount: UInt64 = 0
  /// Number of payments that repeated an earlier one.
  package private(set) var duplicateCount: UInt64 = 0
  private var firsts: [TransactionID: Int] = [:]
  private var decimals: [String: Int] = [:]
  private var mayOverdraw = true
  private var paymentsOpenAccounts = true

  /// An empty ledger.
  package init() {}

  /// The event with that sequence, or nil.
  package subscript(sequence: EventSequence) -> Event? {
    sequence > .zero && sequence.rawValue <= UInt64(events.count)
      ? events[Int(sequence.rawValue) - 1] : nil
  }

  /// The first operation with an id, and its sequence. Nil if the id is unused.
  package func first(_ id: TransactionID) -> (sequence: EventSequence, event: Event)? {
    firsts[id].map { (EventSequence(UInt64($0) + 1), events[$0]) }
  }

  /// Applies the records of the next batch.
  package mutating func apply(_ records: [UInt8]) throws(DecodeError) {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    var changes: [PolicyChange] = []
    while let record = try cursor.next(in: span) {
      if let client = try ClientRecord(record, in: span) {
        events.append(settle(client.operation(in: span)))
      } else {
        if record.kind == .policy { changes.append(try PolicyChange(record.body, in: span)) }
        events.append(Event(operation: nil, code: .noted))
      }
    }
    // A rule holds from the next batch on.
    for change in changes {
      if change.key == .overdraft { mayOverdraw = change.value == 1 }
      if change.key == .accountsOpen { paymentsOpenAccounts = change.value == 1 }
    }
  }

  /// The sequence of the event that is being applied.
  private var sequence: UInt64 { UInt64(events.count) + 1 }

  private mutating func settle(_ operation: ClientOperation) -> Event {
    var event = Event(operation: operation, code: .applied)
    let isPayment = operation.content is PaymentOperation
    if let first = firsts[operation.id], let earlier = events[first].operation {
      let isSame = operation.content.asks(as: earlier.content)
      if isSame, isPayment { duplicateCount += 1 }
      event.code = isSame ? .duplicate : .idReused
      return event
    }
    firsts[operation.id] = events.count
    switch operation.content {
    case let payment as PaymentOperation: pay(payment, &event)
    case let opening as OpenAccount: event.code = open(opening)
    case let change as ChangeAccount: event.code = self.change(change)
    case let definition as DefineCurrency: event.code = define(definition.currency)
    default: preconditionFailure("the model has no rule for \(operation.typeName)")
    }
    if isPayment, event.code == .applied { appliedCount += 1 }
    return event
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
    if accounts[opening.account] != nil { return .accountExists }
    decimals[currency.code] = currency.exponent
    accounts[opening.account] = Account(
      floor: opening.floor, ceiling: opening.ceiling,
      metadataSequence: opening.metadata == nil ? 0 : sequence)
    return .applied
  }

  private mutating func change(_ change: ChangeAccount) -> OutcomeCode {
    guard var account = accounts[change.account] else { return .unknownAccount }
    if let expected = change.expectedVersion, expected != account.version { return .versionDiffers }
    if change.status == .closed, account.balance != 0 { return .balanceNotZero }
    account.floor = change.floor ?? account.floor
    if case .some(let ceiling) = change.ceiling { account.ceiling = ceiling }
    account.status = change.status ?? account.status
    if let metadata = change.metadata { account.metadataSequence = metadata.isEmpty ? 0 : sequence }
    account.version += 1
    accounts[change.account] = account
    return .applied
  }

  private mutating func pay(_ payment: PaymentOperation, _ event: inout Event) {
    let amount = amount(of: payment)
    if let (code, party) = fault(of: payment, amount) {
      (event.code, event.party) = (code, party)
      return
    }
    decimals[payment.sender.currency.code] = payment.sender.currency.exponent
    for (key, sent, received) in [(payment.sender, amount, 0), (payment.receiver, 0, amount)] {
      let last = accounts[key]?.lines.last
      let line = Line(
        sequence, received - sent, (last?.received ?? 0) + received, (last?.sent ?? 0) + sent)
      accounts[key, default: Account()].lines.append(line)
      event.lines.append(line)
    }
  }

  private func amount(of payment: PaymentOperation) -> Int128 {
    let sender = accounts[payment.sender] ?? Account()
    let receiver = accounts[payment.receiver] ?? Account()
    var spare = sender.balance
    if case .amount(let floor) = sender.floor, floor > 0 { spare -= Int128(floor) }
    let room = Int128(receiver.ceiling ?? 0) - receiver.balance
    let asked = Int128(payment.minorUnits)
    return switch payment.balancing {
    case nil: asked
    case .sender: max(0, min(asked, spare))
    case .receiver: max(0, min(asked, room))
    case .both: max(0, min(asked, spare, room))
    }
  }

  private func fault(
    of payment: PaymentOperation, _ amount: Int128
  ) -> (OutcomeCode, PaymentParty?)? {
    if payment.sender == payment.receiver { return (.sameAccount, nil) }
    if hasOtherDecimals(payment.sender.currency) { return (.exponentMismatch, nil) }
    let parties = [(payment.sender, PaymentParty.sender), (payment.receiver, .receiver)]
    for (key, party) in parties where accounts[key] == nil && !paymentsOpenAccounts {
      return (.unknownAccount, party)
    }
    for (key, party) in parties {
      if accounts[key]?.status == .frozen { return (.accountFrozen, party) }
      if accounts[key]?.status == .closed { return (.accountClosed, party) }
    }
    if amount == 0 { return nil }
    let sender = accounts[payment.sender] ?? Account()
    let left = sender.balance - amount
    switch sender.floor {
    case .byRule: if !mayOverdraw, left < 0 { return (.insufficientFunds, nil) }
    case .amount(let floor): if left < floor { return (.insufficientFunds, nil) }
    case .unlimited: break
    }
    if let receiver = accounts[payment.receiver], let ceiling = receiver.ceiling,
      receiver.balance + amount > ceiling
    {
      return (.aboveCeiling, nil)
    }
    return nil
  }
}

extension OperationContent {
  /// Whether both are the same request.
  package func asks(as other: any OperationContent) -> Bool {
    (other as? Self)?.asRequested == asRequested
  }
}
