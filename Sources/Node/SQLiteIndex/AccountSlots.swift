import LedgerRecords
import Books
import Glibc

/// Gives the accounts that the index has met lately small numbers, so that a step needs no name.
struct AccountSlots {
  /// The account of each slot.
  private(set) var keys: [AccountKey] = []
  /// By slot: the hashes of the account's terms, and the seed for amounts in its currency.
  private(set) var terms: [(hashes: [UInt64], amountSeed: UInt64)] = []
  /// The slots, keyed by the hash of the account's name. After a collision, an account takes the
  /// next free hash.
  private var byHash: [UInt64: Int] = [:]
  /// The slot of each account number of the ledger, or -1 if it has none.
  private var byNumber: [Int32] = []
  /// The numbers that have a slot, so that ``removeAll()`` need not visit all accounts.
  private var numbers: [Int] = []
  private let seed: UInt64 = .random(in: 0 ... .max)

  /// Returns the slot of the account whose name is at a range of bytes. A new account gets the next
  /// one.
  mutating func slot(_ name: Range<Int>, in bytes: [UInt8], _ currency: Currency) -> Int {
    let mark: UInt64 =
      currency.isWide ? UInt64(truncatingIfNeeded: currency.hashValue) : UInt64(currency.packed)
    var hash: UInt64 = HashMixer.hash(name, in: bytes.span.bytes, seed: seed &* (mark << 1 | 1))
    while let slot = byHash[hash] {
      let key: AccountKey = keys[slot]
      if key.currency == currency, key.name.count == name.count,
        bytes.withUnsafeBytes({ all in
          all.baseAddress.map { memcmp($0 + name.lowerBound, key.name, name.count) } == 0
        })
      {
        return slot
      }
      hash &+= 1
    }
    let key: AccountKey = AccountKey(name: Array(bytes[name]), currency: currency)
    byHash[hash] = keys.count
    keys.append(key)
    // The name and the currency come before the prefixes.
    let own: ArraySlice<SearchTerm> = SearchTerm.of(key).prefix(2 + IndexedTerms.prefixDepthMax)
    terms.append((own.map(\.hash), SearchTerm(amount: 0, currency).seed))
    return keys.count - 1
  }

  /// Returns the slots of a step's sender and receiver, or nil until ``add(_:)`` has named both.
  func slots(of entry: Entry) -> (Int, Int)? {
    guard let step = entry.step, let sender = slot(number: step.sender),
      let receiver = slot(number: step.receiver)
    else { return nil }
    return (sender, receiver)
  }

  private func slot(number: Int) -> Int? {
    number < byNumber.count && byNumber[number] >= 0 ? Int(byNumber[number]) : nil
  }

  mutating func add(_ named: NamedEntry) {
    guard let step = named.entry.step else { return }
    for (number, key) in [(step.sender, named.sender), (step.receiver, named.receiver)]
    where slot(number: number) == nil {
      byNumber += repeatElement(-1, count: max(0, number + 1 - byNumber.count))
      byNumber[number] = Int32(slot(key.name.indices, in: key.name, key.currency))
      numbers.append(number)
    }
  }

  mutating func removeAll() {
    for number in numbers { byNumber[number] = -1 }
    (keys, terms, byHash, numbers) = ([], [], [:], [])
  }
}
