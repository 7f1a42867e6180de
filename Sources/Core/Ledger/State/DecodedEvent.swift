import LedgerRecords
import Bytes
import CCacheLine

/// A decoded event with everything that can be computed before earlier events have been applied.
///
/// 64 bytes: the events of a batch should stay in the processor's second-level cache.
struct DecodedEvent: BitwiseCopyable {
  /// The key's position in the transaction table.
  var position: UInt64
  var fingerprint: UInt64
  /// Minor units.
  var amount: Int64
  var key: TransactionKey
  /// Whether a client sent it.
  var hasID: Bool
  /// Whether it has an envelope. ``amount`` is then its index in ``LedgerState/operations``.
  var isEnveloped = false
  /// Whether its request had credentials.
  var hasPrincipal = false
  /// For an evicted id: 1 + the index of its entry in ``LedgerState/pastAnswers``. 0 if there
  /// is none.
  var answer: Int32 = 0
  var parties = Parties.none
  /// Range of a text id in the records; empty for a compact id.
  var id = RecordRange()

  /// Whether it is an expiry. ``amount`` is then its index in ``LedgerState/expiries``.
  var isExpiry: Bool { !hasID && amount >= 0 }

  /// An event that moves no money.
  static var noted: DecodedEvent {
    DecodedEvent(
      position: 0, fingerprint: 0, amount: -1, key: TransactionKey(high: 0, low: 0, isText: false),
      hasID: false)
  }
}

/// A step with what the ledger can look up before earlier events have been applied.
struct DecodedStep: BitwiseCopyable {
  var stated: OperationStep
  /// The accounts of a payment or a hold.
  var parties = Parties.none
  /// The key of its original's id, and its position in the transaction table.
  var original = TransactionKey(high: 0, low: 0, isText: false)
  var position: UInt64 = 0
  /// The event of its original, if that was found in memory before the batch, and otherwise zero.
  var originalSequence = EventSequence.zero
  /// The accounts of its original, if they were looked up in order to prefetch them.
  var originalParties = Parties.none

  init(_ stated: OperationStep) { self.stated = stated }
}

/// The accounts of a payment: the numbers of two different ones that were open before its batch, or
/// else where their names are.
struct Parties: BitwiseCopyable {
  private let first, second: Int32

  @inline(__always) init(sender: Int, receiver: Int) {
    (first, second) = (Int32(truncatingIfNeeded: sender), Int32(truncatingIfNeeded: receiver))
  }

  /// `index`: in ``LedgerState/names``.
  init(namesAt index: Int) { self.init(sender: -1, receiver: index) }

  /// Those of an event that is not a plain payment, or whose accounts have not been searched for.
  static var none: Parties { Parties(namesAt: -1) }

  /// The account numbers; nil if there are only names.
  @inline(__always) var numbers: (sender: Int, receiver: Int)? {
    first >= 0 ? (Int(first), Int(second)) : nil
  }

  /// Index of the names. Precondition: there are no numbers.
  var namesIndex: Int { Int(second) }
}

/// The names of a payment's accounts.
struct PartyNames: BitwiseCopyable {
  var sender: AccountName
  var currency: CurrencyMark
  var receiver: AccountName
  /// The index of a plain payment in its batch, or the complement (`~`) of a step's index.
  var owner: Int32

  /// Copies the accounts out of the records. `stated`: their currency, if that is wide.
  func keys(in records: borrowing RawSpan, _ stated: Currency = .usd) -> (
    sender: AccountKey, receiver: AccountKey
  ) {
    let currency = currency.narrow ?? stated
    return (
      AccountKey(name: sender.place.array(in: records), currency: currency),
      AccountKey(name: receiver.place.array(in: records), currency: currency)
    )
  }
}

/// An account's name in a batch's records, with what the account table needs to find it.
struct AccountName: BitwiseCopyable {
  let head: NameHead
  let place: RecordRange
  /// Hash of the name and a currency, see ``NameHasher``.
  let hash: UInt32

  /// Its range in the records.
  @inline(__always) var range: Range<Int> { place.range }
}

/// Hashes account names with their currencies, under a secret of the account table.
struct NameHasher {
  private let first, second: UInt64

  init(seed: UInt64) {
    first = HashMixer.fold(seed ^ HashMixer.multiplier1, HashMixer.multiplier0) | 1
    second = HashMixer.fold(first ^ HashMixer.multiplier2, HashMixer.multiplier1)
  }

  /// The name at `range` of a batch's records.
  @inline(__always)
  func name(
    _ range: Range<Int>, in records: borrowing RawSpan, _ currency: CurrencyMark
  ) -> AccountName {
    name(range, NameHead(range, in: records), in: records, currency)
  }

  /// The same if its head is known.
  @inline(__always)
  func name(
    _ range: Range<Int>, _ head: NameHead, in records: borrowing RawSpan, _ currency: CurrencyMark
  ) -> AccountName {
    guard range.count > NameHead.byteCount else { return name(range, head, currency) }
    let hash = HashMixer.hash(range, in: records, seed: secret(currency))
    return AccountName(
      head: head, place: RecordRange(range), hash: UInt32(truncatingIfNeeded: hash >> 32))
  }

  /// The same for a name that has no more than its head. Both factors of the product are secret.
  @inline(__always)
  private func name(_ range: Range<Int>, _ head: NameHead, _ currency: CurrencyMark) -> AccountName
  {
    let hash =
      HashMixer.fold(head.first ^ secret(currency), head.second ^ second) &* HashMixer.multiplier0
    return AccountName(
      head: head, place: RecordRange(range), hash: UInt32(truncatingIfNeeded: hash >> 32))
  }

  @inline(__always)
  private func secret(_ currency: CurrencyMark) -> UInt64 { first &* UInt64(currency.rawValue) }
}
