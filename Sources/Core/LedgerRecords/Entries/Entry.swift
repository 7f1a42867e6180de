public import Bytes
package import PlainText

/// What the entries of an account add up to, in minor units.
///
/// No sum of one currency can overflow, also across accounts. Amounts below 2^63 in a narrow
/// currency add up to less than 2^125, because a log has fewer than 2^55 events. The rules keep all
/// other amounts together below ``Amount/turnoverLimit``.
@usableFromInline package struct AccountSums: Hashable, Sendable, BitwiseCopyable {
  /// Received − sent.
  @usableFromInline package var balance: Int128 = 0
  /// The sum of the credits.
  @usableFromInline package var received: Int128 = 0
  /// The number of entries, and so the number of the last one.
  @usableFromInline package var entryCount: UInt64 = 0
  /// What open holds have reserved for the account.
  @usableFromInline package var heldIn: Int128 = 0
  /// What open holds have reserved of the account's money.
  @usableFromInline package var heldOut: Int128 = 0

  /// Creates the sums of an account without entries.
  @inlinable package init() {}

  /// The sum of the debits.
  @inlinable package var sent: Int128 { received &- balance }
  /// The balance without what is reserved.
  @inlinable @inline(__always) package var available: Int128 { balance &- heldOut }

  /// Adds an entry.
  @inlinable @inline(__always)
  package mutating func post(_ side: EntrySide, _ minorUnits: Int128) {
    if side == .credit {
      balance &+= minorUnits
      received &+= minorUnits
    } else {
      balance &-= minorUnits
    }
    entryCount &+= 1
  }

  /// Adds an entry of any step.
  @inlinable @inline(__always)
  package mutating func post(_ side: EntrySide, _ minorUnits: Int128, _ step: EntryStep?) {
    post(side, minorUnits)
    guard let change = step?.heldChange else { return }
    if side == .credit { heldIn &+= change } else { heldOut &+= change }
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
@usableFromInline package enum EntrySide: UInt8, Sendable, BitwiseCopyable {
  /// The sender's entry.
  case debit
  /// The receiver's entry.
  case credit
}

/// The change of one account by one operation.
@usableFromInline package struct Entry: Hashable, Sendable, BitwiseCopyable {
  /// The account's sums after the entry.
  @usableFromInline package let sums: AccountSums
  /// The event of the operation.
  @usableFromInline package let sequence: EventSequence
  /// What moved, zero or more.
  @usableFromInline package let minorUnits: Int128
  /// Whether the entry is a debit or a credit.
  @usableFromInline package let side: EntrySide
  /// The details of the entry's step, or nil for a payment outside a group.
  @usableFromInline package var step: EntryStep?

  @inlinable package init(
    sums: AccountSums, sequence: EventSequence, minorUnits: Int128, side: EntrySide,
    step: EntryStep? = nil
  ) {
    self.sums = sums
    self.sequence = sequence
    self.minorUnits = minorUnits
    self.side = side
    self.step = step
  }

  /// What the entry's step does.
  @inlinable package var type: StepType { step?.type ?? .payment }
  /// The `amount` in responses about the entry's step: what that moved, reserved or released, in
  /// minor units. Of an adjustment it is the hold's total.
  @inlinable package var statedUnits: Int128 {
    guard let step, !step.type.movesMoney else { return minorUnits }
    return step.type == .adjustHold
      ? step.holdTotal : Int128(truncatingIfNeeded: step.heldChange.magnitude)
  }

  /// The account's sums before the entry.
  @inlinable package var sumsBefore: AccountSums {
    var before = sums
    before.post(side, 0 &- minorUnits)
    before.entryCount = sums.entryCount &- 1
    let held = step?.heldChange ?? 0
    if side == .credit { before.heldIn &-= held } else { before.heldOut &-= held }
    return before
  }

  /// Returns the entry that the entry's step makes on one side, in an account with the sums
  /// `before`.
  package func repeated(on side: EntrySide, after before: AccountSums) -> Entry {
    var sums = before
    sums.post(side, minorUnits, step)
    return Entry(sums: sums, sequence: sequence, minorUnits: minorUnits, side: side, step: step)
  }

  /// Returns the credit of a plain payment, with sums that mean nothing.
  package static func credit(_ minorUnits: Int128, at sequence: EventSequence) -> Entry {
    Entry(sums: AccountSums(), sequence: sequence, minorUnits: minorUnits, side: .credit)
  }

  /// An account numbers its entries 1, 2, 3, … without gaps.
  @inlinable package var number: UInt64 { sums.entryCount }
  /// The signed change of the balance, in minor units.
  package var change: Int128 { side == .credit ? minorUnits : 0 &- minorUnits }
}

/// What the record of an entry's operation does not say of the entry's step.
@usableFromInline package struct EntryStep: Hashable, Sendable, BitwiseCopyable {
  /// The maximum number of bytes in a row. ``holdTotal`` takes the room that its entry's amount of
  /// 0 leaves.
  @inlinable package static var byteCountMax: Int { 12 + ByteOutput.varint128ByteCountMax }

  /// The change of the sender's `held_out` and of the receiver's `held_in`, in minor units.
  @usableFromInline package let heldChange: Int128
  /// For an adjustment: the hold's amount after it, in minor units. Otherwise 0.
  @usableFromInline package let holdTotal: Int128
  @usableFromInline let senderNumber, receiverNumber: UInt32
  /// What the step does.
  @usableFromInline package let type: StepType
  @usableFromInline let memberMark: UInt8

  @inlinable package init(
    _ type: StepType, member: Int?, sender: Int, receiver: Int, heldChange: Int128,
    holdTotal: Int128 = 0
  ) {
    self.type = type
    self.heldChange = heldChange
    self.holdTotal = holdTotal
    senderNumber = UInt32(sender)
    receiverNumber = UInt32(receiver)
    memberMark = UInt8(member.map { $0 + 1 } ?? 0)
  }

  /// The number of the account with the debit.
  @inlinable package var sender: Int { Int(senderNumber) }
  /// The number of the account with the credit.
  @inlinable package var receiver: Int { Int(receiverNumber) }
  /// The position in its group of the member that made the step, or nil outside a group.
  @inlinable package var member: Int? { memberMark == 0 ? nil : Int(memberMark) - 1 }

  /// Writes what marks its row in a list of payments: `operation_type`, and `member` in a group.
  package func write(to json: inout JSONWriter) {
    json.member("operation_type", type.name)
    json.member("member", member)
  }

  /// Writes five varints: type, 0 or 1 + member, sender, receiver, and the held change (zigzag).
  /// An adjustment has its total as a sixth.
  @inlinable @inline(__always) package func write(to output: inout ByteOutput) {
    output.varint(UInt64(type.rawValue))
    output.varint(UInt64(memberMark))
    output.varint(UInt64(sender))
    output.varint(UInt64(receiver))
    output.signedVarint128(heldChange)
    if type == .adjustHold { output.varint128(holdTotal) }
  }

  /// Reads the varints of a row.
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let number = try reader.choice(upTo: StepType.adjustHold.rawValue, in: bytes)
    type = StepType(rawValue: number) ?? .payment
    memberMark = try reader.choice(upTo: UInt8(GroupOperation.memberCountMax), in: bytes)
    let sender = try reader.varint(in: bytes)
    let receiver = try reader.varint(in: bytes)
    guard max(sender, receiver) < UInt64(AccountKey.countMax) else {
      throw .invalidField("results.step", offset: reader.offset)
    }
    senderNumber = UInt32(sender)
    receiverNumber = UInt32(receiver)
    heldChange = try reader.signedVarint128(in: bytes)
    holdTotal = type == .adjustHold ? try reader.varint128(in: bytes) : 0
    guard (0...Amount.minorUnitsMax).contains(holdTotal) else {
      throw .invalidField("results.step", offset: reader.offset)
    }
  }
}

/// An entry with the accounts of its step.
package struct NamedEntry: Hashable, Sendable {
  package let entry: Entry
  /// The account with the step's debit.
  package let sender: AccountKey
  /// The account with the step's credit.
  package let receiver: AccountKey

  /// Creates an entry with its accounts.
  package init(_ entry: Entry, sender: AccountKey, receiver: AccountKey) {
    self.entry = entry
    self.sender = sender
    self.receiver = receiver
  }

  /// The account that has the entry.
  package var account: AccountKey { entry.side == .debit ? sender : receiver }
  /// The account that has the step's other entry.
  package var otherAccount: AccountKey { entry.side == .debit ? receiver : sender }

  /// Returns whether one of the step's accounts has this name.
  package func concerns(_ name: [UInt8]) -> Bool { sender.name == name || receiver.name == name }
}
