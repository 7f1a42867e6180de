import LedgerRecords
import Books
import Glibc
import Ledger

/// Gives the accounts that the index has met lately small numbers, so that a step needs no name.
struct AccountSlots {
  /// The terms of an account. They are kept inline, so that a step reads one cache line for them.
  struct Terms {
    /// The name, the currency and the prefixes.
    static var countMax: Int { 2 + IndexedTerms.prefixDepthMax }

    /// The seed for amounts in the account's currency.
    let amountSeed: UInt64
    private let count: Int
    private var hashes = InlineArray<6, UInt64>(repeating: 0)

    init(of key: AccountKey) {
      precondition(Self.countMax == 6)
      let all: ArraySlice<SearchTerm> = SearchTerm.of(key).prefix(Self.countMax)
      amountSeed = SearchTerm(amount: 0, key.currency).seed
      count = all.count
      for (place, term) in all.enumerated() { hashes[place] = term.hash }
    }

    func append(to all: inout [UInt64]) {
      for place in 0..<count { all.append(hashes[place]) }
    }
  }

  /// The account of each slot.
  private(set) var keys: [AccountKey] = []
  /// The terms of each slot.
  private(set) var terms: [Terms] = []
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
    let key = AccountKey(name: Array(bytes[name]), currency: currency)
    byHash[hash] = keys.count
    keys.append(key)
    terms.append(Terms(of: key))
    return keys.count - 1
  }

  /// Returns the slots of a posting's sender and receiver, or nil until both have been added.
  func slots(of posting: Posting) -> (Int, Int)? {
    guard let sender = slot(number: posting.sender), let receiver = slot(number: posting.receiver)
    else { return nil }
    return (sender, receiver)
  }

  func slot(number: Int) -> Int? {
    number < byNumber.count && byNumber[number] >= 0 ? Int(byNumber[number]) : nil
  }

  /// Gives a slot to the account that has a number in the ledger.
  mutating func add(_ key: AccountKey, number: Int) {
    guard slot(number: number) == nil else { return }
    byNumber += repeatElement(-1, count: max(0, number + 1 - byNumber.count))
    byNumber[number] = Int32(slot(key.name.indices, in: key.name, key.currency))
    numbers.append(number)
  }

  mutating func removeAll() {
    for number in numbers { byNumber[number] = -1 }
    keys = []
    terms = []
    byHash = [:]
    numbers = []
  }
}
