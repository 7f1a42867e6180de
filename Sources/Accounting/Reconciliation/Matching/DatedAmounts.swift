import LedgerRecords

/// An amount on a day, and its place in some list.
struct Dated {
  let place: Int
  let day: Day
  let amount: Int128
}

/// Finds the same money in another form: an equal amount on another day, or the parts of a batch.
/// A search takes the same time however many amounts there are.
struct DatedAmounts {
  private struct Side: Hashable {
    let day: Day
    let isDebit: Bool
  }

  private struct Key: Hashable {
    let day: Day
    let amount: Int128
  }

  /// The debits and credits, each sorted by magnitude, including those that are already used.
  private let sides: [Side: (all: [Dated], sum: Int128)]
  private var equals: [Key: [Dated]]
  private var taken: Set<Int> = []

  init(_ all: [Dated]) {
    sides = Dictionary(grouping: all) { Side(day: $0.day, isDebit: $0.amount < 0) }.mapValues {
      ($0.sorted { abs($0.amount) < abs($1.amount) }, $0.reduce(0) { $0 + $1.amount })
    }
    equals = Dictionary(grouping: all.reversed()) { Key(day: $0.day, amount: $0.amount) }
  }

  var isEmpty: Bool { sides.isEmpty }

  func isFree(_ one: Dated) -> Bool { !taken.contains(one.place) }

  mutating func take(_ some: [Dated]) {
    for one in some {
      taken.insert(one.place)
      let key = Key(day: one.day, amount: one.amount)
      while let last = equals[key]?.last, !isFree(last) { equals[key]?.removeLast() }
    }
  }

  /// Returns the days to search, nearest first.
  private func days(around day: Day, _ reach: Int) -> some Sequence<Day> {
    (0..<(isEmpty ? 0 : 2 * reach + 1)).lazy.map { day + ($0 % 2 == 0 ? $0 / 2 : -($0 + 1) / 2) }
  }

  func equal(to one: Dated, within reach: Int) -> Dated? {
    days(around: one.day, reach).lazy.compactMap { equals[Key(day: $0, amount: one.amount)]?.last }
      .first { _ in true }
  }

  /// Returns any nearby amount with the same sign.
  func beside(_ one: Dated, within reach: Int) -> Dated? {
    days(around: one.day, reach).lazy
      .compactMap { sides[Side(day: $0, isDebit: one.amount < 0)]?.all.last }.first { _ in true }
  }

  /// Returns unmatched amounts of one day that add up to `whole`. It tries all of that day's
  /// amounts together, and then their subsets if there are only a few.
  func parts(of whole: Dated, within reach: Int) -> [Dated]? {
    for day in days(around: whole.day, reach) {
      guard let (all, sum) = sides[Side(day: day, isDebit: whole.amount < 0)], all.count > 1,
        abs(sum) >= abs(whole.amount)
      else { continue }
      if sum == whole.amount, taken.isEmpty || all.allSatisfy(isFree) { return all }
      let few: [Dated] = smaller(than: whole, in: all)
      guard few.count <= Matcher.summandCountMax, case let free = few.filter(isFree),
        let found = free.map(\.amount).subsets(adding: whole.amount).first
      else { continue }
      return found.map { free[$0] }
    }
    return nil
  }

  private func smaller(than whole: Dated, in all: [Dated]) -> [Dated] {
    all.prefix(Matcher.summandCountMax + 1).filter { abs($0.amount) < abs(whole.amount) }
  }

  /// Pairs what two lists may have in common: equal amounts, the nearest first, and then a batch in
  /// either list with its parts in the other.
  static func pairs(_ left: [Dated], _ right: [Dated], within reach: Int, sumsWithin near: Int)
    -> [(left: [Dated], right: [Dated])]
  {
    guard !left.isEmpty, !right.isEmpty else { return [] }
    var lefts = DatedAmounts(left)
    var rights = DatedAmounts(right)
    var found: [(left: [Dated], right: [Dated])] = []
    func add(_ own: [Dated]?, _ others: [Dated]?) {
      guard let own, let others else { return }
      lefts.take(own)
      rights.take(others)
      found.append((own, others))
    }
    for days in [0, min(near, reach), reach] {
      for one in left where lefts.isFree(one) {
        add([one], rights.equal(to: one, within: days).map { [$0] })
      }
      // Without those that are paired, the rest of a day may be one batch.
      lefts = lefts.rest(of: left)
      rights = rights.rest(of: right)
      for one in left where lefts.isFree(one) {
        add([one], rights.parts(of: one, within: min(days, near)))
      }
      for one in right where rights.isFree(one) {
        add(lefts.parts(of: one, within: min(days, near)), [one])
      }
    }
    return found
  }

  private func rest(of all: [Dated]) -> DatedAmounts {
    var rest = DatedAmounts(all.filter(isFree))
    rest.taken = taken
    return rest
  }
}

extension [Int128] {
  /// Returns the places of each subset that has a sum, by meeting in the middle. For short lists.
  func subsets(adding sum: Int128) -> [[Int]] {
    let half: Int = count / 2
    let low: [Int128] = Array(self[..<half]).subsetSums
    let masks: [Int128: [Int]] = Dictionary(grouping: low.indices) { low[$0] }
    let all: [Int] = Array(self[half...]).subsetSums.enumerated().flatMap { high, own in
      masks[sum - own, default: []].map { high << half | $0 }
    }
    return all.prefix(256).map { mask in indices.filter { mask >> $0 & 1 == 1 } }
  }

  /// Returns the indexes of the only subset of amounts with a given sum. It tries the empty and the
  /// full set, and all subsets of a short list. Equal amounts are interchangeable.
  func onlySubset(adding sum: Int128) -> [Int]? {
    if sum == 0 { return [] }
    if reduce(0, +) == sum { return [Int](indices) }
    guard count <= Matcher.summandCountMax, case let all = subsets(adding: sum) else { return nil }
    return Set(all.map { $0.map { self[$0] }.sorted() }).count == 1 ? all[0] : nil
  }
}
