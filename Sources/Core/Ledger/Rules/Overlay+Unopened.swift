import Bytes
import LedgerRecords

/// The rules of accounts that were never opened.
///
/// Such an account has no floor under the safe rules, so a mistyped name could create money. It
/// therefore trades only with its like, and its money reaches the books only by an adoption.
extension Overlay {
  /// Rejects new money between two accounts unless the rule `accounts.open` allows it.
  @inline(__always)
  mutating func checkKnown(_ parties: Pair, over ledger: borrowing LedgerState) throws(Rejection) {
    if ledger.cluster.separatesUnopened {
      if isOpened(parties.sender), isOpened(parties.receiver) { return }
      try checkUnopened(parties, over: ledger)
    } else if !ledger.cluster.opensAccounts {
      if slots[parties.sender].state == nil { throw unknown(parties.sender, .sender, over: ledger) }
      if slots[parties.receiver].state == nil {
        throw unknown(parties.receiver, .receiver, over: ledger)
      }
    }
  }

  /// Returns the rejection of an account that does not exist, or that was never opened.
  mutating func unknown(_ slot: Int, _ party: FaultyField?, over ledger: borrowing LedgerState)
    -> Rejection
  {
    var hints: RejectionHints = slots[slot].state == nil ? [] : .unopened
    if hints.isEmpty, ledger.cluster.hasSafeDefaults, isNameOpened(of: slot, over: ledger) {
      hints = .otherCurrency
    }
    return Rejection(.unknownAccount, of: party, hints: hints)
  }

  @inline(__always)
  private func isOpened(_ slot: Int) -> Bool { slots[slot].state?.terms.isUnopened == false }

  private mutating func checkUnopened(_ parties: Pair, over ledger: borrowing LedgerState)
    throws(Rejection)
  {
    // A client with credentials is an application, for which an unknown name is a mistake.
    let needsOpened: Bool = hasPrincipal || isOpened(parties.sender) || isOpened(parties.receiver)
    for (slot, party) in [(parties.sender, FaultyField.sender), (parties.receiver, .receiver)]
    where !isOpened(slot) {
      if needsOpened { throw unknown(slot, party, over: ledger) }
      if slots[slot].state == nil, isNameOpened(of: slot, over: ledger) {
        throw Rejection(.unknownAccount, of: party, hints: .otherCurrency)
      }
    }
  }

  /// Returns whether the name of an account is opened in any currency, with the changes.
  private mutating func isNameOpened(of slot: Int, over ledger: borrowing LedgerState) -> Bool {
    let sought: [UInt8] = name(of: slot, over: ledger)
    soughtNames.append(sought)
    if ledger.accounts.opened(named: sought) != nil { return true }
    for other in slots.indices where isOpened(other) && name(of: other, over: ledger) == sought {
      return true
    }
    return false
  }

  /// Rejects the opening of an account that exists, unless it adopts one that was created by use.
  /// Nobody has vouched for the money of such an account, so adopting that needs the role
  /// `accounts`. An open hold counts too, because its capture would bring money in.
  func checkAdoption(
    of state: AccountState, named name: [UInt8], by principal: [UInt8]?,
    over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard state.terms.isUnopened else { throw Rejection(.accountExists) }
    guard let principal, state.sums.balance != 0 || state.openHoldCount > 0 else { return }
    let client = String(decoding: principal, as: UTF8.self)
    guard ledger.cluster.access.grants(.accounts, to: client, for: name) else {
      throw Rejection(.accountExists, hints: .unopened)
    }
  }
}
