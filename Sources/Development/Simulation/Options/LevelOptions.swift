import Bytes

/// The versions in a world. A machine runs either this version or the last release.
package struct LevelOptions: Sendable {
  /// The share of machines that begin with the earlier version, in permille.
  package var earlierPermille = 0
  /// The share of payments that need the current feature level, in permille.
  package var newPaymentPermille = 0
  /// The share of an operator's steps in an upgrade that are a request to finalize it, in permille.
  package var finalizePermille = 0

  /// Creates options in which all machines run this version.
  package init() {}

  init(_ random: inout SeededGenerator) {
    earlierPermille = random.pick([0, 0, 300, 1000])
    newPaymentPermille = random.pick([0, 10, 100])
    finalizePermille = random.pick([0, 100, 300])
  }
}
