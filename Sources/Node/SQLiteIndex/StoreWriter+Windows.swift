package import LedgerRecords
package import Books
import Bytes
import Ledger

/// Adds windows of the log to the store.
extension StoreWriter {
  private static let rejected: UInt64 = SearchTerm.rejected.hash

  /// Returns the steps whose accounts the ledger must name for ``addSums(of:named:from:)``.
  package func unnamedSteps(of window: IndexWindow) throws -> [Entry] {
    try makeRoom()
    let accounts: AccountSlots = accounts
    return window.steps.filter { accounts.slots(of: $0) == nil }
  }

  /// Adds a window's movements to the sums. With `old`, it moves them from their days in that
  /// calendar to their days in the current one.
  package func addSums(of window: IndexWindow, named: [NamedEntry], from old: BookCalendar?) throws
  {
    for step in named { accounts.add(step) }
    let calendar: BookCalendar = state.calendar
    for one in window.operations where one.outcome == .applied {
      let day: Day = calendar.day(of: one.sequence, time: one.time, valueDate: one.valueDate)
      let oldDay: Day? = old?.day(of: one.sequence, time: one.time, valueDate: one.valueDate)
      guard day != oldDay else { continue }
      let displaced: EventSequence? =
        usualTimes(of: day..<day + 1).contains(one.time) ? nil : one.sequence
      func add(_ units: Int128, _ slots: (Int, Int)) {
        // Readers check the day of an event, so it may stay listed under an earlier one.
        if let oldDay { self.add(-units, between: slots, on: oldDay, displaced: nil) }
        self.add(units, between: slots, on: day, displaced: displaced)
      }
      if let plain = one.plain {
        let records: [UInt8] = window.batches[one.batch]
        let sender: Int = accounts.slot(plain.sender.range, in: records, plain.currency)
        let receiver: Int = accounts.slot(plain.receiver.range, in: records, plain.currency)
        add(Int128(plain.units), (sender, receiver))
      }
      for place in one.steps where window.steps[place].type.movesMoney {
        guard let slots = accounts.slots(of: window.steps[place]) else {
          throw DerivedFileProblem.damaged
        }
        add(window.steps[place].minorUnits, slots)
      }
    }
  }

  /// Makes a window's operations searchable. For each leg, `inherited` has the hashes of the texts
  /// that it takes from another operation. Precondition: the window's sums were added last.
  package func addTerms(of window: IndexWindow, inherited: [[UInt64]?]) throws {
    let (hashes, accounts): ([UInt64], AccountSlots) = (window.hashes, accounts)
    var rows = TermRows(
      rowCount: window.operations.count, wordCount: hashes.count + 4 * window.steps.count)
    // In loops of their own, the processor waits for the memory of many accounts at once.
    let slots: [(Int, Int)?] = window.steps.map(accounts.slots)
    let seeds: [UInt64] = slots.map { $0.map { accounts.terms[$0.0].amountSeed } ?? 0 }
    for one in window.operations where one.outcome != .retry {
      rows.begin(one.sequence)
      for place in one.terms { rows.add(hashes[place]) }
      if one.outcome == .rejected { rows.add(Self.rejected) }
      if one.steps.isEmpty, let more = window.indirectTerms[one.sequence] {
        for hash in more { rows.add(hash) }
      }
      for leg in one.legs { for hash in inherited[leg] ?? [] { rows.add(hash) } }
      for place in one.steps {
        guard let (sender, receiver) = slots[place] else { throw DerivedFileProblem.damaged }
        let step: Entry = window.steps[place]
        let seed: UInt64 = seeds[place]
        rows.add(SearchTerm.hash(amount: step.statedUnits, seed: seed))
        // The records of captures, voids and refunds do not name their accounts.
        guard step.type != .payment, step.type != .hold else { continue }
        if let units = one.total?.minorUnits(of: accounts.keys[sender].currency) {
          rows.add(SearchTerm.hash(amount: units, seed: seed))
        }
        accounts.terms[sender].add(to: &rows)
        accounts.terms[receiver].add(to: &rows)
      }
    }
    try self.add(rows)
    for (place, operation) in window.decoded where window.operations[place].outcome == .applied {
      try addLabels(of: operation)
    }
  }
}
