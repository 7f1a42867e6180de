import LedgerRecords
import Bytes

/// The rules of accounts, currencies and periods.
extension PendingOperation {
  /// Opens an account. One that is adopted keeps its state, and whatever the opening leaves out.
  mutating func openAccount(
    _ opening: OpenAccount, by principal: [UInt8]?, in ledger: inout LedgerState
  ) throws(Rejection) {
    let slot = slot(opening.account, in: &ledger)
    // An account with other decimals is not found, so this check must precede its creation.
    try checkDecimals(of: opening.account.currency, in: ledger)
    var terms = AccountTerms()
    if let number = slots[slot].number {
      let state: AccountState = ledger.accounts.state(number)
      try checkAdoption(of: state, named: opening.account.name, by: principal, in: ledger)
      terms = state.terms
      terms.isUnopened = false
      terms.version &+= 1
    } else {
      try checkRoom(for: 1, in: ledger)
    }

    terms.floor = opening.floor
    terms.ceiling = opening.ceiling ?? terms.ceiling
    if opening.metadata != nil { terms.metadataSequence = sequence }
    openIfNew(slot, in: &ledger)
    set(terms, of: slot, in: &ledger)
    if let spending = opening.spending { apply(spending, to: slot, in: &ledger) }
  }

  mutating func change(
    _ change: ChangeAccount, in ledger: inout LedgerState
  ) throws(Rejection) {
    let slot = slot(change.account, in: &ledger)
    guard let number = slots[slot].number else { throw unknown(slot, nil, in: ledger) }
    let state: AccountState = ledger.accounts.state(number)
    var terms = state.terms
    guard change.expectedVersion ?? terms.version == terms.version else {
      throw Rejection(.versionDiffers)
    }
    if ledger.cluster.hasSafeDefaults, !change.lifts, change.status?.weakens(terms.status) == true {
      throw Rejection(.stateStricter)
    }
    // Nothing can leave a closed account, and no hold on it can be captured.
    if change.status == .closed, checksLimits(of: slot, in: ledger) {
      guard state.sums.balance == 0 else { throw Rejection(.balanceNotZero) }
      guard state.openHoldCount == 0 else { throw Rejection(.holdsOpen) }
    }

    if let floor = change.floor { terms.floor = floor }
    // Whoever gives an account a floor has decided what it may spend, as an opening does.
    if terms.floor != .byRule { terms.isUnopened = false }
    if let ceiling = change.ceiling { terms.ceiling = ceiling }
    if let status = change.status { terms.status = status }
    if let metadata = change.metadata {
      terms.metadataSequence = metadata.isEmpty ? .zero : sequence
    }
    if let spending = change.spending { apply(spending, to: slot, in: &ledger) }
    terms.version &+= 1
    set(terms, of: slot, in: &ledger)
  }

  mutating func define(
    _ definition: DefineCurrency, in ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard fixed(definition.currency, in: ledger) == nil else { throw Rejection(.currencyExists) }
    try checkDecimals(of: definition.currency, in: ledger)
    fix(definition.currency, in: ledger)
  }

  /// Applies a `check` leg, which sees the effects of earlier legs and changes nothing.
  mutating func check(_ check: CheckOperation, in ledger: inout LedgerState) throws(Rejection) {
    let slot = slot(check.account, in: &ledger)
    guard exists(slot) else { throw unknown(slot, nil, in: ledger) }
    let sums: AccountSums = sums(of: slot, in: ledger)
    for (field, value) in check.conditions {
      let holds =
        switch field {
        case .entryCount: Int128(sums.entryCount) == value
        case .balanceMin: sums.balance >= value
        case .balanceMax: sums.balance <= value
        case .availableMin: sums.available >= value
        case .availableMax: sums.available <= value
        case .sender, .receiver, .through, .expectedAmount, .total, .amountMax: true
        }
      guard holds else { throw Rejection(.checkFailed, of: field) }
    }
  }

  mutating func close(_ closing: ClosePeriod, in ledger: borrowing LedgerState) throws(Rejection) {
    if let closed = ledger.cluster.closedThrough, closing.through <= closed {
      throw Rejection(.periodClosed, of: .through)
    }
    // The receiving node has put its zone into the record, so that all nodes compute the same days.
    guard closing.zone.name == ledger.cluster.zoneName else { throw Rejection(.zoneDiffers) }
    // The earliest possible time counts, so that no payment of today lands in a closed day.
    guard let now = ledger.batchTime.proven, closing.zone.day(at: now.earliest) > closing.through
    else {
      throw Rejection(.periodNotOver)
    }
    if let seen = closing.unchangedSince {
      // The ledger remembers only recent bookings. If they do not reach back, it assumes a change.
      let bookings: RecentBookings? = ledger.bookings(through: EventSequence(sequence.rawValue - 1))
      guard seen < sequence, bookings?.mayHaveChanged(closing, after: seen) == false else {
        throw Rejection(.periodChanged)
      }
    }
    closedThrough = closing.through
  }

  /// Rejects a currency whose code has other decimals, and a new one that has no room.
  func checkDecimals(of currency: Currency, in ledger: borrowing LedgerState) throws(Rejection) {
    if let fixed = fixed(currency, in: ledger) {
      guard fixed == currency else { throw Rejection(.exponentMismatch) }
    } else if currency.isWide {
      let count = ledger.currencyList.wideCount + currencies.count(where: \.isWide)
      guard count < Currency.wideCountMax else { throw Rejection(.currenciesFull) }
    }
  }

  /// Rejects `count` new accounts if the ledger has no room for them.
  func checkRoom(for count: Int, in ledger: borrowing LedgerState) throws(Rejection) {
    precondition((0...2).contains(count), "a step names two accounts")
    guard ledger.accounts.count + ledger.hidden.accountCount + count <= AccountKey.countMax else {
      throw Rejection(.accountsFull)
    }
  }
}
