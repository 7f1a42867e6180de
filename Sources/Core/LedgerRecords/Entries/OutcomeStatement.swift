public import Bytes

/// What the ledger did with a client's record, as a receipt proves it.
package struct OutcomeStatement: Hashable, Sendable {
  /// What an applied operation did to two accounts.
  package struct Step: Hashable, Sendable {
    /// What the step does.
    package let type: StepType
    /// The position in its group of the member that made it, or nil outside a group.
    package let member: Int?
    /// The account with the debit.
    package let sender: AccountKey
    /// The account with the credit.
    package let receiver: AccountKey
    /// What moved, or the total of an adjusted hold; minor units.
    package let minorUnits: Int128
    /// The change of what is held, in minor units.
    package let heldChange: Int128

    /// Creates the step of a payment that is not a leg of a group.
    package init(sender: AccountKey, receiver: AccountKey, minorUnits: Int128) {
      type = .payment
      member = nil
      heldChange = 0
      self.sender = sender
      self.receiver = receiver
      self.minorUnits = minorUnits
    }

    /// Creates the step of an entry.
    package init(_ named: NamedEntry) {
      let step = named.entry.step
      type = named.entry.type
      member = step?.member
      heldChange = step?.heldChange ?? 0
      sender = named.sender
      receiver = named.receiver
      minorUnits = step?.provenUnits(moved: named.entry.minorUnits) ?? named.entry.minorUnits
    }

    /// What the step moved, reserved or released, as a decimal number.
    package var amount: String {
      let units =
        type.movesMoney || type == .adjustHold ? minorUnits : Int128(clamping: heldChange.magnitude)
      return String(
        decoding: Amount.formatted(minorUnits: units, exponent: sender.currency.exponent),
        as: UTF8.self)
    }

    fileprivate init(
      from reader: inout ByteReader, in bytes: borrowing RawSpan
    ) throws(DecodeError) {
      let first = try reader.integer(UInt8.self, in: bytes)
      let mark = try reader.integer(UInt8.self, in: bytes)
      member = mark == 0 ? nil : Int(mark) - 1
      let isWide = first & ByteOutput.wideStep != 0
      func amount() throws(DecodeError) -> Int128 {
        isWide
          ? try reader.integer(Int128.self, in: bytes)
          : Int128(try reader.integer(Int64.self, in: bytes))
      }
      minorUnits = try amount()
      heldChange = try amount()
      let exponent = Int(try reader.integer(UInt8.self, in: bytes))
      let code =
        isWide
        ? try reader.array(Int(try reader.integer(UInt8.self, in: bytes)), in: bytes)
        : try reader.array(Currency.codeByteCount, in: bytes).reversed()
      guard let type = StepType(rawValue: first & ~ByteOutput.wideStep),
        let currency = Currency(code: code, exponent: exponent),
        isWide != (currency.isNarrow(minorUnits) && currency.isNarrow(heldChange))
      else { throw .invalidField("outcome.step", offset: reader.offset) }
      self.type = type
      func account() throws(DecodeError) -> AccountKey {
        let name = try reader.skip(Int(try reader.integer(UInt16.self, in: bytes)))
        return AccountKey(
          name: bytes.extracting(name).withUnsafeBytes { [UInt8]($0) }, currency: currency)
      }
      sender = try account()
      receiver = try account()
    }
  }

  /// The outcome code, and for a rejection the leg and account that caused it.
  package let decision: Rejection
  /// The steps in their order, or none unless the operation was applied.
  package let steps: [Step]

  /// Creates a statement from its parts.
  package init(_ decision: Rejection, steps: [Step] = []) {
    self.decision = decision
    self.steps = steps
  }

  /// Reads ``bytes``.
  package init(decoding whole: [UInt8]) throws(DecodeError) {
    let bytes = whole.span.bytes
    var reader = ByteReader(bytes)
    var steps = [Step]()
    guard let decision = Rejection(word: Int64(try reader.integer(UInt32.self, in: bytes))) else {
      throw .invalidField("outcome.code", offset: 0)
    }
    while !reader.isAtEnd { steps.append(try Step(from: &reader, in: bytes)) }
    self.init(decision, steps: steps)
  }

  /// The encoding whose hash is this outcome's leaf in the Merkle tree.
  /// HAZARD: nodes sign a hash of these bytes, so they must stay as they are.
  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.append(atMost: ByteOutput.decisionByteCount) { $0.decision(decision) }
    for step in steps {
      step.sender.name.withUnsafeBufferPointer { sender in
        step.receiver.name.withUnsafeBufferPointer { receiver in
          writer.append(atMost: ByteOutput.stepByteCountMax + sender.count + receiver.count) {
            $0.step(
              step.type, step.member, step.minorUnits, step.heldChange, step.sender.currency,
              sender, receiver)
          }
        }
      }
    }
    return writer.bytes
  }
}

extension EntryStep {
  /// Returns the amount that the step has in an ``OutcomeStatement``.
  @inlinable package func provenUnits(moved: Int128) -> Int128 {
    type == .adjustHold ? holdTotal : moved
  }
}

/// Writes the parts of an ``OutcomeStatement``.
extension ByteOutput {
  /// The length of the decision.
  @inlinable package static var decisionByteCount: Int { 4 }
  /// The maximum length of a step without the names of its accounts.
  @inlinable package static var stepByteCountMax: Int { 55 }
  /// The bit of a step's first byte that marks its wide form.
  fileprivate static let wideStep: UInt8 = 0x80

  /// Writes the beginning of a statement.
  package mutating func decision(_ decision: Rejection) { integer(UInt32(decision.word)) }

  /// Writes one step of a statement.
  package mutating func step(
    _ type: StepType, _ member: Int?, _ moved: Int128, _ heldChange: Int128, _ currency: Currency,
    _ sender: UnsafeBufferPointer<UInt8>, _ receiver: UnsafeBufferPointer<UInt8>
  ) {
    let isNarrow = currency.isNarrow(moved) && currency.isNarrow(heldChange)
    integer(type.rawValue | (isNarrow ? 0 : Self.wideStep))
    integer(UInt8(member.map { $0 + 1 } ?? 0))
    if isNarrow {
      integer(Int64(moved))
      integer(Int64(heldChange))
      integer(currency.packed)
    } else {
      integer(moved)
      integer(heldChange)
      var code = currency.code
      integer(UInt8(currency.exponent))
      integer(UInt8(code.utf8.count))
      code.withUTF8 { append(UnsafeRawBufferPointer($0)) }
    }
    integer(UInt16(sender.count))
    append(UnsafeRawBufferPointer(sender))
    integer(UInt16(receiver.count))
    append(UnsafeRawBufferPointer(receiver))
  }
}
