package import Bytes
package import JSONText

/// What a step of an operation does. Each step makes two entries. The raw value is its number in
/// snapshots and results.
package enum StepType: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// Moves money.
  case payment
  /// Reserves money.
  case hold
  /// Moves reserved money, and may release the rest.
  case capture
  /// Releases reserved money, at a client's request.
  case void
  /// Releases reserved money whose time is over.
  case expiry
  /// Moves money back.
  case refund

  /// `type` in answers.
  package var name: String {
    switch self {
    case .payment: "payment"
    case .hold: "hold"
    case .capture: "capture"
    case .void: "void"
    case .expiry: "expiry"
    case .refund: "refund"
    }
  }

  /// Whether such a step is a row in the lists of payments.
  package var movesMoney: Bool { self == .payment || self == .capture || self == .refund }
}

/// An operation of the log, or a member of a group. Ordered as in the log.
package struct StepID: Hashable, Sendable, Comparable, BitwiseCopyable {
  /// The event above seven bits, and in these 0, or 1 + the member.
  package let rawValue: UInt64

  /// The id with these bits.
  package init(rawValue: UInt64) { self.rawValue = rawValue }

  /// The operation of an event, or a member of it.
  package init(_ sequence: EventSequence, member: Int?) {
    rawValue = sequence.rawValue << 7 | UInt64(member.map { $0 + 1 } ?? 0)
  }

  /// The event.
  package var sequence: EventSequence { EventSequence(rawValue >> 7) }
  /// The position in its group; nil if it is no member of one.
  package var member: Int? { rawValue & 127 == 0 ? nil : Int(rawValue & 127) - 1 }

  /// Orders as in the log.
  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// What the record of an entry's operation does not say of the entry's step.
package struct EntryStep: Hashable, Sendable, BitwiseCopyable {
  /// Most bytes in a row.
  static let byteCountMax = 22

  /// The change of the sender's `held_out` and of the receiver's `held_in`, minor units.
  package let heldChange: Int64
  private let senderNumber, receiverNumber: UInt32
  /// What the step does.
  package let type: StepType
  private let memberMark: UInt8

  init(_ type: StepType, member: Int?, sender: Int, receiver: Int, heldChange: Int64) {
    (self.type, self.heldChange) = (type, heldChange)
    (senderNumber, receiverNumber) = (UInt32(sender), UInt32(receiver))
    memberMark = UInt8(member.map { $0 + 1 } ?? 0)
  }

  /// The number of the account with the debit.
  package var sender: Int { Int(senderNumber) }
  /// The number of the account with the credit.
  package var receiver: Int { Int(receiverNumber) }
  /// The position in its group of the member that made the step; nil outside a group.
  package var member: Int? { memberMark == 0 ? nil : Int(memberMark) - 1 }

  /// Writes what marks its row in a list of payments: `operation_type`, and `member` in a group.
  package func write(to json: inout JSONWriter) {
    json.key("operation_type")
    json.string(type.name)
    guard let member else { return }
    json.key("member")
    json.integer(member)
  }

  /// Writes five varints: type, 0 or 1 + member, sender, receiver, and the held change (zigzag).
  func write(to output: inout ByteOutput) {
    output.varint(UInt64(type.rawValue))
    output.varint(UInt64(memberMark))
    output.varint(UInt64(sender))
    output.varint(UInt64(receiver))
    output.varint(UInt64(bitPattern: heldChange << 1 ^ heldChange >> 63))
  }

  /// Reads the five varints of a row.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let number = try reader.choice(upTo: StepType.refund.rawValue, in: bytes)
    type = StepType(rawValue: number) ?? .payment
    memberMark = try reader.choice(upTo: UInt8(GroupOperation.memberCountMax), in: bytes)
    let (sender, receiver) = (try reader.varint(in: bytes), try reader.varint(in: bytes))
    guard max(sender, receiver) < UInt64(AccountTable.countMax) else {
      throw .invalidField("results.step", offset: reader.offset)
    }
    (senderNumber, receiverNumber) = (UInt32(sender), UInt32(receiver))
    heldChange = try reader.signedVarint(in: bytes)
  }
}

/// An entry with the accounts of its step.
package struct NamedEntry: Hashable, Sendable {
  /// The entry.
  package let entry: Entry
  /// The account with the step's debit.
  package let sender: AccountKey
  /// The account with the step's credit.
  package let receiver: AccountKey

  /// An entry with its accounts.
  package init(_ entry: Entry, sender: AccountKey, receiver: AccountKey) {
    (self.entry, self.sender, self.receiver) = (entry, sender, receiver)
  }

  /// The account that has the entry.
  package var account: AccountKey { entry.side == .debit ? sender : receiver }
  /// The account that has the step's other entry.
  package var otherAccount: AccountKey { entry.side == .debit ? receiver : sender }

  /// Whether one of the step's accounts has this name.
  package func concerns(_ name: [UInt8]) -> Bool { sender.name == name || receiver.name == name }
}
