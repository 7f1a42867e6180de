package import LedgerRecords
package import PaymentFiles

/// The statements of one account in one currency, in order, with each booked entry once.
package struct StatementSeries {
  /// So many days without a statement are a long weekend.
  private static let silentDayCountMax = 4

  /// What shows that two entries are one.
  private struct Sameness: Hashable {
    let date: Day
    let amount: BankAmount
    let identity: String
  }

  package private(set) var entries: [BankEntry] = []
  package private(set) var opening: BankAmount?
  package private(set) var closing: BankAmount?
  /// Nil if no statement has a date.
  package private(set) var days: ClosedRange<Day>?
  /// What keeps the statements from being a whole account of their period.
  package private(set) var problems: [String] = []
  package private(set) var notes: [String] = []

  /// The places in ``entries`` by day and amount, with the format that had each.
  private var places: [Sameness: [(place: Int, format: ReadStatement.Format)]] = [:]
  /// The sum of ``entries``.
  private var sum = BankAmount.zero
  /// The statement that reaches furthest.
  private var last: ReadStatement?
  /// The days of which a statement with both balances has all entries.
  private var complete: Set<Day> = []

  package init(_ statements: [ReadStatement]) {
    let distinct = withoutRepetitions(statements)
    let isWhole = { (statement: ReadStatement) in statement.addsUp != nil }
    // A notification or an interim report adds nothing to a statement of its day.
    for statement in distinct where isWhole(statement) && statement.format != .report {
      guard let from = statement.from, let through = statement.through else { continue }
      complete.formUnion((from.number...through.number).map { Day($0) })
    }
    let needsPlaces = distinct.count > 1
    for statement in Self.ordered(distinct.filter { !$0.isInterim }) {
      take(statement, needsPlaces)
    }
    for statement in Self.ordered(distinct.filter(\.isInterim)) { take(statement, needsPlaces) }
    places = [:]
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
        "\(one.place): this statement is given twice, also as \(statements[first].place). It counts once."
      )
      return false
    }.map { statements[$0] }
  }

  /// By first day; those of one day as their balances follow each other.
  private static func ordered(_ statements: [ReadStatement]) -> [ReadStatement] {
    let byDay = Dictionary(grouping: statements) { $0.from ?? .first }.sorted { $0.key < $1.key }
    return byDay.flatMap { _, given -> [ReadStatement] in
      let day = given.sorted {
        ($0.through ?? .first, $0.entries.count) > ($1.through ?? .first, $1.entries.count)
      }
      var byOpening = Dictionary(grouping: day.indices.reversed()) { day[$0].opening }
      let closings = Set(day.filter { $0.opening != $0.closing }.map(\.closing))
      var (order, taken) = ([Int](), Set<Int>())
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
      return order.map { day[$0] }
    }
  }

  private mutating func take(_ statement: ReadStatement, _ needsPlaces: Bool) {
    problems += statement.problems.map { "\(statement.place): \($0)" }
    notes += statement.notes.map { "\(statement.place): \($0)" }
    let booked = statement.entries.filter(\.isBooked)
    let known = twins(of: booked, in: statement)
    let (start, earlierSum) = (entries.count, sum)
    for (entry, twin) in zip(booked, known) {
      if let twin {
        if entries[twin].parts.isEmpty { entries[twin].parts = entry.parts }
      } else if !statement.isInterim || !complete.contains(entry.date) {
        entries.append(entry)
        sum += entry.amount
      }
    }
    for place in entries.indices.dropFirst(start) where needsPlaces {
      places[Self.sameness(entries[place]), default: []].append((place, statement.format))
    }
    if entries.count - start < booked.count {
      notes.append(
        "\(statement.place): \(booked.count - entries.count + start) of its \(booked.count) entries are"
          + " in other statements too, and count once.")
    }
    follow(statement, adding: sum - earlierSum, isAdding: entries.count > start)
  }

  private static func sameness(_ entry: BankEntry, identity: String = "") -> Sameness {
    Sameness(date: entry.date, amount: entry.amount, identity: identity)
  }

  /// For each entry, the place of the same one from an earlier statement. Banks repeat their
  /// references and write other texts in other formats, so days and amounts decide wherever balances
  /// can confirm them.
  private func twins(of booked: [BankEntry], in statement: ReadStatement) -> [Int?] {
    var found = [Int?](repeating: nil, count: booked.count)
    guard let days, let from = statement.from, from <= days.upperBound else { return found }
    var (exact, used) = ([Sameness: [Int]](), Set<Int>())
    for key in Set(booked.map { Self.sameness($0) }) {
      for (place, _) in (places[key] ?? []).reversed() {
        exact[Self.sameness(entries[place], identity: entries[place].identity), default: []].append(
          place)
      }
    }
    for (place, entry) in booked.enumerated() {
      found[place] = exact[Self.sameness(entry, identity: entry.identity)]?.popLast()
      if let twin = found[place] { used.insert(twin) }
    }
    if let opening = statement.opening, opening == closing {
      // It continues the last one, unless what they share adds up to nothing.
      let shared = zip(booked, found).reduce(BankAmount.zero) {
        $1.1 == nil ? $0 : $0 + $1.0.amount
      }
      return shared == .zero ? found : found.map { _ in nil }
    }
    var rest: [Sameness: [Int]] = [:]
    for (place, entry) in booked.enumerated() where found[place] == nil {
      let key = Self.sameness(entry)
      if rest[key] == nil {
        rest[key] = (places[key] ?? []).reversed().filter {
          !used.contains($0.place) && (statement.closing != nil || $0.format != statement.format)
        }.map(\.place)
      }
      found[place] = rest[key]?.popLast()
    }
    return found
  }

  /// Checks that a statement follows the earlier ones, and takes its days and balances.
  private mutating func follow(_ statement: ReadStatement, adding added: BankAmount, isAdding: Bool)
  {
    let stated = statement.opening ?? statement.closing.map { $0 - statement.bookedSum }
    // The balance that it states before the entries which it adds.
    let before = stated.map { $0 + statement.bookedSum - added }
    let (from, through) = (statement.from ?? .first, statement.through ?? .first)
    if let last, let days,
      through < days.upperBound || through == days.upperBound && !isAdding && before != closing
    {
      if isAdding, !statement.isInterim, last.closing != nil {
        problems.append("\(statement.place): it has entries that \(last.place) lacks.")
      }
      if isAdding, from < days.lowerBound { opening = opening.map { $0 - added } }
      if isAdding, last.closing == nil { closing = closing.map { $0 + added } }
      if isAdding { self.days = min(from, days.lowerBound)...days.upperBound }
      return
    }
    if let last { checkGap(from: last, to: statement, before: before) }
    opening = opening ?? before.map { $0 - (sum - added) }
    closing = statement.closing ?? (before ?? closing).map { $0 + added }
    if statement.from != nil { days = min(from, days?.lowerBound ?? from)...through }
    last = statement
    last?.entries = []
  }

  private mutating func checkGap(
    from last: ReadStatement, to next: ReadStatement, before: BankAmount?
  ) {
    let between = "between \(last.place) and \(next.place)"
    if let before, let closing, before != closing {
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
    let sentence = "There is a gap \(between): no statement has \(end + 1) to \(from + -1)."
    if step > 1 || from > end + 28 { problems.append(sentence) } else { notes.append(sentence) }
  }
}

extension ReadStatement {
  /// Whether it announces entries that a statement of their day will have again.
  fileprivate var isInterim: Bool {
    format == .notification || closing == nil && [.report, .mt940].contains(format)
  }

  /// Its ``faults``, and that of its balances.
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
  /// All that the bank says of it, besides its day and its amount.
  var identity: String { bankReference + "\n" + details.summary }
}

extension BankDetails {
  /// Its references, its party and its texts in one line.
  var summary: String {
    ([endToEndID] + references + party + texts).filter { !$0.isEmpty }.joined(separator: " | ")
  }
}
