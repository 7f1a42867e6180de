package import Bytes

/// The changes of operations that the ledger has not taken yet.
///
/// The rules of an operation read and change accounts only through it. The ledger then commits it;
/// a dry run drops it.
package struct Overlay: Sendable {
  /// An account that an operation has asked for.
  struct Slot {
    let key: AccountKey
    /// Its number in the ledger; nil if the ledger does not have it.
    var number: Int?
    /// Its state with the changes; nil while it does not exist.
    var state: AccountState?
  }

  /// From so many accounts on, they are found through ``places``.
  private static let searchedCountMax = 8

  /// The event of the present operation.
  package var sequence = EventSequence.zero
  fileprivate(set) var slots: [Slot] = []
  /// The positions of the slots after the first ``searchedCountMax``.
  private var places: [AccountKey: Int] = [:]
  /// The entries made, in order, each with the position of its account in ``slots``.
  private(set) var entries: [(slot: Int, entry: Entry)] = []
  /// The currencies whose decimals were fixed.
  private(set) var currencies: [Currency] = []
  /// Number of accounts opened.
  private var openedCount = 0

  /// No changes.
  package init() {}

  /// Drops all changes, and keeps the memory.
  mutating func reset(for sequence: EventSequence) {
    self.sequence = sequence
    slots.removeAll(keepingCapacity: true)
    if !places.isEmpty { places = [:] }
    entries.removeAll(keepingCapacity: true)
    currencies.removeAll(keepingCapacity: true)
    openedCount = 0
  }

  // MARK: Reading

  /// The position of an account in ``slots``, whether it exists or not.
  mutating func slot(_ key: AccountKey, over ledger: borrowing LedgerState) -> Int {
    if let place = slots.prefix(Self.searchedCountMax).firstIndex(where: { $0.key == key }) {
      return place
    }
    if slots.count >= Self.searchedCountMax {
      if let place = places[key] { return place }
      places[key] = slots.count
    }
    let number = ledger.accounts.find(key.name, key.currency)
    var slot = Slot(key: key, number: number)
    if let number { slot.state = ledger.accounts.accounts[number].state }
    slots.append(slot)
    return slots.count - 1
  }

  /// The currency with this code, with the decimals that are fixed for it; nil if none are.
  func fixed(_ currency: Currency, over ledger: borrowing LedgerState) -> Currency? {
    ledger.fixed(currency) ?? currencies.first { $0.codeIndex == currency.codeIndex }
  }

  /// Rejects a currency whose code has other decimals.
  func checkDecimals(of currency: Currency, over ledger: borrowing LedgerState) throws(Rejection) {
    guard fixed(currency, over: ledger) ?? currency == currency else {
      throw Rejection(.exponentMismatch)
    }
  }

  /// Rejects `count` new accounts if the ledger has no room for them.
  func checkRoom(for count: Int, over ledger: borrowing LedgerState) throws(Rejection) {
    guard ledger.accounts.count + openedCount + count <= AccountTable.countMax else {
      throw Rejection(.accountsFull)
    }
  }

  // MARK: Changing

  /// Fixes the decimals of a currency, unless they are fixed.
  mutating func fix(_ currency: Currency, over ledger: borrowing LedgerState) {
    if fixed(currency, over: ledger) == nil { currencies.append(currency) }
  }

  /// Opens an account, unless it exists.
  mutating func open(_ slot: Int, over ledger: borrowing LedgerState) {
    guard slots[slot].state == nil else { return }
    slots[slot].state = AccountState()
    openedCount += 1
    fix(slots[slot].key.currency, over: ledger)
  }

  /// Sets the terms of an account that exists.
  mutating func set(_ terms: AccountTerms, of slot: Int) { slots[slot].state?.terms = terms }

  /// Makes an entry in an account that exists.
  mutating func post(_ side: EntrySide, _ minorUnits: Int64, to slot: Int) {
    slots[slot].state?.sums.post(side, minorUnits)
    guard let sums = slots[slot].state?.sums else { preconditionFailure("the account is open") }
    entries.append(
      (slot, Entry(sums: sums, sequence: sequence, minorUnits: minorUnits, side: side)))
  }
}

extension LedgerState {
  /// The currency with this code, with the decimals that the ledger has fixed; nil if it has none.
  func fixed(_ currency: Currency) -> Currency? {
    let mark = exponents[currency.codeIndex]
    return mark == 0 ? nil : Currency(letters: currency.letters, exponent: Int(mark) - 1)
  }

  /// Takes the changes of an overlay.
  mutating func commit(_ overlay: inout Overlay) {
    for currency in overlay.currencies {
      exponents[currency.codeIndex] = UInt8(currency.exponent + 1)
      currencies.append(currency)
    }
    for place in overlay.slots.indices {
      let slot = overlay.slots[place]
      guard let state = slot.state else { continue }
      let number = slot.number ?? accounts.open(slot.key)
      accounts.accounts[number].state = state
      overlay.slots[place].number = number
    }
    if results.isKept { results.rows.reserve(keyCount: accounts.count + 1) }
    for (slot, entry) in overlay.entries {
      if let number = overlay.slots[slot].number { emit(entry, of: number) }
    }
  }
}
