import LedgerRecords
import PaymentFiles

// This file has the matching passes that use amounts and dates, and the order of all passes.
extension Matcher {
  /// The maximum number of unmatched entries near a day for which all subset sums are tried.
  static let summandCountMax = 12

  private struct DayGroup: Hashable {
    let day: Day
    let isDebit: Bool
    let name: String
  }

  /// Runs the passes that match by exact ids, which cannot produce false matches.
  mutating func matchIDs() {
    for kind in [KeyKind.id, .endToEndID, .annotation, .reference] { match(by: kind) }
  }

  mutating func matchRest() {
    matchShortened()
    for kind in [KeyKind.id, .endToEndID, .batchID, .annotation, .reference] { matchSums(by: kind) }
    for kind in [KeyKind.batchID, .account, .lastName] { match(by: kind) }
    // The ledger may have a batch as one entry too.
    let batches = openProbes.filter {
      !probes[$0].isPart && !bank[probes[$0].item].entry.parts.isEmpty
    }
    matchAmounts(of: batches, through: days.upperBound, rivals: nil)
    // Ledger entries dated after the period do not compete with those inside it.
    for last in [days.upperBound, days.upperBound + window] {
      let singles = openProbes.filter {
        probes[$0].isPart || bank[probes[$0].item].entry.parts.isEmpty
      }
      matchAmounts(of: singles, through: last, rivals: .rivals)
    }
    for kind in [KeyKind.id, .endToEndID, .reference] { matchSums(by: kind, isLast: true) }
    matchGroups(.group) { $0.id }
    matchGroups(.batch) { _ in "" }
    matchGroups(.batch) { $0.batchID }
    matchGroups(.batch) { $0.reference }
    matchGroups(.batch) { String($0.group) }
    matchSubsets()
  }

  private func weakEntries(through last: Day) -> [Int] {
    openEntries.filter { mayBeInTransit($0) && ledger[$0].date <= last }
  }

  var openWholes: [Int] { openProbes.filter { !probes[$0].isPart } }

  /// The bank's unmatched entries, with their indexes in `probes`.
  var openAmounts: [Dated] {
    openWholes.map {
      Dated(place: $0, day: date(ofProbe: $0), amount: bank[probes[$0].item].amount)
    }
  }

  private mutating func matchAmounts(of open: [Int], through last: Day, rivals: MatchReason?) {
    var buckets = Groups<Int128, Bucket>()
    for probe in open {
      guard let amount = probes[probe].amount else { continue }
      buckets.update(amount, from: Bucket()) { $0.probes.append(probe) }
    }
    guard !buckets.all.isEmpty else { return }
    for entry in weakEntries(through: last) {
      buckets.update(ledger[entry].amount) { $0.ledger.append(entry) }
    }
    for (_, bucket) in buckets.all where !bucket.ledger.isEmpty {
      pair(bucket, .amount, rivals: rivals)
    }
  }

  /// Links a bank entry with all unmatched ledger entries of a day that share a direction and a
  /// name.
  private mutating func matchGroups(_ reason: MatchReason, name: (Movement) -> String) {
    var groups = Groups<DayGroup, [Int]>()
    var buckets = Groups<Int128, Bucket>()
    for probe in openWholes {
      buckets.update(bank[probes[probe].item].amount, from: Bucket()) { $0.probes.append(probe) }
    }
    guard !buckets.all.isEmpty else { return }
    for entry in weakEntries(through: days.upperBound) {
      let one = ledger[entry]
      // The entries of one operation may have both directions: a receipt, less its fee.
      let group = DayGroup(
        day: one.date, isDebit: reason != .group && one.amount < 0, name: name(one))
      groups.update(group, from: []) { $0.append(entry) }
    }
    for (place, group) in groups.all.enumerated() where group.value.count > 1 {
      buckets.update(group.value.reduce(0) { $0 + ledger[$1].amount }) { $0.ledger.append(place) }
    }
    for (_, bucket) in buckets.all where !bucket.ledger.isEmpty {
      for (own, others) in neighbours(
        bucket.probes, bucket.ledger, date: { groups.all[$0].key.day })
      {
        let entries = others.flatMap { groups.all[$0].value }
        let isCertain =
          own.count == 1 && others.count == 1
          && own.allSatisfy { reason == .group || mayBeBatch($0, of: entries) }
        link(own, entries, isCertain ? reason : .possibleSum)
      }
    }
  }

  /// Returns the number of payments that the bank states for a batch.
  private func partCount(_ probe: Int) -> Int? {
    let entry = bank[probes[probe].item].entry
    return entry.partCount ?? (entry.parts.isEmpty ? nil : entry.parts.count)
  }

  /// Returns whether a bank entry may be a batch. It is not if the bank states another number of
  /// payments, or a single payment with its counterparty.
  private func mayBeBatch(_ probe: Int, of entries: [Int]) -> Bool {
    if let count = partCount(probe) { return count == entries.count }
    let details = probes[probe].details
    return !details.namesOnePayment || details.isCalledBatch
      || entries.allSatisfy { ledger[$0].other == ledger[entries[0]].other }
  }

  /// Where few entries are open near a day, tries all their sums. Among many, some sum fits by
  /// chance.
  private mutating func matchSubsets() {
    let byDay = Dictionary(grouping: weakEntries(through: days.upperBound)) {
      DayGroup(day: ledger[$0].date, isDebit: ledger[$0].amount < 0, name: "")
    }
    var wholes = Groups<DayGroup, [Int]>()
    for probe in openWholes {
      let item = bank[probes[probe].item]
      wholes.update(DayGroup(day: item.date, isDebit: item.amount < 0, name: ""), from: []) {
        $0.append(probe)
      }
    }
    var found = [(probe: Int, entries: [Int], isCertain: Bool)]()
    var claims = [Int: Int]()
    for (group, own) in wholes.all {
      // A batch is booked when all of its payments have been made.
      let lists = (-window...0).map {
        byDay[DayGroup(day: group.day + $0, isDebit: group.isDebit, name: "")] ?? []
      }
      guard (2...Self.summandCountMax).contains(lists.reduce(0) { $0 + $1.count }) else { continue }
      let near = lists.flatMap(\.self)
      let sums = near.map { ledger[$0].amount }.subsetSums
      let masks = Dictionary(grouping: sums.indices.filter { $0.nonzeroBitCount > 1 }) { sums[$0] }
      for probe in own {
        let count = partCount(probe)
        let fitting = (masks[bank[probes[probe].item].amount] ?? []).filter {
          count ?? $0.nonzeroBitCount == $0.nonzeroBitCount
        }
        let mask = fitting.reduce(0, |)
        let entries = near.indices.filter { mask >> $0 & 1 == 1 }.map { near[$0] }
        guard let first = entries.first else { continue }
        let isOfOneDay = entries.allSatisfy { ledger[$0].date == ledger[first].date }
        let isLikely =
          count != nil || isOfOneDay || entries == near || probes[probe].details.isCalledBatch
        found.append(
          (probe, entries, fitting.count == 1 && isLikely && mayBeBatch(probe, of: entries)))
        for entry in entries { claims[entry, default: 0] += 1 }
      }
    }
    for (probe, entries, isCertain) in found {
      link(
        [probe], entries,
        isCertain && entries.allSatisfy { claims[$0] == 1 } ? .batch : .possibleSum)
    }
  }
}

extension BankEntry {
  var isBatch: Bool { !parts.isEmpty || partCount ?? 0 > 1 || details.isCalledBatch }
}

extension BankDetails {
  var namesOnePayment: Bool { !endToEndID.isEmpty || !party.isEmpty }

  fileprivate var isCalledBatch: Bool {
    let words = [
      "BATCH", "BULK", "SAMM", "COLLECTIV", "VERZAMEL", "REMISE", "REMESA", "SETTLEMENT", "PAYROLL",
    ]
    return MatchText(summary).tails.contains { tail in words.contains { tail.starts(with: $0.utf8) }
    }
  }
}

extension [Int128] {
  /// The sum of each subset, indexed by the bit mask of its elements.
  var subsetSums: [Int128] { reduce([0]) { sums, next in sums + sums.map { $0 + next } } }
}
