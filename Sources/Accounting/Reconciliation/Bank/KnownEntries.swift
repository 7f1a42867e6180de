import LedgerRecords
import PaymentFiles

/// Remembers the entries of earlier statements, to detect duplicates in an overlapping one. Banks
/// reuse their references, and another download may have other ids, texts, days and batches.
struct KnownEntries {
  /// How an entry of a new statement relates to the known entries.
  enum Finding: Equatable {
    case new
    /// The entry duplicates the known entry at this index.
    case twin(Int)
    /// The entry is part of the known batch at this index.
    case part(of: Int)
    /// The entry is a batch whose parts are known.
    case batch
    /// The entry may or may not duplicate the known entries at these indexes.
    case doubtful([Int])

    var isKnown: Bool { if case .doubtful = self { false } else { self != .new } }
  }

  /// The maximum number of days by which an entry's date differs between downloads: in general, and
  /// if its reference is the same.
  private static let reach: (any: Int, sameReference: Int) = (5, 25)

  private struct Known {
    let dated: Dated
    let entry: BankEntry
    let format: ReadStatement.Format
    /// Whether the entry's statement has all entries of that day.
    let isOfWholeDay: Bool
  }

  private enum Key: Hashable {
    case exact(Day, BankAmount, identity: String)
    case reference(Day, BankAmount, String)
    case valued(Day, BankAmount)
  }

  private var all: [Known] = []
  private var places: [Key: [Int]] = [:]
  private var byDay: [Day: [Int]] = [:]

  /// Entries are numbered in the order in which they are added.
  mutating func add(_ entry: BankEntry, of statement: ReadStatement) {
    var keys: [Key] = [.exact(entry.date, entry.amount, identity: entry.identity)]
    if !statement.isInterim { keys.append(.valued(entry.valueDate ?? entry.date, entry.amount)) }
    if !entry.bankReference.isEmpty {
      keys.append(.reference(entry.date, entry.amount, entry.bankReference))
    }
    for key in keys { places[key, default: []].append(all.count) }
    byDay[entry.date, default: []].append(all.count)
    all.append(
      Known(
        dated: entry.dated(all.count), entry: entry, format: statement.format,
        isOfWholeDay: statement.hasWholeDay(entry.date)))
  }

  /// Classifies the entries of a new statement. `shared` is the sum of its already known entries
  /// according to the balances, or nil if they do not show it.
  func findings(for booked: [BankEntry], in statement: ReadStatement, shared: BankAmount?)
    -> [Finding]
  {
    var found: [Finding] = booked.map { _ in .new }
    guard !all.isEmpty else { return found }
    var passed = [Key: Int]()
    var used = Set<Int>()
    func take(_ key: Key, for place: Int) {
      guard found[place] == .new, let all = places[key] else { return }
      let next: Int? = all[passed[key, default: 0]...].firstIndex { used.insert($0).inserted }
      passed[key] = next.map { $0 + 1 } ?? all.count
      if let next { found[place] = .twin(all[next]) }
    }
    for (place, entry) in booked.enumerated() {
      take(.exact(entry.date, entry.amount, identity: entry.identity), for: place)
    }
    if statement.isInterim {
      for (place, entry) in booked.enumerated() {
        take(.valued(entry.valueDate ?? entry.date, entry.amount), for: place)
      }
    }
    var pairs: [Pair] = found.indices.compactMap { place in
      guard case .twin(let twin) = found[place] else { return nil }
      return Pair(own: [booked[place].dated(place)], known: [all[twin].dated], isSure: true)
    }
    if shared?.units == pairs.reduce(0, { $0 + $1.sum }), shared != .zero { return found }
    for (place, entry) in booked.enumerated() where found[place] == .new {
      for distance in 0...Self.reach.sameReference where !entry.bankReference.isEmpty {
        for day in [entry.date + -distance, entry.date + distance] {
          take(.reference(day, entry.amount, entry.bankReference), for: place)
        }
      }
      guard case .twin(let twin) = found[place] else { continue }
      let day: Day = all[twin].dated.day
      let isSure: Bool = day == entry.date || statement.hasWholeDay(day)
      pairs.append(Pair(own: [entry.dated(place)], known: [all[twin].dated], isSure: isSure))
    }
    let open: [Dated] = found.indices.filter { found[$0] == .new }.map { booked[$0].dated($0) }
    let near: [Dated] = unpairedEntries(near: open, used, countMax: 1000 + 2 * booked.count)
    pairs += DatedAmounts.pairs(open, near, within: Self.reach.any, sumsWithin: Self.reach.any)
      .compactMap { classify(Pair(own: $0.left, known: $0.right), booked, statement) }
    return decided(pairs, booked, statement, shared: shared?.units)
  }

  /// Entries of the further statement, and known ones with the same sum.
  private struct Pair {
    let own: [Dated]
    let known: [Dated]
    var isSure: Bool = false

    var sum: Int128 { own.reduce(0) { $0 + $1.amount } }

    var finding: Finding {
      known.count > 1 ? .batch : own.count > 1 ? .part(of: known[0].place) : .twin(known[0].place)
    }
  }

  /// Returns the known entries that are not paired yet, at most `countMax` per day, so that many
  /// small statements do not take quadratic time.
  private func unpairedEntries(near open: [Dated], _ used: Set<Int>, countMax: Int) -> [Dated] {
    let reach: ClosedRange<Int> = -Self.reach.any...Self.reach.any
    let days: Set<Day> = Set(Set(open.map(\.day)).flatMap { day in reach.map { day + $0 } })
    return days.sorted().flatMap { byDay[$0, default: []].suffix(countMax) }
      .filter { !used.contains($0) }.map { all[$0].dated }
  }

  /// Classifies a pair without the help of balances, or returns nil if its entries differ.
  private func classify(_ pair: Pair, _ booked: [BankEntry], _ statement: ReadStatement) -> Pair? {
    let own = booked[pair.own[0].place]
    let known = all[pair.known[0].place]
    let isSingle: Bool = pair.own.count + pair.known.count == 2
    let isAlike: Bool =
      isSingle && MatchText.areAlike(own.details.summary, known.entry.details.summary)
    let hasOtherID: Bool =
      known.format == statement.format && !own.bankReference.isEmpty
      && !known.entry.bankReference.isEmpty
    // A bank notifies each entry once, under a reference of its own.
    if statement.format == .notification, hasOtherID, isSingle, !isAlike { return nil }
    var judged: Pair = pair
    judged.isSure =
      own.date == known.dated.day
      && (known.isOfWholeDay || statement.hasWholeDay(own.date) || isAlike && !hasOtherID)
    return judged
  }

  private func decided(
    _ pairs: [Pair], _ booked: [BankEntry], _ statement: ReadStatement,
    shared: Int128?
  ) -> [Finding] {
    // Downloads that agree on several days overlap, and do not just meet.
    let isOverlap: Bool =
      !statement.isInterim
      && Set(pairs.filter { $0.own[0].day == $0.known[0].day }.map(\.own[0].day)).count > 1
    func isSure(_ pair: Pair) -> Bool {
      pair.isSure || isOverlap && pair.own[0].day == pair.known[0].day
    }
    var sure = pairs.filter(isSure)
    var unsure = pairs.filter { !isSure($0) }
    if let shared {
      let rest: Int128 = sure.reduce(shared) { $0 - $1.sum }
      if let chosen = unsure.map(\.sum).onlySubset(adding: rest) {
        sure += chosen.map { unsure[$0] }
        unsure = []
      } else if shared == 0, !isOverlap {
        // This statement starts where the others end, so equal entries are not duplicates.
        sure = []
        unsure = []
      }
    }
    var found: [Finding] = booked.map { _ in .new }
    for pair in sure { for own in pair.own { found[own.place] = pair.finding } }
    for pair in unsure {
      for own in pair.own { found[own.place] = .doubtful(pair.known.map(\.place)) }
    }
    return found
  }
}

extension BankEntry {
  fileprivate func dated(_ place: Int) -> Dated {
    Dated(place: place, day: date, amount: amount.units)
  }
}

extension ReadStatement {
  /// Returns whether the statement has all entries of a day. A download may begin and end within
  /// one.
  func hasWholeDay(_ day: Day) -> Bool {
    guard !isInterim, let from, let through else { return false }
    // BAI2 without a closing balance may report a part of the current day.
    return format == .csv || format == .bai2 && closing == nil
      ? from < day && day < through : from <= day && day <= through
  }
}
