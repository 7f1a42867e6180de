import LedgerRecords
import Bytes

/// The versions in a world. A machine runs either this version or one earlier one.
package struct LevelOptions: Sendable {
  /// The feature level of the earlier version.
  package var earlierLevel: Int64 = FeatureLevel.current - 1
  /// Machines that begin with the earlier version, permille.
  package var earlierPermille = 0
  /// Payments that need the present feature level, permille.
  package var newPaymentPermille = 0
  /// Share of an operator's steps in an upgrade that are a request to finalize it, permille.
  package var finalizePermille = 0

  /// All machines run this version.
  package init() {}

  init(_ random: inout SeededGenerator) {
    earlierLevel = Int64(random.number(1...Int(FeatureLevel.current) - 1))
    earlierPermille = random.pick([0, 0, 300, 1000])
    newPaymentPermille = random.pick([0, 10, 100])
    finalizePermille = random.pick([0, 100, 300])
  }
}
