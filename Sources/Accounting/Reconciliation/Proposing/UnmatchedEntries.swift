import LedgerRecords

/// The ledger's entries that are neither matched nor known to be in the bank's opening balance.
/// Those from proposals have the day that the bank gave them.
struct UnmatchedEntries {
  /// Entries from proposals that the statements should contain, but do not.
  private(set) var strays: [Dated] = []
  /// Entries from proposals that may be in other statements.
  private(set) var proposed: [Dated] = []
  /// The unmatched entries, and the remainders of partly matched ones.
  private(set) var open: [Dated] = []
  /// Entries before and after the period, which may or may not be unmatched.
  private(set) var unknown: [Dated] = []

  init(_ result: Reconciliation) {
    let bank = result.bank
    let ledger = result.ledger
    // A note explains an open item, but the bank may still book it.
    let listed: Set<Int> = Set(result.items.filter { $0.status == .onlyInLedger }.flatMap(\.ledger))
    let isSettled: Bool = result.unmatched.carried == 0
    // Open items explain the opening balances, and none of them came from a proposal.
    let isExplained: Bool =
      result.earlierEntries != .unknown
      && !result.unmatched.proposed.contains { listed.contains($0.entries[0]) }
    for payment in result.unmatched.proposed {
      let one = Dated(place: payment.entries[0], day: payment.day, amount: payment.amount)
      let isEarlier: Bool = one.day < result.firstDay
      if isEarlier ? listed.contains(one.place) : bank.hasWholeDay(one.day) {
        strays.append(one)
      } else if !isEarlier || !isSettled && !isExplained {
        proposed.append(one)
      }
    }
    for place in result.unmatched.entries {
      let one = Dated(place: place, day: ledger[place].date, amount: ledger[place].amount)
      if listed.contains(place) {
        open.append(one)
      } else if one.day > bank.days.upperBound
        || one.day < result.firstDay && result.mayHaveEarlierInTransit
      {
        unknown.append(one)
      }
    }
    addLeftovers(of: result)
  }

  /// Adds the remainders of linked entries: a difference in amount, or entries whose link is
  /// uncertain.
  private mutating func addLeftovers(of result: Reconciliation) {
    let proposed = DatedAmounts(proposed)
    for item in result.items where !item.bank.isEmpty && !item.ledger.isEmpty {
      let own: [Dated] = item.ledger.map {
        Dated(place: $0, day: result.ledger[$0].date, amount: result.ledger[$0].amount)
      }
      let linked: BankItem = result.bank.items[item.bank[0]]
      // Only the amount links them, and a proposal may have booked the bank's entry on another day.
      let isRival: Bool =
        item.why == MatchReason.amount.rawValue
        && proposed.equal(
          to: Dated(place: 0, day: linked.date, amount: linked.amount), within: 2 * result.window)
          != nil
      if isRival || item.status == .uncertain && item.ledger.count > item.bank.count {
        open += own
      } else if item.status == .different, !item.isExplained {
        open.append(Dated(place: own[0].place, day: own[0].day, amount: item.difference))
      }
    }
  }
}
