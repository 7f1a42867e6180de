import LedgerRecords
import Bytes

/// All accounts. A name and a currency together identify an account. An account keeps its number
/// forever, also when it is closed.
struct AccountTable: ~Copyable {
  /// One account without its held sums: two cache lines. What finding it reads comes first.
  struct Account: BitwiseCopyable {
    var nameHead: NameHead
    var currency: CurrencyMark
    var nameByteCount: UInt32
    /// The last value set by ``mark(_:_:)``.
    var mark: UInt32 = 0
    /// The collection of lookup keys for which ``nameKey`` was computed; 0 if there was none.
    var collection: UInt32 = 0
    /// Offset of its name in ``names``.
    var nameOffset: Int
    /// The name's hash in that collection.
    var nameKey: UInt64 = 0
    var balance: Int128 = 0
    var received: Int128 = 0
    var entryCount: UInt64 = 0
    var terms = StoredTerms()
    var openHoldCount: UInt32 = 0
  }

  struct HeldSums: BitwiseCopyable {
    var incoming: Int128 = 0
    var outgoing: Int128 = 0
  }

  /// How much a table has, so that what is added later can be removed again.
  struct Size: BitwiseCopyable {
    let accountCount, nameByteCount, wideCount: Int
  }

  var accounts: FlatStorage<Account>
  /// By number. Only those of accounts with open holds count; later ones may be missing.
  private var held = FlatStorage<HeldSums>()
  /// By number. Only those of accounts with wide limits count; later ones may be missing.
  private var wideLimits = FlatStorage<StoredTerms.Rest>()
  /// The allowances of the accounts that have a spending limit, by account number.
  private var allowancesByAccount: [Int: Allowances] = [:]
  /// The wide currencies of the accounts, and the place of each in this list.
  private var wideCurrencies: [Currency] = []
  private var widePlaces: [Currency: Int] = [:]
  var names: FlatStorage<UInt8>
  /// Hash table: hash in the high half, account number + 1 in the low half. Zero marks an empty
  /// slot.
  var positions: FlatStorage<UInt64>
  var mask: UInt32
  var openedNames = OpenedNames()
  /// The accounts in the order of their names. New ones follow with ``arrange(atMost:)``.
  private var order = AccountOrder()
  let hasher: NameHasher

  init(_ hasher: NameHasher) {
    self.hasher = hasher
    accounts = FlatStorage(capacity: 64)
    names = FlatStorage(capacity: 1024)
    positions = FlatStorage(repeating: 0, count: 128)
    mask = 127
  }

  /// A table with the same accounts. They can be listed, but not found by name.
  func copy() -> AccountTable {
    var copy = AccountTable(hasher)
    copy.accounts = accounts.copy()
    copy.held = held.copy()
    copy.wideLimits = wideLimits.copy()
    (copy.wideCurrencies, copy.widePlaces) = (wideCurrencies, widePlaces)
    copy.allowancesByAccount = allowancesByAccount
    copy.names = names.copy()
    return copy
  }

  var count: Int { accounts.count }

  /// Whether the table is too large to stay in the processor's second-level cache.
  var isLarge: Bool { accounts.count > 2048 }

  /// Whether so many slots are too few. Each occupied one on the way to an account is a
  /// mispredicted branch.
  func isCrowded(_ slotCount: Int) -> Bool { accounts.count * (isLarge ? 2 : 4) >= slotCount }

  @inline(__always)
  func mark(of currency: Currency) -> CurrencyMark {
    currency.isWide ? CurrencyMark(place: widePlaces[currency]) : CurrencyMark(narrow: currency)
  }

  /// The same for the currency of a new account.
  private mutating func makeMark(of currency: Currency) -> CurrencyMark {
    if currency.isWide, widePlaces[currency] == nil {
      widePlaces[currency] = wideCurrencies.count
      wideCurrencies.append(currency)
    }
    return mark(of: currency)
  }

  /// The currency of an account.
  @inline(__always)
  func currency(_ number: Int) -> Currency {
    let mark = accounts[number].currency
    return mark.narrow ?? wideCurrencies[Int(mark.rawValue) - 1]
  }

  /// The account's number, or nil if it does not exist.
  func find(_ name: [UInt8], _ currency: Currency) -> Int? {
    let currency = mark(of: currency)
    let bytes = name.span.bytes
    return find(hasher.name(0..<name.count, in: bytes, currency), in: bytes, currency)
  }

  /// The same for a name in a batch's records.
  @inline(__always)
  func find(_ name: AccountName, in records: borrowing RawSpan, _ currency: CurrencyMark) -> Int? {
    locate(name, in: records, currency).number
  }

  /// Requests the first hash table slot for `hash`.
  @inline(__always)
  func prefetchPlace(_ hash: UInt32) { positions.prefetch(Int(hash & mask)) }

  /// The account that a hash most likely means: the first one with that hash.
  @inline(__always)
  func likely(_ hash: UInt32) -> Int? {
    var slot = hash & mask
    var position = positions[Int(slot)]
    while UInt32(truncatingIfNeeded: position >> 32) != hash, position != 0 {
      slot = (slot &+ 1) & mask
      position = positions[Int(slot)]
    }
    return position == 0 ? nil : Int(truncatingIfNeeded: position & 0xffff_ffff) &- 1
  }

  /// Requests the account that this hash most likely means. Reads its hash table slot.
  @inline(__always)
  func prefetchAccount(_ hash: UInt32) {
    if let number = likely(hash) { accounts.prefetch(number) }
  }

  /// Requests the stored name that a long one is most likely compared with. Reads its account.
  @inline(__always)
  func prefetchName(_ name: AccountName) {
    guard name.place.count > NameHead.byteCount, let number = likely(name.hash) else { return }
    let offset = accounts[number].nameOffset
    names.prefetch(offset)
    names.prefetch(offset, byteOffset: name.place.count &- 1)
  }

  /// Requests an account.
  @inline(__always)
  func prefetch(_ number: Int) {
    accounts.prefetch(number)
    accounts.prefetch(number, byteOffset: 64)
  }

  /// Requests an account with its held sums.
  @inline(__always)
  func prefetchWithHeld(_ number: Int) {
    prefetch(number)
    if number < held.count { held.prefetch(number) }
  }

  /// Requests an account's name. Reads the account.
  @inline(__always)
  func prefetchName(of number: Int) {
    let offset: Int = accounts[number].nameOffset
    names.prefetch(offset)
    names.prefetch(offset, byteOffset: Int(accounts[number].nameByteCount) &- 1)
  }

  /// The account's number, or the free slot for it.
  @inline(__always)
  func locate(
    _ name: AccountName, in records: borrowing RawSpan, _ currency: CurrencyMark
  ) -> (number: Int?, slot: Int) {
    var slot = name.hash & mask
    while true {
      let position = positions[Int(slot)]
      if position == 0 { return (nil, Int(slot)) }
      if UInt32(truncatingIfNeeded: position >> 32) == name.hash {
        let number = Int(truncatingIfNeeded: position & 0xffff_ffff) &- 1
        if isName(name, of: accounts[number], in: records, currency) { return (number, Int(slot)) }
      }
      slot = (slot &+ 1) & mask
    }
  }

  @inline(__always)
  private func isName(
    _ name: AccountName, of account: Account, in records: borrowing RawSpan,
    _ currency: CurrencyMark
  ) -> Bool {
    account.nameHead == name.head && account.currency == currency
      && Int(account.nameByteCount) == name.place.count
      && (name.place.count <= NameHead.byteCount
        || names.equals(account.nameOffset, name.range, of: records))
  }

  /// Adds an account, and returns its number. Precondition: it is new, and there is room.
  mutating func open(_ key: AccountKey, _ state: AccountState) -> Int {
    let number: Int = append(key, state.terms)
    set(state, of: number)
    makeFindable(number)
    return number
  }

  /// Adds an account without entries that cannot be found yet, and returns its number.
  mutating func append(_ key: AccountKey, _ terms: AccountTerms) -> Int {
    precondition(count < AccountKey.countMax)
    let name: [UInt8] = key.name
    append(0..<name.count, in: name.span.bytes, key.currency)
    set(terms, nil, of: count - 1)
    return count - 1
  }

  /// Adds an account without terms or entries that cannot be found yet.
  mutating func append(_ name: Range<Int>, in bytes: borrowing RawSpan, _ currency: Currency) {
    let mark = makeMark(of: currency)
    accounts.append(
      Account(
        nameHead: NameHead(name, in: bytes), currency: mark,
        nameByteCount: UInt32(name.count), nameOffset: names.count))
    names.append(name, of: bytes)
  }

  /// Lets searches by name find an account that was appended. Precondition: its key is new.
  mutating func makeFindable(_ number: Int) {
    let text = UnsafeRawBufferPointer(name(number))
    let mark: CurrencyMark = accounts[number].currency
    let name: AccountName = hasher.name(0..<text.count, in: text.bytes, mark)
    let place = locate(name, in: text.bytes, mark)
    precondition(place.number == nil)
    positions[place.slot] = UInt64(name.hash) << 32 | UInt64(number + 1)
    if isCrowded(positions.count) { doublePlaces() }
    noteIfOpened(number)
  }

  var size: Size {
    Size(accountCount: count, nameByteCount: names.count, wideCount: wideCurrencies.count)
  }

  /// Removes the accounts that were appended since the table had a size. Precondition: they cannot
  /// be found, and have no allowances.
  mutating func shrink(to size: Size) {
    precondition(order.count <= size.accountCount)
    accounts.shrink(to: size.accountCount)
    names.shrink(to: size.nameByteCount)
    while wideCurrencies.count > size.wideCount { widePlaces[wideCurrencies.removeLast()] = nil }
  }

  private mutating func doublePlaces() {
    var doubled = FlatStorage<UInt64>(repeating: 0, count: positions.count * 2)
    mask = mask << 1 | 1
    for index in 0..<positions.count where positions[index] != 0 {
      let position = positions[index]
      var slot = UInt32(truncatingIfNeeded: position >> 32) & mask
      while doubled[Int(slot)] != 0 { slot = (slot + 1) & mask }
      doubled[Int(slot)] = position
    }
    positions = doubled
  }

  /// Sets an account's mark; false if it already had this mark.
  @inline(__always)
  mutating func mark(_ number: Int, _ mark: UInt32) -> Bool {
    defer { accounts[number].mark = mark }
    return accounts[number].mark != mark
  }

  /// The hash of an account's name in a collection of lookup keys. It is computed once for each
  /// collection.
  @inline(__always)
  mutating func nameKey(_ number: Int, in collection: UInt32, under hash: SipHash) -> UInt64 {
    if accounts[number].collection != collection { hashName(number, in: collection, under: hash) }
    return accounts[number].nameKey
  }

  @inline(never)
  private mutating func hashName(_ number: Int, in collection: UInt32, under hash: SipHash) {
    let account = accounts[number]
    accounts[number].nameKey = hash.hash(
      account.nameOffset..<account.nameOffset + Int(account.nameByteCount),
      in: UnsafeRawBufferPointer(names.elements).bytes)
    accounts[number].collection = collection
  }

  @inline(__always)
  func balance(_ number: Int) -> Int128 { accounts[number].balance }

  @inline(__always)
  func sums(_ number: Int) -> AccountSums {
    var sums = AccountSums()
    sums.balance = accounts[number].balance
    sums.received = accounts[number].received
    sums.entryCount = accounts[number].entryCount
    if openHoldCount(number) > 0 {
      sums.heldIn = held[number].incoming
      sums.heldOut = held[number].outgoing
    }
    return sums
  }

  @inline(__always)
  func openHoldCount(_ number: Int) -> UInt32 { accounts[number].openHoldCount }

  @inline(__always)
  func terms(_ number: Int) -> AccountTerms {
    let stored: StoredTerms = accounts[number].terms
    return stored.terms(stored.isWide ? wideLimits[number] : nil)
  }

  @inline(__always)
  func allowances(_ number: Int) -> Allowances? {
    accounts[number].terms.hasAllowance ? allowancesByAccount[number] : nil
  }

  @inline(__always)
  func state(_ number: Int) -> AccountState {
    var state: AccountState = stateWithoutAllowance(number)
    state.allowances = allowances(number)
    return state
  }

  @inline(__always)
  func stateWithoutAllowance(_ number: Int) -> AccountState {
    AccountState(sums: sums(number), terms: terms(number), openHoldCount: openHoldCount(number))
  }

  mutating func set(_ state: AccountState, of number: Int) {
    set(state.terms, state.allowances, of: number)
    set(state.sums, openHoldCount: state.openHoldCount, of: number)
  }

  /// Sets the terms. If they make the account an opened one, ``noteIfOpened(_:)`` must follow.
  mutating func set(_ terms: AccountTerms, _ allowances: Allowances?, of number: Int) {
    if allowances != nil || accounts[number].terms.hasAllowance {
      allowancesByAccount[number] = allowances
    }
    accounts[number].terms = StoredTerms(terms, hasAllowance: allowances != nil)
    guard accounts[number].terms.isWide else { return }
    while wideLimits.count <= number { wideLimits.append(StoredTerms.Rest()) }
    wideLimits[number] = StoredTerms.Rest(
      floor: Int64(terms.floorUnits >> 64), ceiling: Int64(terms.ceilingUnits >> 64))
  }

  @inline(__always)
  mutating func set(_ sums: AccountSums, openHoldCount: UInt32, of number: Int) {
    set(sums, of: number)
    accounts[number].openHoldCount = openHoldCount
    guard openHoldCount > 0 else { return }
    while held.count <= number { held.append(HeldSums()) }
    held[number] = HeldSums(incoming: sums.heldIn, outgoing: sums.heldOut)
  }

  /// Sets the sums that a payment changes.
  @inline(__always)
  mutating func set(_ sums: AccountSums, of number: Int) {
    accounts[number].balance = sums.balance
    accounts[number].received = sums.received
    accounts[number].entryCount = sums.entryCount
  }

  /// The bytes of the account's name. Valid until the next account is opened.
  func name(_ number: Int) -> UnsafeBufferPointer<UInt8> {
    let (offset, count) = (accounts[number].nameOffset, Int(accounts[number].nameByteCount))
    return UnsafeBufferPointer(rebasing: names.elements[offset..<offset + count])
  }

  /// The account's name and currency.
  func key(_ number: Int) -> AccountKey {
    AccountKey(name: Array(name(number)), currency: currency(number))
  }

  /// The account's name, currency and balance.
  func account(_ number: Int) -> AccountBalance {
    AccountBalance(
      name: Array(name(number)), currency: currency(number), minorUnits: balance(number))
  }

  /// All account numbers, sorted by name bytes, then currency.
  func sortedNumbers() -> [Int] { Array(0..<count).sorted { isBefore($0, $1) } }

  private func isBefore(_ left: Int, _ right: Int) -> Bool {
    let (first, second) = (accounts[left], accounts[right])
    // Their first eight bytes decide it for most names. Shorter names have zeros after them.
    let words = (first.nameHead.first.byteSwapped, second.nameHead.first.byteSwapped)
    if words.0 != words.1 { return words.0 < words.1 }
    return names.withElements { names in
      let firstName = names[first.nameOffset..<first.nameOffset + Int(first.nameByteCount)]
      let secondName = names[second.nameOffset..<second.nameOffset + Int(second.nameByteCount)]
      if firstName.elementsEqual(secondName) { return currency(left) < currency(right) }
      return firstName.lexicographicallyPrecedes(secondName)
    }
  }

  /// Adds up to `countMax` accounts to the order of names. Returns true if it has all.
  mutating func arrange(atMost countMax: Int) -> Bool {
    var arranged = AccountOrder()
    swap(&arranged, &order)
    let first = arranged.count
    for number in first..<first + min(count - first, countMax) {
      arranged.insert(number) { isBefore($0, number) }
    }
    swap(&arranged, &order)
    return order.count == count
  }

  /// Calls `visit` with the numbers of the accounts in the order of their names, until it returns
  /// false. It begins after those for which `precedes` is true.
  func visitInOrder(after precedes: (Int) -> Bool, _ visit: (Int) -> Bool) {
    precondition(order.count == count, "the accounts are arranged")
    var place = order.place(after: precedes)
    while let number = order.next(&place), visit(number) {}
  }

  /// The accounts after `name`, sorted: `limit` of them, plus all others with the last one's name.
  /// `more` is true if further accounts follow.
  mutating func page(after name: [UInt8]?, limit: Int) -> (accounts: [AccountBalance], more: Bool) {
    _ = arrange(atMost: .max)
    var (page, more) = ([AccountBalance](), false)
    visitInOrder { number in
      name.map { !$0.lexicographicallyPrecedes(self.name(number)) } ?? false
    } _: { number in
      let next = account(number)
      more = page.count >= limit && page.last?.name != next.name
      if !more { page.append(next) }
      return !more
    }
    return (page, more)
  }
}
