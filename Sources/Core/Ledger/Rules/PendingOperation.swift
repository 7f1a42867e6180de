import LedgerRecords
import Bytes

/// The operation that is being applied, with what it has changed so far.
///
/// The rules change accounts in place, and only through this type, which keeps the earlier values.
/// Everything else waits here. ``LedgerState/commit(_:)`` takes that if all steps are applied, and
/// otherwise ``undo(in:)`` restores the accounts.
///
/// The rules also run on claims that are not yet verified, and a false claim must be a finding
/// instead of a trap. So they assert only what their own code establishes, and what the decoders of
/// records, claims and snapshots have checked. For example, no loader checks that an account's
/// held sums agree with its open holds, and so the sums and the count of holds may wrap around.
struct PendingOperation: ~Copyable, Sendable {
  /// An account that an operation has asked for.
  struct Slot: BitwiseCopyable {
    /// The account's number, or nil while it does not exist.
    var number: Int?
    /// The account's place in ``newKeys``, or nil if it existed before the operation.
    let newKey: Int?
  }

  /// A step between two accounts, which makes an entry in each.
  struct Posted: BitwiseCopyable {
    /// The amount that has moved.
    let minorUnits: Int128
    let step: EntryStep
    /// Whether it is a payment outside a group, whose entries have no step.
    let isPlain: Bool
  }

  /// The numbers of an account before an entry.
  struct EarlierSums: BitwiseCopyable {
    let sums: AccountSums
    let openHoldCount: UInt32
  }

  /// The slots of the accounts of a step.
  typealias Pair = (sender: Int, receiver: Int)

  /// Up to this many accounts or steps are searched linearly, and further ones through a
  /// dictionary.
  private static let searchedCountMax = 8

  /// The event of the current operation.
  private(set) var sequence = EventSequence.zero
  /// The accounts that the operation has accessed, in the order of their first access.
  private(set) var slots = FlatStorage<Slot>()
  /// By account number, the positions of the slots after the first ``searchedCountMax``.
  private var slotsByAccount: [Int: Int] = [:]
  /// The accounts that were asked for and that the ledger does not have, with their slots.
  private(set) var newKeys: [(key: AccountKey, slot: Int)] = []
  /// The steps that have made entries, in order.
  private(set) var posted = FlatStorage<Posted>()
  /// For each of them, the numbers of its sender and then of its receiver before it.
  private var earlierSums = FlatStorage<EarlierSums>()
  /// The accounts whose terms or allowances were set, in order, each as it was before.
  private(set) var earlierTerms: [(number: Int, terms: AccountTerms, allowances: Allowances?)] = []
  /// The table's size before the first new account, or nil if the operation has opened none.
  private(set) var earlierSize: AccountTable.Size?
  /// The currencies whose decimals were fixed.
  private(set) var currencies: [Currency] = []
  /// The new turnovers of the currencies in which they have changed.
  private(set) var turnovers: [(currency: Currency, total: Int128)] = []
  /// The facts that were set, in order. An id may occur again.
  private(set) var steps = FlatStorage<StepFacts>()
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

  /// Begins the next operation, and keeps the memory.
  mutating func reset(for sequence: EventSequence) {
    self.sequence = sequence
    member = nil
    if scope != nil { scope = nil }
    earlierSize = nil
    holdCountChange = 0
    closedThrough = nil
    isForced = false
    hasPrincipal = false
    total = nil
    lastForcedRest = nil
    slots.removeAll()
    posted.removeAll()
    earlierSums.removeAll()
    steps.removeAll()
    if !earlierTerms.isEmpty { earlierTerms.removeAll(keepingCapacity: true) }
    if !slotsByAccount.isEmpty { slotsByAccount = [:] }
    if !stepPlaces.isEmpty { stepPlaces = [:] }
    if !shares.isEmpty { shares = [] }
    if !unchecked.isEmpty { unchecked = [] }
    if !currencies.isEmpty { currencies = [] }
    if !turnovers.isEmpty { turnovers.removeAll(keepingCapacity: true) }
    guard !newKeys.isEmpty else { return }
    newKeys.removeAll(keepingCapacity: true)
    soughtNames.removeAll(keepingCapacity: true)
  }

  // MARK: Reading

  /// Returns the position of an account in ``slots``, whether it exists or not.
  mutating func slot(_ key: AccountKey, in ledger: inout LedgerState) -> Int {
    if let number = ledger.accounts.find(key.name, key.currency) {
      return slot(number: number, in: &ledger)
    }
    if let known = newKeys.first(where: { $0.key == key }) { return known.slot }
    slots.append(Slot(newKey: newKeys.count))
    newKeys.append((key, slots.count - 1))
    return slots.count - 1
  }

  /// Returns the position in ``slots`` of the account with a number.
  mutating func slot(number: Int, in ledger: inout LedgerState) -> Int {
    for place in 0..<min(slots.count, Self.searchedCountMax) where slots[place].number == number {
      return place
    }
    if slots.count >= Self.searchedCountMax {
      if let place = slotsByAccount[number] { return place }
      slotsByAccount[number] = slots.count
    }
    // Claims need the account as it was before its first change.
    if ledger.notesUse { ledger.noteUse(ofAccount: number) }
    slots.append(Slot(number: number, newKey: nil))
    return slots.count - 1
  }

  /// Returns the slots of the accounts of an earlier step.
  @inline(__always)
  mutating func parties(of facts: StepFacts, in ledger: inout LedgerState) -> Pair {
    (slot(number: facts.sender, in: &ledger), slot(number: facts.receiver, in: &ledger))
  }

  /// Returns whether an account exists, also if the operation has opened it.
  @inline(__always)
  func exists(_ slot: Int) -> Bool { slots[slot].number != nil }

  /// Returns the number of an account that exists.
  @inline(__always)
  func number(of slot: Int) -> Int {
    guard let number = slots[slot].number else { preconditionFailure("the account is open") }
    return number
  }

  /// Returns the sums of an account, which are zero while it does not exist.
  @inline(__always)
  func sums(of slot: Int, in ledger: borrowing LedgerState) -> AccountSums {
    exists(slot) ? ledger.accounts.sums(number(of: slot)) : AccountSums()
  }

  /// Returns the terms of an account, which has no limits while it does not exist.
  @inline(__always)
  func terms(of slot: Int, in ledger: borrowing LedgerState) -> AccountTerms {
    exists(slot) ? ledger.accounts.terms(number(of: slot)) : AccountTerms()
  }

  /// Returns an account's allowances as they were last set, or nil if it has no spending limit.
  @inline(__always)
  func storedAllowances(of slot: Int, in ledger: borrowing LedgerState) -> Allowances? {
    exists(slot) ? ledger.accounts.allowances(number(of: slot)) : nil
  }

  func currency(of slot: Int, in ledger: borrowing LedgerState) -> Currency {
    if let place = slots[slot].newKey { return newKeys[place].key.currency }
    return ledger.accounts.currency(number(of: slot))
  }

  /// Returns a copy of an account's name.
  func name(of slot: Int, in ledger: borrowing LedgerState) -> [UInt8] {
    if let place = slots[slot].newKey { return newKeys[place].key.name }
    return Array(ledger.accounts.name(number(of: slot)))
  }

  /// Returns the facts of an original or of its member, with the changes.
  func facts(of original: OriginalID, member: Int?, in ledger: borrowing LedgerState) -> StepFacts?
  {
    let id = StepID(original.sequence, member: member)
    if !stepPlaces.isEmpty, let place = stepPlaces[id] { return steps[place] }
    for place in (0..<min(steps.count, Self.searchedCountMax)).reversed()
    where steps[place].id == id {
      return steps[place]
    }
    if let facts = ledger.steps[id] { return facts }
    return ledger.originals[original.key]?.steps.first { $0.id == id }
  }

  /// Returns one of the two entries of the step at a place in ``posted``.
  @inline(__always)
  func entry(_ side: EntrySide, at place: Int) -> Entry {
    let made: Posted = posted[place]
    let step: EntryStep? = made.isPlain ? nil : made.step
    var sums: AccountSums = earlierSums[2 * place + Int(side.rawValue)].sums
    sums.post(side, made.minorUnits, step)
    return Entry(
      sums: sums, sequence: sequence, minorUnits: made.minorUnits, side: side, step: step)
  }

  /// Returns the shares of a hold, with the changes.
  func shares(of hold: StepID, in ledger: borrowing LedgerState) -> HoldShares? {
    if let changed = shares.last(where: { $0.hold == hold }) { return changed.shares }
    return ledger.steps.shares[hold]
  }

  /// Returns whether the rules that depend on an account's balance are checked. A dry run leaves no
  /// trace, so it must not disclose a balance that its client may neither read nor spend.
  mutating func checksLimits(of slot: Int, in ledger: borrowing LedgerState) -> Bool {
    guard let checkedPrefixes, case let name = name(of: slot, in: ledger),
      !checkedPrefixes.contains(where: { AccessRule.covers($0, name) })
    else { return true }
    unchecked.append(name)
    return false
  }

  /// Number of open holds, with the changes.
  func openHoldCount(in ledger: borrowing LedgerState) -> Int {
    ledger.steps.openHoldCount + ledger.hidden.openHoldCount + holdCountChange
  }

  /// Returns the currency with this code, with the decimals that are fixed for it, or nil if none
  /// are.
  func fixed(_ currency: Currency, in ledger: borrowing LedgerState) -> Currency? {
    ledger.currencyList[like: currency] ?? currencies.first { $0.codeBits == currency.codeBits }
  }

  // MARK: Changing

  /// Fixes the decimals of a currency, unless they are fixed.
  mutating func fix(_ currency: Currency, in ledger: borrowing LedgerState) {
    if fixed(currency, in: ledger) == nil { currencies.append(currency) }
  }

  /// Adds what is moved or held to the turnover of its currency, or rejects that. Narrow amounts do
  /// not count: earlier releases have not added them up, and they cannot make a sum overflow.
  mutating func addTurnover(
    _ amount: Int128, of currency: Currency, in ledger: borrowing LedgerState
  ) throws(Rejection) {
    guard !currency.isNarrow(amount), amount > 0 else { return }
    let place = turnovers.firstIndex { $0.currency == currency }
    let total = (place.map { turnovers[$0].total } ?? ledger.turnovers[currency] ?? 0) + amount
    guard total < Amount.turnoverLimit else { throw Rejection(.balanceOverflow) }
    if let place { turnovers[place].total = total } else { turnovers.append((currency, total)) }
  }

  /// Creates an account by use, unless it exists.
  @inline(__always)
  mutating func openIfNew(_ slot: Int, in ledger: inout LedgerState) {
    if !exists(slot) { open(slot, in: &ledger) }
  }

  private mutating func open(_ slot: Int, in ledger: inout LedgerState) {
    guard let place = slots[slot].newKey else { preconditionFailure("a new account has its key") }
    var terms = AccountTerms()
    terms.isUnopened = ledger.cluster.hasSafeDefaults
    earlierSize = earlierSize ?? ledger.accounts.size
    let number: Int = ledger.accounts.append(newKeys[place].key, terms)
    slots[slot].number = number
    if slot >= Self.searchedCountMax { slotsByAccount[number] = slot }
    fix(newKeys[place].key.currency, in: ledger)
  }

  /// Sets the terms of an account that exists.
  mutating func set(_ terms: AccountTerms, of slot: Int, in ledger: inout LedgerState) {
    set(terms, storedAllowances(of: slot, in: ledger), of: number(of: slot), in: &ledger)
  }

  /// Sets the allowances of an account that exists.
  mutating func setAllowances(_ allowances: Allowances?, of slot: Int, in ledger: inout LedgerState)
  {
    set(terms(of: slot, in: ledger), allowances, of: number(of: slot), in: &ledger)
  }

  private mutating func set(
    _ terms: AccountTerms, _ allowances: Allowances?, of number: Int, in ledger: inout LedgerState
  ) {
    earlierTerms.append((number, ledger.accounts.terms(number), ledger.accounts.allowances(number)))
    ledger.accounts.set(terms, allowances, of: number)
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
    holdCount: Int = 0, holdTotal: Int128 = 0, in ledger: inout LedgerState
  ) {
    precondition(minorUnits >= 0 && (type.movesMoney || minorUnits == 0))
    precondition(holdCount == 0 || holdCount == (type == .hold ? 1 : -1))
    let step = EntryStep(
      type, member: member, sender: number(of: parties.sender),
      receiver: number(of: parties.receiver), heldChange: heldChange, holdTotal: holdTotal)
    @inline(__always) func post(_ side: EntrySide, to number: Int) {
      var sums: AccountSums = ledger.accounts.sums(number)
      let count: UInt32 = ledger.accounts.openHoldCount(number)
      earlierSums.append(EarlierSums(sums: sums, openHoldCount: count))
      sums.post(side, minorUnits, step)
      ledger.accounts.set(
        sums, openHoldCount: count &+ UInt32(truncatingIfNeeded: holdCount), of: number)
    }
    post(.debit, to: step.sender)
    post(.credit, to: step.receiver)
    posted.append(
      Posted(minorUnits: minorUnits, step: step, isPlain: type == .payment && member == nil))
    holdCountChange += holdCount
  }

  /// Restores the accounts as they were before the operation.
  func undo(in ledger: inout LedgerState) {
    precondition(earlierSums.count == 2 * posted.count, "every debit has its credit")
    for place in (0..<earlierSums.count).reversed() {
      let step: EntryStep = posted[place / 2].step
      ledger.accounts.set(
        earlierSums[place].sums, openHoldCount: earlierSums[place].openHoldCount,
        of: place.isMultiple(of: 2) ? step.sender : step.receiver)
    }
    for earlier in earlierTerms.reversed() {
      ledger.accounts.set(earlier.terms, earlier.allowances, of: earlier.number)
    }
    if let earlierSize { ledger.accounts.shrink(to: earlierSize) }
  }

  /// New facts of the current operation or member.
  func newFacts(_ type: StepType, _ minorUnits: Int128, between parties: Pair) -> StepFacts {
    StepFacts(
      type, id: StepID(sequence, member: member), sender: number(of: parties.sender),
      receiver: number(of: parties.receiver), minorUnits: minorUnits)
  }
}

extension LedgerState {
  /// Completes an operation whose steps are all applied.
  mutating func commit(_ pending: borrowing PendingOperation) {
    if let day = pending.closedThrough { cluster.closedThrough = day }
    if pending.isForced { forcedCount += 1 }
    for currency in pending.currencies { currencyList.insert(currency) }
    for (currency, total) in pending.turnovers { turnovers[currency] = total }
    if let size = pending.earlierSize {
      for number in size.accountCount..<accounts.count { accounts.makeFindable(number) }
      if results.isKept { results.rows.reserve(keyCount: accounts.count + 1) }
    }
    for earlier in pending.earlierTerms where earlier.terms.isUnopened {
      accounts.noteIfOpened(earlier.number)
    }
    if pending.steps.count > 0 { commit(pending.steps.elements, of: pending.sequence) }
    for (hold, shares) in pending.shares { steps.shares[hold] = shares }
    for place in 0..<pending.posted.count {
      let made: PendingOperation.Posted = pending.posted[place]
      if results.isKept || listing != .none {
        emit(pending.entry(.debit, at: place), of: made.step.sender)
        emit(pending.entry(.credit, at: place), of: made.step.receiver)
      }
      guard !made.isPlain else { continue }
      if made.step.type.movesMoney { steps.movementCount += 1 }
      if results.isKept { results.add(made.step, moved: made.minorUnits, at: pending.sequence) }
    }
  }
}
