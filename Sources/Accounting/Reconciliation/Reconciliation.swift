import LedgerRecords
package import PaymentFiles

/// A bank's statements, compared with the ledger. All amounts have the bank's sign.
package struct Reconciliation {
  enum Status: String, CaseIterable {
    case matched, different
    case onlyAtBank = "only_at_bank"
    case onlyInLedger = "only_in_ledger"
    case uncertain
  }

  /// Entries that belong together, or one that is alone.
  struct Item {
    var status = Status.matched
    /// The indexes of the item's bank entries and of its ledger entries.
    var bank: [Int] = []
    var ledger: [Int] = []
    var why = ""
    /// What a person has said of the item. An open item with a note is explained.
    var note = ""
    /// The amount by which the item makes the ledger's balance differ from the bank's.
    var difference: Int128 = 0

    var isExplained: Bool { status == .matched || !note.isEmpty }
  }

  enum EarlierEntries { case booked, probablyBooked, unknown }

  /// The parts of the difference between the two closing balances that are no open items.
  struct Remainder {
    /// The sum of the matched entries that the ledger dates after the period.
    var bookedLater: Int128 = 0
    /// The difference of the opening balances that the entries found do not explain.
    var earlier: Int128 = 0
    /// The amount by which the statements' entries miss their closing balance.
    var inStatements: Int128 = 0
  }

  package let bank: BankAccount
  package let mirror: Mirror
  /// The mirror's movements with the bank's sign, by date.
  let ledger: [Movement]
  package let window, transit: Int
  /// The first day whose entries the bank's opening balance cannot include. Many banks date that
  /// balance on the last day of the statement before, so a first day without entries is omitted.
  let firstDay: Day
  /// What is known of the entries before ``firstDay`` that no item lists.
  private(set) var earlierEntries: EarlierEntries = .unknown
  private(set) var items: [Item] = []
  private(set) var remainder = Remainder()
  private(set) var problems: [String]
  /// The ledger's entries without a match, and what ``Matcher/carried`` is without them.
  private(set) var unmatched:
    (entries: [Int], proposed: [ProposedEntries.Payment], carried: Int128?) = ([], [], nil)
  /// The entries that were withheld from the proposal, or nil if none was requested.
  package var withheld: [Proposal.Withheld]?
  /// Remarks of the command, for the report.
  package var notes: [String] = []
  /// Whether the other sign would match far better.
  package private(set) var isSignDoubtful = false

  /// Reconciles the two sides. `window` is the maximum number of days between entries that match
  /// without an id, and `transit` the maximum between entries that may be the same money.
  package init(
    _ bank: BankAccount, _ mirror: Mirror, window: Int, transit: Int = 45,
    decided: [DecidedMatch] = []
  ) {
    let first: Day = bank.days.lowerBound
    let isQuiet: Bool =
      bank.opening != nil && first < bank.days.upperBound
      && !bank.items.contains { $0.date == first }
    firstDay = first + (isQuiet ? 1 : 0)
    self.transit = max(transit, window)
    self.bank = bank
    self.mirror = mirror
    self.window = window
    problems = bank.problems
    ledger = mirror.movements.filter { $0.amount != 0 }.map { movement in
      var signed = movement
      signed.amount *= mirror.sign.factor
      return signed
    }.sorted { ($0.date, $0.number) < ($1.date, $1.number) }
    var matcher = Matcher(
      bank: bank.items, ledger: ledger, days: firstDay...bank.days.upperBound, window: window,
      decimals: bank.currency.exponent)
    matcher.carried = openingDifference
    var decisions = Decisions(decided, &matcher)
    problems += decisions.problems
    let start: Matcher? = matcher.carried == nil ? nil : matcher
    var proposed: ProposedEntries = match(&matcher, decisions)
    var repeats: [Int: Int] = [:]
    if let start, case let twice = matcher.linkedTwice,
      case let opened = twice.isEmpty ? matcher.linkedBeforeOpening : [], twice + opened != []
    {
      var links: DisjointSets = matcher.links
      let roots = Dictionary(twice.map { (links.root(of: bank.items.count + $0), $0) }) { $1 }
      for item in bank.items.indices { repeats[item] = roots[links.root(of: item)] }
      matcher = start
      for entry in opened { matcher.setAside(entry: entry) }
      decisions.bookedEarlier += opened.map { ($0, "the opening balance includes it") }
      proposed = match(&matcher, decisions, without: twice)
    }
    decisions.bookedEarlier += proposed.bookedEarlier(matcher).map {
      ($0, MatchReason.proposed.rawValue)
    }
    let hasNoNote: (Int) -> Bool = { decisions.notes[bank.items.count + $0] == nil }
    unmatched = (
      matcher.openEntries, proposed.payments.filter { hasNoNote($0.entries[0]) },
      matcher.carried
    )
    collect(&matcher, decisions)
    for place in items.indices where items[place].status == .onlyAtBank {
      guard let entry = repeats[items[place].bank[0]] else { continue }
      items[place].why = "may be paid twice: the opening balance includes \(ledger[entry].id)"
    }
    checkSign(&matcher)
  }

  /// Runs all passes, and returns the proposals that are left.
  private func match(_ matcher: inout Matcher, _ decisions: Decisions, without excluded: [Int] = [])
    -> ProposedEntries
  {
    var proposed = ProposedEntries(
      ProposalID(account: mirror.name, currency: bank.currency), &matcher)
    matcher.carry(decisions.bookedEarlier.map(\.0))
    matcher.amountsInTransit = matcher.carried.flatMap { matcher.openItems(adding: $0) }
      .map { Set($0.entries.map { ledger[$0].amount }) }
    for entry in excluded { matcher.setAside(entry: entry) }
    // No other rule may take an entry that a proposal has booked, or it could be proposed again.
    proposed.match(&matcher, bank)
    matcher.matchIDs()
    proposed.matchChanged(&matcher, bank)
    matcher.matchRest()
    proposed.matchInTransit(&matcher)
    return proposed
  }

  /// The ledger's balance at the end of the period.
  var ledgerClosing: Int128 {
    ledger.reduce(mirror.opening * mirror.sign.factor) {
      bank.days.contains($1.date) ? $0 + $1.amount : $0
    }
  }

  /// Whether no item is open without a note, the balances agree, and the statements are whole.
  package var isExplained: Bool {
    problems.isEmpty && items.allSatisfy(\.isExplained) && remainder.earlier == 0
      && remainder.inStatements == 0
  }

  /// Returns the day of an item's oldest entry.
  func date(of item: Item) -> Day {
    let own = item.ledger.lazy.map { ledger[$0].date }.filter {
      item.status != .uncertain || bank.days.contains($0)
    }
    return min(item.bank.lazy.map { bank.items[$0].date }.min() ?? .last, own.min() ?? .last)
  }

  private var openingDifference: Int128? {
    let skipped: [Movement] = ledger.filter { bank.days.contains($0.date) && $0.date < firstDay }
    return bank.opening.map {
      skipped.reduce(mirror.opening * mirror.sign.factor - $0) { $0 + $1.amount }
    }
  }

  private mutating func collect(_ matcher: inout Matcher, _ decisions: Decisions) {
    var links = matcher.links
    var groups = Groups<Int, (item: Item, reasons: Set<MatchReason>)>()
    let explained = Dictionary(decisions.bookedEarlier) { first, _ in first }
    for (node, reason) in links.reasons.enumerated() {
      let entry = node - bank.items.count
      guard entry < 0 || reason != nil || bank.days.contains(ledger[entry].date) else { continue }
      groups.update(links.root(of: node), from: (Item(), [])) { group in
        if entry < 0 { group.item.bank.append(node) } else { group.item.ledger.append(entry) }
        if let reason { group.reasons.insert(reason) }
        group.item.note = decisions.notes[node] ?? group.item.note
      }
    }
    items = groups.all.map { _, group in
      var item = judged(group.item, group.reasons)
      if item.bank.isEmpty, let why = explained[item.ledger[0]] { item.bookEarlier(why) }
      return item
    }
    if let opening = bank.opening, let closing = bank.closing {
      remainder.inStatements = bank.items.reduce(opening - closing) { $0 + $1.amount }
    }
    for item in items where item.status != .uncertain {
      for entry in item.ledger where ledger[entry].date > bank.days.upperBound {
        remainder.bookedLater -= ledger[entry].amount
      }
    }
    if bank.closing != nil { explainOpening(matcher, decisions.notes) }
    items = items.map { (date(of: $0), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
  }

  private func judged(_ linked: Item, _ reasons: Set<MatchReason>) -> Item {
    var item = linked
    let isUncertain = reasons.contains(where: \.isUncertain)
    item.why = MatchReason.allCases.filter { reasons.contains($0) && $0.isUncertain == isUncertain }
      .map(\.rawValue).joined(separator: "; ")
    // A candidate outside the period may have been matched there.
    let own = item.ledger.lazy.filter { !isUncertain || bank.days.contains(ledger[$0].date) }
    item.difference =
      own.reduce(0) { $0 + ledger[$1].amount } - item.bank.reduce(0) { $0 + bank.items[$1].amount }
    item.status =
      if item.ledger.isEmpty { .onlyAtBank } else if item.bank.isEmpty {
        .onlyInLedger
      } else if isUncertain { .uncertain } else { item.difference == 0 ? .matched : .different }
    return item
  }

  /// Finds what else the opening balances differ by: entries of the first days that the bank had
  /// booked before, or earlier ones that are still open.
  private mutating func explainOpening(_ matcher: Matcher, _ notes: [Int: String]) {
    let reason: String = "the opening balances differ by its amount"
    let known = items.reduce(remainder.bookedLater + remainder.inStatements) { $0 + $1.difference }
    let first: [Int] = items.indices.filter {
      items[$0].status == .onlyInLedger && items[$0].note.isEmpty
        && date(of: items[$0]) <= firstDay + window
    }
    let rest: Int128 = ledgerClosing - (bank.closing ?? 0) - known
    let booked: Set<Int> = Set(entries(among: first.map { items[$0].ledger[0] }, of: -rest))
    for place in first where booked.contains(items[place].ledger[0]) {
      items[place].bookEarlier(reason)
    }
    earlierEntries = .booked
    guard rest != 0, booked.isEmpty else { return }
    // Ledger entries of a skipped first day already have items, but the bank may have booked them
    // earlier.
    let skipped: [Int] = first.filter { date(of: items[$0]) < firstDay }
    let sum: Int128 = skipped.reduce(rest) { $0 + items[$1].difference }
    let own: [Int] = matcher.openEntries.filter { ledger[$0].date < firstDay }
    let proposed: [Int] = unmatched.proposed.flatMap(\.entries).filter {
      ledger[$0].date < firstDay
    }
    let noted: [Int] = own.filter { notes[bank.items.count + $0] != nil }
    let lists: [[Int]] =
      [own] + (noted.isEmpty ? [] : [noted]) + (proposed.isEmpty ? [] : [(own + proposed).sorted()])
    guard
      let found = lists.lazy.compactMap({ [ledger] in OpenItems(adding: sum, among: $0, of: ledger)
      }).first
    else {
      remainder.earlier = rest
      earlierEntries = .unknown
      return
    }
    // An entry that the bank had and the ledger still lacks can make a wrong set fit. Among very
    // few entries that is as good as impossible.
    earlierEntries = own.count <= 4 ? .booked : .probablyBooked
    let open: Set<Int> = Set(found.entries)
    for place in skipped where !open.contains(items[place].ledger[0]) {
      items[place].bookEarlier(reason)
    }
    // A proposal of a skipped first day has counted as booked, but the bank may have moved it.
    for place in items.indices where items[place].status == .matched && items[place].bank.isEmpty {
      guard case let entry = items[place].ledger[0], open.contains(entry) else { continue }
      items[place] = Item(
        status: .onlyInLedger, ledger: [entry], why: reason, note: items[place].note,
        difference: ledger[entry].amount)
    }
    items += found.entries.filter { ledger[$0].date < bank.days.lowerBound }.map {
      Item(
        status: .onlyInLedger, ledger: [$0], why: reason, note: notes[bank.items.count + $0] ?? "",
        difference: ledger[$0].amount)
    }
  }

  /// Returns the entries of the first days that add up to a sum, or the only one that has it.
  private func entries(among sorted: [Int], of sum: Int128) -> [Int] {
    guard sum != 0 else { return [] }
    var rest = sum
    for (place, entry) in sorted.enumerated() {
      rest -= ledger[entry].amount
      let isLast = place == sorted.count - 1 || ledger[sorted[place + 1]].date != ledger[entry].date
      if rest == 0, isLast { return Array(sorted[...place]) }
    }
    let equal = sorted.filter { ledger[$0].amount == sum }
    return equal.count == 1 ? equal : []
  }

  private func pairedCount(_ matcher: Matcher) -> Int {
    matcher.links.reasons.prefix(bank.items.count).count { $0 != nil }
  }

  private mutating func checkSign(_ other: inout Matcher) {
    // Equal amounts in both directions are uncertain under either sign.
    let matchedCount = items.reduce(0) { $1.status == .matched ? $0 + $1.bank.count : $0 }
    guard 2 * matchedCount < bank.items.count else { return }
    // Under the other sign, opening balances that agree would be each other's negative.
    guard openingDifference != 0 || bank.opening == 0 || remainder.inStatements != 0 else { return }
    let own = pairedCount(other)
    other.restartWithOtherSign()
    other.matchIDs()
    other.matchRest()
    let reasons = other.links.reasons.prefix(bank.items.count)
    let certainCount = reasons.count { $0?.isUncertain == false }
    let count =
      certainCount > 2 * matchedCount
      ? certainCount : pairedCount(other) > 2 * own ? pairedCount(other) : 0
    guard 3 * count >= min(bank.items.count, ledger.count { bank.days.contains($0.date) }),
      count > 0
    else { return }
    isSignDoubtful = true
    problems.insert(
      "The other sign would match \(count) of the bank's \(bank.items.count) entries, and "
        + "this one matches \(matchedCount). If money at the bank is a "
        + "\(mirror.sign == .mirror ? "positive" : "negative") balance of \(mirror.name), pass "
        + "--sign \(mirror.sign.other.rawValue).", at: 0)
  }
}

extension Reconciliation.Item {
  /// Matches a ledger's entry with one of an earlier statement.
  fileprivate mutating func bookEarlier(_ reason: String) {
    status = .matched
    difference = 0
    why = "at the bank before the period: " + reason
  }
}
