package import Bytes
package import JSONText
import PlainText

/// Moves money back along a payment, a capture, or the members of a group that are one of these.
/// All refunds of one original together never exceed it.
///
/// Record: the original's name; the amount and the reference, each after u8 1, or u8 0.
package struct RefundOperation {
  /// The original.
  package let payment: StepName
  /// Nil for all that remains.
  package var amount: DecimalAmount?
  /// Free text; never empty.
  package var reference: [UInt8]?

  /// Refunds all that remains.
  package init(_ payment: StepName) { self.payment = payment }
}

extension RefundOperation: OperationContent {
  package static var kind: EventKind { .refund }
  package static var name: String { StepType.refund.name }
  package static let fieldNames = ["payment", "member", "amount", "reference"]
  package var references: [OperationReference] { [.init(id: payment.id, mayBePayment: true)] }

  /// Without a member and an amount, it may refund a whole group.
  package var stepCountMax: Int {
    payment.member == nil && amount == nil ? GroupOperation.memberCountMax : 1
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationProblem) {
    payment = try StepName("payment", of: fields)
    (amount, reference) = (try fields.decimalAmount(), try fields.reference())
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    payment = try StepName(from: &reader, in: bytes)
    if try reader.isPresent(in: bytes) { amount = try DecimalAmount(from: &reader, in: bytes) }
    reference = try reader.reference(in: bytes)
  }

  package func encode(into writer: inout ByteWriter) {
    payment.encode(into: &writer)
    writer.optional(amount) { $1.encode(into: &$0) }
    writer.optional(reference) { $0.text($1) }
  }

  package func apply(
    to overlay: inout Overlay, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let originals = originals(in: &overlay, over: ledger)
    let receivers = originals.map { overlay.slot(number: $0.receiver, over: ledger) }
    guard !originals.isEmpty,
      receivers.allSatisfy({ overlay.scope?.mayPay(from: overlay.slots[$0].key.name) ?? true })
    else { throw Rejection(.paymentUnknown) }
    let entryCount = overlay.entries.count
    try overlay.allOrNothing { overlay throws(Rejection) in
      for original in originals.reversed() { try refund(original, in: &overlay, over: ledger) }
    }
    guard overlay.entries.count > entryCount else { throw Rejection(.aboveRefundable) }
  }

  /// The steps that it names, in order.
  private func originals(in overlay: inout Overlay, over ledger: borrowing LedgerState)
    -> [StepFacts]
  {
    guard let original = overlay.originals[payment.id] else { return [] }
    let id = StepID(original.sequence, member: payment.member)
    if let facts = overlay.facts(of: original, member: id.member, over: ledger) {
      return facts.type == .hold ? [] : [facts]
    }
    guard payment.member == nil else { return [] }
    if let stated = original.payment {
      let slots = stated.accounts.map { overlay.slot($0, over: ledger) }
      return [
        StepFacts(
          .payment, id: id, sender: overlay.number(of: slots[0]),
          receiver: overlay.number(of: slots[1]), minorUnits: stated.minorUnits)
      ]
    }
    guard amount == nil else { return [] }
    return (0..<GroupOperation.memberCountMax)
      .compactMap { overlay.facts(of: original, member: $0, over: ledger) }
      .filter { $0.type != .hold }
  }

  /// Refunds one step. Makes no entries if it asks for all that remains, and nothing does.
  private func refund(
    _ original: StepFacts, in overlay: inout Overlay, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let slots = overlay.parties(of: original, over: ledger)
    let (from, to) = (overlay.slots[slots.receiver].key, overlay.slots[slots.sender].key)
    var facts = original
    if ledger.canary.contains(.refundsAgain) { facts.usedUnits = 0 }
    let units = try amount.minorUnits(
      of: from.currency, atMost: facts.remainingUnits, else: .aboveRefundable)
    guard units > 0 else { return }
    let back = PaymentOperation(sender: from, receiver: to, minorUnits: units)
    let (parties, _) = try back.check(in: &overlay, over: ledger)

    overlay.post(.refund, units, between: parties)
    facts.usedUnits += units
    overlay.set(facts)
  }

  package var text: String { "refund \(amount?.text ?? "the rest") of \(payment.text)" }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, moved: Int64?) {
    write(to: &json, amounts: amounts, steps: [])
  }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, steps: [NamedEntry]) {
    payment.write("payment", to: &json)
    if steps.isEmpty { amount?.write(to: &json, as: amounts) }
    json.members(ofSteps: steps, as: amounts)
    json.member(reference: reference)
  }

  package static var samples: [RefundOperation] {
    var samples = StepName.samples.map { RefundOperation($0) }
    samples[1].amount = DecimalAmount(minorUnits: 500, decimals: 2)
    samples[1].reference = Array("returned".utf8)
    return samples
  }
}
