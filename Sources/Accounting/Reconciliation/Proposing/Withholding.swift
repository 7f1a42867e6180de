import LedgerRecords
import PaymentFiles

/// Decides which of the entries that only the bank has may be booked.
///
/// Paying a proposal must bring the account to the bank's balance. So an entry is proposed only if
/// the statements show it for certain, and the ledger's unmatched entries cannot be the same money.
struct Withholding {
  /// The maximum number of entries for which the search for items in transit is repeated.
  private static let explainedCountMax: Int = 20

  private let result: Reconciliation
  private let wanted: [Dated]
  private let loose: UnmatchedEntries
  /// A reason to withhold all entries, if there is one.
  private var reasonForAll: String?
  private let strays, proposed, proposedBatches, open, unknown: DatedAmounts
  /// Several bank entries of one day may add up to one unmatched ledger entry. This maps the place
  /// of each such bank entry to that ledger entry.
  private var batches: [Int: Dated] = [:]
  private let sameMoney: SameMoney
  private let similar: SimilarEntries
  /// The bank entries that may be duplicates of doubtful entries which the ledger already has.
  private let possibleDuplicates: DatedAmounts
  private let distant: DistantEntries
  /// The CSV files of which an entry is matched.
  private let matchedFiles: Set<Int>
  /// Whether the closing balances agree, and would not after all wanted entries were booked.
  private let breaksAgreement: Bool
  private let hasOppositeOpening: Bool

  /// Prepares the decisions. `wanted` has the candidate bank entries sorted by date, with their
  /// indexes.
  init(_ result: Reconciliation, wanted: [Dated], distant: [Movement]) {
    let (bank, places) = (result.bank, Set(wanted.map(\.place)))
    (self.result, self.wanted, loose) = (result, wanted, UnmatchedEntries(result))
    (strays, proposed) = (DatedAmounts(loose.strays), DatedAmounts(loose.proposed))
    (open, unknown) = (DatedAmounts(loose.open), DatedAmounts(loose.unknown))
    let outside: Set<UInt64> = Set(loose.unknown.map { result.ledger[$0.place].number })
    self.distant = DistantEntries(
      distant + result.mirror.movements.filter { outside.contains($0.number) }, result)
    proposedBatches = DatedAmounts(
      loose.proposed.filter { MatchText(result.ledger[$0.place].reference).namesBatch })
    possibleDuplicates = DatedAmounts(
      bank.items.indices.compactMap { place in
        guard let day = bank.items[place].mayRepeat, !places.contains(place) else { return nil }
        return Dated(place: place, day: day, amount: bank.items[place].amount)
      })
    func named(_ all: [Dated]) -> [LooseEntry] {
      all.sorted { ($0.day, $0.place) < ($1.day, $1.place) }
        .map { LooseEntry(dated: $0, party: result.ledger[$0.place].other) }
    }
    let areFew: Bool =
      loose.unknown.count <= SameMoney.fewCount && result.earlierEntries != .probablyBooked
    sameMoney = SameMoney(
      wanted: wanted.enumerated().map {
        LooseEntry(
          dated: Dated(place: $0, day: $1.day, amount: $1.amount),
          party: bank.items[$1.place].entry.details.party.first ?? "")
      }, open: named(loose.open + loose.strays + (areFew ? loose.unknown : [])),
      unknown: areFew ? [] : named(loose.unknown), window: result.window, transit: result.transit)
    similar = SimilarEntries(open: loose.open, unknown: loose.unknown, result)
    (matchedFiles, hasOppositeOpening) = (
      Self.matchedFiles(of: result), Self.hasOppositeOpening(result)
    )
    let sum: Int128 = wanted.reduce(0) { $0 + $1.amount }
    breaksAgreement = result.ledgerClosing == bank.closing && sum != 0
    var candidates: DatedAmounts = DatedAmounts(wanted)
    for whole in loose.strays + loose.proposed + loose.open {
      let parts: [Dated] = candidates.parts(of: whole, within: result.window) ?? []
      candidates.take(parts)
      for part in parts { batches[part.place] = whole }
    }
    // The ledger may have what lies between two statements.
    let isBridged: Bool = result.ledgerClosing + sum == bank.closing
    if result.isSignDoubtful {
      reasonForAll = "the sign of the account is in doubt"
    } else if bank.isContradictory || bank.areInConflict && !isBridged {
      reasonForAll = "the statements conflict with their own balances or totals"
    }
  }

  /// Returns the CSV files whose signs a match confirms. A match confirms nothing if the opposite
  /// signs would match too, as with a purchase and its refund.
  private static func matchedFiles(of result: Reconciliation) -> Set<Int> {
    let doubtful: [BankItem] = result.bank.items.filter { $0.entry.unconfirmedFile != nil }
    let (atBank, inLedger) = (Set(doubtful.map(\.amount)), Set(result.ledger.map(\.amount)))
    var scores: [Int: Int] = [:]
    for item in result.items where !doubtful.isEmpty {
      for one in item.bank.map({ result.bank.items[$0] }) {
        guard let file = one.entry.unconfirmedFile else { continue }
        if item.status == .matched, !atBank.contains(-one.amount) { scores[file, default: 0] += 1 }
        if item.status == .onlyAtBank, !atBank.contains(-one.amount), inLedger.contains(-one.amount)
        {
          scores[file, default: 0] -= 1
        }
      }
    }
    return Set(scores.filter { $0.value > 0 }.keys)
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

  /// Returns why a wanted entry is withheld, or nil if it is not. `isChecked` means that a person
  /// has found that it is new.
  func reason(at position: Int, isChecked: Bool) -> String? {
    guard reasonForAll == nil, !isChecked else { return reasonForAll }
    let one: Dated = wanted[position]
    if let doubt = doubt(about: one) { return doubt }
    if let same = entryWithSameAmount(to: one) { return "the ledger may have it as \(same.id)" }
    var related: Int? = overlappingEntry(to: one)?.place
    switch sameMoney.findings[position] {
    case .entry(let place): related = place
    case .cutOff: return "too many entries are unmatched to rule out that the ledger has it"
    case nil: break
    }
    if let related {
      return
        "the ledger's \(result.ledger[related].id) is not matched, and one may include the other"
    }
    if explainsOpening(one) { return "the opening balances differ by its amount" }
    return breaksAgreement ? "the closing balances agree without it" : nil
  }

  /// Returns why the statements do not show an entry for certain.
  private func doubt(about one: Dated) -> String? {
    let item: BankItem = result.bank.items[one.place]
    if item.mayRepeat != nil
      || possibleDuplicates.beside(one, within: item.entry.isBatch ? result.window : 0) != nil
    {
      return "another statement may have the same entry"
    }
    if hasOppositeOpening {
      return "the opening balances have opposite signs; check --signs and --sign"
    }
    if item.entry.mayBePending { return "it has no balance, so it may be pending" }
    guard let file = item.entry.unconfirmedFile, !matchedFiles.contains(file) else { return nil }
    return "no balance or match confirms the signs of its file; state them with --signs"
  }

  /// Returns an entry of the ledger with the same amount.
  private func entryWithSameAmount(to one: Dated) -> Movement? {
    let (far, window) = (Matcher.transitDayCountMax, result.window)
    let details: BankDetails = result.bank.items[one.place].entry.details
    let reversed: Dated = Dated(place: one.place, day: one.day, amount: -one.amount)
    let found: Dated? = [
      strays.equal(to: one, within: far),
      open.equal(to: one, within: far),
      loose.recurs(one, details) ? nil : proposed.equal(to: one, within: 2 * window),
      strays.equal(to: reversed, within: window),
      open.equal(to: reversed, within: window),
    ].lazy.compactMap(\.self).first
    return found.map { result.ledger[$0.place] } ?? distant.entry(like: one, details)
  }

  /// Returns an entry that may include this one or be a part of it, although no sum shows that. The
  /// other parts may be in another statement.
  private func overlappingEntry(to one: Dated) -> Dated? {
    let (entry, window) = (result.bank.items[one.place].entry, result.window)
    let month: Int = max(window, Matcher.monthDayCount)
    return [
      result.bank.hasWholeDay(one.day) ? nil : proposedBatches.larger(than: one, within: window),
      batches[one.place], strays.beside(one, within: window),
      proposed.beside(one, within: entry.isBatch ? window : 0),
      proposed.parts(of: one, within: window)?[0], similar.entry(like: one, entry.details),
      open.parts(of: one, within: month)?[0],
      entry.isBatch || !entry.details.namesOnePayment
        ? open.possiblePart(of: one, within: month) : nil,
      entry.isBatch ? unknown.possiblePart(of: one, within: month) : nil,
    ].lazy.compactMap(\.self).first
  }

  /// Returns whether open items would explain the opening balances if the ledger had this entry
  /// already.
  private func explainsOpening(_ one: Dated) -> Bool {
    let rest: Int128 = result.remainder.earlier
    guard rest != 0, wanted.count <= Self.explainedCountMax else { return rest == one.amount }
    let earlier: [Int] = loose.unknown.filter { $0.day < result.firstDay }.map(\.place)
    return OpenItems(adding: rest - one.amount, among: earlier, of: result.ledger, odds: 400) != nil
  }
}
