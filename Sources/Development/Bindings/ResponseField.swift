import NodeAPI

/// A field of a response, as far as the clients' types tell fields apart.
struct ResponseField {
  enum Kind {
    case text, integer, flag, amount, time, day
    /// An object of texts.
    case metadata
    /// An array of texts.
    case texts
    case entries, spendingLimit, spendingLimits
    /// Any other object, or an array of these. The clients pass them on as JSON.
    case object, objects
  }

  let name: String
  let kind: Kind
  /// Whether every response has the member, perhaps as null.
  let isRequired: Bool
  let isNullable: Bool
  /// The field's description, which may be empty.
  let text: String

  /// Whether every response has a value.
  var isAlways: Bool { isRequired && !isNullable }

  static var entry: [ResponseField] { fields(of: schema("Entry")) }
  static var operation: [ResponseField] { fields(of: schema("Operation")) }
  static var account: [ResponseField] { fields(of: schema("Account")) }
  static var hold: [ResponseField] { fields(of: schema("Hold")) }
  static var spendingLimit: [ResponseField] { fields(of: schema("SpendingLimit")) }
  static var statementLine: [ResponseField] { fields(ofList: "entries", in: "Statement") }
  static var movement: [ResponseField] { fields(ofList: "movements", in: "MovementPage") }

  /// The sums of an account, for which each client has a type of its own.
  static let sums: [String] = ["balance", "available", "received", "sent", "held_in", "held_out"]

  static func schema(_ name: String) -> APISchema {
    guard let found = APISchema.answers.first(where: { $0.0 == name }) else {
      preconditionFailure("the API has no schema \(name)")
    }
    return found.1
  }

  private static func fields(of schema: APISchema) -> [ResponseField] {
    schema.fields.map(ResponseField.init)
  }

  private static func fields(ofList name: String, in page: String) -> [ResponseField] {
    guard
      case .array(let item)? = schema(page).fields.first(where: { $0.name == name })?.schema.form
    else { preconditionFailure("\(page) has no list \(name)") }
    return fields(of: item)
  }

  private init(_ field: APISchema.Field) {
    let schema: APISchema = field.schema
    name = field.name
    isRequired = field.isRequired
    var types: [String] = []
    if case .scalar(let all) = schema.form { types = all }
    let isLimit: Bool = name == "spending_limit"
    isNullable = types.contains("null") || isLimit
    // Every amount has the same remark about its decimals.
    let remark: String = schema.text == APISchema.money.text ? "" : schema.text
    text = remark.isEmpty ? "" : remark + "."
    kind =
      switch (schema.meaning, schema.form) {
      case (.amount, _): .amount
      case (.time, _): .time
      case (.day, _): .day
      case (nil, .scalar): types[0] == "integer" ? .integer : types[0] == "boolean" ? .flag : .text
      case (nil, .map): .metadata
      case (nil, .array(let item)): Self.kind(ofList: item)
      case (nil, .named), (nil, .object), (nil, .anyOf): isLimit ? .spendingLimit : .object
      }
  }

  private static func kind(ofList item: APISchema) -> Kind {
    if case .scalar = item.form { return .texts }
    if case .named("Entry") = item.form { return .entries }
    if case .named("SpendingLimit") = item.form { return .spendingLimits }
    return .objects
  }
}
