package import Bytes
package import PlainText

/// Reserves money, under the limits of a payment, until a capture, a void or an expiry ends it.
///
/// The record contains: that of a ``PaymentOperation``, then the timeout in seconds as a varint (0:
/// none).
package struct HoldOperation {
  /// The longest timeout: 365 days.
  package static let timeoutSecondsMax: UInt64 = 31_536_000

  /// The accounts, the amount and the texts.
  package let payment: PaymentOperation
  /// The number of seconds after which the hold may expire, or nil if it never expires.
  package let timeoutSeconds: UInt32?

  /// Creates a hold from its parts. Precondition: the timeout is from 1 to ``timeoutSecondsMax``.
  package init(_ payment: PaymentOperation, timeoutSeconds: UInt32? = nil) {
    self.payment = payment
    self.timeoutSeconds = timeoutSeconds
  }
}

extension HoldOperation: MoneyOperation {
  package static var kind: EventKind { .hold }
  package static var name: String { StepType.hold.name }
  package static let fieldNames = PaymentOperation.fieldNames + ["timeout_seconds"]
  package var transfer: PaymentOperation? { payment }
  package var rest: RestAmount? { payment.rest }
  package var isForced: Bool { payment.isForced }
  package var accounts: [AccountKey] { payment.accounts }
  package var rights: [OperationRight] { payment.rights }
  package var metadata: Metadata? { payment.metadata }
  package var reference: [UInt8]? { payment.reference }
  package var asRequested: Self { Self(payment.asRequested, timeoutSeconds: timeoutSeconds) }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    try PaymentOperation.write(fields, rules: rules, into: &writer)
    writer.varint(UInt64(try timeout(of: fields) ?? 0))
  }

  static func timeout(of fields: OperationFields) throws(OperationError) -> UInt32? {
    try fields.integer("timeout_seconds", in: 1...timeoutSecondsMax).map { UInt32($0) }
  }

  init(_ step: OperationStep, in bytes: borrowing RawSpan) {
    payment = PaymentOperation(step, in: bytes)
    timeoutSeconds = step.timeoutSeconds == 0 ? nil : step.timeoutSeconds
  }

  static func step(
    from reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> OperationStep {
    var step = try PaymentOperation.step(.hold, from: &reader, in: bytes)
    step.timeoutSeconds = try timeout(from: &reader, in: bytes)
    return step
  }

  static func timeout(from reader: inout ByteReader, in bytes: borrowing RawSpan)
    throws(DecodeError) -> UInt32
  {
    let seconds = try reader.varint(in: bytes)
    guard seconds <= timeoutSecondsMax else {
      throw .invalidField("operation.timeout", offset: reader.offset)
    }
    return UInt32(seconds)
  }

  package func encode(into writer: inout ByteWriter) {
    payment.encode(into: &writer)
    writer.varint(UInt64(timeoutSeconds ?? 0))
  }

  package var text: String {
    "hold: \(payment.text)" + (timeoutSeconds.map { ", for \($0) s" } ?? "")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    payment.write(to: &json, shown)
    json.member("timeout_seconds", timeoutSeconds)
  }

  package static var samples: [HoldOperation] {
    zip(PaymentOperation.samples, [nil, 600, nil, nil]).map {
      HoldOperation($0, timeoutSeconds: $1)
    }
  }
}
