package import Bytes
package import PlainText

/// Changes the limits, the status or the metadata of an account. What is nil stays as it is.
///
/// The record contains: currency, name; then floor, ceiling, status (u8), metadata and expected
/// version (varint), each after a u8 that is 1 if it is present. The last such u8 also has the flag
/// of a ``SpendingChange``, which follows at the end, and bit 3 for ``lifts``.
package struct ChangeAccount {
  package var account: AccountKey
  /// The account's new lower limit.
  package var floor: AccountFloor?
  /// The account's new upper limit, in minor units; `.some(nil)` removes the limit.
  package var ceiling: Int128??
  package var spending: SpendingChange?
  /// The account's new status.
  package var status: AccountStatus?
  /// Whether the new status may weaken a stricter one. Invariant: that status then restricts.
  package var lifts = false
  /// The account's new metadata, which replaces all of the old.
  package var metadata: Metadata?
  /// The version that the account must have.
  package var expectedVersion: UInt64?

  /// Creates a change that only increments the account's version.
  package init(_ account: AccountKey) { self.account = account }
}

extension ChangeAccount: EntrylessOperation {
  static var action: OperationStep.Action { .changeAccount }
  package static var kind: EventKind { .changeAccount }
  package static var name: String { "change_account" }
  package static let fieldNames = [
    "account", "currency", "floor", "ceiling", "state", "metadata", "expected_version",
    SpendingLimit.fieldName, SpendingChange.listField, "lift",
  ]
  package var accounts: [AccountKey] { [account] }
  package var limits: [Int128] { [floor?.minorUnits, ceiling ?? nil].compactMap(\.self) }
  package var rights: [OperationRight] {
    [OperationRight(role: .accounts, account: account.name, field: "account")]
  }

  private static let liftFlag: UInt8 = 8

  /// A record from below ``FeatureLevel/safeDefaults`` lacks ``lifts``, and its retry may have it.
  package var asRequested: ChangeAccount {
    var requested: ChangeAccount = self
    requested.lifts = false
    return requested
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    account = try fields.account(rules: rules)
    floor = try fields.floor(account.currency)
    if fields["ceiling"] != nil { ceiling = .some(try fields.limit("ceiling", account.currency)) }
    spending = try SpendingChange(fields, in: account.currency, ignoresEmpty: false)
    status = try fields.choice("state", of: AccountStatus.allCases, \.name)
    let lift: Bool = try fields.flag("lift") ?? false
    guard !lift || status != nil else { throw .invalid("lift", "absent without the field state") }
    // Below that level every change lifts, and the field must not raise the level.
    lifts = lift && status?.restricts == true && rules.featureLevel >= FeatureLevel.safeDefaults
    metadata = try fields.metadata()
    expectedVersion = try fields.integer("expected_version", in: 0 ... .max)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    account = try reader.account(in: bytes)
    if try reader.isPresent(in: bytes) { floor = try reader.floor(in: bytes) }
    if try reader.isPresent(in: bytes) { ceiling = .some(try reader.ceiling(in: bytes)) }
    if try reader.isPresent(in: bytes) { status = try reader.status(in: bytes) }
    if try reader.isPresent(in: bytes) { metadata = try Metadata(from: &reader, in: bytes) }
    let flags: UInt8 = try reader.choice(upTo: 1 | SpendingChange.flags | Self.liftFlag, in: bytes)
    lifts = flags & Self.liftFlag != 0
    guard !lifts || status?.restricts == true else {
      throw .invalidField("operation.lift", offset: reader.offset - 1)
    }
    if flags & 1 != 0 { expectedVersion = try reader.varint(in: bytes) }
    spending = try SpendingChange(flags: flags, mayRemove: true, from: &reader, in: bytes)
  }

  package func encode(into writer: inout ByteWriter) {
    writer.account(account)
    writer.optional(floor) { $0.floor($1) }
    writer.optional(ceiling) { $0.ceiling($1) }
    writer.optional(status) { $0.integer($1.rawValue) }
    writer.optional(metadata) { $1.encode(into: &$0) }
    writer.integer(
      UInt8(expectedVersion == nil ? 0 : 1) | (spending?.flag ?? 0) | (lifts ? Self.liftFlag : 0))
    if let expectedVersion { writer.varint(expectedVersion) }
    spending?.encode(mayRemove: true, into: &writer)
  }

  package var text: String {
    var words = ["change \(ReportText.safe(account.name)) in \(account.currency.code)"]
    words += AccountTerms.words(floor: floor, ceiling: ceiling, account.currency)
    words += spending?.words(in: account.currency) ?? []
    if let status { words.append(status.name) }
    if metadata != nil { words.append("new metadata") }
    return words.joined(separator: ", ")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.members(of: account)
    if let floor { json.member(floor: floor, account.currency, as: shown.amounts) }
    if let ceiling { json.member(ceiling: ceiling, account.currency, as: shown.amounts) }
    json.member("state", status?.name)
    if lifts { json.member("lift", true) }
    spending?.write(to: &json, account.currency, as: shown.amounts)
    metadata?.write(to: &json)
    json.member("expected_version", expectedVersion)
  }

  package static var samples: [ChangeAccount] {
    var frozen = ChangeAccount(AccountKey(name: Array("alice".utf8), currency: .usd))
    var full = frozen
    frozen.status = .frozen
    full.floor = .unlimited
    full.ceiling = .some(nil)
    full.status = .open
    full.metadata = Metadata.sample
    full.expectedVersion = 2
    var blocked: ChangeAccount = frozen
    blocked.status = .receiveOnly
    var lifted: ChangeAccount = blocked
    lifted.lifts = true
    var limited: ChangeAccount = full
    var freed: ChangeAccount = frozen
    limited.spending = .one(SpendingLimit(0, per: .month))
    freed.spending = .one(nil)
    var emptied: ChangeAccount = frozen
    emptied.spending = .all([])
    return [frozen, full, blocked, limited, freed, emptied, lifted]
  }
}

extension AccountStatus {
  /// Whether the state is the result of freezing or blocking.
  fileprivate var restricts: Bool { self == .frozen || self == .receiveOnly }

  /// Returns whether freezing or blocking with this state would weaken the present one.
  package func weakens(_ present: AccountStatus) -> Bool {
    restricts && (present == .closed || present == .frozen && self == .receiveOnly)
  }
}
