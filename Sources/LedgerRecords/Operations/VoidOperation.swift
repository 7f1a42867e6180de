package import Bytes
package import JSONText

/// Ends a hold, and releases all that remains of it, also between frozen accounts.
///
/// Record: the hold's name.
package struct VoidOperation {
  /// The hold.
  package let hold: StepName

  /// Voids this hold.
  package init(_ hold: StepName) { self.hold = hold }
}

extension VoidOperation: OperationContent {
  package static var kind: EventKind { .void }
  package static var name: String { StepType.void.name }
  package static let fieldNames = ["hold", "member"]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationProblem) {
    hold = try StepName("hold", of: fields)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    hold = StepName(try StepName.step(.void, from: &reader, in: bytes), in: bytes)
  }

  package static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) {
    take(try StepName.step(.void, from: &reader, in: bytes))
  }

  package func encode(into writer: inout ByteWriter) { hold.encode(into: &writer) }

  package var text: String { "void \(hold.text)" }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, moved: Int64?) {
    hold.write("hold", to: &json)
  }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, steps: [NamedEntry]) {
    hold.write("hold", to: &json)
    json.members(ofSteps: steps, as: amounts)
  }

  package static var samples: [VoidOperation] { StepName.samples.map { VoidOperation($0) } }
}
