package import Bytes
package import PlainText

/// Opens an account with its limits.
///
/// Record: currency, name, floor, ceiling, metadata.
package struct OpenAccount {
  /// The new account.
  package var account: AccountKey
  /// Its lower limit.
  package var floor = AccountFloor.byRule
  /// Its upper limit, minor units.
  package var ceiling: Int128?
  /// Never empty.
  package var metadata: Metadata?

  /// Opens an account without limits of its own.
  package init(_ account: AccountKey) { self.account = account }
}

extension OpenAccount: EntrylessOperation {
  static var action: OperationStep.Action { .openAccount }
  package static var kind: EventKind { .openAccount }
  package static var name: String { "open_account" }
  package static let fieldNames = ["account", "currency", "floor", "ceiling", "metadata"]
  package var accounts: [AccountKey] { [account] }
  package var limits: [Int128] { [floor.minorUnits, ceiling].compactMap(\.self) }
  package var rights: [OperationRight] {
    [OperationRight(role: .accounts, account: account.name, field: "account")]
  }

  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    account = try fields.account(rules: rules)
    floor = try fields.floor(account.currency) ?? .byRule
    ceiling = try fields.limit("ceiling", account.currency)
    metadata = try fields.givenMetadata()
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    account = try reader.account(in: bytes)
    floor = try reader.floor(in: bytes)
    ceiling = try reader.ceiling(in: bytes)
    let read = try Metadata(from: &reader, in: bytes)
    metadata = read.isEmpty ? nil : read
  }

  package func encode(into writer: inout ByteWriter) {
    writer.account(account)
    writer.floor(floor)
    writer.ceiling(ceiling)
    (metadata ?? Metadata()).encode(into: &writer)
  }

  package var text: String {
    let limits = AccountTerms.words(
      floor: floor == .byRule ? nil : floor, ceiling: ceiling.map { $0 }, account.currency)
    return (["open \(ReportText.safe(account.name)) in \(account.currency.code)"] + limits)
      .joined(separator: ", ")
  }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.members(of: account)
    json.member(floor: floor, account.currency, as: shown.amounts)
    json.member(ceiling: ceiling, account.currency, as: shown.amounts)
    metadata?.write(to: &json)
  }

  package static var samples: [OpenAccount] {
    var full = OpenAccount(AccountKey(name: Array("Zoë".utf8), currency: .usd))
    (full.floor, full.ceiling, full.metadata) = (.amount(-5_000), 100_000, Metadata.sample)
    return [OpenAccount(AccountKey(name: Array("alice".utf8), currency: .usd)), full]
  }
}

extension AccountTerms {
  /// The limits that are not nil, for people.
  static func words(floor: AccountFloor?, ceiling: Int128??, _ currency: Currency) -> [String] {
    func text(_ units: Int128) -> String {
      Amount.text(minorUnits: units, currency: currency)
    }
    let lower: String? =
      switch floor {
      case nil: nil
      case .byRule: "floor by the rule"
      case .unlimited: "no floor"
      case .amount(let units): "floor \(text(units))"
      }
    let upper = ceiling.map { $0.map { "ceiling \(text($0))" } ?? "no ceiling" }
    return [lower, upper].compactMap { $0 }
  }
}
