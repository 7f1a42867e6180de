package import Bytes
package import PlainText

/// Moves money that a hold has reserved. It checks no limit.
///
/// Record: the hold's name with the texts, u8 1 and the amount or u8 0, u8 1 if it is final.
package struct CaptureOperation {
  /// The hold.
  package let hold: StepName
  /// Nil for all that remains.
  package var amount: DecimalAmount?
  /// Whether it releases the rest.
  package var isFinal = true
  /// Free text; never empty.
  package var reference: [UInt8]?
  /// Never empty.
  package var metadata: Metadata?

  /// Captures all that remains.
  package init(_ hold: StepName) { self.hold = hold }
}

extension CaptureOperation: MoneyOperation {
  package static var kind: EventKind { .capture }
  package static var name: String { StepType.capture.name }
  package static let fieldNames = ["hold", "member", "amount", "final", "reference", "metadata"]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    hold = try StepName("hold", of: fields)
    amount = try fields.decimalAmount()
    isFinal = try fields.flag("final") ?? true
    (reference, metadata) = (try fields.reference(), try fields.givenMetadata())
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    (hold, amount, isFinal) = (StepName(step, in: bytes), step.part, step.isFinal)
    (reference, metadata) = (step.reference.text(in: bytes), Metadata(step.metadata, in: bytes))
  }

  static func step(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    var step = try StepName.step(.capture, from: &reader, in: bytes)
    if try reader.isPresent(in: bytes) { step.part = try DecimalAmount(from: &reader, in: bytes) }
    step.isFinal = try reader.isPresent(in: bytes)
    return step
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(reference: reference, metadata, into: &writer)
    writer.optional(amount) { $1.encode(into: &$0) }
    writer.integer(UInt8(isFinal ? 1 : 0))
  }

  package var text: String {
    "capture \(amount?.text ?? "the rest") of \(hold.text)" + (isFinal ? "" : ", not final")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    hold.write("hold", to: &json)
    if shown.steps.isEmpty { amount?.write(to: &json, as: shown.amounts) }
    json.members(ofSteps: shown.steps, as: shown.amounts)
    json.member("final", isFinal)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [CaptureOperation] {
    var samples = StepName.samples.map { CaptureOperation($0) }
    (samples[1].amount, samples[1].isFinal) = (DecimalAmount(minorUnits: 1250, decimals: 2), false)
    var noted = samples[0]
    noted.amount = DecimalAmount(minorUnits: Amount.minorUnitsMax - 1, decimals: 18)
    (noted.reference, noted.metadata) = (Array("shipped".utf8), Metadata.sample)
    return samples + [noted]
  }
}
