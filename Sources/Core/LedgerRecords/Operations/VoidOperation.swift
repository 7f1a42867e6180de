package import Bytes
package import PlainText

/// Ends a hold, and releases all that remains of it, also between frozen accounts.
///
/// The record contains: the hold's name with the texts.
package struct VoidOperation {
  package let hold: StepName
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  package init(_ hold: StepName) { self.hold = hold }
}

extension VoidOperation: MoneyOperation {
  package static var kind: EventKind { .void }
  package static var name: String { StepType.void.name }
  package static let fieldNames = ["hold", "member", "reference", "metadata"]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    try RequestedName("hold", of: fields)
      .encode(reference: fields.reference(), fields.givenMetadata(), into: &writer)
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    hold = StepName(step, in: bytes)
    reference = step.reference.text(in: bytes)
    metadata = Metadata(step.metadata, in: bytes)
  }

  static func step(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
    -> OperationStep
  {
    try StepName.step(.void, from: &reader, in: bytes)
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(reference: reference, metadata, into: &writer)
  }

  package var text: String { "void \(hold.text)" }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    hold.write("hold", to: &json)
    json.members(ofSteps: shown.steps, as: shown.amounts)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [VoidOperation] {
    var samples = StepName.samples.map { VoidOperation($0) }
    samples[1].reference = Array("cancelled".utf8)
    return samples
  }
}
