package import Bytes
package import PlainText

/// Specifies whose limit may lower the amount of a payment. The raw value is its number in the log.
package enum Balancing: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// The payment moves at most what the sender has available above both zero and its floor.
  case sender = 1
  /// The payment moves at most what brings the receiver up to its ceiling, or to zero if it has
  /// none.
  case receiver
  /// The payment respects the limits of both the sender and the receiver.
  case both

  /// The value of `balancing` in requests and responses.
  package var name: String {
    switch self {
    case .sender: "sender"
    case .receiver: "receiver"
    case .both: "both"
    }
  }
}

/// Moves money from one account to another.
///
/// A narrow one without balancing, force and metadata has the record of ``Payment``. Otherwise:
/// currency, sender, receiver, varint amount, u8 balancing (0: none, 4: forced instead), u8 1 if
/// all was asked for or u8 2 and a ``RestAmount``, u8 1 and the reference or u8 0, metadata.
package struct PaymentOperation {
  private static let forcedMark: UInt8 = 4
  private static let restMark: UInt8 = 2

  /// The account that pays.
  package let sender: AccountKey
  /// The account that is paid, in the same currency.
  package let receiver: AccountKey
  /// The amount in minor units, which is the maximum if the payment uses balancing. It may be 0
  /// only in a leg of a group.
  package private(set) var minorUnits: Int128
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The side whose limit may lower the amount.
  package var balancing: Balancing?
  /// Invariant: a payment with balancing is never forced.
  package var isForced: Bool = false
  /// Whether the client asked for `"all"`. The amount is then the receiving node's limit.
  package private(set) var isAll = false
  /// What the leg asks of its group's total. Invariant: ``minorUnits`` is then 0.
  package private(set) var rest: RestAmount?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  package init(sender: AccountKey, receiver: AccountKey, minorUnits: Int128) {
    self.sender = sender
    self.receiver = receiver
    self.minorUnits = minorUnits
  }

  /// Returns a plain payment of at most this many minor units between the same accounts.
  package func limited(to units: Int128) -> PaymentOperation {
    PaymentOperation(sender: sender, receiver: receiver, minorUnits: min(minorUnits, units))
  }

  /// Returns the same payment as a leg that asks for the rest of its group's total.
  package func asking(_ rest: RestAmount) -> PaymentOperation {
    var leg: PaymentOperation = self
    leg.minorUnits = 0
    leg.isAll = false
    leg.rest = rest
    return leg
  }

  /// The amount in minor units, or nil if the ledger decides it.
  package var exactUnits: Int128? { balancing == nil && rest == nil ? minorUnits : nil }

  /// Creates the operation of a plain payment.
  package init(_ draft: PaymentDraft) {
    self.init(
      sender: AccountKey(name: draft.sender, currency: draft.currency),
      receiver: AccountKey(name: draft.receiver, currency: draft.currency),
      minorUnits: draft.amountMinorUnits)
    reference = draft.reference
  }
}

extension PaymentOperation: MoneyOperation {
  package static var kind: EventKind { .detailedPayment }
  package static var name: String { Payment.name }
  package static let fieldNames = [
    "sender", "receiver", "amount", "currency", "reference", "metadata", "balancing", "force",
  ]
  package var accounts: [AccountKey] { [sender, receiver] }
  package var asPayment: PaymentOperation? { self }
  var isPlain: Bool {
    balancing == nil && !isForced && metadata == nil && sender.currency.isNarrow(minorUnits)
  }

  package var rights: [OperationRight] {
    let pay = OperationRight(role: .pay, account: sender.name, field: "sender")
    guard balancing == .receiver || balancing == .both else { return [pay] }
    // The amount that moves discloses the receiver's balance.
    return [pay, OperationRight(role: .readBalances, account: receiver.name, field: "receiver")]
  }

  package var asRequested: PaymentOperation {
    var requested = self
    if isAll { requested.minorUnits = 1 }
    return requested
  }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    let balancing = try fields.choice("balancing", of: allBalancings, \.name)
    let isAll: Bool = fields.word("amount") == "all"
    guard balancing != nil || !isAll else {
      throw .invalid("amount", "a number; \"all\" needs the field balancing")
    }
    let amount: OperationFields.Value? = fields.given("amount")
    let rest = try RestAmount(fields)
    let isZero: Bool =
      rest != nil
      || fields.isMember && fields.word("type") == "payment"
        && amount?.withDigits { Amount.isZero($0.bytes) } == true
    var transfer: TransferRequest<OperationFields.Text>
    func checked(amount: OperationFields.Text?) throws(OperationError)
      -> TransferRequest<OperationFields.Text>
    {
      let sender = try fields.rawText("sender")
      let receiver = try fields.rawText("receiver")
      let currency = try fields.rawText("currency")
      let reference = try fields.rawText("reference")
      do {
        return try TransferRequest(
          amount: amount, sender: sender, receiver: receiver, currency: currency,
          reference: reference, rules: rules)
      } catch { throw .payment(error) }
    }
    if isAll || isZero {
      let currency: Currency = try fields.currency(rules: rules)
      let digits: [UInt8] = Amount.formatted(
        minorUnits: isAll ? rules.amountLimit(currency) : 1, exponent: currency.exponent)
      transfer = try digits.span.withUnsafeBytes(checked)
      if isZero { transfer.minorUnits = 0 }
    } else if let amount {
      transfer = try amount.withDigits(checked)
    } else {
      transfer = try checked(amount: nil)
    }
    let isForced: Bool = try fields.flag("force") ?? false
    guard !isForced || balancing == nil else { throw .invalid("force", "false with balancing") }
    encode(
      transfer, balancing, isForced: isForced, isAll: isAll, rest, try fields.givenMetadata(),
      into: &writer)
  }

  private static let allBalancings: [Balancing] = Balancing.allCases

  static func step(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
    -> OperationStep
  {
    try step(.pay, from: &reader, in: bytes)
  }

  /// Reads the fields, which a hold has too.
  static func step(
    _ action: OperationStep.Action, from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    let start = reader.offset
    var step = OperationStep(action)
    step.currency = try reader.currency(in: bytes)
    step.sender = try reader.name(in: bytes)
    step.receiver = try reader.name(in: bytes)
    step.minorUnits = try reader.varint128(in: bytes)
    let mark: UInt8 = try reader.choice(upTo: forcedMark, in: bytes)
    step.balancing = Balancing(rawValue: mark)
    step.isForced = mark == forcedMark
    let form: UInt8 = try reader.choice(upTo: restMark, in: bytes)
    step.isAll = form == 1
    if form == restMark { try RestAmount.read(into: &step, from: &reader, in: bytes) }
    step.reference = try reader.reference(in: bytes)
    step.metadata = try Metadata.check(&reader, in: bytes)
    let least: Int128 = action == .pay && !step.isAll ? 0 : 1
    guard (step.rest == nil ? least...Amount.minorUnitsMax : 0...0).contains(step.minorUnits),
      step.balancing != nil || !step.isAll
    else { throw .invalidField("operation.payment", offset: start) }
    return step
  }

  /// Copies a payment or a hold out of its record.
  package init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    sender = AccountKey(name: step.sender.array(in: bytes), currency: step.currency)
    receiver = AccountKey(name: step.receiver.array(in: bytes), currency: step.currency)
    isForced = step.isForced
    rest = RestAmount(step)
    minorUnits = step.minorUnits
    balancing = step.balancing
    isAll = step.isAll
    reference = step.reference.text(in: bytes)
    metadata = Metadata(step.metadata, in: bytes)
  }

  package func encode(into writer: inout ByteWriter) {
    let transfer = TransferRequest(
      currency: sender.currency, minorUnits: minorUnits, sender: sender.name,
      receiver: receiver.name, reference: reference)
    Self.encode(
      transfer, balancing, isForced: isForced, isAll: isAll, rest, metadata, into: &writer)
  }

  private static func encode(
    _ transfer: TransferRequest<some RequestText>, _ balancing: Balancing?, isForced: Bool,
    isAll: Bool, _ rest: RestAmount?, _ metadata: Metadata?, into writer: inout ByteWriter
  ) {
    writer.currency(transfer.currency)
    writer.text(transfer.sender)
    writer.text(transfer.receiver)
    writer.varint128(transfer.minorUnits)
    writer.integer(isForced ? Self.forcedMark : balancing?.rawValue ?? 0)
    writer.integer(rest != nil ? Self.restMark : isAll ? 1 : 0)
    rest?.encode(into: &writer)
    writer.optional(transfer.reference) { $0.text($1) }
    (metadata ?? Metadata()).encode(into: &writer)
  }

  /// Returns the payment with an id, and with `moved` minor units if that is not nil.
  func draft(id: TransactionID, moved: Int128?) -> PaymentDraft {
    PaymentDraft(
      id: id, amountMinorUnits: moved ?? minorUnits, currency: sender.currency,
      sender: sender.name, receiver: receiver.name, reference: reference)
  }

  package var text: String {
    let amount: String =
      rest.map { $0.text + " in" } ?? Amount.text(minorUnits: minorUnits, currency: sender.currency)
    return "\(ReportText.safe(sender.name)) pays \(ReportText.safe(receiver.name)) "
      + (balancing == nil ? "" : "at most ") + "\(amount) \(sender.currency.code)" + forceText
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("sender", utf8: sender.name)
    json.member("receiver", utf8: receiver.name)
    if shown.isRequest, isAll {
      json.member("amount", "all")
    } else if rest == nil || shown.moved != nil {
      json.key("amount")
      json.amount(shown.moved ?? minorUnits, sender.currency, as: shown.amounts)
    }
    rest?.write(to: &json, sender.currency, shown)
    json.key("currency")
    json.string(sender.currency.appendCode)
    json.member("reference", utf8: reference)
    if let balancing {
      json.member("balancing", balancing.name)
    }
    json.member(isForced: isForced)
    metadata?.write(to: &json)
  }

  package static var samples: [PaymentOperation] {
    var sweep = PaymentOperation(
      sender: AccountKey(name: Array("alice".utf8), currency: .usd),
      receiver: AccountKey(name: Array("bob".utf8), currency: .usd), minorUnits: 15_075)
    var noted = sweep
    sweep.balancing = .both
    sweep.isAll = true
    noted.reference = Array("rent".utf8)
    noted.metadata = Metadata.sample
    let wide = PaymentOperation(
      sender: AccountKey(name: sweep.sender.name, currency: .wideSample),
      receiver: AccountKey(name: sweep.receiver.name, currency: .wideSample),
      minorUnits: Amount.minorUnitsMax)
    var forced: PaymentOperation = noted.limited(to: 100)
    forced.isForced = true
    return [sweep, noted, wide, forced]
  }
}

extension Currency {
  /// A sample for fuzzing.
  package static let wideSample = Currency(code: "WETH_2".utf8, exponent: 18) ?? .usd
}
