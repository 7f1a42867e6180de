package import Bytes
package import PlainText

/// Changes the amount or the timeout of an open hold, which keeps its id.
///
/// Record: the hold's name with the texts; u8 1 and the amount, or u8 0; the timeout in seconds as
/// a varint (0: unchanged). At least one of the two is given.
package struct AdjustHold {
  package let hold: StepName
  /// The hold's new total, including what was captured; nil if it stays.
  package let amount: DecimalAmount?
  /// Counts from this operation; nil if the timeout stays.
  package let timeoutSeconds: UInt32?
  /// Free text; never empty.
  package var reference: [UInt8]?
  /// Never empty.
  package var metadata: Metadata?

  package init(_ hold: StepName, amount: DecimalAmount?, timeoutSeconds: UInt32?) {
    precondition(amount != nil || timeoutSeconds != nil)
    (self.hold, self.amount, self.timeoutSeconds) = (hold, amount, timeoutSeconds)
  }
}

extension AdjustHold: MoneyOperation {
  package static var kind: EventKind { .adjustHold }
  package static var name: String { StepType.adjustHold.name }
  package static let fieldNames: [String] = [
    "hold", "member", "amount", "timeout_seconds", "reference", "metadata",
  ]
  package var references: [OperationReference] { [.init(name: hold, mayBePayment: false)] }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    hold = try StepName("hold", of: fields)
    (amount, timeoutSeconds) = (try fields.decimalAmount(), try HoldOperation.timeout(of: fields))
    (reference, metadata) = (try fields.reference(), try fields.givenMetadata())
    guard amount != nil || timeoutSeconds != nil else {
      throw .field("amount", fault: "missing", sentence: "Give amount, timeout_seconds, or both")
    }
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    (hold, amount) = (StepName(step, in: bytes), step.part)
    timeoutSeconds = step.timeoutSeconds == 0 ? nil : step.timeoutSeconds
    (reference, metadata) = (step.reference.text(in: bytes), Metadata(step.metadata, in: bytes))
  }

  static func step(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError)
    -> OperationStep
  {
    var step: OperationStep = try StepName.step(.adjustHold, from: &reader, in: bytes)
    if try reader.isPresent(in: bytes) { step.part = try DecimalAmount(from: &reader, in: bytes) }
    (step.timeoutSeconds, step.isFinal) = (
      try HoldOperation.timeout(from: &reader, in: bytes), false
    )
    guard step.part != nil || step.timeoutSeconds > 0 else {
      throw .invalidField("operation.adjustment", offset: reader.offset)
    }
    return step
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(reference: reference, metadata, into: &writer)
    writer.optional(amount) { $1.encode(into: &$0) }
    writer.varint(UInt64(timeoutSeconds ?? 0))
  }

  package var text: String {
    let total: String = amount.map { " to \($0.text)" } ?? ""
    return "adjust \(hold.text)\(total)" + (timeoutSeconds.map { ", for \($0) s" } ?? "")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    hold.write("hold", to: &json)
    if shown.steps.isEmpty { amount?.write(to: &json, as: shown.amounts) }
    json.members(ofSteps: shown.steps, as: shown.amounts)
    json.member("timeout_seconds", timeoutSeconds)
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  package static var samples: [AdjustHold] {
    var raise: AdjustHold = AdjustHold(
      StepName.samples[1], amount: DecimalAmount(minorUnits: 14_050, decimals: 2),
      timeoutSeconds: nil)
    (raise.reference, raise.metadata) = (Array("another night".utf8), Metadata.sample)
    return [AdjustHold(StepName.samples[0], amount: nil, timeoutSeconds: 600), raise]
  }
}
