package import Ledger

/// What a snapshot contains: the ledger after a batch, and the recovery point there.
package final class StateImage: Sendable {
  /// The position in the log, with everything that a restart needs besides the ledger.
  package let point: RecoveryPoint
  /// The ledger at that position.
  package let ledger: LedgerState

  /// An image of `ledger` as it was at `point`.
  package init(point: RecoveryPoint, ledger: consuming LedgerState) {
    self.point = point
    self.ledger = ledger
  }
}
