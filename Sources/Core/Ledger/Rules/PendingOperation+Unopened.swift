import Bytes
import LedgerRecords

/// The rules of accounts that were never opened.
///
/// Such an account has no floor under the safe rules, so a mistyped name could create money. It
/// therefore trades only with its like, and its money reaches the books only by an adoption.
extension PendingOperation {
  /// Rejects new money between two accounts unless the rule `accounts.open` allows it.
  @inline(__always)
  mutating func checkKnown(_ parties: Pair, in ledger: borrowing LedgerState) throws(Rejection) {
    if ledger.cluster.separatesUnopened {
      if isOpened(parties.sender, in: ledger), isOpened(parties.receiver, in: ledger) { return }
      try checkUnopened(parties, in: ledger)
    } else if !ledger.cluster.opensAccounts {
      if !exists(parties.sender) { throw unknown(parties.sender, .sender, in: ledger) }
      if !exists(parties.receiver) {
        throw unknown(parties.receiver, .receiver, in: ledger)
      }
    }
  }

  /// Returns the rejection of an account that does not exist, or that was never opened.
  mutating func unknown(_ slot: Int, _ party: FaultyField?, in ledger: borrowing LedgerState)
    -> Rejection
  {
    var hints: RejectionHints = exists(slot) ? .unopened : []
    if hints.isEmpty, ledger.cluster.hasSafeDefaults, isNameOpened(of: slot, in: ledger) {
      hints = .otherCurrency
    }
    return Rejection(.unknownAccount, of: party, hints: hints)
  }

  @inline(__always)
  private func isOpened(_ slot: Int, in ledger: borrowing LedgerState) -> Bool {
    exists(slot) && !terms(of: slot, in: ledger).isUnopened
  }

  private mutating func checkUnopened(_ parties: Pair, in ledger: borrowing LedgerState)
    throws(Rejection)
  {
    // A client with credentials is an application, for which an unknown name is a mistake.
    let needsOpened: Bool =
      hasPrincipal || isOpened(parties.sender, in: ledger) || isOpened(parties.receiver, in: ledger)
    try checkUnopened(parties.sender, as: .sender, needsOpened: needsOpened, in: ledger)
    try checkUnopened(parties.receiver, as: .receiver, needsOpened: needsOpened, in: ledger)
  }

  @inline(__always)
  private mutating func checkUnopened(
    _ slot: Int, as party: FaultyField, needsOpened: Bool, in ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard !isOpened(slot, in: ledger) else { return }
    if needsOpened { throw unknown(slot, party, in: ledger) }
    if !exists(slot), isNameOpened(of: slot, in: ledger) {
      throw Rejection(.unknownAccount, of: party, hints: .otherCurrency)
    }
  }

  /// Returns whether the name of an account is opened in any currency, with the changes.
  private mutating func isNameOpened(of slot: Int, in ledger: borrowing LedgerState) -> Bool {
    let sought: [UInt8] = name(of: slot, in: ledger)
    soughtNames.append(sought)
    if ledger.accounts.opened(named: sought) != nil { return true }
    for other in 0..<slots.count
    where isOpened(other, in: ledger) && name(of: other, in: ledger) == sought {
      return true
    }
    return false
  }

  /// Rejects the opening of an account that exists, unless it adopts one that was created by use.
  /// Nobody has vouched for the money of such an account, so adopting that needs the role
  /// `accounts`. An open hold counts too, because its capture would bring money in.
  func checkAdoption(
    of state: AccountState, named name: [UInt8], by principal: [UInt8]?,
    in ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard state.terms.isUnopened else { throw Rejection(.accountExists) }
    guard let principal, state.sums.balance != 0 || state.openHoldCount > 0 else { return }
    let client = String(decoding: principal, as: UTF8.self)
    guard ledger.cluster.access.grants(.accounts, to: client, for: name) else {
      throw Rejection(.accountExists, hints: .unopened)
    }
  }
}
