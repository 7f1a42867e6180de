package import Bytes
package import PlainText

/// Moves money back along a payment, a capture, or the legs of a group that are one of these. All
/// refunds of one original together never exceed it.
///
/// The record contains: the original's name with the metadata; the amount and the reference, each
/// after u8 1, or u8 0. Bit 1 of the amount's u8 is set if it is forced, and bit 2 if a
/// ``RestAmount`` follows instead of the amount.
package struct RefundOperation {
  /// The payment, capture or group to refund.
  package let payment: StepName
  /// The amount to refund, or nil to refund all that remains.
  package var amount: DecimalAmount?
  /// What the leg asks of its group's total. Invariant: ``amount`` is then nil.
  package var rest: RestAmount?
  package var isForced: Bool = false
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  /// Creates a refund of all that remains.
  package init(_ payment: StepName) { self.payment = payment }
}

extension RefundOperation: MoneyOperation {
  package static var kind: EventKind { .refund }
  package static var name: String { StepType.refund.name }
  package static let fieldNames = ["payment", "member", "amount", "reference", "metadata", "force"]
  package var references: [OperationReference] { [.init(name: payment, mayBePayment: true)] }

  /// A refund that specifies neither a leg nor an amount may refund a whole group, with one step
  /// for each leg.
  package var stepCountMax: Int {
    payment.member == nil && amount == nil && rest == nil ? GroupOperation.memberCountMax : 1
  }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    let payment = try RequestedName("payment", of: fields)
    let rest = try RestAmount(fields)
    let amount: DecimalAmount? = rest == nil ? try fields.decimalAmount() : nil
    let reference: OperationFields.Text? = try fields.reference()
    payment.encode(reference: nil, try fields.givenMetadata(), into: &writer)
    let isForced: Bool = try fields.flag("force") ?? false
    encode(amount, rest, isForced: isForced, reference: reference, into: &writer)
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    payment = StepName(step, in: bytes)
    amount = step.rest == nil ? step.part : nil
    isForced = step.isForced
    rest = RestAmount(step)
    reference = step.reference.text(in: bytes)
    metadata = Metadata(step.metadata, in: bytes)
  }

  static func step(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    var step = try StepName.step(.refund, from: &reader, in: bytes)
    guard step.reference.isEmpty else {
      throw .invalidField("operation.refund", offset: reader.offset)
    }
    let flags: UInt8 = try reader.choice(upTo: 6, in: bytes)
    guard flags != 5 else { throw .invalidField("operation.refund", offset: reader.offset - 1) }
    step.isForced = flags & 2 != 0
    if flags & 1 != 0 { step.part = try DecimalAmount(from: &reader, in: bytes) }
    if flags & 4 != 0 { try RestAmount.read(into: &step, from: &reader, in: bytes) }
    step.reference = try reader.reference(in: bytes)
    return step
  }

  package func encode(into writer: inout ByteWriter) {
    payment.encode(reference: nil, metadata, into: &writer)
    Self.encode(amount, rest, isForced: isForced, reference: reference, into: &writer)
  }

  private static func encode(
    _ amount: DecimalAmount?, _ rest: RestAmount?, isForced: Bool, reference: (some RequestText)?,
    into writer: inout ByteWriter
  ) {
    writer.integer(UInt8(amount == nil ? 0 : 1) | (isForced ? 2 : 0) | (rest == nil ? 0 : 4))
    amount?.encode(into: &writer)
    rest?.encode(into: &writer)
    writer.optional(reference) { $0.text($1) }
  }

  package var text: String {
    "refund \(amount?.text ?? rest?.text ?? "the rest") of \(payment.text)" + forceText
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    payment.write("payment", to: &json)
    if shown.steps.isEmpty { amount?.write(to: &json, as: shown.amounts) }
    json.members(ofSteps: shown.steps, as: shown.amounts)
    rest?.write(to: &json, shown.steps.first?.sender.currency, shown)
    json.member(isForced: isForced)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [RefundOperation] {
    var samples = StepName.samples.map { RefundOperation($0) }
    samples[1].amount = DecimalAmount(minorUnits: 500, decimals: 2)
    samples[1].reference = Array("returned".utf8)
    samples[1].metadata = Metadata.sample
    var forced: RefundOperation = samples[0]
    forced.isForced = true
    return samples + [forced]
  }
}
