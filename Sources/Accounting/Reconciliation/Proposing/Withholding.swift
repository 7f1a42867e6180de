import LedgerRecords
import PaymentFiles

/// Finds the reasons why even a rule must not book an entry that only the bank has. It compares
/// amounts and days, and does not search for other groupings of the same money.
struct Withholding {
  private let result: Reconciliation
  private let strays, proposed, open: DatedAmounts
  /// Several bank entries of one day may add up to one earlier proposal. This maps the place of
  /// each such bank entry to that proposal.
  private var batches: [Int: Dated] = [:]
  private let batchParts: DatedAmounts
  /// The bank entries that the ledger has, and that another statement may show in another form.
  private let possibleDuplicates: DatedAmounts
  /// For each amount, the id of an entry of the ledger that is not known to have cleared.
  private var uncleared: [Int128: String] = [:]
  /// For each amount without its sign, the id of an open hold.
  private let holds: [Int128: String]
  private let hasOppositeOpening: Bool
  private let isContradicted: Bool

  /// `wanted` has the entries that only the bank has, sorted by date.
  init(_ result: Reconciliation, wanted: [Dated], _ basis: ProposalBasis) {
    let loose = UnmatchedEntries(result)
    let bank: BankAccount = result.bank
    let places = Set(wanted.map(\.place))
    self.result = result
    strays = DatedAmounts(loose.strays)
    proposed = DatedAmounts(loose.proposed)
    open = DatedAmounts(loose.open)
    possibleDuplicates = DatedAmounts(
      bank.items.enumerated().compactMap { place, item in
        guard item.proof.mayRepeat || item.proof.isOfBareStatement && item.proof.gap != nil,
          !places.contains(place)
        else {
          return nil
        }
        return Dated(place: place, day: item.date, amount: item.amount)
      })
    for one in basis.distant
    where ProposalID.parts(of: one.id) == nil
      && (one.date >= result.firstDay || result.mayHaveEarlierInTransit)
    {
      uncleared[one.amount * result.mirror.sign.factor] = one.id
    }
    for one in Self.cancellingOut(result) + Self.oppositePairs(result, basis) {
      uncleared[one.amount] = one.id
    }
    for one in loose.unknown + loose.open { uncleared[one.amount] = result.ledger[one.place].id }
    holds = basis.holds
    hasOppositeOpening = Self.hasOppositeOpening(result)
    var candidates = DatedAmounts(wanted)
    for whole in loose.strays + loose.proposed {
      let parts: [Dated] = candidates.parts(of: whole, within: result.window) ?? []
      candidates.take(parts)
      for part in parts { batches[part.place] = whole }
    }
    batchParts = DatedAmounts(wanted.filter { !candidates.isFree($0) })
    // The ledger may have what lies between two statements.
    let isBridged: Bool = wanted.reduce(result.ledgerClosing) { $0 + $1.amount } == bank.closing
    isContradicted = bank.isContradictory || bank.areInConflict && !isBridged
  }

  /// Returns the entries of the last days before the period, if they add up to zero. The opening
  /// balances then agree whether the bank has booked them or not.
  private static func cancellingOut(_ result: Reconciliation) -> [Movement] {
    let recent: [Movement] = result.unmatched.entries.map { result.ledger[$0] }.filter {
      $0.date < result.firstDay && $0.date + result.window >= result.firstDay
    }
    let first: Day? = Set(recent.map(\.date)).sorted().first { day in
      recent.reduce(0) { $1.date >= day ? $0 + $1.amount : $0 } == 0
    }
    return recent.filter { $0.date >= first ?? .last }
  }

  /// Returns the ledger's own earlier entries of which another has the opposite amount. Both may be
  /// in transit although the opening balances agree.
  private static func oppositePairs(_ result: Reconciliation, _ basis: ProposalBasis) -> [Movement]
  {
    var all: [Movement] = basis.distant
    for place in all.indices { all[place].amount *= result.mirror.sign.factor }
    all += result.unmatched.entries.map { result.ledger[$0] }
    all.removeAll {
      $0.date >= result.firstDay || $0.date + result.transit < result.firstDay
        || ProposalID.parts(of: $0.id) != nil
    }
    let amounts = Set(all.map(\.amount))
    return all.filter { amounts.contains(-$0.amount) }
  }

  /// Returns whether the opening balances are about each other's negative, as when a card's file
  /// has what is owed, and nothing is matched or was proposed before.
  private static func hasOppositeOpening(_ result: Reconciliation) -> Bool {
    guard let atBank = result.bank.opening, result.remainder.earlier != 0,
      result.unmatched.proposed.isEmpty
    else { return false }
    let own: Int128 = result.mirror.opening * result.mirror.sign.factor
    return 4 * abs(atBank + own) < abs(atBank - own)
      && !result.items.contains { $0.status == .matched && !$0.bank.isEmpty }
  }

  /// Returns why a wanted entry is withheld, or nil if it is not.
  func reason(for one: Dated) -> String? {
    if let doubt = doubt(about: one) { return doubt }
    if let hold = holds[abs(one.amount)] { return "the open hold \(hold) has its amount" }
    if let id = entryWithSameAmount(as: one) { return "the ledger may have it as \(id)" }
    if let id = overlappingProposal(to: one).map({ result.ledger[$0.place].id }) {
      return "the earlier proposal \(id) is not matched, and one may include the other"
    }
    return result.remainder.earlier == one.amount
      ? "the opening balances differ by its amount" : nil
  }

  /// Returns why the statements do not show an entry for certain.
  private func doubt(about one: Dated) -> String? {
    let item: BankItem = result.bank.items[one.place]
    if isContradicted { return "the statements conflict with their own balances or totals" }
    if let gap = item.proof.gap { return gap }
    if item.proof.mayRepeat
      || possibleDuplicates.beside(one, within: item.entry.isBatch ? result.window : 0) != nil
    {
      return "another statement may have the same entry"
    }
    return hasOppositeOpening
      ? "the opening balances have opposite signs; check --signs and --sign" : nil
  }

  /// Returns the id of an entry of the ledger with the same amount. An entry of the last days may
  /// also have been booked in the wrong direction.
  private func entryWithSameAmount(as one: Dated) -> String? {
    let reversed = Dated(place: one.place, day: one.day, amount: -one.amount)
    let found: Dated? = [
      strays.equal(to: one, within: Matcher.transitDayCountMax),
      proposed.equal(to: one, within: 2 * result.window),
      strays.equal(to: reversed, within: result.window),
      open.equal(to: reversed, within: result.window),
    ].lazy.compactMap(\.self).first
    return uncleared[one.amount] ?? found.map { result.ledger[$0.place].id }
  }

  /// Returns an earlier proposal that may include this entry or be a part of it, because another
  /// download has shown a batch in another way.
  private func overlappingProposal(to one: Dated) -> Dated? {
    let isBatch: Bool = result.bank.items[one.place].entry.isBatch
    let window: Int = result.window
    return [
      batchParts.equal(to: one, within: window).flatMap { batches[$0.place] },
      strays.beside(one, within: window),
      proposed.beside(one, within: isBatch ? window : 0),
      proposed.parts(of: one, within: window)?[0],
    ].lazy.compactMap(\.self).first
  }
}

extension Reconciliation {
  /// This is false if the opening balances show that the bank has booked all earlier entries that
  /// no item lists. They show nothing if the statements do not add up, because the bank's opening
  /// balance may then be wrong by just the amount of such an entry.
  package var mayHaveEarlierInTransit: Bool {
    unmatched.carried != 0 && earlierEntries != .booked || remainder.inStatements != 0
  }
}
