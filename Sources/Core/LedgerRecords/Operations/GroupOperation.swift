package import Bytes
package import PlainText

/// Applies all of its members or none. Each sees the effects of those before it.
///
/// The record contains: u8 count, with bit 7 set if the total follows as a ``DecimalAmount``; each
/// member as u8 kind and its content; u8 1 and the reference, or u8 0; metadata.
package struct GroupOperation {
  /// The maximum number of members.
  package static let memberCountMax = 64
  /// The maximum size of a group's content in bytes. The rest of a record's size limit is left for
  /// the envelope.
  static let byteCountMax = 60_000
  private static let totalFlag: UInt8 = 0x80
  /// The types that a member may have.
  package static let memberTypes = EventKind.allCases.filter(mayBeMember).compactMap(
    \.operationType)

  private static func mayBeMember(_ kind: EventKind) -> Bool {
    kind != .group && kind != .defineCurrency && kind != .closePeriod && kind != .annotate
  }

  /// 1 to ``memberCountMax`` operations of ``memberTypes``.
  package private(set) var members: [any OperationContent]
  /// The amount that the legs with a ``RestAmount`` share. Invariant: it is nil if there are none.
  package private(set) var total: DecimalAmount?
  /// The client's free text, which is nil rather than empty.
  package var reference: [UInt8]?
  /// The client's metadata, which is nil rather than empty.
  package var metadata: Metadata?

  package init(_ members: [any OperationContent], total: DecimalAmount? = nil) {
    precondition((total != nil) == members.contains { $0.rest != nil })
    self.members = members
    self.total = total
  }
}

extension GroupOperation: OperationContent {
  package static var kind: EventKind { .group }
  package static var name: String { "group" }
  package static let fieldNames = ["operations", "reference", "metadata", "total"]
  package var accounts: [AccountKey] { members.flatMap(\.accounts) }
  package var rights: [OperationRight] { members.flatMap(\.rights) }
  package var references: [OperationReference] { members.flatMap(\.references) }
  package var stepCountMax: Int { members.reduce(0) { $0 + $1.stepCountMax } }

  package var asRequested: GroupOperation {
    var requested = self
    requested.members = members.map { $0.asRequested }
    return requested
  }

  package static func == (left: Self, right: Self) -> Bool { left.payload == right.payload }
  package func hash(into hasher: inout Hasher) { hasher.combine(payload) }

  package static func write(
    _ fields: OperationFields, rules: PaymentRules, into writer: inout ByteWriter
  ) throws(OperationError) {
    guard let value = fields.given("operations") else { throw .missing("operations") }
    guard case .objects(let legs) = value, case let count = legs.count,
      (1...memberCountMax).contains(count)
    else { throw .invalid("operations", "an array of 1 to \(memberCountMax) objects") }
    let start: Int = writer.count
    // The total comes first in the record, but an error in a leg is reported first.
    let total = Result { () throws(OperationError) in try fields.decimal("total") }
    encode(count: count, total: (try? total.get()) ?? nil, into: &writer)
    for (place, leg) in legs.objects.enumerated() {
      do throws(OperationError) {
        let type: RequestType = try leg.type(among: RequestType.members)
        writer.integer(type.kind.rawValue)
        try leg.write(as: type, rules: rules, into: &writer)
      } catch { throw .member(place, error) }
    }
    try check(total.get(), of: legs, rules)
    try encode(reference: fields.reference(), fields.givenMetadata(), into: &writer)
    guard writer.count - start <= byteCountMax else {
      throw .field(
        "operations", fault: "too_large",
        sentence: "A group may take at most \(Self.byteCountMax) bytes in the log; shorten its "
          + "references and metadata")
    }
  }

  /// Checks that the total and the legs need each other, and that new money stays within the
  /// node's maximum amount. Only the ledger knows the currency of a capture or a refund.
  private static func check(
    _ total: DecimalAmount?, of legs: OperationFields, _ rules: PaymentRules
  )
    throws(OperationError)
  {
    let shared: [OperationFields] = legs.objects.filter { $0.word("amount") == "rest" }
    guard let total else {
      guard !shared.isEmpty else { return }
      throw .field(
        "total", fault: "missing",
        sentence: #"Field total is missing; a leg with the amount "rest" needs it"#)
    }
    guard !shared.isEmpty else {
      throw .invalid("total", #"absent unless a leg has the amount "rest""#)
    }
    for leg in shared where leg.given("sender") != nil {
      let currency: Currency = try leg.currency(rules: rules)
      let limit: Int128 = rules.amountLimit(currency)
      guard total.wholeMinorUnits(of: currency) > limit else { continue }
      throw .amount(
        field: "total", fault: "too_large",
        sentence: "Field total must be at most "
          + "\(Amount.text(minorUnits: limit, currency: currency)) \(currency.code), like an amount"
      )
    }
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    var members: [any OperationContent] = []
    let texts = try Self.read(&reader, in: bytes) { type, _, _, reader throws(DecodeError) in
      members.append(try type.init(from: &reader, in: bytes))
      return members.last?.rest != nil
    }
    total = texts.total
    self.members = members
    reference = texts.reference.text(in: bytes)
    metadata = Metadata(texts.metadata, in: bytes)
  }

  package static func readSteps(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) {
    _ = try readStepsAndTexts(from: &reader, in: bytes, take)
  }

  /// Reads the steps like `readSteps`, and also returns the positions of the group's own reference
  /// and metadata.
  static func readStepsAndTexts(
    from reader: inout ByteReader, in bytes: borrowing RawSpan, _ take: (OperationStep) -> Void
  ) throws(DecodeError) -> (reference: RecordRange, metadata: RecordRange) {
    let texts = try read(&reader, in: bytes) { type, place, total, reader throws(DecodeError) in
      var isRest: Bool = false
      try type.readSteps(from: &reader, in: bytes) { step in
        var step = step
        step.member = place
        isRest = step.rest != nil
        if isRest { step.content = total }
        take(step)
      }
      return isRest
    }
    return (texts.reference, texts.metadata)
  }

  /// Reads a group. `member` reads the content of each member, and gets its position and that of
  /// the total. It returns whether the member has a ``RestAmount``.
  private static func read(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan,
    member: (any OperationContent.Type, UInt8, RecordRange, inout ByteReader) throws(DecodeError) ->
      Bool
  ) throws(DecodeError) -> (reference: RecordRange, metadata: RecordRange, total: DecimalAmount?) {
    let start = reader.offset
    let first: UInt8 = try reader.integer(UInt8.self, in: bytes)
    let count: UInt8 = first & ~totalFlag
    guard count <= memberCountMax else { throw .invalidField("operation.choice", offset: start) }
    let total: DecimalAmount? = first == count ? nil : try DecimalAmount(from: &reader, in: bytes)
    let totalRange = RecordRange(start + 1..<reader.offset)
    var hasRest: Bool = false
    for place in 0..<count {
      guard let kind = EventKind(rawValue: try reader.integer(UInt8.self, in: bytes)),
        mayBeMember(kind), let type = kind.operationType
      else { throw .invalidField("operation.member", offset: reader.offset - 1) }
      if try member(type, place, totalRange, &reader) { hasRest = true }
    }
    let texts = (try reader.reference(in: bytes), try Metadata.check(&reader, in: bytes))
    guard count > 0, hasRest == (total != nil), reader.offset - start <= byteCountMax else {
      throw .invalidField("operation.group", offset: start)
    }
    return (texts.0, texts.1, total)
  }

  package func encode(into writer: inout ByteWriter) {
    Self.encode(count: members.count, total: total, into: &writer)
    for member in members {
      writer.integer(type(of: member).kind.rawValue)
      member.encode(into: &writer)
    }
    Self.encode(reference: reference, metadata, into: &writer)
  }

  private static func encode(count: Int, total: DecimalAmount?, into writer: inout ByteWriter) {
    writer.integer(UInt8(count) | (total == nil ? 0 : totalFlag))
    total?.encode(into: &writer)
  }

  private static func encode(
    reference: (some RequestText)?, _ metadata: Metadata?, into writer: inout ByteWriter
  ) {
    writer.optional(reference) { $0.text($1) }
    (metadata ?? Metadata()).encode(into: &writer)
  }

  package var text: String {
    "group\(total.map { " with a total of \($0.text)" } ?? ""): "
      + members.map(\.text).joined(separator: "; ")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("operations", list: members.indices) { json, place in
      guard !shown.hiddenMembers.contains(place) else { return json.hidden() }
      let steps = shown.steps.filter { $0.entry.step?.member == place }
      json.object {
        $0.member("type", type(of: members[place]).name)
        members[place].write(
          to: &$0, shown.isRequest ? shown : ShownFields(shown.amounts, steps: steps))
      }
    }
    // With the visible legs, the total would disclose what the hidden ones took.
    if shown.hiddenMembers.isEmpty {
      total?.write("total", in: totalCurrency(shown), to: &json, as: shown.amounts)
    }
    json.member("reference", utf8: reference)
    metadata?.write(to: &json)
  }

  private func totalCurrency(_ shown: ShownFields) -> Currency? {
    guard let first = members.firstIndex(where: { $0.rest != nil }) else { return nil }
    let step: NamedEntry? = shown.steps.first { $0.entry.step?.member == first }
    return (members[first].transfer?.sender ?? step?.sender)?.currency
  }

  package static var samples: [GroupOperation] {
    func samples<Content: OperationContent>(_: Content.Type) -> [any OperationContent] {
      Content.samples
    }
    var all = GroupOperation(memberTypes.flatMap { samples($0) })
    all.reference = Array("order".utf8)
    all.metadata = Metadata.sample
    let fee = PaymentOperation.samples[1].limited(to: 0)
    let total = DecimalAmount(minorUnits: 8000, decimals: 2)
    var capture: CaptureOperation = CaptureOperation.samples[0]
    capture.rest = .nothing
    var refund: RefundOperation = RefundOperation.samples[0]
    refund.rest = .atMost(total)
    let paid: PaymentOperation = PaymentOperation.samples[0].asking(.atMost(total))
    let shared: [any OperationContent] = [paid, HoldOperation(fee.asking(.whole)), capture, refund]
    return [
      GroupOperation([PaymentOperation.samples[0], fee]), all, GroupOperation(shared, total: total),
    ]
  }
}
