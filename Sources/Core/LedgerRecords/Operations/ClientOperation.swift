package import Bytes
package import HybridTime
package import PlainText

/// One thing that a client asks of the ledger. It has one id, one record and one outcome.
///
/// A plain payment has the record of ``Payment``. All others have this envelope:
///
/// | field | form |
/// | --- | --- |
/// | flags | u8: bit 0 text id, 1 scope, 2 value date, 5 principal; others zero |
/// | stamp | `Stamp` |
/// | id | 16 bytes big-endian; or u8 length and 1–100 visible ASCII bytes |
/// | principal | as in a payment; only where flagged |
/// | scope | ``OperationScope``; only where flagged |
/// | value date | ``Day``; only where flagged, and if ``EventKind/isDatable`` |
/// | content | see each ``OperationContent`` |
public struct ClientOperation: Hashable, Sendable {
  /// Most bytes of a record. The limits of the fields keep every record below it.
  package static let recordByteCountMax = 65_535

  /// The idempotency key.
  package let id: TransactionID
  /// What is asked.
  package var content: any OperationContent
  /// The day that it belongs to in the books, if the client has named one.
  package var valueDate: Day?
  /// The principal for whom the client acted; nil if it was not authenticated. A repetition by
  /// another principal is the same operation.
  package var principal: String?
  /// The accounts whose holds and payments the client may refer to; nil for all. It is no part of
  /// the fingerprint, and a plain payment has none.
  package var scope: OperationScope?

  /// An operation from its parts.
  package init(id: TransactionID, _ content: any OperationContent, principal: String? = nil) {
    self.id = id
    self.content = content
    self.principal = principal
  }

  /// Checks a request. Calls `makeID` if it has no id.
  package init(
    _ fields: OperationFields, rules: PaymentRules, makeID: () -> TransactionID
  ) throws(OperationError) {
    content = try fields.content(
      of: RequestType.operations, rules: rules)
    valueDate = try fields.day("value_date", upTo: rules.valueDateMax)
    let text = try fields.text("transaction_id")
    let given: TransactionID?
    do { given = try PaymentDraft.id(text) } catch { throw .payment(error) }
    id = given ?? makeID()
  }

  /// The operation of a plain payment.
  package init(_ draft: PaymentDraft) {
    self.init(id: draft.id, PaymentOperation(draft), principal: draft.principal)
  }

  /// Whether its ``members`` have positions.
  package var isGroup: Bool { type(of: content).kind == .group }

  /// `type` in requests and answers.
  package var typeName: String { type(of: content).name }

  /// The operation as a payment of `moved` minor units, or of as many as it asks for; nil if it is
  /// of another type. For readers only: the amount may be 0.
  package func payment(moved: Int128? = nil) -> PaymentDraft? {
    var draft = content.asPayment?.draft(id: id, moved: moved)
    draft?.principal = principal
    return draft
  }

  /// The payment whose record it has; nil unless it is a plain payment.
  private var plain: PaymentDraft? {
    content.asPayment?.isPlain == true && valueDate == nil ? payment() : nil
  }

  /// Two operations with one id ask for the same only if their fingerprints are equal.
  package var fingerprint: UInt64 {
    if let identity = plain?.unstamped.identity { return identity.fingerprint }
    let payload = content.asRequested.payload
    return Self.fingerprint(
      of: type(of: content).kind, valueDate, 0..<payload.count, in: payload.span.bytes)
  }

  /// The fingerprint of the encoded content at `range`.
  static func fingerprint(
    of kind: EventKind, _ date: Day?, _ range: Range<Int>, in bytes: borrowing RawSpan
  ) -> UInt64 {
    let word = UInt64(kind.rawValue) | UInt64(date.map { $0.number + 1 } ?? 0) << 8
    return HashMixer.hash(range, in: bytes, seed: HashMixer.multiplier2 &* word)
  }

  /// The lowest level of the log at which it may be logged.
  package var featureLevel: Int64 {
    let own =
      plain == nil
      ? max(type(of: content).kind.featureLevel, content.stepsLevel)
      : EventKind.payment.featureLevel
    let dated = valueDate == nil ? FeatureLevel.first : FeatureLevel.dates
    return max(own, dated, FeatureLevel.of(texts: principal ?? ""))
  }

  /// The parts of the record besides the stamp.
  var parts: (kind: EventKind, flags: UInt8, payload: [UInt8]) {
    if let plain { return (.payment, plain.flags, plain.payload) }
    var writer = ByteWriter(capacity: 160)
    id.encode(into: &writer)
    if let principal { ClusterMember.encode(principal, into: &writer) }
    scope?.encode(into: &writer)
    valueDate?.encode(into: &writer)
    content.encode(into: &writer)
    assert(writer.count + 5 + Stamp.encodedByteCountMax <= Self.recordByteCountMax)
    let flags =
      (id.compactBits == nil ? TransferView.flagTextID : 0)
      | (principal == nil ? 0 : TransferView.flagPrincipal)
      | (scope == nil ? 0 : OperationView.flagScope)
      | (valueDate == nil ? 0 : OperationView.flagDate)
    return (type(of: content).kind, flags, writer.bytes)
  }

  /// The record without its stamp, with its id and fingerprint.
  package var unstamped: SubmittedRecords {
    let (kind, flags, payload) = parts
    return SubmittedRecords(
      SubmittedRecords.Identity(id: id, fingerprint: fingerprint), kind: kind, flags: flags,
      payload: payload)
  }

  /// Appends the record.
  package func encode(stamp: Stamp, into writer: inout ByteWriter) {
    let (kind, flags, payload) = parts
    writer.record(kind) { writer in
      writer.integer(flags)
      stamp.encode(into: &writer)
      writer.append(contentsOf: payload)
    }
  }

  /// Copies an operation out of its record.
  package init(_ view: OperationView, in bytes: borrowing RawSpan) {
    var reader = ByteReader(view.content.range)
    guard let content = try? view.kind.operationType?.init(from: &reader, in: bytes) else {
      preconditionFailure("the view was read from these bytes")
    }
    (id, self.content) = (view.id(in: bytes), content)
    if !view.principal.isEmpty {
      principal = String(decoding: view.principal.array(in: bytes), as: UTF8.self)
    }
    (scope, valueDate) = (OperationScope(view.scope, in: bytes), view.valueDate)
  }

  /// The operation with a stamp, as an event.
  package func event(stamp: Stamp) -> any EventContent {
    func event<Content: OperationContent>(_ content: Content) -> any EventContent {
      OperationEvent<Content>(operation: self, stamp: stamp)
    }
    return plain.map { Payment(draft: $0, stamp: stamp) } ?? event(content)
  }

  /// Writes `transaction_id`, the fields, and `principal` if there is one.
  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("transaction_id", utf8: id.bytes)
    content.write(to: &json, shown)
    json.member("value_date", valueDate?.description)
    json.member("principal", principal)
  }

  /// The name under which a segment's index has the operations whose records do not name their
  /// accounts. No account has it.
  package static let unnamedAccounts: [UInt8] = [0]

  /// A step of it as a payment, for lists of payments. The amount may be 0.
  package func payment(of step: NamedEntry) -> PaymentDraft {
    var draft = PaymentDraft(
      id: id, amountMinorUnits: step.entry.minorUnits, currency: step.sender.currency,
      sender: step.sender.name, receiver: step.receiver.name,
      reference: reference(member: step.entry.step?.member))
    draft.principal = principal
    return draft
  }

  /// The metadata that it gives an account.
  package func metadata(of account: AccountKey) -> Metadata? {
    members.last { $0.accounts == [account] && $0.metadata != nil }?.metadata
  }

  /// The members of a group; otherwise the operation's own content.
  package var members: [any OperationContent] { content.members }

  /// The free text that the entries of a step show: that of its member, or else of the group.
  package func reference(member: Int?) -> [UInt8]? {
    member.flatMap { content.members.dropFirst($0).first?.reference } ?? content.reference
  }

  /// Whether the member that has made an entry is forced.
  package func isForced(_ entry: Entry) -> Bool {
    guard entry.type != .expiry else { return false }
    guard let member = entry.step?.member else { return content.isForced }
    return members.dropFirst(member).first?.isForced ?? false
  }

  /// How the step of an entry names its hold or its payment; nil if it has none.
  package func original(of entry: Entry) -> StepName? {
    members.dropFirst(entry.step?.member ?? 0).first?.references.first?.name
  }

  /// Whether both have the same record.
  public static func == (left: ClientOperation, right: ClientOperation) -> Bool {
    left.parts == right.parts
  }

  /// Hashes the id.
  public func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

/// A logged operation of one type.
struct OperationEvent<Content: OperationContent>: EventContent {
  let operation: ClientOperation
  let stamp: Stamp

  static var operationType: (any OperationContent.Type)? { Content.self }
  static var kind: EventKind { Content.kind }
  static var name: String { Content.name }
  static var writer: EventWriter { .client }
  var featureLevel: Int64 { operation.featureLevel }
  var text: String {
    "\(operation.id.text): \(operation.content.text)"
      + (operation.valueDate.map { ", dated \($0)" } ?? "")
  }

  func encode(into writer: inout ByteWriter) { operation.encode(stamp: stamp, into: &writer) }

  func write(to json: inout JSONWriter) { operation.write(to: &json, ShownFields(.number)) }

  static func samples(_ stamp: Stamp) -> [OperationEvent] {
    guard kind.standsAlone else { return [] }
    let made = TransactionID(high: 0x0199_4f3a_7c00_0002, low: UInt64(kind.rawValue))
    return Content.samples.enumerated().map { number, content in
      let id = number == 0 ? nil : try? TransactionID(validating: "\(name)-\(number)")
      var operation = ClientOperation(id: id ?? made, content, principal: id == nil ? nil : "shop")
      if id != nil, !content.references.isEmpty {
        operation.scope = OperationScope(paying: [Array("shop".utf8)], capturing: [[]])
      }
      if number == 1, kind.isDatable { operation.valueDate = Day(20_787) }
      return OperationEvent(operation: operation, stamp: stamp)
    }
  }
}

extension OperationEvent {
  init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    let view = try OperationView(Content.kind, body: body, in: bytes)
    (operation, stamp) = (ClientOperation(view, in: bytes), view.stamp)
  }
}
