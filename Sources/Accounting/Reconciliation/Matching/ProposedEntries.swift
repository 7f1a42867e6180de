import LedgerRecords
import PaymentFiles

/// The ledger's entries that were booked from proposals.
struct ProposedEntries {
  /// One proposed payment. A person may have changed its amount, or split it.
  struct Payment {
    /// The day at the bank. The ledger has a later one if that was closed.
    let day: Day
    let stem: String
    var entries: [Int] = []
    var amount: Int128 = 0
  }

  /// The proposed payments that are not linked yet.
  private(set) var payments: [Payment]
  /// The bank's entries and batch parts on the days of the payments, keyed by the stem of their
  /// proposal id.
  private var probes: [String: [Int]] = [:]

  /// Collects the ledger entries that came from proposals, and excludes them from the other
  /// matching passes.
  init(_ ids: ProposalID, _ matcher: inout Matcher) {
    let ledger: [Movement] = matcher.ledger
    var found = Groups<String, Payment>()
    for entry in matcher.openEntries {
      guard let (day, stem, number) = ProposalID.parts(of: ledger[entry].id) else { continue }
      found.update(stem + number, from: Payment(day: day, stem: stem)) {
        $0.entries.append(entry)
        $0.amount += ledger[entry].amount
      }
    }
    let days = Set(found.all.map(\.value.day))
    for (place, probe) in matcher.probes.enumerated() where !days.isEmpty {
      guard case let day = matcher.date(ofProbe: place), days.contains(day),
        let amount = probe.amount
      else { continue }
      probes[ids.stem(day: day, amount: amount), default: []].append(place)
    }
    // Entries with other ids were proposed for another account.
    payments = found.all.map(\.value).filter { [probes] in
      probes[$0.stem] != nil || $0.stem == ids.stem(day: $0.day, amount: $0.amount)
    }
    for payment in payments {
      for entry in payment.entries { matcher.setAside(entry: entry) }
      matcher.carry(payment.entries.filter { Self.isPostdated($0, payment, matcher) })
    }
  }

  /// Returns whether the bank has an entry before the period, and the ledger later.
  private static func isPostdated(_ entry: Int, _ payment: Payment, _ matcher: Matcher) -> Bool {
    payment.day < matcher.days.lowerBound && matcher.ledger[entry].date >= matcher.days.lowerBound
  }

  /// The entries up to the period's end that were proposed from an earlier statement.
  func bookedEarlier(_ matcher: Matcher) -> [Int] {
    payments.filter { $0.day < matcher.days.lowerBound }.flatMap(\.entries)
      .filter { matcher.ledger[$0].date <= matcher.days.upperBound }
  }

  /// Links the proposed payments with unmatched bank entries of the same day and amount, preferring
  /// those with the same text.
  mutating func match(_ matcher: inout Matcher, _ bank: BankAccount) {
    let days: Set<Day> = Set(payments.lazy.filter { [probes] in probes[$0.stem] != nil }.map(\.day))
    for (comparesTexts, isPart) in [(true, false), (false, false), (false, true)] {
      var open: [[String]: [Int]] = [:]
      for (stem, all) in probes {
        // An entry that mentions another one of the ledger is taken last.
        let isNaming: (Int) -> Bool = { [probes = matcher.probes] in !probes[$0].keys.isEmpty }
        for place in (all.filter { !isNaming($0) } + all.filter(isNaming)).reversed() {
          let probe: Matcher.Probe = matcher.probes[place]
          guard !probe.isLinked, probe.isPart == isPart else { continue }
          open[[stem, comparesTexts ? probe.details.proposedReference : ""], default: []]
            .append(place)
        }
      }
      payments.removeAll { payment in
        let text: String = matcher.ledger[payment.entries[0]].reference
        guard let probe = open[[payment.stem, comparesTexts ? text : ""]]?.popLast() else {
          return false
        }
        // Two downloads may meet within a day, and have different entries of one amount.
        let isSure: Bool =
          comparesTexts || isPart || bank.hasWholeDay(payment.day) || bank.opening != nil
          || days.count > 1 && bank.covers(payment.day)
          || MatchText.areAlike(text, matcher.probes[probe].details.proposedReference)
        matcher.link([probe], payment.entries, isSure ? .proposed : .otherText)
        return true
      }
    }
  }

  /// Links the proposed payments that the statements lack because the bank has since changed their
  /// day, or has merged or split them.
  mutating func matchChanged(_ matcher: inout Matcher, _ bank: BankAccount) {
    let lacking: [Dated] = dated { [days = matcher.days] in
      days.contains($0.day) && bank.covers($0.day)
    }
    let reach: Int = max(matcher.window, Matcher.monthDayCount)
    let pairs = DatedAmounts.pairs(
      lacking, lacking.isEmpty ? [] : matcher.openAmounts, within: reach, sumsWithin: matcher.window
    ).filter { own, others in
      let text: String = matcher.ledger[payments[own[0].place].entries[0]].reference
      return bank.hasWholeDay(own[0].day) || matcher.carried == 0
        || MatchText.areAlike(text, matcher.probes[others[0].place].details.proposedReference)
    }
    for (own, others) in pairs {
      matcher.link(others.map(\.place), own.flatMap { payments[$0.place].entries }, .proposed)
    }
    remove(pairs.flatMap(\.left))
  }

  /// Links ledger entries from before the period with unmatched bank entries of the same amounts,
  /// if they exactly explain the difference of the opening balances.
  mutating func matchInTransit(_ matcher: inout Matcher) {
    guard let carried = matcher.carried, carried != 0 else { return }
    let first = matcher.days.lowerBound
    let count = payments.count
    let ledger: [Movement] = matcher.ledger
    let earlier: [Dated] =
      dated { $0.day < first }
      + matcher.openEntries.filter { ledger[$0].date < first }
      .map { Dated(place: count + $0, day: ledger[$0].date, amount: ledger[$0].amount) }
    let pairs = DatedAmounts.pairs(
      earlier.sorted { $0.day > $1.day }, matcher.openAmounts, within: Matcher.transitDayCountMax,
      sumsWithin: matcher.window
    ).filter { own, others in
      let entries: [Int] = own.map { $0.place - count }.filter { $0 >= 0 }
      let details: BankDetails = matcher.probes[others[0].place].details
      return (own[0].place < count || matcher.objection(details, ledger[entries[0]]) == nil)
        && !entries.contains { matcher.isUnrelated(others[0].place, toOpen: $0) }
    }
    let sums: [Int128] = pairs.map { $0.left.reduce(0) { $0 + $1.amount } }
    let chosen = (sums.onlySubset(adding: carried) ?? []).map { pairs[$0] }
    for (own, others) in chosen {
      let entries = own.flatMap {
        $0.place < count ? payments[$0.place].entries : [$0.place - count]
      }
      matcher.link(others.map(\.place), entries, .inTransit)
      matcher.carried = 0
    }
    remove(chosen.flatMap(\.left))
  }

  private func dated(where isWanted: (Payment) -> Bool) -> [Dated] {
    payments.indices.filter { isWanted(payments[$0]) }
      .map { Dated(place: $0, day: payments[$0].day, amount: payments[$0].amount) }
  }

  private mutating func remove(_ linked: [Dated]) {
    let places: Set<Int> = Set(linked.map(\.place))
    payments = payments.indices.filter { !places.contains($0) }.map { payments[$0] }
  }
}
