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
  /// The maximum number of bytes in a record. The limits of the fields keep every record below it.
  package static let recordByteCountMax = 65_535

  /// The idempotency key.
  package let id: TransactionID
  /// The operation's type and fields.
  package var content: any OperationContent
  /// The day that the operation belongs to in the books, if the client has named one.
  package var valueDate: Day?
  /// The principal for whom the client acted, or nil if it was not authenticated. A repetition by
  /// another principal is the same operation.
  package var principal: String?
  /// The accounts whose holds and payments the client may refer to, or nil for all. It is not part
  /// of the fingerprint, and a plain payment has none.
  package var scope: OperationScope?

  package init(id: TransactionID, _ content: any OperationContent, principal: String? = nil) {
    self.id = id
    self.content = content
    self.principal = principal
  }

  /// Checks a request. Calls `makeID` if it has no id.
  package init(json: [UInt8], rules: PaymentRules, makeID: () -> TransactionID)
    throws(OperationError)
  {
    var parser = OperationParser()
    try parser.read(json: json.span.bytes)
    try parser.check(rules: rules, makeID: makeID)
    self = parser.operation
  }

  /// Creates the operation of a plain payment.
  package init(_ draft: PaymentDraft) {
    self.init(id: draft.id, PaymentOperation(draft), principal: draft.principal)
  }

  /// Whether the operation is a group, whose ``members`` are numbered.
  package var isGroup: Bool { type(of: content).kind == .group }

  /// The value of `type` in requests and responses.
  package var typeName: String { type(of: content).name }

  /// Returns the operation as a payment of `moved` minor units, or of the requested amount. Returns
  /// nil for other types of operation. The result is only for display, because its amount may be 0.
  package func payment(moved: Int128? = nil) -> PaymentDraft? {
    var draft = content.asPayment?.draft(id: id, moved: moved)
    draft?.principal = principal
    return draft
  }

  /// The operation as a ``Payment``, or nil if it needs more than a plain payment's record.
  private var plainPayment: PaymentDraft? {
    content.asPayment?.isPlain == true && valueDate == nil ? payment() : nil
  }

  /// A hash of the request. Two operations with the same id are the same request only if their
  /// fingerprints are equal.
  package var fingerprint: UInt64 {
    if let identity = plainPayment?.unstamped.identity { return identity.fingerprint }
    let payload = content.asRequested.payload
    return Self.fingerprint(
      of: type(of: content).kind, valueDate, 0..<payload.count, in: payload.span.bytes)
  }

  /// Returns the fingerprint of the encoded content at `range`.
  static func fingerprint(
    of kind: EventKind, _ date: Day?, _ range: Range<Int>, in bytes: borrowing RawSpan
  ) -> UInt64 {
    let word = UInt64(kind.rawValue) | UInt64(date.map { $0.number + 1 } ?? 0) << 8
    return HashMixer.hash(range, in: bytes, seed: HashMixer.multiplier2 &* word)
  }

  /// The lowest level of the log at which the operation may be logged.
  package var featureLevel: Int64 {
    let lifts: Bool = members.contains { ($0 as? ChangeAccount)?.lifts == true }
    return lifts ? FeatureLevel.safeDefaults : type(of: content).kind.featureLevel
  }

  /// The parts of the record besides the timestamp.
  var parts: (kind: EventKind, flags: UInt8, payload: [UInt8]) {
    if let plainPayment { return (.payment, plainPayment.flags, plainPayment.payload) }
    var writer = ByteWriter(capacity: 160)
    let flags: UInt8 = writer.envelope(id, principal: principal, scope, valueDate)
    content.encode(into: &writer)
    assert(writer.count + 5 + Stamp.encodedByteCountMax <= Self.recordByteCountMax)
    return (type(of: content).kind, flags, writer.bytes)
  }

  /// The record without its timestamp, with its id and fingerprint.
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
    id = view.id(in: bytes)
    self.content = content
    if !view.principal.isEmpty {
      principal = String(decoding: view.principal.array(in: bytes), as: UTF8.self)
    }
    scope = OperationScope(view.scope, in: bytes)
    valueDate = view.valueDate
  }

  /// Returns the operation with a timestamp, as an event.
  package func event(stamp: Stamp) -> any EventContent {
    func event<Content: OperationContent>(_ content: Content) -> any EventContent {
      OperationEvent<Content>(operation: self, stamp: stamp)
    }
    return plainPayment.map { Payment(draft: $0, stamp: stamp) } ?? event(content)
  }

  /// Writes `transaction_id`, the fields, and `principal` if there is one.
  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("transaction_id", utf8: id.bytes)
    content.write(to: &json, shown)
    json.member("value_date", valueDate?.description)
    json.member("principal", principal)
  }

  /// The pseudo-account under which a segment's index lists operations whose records name no
  /// accounts, such as captures. No real account can have this name.
  package static let unnamedAccounts: [UInt8] = [0]

  /// Returns one step of the operation as a payment, for endpoints that list payments. The amount
  /// may be 0.
  package func payment(of step: NamedEntry) -> PaymentDraft {
    var draft = PaymentDraft(
      id: id, amountMinorUnits: step.entry.minorUnits, currency: step.sender.currency,
      sender: step.sender.name, receiver: step.receiver.name,
      reference: reference(member: step.entry.step?.member))
    draft.principal = principal
    return draft
  }

  /// Returns the metadata that the operation gives an account.
  package func metadata(of account: AccountKey) -> Metadata? {
    members.last { $0.accounts == [account] && $0.metadata != nil }?.metadata
  }

  /// The legs of a group; otherwise the operation's own content.
  package var members: [any OperationContent] { content.members }

  /// Returns the reference that a step's entries show. It is the leg's reference, or else the
  /// group's.
  package func reference(member: Int?) -> [UInt8]? {
    member.flatMap { content.members.dropFirst($0).first?.reference } ?? content.reference
  }

  /// Returns whether the member that has made an entry is forced.
  package func isForced(_ entry: Entry) -> Bool {
    guard entry.type != .expiry else { return false }
    guard let member = entry.step?.member else { return content.isForced }
    return members.dropFirst(member).first?.isForced ?? false
  }

  /// Returns the name of the hold or payment that an entry's step refers to, or nil if it refers to
  /// none.
  package func original(of entry: Entry) -> StepName? {
    members.dropFirst(entry.step?.member ?? 0).first?.references.first?.name
  }

  /// Two operations are equal if they have the same record.
  public static func == (left: ClientOperation, right: ClientOperation) -> Bool {
    left.parts == right.parts
  }

  /// Hashes the id.
  public func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

extension ByteWriter {
  /// Appends the part of an envelope that follows the stamp, and returns the record's flags.
  mutating func envelope(
    _ id: TransactionID, principal: String?, _ scope: OperationScope?, _ valueDate: Day?
  ) -> UInt8 {
    id.encode(into: &self)
    if let principal { ClusterMember.encode(principal, into: &self) }
    scope?.encode(into: &self)
    valueDate?.encode(into: &self)
    return (id.compactBits == nil ? TransferView.flagTextID : 0)
      | (principal == nil ? 0 : TransferView.flagPrincipal)
      | (scope == nil ? 0 : OperationView.flagScope)
      | (valueDate == nil ? 0 : OperationView.flagDate)
  }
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
    operation = ClientOperation(view, in: bytes)
    stamp = view.stamp
  }
}
