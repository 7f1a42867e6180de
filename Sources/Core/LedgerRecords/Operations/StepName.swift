import Bytes
package import PlainText

/// How a request names a hold or a payment: by its id, and its position if that is a group's.
///
/// The record contains: the id as u8 length and ASCII, then u8 0, or 1 + the member. Bit 7 of that
/// byte is set if texts follow the name: u8 1 and a reference or u8 0, and metadata. One of them is
/// given.
package struct StepName: Hashable, Sendable {
  /// The id of the operation.
  package let id: TransactionID
  /// The leg's position in its group, counted from 0.
  package let member: Int?

  /// Creates a name from its parts. Precondition: a group can have the member.
  package init(_ id: TransactionID, member: Int? = nil) {
    self.id = id
    self.member = member
  }

  init(_ requested: RequestedName) {
    guard let id = try? TransactionID(validating: requested.id.bytes) else {
      preconditionFailure("the id was checked")
    }
    self.init(id, member: requested.member)
  }

  /// Reads a name in place, as the original of a new step.
  static func step(
    _ action: OperationStep.Action, from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    let range = try reader.skip(Int(try reader.integer(UInt8.self, in: bytes)))
    guard (1...TransactionID.textByteCountMax).contains(range.count),
      TransactionID.isVisibleASCII(range, in: bytes)
    else { throw .invalidField("operation.original", offset: range.lowerBound) }
    let byte = try reader.integer(UInt8.self, in: bytes)
    let mark = byte & 0x7f
    let hasTexts = byte >= 0x80
    var step = OperationStep(action)
    step.original = RecordRange(range)
    step.originalMember = mark == 0 ? nil : mark - 1
    if hasTexts {
      step.reference = try reader.reference(in: bytes)
      step.metadata = try Metadata.check(&reader, in: bytes)
    }
    guard mark <= GroupOperation.memberCountMax,
      hasTexts != (step.reference.isEmpty && step.metadata.isEmpty)
    else { throw .invalidField("operation.choice", offset: range.upperBound) }
    return step
  }

  /// Copies the name of a step's original out of its record.
  package init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    let bits = TransactionID.compactBits(step.original.range, in: bytes)
    id = bits.map(TransactionID.init) ?? TransactionID(stored: step.original.range, in: bytes)
    member = step.originalMember.map { Int($0) }
  }

  func encode(reference: [UInt8]?, _ metadata: Metadata?, into writer: inout ByteWriter) {
    Self.encode(id.bytes, member: member, reference: reference, metadata, into: &writer)
  }

  fileprivate static func encode<Text: RequestText>(
    _ id: Text, member: Int?, reference: Text?, _ metadata: Metadata?, into writer: inout ByteWriter
  ) {
    let hasTexts = reference != nil || metadata != nil
    writer.text(id)
    writer.integer(UInt8(member.map { $0 + 1 } ?? 0) | (hasTexts ? 0x80 : 0))
    guard hasTexts else { return }
    writer.optional(reference) { $0.text($1) }
    (metadata ?? Metadata()).encode(into: &writer)
  }

  /// Hashes a text id in one call, because an array would hash each byte separately.
  package func hash(into hasher: inout Hasher) {
    switch id.form {
    case .compact: hasher.combine(id)
    case .text(let text): text.withUnsafeBytes { hasher.combine(bytes: $0) }
    }
    hasher.combine(member ?? -1)
  }

  /// The name for display.
  package var text: String { id.text + (member.map { " (member \($0))" } ?? "") }

  /// Writes the id as `field`, and `member` if there is one.
  package func write(_ field: StaticString, to json: inout JSONWriter) {
    json.member(field, utf8: id.bytes)
    json.member("member", member)
  }

  static var samples: [StepName] {
    let text = try? TransactionID(validating: "order-17")
    let compact = TransactionID(high: 0x0199_4f3a_7c00_0002, low: 15)
    return [StepName(compact), StepName(text ?? compact, member: 1)]
  }
}

/// The accounts whose holds and payments a client may refer to. The node that receives a request
/// may not know the original yet, so the ledger checks this.
///
/// The record contains: both lists, each as u8 count and texts.
package struct OperationScope: Hashable, Sendable {
  /// The prefixes of account names for which the client has the role `pay`. If the operation is an
  /// annotation, the role is `annotate` instead. An empty prefix covers all accounts.
  package let paying: [[UInt8]]
  /// The prefixes of account names for which the client has the role `capture`.
  package let capturing: [[UInt8]]
  /// Whether a prefix covers every name that begins with it, as in a log below
  /// ``FeatureLevel/safeDefaults``. The record does not contain this.
  package var matchesAnyText: Bool = false

  /// Creates a scope from the prefixes of a principal's rules.
  package init(paying: [[UInt8]], capturing: [[UInt8]]) {
    self.paying = paying
    self.capturing = capturing
  }

  /// Copies a checked scope out of its record. Returns nil if the range is empty.
  package init?(_ checked: RecordRange, in bytes: borrowing RawSpan) {
    guard !checked.isEmpty else { return nil }
    var reader = ByteReader(checked.range)
    var lists = [[[UInt8]]](repeating: [], count: 2)
    try? Self.read(&reader, in: bytes) { lists[$0].append($1.array(in: bytes)) }
    paying = lists[0]
    capturing = lists[1]
  }

  /// Reads a scope in place. `take` gets each prefix with the number of its list.
  static func read(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (Int, RecordRange) -> Void
  ) throws(DecodeError) {
    for list in 0..<2 {
      for _ in 0..<(try reader.choice(upTo: UInt8(AccessAction.ruleCountMax), in: bytes)) {
        let length = try reader.choice(upTo: UInt8(AccessRule.prefixByteCountMax), in: bytes)
        take(list, RecordRange(try reader.skip(Int(length))))
      }
    }
  }

  func encode(into writer: inout ByteWriter) {
    for prefixes in [paying, capturing] {
      writer.integer(UInt8(prefixes.count))
      for prefix in prefixes { writer.text(prefix) }
    }
  }

  /// Returns whether the client may pay from an account, and so refund what that has received.
  package func mayPay(from name: [UInt8]) -> Bool { covers(paying, name) }

  /// Returns whether the client may refer to everything that one with another scope may.
  package func includes(_ other: OperationScope?) -> Bool {
    guard let other else { return paying.contains([]) }
    return other.paying.allSatisfy(mayPay)
      && other.capturing.allSatisfy { covers(capturing, $0) }
  }

  /// Returns whether the client may capture and void a hold between these accounts.
  package func mayEndHold(from sender: [UInt8], to receiver: [UInt8]) -> Bool {
    mayPay(from: sender) || covers(capturing, receiver)
  }

  private func covers(_ prefixes: [[UInt8]], _ name: [UInt8]) -> Bool {
    prefixes.contains { matchesAnyText ? name.starts(with: $0) : AccessRule.covers($0, name) }
  }
}

/// An operation, or a member of it, that another one refers to.
package struct OperationReference: Hashable, Sendable {
  package let name: StepName
  /// Whether the target may be a payment that the ledger does not keep in memory. Its record is
  /// then read from the log.
  package let mayBePayment: Bool

  package init(name: StepName, mayBePayment: Bool) {
    self.name = name
    self.mayBePayment = mayBePayment
  }

  package var id: TransactionID { name.id }
}

/// A ``StepName`` in the bytes of its request.
struct RequestedName {
  fileprivate let id: OperationFields.Text
  fileprivate let member: Int?

  /// Reads the id in `field`, and `member`.
  init(_ field: FieldName, of fields: OperationFields) throws(OperationError) {
    guard let id = try fields.rawText(field) else { throw .missing(field.text) }
    guard (1...TransactionID.textByteCountMax).contains(id.count),
      TransactionID.isVisibleASCII(0..<id.count, in: id.bytes)
    else { throw .invalid(field.text, "a transaction id: 1 to 100 visible ASCII characters") }
    self.id = id
    member = try fields.integer("member", in: 0...UInt64(GroupOperation.memberCountMax - 1))
      .map { Int($0) }
  }

  func encode(
    reference: OperationFields.Text?, _ metadata: Metadata?, into writer: inout ByteWriter
  ) {
    StepName.encode(id, member: member, reference: reference, metadata, into: &writer)
  }
}
