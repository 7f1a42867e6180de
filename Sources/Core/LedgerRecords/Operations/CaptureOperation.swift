package import Bytes
package import PlainText

/// Moves money that a hold has reserved. It checks no limit.
///
/// The record contains: the hold's name with the texts, u8 1 and the amount or u8 2 and a
/// ``RestAmount`` or u8 0, and a u8 with bit 0 if it is final, and bit 1 if it is forced.
package struct CaptureOperation {
  package let hold: StepName
  /// The amount to capture, or nil to capture all that remains.
  package var amount: DecimalAmount?
  /// What the leg asks of its group's total. Invariant: ``amount`` is then nil.
  package var rest: RestAmount?
  /// Whether the capture releases the rest.
  package var isFinal = true
  /// Whether the capture may take more than remains, and may refer to a hold that has ended.
  package var isForced: Bool = false
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  /// Creates a capture of all that remains of a hold.
  package init(_ hold: StepName) { self.hold = hold }
}

extension CaptureOperation: MoneyOperation {
  package static var kind: EventKind { .capture }
  package static var name: String { StepType.capture.name }
  package static let fieldNames = [
    "hold", "member", "amount", "final", "reference", "metadata", "force",
  ]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    let hold = try RequestedName("hold", of: fields)
    let rest = try RestAmount(fields)
    let amount: DecimalAmount? = rest == nil ? try fields.decimalAmount() : nil
    let isFinal: Bool = try fields.flag("final") ?? true
    let isForced: Bool = try fields.flag("force") ?? false
    try hold.encode(reference: fields.reference(), fields.givenMetadata(), into: &writer)
    encode(amount, rest, isFinal: isFinal, isForced: isForced, into: &writer)
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    isForced = step.isForced
    hold = StepName(step, in: bytes)
    amount = step.rest == nil ? step.part : nil
    isFinal = step.isFinal
    rest = RestAmount(step)
    reference = step.reference.text(in: bytes)
    metadata = Metadata(step.metadata, in: bytes)
  }

  static func step(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    var step = try StepName.step(.capture, from: &reader, in: bytes)
    let form: UInt8 = try reader.choice(upTo: 2, in: bytes)
    if form == 1 { step.part = try DecimalAmount(from: &reader, in: bytes) }
    if form == 2 { try RestAmount.read(into: &step, from: &reader, in: bytes) }
    let flags: UInt8 = try reader.choice(upTo: 3, in: bytes)
    step.isFinal = flags & 1 != 0
    step.isForced = flags & 2 != 0
    return step
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(reference: reference, metadata, into: &writer)
    Self.encode(amount, rest, isFinal: isFinal, isForced: isForced, into: &writer)
  }

  private static func encode(
    _ amount: DecimalAmount?, _ rest: RestAmount?, isFinal: Bool, isForced: Bool,
    into writer: inout ByteWriter
  ) {
    writer.integer(UInt8(amount != nil ? 1 : rest != nil ? 2 : 0))
    amount?.encode(into: &writer)
    rest?.encode(into: &writer)
    writer.integer(UInt8(isFinal ? 1 : 0) | (isForced ? 2 : 0))
  }

  package var text: String {
    "capture \(amount?.text ?? rest?.text ?? "the rest") of \(hold.text)"
      + (isFinal ? "" : ", not final")
      + forceText
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    hold.write("hold", to: &json)
    if shown.steps.isEmpty { amount?.write(to: &json, as: shown.amounts) }
    json.members(ofSteps: shown.steps, as: shown.amounts)
    rest?.write(to: &json, shown.steps.first?.sender.currency, shown)
    json.member("final", isFinal)
    json.member(isForced: isForced)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [CaptureOperation] {
    var samples = StepName.samples.map { CaptureOperation($0) }
    samples[1].amount = DecimalAmount(minorUnits: 1250, decimals: 2)
    samples[1].isFinal = false
    var noted = samples[0]
    noted.amount = DecimalAmount(minorUnits: Amount.minorUnitsMax - 1, decimals: 18)
    noted.reference = Array("shipped".utf8)
    noted.metadata = Metadata.sample
    var forced: CaptureOperation = samples[1]
    forced.isForced = true
    return samples + [noted, forced]
  }
}
