package import Bytes

/// A name and a currency, which together identify an account.
package struct AccountKey: Hashable, Sendable, Comparable {
  /// UTF-8, as returned by ``NameText/accountName(_:)``.
  package let name: [UInt8]
  /// The currency.
  package let currency: Currency

  /// A key from its parts.
  package init(name: [UInt8], currency: Currency) {
    self.name = name
    self.currency = currency
  }

  /// Hashes the name at once: an array would hash each byte by itself.
  package func hash(into hasher: inout Hasher) {
    name.withUnsafeBytes { hasher.combine(bytes: $0) }
    hasher.combine(currency.packed)
  }

  /// Orders by the bytes of the name, then by currency.
  package static func < (left: AccountKey, right: AccountKey) -> Bool {
    left.name == right.name
      ? left.currency < right.currency : left.name.lexicographicallyPrecedes(right.name)
  }
}

/// What the entries of an account add up to, in minor units.
///
/// No sum can overflow: a log has fewer than 2^55 events, and an amount is below 2^63.
package struct AccountSums: Hashable, Sendable, BitwiseCopyable {
  /// Received − sent.
  package internal(set) var balance: Int128 = 0
  /// Sum of the credits.
  package internal(set) var received: Int128 = 0
  /// Number of entries, and so the number of the last one.
  package internal(set) var entryCount: UInt64 = 0
  /// What open holds have reserved for the account.
  package internal(set) var heldIn: Int128 = 0
  /// What open holds have reserved of the account's money.
  package internal(set) var heldOut: Int128 = 0

  /// The sums of an account without entries.
  package init() {}

  /// Sum of the debits.
  package var sent: Int128 { received &- balance }
  /// The balance without what is reserved.
  @inline(__always) package var available: Int128 { balance &- heldOut }

  /// Adds an entry.
  @inline(__always)
  mutating func post(_ side: EntrySide, _ minorUnits: Int64) {
    if side == .credit {
      balance &+= Int128(minorUnits)
      received &+= Int128(minorUnits)
    } else {
      balance &-= Int128(minorUnits)
    }
    entryCount &+= 1
  }

  /// Adds an entry of any step.
  @inline(__always)
  mutating func post(_ side: EntrySide, _ minorUnits: Int64, _ step: EntryStep?) {
    post(side, minorUnits)
    guard let change = step?.heldChange else { return }
    if side == .credit { heldIn &+= Int128(change) } else { heldOut &+= Int128(change) }
  }

  /// Adds the sums of another account.
  package mutating func add(_ other: AccountSums) {
    balance &+= other.balance
    received &+= other.received
    entryCount &+= other.entryCount
    heldIn &+= other.heldIn
    heldOut &+= other.heldOut
  }
}

/// Whether an entry takes money from its account, or adds to it.
package enum EntrySide: UInt8, Sendable, BitwiseCopyable {
  /// The sender's entry.
  case debit
  /// The receiver's entry.
  case credit
}

/// The change of one account by one operation.
package struct Entry: Hashable, Sendable, BitwiseCopyable {
  /// The account's sums after it.
  package let sums: AccountSums
  /// The event of the operation.
  package let sequence: EventSequence
  /// What moved, zero or more.
  package let minorUnits: Int64
  /// The direction.
  package let side: EntrySide
  /// Nil if the step is a payment that is no member of a group.
  package internal(set) var step: EntryStep?

  /// What its step does.
  package var type: StepType { step?.type ?? .payment }
  /// The `amount` in answers about its step: what that moved, reserved or released, minor units.
  package var statedUnits: Int64 {
    type.movesMoney ? minorUnits : Int64(truncatingIfNeeded: step?.heldChange.magnitude ?? 0)
  }

  /// The account's sums before it.
  package var sumsBefore: AccountSums {
    var before = sums
    before.post(side, 0 &- minorUnits)
    before.entryCount = sums.entryCount &- 1
    let held = Int128(step?.heldChange ?? 0)
    if side == .credit { before.heldIn &-= held } else { before.heldOut &-= held }
    return before
  }

  /// The entry that its step makes on one side, in an account with the sums `before`.
  package func repeated(on side: EntrySide, after before: AccountSums) -> Entry {
    var sums = before
    sums.post(side, minorUnits, step)
    return Entry(sums: sums, sequence: sequence, minorUnits: minorUnits, side: side, step: step)
  }

  /// The credit of a plain payment, with sums that mean nothing.
  package static func credit(_ minorUnits: Int64, at sequence: EventSequence) -> Entry {
    Entry(sums: AccountSums(), sequence: sequence, minorUnits: minorUnits, side: .credit)
  }

  /// An account numbers its entries 1, 2, 3, … without gaps.
  package var number: UInt64 { sums.entryCount }
  /// The signed change of the balance, minor units.
  package var change: Int128 { side == .credit ? Int128(minorUnits) : -Int128(minorUnits) }
}

/// An account as it is after some event.
package struct AccountState: Hashable, Sendable, BitwiseCopyable {
  /// The sums of its entries.
  package internal(set) var sums = AccountSums()
  /// Its limits and its status.
  package internal(set) var terms = AccountTerms()
  /// Number of open holds from or to it. A hold may reserve nothing.
  package internal(set) var openHoldCount: UInt32 = 0

  /// Rejects an account that takes no part in payments.
  func checkOpen(as party: PaymentParty) throws(Rejection) {
    switch terms.status {
    case .open: return
    case .frozen: throw Rejection(.accountFrozen, of: party)
    case .closed: throw Rejection(.accountClosed, of: party)
    }
  }

  /// Whether `amount` may leave. `needsFunds`: the rule of the cluster forbids overdrafts. Nothing
  /// is always allowed, also beyond the limit.
  @inline(__always)
  func floorAllows(_ amount: Int128, needsFunds: Bool) -> Bool {
    guard let lowest = terms.lowest(needsFunds: needsFunds) else { return true }
    return sums.available &- amount >= Int128(lowest) || amount == 0
  }

  /// Whether `amount` may arrive.
  @inline(__always)
  func ceilingAllows(_ amount: Int128) -> Bool {
    guard let ceiling = terms.ceiling else { return true }
    return sums.balance &+ sums.heldIn &+ amount <= Int128(ceiling) || amount == 0
  }
}
