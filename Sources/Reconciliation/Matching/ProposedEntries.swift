import LedgerRecords

/// The ledger's entries that were booked from proposals.
struct ProposedEntries {
  /// One proposed payment. A person may have changed its amount, or split it.
  private struct Payment {
    let day: Day
    let stem: String
    var entries: [Int] = []
  }

  private var payments: [Payment]
  /// The whole entries at the bank on the days of these, by stem.
  private var probes: [String: [Int]]

  /// Keeps the other steps from them.
  init(_ ids: ProposalID, _ matcher: inout Matcher) {
    let (bank, ledger) = (matcher.bank, matcher.ledger)
    var found = Groups<String, Payment>()
    for entry in matcher.openEntries {
      guard let (day, stem, number) = ProposalID.parts(of: ledger[entry].id) else { continue }
      found.update(stem + number, from: Payment(day: day, stem: stem)) { $0.entries.append(entry) }
    }
    let days = Set(found.all.map(\.value.day))
    let probes = Dictionary(grouping: bank.indices.filter { days.contains(bank[$0].date) }) {
      ids.stem(day: bank[$0].date, amount: bank[$0].amount)
    }.mapValues { [matcher] in $0.map(matcher.probe) }
    self.probes = probes
    // Others were proposed for another account.
    payments = found.all.map(\.value).filter { payment in
      let sum = payment.entries.reduce(0) { $0 + ledger[$1].amount }
      return probes[payment.stem] != nil || payment.stem == ids.stem(day: payment.day, amount: sum)
    }
    for entry in payments.flatMap(\.entries) { matcher.setAside(entry: entry) }
  }

  /// Links them with open entries of their day and amount; first with those whose text they have.
  /// Returns those of the period that were proposed from an earlier statement.
  mutating func match(_ matcher: inout Matcher) -> [Int] {
    for comparesTexts in [true, false] {
      var open: [[String]: [Int]] = [:]
      for (stem, all) in probes {
        for probe in all.reversed() where !matcher.probes[probe].isLinked {
          let text = comparesTexts ? matcher.bank[matcher.probes[probe].item].proposedReference : ""
          open[[stem, text], default: []].append(probe)
        }
      }
      payments.removeAll { payment in
        let text = comparesTexts ? matcher.ledger[payment.entries[0]].reference : ""
        guard let probe = open[[payment.stem, text]]?.popLast() else { return false }
        matcher.link([probe], payment.entries, .proposed)
        return true
      }
    }
    let earlier = payments.filter { $0.day < matcher.days.lowerBound }.flatMap(\.entries)
    return earlier.filter { matcher.days.contains(matcher.ledger[$0].date) }
  }

  /// Links the rest by their amounts: another format may give an entry another day.
  func matchRest(_ matcher: inout Matcher) {
    var buckets = Groups<Int128, Matcher.Bucket>()
    for (place, payment) in payments.enumerated() where matcher.days.contains(payment.day) {
      let sum = payment.entries.reduce(0) { $0 + matcher.ledger[$1].amount }
      buckets.update(sum, from: .init()) { $0.ledger.append(place) }
    }
    for probe in matcher.openWholes {
      buckets.update(matcher.bank[matcher.probes[probe].item].amount) { $0.probes.append(probe) }
    }
    for (_, bucket) in buckets.all {
      for (own, others) in matcher.neighbours(
        bucket.probes, bucket.ledger, date: { payments[$0].day })
      {
        for (probe, place) in zip(own, others) {
          matcher.link([probe], payments[place].entries, .proposed)
        }
      }
    }
  }
}
