import LedgerRecords
import PaymentFiles

/// The ledger's entries beyond the days that were compared. One of them may be a cheque that was
/// cashed months later, or a payment that was booked late.
struct DistantEntries {
  private struct Key: Hashable {
    let text: Int
    let amount: Int128
  }

  /// The maximum age in days at which an entry can match by its amount alone. An older one must
  /// also match by reference.
  private static let transitDayCountMax: Int = 366

  private var table: KeyTable = KeyTable()
  /// The entries, keyed by id or reference and by their amount in the bank's sign convention.
  private var entriesByName: [Key: Movement] = [:]
  /// For each amount, the last entry that may still be in transit.
  private var inTransitByAmount: [Int128: Movement] = [:]

  init(_ all: [Movement], _ result: Reconciliation) {
    for one in all where ProposalID.parts(of: one.id) == nil {
      let isEarlier: Bool = one.date < result.firstDay
      guard !isEarlier || result.mayHaveEarlierInTransit else { continue }
      let amount: Int128 = one.amount * result.mirror.sign.factor
      if isEarlier, inTransitByAmount[amount]?.date ?? .first <= one.date {
        inTransitByAmount[amount] = one
      }
      for text in [one.id, one.endToEndID, one.reference] where text.utf8.contains(where: \.isDigit)
      {
        if let key = table.add(text) { entriesByName[Key(text: key, amount: amount)] = one }
      }
    }
  }

  /// Returns an entry that may be the same as one at the bank.
  func entry(like one: Dated, _ details: BankDetails) -> Movement? {
    if let found = inTransitByAmount[one.amount], found.date + Self.transitDayCountMax >= one.day {
      return found
    }
    guard !entriesByName.isEmpty else { return nil }
    return details.searchedTexts.map(MatchText.init)
      .flatMap(table.allKeys(of:))
      .compactMap { entriesByName[Key(text: $0, amount: one.amount)] }.first
  }
}

extension Reconciliation {
  /// `mayHaveEarlierInTransit` is false if the opening balances show that the bank has booked all
  /// other earlier entries.
  package var mayHaveEarlierInTransit: Bool {
    unmatched.carried != 0 && earlierEntries != .booked
  }
}
