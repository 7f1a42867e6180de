/// Deliberate faults, which the simulator injects to test its checkers. Empty everywhere else; a
/// test of the source code checks that.
package struct LedgerCanary: OptionSet, Sendable {
  /// The options' bits.
  package let rawValue: UInt8

  /// Options from their bits.
  package init(rawValue: UInt8) { self.rawValue = rawValue }

  /// A payment that occurs twice in the log moves its money twice.
  package static let appliesAgain = LedgerCanary(rawValue: 1)
  /// Transaction ids that are no longer in memory are taken for new ones.
  package static let forgetsOldIDs = LedgerCanary(rawValue: 2)
  /// Transaction ids that are no longer in memory are searched for in the wrong file, always in the
  /// oldest one.
  package static let searchesWrongFile = LedgerCanary(rawValue: 4)
  /// The fast loop for plain payments does not check ceilings.
  package static let ignoresCeilings = LedgerCanary(rawValue: 8)
}
