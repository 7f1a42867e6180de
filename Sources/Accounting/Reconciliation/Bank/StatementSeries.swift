package import LedgerRecords
package import PaymentFiles

/// The statements of one account in one currency, in order, with each booked entry once.
package struct StatementSeries {
  /// A gap of up to this many days between statements counts as a long weekend.
  static let silentDayCountMax = 4

  private struct DayAndSum: Hashable {
    let day: Day
    let sum: BankAmount
  }

  package private(set) var entries: [BankEntry] = []
  package private(set) var opening: BankAmount?
  package private(set) var closing: BankAmount?
  /// The days that the statements cover, or nil if none has a date.
  package private(set) var days: ClosedRange<Day>?
  /// The gaps and inconsistencies that keep the statements from covering their period completely.
  package private(set) var problems: [String] = []
  package private(set) var notes: [String] = []

  /// For each of the ``entries``, what its statement shows of it.
  private(set) var proofs: [EntryProof] = []
  /// Whether a statement contradicts itself.
  private(set) var isContradictory: Bool = false
  /// Whether the balances of statements that overlap or meet contradict each other.
  private(set) var areInConflict: Bool = false
  private(set) var omitted: [Omission: Int] = [:]

  /// The entries seen so far, for detecting duplicates; nil if there is only one statement.
  private var seenEntries: KnownEntries?
  /// For each notification, its entries that the statement of their day lacks.
  private var announced: [[BankEntry]] = []
  /// The sum of ``entries``.
  private var sum = BankAmount.zero
  private var lastBooked: Day = .first
  /// The statement that ends last.
  private var last: ReadStatement?
  /// The days of which a statement with both balances has all entries.
  private var completeDays: Set<Day> = []

  package init(_ statements: [ReadStatement]) {
    let distinct = Self.withPagesJoined(withoutRepetitions(statements))
    seenEntries = distinct.count > 1 ? KnownEntries() : nil
    var unmarked = 0
    for statement in Self.ordered(distinct.filter { !$0.isInterim }) {
      take(statement)
      // A download may end within its last day.
      let isFinal: Bool = statement.addsUp != nil && statement.format != .report
      guard statement.closing != nil, let from = statement.from,
        let end = statement.through.map({ $0.number - (isFinal ? 0 : 1) }),
        end >= max(from.number, unmarked)
      else { continue }
      completeDays.formUnion((max(from.number, unmarked)...end).map { Day($0) })
      unmarked = end + 1
    }
    if let last, last.isContinued { problems.append("\(last.place): its next page is missing.") }
    for statement in Self.ordered(distinct.filter(\.isInterim)) { take(statement) }
    takeAnnounced()
    seenEntries = nil
  }

  /// Makes one statement of the pages of a camt.053 that have no balances of their own.
  private static func withPagesJoined(_ statements: [ReadStatement]) -> [ReadStatement] {
    var groups = Groups<String, [ReadStatement]>()
    for (place, one) in statements.enumerated() {
      let isPage = one.page != nil && one.format == .statement && one.addsUp == nil
      let name = isPage ? one.number.map { "number \($0)" } ?? "id " + one.id : "\(place)"
      groups.update(name, from: []) { $0.append(one) }
    }
    return groups.all.map { _, given in
      let pages = given.sorted { $0.page ?? 0 < $1.page ?? 0 }
      return pages.dropFirst().reduce(into: pages[0]) { whole, page in
        whole.entries += page.entries
        whole.faults += page.faults
        whole.closing = page.closing
        whole.isContinued = page.isContinued
        whole.from = [whole.from, page.from].compactMap(\.self).min()
        whole.through = [whole.through, page.through].compactMap(\.self).max()
      }
    }
  }

  private mutating func withoutRepetitions(_ statements: [ReadStatement]) -> [ReadStatement] {
    var firsts: [[String?]: [Int]] = [:]
    return statements.indices.filter { place in
      let one = statements[place]
      let amounts = [one.opening, one.closing, one.bookedSum].map { $0?.text(in: nil) }
      let ends = [one.entries.first, one.entries.last].map { $0?.identity }
      let key =
        amounts + ends + [one.from?.description, one.through?.description, "\(one.entries.count)"]
      let first = firsts[key]?.prefix(8).first { first in
        statements[first].entries.elementsEqual(one.entries) {
          ($0.date, $0.amount, $0.isBooked, $0.identity) == (
            $1.date, $1.amount, $1.isBooked, $1.identity
          )
        }
      }
      // Two statements of a quiet day may differ in nothing but their numbers.
      guard let first, !one.entries.isEmpty || one.number == statements[first].number else {
        firsts[key, default: []].append(place)
        return true
      }
      problems.append(
        "\(one.place): this statement is specified twice, also as "
          + "\(statements[first].place). It counts once."
      )
      omitted[.repeated, default: 0] += one.entries.count(where: \.isBooked)
      return false
    }.map { statements[$0] }
  }

  /// Sorts statements by their first day, and within a day so that their balances follow each
  /// other.
  private static func ordered(_ statements: [ReadStatement]) -> [ReadStatement] {
    let byDay = Dictionary(grouping: statements) { $0.from ?? .first }.sorted { $0.key < $1.key }
    return byDay.flatMap { _, given -> [ReadStatement] in
      let day = given.map { (statement: $0, opening: $0.impliedOpening, closing: $0.closing) }
        .sorted {
          ($0.statement.through ?? .first, $0.statement.entries.count)
            > ($1.statement.through ?? .first, $1.statement.entries.count)
        }
      var byOpening = Dictionary(grouping: day.indices.reversed()) { day[$0].opening }
      // A statement starts later than another if it opens with a balance that the other reaches on
      // that day.
      var closings = Set(day.filter { $0.opening != $0.closing }.map(\.closing))
      for one in day where day.count > 1 {
        guard var balance = one.opening else { continue }
        for entry in one.statement.entries where entry.isBooked && entry.date == one.statement.from
        {
          balance += entry.amount
          if balance != one.opening { closings.insert(balance) }
        }
      }
      var order = [Int]()
      var taken = Set<Int>()
      for head in day.indices.filter({ !closings.contains(day[$0].opening) }) + day.indices {
        var next: Int? = head
        while let place = next, taken.insert(place).inserted {
          order.append(place)
          next = nil
          while next == nil, let closing = day[place].closing,
            let other = byOpening[closing]?.popLast()
          {
            if !taken.contains(other) { next = other }
          }
        }
      }
      return order.map { day[$0].statement }
    }
  }

  private mutating func take(_ statement: ReadStatement) {
    problems += statement.problems.map { "\(statement.place): \($0)" }
    notes += statement.notes.map { "\(statement.place): \($0)" }
    let booked = statement.entries.filter(\.isBooked)
    isContradictory = isContradictory || !statement.problems.isEmpty
    let findings: [KnownEntries.Finding] =
      seenEntries?.findings(for: booked, in: statement, shared: sharedSum(with: statement))
      ?? booked.map { _ in .new }
    let start = entries.count
    let addsUp: Bool? = statement.addsUp
    var lacking = [BankEntry]()
    var parts = [Int: [BankDetails]]()
    for (entry, finding) in zip(booked, findings) {
      if case .twin(let twin) = finding {
        parts[twin] = entry.parts
        if proofs[twin].gap != nil, entries[twin].date == entry.date,
          EntryProof(entry, of: statement, addsUp: addsUp).gap == nil
        {
          proofs[twin].gap = nil
        }
      }
      if case .part(let batch) = finding { parts[batch, default: []].append(entry.asPart) }
      guard !finding.isKnown else { continue }
      if statement.isInterim, completeDays.contains(entry.date) {
        lacking.append(entry)
      } else {
        proofs.append(EntryProof(entry, of: statement, addsUp: addsUp))
        if case .doubtful(let others) = finding {
          for place in others + [entries.count] { proofs[place].mayRepeat = true }
        }
        seenEntries?.add(entry, of: statement)
        entries.append(entry)
        (sum, lastBooked) = (sum + entry.amount, max(lastBooked, entry.date))
      }
    }
    for (place, all) in parts where entries[place].parts.isEmpty { entries[place].parts = all }
    if !lacking.isEmpty { announced.append(lacking) }
    if case let count = findings.count(where: \.isKnown), count > 0 {
      omitted[.repeated, default: 0] += count
      notes.append(
        "\(statement.place): \(count) of its \(booked.count) entries are in other"
          + " statements too, and count once."
      )
    }
    follow(statement, adding: entries[start...])
  }

  /// Returns the last day of a statement. CSV does not show the quiet days at its end.
  private func lastDay(of statement: ReadStatement) -> Day {
    let through: Day = statement.through ?? .first
    guard statement.format == .csv, through >= lastBooked, let days else { return through }
    return max(through, days.upperBound)
  }

  /// By the balances, the sum of a further statement's entries that are known already.
  private func sharedSum(with statement: ReadStatement) -> BankAmount? {
    guard let closing, last?.closing != nil, let days, !statement.isInterim else { return nil }
    guard lastDay(of: statement) >= days.upperBound else { return statement.bookedSum }
    return statement.impliedOpening
      .map { closing - $0 }
  }

  /// Attaches notified entries as parts to a batch with the same sum. It tries those of one
  /// notification, and then all of a day.
  private mutating func takeAnnounced() {
    guard !announced.isEmpty else { return }
    var batches = Dictionary(grouping: entries.indices.filter { entries[$0].parts.isEmpty }) {
      DayAndSum(day: entries[$0].date, sum: entries[$0].amount)
    }
    // The parts that the statements list themselves.
    var listed: [DayAndSum: Int] = [:]
    for entry in entries {
      for sum in entry.parts.compactMap(\.amount) {
        listed[DayAndSum(day: entry.date, sum: sum), default: 0] += 1
      }
    }
    func left(of list: [BankEntry]) -> [BankEntry] {
      var days = Groups<[Int], [BankEntry]>()
      for entry in list {
        days.update([entry.date.number, entry.amount.isNegative ? 1 : 0], from: []) {
          $0.append(entry)
        }
      }
      return days.all.flatMap { _, parts -> [BankEntry] in
        let key = DayAndSum(day: parts[0].date, sum: parts.reduce(.zero) { $0 + $1.amount })
        guard parts.count > 1, let batch = batches[key]?.popLast() else {
          return parts.filter { part in
            let own = DayAndSum(day: part.date, sum: part.amount)
            listed[own, default: 0] -= 1
            if listed[own, default: 0] >= 0 { omitted[.repeated, default: 0] += 1 }
            return listed[own, default: 0] < 0
          }
        }
        entries[batch].parts = parts.map(\.asPart)
        omitted[.repeated, default: 0] += parts.count
        return []
      }
    }
    let rest: [BankEntry] = left(of: announced.flatMap { left(of: $0) })
    guard let first = rest.map(\.date).min() else { return }
    omitted[.announced] = rest.count
    problems.append(
      "A notification has entries that the statement of \(first) lacks. They are not compared.")
  }

  /// Checks that a statement follows the earlier ones, and takes its days and balances.
  private mutating func follow(_ statement: ReadStatement, adding new: ArraySlice<BankEntry>) {
    let isAdding: Bool = !new.isEmpty
    let added: BankAmount = new.reduce(.zero) { $0 + $1.amount }
    let stated = statement.impliedOpening
    // This is the statement's balance just before its first new entry.
    let before = stated.map { $0 + statement.bookedSum - added }
    let from = statement.from ?? .first
    let through = lastDay(of: statement)
    if let last, let days,
      through < days.upperBound || through == days.upperBound && !isAdding && before != closing
    {
      if isAdding, !statement.isInterim, last.closing != nil {
        problems.append("\(statement.place): it has entries that \(last.place) lacks.")
        areInConflict = true
      }
      if isAdding, from < days.lowerBound { opening = opening.map { $0 - added } }
      if isAdding, last.closing == nil { closing = closing.map { $0 + added } }
      if isAdding { self.days = min(from, days.lowerBound)...days.upperBound }
      return
    }
    if let last { checkGap(from: last, to: statement, before: before) }
    // A notification may begin before the balances, which then include its first entries.
    let included: BankAmount = new.reduce(.zero) {
      stated == nil && $1.date < days?.lowerBound ?? .first ? $0 + $1.amount : $0
    }
    opening = opening.map { $0 - included } ?? before.map { $0 - (sum - added) }
    closing = statement.closing ?? (before ?? closing).map { $0 + added - included }
    if statement.from != nil { days = min(from, days?.lowerBound ?? from)...through }
    last = statement
    last?.entries = []
  }

  private mutating func checkGap(
    from last: ReadStatement, to next: ReadStatement, before: BankAmount?
  ) {
    let between = "between \(last.place) and \(next.place)"
    if let before, let closing, before != closing {
      if next.from ?? .first <= (last.through ?? .first) + 1 { areInConflict = true }
      return problems.append(
        "There is a gap \(between): the balance goes from \(closing.text(in: next.currency)) to"
          + " \(before.text(in: next.currency)) without an entry.")
    }
    guard let end = last.through, let from = next.from, from > end + 1 + Self.silentDayCountMax
    else {
      return
    }
    let step = last.number.flatMap { earlier in next.number.map { $0 - earlier } } ?? 0
    guard step != 1 else { return }
    let sentence = "There is a gap \(between): no statement covers \(end + 1) to \(from + -1)."
    if step > 1 || from > end + 28 { problems.append(sentence) } else { notes.append(sentence) }
  }
}

extension ReadStatement {
  /// Whether the statement announces entries that a statement of their day will have again.
  var isInterim: Bool {
    format == .notification || closing == nil && [.report, .mt940].contains(format)
  }

  fileprivate var impliedOpening: BankAmount? { opening ?? closing.map { $0 - bookedSum } }

  /// The statement's ``faults``, and a further one if its balances do not add up.
  fileprivate var problems: [String] {
    guard addsUp == false, let opening, let closing else { return faults }
    let texts = [opening, bookedSum, opening + bookedSum, closing].map { $0.text(in: currency) }
    return [
      "the statement does not add up: \(texts[0]) and entries of \(texts[1]) make \(texts[2]), but"
        + " it closes with \(texts[3])."
    ] + faults
  }
}

extension BankEntry {
  fileprivate var asPart: BankDetails {
    var part: BankDetails = details
    part.amount = amount
    return part
  }

  /// All that the bank says of the entry, besides its day and its amount.
  var identity: String { bankReference + "\n" + details.summary }
}

extension BankDetails {
  /// The entry's references, its party and its texts in one line.
  var summary: String {
    ([endToEndID] + references + party + texts).filter { !$0.isEmpty }.joined(separator: " | ")
  }
}
