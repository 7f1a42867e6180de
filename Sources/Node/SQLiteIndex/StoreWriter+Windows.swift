package import LedgerRecords
package import Books
import Bytes
import Ledger
package import TermIndex

/// Adds windows of the log to the store.
extension StoreWriter {
  private static let rejected: UInt64 = SearchTerm.rejected.hash

  /// Returns the numbers of the accounts that the ledger must name for ``add(named:)``.
  package func unnamedAccounts(of window: IndexWindow) throws -> [Int] {
    try makeRoom()
    let accounts: AccountSlots = accounts
    var numbers: Set<Int> = []
    for step in window.steps {
      if accounts.slot(number: step.sender) == nil { numbers.insert(step.sender) }
      if accounts.slot(number: step.receiver) == nil { numbers.insert(step.receiver) }
    }
    return numbers.sorted()
  }

  /// Takes the ``unnamedAccounts(of:)``, before a window's sums or terms are made.
  package func add(named all: [(number: Int, key: AccountKey)]) {
    for (number, key) in all { accounts.add(key, number: number) }
  }

  /// Adds a window's movements to the sums. With `old`, it moves them from their days in that
  /// calendar to their days in the current one.
  package func addSums(of window: IndexWindow, from old: BookCalendar?) throws {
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

  /// Returns the terms of a window's operations. For each leg, `inherited` has the hashes of the
  /// texts that it takes from another operation.
  package func terms(of window: IndexWindow, inherited: [[UInt64]?]) throws -> TermRows {
    let stated: [UInt64] = window.hashes
    let accounts: AccountSlots = accounts
    var hashes: [UInt64] = []
    var rows: [(sequence: EventSequence, end: Int)] = []
    hashes.reserveCapacity(stated.count + 8 * window.steps.count)
    rows.reserveCapacity(window.operations.count)
    // In loops of their own, the processor waits for the memory of many accounts at once.
    let slots: [(Int, Int)?] = window.steps.map(accounts.slots)
    let seeds: [UInt64] = slots.map { $0.map { accounts.terms[$0.0].amountSeed } ?? 0 }
    for one in window.operations where one.outcome != .retry {
      for place in one.terms { hashes.append(stated[place]) }
      if one.outcome == .rejected { hashes.append(Self.rejected) }
      if one.steps.isEmpty, let more = window.indirectTerms[one.sequence] { hashes += more }
      for leg in one.legs { for hash in inherited[leg] ?? [] { hashes.append(hash) } }
      for place in one.steps {
        guard let (sender, receiver) = slots[place] else { throw DerivedFileProblem.damaged }
        let step: Posting = window.steps[place]
        let seed: UInt64 = seeds[place]
        hashes.append(SearchTerm.hash(amount: step.statedUnits, seed: seed))
        // The records of captures, voids and refunds do not name their accounts.
        guard step.type != .payment, step.type != .hold else { continue }
        if let units = one.total?.minorUnits(of: accounts.keys[sender].currency) {
          hashes.append(SearchTerm.hash(amount: units, seed: seed))
        }
        accounts.terms[sender].append(to: &hashes)
        accounts.terms[receiver].append(to: &hashes)
      }
      rows.append((one.sequence, hashes.count))
    }
    return TermRows(hashes: hashes, rows: rows)
  }
}
