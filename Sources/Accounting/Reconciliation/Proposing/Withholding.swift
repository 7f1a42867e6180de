import LedgerRecords
import PaymentFiles

/// Decides which of the entries that only the bank has may be booked.
///
/// Paying a proposal must bring the account to the bank's balance. So an entry is withheld if the
/// statements contradict themselves, if they may have it twice, or if the ledger may have its money
/// in an entry that is matched with nothing: on another day, in a batch, or in parts.
struct Withholding {
  private let result: Reconciliation
  /// What speaks against all entries.
  private var general: String?
  /// Unmatched entries of the ledger, by how much is known of them. `strays` were proposed, and the
  /// statements should have them. `proposed` ones may be in other statements.
  private let strays, proposed, proposedBatches, open, earlier, later: DatedAmounts
  /// Entries of the ledger whose match may belong to another one.
  private let rivals: DatedAmounts
  /// By entry at the bank, an unmatched one of the ledger of which it may be a part.
  private var batches: [Int: Dated] = [:]
  /// What the doubtful entries that the ledger has may repeat.
  private let repeated: DatedAmounts
  private let distant: DistantEntries

  /// `wanted`: the candidates, with their places among the bank's entries.
  init(_ result: Reconciliation, wanted: [Dated], distant: [Movement]) {
    self.result = result
    let (bank, places) = (result.bank, Set(wanted.map(\.place)))
    let loose: UnmatchedEntries = UnmatchedEntries(result)
    (strays, proposed) = (DatedAmounts(loose.strays), DatedAmounts(loose.proposed))
    (open, earlier) = (DatedAmounts(loose.open), DatedAmounts(loose.earlier))
    later = DatedAmounts(loose.later)
    let outside: Set<UInt64> = Set(
      (loose.earlier + loose.later).map { result.ledger[$0.place].number })
    self.distant = DistantEntries(
      distant + result.mirror.movements.filter { outside.contains($0.number) }, result)
    rivals = DatedAmounts(UnmatchedEntries.rivals(in: result, proposed: proposed))
    proposedBatches = DatedAmounts(
      loose.proposed.filter { MatchText(result.ledger[$0.place].reference).namesBatch })
    repeated = DatedAmounts(
      bank.items.indices.compactMap { place in
        guard let day = bank.items[place].mayRepeat, !places.contains(place) else { return nil }
        return Dated(place: place, day: day, amount: bank.items[place].amount)
      })
    var candidates: DatedAmounts = DatedAmounts(wanted)
    for whole in loose.strays + loose.proposed + loose.open + loose.earlier {
      let parts: [Dated] = candidates.parts(of: whole, within: result.window) ?? []
      candidates.take(parts)
      for part in parts { batches[part.place] = whole }
    }
    // The ledger may have what lies between two statements.
    let isBridged: Bool = result.ledgerClosing + wanted.reduce(0) { $0 + $1.amount } == bank.closing
    if result.isSignDoubtful {
      general = "the sign of the account is in doubt"
    } else if bank.isContradictory || bank.areInConflict && !isBridged {
      general = "the statements contradict their own balances or totals"
    }
  }

  /// Why an entry is withheld; nil if it is not. `isChecked`: a person has found that it is new.
  func reason(for one: Dated, isChecked: Bool) -> String? {
    guard general == nil, !isChecked else { return general }
    let (item, window) = (result.bank.items[one.place], result.window)
    if item.mayRepeat != nil || repeated.beside(one, within: item.entry.isBatch ? window : 0) != nil
    {
      return "another statement may have the same entry"
    }
    let (far, month) = (Matcher.transitDayCountMax, max(window, Matcher.monthDayCount))
    let reversed: Dated = Dated(place: one.place, day: one.day, amount: -one.amount)
    let equal: Dated? = [
      strays.equal(to: one, within: far), open.equal(to: one, within: far),
      earlier.equal(to: one, within: far), proposed.equal(to: one, within: 2 * window),
      later.equal(to: one, within: month), strays.equal(to: reversed, within: window),
      rivals.equal(to: one, within: far),
    ].lazy.compactMap(\.self).first
    if let same = equal.map({ result.ledger[$0.place] })
      ?? distant.entry(like: one, item.entry.details)
    {
      return "the ledger may have it as \(same.id)"
    }
    if one.amount == result.remainder.earlier { return "the opening balances differ by its amount" }
    let isBatch: Bool = item.entry.isBatch
    let mayBeBatch: Bool = isBatch || !item.entry.details.namesOnePayment
    let related: Dated? = [
      result.bank.hasWholeDay(one.day) ? nil : proposedBatches.larger(than: one, within: window),
      batches[one.place], strays.beside(one, within: window),
      proposed.beside(one, within: isBatch ? window : 0),
      proposed.parts(of: one, within: window)?[0],
      open.parts(of: one, within: mayBeBatch ? month : window)?[0],
      earlier.parts(of: one, within: mayBeBatch ? month : window)?[0],
      mayBeBatch ? open.possiblePart(of: one, within: month) : nil,
      isBatch || mayBeBatch && result.remainder.earlier.signum() == one.amount.signum()
        ? earlier.possiblePart(of: one, within: month) : nil,
    ].lazy.compactMap(\.self).first
    return related.map {
      "the ledger's \(result.ledger[$0.place].id) is not matched, and one may include the other"
    }
  }
}

/// The ledger's entries that are neither matched, nor explained, nor known to be in the bank's
/// opening balance. Those from proposals have the day that the bank gave them.
private struct UnmatchedEntries {
  var strays: [Dated] = []
  var proposed: [Dated] = []
  /// Those that were not proposed: the open items, and those before and after the period.
  var open: [Dated] = []
  var earlier: [Dated] = []
  var later: [Dated] = []

  init(_ result: Reconciliation) {
    let (bank, ledger) = (result.bank, result.ledger)
    let unexplained = result.items.filter { $0.status == .onlyInLedger && !$0.isExplained }
    let listed: Set<Int> = Set(unexplained.flatMap(\.ledger))
    let isSettled: Bool = result.unmatched.carried == 0
    // Open items explain the opening balances, and none of them came from a proposal.
    let isExplained: Bool =
      bank.closing != nil && result.remainder.earlier == 0
      && !result.unmatched.proposed.contains { listed.contains($0.entries[0]) }
    for payment in result.unmatched.proposed {
      let one: Dated = Dated(place: payment.entries[0], day: payment.day, amount: payment.amount)
      let isEarlier: Bool = one.day < bank.days.lowerBound
      if bank.hasWholeDay(one.day) || isEarlier && listed.contains(one.place) {
        strays.append(one)
      } else if !isEarlier || !isSettled && !isExplained {
        proposed.append(one)
      }
    }
    for place in result.unmatched.entries {
      let one: Dated = Dated(place: place, day: ledger[place].date, amount: ledger[place].amount)
      if listed.contains(place) {
        open.append(one)
      } else if one.day > bank.days.upperBound {
        later.append(one)
      } else if one.day < bank.days.lowerBound, !isSettled {
        earlier.append(one)
      }
    }
  }

  /// The linked entries that may really be unmatched: there are more of them than the bank has, or
  /// only the amount links them with an entry that a proposal may have booked on another day.
  static func rivals(in result: Reconciliation, proposed: DatedAmounts) -> [Dated] {
    result.items.filter { item in
      if item.status == .uncertain { return item.ledger.count > item.bank.count }
      guard item.why == MatchReason.amount.rawValue, let place = item.bank.first else {
        return false
      }
      let linked: BankItem = result.bank.items[place]
      let one: Dated = Dated(place: place, day: linked.date, amount: linked.amount)
      return proposed.equal(to: one, within: 2 * result.window) != nil
    }.flatMap(\.ledger).map {
      Dated(place: $0, day: result.ledger[$0].date, amount: result.ledger[$0].amount)
    }
  }
}
