package import Bytes
package import PlainText

/// One type of operation: its fields, its record, its permissions and its steps.
///
/// To add a type: write a file with such a struct, and give it a row in ``EventKind``. If its steps
/// need a new ``OperationStep/Action``, the compiler asks for the rule.
package protocol OperationContent: Hashable, Sendable {
  /// The number of the type's records.
  static var kind: EventKind { get }
  /// The value of `type` in requests and responses.
  static var name: String { get }
  /// The fields that a request may have, besides `type` and `transaction_id`.
  static var fieldNames: [String] { get }
  /// Operations that together use every field and form: seeds for fuzzing.
  static var samples: [Self] { get }

  /// Checks a request, and appends what ``encode(into:)`` would.
  static func write(_ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter)
    throws(OperationError)
  /// Reads what ``encode(into:)`` wrote, and rejects everything else.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
  /// Reads the record without copying it, and passes each step to `take`.
  static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError)

  /// Appends the part of the record that follows the envelope.
  func encode(into writer: inout ByteWriter)
  /// The operation without what the receiving node has added. Its encoding is the fingerprint's
  /// input, so a repetition through another node has the same fingerprint.
  var asRequested: Self { get }
  /// The accounts that the operation names; a sender comes before its receiver.
  var accounts: [AccountKey] { get }
  /// The permissions that a client needs for the operation.
  var rights: [OperationRight] { get }
  /// The metadata that the operation states, or nil if it states none.
  var metadata: Metadata? { get }
  /// The free text that the operation's entries show.
  var reference: [UInt8]? { get }
  /// The operations that the operation names by their ids.
  var references: [OperationReference] { get }
  /// The floors, ceilings and bounds that the operation states, in minor units.
  var limits: [Int128] { get }
  /// Whether the operation ignores floors, ceilings and blocked accounts. A group leaves that to
  /// its members.
  var isForced: Bool { get }
  /// The state that the operation gives an account.
  var status: AccountStatus? { get }
  /// The operation, if it is a payment outside a group.
  var asPayment: PaymentOperation? { get }
  /// The accounts and the amount that a payment or a hold asks for.
  var transfer: PaymentOperation? { get }
  /// The amount that a capture, a refund or an adjustment asks for, if the request has one.
  var amount: DecimalAmount? { get }
  /// What a leg asks of its group's total, or nil if it has an amount of its own.
  var rest: RestAmount? { get }
  /// The total that the legs of a group share.
  var total: DecimalAmount? { get }
  /// What the operation says about an account's spending limits.
  var spending: SpendingChange? { get }
  /// The operation, if it is an annotation.
  var annotation: Annotation? { get }
  /// The operation, if it closes days.
  var closing: ClosePeriod? { get }
  /// The currency that the operation adds.
  var definedCurrency: Currency? { get }
  /// The legs of a group; otherwise the operation itself.
  var members: [any OperationContent] { get }

  /// The maximum number of steps that the operation can make, at least 1. The work for it and its
  /// response grow with them.
  var stepCountMax: Int { get }

  /// A short description for display.
  var text: String { get }
  /// Writes the fields.
  func write(to json: inout JSONWriter, _ shown: ShownFields)
}

extension OperationContent {
  package var asRequested: Self { self }
  package var accounts: [AccountKey] { [] }
  /// No permission is checked in advance, because the ledger checks the ``OperationScope``.
  package var rights: [OperationRight] { [] }
  package var metadata: Metadata? { nil }
  package var reference: [UInt8]? { nil }
  package var references: [OperationReference] { [] }
  package var limits: [Int128] { [] }
  package var isForced: Bool { false }
  package var status: AccountStatus? { nil }
  package var asPayment: PaymentOperation? { nil }
  package var transfer: PaymentOperation? { asPayment }
  package var amount: DecimalAmount? { nil }
  package var rest: RestAmount? { nil }
  package var total: DecimalAmount? { nil }
  package var spending: SpendingChange? { nil }
  package var annotation: Annotation? { nil }
  package var closing: ClosePeriod? { nil }
  package var definedCurrency: Currency? { nil }
  package var members: [any OperationContent] { [self] }
  package var stepCountMax: Int { 1 }

  /// The fields that a leg may have besides ``fieldNames``.
  package static var legFieldNames: [String] {
    [.detailedPayment, .hold, .capture, .refund].contains(kind) ? [RestAmount.capField] : []
  }

  /// The suffix that ``text`` has if the operation is forced.
  package var forceText: String { isForced ? ", forced" : "" }

  /// The operation's encoded content.
  var payload: [UInt8] {
    var writer = ByteWriter(capacity: 128)
    encode(into: &writer)
    return writer.bytes
  }
}

/// An operation that is one step with entries. Its record is read once, in place.
protocol MoneyOperation: OperationContent {
  static func step(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
    -> OperationStep
  /// Copies the operation out of its record.
  init(_ step: OperationStep, in bytes: borrowing RawSpan)
}

extension MoneyOperation {
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    self.init(try Self.step(from: &reader, in: bytes), in: bytes)
  }

  package static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) {
    take(try step(from: &reader, in: bytes))
  }
}

/// An operation that is rare enough to be built from its request before it is encoded.
protocol BuiltOperation: OperationContent {
  /// Checks a request.
  init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError)
}

extension BuiltOperation {
  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    try Self(fields, rules: rules).encode(into: &writer)
  }
}

/// An operation that makes no entries. Its rule decodes the record again.
protocol EntrylessOperation: BuiltOperation {
  static var action: OperationStep.Action { get }
}

extension EntrylessOperation {
  package static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) {
    take(try OperationStep(action, Self.self, from: &reader, in: bytes))
  }
}

/// A role that a client needs for an operation.
package struct OperationRight: Hashable, Sendable {
  package static let force = OperationRight(
    role: .force, account: nil, field: "force")

  package let role: AccessRole
  /// The name that the role's prefix must cover, or nil if the role must have no prefix.
  package let account: [UInt8]?
  /// The field of the request that requires the role.
  package let field: String
}

extension ByteWriter {
  /// Appends a varint length and the bytes.
  mutating func text(_ bytes: some Collection<UInt8>) {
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
  /// Returns a copy of the bytes, or nil if there are none.
  func text(in records: borrowing RawSpan) -> [UInt8]? { isEmpty ? nil : array(in: records) }
}
