import LedgerRecords

/// Decides which rows of a proposal for one account are out of date.
package struct ProposalAge {
  package enum Verdict: Equatable, Sendable {
    case current
    /// The ledger has the row, from this or another proposal.
    case booked
    /// The operation with this id was booked after the proposal, and may be the same money.
    case outdated(by: String)
  }

  /// A payment, by its accounts, its amount and its date. A proposed one has only its direction and
  /// its day at the bank, because the bank may have joined it with others, or split it.
  private enum Key: Hashable {
    case payment(other: String, amount: Int128, Day)
    case proposed(direction: Int128, Day)
  }

  private let rows: [ProposedRow]
  private let booked: Set<String>
  /// The ids of the payments that the proposal has not seen, and does not have itself.
  private var later: [Key: [String]] = [:]
  /// Those of them that were proposed for the same bank account.
  package private(set) var otherProposals: [String] = []

  /// `entries` are the account's on the rows' ``ProposedRow/searchedDays``, and the proposal has
  /// seen those up to the number `seenCount`. The rows have one account and one stamp.
  package init(_ rows: [ProposedRow], entries: [Movement], seenCount: UInt64) {
    precondition(rows.allSatisfy { $0.account == rows[0].account && $0.stamp == rows[0].stamp })
    let own: [String: ProposedRow] = Dictionary(rows.map { ($0.id, $0) }) { first, _ in first }
    self.rows = rows
    booked = Set(
      entries.filter { own[$0.id]?.amount == $0.amount && own[$0.id]?.other == $0.other }.map(\.id))
    for one in entries
    where one.number > seenCount && own[one.id] == nil && booked.count < own.count {
      let day: Day? = rows[0].bankDay(of: one)
      let key: Key =
        day.map { .proposed(direction: one.amount.signum(), $0) }
        ?? .payment(other: one.other, amount: one.amount, one.date)
      later[key, default: []].append(one.id)
      if day != nil { otherProposals.append(one.id) }
    }
  }

  /// Returns a verdict for each row. `stamps` has the known ones of ``otherProposals``.
  ///
  /// Such a payment may be the row's entry in another form if the statements of either proposal
  /// cover both days, although it has only one of the two.
  package func verdicts(stamps: [String: ProposalStamp]) -> [Verdict] {
    let distinct: [Key: [String]] = later.mapValues { $0.grouped { stamps[$0] }.map { $0[0] } }
    return rows.map { row in
      guard !booked.contains(row.id) else { return .booked }
      for number in row.searchedDays.lowerBound.number...row.searchedDays.upperBound.number {
        let day = Day(number)
        let isNear: Bool = [row.days.bank, row.days.books].contains {
          abs($0.number - number) <= row.stamp.window
        }
        let equal: [String]? =
          isNear ? distinct[.payment(other: row.other, amount: row.amount, day)] : nil
        let changed: String? = distinct[.proposed(direction: row.amount.signum(), day)]?.first {
          stamps[$0] != row.stamp
            && (row.stamp.days?.contains(day) == true
              || stamps[$0]?.days?.contains(row.days.bank) == true)
        }
        if let id = equal?.first ?? changed { return .outdated(by: id) }
      }
      return .current
    }
  }
}
