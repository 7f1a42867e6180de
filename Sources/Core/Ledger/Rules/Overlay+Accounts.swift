import LedgerRecords
import Bytes

/// The rules of accounts, currencies and periods.
extension Overlay {
  /// Opens an account. One that is adopted keeps its state, and whatever the opening leaves out.
  mutating func openAccount(
    _ opening: OpenAccount, by principal: [UInt8]?, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let slot = slot(opening.account, over: ledger)
    // An account with other decimals is not found, so this check must precede its creation.
    try checkDecimals(of: opening.account.currency, over: ledger)
    var terms = AccountTerms()
    if let state = slots[slot].state {
      try checkAdoption(of: state, named: opening.account.name, by: principal, over: ledger)
      terms = state.terms
      terms.isUnopened = false
      terms.version &+= 1
    } else {
      try checkRoom(for: 1, over: ledger)
    }

    terms.floor = opening.floor
    terms.ceiling = opening.ceiling ?? terms.ceiling
    if opening.metadata != nil { terms.metadataSequence = sequence }
    openIfNew(slot, over: ledger)
    set(terms, of: slot)
    if let spending = opening.spending { apply(spending, to: slot, over: ledger) }
  }

  mutating func change(
    _ change: ChangeAccount, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let slot = slot(change.account, over: ledger)
    guard let state = slots[slot].state else { throw unknown(slot, nil, over: ledger) }
    var terms = state.terms
    guard change.expectedVersion ?? terms.version == terms.version else {
      throw Rejection(.versionDiffers)
    }
    if ledger.cluster.hasSafeDefaults, !change.lifts, change.status?.weakens(terms.status) == true {
      throw Rejection(.stateStricter)
    }
    // Nothing can leave a closed account, and no hold on it can be captured.
    if change.status == .closed, checksLimits(of: slot, over: ledger) {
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
    if let spending = change.spending { apply(spending, to: slot, over: ledger) }
    terms.version &+= 1
    set(terms, of: slot)
  }

  mutating func define(
    _ definition: DefineCurrency, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard fixed(definition.currency, over: ledger) == nil else { throw Rejection(.currencyExists) }
    try checkDecimals(of: definition.currency, over: ledger)
    fix(definition.currency, over: ledger)
  }

  /// Applies a `check` leg, which sees the effects of earlier legs and changes nothing.
  mutating func check(_ check: CheckOperation, over ledger: borrowing LedgerState) throws(Rejection)
  {
    let slot = slot(check.account, over: ledger)
    guard let sums = slots[slot].state?.sums else { throw unknown(slot, nil, over: ledger) }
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

  mutating func close(_ closing: ClosePeriod, over ledger: borrowing LedgerState) throws(Rejection)
  {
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
  func checkDecimals(of currency: Currency, over ledger: borrowing LedgerState) throws(Rejection) {
    if let fixed = fixed(currency, over: ledger) {
      guard fixed == currency else { throw Rejection(.exponentMismatch) }
    } else if currency.isWide {
      let count = ledger.currencyList.wideCount + currencies.count(where: \.isWide)
      guard count < Currency.wideCountMax else { throw Rejection(.currenciesFull) }
    }
  }

  /// Rejects `count` new accounts if the ledger has no room for them.
  func checkRoom(for count: Int, over ledger: borrowing LedgerState) throws(Rejection) {
    precondition((0...2).contains(count), "a step names two accounts")
    guard accountCount(over: ledger) + count <= AccountKey.countMax else {
      throw Rejection(.accountsFull)
    }
  }
}
