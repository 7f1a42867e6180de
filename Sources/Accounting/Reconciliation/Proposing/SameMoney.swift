import Bytes
import LedgerRecords

/// Finds the bank's entries whose money the ledger may have in another grouping.
///
/// `open` entries are known to be unmatched. `unknown` ones lie outside the period, and the bank
/// has booked most of them in other statements. Among those, mixed signs would give any amount by
/// chance, so such sets must have one party or lie near the bank's entry.
struct SameMoney {
  /// Up to this many entries from outside the period are treated like open ones.
  static let fewCount: Int = 40
  /// If neither side has more entries than this, all their subsets are compared with each other.
  private static let bothSidesCountMax: Int = 8

  enum Finding {
    /// The place of an entry in the ledger that belongs to such a set.
    case entry(Int)
    case cutOff
  }

  /// The result for each candidate bank entry, by its position.
  private(set) var findings: [Int: Finding] = [:]
  private let wanted, open, unknown: [LooseEntry]
  private let window, transit: Int
  private var budget: SumSearch.Budget

  /// Runs the search. All lists must be sorted by date, and each entry of `wanted` must have its
  /// position as its `place`.
  init(wanted: [LooseEntry], open: [LooseEntry], unknown: [LooseEntry], window: Int, transit: Int) {
    (self.wanted, self.open, self.unknown, self.window, self.transit) = (
      wanted, open, unknown, window, transit
    )
    budget = SumSearch.Budget(
      stepCount: 20_000_000 + 50 * (wanted.count + open.count + unknown.count))
    guard !open.isEmpty || !unknown.isEmpty else { return }
    for day in wanted.grouped(by: \.day) { searchLedger(for: day) }
    searchBank()
  }

  private func near(_ day: Day, _ reach: Int, in entries: [LooseEntry]) -> [LooseEntry] {
    let first: Int = partition(entries.count) { entries[$0].day < day + -reach }
    return Array(entries[first...].prefix { $0.day <= day + reach })
  }

  /// Compares each of a day's bank entries with the sums of sets of ledger entries.
  private mutating func searchLedger(for own: [LooseEntry]) {
    var (sure, others) = (SumSearch(), SumSearch())
    if !budget.isSpent {
      let (open, unknown) = (
        near(own[0].day, transit, in: open), near(own[0].day, transit, in: unknown)
      )
      _ = budget.spend(10 * (open.count + unknown.count))
      sure.addRuns(of: open)
      sure.addSets(of: open)
      if !unknown.isEmpty {
        let all: [LooseEntry] = (open + unknown).sorted {
          ($0.day, $0.dated.place) < ($1.day, $1.dated.place)
        }
        others.addRuns(of: all, inWholeDays: true)
        for side in all.grouped(by: { $0.amount < 0 }) { others.addSets(of: side) }
        let parties: [[LooseEntry]] = all.grouped(by: \.party).filter { $0.count > 1 }
        for list in parties + [near(own[0].day, window, in: all)] where list.count <= Self.fewCount
        {
          others.addSets(of: list)
        }
      }
    }
    for same in own.grouped(by: \.amount) {
      var found: LooseEntry?
      for search in [sure, others] where found == nil {
        search.forEachSet(adding: same[0].amount, &budget) {
          found = $0.first
          return false
        }
      }
      found =
        found ?? sure.gross(of: same[0].dated, endingWithin: 2 * window, &budget)
        ?? others.gross(of: same[0].dated, endingWithin: 2 * window, &budget)
      guard found != nil || budget.isSpent else { continue }
      for one in same {
        findings[one.dated.place] = found.map { .entry($0.dated.place) } ?? .cutOff
      }
    }
  }

  /// Compares each ledger entry with the sums of sets of bank entries.
  private mutating func searchBank() {
    guard wanted.count > 1 else { return }
    var found: [Int128: Int] = [:]
    for (entries, reach, isMixed) in [(open, transit, true), (unknown, 2 * window, false)] {
      for day in entries.grouped(by: \.day) where !budget.isSpent {
        let near: [LooseEntry] = near(day[0].day, reach, in: wanted)
        guard near.count > 1, budget.spend(10 * near.count) else { continue }
        var search: SumSearch = SumSearch()
        for list in isMixed ? [near] : near.grouped(by: { $0.amount < 0 }) {
          search.addRuns(of: list)
          search.addSets(of: list)
        }
        for whole in day.grouped(by: \.amount).map({ $0[0] }) {
          search.forEachSet(adding: whole.amount, &budget) { set in
            for one in set { found[one.amount] = whole.dated.place }
            return true
          }
        }
      }
    }
    let sets: [[Int128: ArraySlice<LooseEntry>]?] = [wanted, open].map { list in
      guard list.count <= Self.bothSidesCountMax else { return nil }
      var search: SumSearch = SumSearch()
      search.addRuns(of: list)
      search.addSets(of: list)
      return search.allSets
    }
    for (sum, set) in sets[0]?.sorted(by: { $0.key < $1.key }) ?? [] where sum != 0 {
      guard let other = sets[1]?[sum]?.first else { continue }
      for one in set { found[one.amount] = other.dated.place }
    }
    // One entry represents all others with the same amount.
    for one in wanted where findings[one.dated.place] == nil {
      findings[one.dated.place] =
        found[one.amount].map(Finding.entry) ?? (budget.isSpent ? .cutOff : nil)
    }
  }
}
