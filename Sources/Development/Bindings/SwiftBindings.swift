/// Gives the Swift client's responses a property for each field that they do not store.
enum SwiftBindings {
  /// The types to extend. `own` lists the fields that the type declares itself.
  private static var types: [(name: String, fields: [ResponseField], own: String)] {
    let sums: String = ResponseField.sums.joined(separator: " ")
    return [
      (
        "LedgerAccount", ResponseField.account,
        "account currency state version metadata entry_count \(sums)"
      ),
      (
        "LedgerEntry", ResponseField.entry,
        "account currency number type other_account amount transaction_id reference"
          + " original_reference time value_date \(sums)"
      ),
      (
        "LedgerEvent", ResponseField.operation,
        "transaction_id type code duplicate force error amount"
      ),
      (
        "LedgerHold", ResponseField.hold,
        "transaction_id member state sender receiver currency amount captured remaining expires"
      ),
      (
        "LedgerStatement.Line", ResponseField.statementLine,
        "number transaction_id type other_account amount balance reference time date"
      ),
      (
        "LedgerMovements.Movement", ResponseField.movement,
        "number transaction_id date other_account amount reference end_to_end_id"
          + " payment_information_id"
      ),
    ]
  }

  static var text: String {
    let extensions: [String] = types.map { name, fields, own in
      let declared: [Substring] = own.split(separator: " ")
      let properties: [String] = fields.filter { !declared.contains($0.name[...]) }.map(property)
      return "\nextension \(name) {\n\(properties.joined())}\n"
    }
    return "// \(Bindings.notice)\n" + extensions.joined()
  }

  private static func property(_ field: ResponseField) -> String {
    let words: String = field.name.capitalizedWords
    var name: String = field.name.lowerCamelCase
    let (type, read): (String, String)
    switch field.kind {
    case .text, .time, .day:
      type = "String?"
      read = "text"
    case .integer:
      type = "Int?"
      read = "integer"
    case .amount:
      type = "ExactAmount?"
      read = "amount"
    case .metadata:
      type = "[String: String]?"
      read = "pairs"
    case .texts:
      type = "[String]?"
      read = #"all(\.text)"#
    case .spendingLimit:
      type = "LedgerSpendingLimit?"
      read = "spendingLimit"
    case .spendingLimits:
      type = "[LedgerPeriodLimit]?"
      read = #"all(\.periodLimit)"#
    case .flag:
      name = words == "Force" ? "isForced" : "is" + words
      type = "Bool"
      read = "bool == true"
    // These fields are available through the property `json`.
    case .entries, .object, .objects: return ""
    }
    let head: String = "  public var \(name): \(type) {"
    let body: String = "source[\(field.name.quoted)]?.\(read)"
    return "The field `\(field.name)`. \(field.text)".wrapped(prefix: "  /// ")
      + (head.count + body.count + 3 <= 100 ? "\(head) \(body) }\n" : "\(head)\n    \(body)\n  }\n")
  }
}
