import Bytes

/// The rules of accounts and currencies.
extension Overlay {
  mutating func openAccount(_ opening: OpenAccount, over ledger: borrowing LedgerState)
    throws(Rejection)
  {
    let slot = slot(opening.account, over: ledger)
    try checkDecimals(of: opening.account.currency, over: ledger)
    guard slots[slot].state == nil else { throw Rejection(.accountExists) }
    try checkRoom(for: 1, over: ledger)

    var terms = AccountTerms()
    (terms.floor, terms.ceiling) = (opening.floor, opening.ceiling)
    if opening.metadata != nil { terms.metadataSequence = sequence }
    openIfNew(slot, over: ledger)
    set(terms, of: slot)
  }

  mutating func change(
    _ change: ChangeAccount, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let slot = slot(change.account, over: ledger)
    guard let state = slots[slot].state else { throw Rejection(.unknownAccount) }
    var terms = state.terms
    guard change.expectedVersion ?? terms.version == terms.version else {
      throw Rejection(.versionDiffers)
    }
    if change.status == .closed, checksLimits(of: slot, over: ledger) {
      guard state.sums.balance == 0 else { throw Rejection(.balanceNotZero) }
      guard state.openHoldCount == 0 else { throw Rejection(.holdsOpen) }
    }

    if let floor = change.floor { terms.floor = floor }
    if let ceiling = change.ceiling { terms.ceiling = ceiling }
    if let status = change.status { terms.status = status }
    if let metadata = change.metadata {
      terms.metadataSequence = metadata.isEmpty ? .zero : sequence
    }
    terms.version &+= 1
    set(terms, of: slot)
  }

  mutating func define(
    _ definition: DefineCurrency, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard fixed(definition.currency, over: ledger) == nil else { throw Rejection(.currencyExists) }
    fix(definition.currency, over: ledger)
  }

  /// Rejects a currency whose code has other decimals.
  func checkDecimals(of currency: Currency, over ledger: borrowing LedgerState) throws(Rejection) {
    guard fixed(currency, over: ledger) ?? currency == currency else {
      throw Rejection(.exponentMismatch)
    }
  }

  /// Rejects `count` new accounts if the ledger has no room for them.
  func checkRoom(for count: Int, over ledger: borrowing LedgerState) throws(Rejection) {
    guard accountCount(over: ledger) + count <= AccountKey.countMax else {
      throw Rejection(.accountsFull)
    }
  }
}
