package import Bytes
package import PlainText

/// A leg of a group that changes nothing, and rejects the group unless an account is as stated.
///
/// The record contains: currency, name; then for each of ``fields`` u8 1 and a signed varint, or u8
/// 0.
package struct CheckOperation {
  /// The conditions, in the order in which they are checked.
  package static let fields: [FaultyField] = [
    .entryCount, .balanceMin, .balanceMax, .availableMin, .availableMax,
  ]

  package let account: AccountKey
  /// The expected values: a number of entries, or minor units. At least one of ``fields`` has a
  /// value.
  package let values: [FaultyField: Int128]

  package init(_ account: AccountKey, _ values: [FaultyField: Int128]) {
    self.account = account
    self.values = values
  }

  /// The conditions that the check states, in order.
  package var conditions: [(field: FaultyField, value: Int128)] {
    Self.fields.compactMap { field in values[field].map { (field, $0) } }
  }
}

extension CheckOperation: EntrylessOperation {
  static var action: OperationStep.Action { .check }
  package static var kind: EventKind { .check }
  package static var name: String { "check" }
  package static let fieldNames = ["account", "currency"] + fields.map(\.name)
  package var accounts: [AccountKey] { [account] }
  package var limits: [Int128] { conditions.map(\.value) }
  package var rights: [OperationRight] {
    [OperationRight(role: .readBalances, account: account.name, field: "account")]
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    let account = try fields.account(rules: rules)
    var values: [FaultyField: Int128] = [:]
    for field in Self.fields {
      values[field] =
        field == .entryCount
        ? try fields.integer(FieldName(field.name), in: 0 ... .max).map { Int128($0) }
        : try fields.limit(FieldName(field.name), account.currency)
    }
    guard !values.isEmpty else {
      throw .field(
        FaultyField.entryCount.name, fault: "missing",
        sentence: "A check needs at least one of " + Self.fields.map(\.name).joined(separator: ", ")
      )
    }
    self.init(account, values)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let account = try reader.account(in: bytes)
    var values: [FaultyField: Int128] = [:]
    for field in Self.fields where try reader.isPresent(in: bytes) {
      values[field] = try reader.limit(in: bytes)
    }
    guard !values.isEmpty, UInt64(exactly: values[.entryCount] ?? 0) != nil else {
      throw .invalidField("operation.check", offset: reader.offset)
    }
    self.init(account, values)
  }

  package func encode(into writer: inout ByteWriter) {
    writer.account(account)
    for field in Self.fields { writer.optional(values[field]) { $0.signedVarint128($1) } }
  }

  package var text: String {
    let words = conditions.map { field, value in
      "\(field.name) "
        + (field == .entryCount
          ? "\(value)" : Amount.text(minorUnits: value, currency: account.currency))
    }
    return (["check \(ReportText.safe(account.name)) in \(account.currency.code)"] + words)
      .joined(separator: ", ")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.members(of: account)
    for (field, value) in conditions {
      json.key(utf8: Array(field.name.utf8))
      if field == .entryCount {
        json.integer(UInt64(value))
      } else {
        json.amount(value, account.currency, as: shown.amounts)
      }
    }
  }

  package static var samples: [CheckOperation] {
    let account = AccountKey(name: Array("alice".utf8), currency: .usd)
    return [
      CheckOperation(account, [.entryCount: 3]),
      CheckOperation(
        account, [.balanceMin: -100, .balanceMax: 0, .availableMin: 1, .availableMax: 5000]),
    ]
  }
}
