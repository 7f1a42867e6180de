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
  /// A group goes on after a member that is rejected.
  package static let appliesPartOfGroup = LedgerCanary(rawValue: 16)
  /// An expiry takes effect if the time may be over, instead of when it certainly is.
  package static let expiresEarly = LedgerCanary(rawValue: 32)
  /// A refund does not count those before it.
  package static let refundsAgain = LedgerCanary(rawValue: 64)
  /// A value date in a closed day is not rejected.
  package static let datesIntoClosedDays = LedgerCanary(rawValue: 128)
}
