import Bytes
import LedgerRecords

/// For each name that is opened in any currency, one of its opened accounts.
///
/// The ledger asks before it creates an account by use. Trying every currency instead would cost
/// each new account up to 10,000 look-ups.
struct OpenedNames: ~Copyable {
  /// A hash table with the name's hash in the high half, and the account's number + 1 in the low
  /// half. Zero marks an empty slot. Invariant: at least half of the slots are empty.
  private var slots = FlatStorage<UInt64>(repeating: 0, count: 16)
  private var count: Int = 0

  /// Returns the first account with this hash that `hasName` accepts.
  func find(_ hash: UInt32, where hasName: (Int) -> Bool) -> Int? {
    var place: Int = Int(hash) & (slots.count - 1)
    while slots[place] != 0 {
      let number: Int = Int(slots[place] & 0xffff_ffff) - 1
      if slots[place] >> 32 == UInt64(hash), hasName(number) { return number }
      place = (place + 1) & (slots.count - 1)
    }
    return nil
  }

  /// Adds an account. Precondition: the table does not have its name.
  mutating func insert(_ number: Int, hash: UInt32) {
    count += 1
    if 2 * count > slots.count {
      var doubled = FlatStorage<UInt64>(repeating: 0, count: 2 * slots.count)
      for entry in slots.elements where entry != 0 { Self.store(entry, in: &doubled) }
      slots = doubled
    }
    Self.store(UInt64(hash) << 32 | UInt64(number + 1), in: &slots)
  }

  private static func store(_ entry: UInt64, in slots: inout FlatStorage<UInt64>) {
    var place: Int = Int(entry >> 32) & (slots.count - 1)
    while slots[place] != 0 { place = (place + 1) & (slots.count - 1) }
    slots[place] = entry
  }
}

extension AccountTable {
  /// Returns an opened account with this name, in any currency.
  func opened(named name: [UInt8]) -> Int? {
    openedNames.find(hash(ofName: name.span.bytes)) { self.name($0).elementsEqual(name) }
  }

  /// Records the name of an account, if that is opened.
  mutating func noteIfOpened(_ number: Int) {
    guard !accounts[number].terms.isUnopened else { return }
    let own: UnsafeBufferPointer<UInt8> = name(number)
    let hash: UInt32 = hash(ofName: UnsafeRawBufferPointer(own).bytes)
    guard openedNames.find(hash, where: { name($0).elementsEqual(own) }) == nil else { return }
    openedNames.insert(number, hash: hash)
  }

  private func hash(ofName name: borrowing RawSpan) -> UInt32 {
    hasher.name(0..<name.byteCount, in: name, CurrencyMark(narrow: .usd)).hash
  }
}
