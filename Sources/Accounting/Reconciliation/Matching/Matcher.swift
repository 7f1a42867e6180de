import LedgerRecords
import PaymentFiles

/// Why entries belong together.
enum MatchReason: String, CaseIterable {
  case decided = "decided by a person"
  case proposed = "booked from a proposal"
  case id = "transaction id"
  case endToEndID = "end-to-end id"
  case batchID = "id of the batch"
  case reference = "reference"
  case annotation = "annotation"
  case shortened = "shortened reference"
  case party = "name, amount and date"
  case amount = "amount and date"
  case group = "sum of one operation"
  case batch = "sum of a batch"
  case inTransit = "in transit: the opening balances differ by it"
  case otherText = "day and amount fit a proposal, but the texts differ"
  case rivals = "several entries fit"
  case otherReference = "amount and date fit, but the references differ"
  case possibleSum = "may be the sum of a batch"
  case otherMonth = "reference and amount fit, but may be of another month"

  var isUncertain: Bool {
    [.rivals, .otherReference, .possibleSum, .otherMonth, .otherText].contains(self)
  }
}

/// Links the bank's entries with the ledger's, the best evidence first. Each step sorts or hashes
/// what is still open, so that the time does not depend on how many amounts are equal.
struct Matcher {
  /// The attributes of a ledger entry that may appear in a bank's statement.
  enum KeyKind: Int, CaseIterable {
    case id, endToEndID, batchID, reference, account, lastName, annotation

    var reason: MatchReason {
      [.id, .endToEndID, .batchID, .reference, .party, .party, .annotation][rawValue]
    }
  }

  /// An entry at the bank, or one payment of its batch.
  struct Probe {
    let item: Int
    let isPart: Bool
    let amount: Int128?
    let details: BankDetails
    /// The ledger's keys that occur in this bank entry, starting with those that are a whole id.
    var keys: [Int] = []
    var wholeKeyCount = 0
    var isLinked = false
  }

  /// Bank and ledger entries that share the same key or amount, as indexes into `probes` and
  /// `ledger`.
  struct Bucket {
    var probes: [Int] = []
    var ledger: [Int] = []
  }

  let bank: [BankItem]
  /// The ledger's entries, with their amounts in the bank's sign convention.
  private(set) var ledger: [Movement]
  /// The period, without a first day that the bank's opening balance may include.
  let days: ClosedRange<Day>
  /// The maximum number of days between two entries that only amounts or names link.
  let window: Int
  private(set) var table = KeyTable()
  private(set) var probes: [Probe] = []
  /// The keys of the ledger's entries, indexed by kind and then by entry.
  private var keys: [[Int?]] = []
  /// For each bank entry, the index of its first probe. That is the whole entry, and its parts
  /// follow.
  private var firstProbes: [Int] = []
  /// For each ledger entry, whether it is linked or excluded from matching.
  private var isTaken: [Bool]
  private(set) var links: DisjointSets
  /// What the opening balances differ by, less the earlier entries that are linked, or nil if the
  /// bank has no balances. If it is zero, nothing earlier is in transit.
  var carried: Int128?
  /// The amounts of the earlier entries that were open, or nil if the balances do not show them.
  var amountsInTransit: Set<Int128>?

  init(bank: [BankItem], ledger: [Movement], days: ClosedRange<Day>, window: Int, decimals: Int) {
    self.bank = bank
    self.ledger = ledger
    self.days = days
    self.window = window
    isTaken = ledger.map { _ in false }
    links = DisjointSets(count: bank.count + ledger.count)
    for kind in KeyKind.allCases { keys.append(ledger.map { table.add($0.text(of: kind)) }) }
    let annotated: [[Int]] = ledger.map { $0.annotations.compactMap { table.add($0) } }
    for (place, item) in bank.enumerated() {
      firstProbes.append(probes.count)
      add(Probe(item: place, isPart: false, amount: item.amount, details: item.entry.details))
      for part in item.entry.parts {
        let amount = part.amount?.minorUnits(decimals: decimals)
        add(Probe(item: place, isPart: true, amount: amount, details: part))
      }
    }
    firstProbes.append(probes.count)
    choose(among: annotated)
  }

  /// Gives each entry the rarest of its annotations that the bank mentions, as its key.
  private mutating func choose(among annotated: [[Int]]) {
    let counts = Dictionary(annotated.joined().map { ($0, 1) }, uniquingKeysWith: +)
    guard !counts.isEmpty else { return }
    let mentioned = Set(probes.lazy.flatMap(\.keys))
    keys[KeyKind.annotation.rawValue] = annotated.map { own in
      own.filter(mentioned.contains).min { counts[$0] ?? 0 < counts[$1] ?? 0 }
    }
  }

  /// Forgets all links, and gives the ledger's entries the other sign.
  mutating func restartWithOtherSign() {
    for entry in ledger.indices {
      (ledger[entry].amount, isTaken[entry]) = (-ledger[entry].amount, false)
    }
    for probe in probes.indices { probes[probe].isLinked = false }
    links = DisjointSets(count: bank.count + ledger.count)
    carried = nil
    amountsInTransit = nil
  }

  private mutating func add(_ new: Probe) {
    var probe = new
    let ids = ([probe.details.endToEndID] + probe.details.references).map(MatchText.init)
    let texts = probe.details.texts + probe.details.party + [bank[probe.item].entry.bankReference]
    var seen = Set<Int>()
    probe.keys = ids.compactMap(table.key).filter { seen.insert($0).inserted }
    probe.wholeKeyCount = probe.keys.count
    probe.keys += (ids + texts.map(MatchText.init)).flatMap(table.keys).filter {
      seen.insert($0).inserted
    }
    probes.append(probe)
  }

  func key(_ kind: KeyKind, of entry: Int) -> Int? { keys[kind.rawValue][entry] }
  func date(ofProbe probe: Int) -> Day { bank[probes[probe].item].date }
  func probe(ofItem item: Int) -> Int { firstProbes[item] }

  /// Returns whether a key identifies a single payment, which a word like `Rent` does not.
  func isSpecific(_ key: Int, _ kind: KeyKind) -> Bool {
    kind == .id || kind.reason != .party && table.keys[key].contains(where: \.isDigit)
  }

  // MARK: - What is open

  var openProbes: [Int] { probes.indices.filter { !probes[$0].isLinked } }
  var openEntries: [Int] { ledger.indices.filter { !isTaken[$0] } }

  func isOpen(entry: Int) -> Bool { !isTaken[entry] }

  /// Returns whether a ledger entry may be linked on weak evidence. One from before the period may
  /// only if it can still be in transit.
  func mayBeInTransit(_ entry: Int) -> Bool {
    ledger[entry].date >= days.lowerBound
      || carried != 0 && amountsInTransit?.contains(ledger[entry].amount) != false
  }

  /// Returns the unlinked ledger entries from before the period that the opening balances show to
  /// be in transit.
  func openItems(adding sum: Int128, odds: Int = 16) -> OpenItems? {
    OpenItems(
      adding: sum, among: openEntries.filter { ledger[$0].date < days.lowerBound }, of: ledger,
      odds: odds)
  }

  /// Accounts for entries that the ledger booked before the period.
  mutating func carry(_ entries: [Int]) {
    carried = carried.map { entries.reduce($0) { $0 + ledger[$1].amount } }
  }

  /// The ledger entries from before the period that are linked to a bank entry, although the bank's
  /// opening balance already includes them. That bank entry must then be a second payment with the
  /// same reference.
  var linkedTwice: [Int] {
    guard let carried, carried != 0 else { return [] }
    let earlier: [Int] = ledger.indices.filter { ledger[$0].date < days.lowerBound }
    let linked: [Int] = earlier.filter {
      links.reasons[bank.count + $0].map { !$0.isUncertain && $0 != .decided } ?? false
    }
    let open: Set<Int128> = Set(earlier.filter(isOpen).map { ledger[$0].amount })
    guard !open.contains(carried) else { return [] }
    if let found = linked.map({ ledger[$0].amount }).onlySubset(adding: -carried) {
      return found.map { linked[$0] }
    }
    // One other entry may still be in transit. Among many, some amount fits by chance.
    let single: [Int] = linked.filter { open.contains(carried + ledger[$0].amount) }
    let isOther: Bool =
      open.count > Self.summandCountMax || !open.sorted().subsets(adding: carried).isEmpty
    return single.count == 1 && !isOther ? single : []
  }

  /// The linked ledger entries of the first day that the bank's opening balance already includes,
  /// because an earlier statement of that day had them. The bank's entries are then new ones.
  var linkedBeforeOpening: [Int] {
    guard let carried, carried != 0 else { return [] }
    let first: [Int] = ledger.indices.filter { ledger[$0].date == days.lowerBound }
    let amounts = Set(
      bank.filter { $0.date == days.lowerBound && $0.proof.hasOpening }.map(\.amount))
    // An id names one payment, so it is no second one.
    let linked: [Int] = first.filter { entry in
      amounts.contains(ledger[entry].amount)
        && ![nil, .decided, .id, .endToEndID, .annotation].contains(
          links.reasons[bank.count + entry])
    }
    guard !linked.isEmpty else { return [] }
    // The entries without a link may be in that balance too, or may still be in transit.
    let others: [Int128] = first.filter { links.reasons[bank.count + $0] == nil }.map {
      ledger[$0].amount
    }
    let all: Int128 = others.reduce(carried, +)
    let inTransit: [Int128] = others.count > Self.summandCountMax ? [] : others
    let rests: Set<Int128> = Set([all, carried] + inTransit.map { all - $0 })
    guard others.onlySubset(adding: -carried) == nil,
      rests.allSatisfy({ openItems(adding: $0, odds: 400) == nil })
    else { return [] }
    // Among more entries, some set would fit by chance.
    let singles: [[Int]] = linked.count > Self.summandCountMax ? [] : linked.map { [$0] }
    return ([linked] + singles).first { set in
      let sum: Int128 = set.reduce(0) { $0 + ledger[$1].amount }
      return rests.contains { openItems(adding: $0 + sum, odds: 400) != nil }
    } ?? []
  }

  mutating func setAside(entry: Int) { isTaken[entry] = true }
  mutating func setAside(item: Int) {
    for probe in firstProbes[item]..<firstProbes[item + 1] { probes[probe].isLinked = true }
  }

  /// Returns whether an entry at the bank looks like a fee that only happens to have the amount of
  /// an open item: it names no party, and has no word of the item's numbered reference, such as a
  /// cheque's.
  func isUnrelated(_ probe: Int, toOpen entry: Int) -> Bool {
    let one = ledger[entry]
    let own = bank[probes[probe].item].entry
    guard one.date < days.lowerBound, one.amount < 0, !own.isBatch,
      !probes[probe].details.namesOnePayment,
      one.reference.utf8.contains(where: \.isDigit), ProposalID.parts(of: one.id) == nil,
      case let text = MatchText(probes[probe].details.summary), !text.bytes.isEmpty
    else { return false }
    return !text.sharesWord(with: MatchText(one.reference + " " + one.other))
  }

  /// Merges entries, and everything linked to them, into one match. It does nothing if only their
  /// amounts agree and ``isUnrelated(_:toOpen:)`` holds for one.
  mutating func link(
    _ linked: some Collection<Int>, _ entries: some Collection<Int>, _ reason: MatchReason
  ) {
    if [.amount, .batch].contains(reason), let probe = linked.first,
      entries.contains(where: { isUnrelated(probe, toOpen: $0) })
    {
      return
    }
    let nodes = linked.map { probes[$0].item } + entries.map { bank.count + $0 }
    links.join(nodes, reason)
    for place in linked {
      // A batch is linked as a whole, or part by part.
      let probe = probes[place]
      if !probe.isPart { setAside(item: probe.item) }
      probes[place].isLinked = true
      probes[firstProbes[probe.item]].isLinked = true
    }
    for entry in entries where !exchange(&isTaken[entry], with: true) {
      guard ledger[entry].date < days.lowerBound, !reason.isUncertain else { continue }
      carried = carried.map { $0 - ledger[entry].amount }
    }
  }

  // MARK: - Dates

  /// Splits two lists into the groups in which each is within the window of one of the other list.
  func neighbours(
    _ probes: [Int], _ others: [Int], date: (Int) -> Day
  ) -> [(probes: ArraySlice<Int>, others: ArraySlice<Int>)] {
    let probes = probes.sorted { (self.date(ofProbe: $0), $0) < (self.date(ofProbe: $1), $1) }
    let others = others.sorted { (date($0), $0) < (date($1), $1) }
    var groups = [(probes: Range<Int>, others: Range<Int>)]()
    var low = 0
    var high = 0
    for (place, probe) in probes.enumerated() {
      let day = self.date(ofProbe: probe)
      while low < others.count, date(others[low]) < day + -window { low += 1 }
      while high < others.count, date(others[high]) <= day + window { high += 1 }
      guard low < high else { continue }
      if let last = groups.last, low < last.others.upperBound {
        groups[groups.count - 1] = (
          last.probes.lowerBound..<place + 1, last.others.lowerBound..<high
        )
      } else {
        groups.append((place..<place + 1, low..<high))
      }
    }
    return groups.map { (probes[$0.probes], others[$0.others]) }
  }

  /// Links the entries of a bucket that can be paired in only one way. The others are linked as
  /// uncertain with the reason `rivals`, or stay unmatched if that is nil.
  mutating func pair(_ bucket: Bucket, _ reason: MatchReason, rivals: MatchReason? = nil) {
    let open = bucket.probes.filter { !probes[$0].isLinked }
    for (own, others) in neighbours(open, bucket.ledger.filter(isOpen), date: { ledger[$0].date }) {
      guard isOnlyPairing(own, others) else {
        if let rivals { link(own, others, rivals) }
        continue
      }
      for (probe, entry) in zip(own, others) {
        let objection = reason.isWeak ? objection(probes[probe].details, ledger[entry]) : nil
        if objection != .endToEndID { link([probe], [entry], objection ?? reason) }
      }
    }
  }

  /// Returns whether pairing two sorted lists in order is the only way, or as good as any: those of
  /// one batch or of one operation may be exchanged, and a bank books nothing before the ledger
  /// does.
  private func isOnlyPairing(_ own: ArraySlice<Int>, _ others: ArraySlice<Int>) -> Bool {
    guard own.count == others.count, let probe = own.first, let entry = others.first else {
      return false
    }
    if own.allSatisfy({ probes[$0].item == probes[probe].item }) { return true }
    if others.allSatisfy({ ledger[$0].id == ledger[entry].id }) { return true }
    return zip(own, others).allSatisfy { date(ofProbe: $0) == ledger[$1].date }
      && zip(others, others.dropFirst()).allSatisfy { ledger[$0].date < ledger[$1].date }
  }

  /// Returns the evidence against matching two entries of equal amount: `.endToEndID` if those ids
  /// differ, and `.otherReference` if the bank's reference resembles the ledger's but has another
  /// number.
  func objection(_ details: BankDetails, _ entry: Movement) -> MatchReason? {
    let ids = [details.endToEndID, entry.endToEndID].map(MatchText.plain)
    if !ids[0].starts(with: ids[1]), !ids[1].starts(with: ids[0]) { return .endToEndID }
    let tails = details.searchedTexts.flatMap { MatchText($0).tails }
    for key in [entry.endToEndID, entry.reference, entry.id].map(MatchText.plain) {
      guard let digit = key.firstIndex(where: \.isDigit), digit > 0 else { continue }
      let alike = tails.filter {
        $0.starts(with: key[..<digit]) && $0.dropFirst(digit).first?.isDigit == true
      }
      // The bank may have cut the key, and written more after it.
      let fits = alike.contains { tail in
        let shared = zip(tail, key).prefix { $0 == $1 }.count
        let next = tail.dropFirst(shared).first
        return shared == key.count
          ? next?.isDigit != true || !key[shared - 1].isDigit
          : next == nil || shared > digit && !key[shared].isDigit && next?.isDigit != true
      }
      if !alike.isEmpty, !fits { return .otherReference }
    }
    // Cheque and invoice numbers may have no letters to compare, so compare their lengths.
    let own: [ArraySlice<UInt8>] = MatchText(entry.reference).numbers
    let others: [ArraySlice<UInt8>] = details.searchedTexts.flatMap { MatchText($0).numbers }
    let fields: [ArraySlice<UInt8>] = details.references.flatMap { MatchText($0).numbers }
    let isRival: Bool = own.contains { number in
      others.contains { $0.count == number.count }
        || fields.contains { abs($0.count - number.count) == 1 }
    }
    return isRival && !own.contains(where: others.contains) ? .otherReference : nil
  }
}

/// Sets of entries that belong together, as a disjoint-set forest.
struct DisjointSets {
  private var parents: [Int]
  /// For each entry, the reason for its first link.
  private(set) var reasons: [MatchReason?]

  init(count: Int) {
    parents = Array(0..<count)
    reasons = Array(repeating: nil, count: count)
  }

  mutating func root(of node: Int) -> Int {
    var node = node
    while parents[node] != node { (parents[node], node) = (parents[parents[node]], parents[node]) }
    return node
  }

  mutating func join(_ nodes: [Int], _ reason: MatchReason) {
    guard let first = nodes.first.map({ root(of: $0) }) else { return }
    for node in nodes {
      parents[root(of: node)] = first
      reasons[node] = reasons[node] ?? reason
    }
  }
}

extension MatchReason {
  fileprivate var isWeak: Bool { self == .party || self == .amount }
}

extension BankDetails {
  var searchedTexts: [String] { [endToEndID] + references + texts }
}

extension Movement {
  fileprivate func text(of kind: Matcher.KeyKind) -> String {
    switch kind {
    case .id: id
    case .endToEndID: endToEndID
    case .batchID: batchID
    case .reference: reference
    case .annotation: ""
    case .account: other
    case .lastName: other.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(other[$0...]) } ?? ""
    }
  }
}
