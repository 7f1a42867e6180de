import LedgerRecords
import Bytes

/// The changes of one operation that the ledger has not taken yet.
///
/// The rules read and change accounts only through it. The ledger commits it if all steps of the
/// operation are applied, and drops it otherwise. So nothing has to be undone.
///
/// The rules also run on claims that are not yet verified, and a false claim must be a finding
/// instead of a trap. So they assert only what their own code establishes, and what the decoders of
/// records, claims and snapshots have checked. For example, no loader checks that an account's
/// held sums agree with its open holds, and so the sums and the count of holds may wrap around.
struct Overlay: Sendable {
  /// An account that an operation has asked for.
  struct Slot {
    let currency: Currency
    /// The account's place in ``newKeys``, or nil if the ledger has the account.
    let newKey: Int?
    /// The account's number in the ledger, or the one that it will get, or nil while it does not
    /// exist.
    var number: Int?
    /// The account's state with the changes, or nil while it does not exist.
    var state: AccountState?
  }

  /// The slots of the accounts of a step.
  typealias Pair = (sender: Int, receiver: Int)

  /// Up to this many accounts or steps are searched linearly, and further ones through a
  /// dictionary.
  private static let searchedCountMax = 8

  /// The event of the current operation.
  private(set) var sequence = EventSequence.zero
  /// The accounts that the operation has accessed, in the order of their first access.
  private(set) var slots: [Slot] = []
  /// By account number, the positions of the slots after the first ``searchedCountMax``.
  private var slotsByAccount: [Int: Int] = [:]
  /// The accounts that were asked for and that the ledger does not have, with their slots.
  private(set) var newKeys: [(key: AccountKey, slot: Int)] = []
  /// The entries made, in order, each with the position of its account in ``slots``.
  private(set) var entries: [(slot: Int, entry: Entry)] = []
  /// The currencies whose decimals were fixed.
  private(set) var currencies: [Currency] = []
  /// The new turnovers of the currencies in which they have changed.
  private(set) var turnovers: [(currency: Currency, total: Int128)] = []
  /// The slots of the accounts that were opened, in order.
  fileprivate var openedSlots: [Int] = []
  /// The facts that were set, in order. An id may occur again.
  private(set) var steps: [StepFacts] = []
  /// The last position of each id in the steps after the first ``searchedCountMax``.
  private var stepPlaces: [StepID: Int] = [:]
  /// The shares of holds that were set or removed, in order. A hold may occur again.
  private(set) var shares: [(hold: StepID, shares: HoldShares?)] = []
  /// The change of the number of open holds.
  private var holdCountChange = 0

  /// Whether a step of the operation is forced.
  var isForced: Bool = false
  /// Whether the operation's request had credentials.
  var hasPrincipal: Bool = false
  /// The names of which the operation has asked whether any currency has opened them.
  var soughtNames: [[UInt8]] = []
  /// The last day that the operation closes.
  var closedThrough: Day?
  /// The position of the current member in its group, or nil outside a group.
  var member: Int?
  /// The total of the current group, from its first leg that shares it.
  var total: SharedTotal?
  /// The last leg of the current group that is a forced capture of the rest. Only that one takes
  /// more than its hold has reserved.
  var lastForcedRest: Int?
  /// The accounts whose holds and payments the current operation may refer to, or nil for all.
  var scope: OperationScope?

  /// In a dry run: the prefixes of the accounts whose limits are checked, or nil for all.
  var checkedPrefixes: [[UInt8]]?
  /// The names of the accounts whose limits were not checked. One may occur again.
  private(set) var unchecked: [[UInt8]] = []

  /// Drops all changes, and keeps the memory.
  mutating func reset(for sequence: EventSequence) {
    self.sequence = sequence
    member = nil
    scope = nil
    holdCountChange = 0
    closedThrough = nil
    isForced = false
    hasPrincipal = false
    total = nil
    lastForcedRest = nil
    slots.removeAll(keepingCapacity: true)
    entries.removeAll(keepingCapacity: true)
    steps.removeAll(keepingCapacity: true)
    if !slotsByAccount.isEmpty { slotsByAccount = [:] }
    if !stepPlaces.isEmpty { stepPlaces = [:] }
    if !shares.isEmpty { shares = [] }
    if !unchecked.isEmpty { unchecked = [] }
    if !currencies.isEmpty { currencies = [] }
    if !turnovers.isEmpty { turnovers.removeAll(keepingCapacity: true) }
    guard !newKeys.isEmpty else { return }
    newKeys.removeAll(keepingCapacity: true)
    soughtNames.removeAll(keepingCapacity: true)
    openedSlots.removeAll(keepingCapacity: true)
  }

  // MARK: Reading

  /// Returns the position of an account in ``slots``, whether it exists or not.
  mutating func slot(_ key: AccountKey, over ledger: borrowing LedgerState) -> Int {
    if let number = ledger.accounts.find(key.name, key.currency) {
      return slot(number: number, over: ledger)
    }
    if let known = newKeys.first(where: { $0.key == key }) { return known.slot }
    slots.append(Slot(currency: key.currency, newKey: newKeys.count))
    newKeys.append((key, slots.count - 1))
    return slots.count - 1
  }

  /// Returns the position in ``slots`` of the account with a number.
  mutating func slot(number: Int, over ledger: borrowing LedgerState) -> Int {
    guard number < ledger.accounts.count else { return openedSlots[number - ledger.accounts.count] }
    for place in 0..<min(slots.count, Self.searchedCountMax) where slots[place].number == number {
      return place
    }
    if slots.count >= Self.searchedCountMax {
      if let place = slotsByAccount[number] { return place }
      slotsByAccount[number] = slots.count
    }
    slots.append(
      Slot(
        currency: ledger.accounts.currency(number), newKey: nil, number: number,
        state: ledger.accounts.state(number)))
    return slots.count - 1
  }

  /// Returns the slots of the accounts of an earlier step.
  mutating func parties(of facts: StepFacts, over ledger: borrowing LedgerState) -> Pair {
    (slot(number: facts.sender, over: ledger), slot(number: facts.receiver, over: ledger))
  }

  /// Returns the number of an account that exists.
  func number(of slot: Int) -> Int {
    guard let number = slots[slot].number else { preconditionFailure("the account is open") }
    return number
  }

  /// Returns a copy of an account's name.
  func name(of slot: Int, over ledger: borrowing LedgerState) -> [UInt8] {
    if let place = slots[slot].newKey { return newKeys[place].key.name }
    return Array(ledger.accounts.name(number(of: slot)))
  }

  /// Returns the facts of an original or of its member, with the changes.
  func facts(of original: Original, member: Int?, over ledger: borrowing LedgerState) -> StepFacts?
  {
    let id = StepID(original.sequence, member: member)
    if !stepPlaces.isEmpty, let place = stepPlaces[id] { return steps[place] }
    for place in (0..<min(steps.count, Self.searchedCountMax)).reversed()
    where steps[place].id == id {
      return steps[place]
    }
    if let facts = ledger.steps[id] { return facts }
    return original.steps.first { $0.id == id }
  }

  /// Returns the shares of a hold, with the changes.
  func shares(of hold: StepID, over ledger: borrowing LedgerState) -> HoldShares? {
    if let changed = shares.last(where: { $0.hold == hold }) { return changed.shares }
    return ledger.steps.shares[hold]
  }

  /// Returns whether the rules that depend on an account's balance are checked. A dry run leaves no
  /// trace, so it must not disclose a balance that its client may neither read nor spend.
  mutating func checksLimits(of slot: Int, over ledger: borrowing LedgerState) -> Bool {
    guard let checkedPrefixes, case let name = name(of: slot, over: ledger),
      !checkedPrefixes.contains(where: { AccessRule.covers($0, name) })
    else { return true }
    unchecked.append(name)
    return false
  }

  /// Number of open holds, with the changes.
  func openHoldCount(over ledger: borrowing LedgerState) -> Int {
    ledger.steps.openHoldCount + ledger.hidden.openHoldCount + holdCountChange
  }

  /// Returns the number of accounts, with the changes.
  func accountCount(over ledger: borrowing LedgerState) -> Int {
    ledger.accounts.count + ledger.hidden.accountCount + openedSlots.count
  }

  /// Returns the currency with this code, with the decimals that are fixed for it, or nil if none
  /// are.
  func fixed(_ currency: Currency, over ledger: borrowing LedgerState) -> Currency? {
    ledger.currencyList[like: currency] ?? currencies.first { $0.codeBits == currency.codeBits }
  }

  // MARK: Changing

  /// Fixes the decimals of a currency, unless they are fixed.
  mutating func fix(_ currency: Currency, over ledger: borrowing LedgerState) {
    if fixed(currency, over: ledger) == nil { currencies.append(currency) }
  }

  /// Adds what is moved or held to the turnover of its currency, or rejects that. Narrow amounts do
  /// not count: earlier releases have not added them up, and they cannot make a sum overflow.
  mutating func addTurnover(
    _ amount: Int128, in currency: Currency, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard !currency.isNarrow(amount), amount > 0 else { return }
    let place = turnovers.firstIndex { $0.currency == currency }
    let total = (place.map { turnovers[$0].total } ?? ledger.turnovers[currency] ?? 0) + amount
    guard total < Amount.turnoverLimit else { throw Rejection(.balanceOverflow) }
    if let place { turnovers[place].total = total } else { turnovers.append((currency, total)) }
  }

  /// Creates an account by use, unless it exists.
  mutating func openIfNew(_ slot: Int, over ledger: borrowing LedgerState) {
    guard slots[slot].state == nil else { return }
    precondition(slots[slot].newKey != nil && slots[slot].number == nil)
    slots[slot].state = AccountState()
    slots[slot].state?.terms.isUnopened = ledger.cluster.hasSafeDefaults
    slots[slot].number = ledger.accounts.count + openedSlots.count
    openedSlots.append(slot)
    fix(slots[slot].currency, over: ledger)
  }

  /// Sets the terms of an account that exists.
  mutating func set(_ terms: AccountTerms, of slot: Int) {
    precondition(slots[slot].state != nil)
    slots[slot].state?.terms = terms
  }

  /// Sets the allowances of an account that exists.
  mutating func setAllowances(_ allowances: Allowances?, of slot: Int) {
    precondition(slots[slot].state != nil)
    slots[slot].state?.allowances = allowances
  }

  /// Sets or removes the shares of a hold.
  mutating func set(_ new: HoldShares?, of hold: StepID) { shares.append((hold, new)) }

  /// Sets the facts of a step.
  mutating func set(_ facts: StepFacts) {
    precondition(facts.usedUnits >= 0 && facts.remainingUnits >= 0, "a loader accepts the facts")
    if steps.count >= Self.searchedCountMax { stepPlaces[facts.id] = steps.count }
    steps.append(facts)
  }

  /// Makes the two entries of a step between accounts that exist. `holdCount` is 1 if the step
  /// opens a hold, and −1 if it ends one.
  mutating func post(
    _ type: StepType, _ minorUnits: Int128, between parties: Pair, heldChange: Int128 = 0,
    holdCount: Int = 0, holdTotal: Int128 = 0
  ) {
    precondition(minorUnits >= 0 && (type.movesMoney || minorUnits == 0))
    precondition(holdCount == 0 || holdCount == (type == .hold ? 1 : -1))
    let step =
      type == .payment && member == nil
      ? nil
      : EntryStep(
        type, member: member, sender: number(of: parties.sender),
        receiver: number(of: parties.receiver), heldChange: heldChange, holdTotal: holdTotal)
    func post(_ side: EntrySide, to slot: Int) {
      // In place, because a copy of the whole state would cost more than the posting.
      guard let sums = slots[slot].state?.post(side, minorUnits, step, holdCount: holdCount) else {
        preconditionFailure("the account is open")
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

  /// New facts of the current operation or member.
  func newFacts(_ type: StepType, _ minorUnits: Int128, between parties: Pair) -> StepFacts {
    StepFacts(
      type, id: StepID(sequence, member: member), sender: number(of: parties.sender),
      receiver: number(of: parties.receiver), minorUnits: minorUnits)
  }
}

extension AccountState {
  /// Makes an entry, and returns the sums after it.
  @inline(__always)
  fileprivate mutating func post(
    _ side: EntrySide, _ minorUnits: Int128, _ step: EntryStep?, holdCount: Int
  ) -> AccountSums {
    sums.post(side, minorUnits, step)
    openHoldCount &+= UInt32(truncatingIfNeeded: holdCount)
    return sums
  }
}

extension LedgerState {
  /// Takes the changes of an overlay.
  mutating func commit(_ overlay: borrowing Overlay) {
    precondition(overlay.entries.count.isMultiple(of: 2), "every debit has its credit")
    if let day = overlay.closedThrough { cluster.closedThrough = day }
    if overlay.isForced { forcedCount += 1 }
    for currency in overlay.currencies { currencyList.insert(currency) }
    for (currency, total) in overlay.turnovers { turnovers[currency] = total }
    for slot in overlay.openedSlots {
      guard let place = overlay.slots[slot].newKey, let state = overlay.slots[slot].state else {
        preconditionFailure("a new account has its key and its state")
      }
      precondition(overlay.slots[slot].number == accounts.count, "its entries have this number")
      _ = accounts.open(overlay.newKeys[place].key, state)
    }
    for slot in overlay.slots {
      if let number = slot.number, let state = slot.state { accounts.set(state, of: number) }
    }
    if !overlay.steps.isEmpty { commit(overlay.steps, of: overlay.sequence) }
    for (hold, shares) in overlay.shares { steps.shares[hold] = shares }
    if results.isKept { results.rows.reserve(keyCount: accounts.count + 1) }
    for (slot, entry) in overlay.entries {
      emit(entry, of: overlay.number(of: slot))
      guard entry.side == .credit, let step = entry.step else { continue }
      if step.type.movesMoney { steps.movementCount += 1 }
      if results.isKept { results.add(step, moved: entry.minorUnits, at: entry.sequence) }
    }
  }
}
