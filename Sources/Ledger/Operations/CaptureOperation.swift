package import Bytes
package import JSONText

/// Moves money that a hold has reserved. It checks no limit.
///
/// Record: the hold's name, u8 1 and the amount or u8 0, u8 1 if it is final.
package struct CaptureOperation {
  /// The hold.
  package let hold: StepName
  /// Nil for all that remains.
  package var amount: DecimalAmount?
  /// Whether it releases the rest.
  package var isFinal = true

  /// Captures all that remains.
  package init(_ hold: StepName) { self.hold = hold }
}

extension CaptureOperation: OperationContent {
  package static var kind: EventKind { .capture }
  package static var name: String { StepType.capture.name }
  package static let fieldNames = ["hold", "member", "amount", "final"]
  package var references: [OperationReference] { [.init(id: hold.id, mayBePayment: false)] }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationProblem) {
    hold = try StepName("hold", of: fields)
    amount = try fields.decimalAmount()
    isFinal = try fields.flag("final") ?? true
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    hold = try StepName(from: &reader, in: bytes)
    if try reader.isPresent(in: bytes) { amount = try DecimalAmount(from: &reader, in: bytes) }
    isFinal = try reader.isPresent(in: bytes)
  }

  package func encode(into writer: inout ByteWriter) {
    hold.encode(into: &writer)
    writer.optional(amount) { $1.encode(into: &$0) }
    writer.integer(UInt8(isFinal ? 1 : 0))
  }

  package func apply(
    to overlay: inout Overlay, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    var (facts, parties) = try overlay.openHold(hold, over: ledger)
    let (sender, receiver) = (overlay.slots[parties.sender], overlay.slots[parties.receiver])
    let remaining = facts.remainingUnits
    let moved = try amount.minorUnits(of: sender.key.currency, atMost: remaining, else: .aboveHold)
    try sender.state?.checkOpen(as: .sender)
    try receiver.state?.checkOpen(as: .receiver)

    let ends = isFinal || moved == remaining
    overlay.post(
      .capture, moved, between: parties, heldChange: ends ? -remaining : -moved,
      holdCount: ends ? -1 : 0)
    facts.usedUnits += moved
    if ends { facts.state = .captured }
    overlay.set(facts)
    overlay.set(overlay.newFacts(.capture, moved, between: parties))
  }

  package var text: String {
    "capture \(amount?.text ?? "the rest") of \(hold.text)" + (isFinal ? "" : ", not final")
  }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, moved: Int64?) {
    write(to: &json, amounts: amounts, steps: [])
  }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, steps: [NamedEntry]) {
    hold.write("hold", to: &json)
    if steps.isEmpty { amount?.write(to: &json, as: amounts) }
    json.members(ofSteps: steps, as: amounts)
    json.key("final")
    json.boolean(isFinal)
  }

  package static var samples: [CaptureOperation] {
    var samples = StepName.samples.map { CaptureOperation($0) }
    (samples[1].amount, samples[1].isFinal) = (DecimalAmount(minorUnits: 1250, decimals: 2), false)
    return samples
  }
}

extension DecimalAmount? {
  /// The minor units of an amount that may be `remaining` at most, and is that if it is nil.
  func minorUnits(
    of currency: Currency, atMost remaining: Int64, else code: OutcomeCode
  ) throws(Rejection) -> Int64 {
    guard let self else { return remaining }
    guard let units = self.minorUnits(of: currency) else { throw Rejection(.amountTooPrecise) }
    guard units <= Int128(remaining) else { throw Rejection(code) }
    return Int64(units)
  }
}
