package import Bytes
package import JSONText

/// One type of operation: its fields, its record, its rights and its steps.
///
/// To add a type: write a file with such a struct, and give it a row in ``EventKind``. If its steps
/// need a new ``OperationStep/Action``, the compiler asks for the rule.
package protocol OperationContent: Hashable, Sendable {
  /// The number of its records.
  static var kind: EventKind { get }
  /// `type` in requests and answers.
  static var name: String { get }
  /// The fields that a request may have, besides `type` and `transaction_id`.
  static var fieldNames: [String] { get }
  /// Operations that together use every field and form: seeds for fuzzing.
  static var samples: [Self] { get }

  /// Checks a request.
  init(_ fields: OperationFields, rules: PaymentRules) throws(OperationProblem)
  /// Reads what ``encode(into:)`` wrote, and rejects everything else.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
  /// Reads the same in place, and gives each step to `take`.
  static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError)

  /// Appends the part of the record that follows the envelope.
  func encode(into writer: inout ByteWriter)
  /// The operation without what the receiving node has added. Its encoding is the fingerprint's
  /// input, so a repetition through another node has the same fingerprint.
  var asRequested: Self { get }
  /// The accounts that it names; a sender comes before its receiver.
  var accounts: [AccountKey] { get }
  /// What a client needs for it.
  var rights: [OperationRight] { get }
  /// The metadata that it states; nil if it states none.
  var metadata: Metadata? { get }
  /// The free text that its entries show.
  var reference: [UInt8]? { get }
  /// The operations that it names by their ids.
  var references: [OperationReference] { get }
  /// The floors, ceilings and bounds that it states, in minor units.
  var limits: [Int128] { get }
  /// The operation, if it is a payment outside a group.
  var asPayment: PaymentOperation? { get }
  /// The members of a group; otherwise the operation itself.
  var members: [any OperationContent] { get }

  /// Most steps that it can make, at least 1. The work for it and its answer grow with them.
  var stepCountMax: Int { get }

  /// A short description for people.
  var text: String { get }
  /// Writes the fields. `moved`: the minor units that the ledger moved, if they are known.
  func write(to json: inout JSONWriter, amounts: AmountStyle, moved: Int128?)
  /// Writes the fields of an answer. `steps`: one entry of each step that it has made.
  func write(to json: inout JSONWriter, amounts: AmountStyle, steps: [NamedEntry])
}

extension OperationContent {
  /// The operation itself.
  package var asRequested: Self { self }

  /// None.
  package var accounts: [AccountKey] { [] }
  /// None: the ledger checks the ``OperationScope``.
  package var rights: [OperationRight] { [] }
  /// None.
  package var metadata: Metadata? { nil }
  /// None.
  package var reference: [UInt8]? { nil }
  /// None.
  package var references: [OperationReference] { [] }
  /// None.
  package var limits: [Int128] { [] }
  /// Nil.
  package var asPayment: PaymentOperation? { nil }
  /// The operation itself.
  package var members: [any OperationContent] { [self] }

  /// One.
  package var stepCountMax: Int { 1 }

  /// Writes the fields with the amount of the first step.
  package func write(to json: inout JSONWriter, amounts: AmountStyle, steps: [NamedEntry]) {
    write(to: &json, amounts: amounts, moved: steps.first?.entry.statedUnits)
  }

  /// The lowest level of the log at which its steps may be logged.
  var stepsLevel: Int64 {
    let payload = payload
    var (reader, level) = (ByteReader(payload.span.bytes), FeatureLevel.first)
    try? Self.readSteps(from: &reader, in: payload.span.bytes) {
      level = max(level, $0.featureLevel)
    }
    return level
  }

  /// The encoding.
  var payload: [UInt8] {
    var writer = ByteWriter(capacity: 128)
    encode(into: &writer)
    return writer.bytes
  }
}

/// A role that a client needs for an operation.
package struct OperationRight: Hashable, Sendable {
  /// The role.
  package let role: AccessRole
  /// The name that the role's prefix must cover; nil if the role must have no prefix.
  package let account: [UInt8]?
  /// The field of the request that needs it.
  package let field: String
}

/// How JSON has amounts.
package enum AmountStyle: Sendable {
  /// As numbers, in the audit's reports.
  case number
  /// As strings, in answers: browsers and generated clients round long numbers.
  case text
}

extension JSONWriter {
  /// Writes an amount with the decimals of its currency.
  package mutating func amount(_ minorUnits: Int128, _ currency: Currency, as style: AmountStyle) {
    switch style {
    case .number: decimal(minorUnits, decimals: currency.exponent)
    case .text: quoted(minorUnits, decimals: currency.exponent)
    }
  }

  /// Writes the members `account` and `currency`.
  package mutating func members(of account: AccountKey) {
    key("account")
    string(utf8: account.name)
    key("currency")
    string(account.currency.appendCode)
  }

  /// Writes `sender` and `receiver` if there is one step, and `amount` and `currency` if the steps
  /// have one currency.
  package mutating func members(ofSteps steps: [NamedEntry], as style: AmountStyle) {
    guard let first = steps.first, case let currency = first.sender.currency else { return }
    if steps.count == 1 {
      key("sender")
      string(utf8: first.sender.name)
      key("receiver")
      string(utf8: first.receiver.name)
    }
    guard steps.allSatisfy({ $0.sender.currency == currency }) else { return }
    key("amount")
    amount(steps.reduce(0) { $0 + $1.entry.statedUnits }, currency, as: style)
    key("currency")
    string(currency.appendCode)
  }

  /// Writes what stands for a member or a step that the client may not see.
  package mutating func hidden() {
    beginObject()
    key("hidden")
    boolean(true)
    endObject()
  }

  /// Writes the member `reference`, if there is one.
  package mutating func member(reference: [UInt8]?) {
    guard let reference else { return }
    key("reference")
    string(utf8: reference)
  }

  /// Writes the member `floor`.
  package mutating func member(floor: AccountFloor, _ currency: Currency, as style: AmountStyle) {
    key("floor")
    switch floor {
    case .byRule: null()
    case .unlimited: string("unlimited")
    case .amount(let units): amount(units, currency, as: style)
    }
  }

  /// Writes the member `ceiling`.
  package mutating func member(ceiling: Int128?, _ currency: Currency, as style: AmountStyle) {
    key("ceiling")
    if let ceiling { amount(ceiling, currency, as: style) } else { null() }
  }
}

extension ByteWriter {
  /// Appends a varint length and the bytes.
  mutating func text(_ bytes: [UInt8]) {
    varint(UInt64(bytes.count))
    append(contentsOf: bytes)
  }

  /// Appends the currency, then the name.
  mutating func account(_ key: AccountKey) {
    currency(key.currency)
    text(key.name)
  }
}

extension ByteReader {
  /// Reads the name of an account.
  mutating func name(in bytes: borrowing RawSpan) throws(DecodeError) -> RecordRange {
    RecordRange(
      try TransferView.text(&self, "operation.text", NameText.nameScalarCountMax, in: bytes))
  }

  /// Reads u8 0, or 1 and a reference.
  mutating func reference(in bytes: borrowing RawSpan) throws(DecodeError) -> RecordRange {
    guard try isPresent(in: bytes) else { return RecordRange() }
    return RecordRange(
      try TransferView.text(&self, "operation.text", NameText.referenceScalarCountMax, in: bytes))
  }

  mutating func account(in bytes: borrowing RawSpan) throws(DecodeError) -> AccountKey {
    let currency = try currency(in: bytes)
    return AccountKey(name: try name(in: bytes).array(in: bytes), currency: currency)
  }
}

extension RecordRange {
  /// A copy of the bytes; nil if there are none.
  func text(in records: borrowing RawSpan) -> [UInt8]? { isEmpty ? nil : array(in: records) }
}
