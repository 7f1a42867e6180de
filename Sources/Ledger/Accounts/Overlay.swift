package import Bytes

/// The changes of one operation that the ledger has not taken yet.
///
/// The rules of an operation read and change accounts only through it. The ledger then commits it.
package struct Overlay: Sendable {
  /// An account that an operation has asked for.
  struct Slot {
    let key: AccountKey
    /// Its number in the ledger, or the one that it will get; nil while it does not exist.
    var number: Int?
    /// Its state with the changes; nil while it does not exist.
    var state: AccountState?
  }

  /// From so many accounts or steps on, they are found through a dictionary.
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
  /// The slots of the accounts that were opened, in order.
  fileprivate var opened: [Int] = []
  /// The facts that were set, in order. An id may occur again.
  private(set) var steps: [StepFacts] = []
  /// The last position of each id in the steps after the first ``searchedCountMax``.
  private var stepPlaces: [StepID: Int] = [:]
  /// The change of the number of open holds.
  private var holdCountChange = 0
  /// The states that slots had before each change.
  private var earlierStates: [(slot: Int, state: AccountState?)] = []

  /// The position of the present member in its group; nil outside a group.
  var member: Int?
  /// The accounts whose holds and payments the present operation may refer to; nil for all.
  var scope: OperationScope?
  /// The applied operations that the present one refers to.
  var originals: [TransactionID: Original] = [:]

  /// In a dry run: the prefixes of the accounts whose limits are checked; nil for all.
  var checkedPrefixes: [[UInt8]]?
  /// The slots of the accounts whose limits were not checked. One may occur again.
  private(set) var unchecked: [Int] = []

  /// No changes.
  package init() {}

  /// Drops all changes, and keeps the memory.
  mutating func reset(for sequence: EventSequence) {
    (self.sequence, scope, holdCountChange) = (sequence, nil, 0)
    slots.removeAll(keepingCapacity: true)
    if !places.isEmpty { places = [:] }
    if !stepPlaces.isEmpty { stepPlaces = [:] }
    if !unchecked.isEmpty { unchecked = [] }
    if !originals.isEmpty { originals.removeAll(keepingCapacity: true) }
    entries.removeAll(keepingCapacity: true)
    currencies.removeAll(keepingCapacity: true)
    opened.removeAll(keepingCapacity: true)
    steps.removeAll(keepingCapacity: true)
    earlierStates.removeAll(keepingCapacity: true)
  }

  /// Keeps the changes of `body` only if it rejects nothing.
  mutating func allOrNothing(
    _ body: (inout Overlay) throws(Rejection) -> Void
  ) throws(Rejection) {
    let (stateCount, entryCount, stepCount) = (earlierStates.count, entries.count, steps.count)
    let (openedCount, currencyCount, holds) = (opened.count, currencies.count, holdCountChange)
    do { try body(&self) } catch {
      for (slot, state) in earlierStates[stateCount...].reversed() { slots[slot].state = state }
      for slot in opened[openedCount...] { slots[slot].number = nil }
      earlierStates.removeSubrange(stateCount...)
      entries.removeSubrange(entryCount...)
      let kept = steps[..<stepCount]
      (steps, stepPlaces) = ([], [:])
      for facts in kept { set(facts) }
      opened.removeSubrange(openedCount...)
      currencies.removeSubrange(currencyCount...)
      holdCountChange = holds
      throw error
    }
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
    if let number { slot.state = ledger.accounts.state(number) }
    slots.append(slot)
    return slots.count - 1
  }

  /// The position in ``slots`` of the account with a number.
  mutating func slot(number: Int, over ledger: borrowing LedgerState) -> Int {
    guard number < ledger.accounts.count else { return opened[number - ledger.accounts.count] }
    return slots.prefix(Self.searchedCountMax).firstIndex { $0.number == number }
      ?? slot(ledger.accounts.key(number), over: ledger)
  }

  /// The number of an account that exists.
  func number(of slot: Int) -> Int {
    guard let number = slots[slot].number else { preconditionFailure("the account is open") }
    return number
  }

  /// The facts of an original or of its member, with the changes.
  func facts(of original: Original, member: Int?, over ledger: borrowing LedgerState) -> StepFacts?
  {
    let id = StepID(original.sequence, member: member)
    if !stepPlaces.isEmpty, let place = stepPlaces[id] { return steps[place] }
    return steps.prefix(Self.searchedCountMax).last { $0.id == id } ?? ledger.steps[id]
      ?? original.steps.first { $0.id == id }
  }

  /// The entries with their accounts.
  var namedEntries: [NamedEntry] {
    entries.indices.map { place in
      let debit = place - Int(entries[place].entry.side.rawValue)
      return NamedEntry(
        entries[place].entry, sender: slots[entries[debit].slot].key,
        receiver: slots[entries[debit + 1].slot].key)
    }
  }

  /// Whether the rules that depend on an account's balance are checked. A dry run leaves no trace,
  /// so it must not disclose a balance that its client may neither read nor spend.
  mutating func checksLimits(of slot: Int) -> Bool {
    guard let checkedPrefixes, case let name = slots[slot].key.name,
      !checkedPrefixes.contains(where: { name.starts(with: $0) })
    else { return true }
    unchecked.append(slot)
    return false
  }

  /// Rejects a further open hold if the rule of the cluster allows none.
  func checkRoomForHold(over ledger: borrowing LedgerState) throws(Rejection) {
    let count = ledger.steps.openHoldCount + ledger.hidden.openHoldCount + holdCountChange
    guard count < ledger.cluster.policy[.openHoldsMax] else {
      throw Rejection(.holdsFull)
    }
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
    let present = ledger.accounts.count + ledger.hidden.accountCount
    guard present + opened.count + count <= AccountTable.countMax else {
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
    earlierStates.append((slot, nil))
    (slots[slot].state, slots[slot].number) = (AccountState(), ledger.accounts.count + opened.count)
    opened.append(slot)
    fix(slots[slot].key.currency, over: ledger)
  }

  private mutating func change(_ slot: Int, _ body: (inout AccountState) -> Void) {
    guard var state = slots[slot].state else { preconditionFailure("the account is open") }
    earlierStates.append((slot, state))
    body(&state)
    slots[slot].state = state
  }

  /// Sets the terms of an account that exists.
  mutating func set(_ terms: AccountTerms, of slot: Int) { change(slot) { $0.terms = terms } }

  /// Sets the facts of a step.
  mutating func set(_ facts: StepFacts) {
    if steps.count >= Self.searchedCountMax { stepPlaces[facts.id] = steps.count }
    steps.append(facts)
  }

  /// Makes the two entries of a step between accounts that exist. `holdCount`: 1 if it opens a
  /// hold, −1 if it ends one.
  mutating func post(
    _ type: StepType, _ minorUnits: Int64, between parties: (sender: Int, receiver: Int),
    heldChange: Int64 = 0, holdCount: Int = 0
  ) {
    let step =
      type == .payment && member == nil
      ? nil
      : EntryStep(
        type, member: member, sender: number(of: parties.sender),
        receiver: number(of: parties.receiver), heldChange: heldChange)
    func post(_ side: EntrySide, to slot: Int) {
      var sums = AccountSums()
      change(slot) { state in
        state.sums.post(side, minorUnits, step)
        state.openHoldCount &+= UInt32(truncatingIfNeeded: holdCount)
        sums = state.sums
      }
      entries.append(
        (
          slot,
          Entry(sums: sums, sequence: sequence, minorUnits: minorUnits, side: side, step: step)
        ))
    }
    post(.debit, to: parties.sender)
    post(.credit, to: parties.receiver)
    holdCountChange += holdCount
  }

  /// New facts of the present operation or member.
  func newFacts(
    _ type: StepType, _ minorUnits: Int64, between parties: (sender: Int, receiver: Int)
  ) -> StepFacts {
    StepFacts(
      type, id: StepID(sequence, member: member), sender: number(of: parties.sender),
      receiver: number(of: parties.receiver), minorUnits: minorUnits)
  }
}

extension LedgerState {
  /// The currency with this code, with the decimals that the ledger has fixed; nil if it has none.
  func fixed(_ currency: Currency) -> Currency? {
    let mark = exponents[currency.codeIndex]
    return mark == 0 ? nil : Currency(letters: currency.letters, exponent: Int(mark) - 1)
  }

  /// Fixes the decimals of a new currency.
  mutating func fix(_ currency: Currency) {
    exponents[currency.codeIndex] = UInt8(currency.exponent + 1)
    currencies.append(currency)
  }

  /// Takes the changes of an overlay.
  mutating func commit(_ overlay: Overlay) {
    for currency in overlay.currencies { fix(currency) }
    for slot in overlay.opened { _ = accounts.open(overlay.slots[slot].key) }
    for slot in overlay.slots {
      if let number = slot.number, let state = slot.state {
        accounts.set(state, of: number)
      }
    }
    if !overlay.steps.isEmpty { commit(overlay.steps, of: overlay.sequence) }
    if results.isKept { results.rows.reserve(keyCount: accounts.count + 1) }
    for (slot, entry) in overlay.entries {
      emit(entry, of: overlay.number(of: slot))
      guard entry.side == .credit, let step = entry.step else { continue }
      if step.type.movesMoney {
        steps.movementCount += 1
        movements.append(entry)
      }
      if results.isKept { results.add(step, moved: entry.minorUnits, at: entry.sequence) }
    }
  }
}
