package import Bytes
package import PlainText

/// Adds a currency that ISO 4217 does not have, such as points.
///
/// The record contains: the currency.
package struct DefineCurrency {
  /// The new currency.
  package let currency: Currency

  package init(_ currency: Currency) { self.currency = currency }
}

extension DefineCurrency: EntrylessOperation {
  static var action: OperationStep.Action { .defineCurrency }
  package static var kind: EventKind { .defineCurrency }
  package static var name: String { "define_currency" }
  package static let fieldNames = ["currency", "decimals"]
  package var definedCurrency: Currency? { currency }
  package var rights: [OperationRight] {
    [OperationRight(role: .accounts, account: nil, field: "currency")]
  }

  /// Only the receiving node compares the code with ISO 4217: a log must have the same outcomes
  /// under every edition of that table.
  package init(_ fields: OperationFields, rules: PaymentRules) throws(OperationError) {
    guard let code = try fields.text("currency") else { throw .missing("currency") }
    guard let decimals = try fields.integer("decimals", in: 0...UInt64(Currency.exponentMax))
    else { throw .missing("decimals") }
    guard (try? Currency(iso4217: code.span.bytes)) == nil,
      let currency = Currency(code: code, exponent: Int(decimals))
    else {
      throw .invalid(
        "currency",
        "a code outside ISO 4217, with 2 to 15 capital letters, digits or _, beginning "
          + "with a letter"
      )
    }
    self.currency = currency
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    currency = try reader.currency(in: bytes)
  }

  package func encode(into writer: inout ByteWriter) { writer.currency(currency) }

  package var text: String { "define \(currency.code) with \(currency.exponent) decimals" }

  package func write(to json: inout JSONWriter, _ shown: ShownFields) {
    json.member("currency", currency.code)
    json.member("decimals", currency.exponent)
  }

  package static var samples: [DefineCurrency] {
    [Currency(letters: (80, 84, 83), exponent: 0), .wideSample].compactMap {
      $0.map(DefineCurrency.init)
    }
  }
}
