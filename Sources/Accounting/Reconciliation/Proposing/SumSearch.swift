import LedgerRecords

/// An entry of either side that is matched with nothing.
struct LooseEntry {
  let dated: Dated
  /// The other party, or empty if it is not known.
  var party: String = ""

  var amount: Int128 { dated.amount }
  var day: Day { dated.day }
}

/// Finds the sets of entries that have a given sum: runs of consecutive entries, and any two or
/// three.
struct SumSearch {
  /// Limits the steps of all searches of one proposal, so that its time stays linear.
  struct Budget {
    private(set) var stepCount: Int

    var isSpent: Bool { stepCount < 0 }

    /// Deducts search steps from the budget. Returns false if too few are left.
    mutating func spend(_ count: Int) -> Bool {
      stepCount -= count
      return !isSpent
    }
  }

  /// Entries sorted by date, with their prefix sums.
  private struct Series {
    let entries: [LooseEntry]
    /// Where a run may begin or end, and the sum before that place.
    var cuts: [(place: Int, sum: Int128)] = [(0, 0)]
    var firstCuts: [Int128: Int] = [0: 0]

    init(_ entries: [LooseEntry], inWholeDays: Bool) {
      self.entries = entries
      var sum: Int128 = 0
      for (place, entry) in entries.enumerated() {
        sum += entry.amount
        guard !inWholeDays || place + 1 == entries.count || entries[place + 1].day != entry.day
        else { continue }
        firstCuts[sum] = firstCuts[sum] ?? cuts.count
        cuts.append((place + 1, sum))
      }
    }
  }

  private var series: [Series] = []
  /// Lists ascending by amount, in which no amount occurs more than three times.
  private var pools: [[LooseEntry]] = []

  /// Adds runs of consecutive entries, which must be sorted by date: across all entries, for each
  /// direction, and for each counterparty. With `inWholeDays`, a run across all entries covers only
  /// whole days.
  mutating func addRuns(of entries: [LooseEntry], inWholeDays: Bool = false) {
    series.append(Series(entries, inWholeDays: inWholeDays))
    let groups: [[LooseEntry]] = entries.grouped { $0.party.prefix { $0 != "/" } }
    let parties: [[LooseEntry]] = groups.flatMap { group in
      let own: [[LooseEntry]] = group.grouped(by: \.party)
      return own.count > 1 ? own : []
    }
    for list in [entries] + (groups.count > 1 ? groups : []) + parties where list.count > 1 {
      if list.count < entries.count { series.append(Series(list, inWholeDays: false)) }
      let sides: [[LooseEntry]] = list.grouped { $0.amount < 0 }
      guard sides.count > 1 || inWholeDays && list.count == entries.count else { continue }
      series += sides.filter { $0.count > 1 }.map { Series($0, inWholeDays: false) }
    }
  }

  /// Adds all sets of up to three of these entries.
  mutating func addSets(of entries: [LooseEntry]) {
    pools.append(
      entries.grouped(by: \.amount).flatMap { $0.prefix(3) }.sorted { $0.amount < $1.amount })
  }

  /// Calls `visit` with sets that have a sum, until it returns false or the budget is spent.
  func forEachSet(
    adding sum: Int128, _ budget: inout Budget, _ visit: (ArraySlice<LooseEntry>) -> Bool
  ) {
    for list in series where budget.spend(list.cuts.count) {
      for (end, cut) in list.cuts.enumerated() {
        guard let first = list.firstCuts[cut.sum - sum], first < end else { continue }
        let run: ArraySlice<LooseEntry> = list.entries[list.cuts[first].place..<cut.place]
        guard budget.spend(run.count), visit(run) else { return }
      }
    }
    for pool in pools
    where budget.spend(1) && !Self.forEachSet(in: pool, adding: sum, &budget, visit) { return }
  }

  /// Visits the matching sets of one pool. Returns false if the search has been stopped.
  private static func forEachSet(
    in pool: [LooseEntry], adding sum: Int128, _ budget: inout Budget,
    _ visit: (ArraySlice<LooseEntry>) -> Bool
  ) -> Bool {
    // With the sum's direction as the positive one, the largest amount of a set is positive.
    let order: [LooseEntry] = sum < 0 ? pool.reversed() : pool
    let (amounts, wanted) = (order.map { $0.amount * sum.signum() }, abs(sum))
    guard budget.spend(pool.count), let least = amounts.first else { return !budget.isSpent }
    for top in amounts.indices where 3 * amounts[top] >= wanted {
      let rest: Int128 = wanted - amounts[top]
      guard rest >= min(2 * least, 0) else { break }
      guard budget.spend(top), rest != 0 || visit([order[top]]) else { return false }
      var (low, high) = (0, top - 1)
      for one in 0..<top where amounts[one] == rest && !visit([order[top], order[one]]) {
        return false
      }
      while low < high {
        let pair: Int128 = amounts[low] + amounts[high]
        if pair == rest, !visit([order[top], order[low], order[high]]) { return false }
        if pair <= rest { low += 1 } else { high -= 1 }
      }
    }
    return true
  }

  /// Maps each subset sum of the list to one subset that has it. Use it only for short lists.
  var allSets: [Int128: ArraySlice<LooseEntry>] {
    var sets: [ArraySlice<LooseEntry>] = series.flatMap { list in
      list.cuts.indices.flatMap { end in
        list.cuts[..<end].map { list.entries[$0.place..<list.cuts[end].place] }
      }
    }
    for pool in pools {
      sets += (1..<1 << pool.count).filter { $0.nonzeroBitCount <= 3 }.map { mask in
        pool.indices.filter { mask >> $0 & 1 == 1 }.map { pool[$0] }[...]
      }
    }
    return Dictionary(sets.map { ($0.reduce(0) { $0 + $1.amount }, $0) }) { first, _ in first }
  }

  /// The first entry of a run of whole days that may be this amount before a fee. A provider keeps
  /// up to a quarter of receipts, with refunds, and a bank adds up to 2 % to payments.
  func gross(of net: Dated, endingWithin reach: Int, _ budget: inout Budget)
    -> LooseEntry?
  {
    for list in series where budget.spend(list.cuts.count) {
      let days: [(place: Int, sum: Int128)] = list.cuts.filter {
        $0.place == 0 || $0.place == list.entries.count
          || list.entries[$0.place].day != list.entries[$0.place - 1].day
      }
      for (end, cut) in days.enumerated().dropFirst()
      where (0...reach).contains(net.day.number - list.entries[cut.place - 1].day.number)
        && budget.spend(end)
      {
        for start in days[..<end] {
          let sum: Int128 = cut.sum - start.sum
          let feeMax: Int128 = sum > 0 ? sum / 4 : -sum / 50
          if (0...feeMax).contains(sum - net.amount) { return list.entries[start.place] }
        }
      }
    }
    return nil
  }
}
