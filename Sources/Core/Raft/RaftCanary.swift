/// Faults that the simulator injects into consensus to check that its checkers detect them. Empty
/// everywhere else; a test of the source code enforces that.
package struct RaftCanary: OptionSet, Sendable {
  /// The options as bits.
  package let rawValue: UInt8

  /// Creates the options from their bits.
  package init(rawValue: UInt8) { self.rawValue = rawValue }

  /// A leader commits entries of earlier terms by counting copies (the error that Raft figure 8
  /// shows).
  package static let commitsEarlierTerms = RaftCanary(rawValue: 1)
  /// Two pre-candidates whose requests cross both campaign.
  package static let splitsVotes = RaftCanary(rawValue: 2)
  /// A leader sends the entries of an unanswered probe again after each heartbeat.
  package static let repeatsProbes = RaftCanary(rawValue: 4)
  /// A leader limits only the number of unanswered appends.
  package static let ignoresBytesInFlight = RaftCanary(rawValue: 8)
  /// Answers of any age keep a leader in its role.
  package static let countsLateAnswers = RaftCanary(rawValue: 16)
  /// A few unanswered appends excuse answers of any age.
  package static let excusesAnyDelay = RaftCanary(rawValue: 32)
}
