import LedgerRecords

/// What a proposal knew when it was written. Each of its rows and payments carries this as text.
package struct ProposalStamp: Hashable, Sendable {
  /// The proposal has not seen events after this one.
  package private(set) var sequence: UInt64 = 0
  /// The most days between two entries that may be the same money.
  package private(set) var window: Int = 5
  /// The days of which the statements show all that the ledger lacked, or nil if that is not known.
  private(set) var days: ClosedRange<Day>?
  /// A digest of the proposal's ids, because two proposals may cover the same days.
  var digest: String = ""

  init(_ result: Reconciliation, sequence: UInt64) {
    self.sequence = sequence
    window = result.window
    // If the opening balances agree, the ledger lacked nothing before the period either.
    let isComplete: Bool = result.bank.opening != nil && result.remainder.earlier == 0
    days = (isComplete ? .first : result.firstDay)...result.bank.days.upperBound
  }

  /// Reads a ``text``. An empty one is that of a proposal which has seen nothing.
  package init?(text: String) {
    guard !text.isEmpty else { return }
    let form = #/sequence ([0-9]+) window ([0-9]{1,3}) from (\S+) through (\S+) rows (\w+)/#
    guard let (_, sequence, window, from, through, digest) = text.wholeMatch(of: form)?.output,
      let sequence = UInt64(sequence), let window = Int(window),
      let from = Day(text: from.utf8), let through = Day(text: through.utf8), from <= through
    else { return nil }
    self.sequence = sequence
    self.window = window
    self.digest = String(digest)
    days = from...through
  }

  var text: String {
    "sequence \(sequence) window \(window)"
      + (days.map { " from \($0.lowerBound) through \($0.upperBound) rows \(digest)" } ?? "")
  }
}
