import Bytes

/// Turns the JSON of requests into records, one at a time. It keeps its memory from one to the
/// next, so that an operation that moves money allocates only for a text id and for metadata.
///
/// Call ``read(json:)``, then ``add(_:_:from:)`` if need be, and then ``check(rules:makeID:)``.
package struct OperationParser {
  private var table = FieldTable()
  private var type: (any OperationContent.Type)?
  /// The part of the record that follows the envelope.
  private var encoded = ByteWriter(capacity: 256)
  private var valueDate: Day?
  /// The operation's step, if its record is that of a plain payment.
  private var plain: OperationStep?
  package private(set) var id = TransactionID(high: 0, low: 0)
  /// Whether the request has given the id.
  package private(set) var hasOwnID: Bool = false
  package private(set) var summary = OperationSummary()
  /// See ``ClientOperation/principal``.
  package var principal: String?
  /// See ``ClientOperation/scope``.
  package var scope: OperationScope?

  package init() {}

  /// Reads a JSON object.
  package mutating func read(json: borrowing RawSpan) throws(OperationError) {
    type = nil
    try table.read(json: json)
  }

  /// Returns whether the object has an id.
  package func hasID() throws(OperationError) -> Bool {
    try table.withFields { fields throws(OperationError) in
      try fields.rawText("transaction_id") != nil
    }
  }

  /// Adds a field that the request has outside its body, in `place`. Throws if the body says
  /// something else.
  package mutating func add(_ name: String, _ text: [UInt8], from place: String)
    throws(OperationError)
  {
    try table.withFields { fields throws(OperationError) in
      guard let value = fields.given(FieldName(name)) else { return }
      if case .text(let given) = value, given.elementsEqual(text) { return }
      throw .field(
        name, fault: "differs", sentence: "Field \(name) differs from \(place); specify only one")
    }
    table.set(FieldName(name), to: text)
  }

  /// Checks the fields, and encodes them. Calls `makeID` if they have no id.
  package mutating func check(rules: PaymentRules, makeID: () -> TransactionID)
    throws(OperationError)
  {
    encoded.bytes.removeAll(keepingCapacity: true)
    let (request, date, given) = try Self.write(table, rules: rules, into: &encoded)
    type = request.type
    valueDate = date
    hasOwnID = given != nil
    id = given ?? makeID()
    principal = nil
    scope = nil
    let mayBePlain: Bool = request.kind == .detailedPayment && date == nil
    let content: [UInt8] = encoded.bytes
    (summary, plain) = Self.survey(content.span.bytes, of: request, mayBePlain: mayBePlain)
  }

  /// Reads the steps of a record's content. Returns their summary, and the step of a plain payment.
  private static func survey(_ bytes: borrowing RawSpan, of request: RequestType, mayBePlain: Bool)
    -> (OperationSummary, OperationStep?)
  {
    var summary = OperationSummary()
    var plain: OperationStep?
    var reader = ByteReader(bytes)
    do {
      try request.type.readSteps(from: &reader, in: bytes) { step in
        summary.add(step)
        if mayBePlain, step.isPlain { plain = step }
      }
    } catch {
      preconditionFailure("a checked request has a valid record")
    }
    return (summary, plain)
  }

  private static func write(_ table: FieldTable, rules: PaymentRules, into writer: inout ByteWriter)
    throws(OperationError) -> (RequestType, Day?, TransactionID?)
  {
    try table.withFields { fields throws(OperationError) in
      let request: RequestType = try fields.type(among: RequestType.operations)
      try fields.write(as: request, rules: rules, into: &writer)
      let date: Day? = try fields.day("value_date", upTo: rules.valueDateMax)
      let text: OperationFields.Text? = try fields.rawText("transaction_id")
      do throws(PaymentProblem) { return (request, date, try PaymentDraft.id(text)) } catch {
        throw .payment(error)
      }
    }
  }

  /// Whether a retry of the checked request would move or reserve money again.
  package var lacksID: Bool { !hasOwnID && summary.movesMoney }

  /// A copy of the checked request's type and fields.
  package var content: any OperationContent {
    let bytes: RawSpan = encoded.bytes.span.bytes
    var reader = ByteReader(bytes)
    guard let content = try? type?.init(from: &reader, in: bytes) else {
      preconditionFailure("the request was checked")
    }
    return content
  }

  /// A copy of the checked request.
  package var operation: ClientOperation {
    var operation = ClientOperation(id: id, content, principal: principal)
    operation.valueDate = valueDate
    operation.scope = scope
    return operation
  }

  /// Returns the names that the checked request changes without a currency, and that may have
  /// several.
  package func doubtfulNames(under rules: PaymentRules) -> [[UInt8]] {
    guard !rules.isUnlimited, summary.has(.changeAccount) else { return [] }
    return (try? table.withFields { rules.doubtfulNames(in: content, $0) }) ?? []
  }

  /// Appends the payload of the checked request's record, and returns its kind and its flags.
  func writePayload(into writer: inout ByteWriter) -> (kind: EventKind, flags: UInt8) {
    guard let type else { preconditionFailure("the request was checked") }
    guard let plain else {
      let flags: UInt8 = writer.envelope(id, principal: principal, scope, valueDate)
      writer.append(contentsOf: encoded.bytes)
      return (type.kind, flags)
    }
    let flags: UInt8 = writer.plainPayment(
      id, plain.minorUnits, plain.currency, between: (plain.sender.range, plain.receiver.range),
      reference: plain.reference.isEmpty ? nil : plain.reference.range,
      in: encoded.bytes.span.bytes)
    guard let principal else { return (.payment, flags) }
    ClusterMember.encode(principal, into: &writer)
    return (.payment, flags | TransferView.flagPrincipal)
  }
}
