package import Bytes
package import PlainText

/// Changes the amount or the timeout of an open hold, which keeps its id.
///
/// The record contains: the hold's name with the texts; u8 1 and the amount, or u8 0; the timeout
/// in seconds as a varint (0: unchanged). At least one of the two is given. The u8 also has bit 1
/// if the adjustment is forced, and bit 2 if an ``ExpectedTotal`` follows at the end.
package struct AdjustHold {
  package let hold: StepName
  /// The hold's new total, including what was captured, or nil if it stays.
  package let amount: DecimalAmount?
  /// The new timeout, counted from this operation, or nil to keep the timeout.
  package let timeoutSeconds: UInt32?
  /// The total that the hold must have before the adjustment.
  package var expected: ExpectedTotal?
  package var isForced: Bool = false
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  package init(_ hold: StepName, amount: DecimalAmount?, timeoutSeconds: UInt32?) {
    precondition(amount != nil || timeoutSeconds != nil)
    self.hold = hold
    self.amount = amount
    self.timeoutSeconds = timeoutSeconds
  }
}

extension AdjustHold: MoneyOperation {
  package static var kind: EventKind { .adjustHold }
  package static var name: String { StepType.adjustHold.name }
  package static let fieldNames: [String] = [
    "hold", "member", "amount", "timeout_seconds", "reference", "metadata", "expected_amount",
    "force",
  ]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    let hold = try RequestedName("hold", of: fields)
    let amount: DecimalAmount? = try fields.decimalAmount()
    let timeoutSeconds: UInt32? = try HoldOperation.timeout(of: fields)
    try hold.encode(reference: fields.reference(), fields.givenMetadata(), into: &writer)
    let expected = try ExpectedTotal(fields)
    let isForced: Bool = try fields.flag("force") ?? false
    guard amount != nil || timeoutSeconds != nil else {
      throw .field("amount", fault: "missing", sentence: "Specify amount, timeout_seconds, or both")
    }
    encode(amount, timeoutSeconds, expected, isForced: isForced, into: &writer)
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    hold = StepName(step, in: bytes)
    amount = step.part
    expected = ExpectedTotal(step, in: bytes)
    isForced = step.isForced
    timeoutSeconds = step.timeoutSeconds == 0 ? nil : step.timeoutSeconds
    reference = step.reference.text(in: bytes)
    metadata = Metadata(step.metadata, in: bytes)
  }

  static func step(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
    -> OperationStep
  {
    var step: OperationStep = try StepName.step(.adjustHold, from: &reader, in: bytes)
    let flags: UInt8 = try reader.choice(upTo: 7, in: bytes)
    step.isForced = flags & 2 != 0
    if flags & 1 != 0 { step.part = try DecimalAmount(from: &reader, in: bytes) }
    step.timeoutSeconds = try HoldOperation.timeout(from: &reader, in: bytes)
    step.isFinal = false
    guard step.part != nil || step.timeoutSeconds > 0 else {
      throw .invalidField("operation.adjustment", offset: reader.offset)
    }
    if flags & 4 != 0 {
      let start: Int = reader.offset
      _ = try ExpectedTotal(from: &reader, in: bytes)
      step.content = RecordRange(start..<reader.offset)
    }
    return step
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(reference: reference, metadata, into: &writer)
    Self.encode(amount, timeoutSeconds, expected, isForced: isForced, into: &writer)
  }

  private static func encode(
    _ amount: DecimalAmount?, _ timeoutSeconds: UInt32?, _ expected: ExpectedTotal?, isForced: Bool,
    into writer: inout ByteWriter
  ) {
    let flags: UInt8 = (isForced ? 2 : 0) | (expected == nil ? 0 : 4)
    writer.integer(flags | (amount == nil ? 0 : 1))
    amount?.encode(into: &writer)
    writer.varint(UInt64(timeoutSeconds ?? 0))
    expected?.encode(into: &writer)
  }

  package var text: String {
    let total: String = amount.map { " to \($0.text)" } ?? ""
    let before: String = expected.map { " from \($0.text)" } ?? ""
    let timeout: String = timeoutSeconds.map { ", for \($0) s" } ?? ""
    return "adjust \(hold.text)\(before)\(total)\(timeout)\(forceText)"
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    hold.write("hold", to: &json)
    if shown.steps.isEmpty { amount?.write(to: &json, as: shown.amounts) }
    json.members(ofSteps: shown.steps, as: shown.amounts)
    json.member("timeout_seconds", timeoutSeconds)
    expected?.write(to: &json, shown)
    json.member(isForced: isForced)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [AdjustHold] {
    var raise = AdjustHold(
      StepName.samples[1], amount: DecimalAmount(minorUnits: 14_050, decimals: 2),
      timeoutSeconds: nil)
    raise.reference = Array("another night".utf8)
    raise.metadata = Metadata.sample
    var advice: AdjustHold = raise
    advice.expected = ExpectedTotal(raise.amount)
    advice.isForced = true
    return [AdjustHold(StepName.samples[0], amount: nil, timeoutSeconds: 600), raise, advice]
  }
}
