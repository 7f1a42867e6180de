package import LedgerRecords

/// An account as it is after some event.
package struct AccountState: Hashable, Sendable {
  /// The sums of the account's entries.
  package internal(set) var sums = AccountSums()
  /// The account's limits and its status.
  package internal(set) var terms = AccountTerms()
  /// Number of open holds from or to the account. A hold may reserve nothing.
  package internal(set) var openHoldCount: UInt32 = 0
  /// The spending limits with what has been spent, or nil if the account has no limit.
  package internal(set) var allowances: Allowances?
}

/// The checks of an account's state and limits.
extension AccountTerms {
  /// Rejects an account whose state does not allow the step.
  @inline(__always)
  func checkOpen(as party: FaultyField, for step: OperationStep, in cluster: borrowing ClusterFacts)
    throws(Rejection)
  {
    switch status {
    case .open: return
    case .receiveOnly where party == .receiver || step.action == .capture: return
    case .frozen, .receiveOnly:
      guard !step.isForced else { return }
      let isBlocked: Bool = status == .receiveOnly && cluster.hasSafeDefaults
      throw Rejection(.accountFrozen, of: party, hints: isBlocked ? .blocked : [])
    case .closed: throw Rejection(.accountClosed, of: party)
    }
  }

  /// Returns whether `amount` may leave the account. `needsFunds` says that the cluster's rule
  /// forbids overdrafts. An amount of zero is always allowed, even below the floor.
  @inline(__always)
  func floorAllows(_ amount: Int128, from sums: AccountSums, needsFunds: Bool) -> Bool {
    guard let lowest = lowest(needsFunds: needsFunds) else { return true }
    return sums.available &- amount >= lowest || amount == 0
  }

  /// Returns whether `amount` may arrive.
  @inline(__always)
  func ceilingAllows(_ amount: Int128, to sums: AccountSums) -> Bool {
    guard let ceiling else { return true }
    return sums.balance &+ sums.heldIn &+ amount <= ceiling || amount == 0
  }
}
