package import LedgerRecords
import Bytes

/// Decides payments by the ledger's rules against a copy of some accounts.
///
/// Unlike a ``DryRunLedger`` it remembers neither ids nor entries, so its memory does not grow with
/// the number of payments. It knows nothing of closed days, and no spending limit resets in it.
package struct PaymentForecast: ~Copyable {
  private var ledger: LedgerState
  private var pending = PendingOperation()

  /// Creates a forecast without accounts, under the rules `accounts.open` and `accounts.overdraft`
  /// of a policy. It takes payments for ones without credentials.
  package init(_ policy: ClusterPolicy, seed: UInt64) {
    ledger = LedgerState(seed: seed)
    ledger.cluster.setPolicy(.featureLevel, to: FeatureLevel.current, at: .zero)
    for key in AccountRules.keys { ledger.cluster.setPolicy(key, to: policy[key], at: .zero) }
  }

  /// Adds an account. Precondition: it was not added before.
  package mutating func add(
    _ key: AccountKey, _ sums: AccountSums, _ terms: AccountTerms, allowances: Allowances? = nil
  ) {
    precondition(ledger.accounts.find(key.name, key.currency) == nil, "the account is new")
    // The table keeps held sums only for an account that has open holds.
    let holdCount: UInt32 = sums.heldIn == 0 && sums.heldOut == 0 ? 0 : 1
    _ = ledger.accounts.open(
      key, AccountState(sums: sums, terms: terms, openHoldCount: holdCount, allowances: allowances))
  }

  /// Applies a payment, or returns why the ledger would reject it.
  package mutating func pay(_ payment: PaymentOperation) -> Rejection? {
    var step = OperationStep(.pay)
    step.minorUnits = payment.minorUnits
    step.isForced = payment.isForced
    pending.reset(for: .zero)
    let parties: PendingOperation.Pair = (
      pending.slot(payment.sender, in: &ledger), pending.slot(payment.receiver, in: &ledger)
    )
    do { try pending.move(step.minorUnits, of: step, between: parties, in: &ledger) } catch {
      pending.undo(in: &ledger)
      return error
    }
    ledger.commit(pending)
    return nil
  }
}
