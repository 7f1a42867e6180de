package import Bytes
package import JSONText
import PlainText

/// Reserves money, under the limits of a payment, until a capture, a void or an expiry ends it.
///
/// Record: that of a ``PaymentOperation``, then the timeout in seconds as a varint (0: none).
package struct HoldOperation {
  /// The longest timeout: 365 days.
  package static let timeoutSecondsMax: UInt64 = 31_536_000

  /// The accounts, the amount and the texts.
  package let payment: PaymentOperation
  /// Seconds after which it may expire; nil if it never does.
  package let timeoutSeconds: UInt32?

  /// A hold from its parts. Precondition: the timeout is from 1 to ``timeoutSecondsMax``.
  package init(_ payment: PaymentOperation, timeoutSeconds: UInt32? = nil) {
    (self.payment, self.timeoutSeconds) = (payment, timeoutSeconds)
  }
}

extension HoldOperation: OperationContent {
  package static var kind: EventKind { .hold }
  package static var name: String { StepType.hold.name }
  package static let fieldNames = PaymentOperation.fieldNames + ["timeout_seconds"]
  package var accounts: [AccountKey] { payment.accounts }
  package var rights: [OperationRight] { payment.rights }
  package var metadata: Metadata? { payment.metadata }
  package var reference: [UInt8]? { payment.reference }
  package var asRequested: Self { Self(payment.asRequested, timeoutSeconds: timeoutSeconds) }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationProblem) {
    payment = try PaymentOperation(fields, rules: rules)
    timeoutSeconds = try fields.integer("timeout_seconds", in: 1...Self.timeoutSecondsMax)
      .map { UInt32($0) }
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    payment = try PaymentOperation(from: &reader, in: bytes)
    let seconds = try reader.varint(in: bytes)
    guard seconds <= Self.timeoutSecondsMax else {
      throw .invalidField("operation.timeout", offset: reader.offset)
    }
    timeoutSeconds = seconds == 0 ? nil : UInt32(seconds)
  }

  package func encode(into writer: inout ByteWriter) {
    payment.encode(into: &writer)
    writer.varint(UInt64(timeoutSeconds ?? 0))
  }

  package func apply(
    to overlay: inout Overlay, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let (parties, amount) = try payment.check(in: &overlay, over: ledger)
    try overlay.checkRoomForHold(over: ledger)

    overlay.open(parties.sender, over: ledger)
    overlay.open(parties.receiver, over: ledger)
    overlay.post(.hold, 0, between: parties, heldChange: amount, holdCount: 1)
    var hold = overlay.newFacts(.hold, amount, between: parties)
    (hold.madeNanoseconds, hold.timeoutSeconds) = (ledger.batchTime.corrected, timeoutSeconds ?? 0)
    if let proven = ledger.batchTime.proven { hold.startTimeout(at: proven.latest) }
    overlay.set(hold)
  }

  package var text: String {
    "hold: \(payment.text)" + (timeoutSeconds.map { ", for \($0) s" } ?? "")
  }

  package func write(to json: inout JSONWriter, amounts: AmountStyle, moved: Int64?) {
    payment.write(to: &json, amounts: amounts, moved: moved)
    guard let timeoutSeconds else { return }
    json.key("timeout_seconds")
    json.integer(timeoutSeconds)
  }

  package static var samples: [HoldOperation] {
    zip(PaymentOperation.samples, [nil, 600]).map { HoldOperation($0, timeoutSeconds: $1) }
  }
}

extension Overlay {
  /// The open hold that an operation names, with the slots of its accounts.
  mutating func openHold(
    _ name: StepName, over ledger: borrowing LedgerState
  ) throws(Rejection) -> (hold: StepFacts, parties: (sender: Int, receiver: Int)) {
    guard let original = originals[name.id],
      let hold = facts(of: original, member: name.member, over: ledger), hold.type == .hold
    else { throw Rejection(.holdUnknown) }
    let parties = parties(of: hold, over: ledger)
    let names = (slots[parties.sender].key.name, slots[parties.receiver].key.name)
    guard scope?.mayEndHold(from: names.0, to: names.1) ?? true else {
      throw Rejection(.holdUnknown)
    }
    switch hold.state {
    case .open: return (hold, parties)
    case .captured: throw Rejection(.holdCaptured)
    case .voided: throw Rejection(.holdVoided)
    case .expired: throw Rejection(.holdExpired)
    }
  }

  /// The slots of the accounts of a step.
  mutating func parties(
    of facts: StepFacts, over ledger: borrowing LedgerState
  ) -> (sender: Int, receiver: Int) {
    (slot(number: facts.sender, over: ledger), slot(number: facts.receiver, over: ledger))
  }

  /// Ends an open hold, and releases what remains of it.
  mutating func release(_ hold: StepFacts, as state: HoldState, over ledger: borrowing LedgerState)
  {
    let parties = parties(of: hold, over: ledger)
    let type: StepType = state == .expired ? .expiry : .void
    post(type, 0, between: parties, heldChange: -hold.remainingUnits, holdCount: -1)
    var ended = hold
    ended.state = state
    set(ended)
  }
}
