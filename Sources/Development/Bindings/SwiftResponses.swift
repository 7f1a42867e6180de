import NodeAPI

/// Writes the types of the responses that only the commands read.
enum SwiftResponses {
  /// Each type's name, its schema or the paths to it, and the fields that a command uses. A `?`
  /// makes a field optional although the schema requires it.
  private static let types: [(name: String, paths: String, fields: String)] = [
    ("Problem", "Problem", "error code currencies nearest"),
    ("Done", "Done", "index feature_level"),
    ("Leader", "Leader", "leader leader_id term"),
    ("Members", "Members", "leader leader_id term changing feature_level members"),
    (
      "Member", "Node",
      "id name role health peer client public_key match_index lag_batches feature_level"
    ),
    ("Rules", "Rules", "policy"),
    ("Rule", "Rules.policy", "key values value set"),
    ("Health", "Health", "node_id is_leader timestamp movement_count payments_refused"),
    (
      "Status", "Status",
      "node_id cluster role leader is_leader sandbox term commit_index applied_index"
        + " movement_count feature_level payments_refused time_offset clock peer_health members"
        + " policy stamps_refused"
    ),
    ("Refusal", "Status.payments_refused Health.payments_refused", "code reason"),
    ("Peer", "Status.peer_health", "status healthy"),
    ("RefusedStamps", "Status.stamps_refused", "node count ahead_max"),
    (
      "Clock", "Status.clock",
      "status reference correction bound drift_ppb epoch bound_growth_ppb steps pauses residual"
        + " void_after sources"
    ),
    (
      "TimeSource", "Status.clock.sources",
      "name kind verdict reason last_failure offset bound delay jitter age poll rate_ppb reach"
        + " samples used"
    ),
    ("AccessFindings", "Findings.access", "has_principals idle_permissions"),
    ("Periods", "Periods", "zone today closed_through closings"),
    ("Closing", "Periods.closings", "through zone sequence"),
    ("Currency", "Currencies.currencies", "currency decimals iso_4217 in_ledger"),
    ("Feed", "EventPage", "events next"),
    // A leg that the client may not read has no fields.
    ("Leg", "Member", "type? sender receiver account amount currency hold member final"),
    (
      "Payment", "Payment",
      "transaction_id sender receiver amount currency processed_by reference value_date timestamp"
        + " force member step event"
    ),
    ("Event", "Event", "sequence"),
    (
      "Statement", "Statement",
      "decimals opening entries uncertain open_holds sandbox_time backdated final complete"
    ),
    ("TrialBalance", "TrialBalance", "from through totals sequence ledger zone closed_by filter"),
    ("ClosedBy", "TrialBalance.closed_by", "transaction_id sequence"),
    ("Filter", "TrialBalance.filter", "prefixes accounts"),
  ]

  static var text: String {
    "// \(Bindings.notice)\n// swift-format-ignore-file\n" + types.map(declaration).joined()
  }

  private static func declaration(_ name: String, _ paths: String, _ wanted: String) -> String {
    let path = String(paths.prefix { $0 != " " })
    let all: [APISchema.Field] = path.split(separator: ".").dropFirst()
      .reduce(ResponseField.schema(String(path.prefix { $0 != "." }))) { parent, name in
        element(of: field(String(name), among: parent.fields).schema)
      }.fields
    var properties: [(names: [String], type: String)] = []
    var arguments: [String] = []
    for word in wanted.split(separator: " ") {
      let field: APISchema.Field = field(word.filter { $0 != "?" }, among: all)
      let isRequired: Bool = field.isRequired && word.last != "?"
      var type: String = swiftType(of: field.schema, at: path + "." + field.name)
      if !isRequired, type.last != "?" { type += "?" }
      if properties.last?.type != type { properties.append(([], type)) }
      properties[properties.count - 1].names.append(field.name.lowerCamelCase)
      let call: String = isRequired ? "field" : "optional"
      // The no-break space keeps a label on the line of its value.
      arguments.append("\(field.name.lowerCamelCase):\u{A0}json.\(call)(\(field.name.quoted))")
    }
    let body: String = "try self.init(\(arguments.joined(separator: ", ")))".wrapped(prefix: "    ")
    return "\npackage struct \(name)Response: Sendable {\n"
      + properties.map { "  package let \($0.names.joined(separator: ", ")): \($0.type)\n" }
      .joined()
      + "}\nextension \(name)Response: Response {\n"
      + "  package init(reading json: JSONDocument) throws(FieldError) {\n"
      + body.replacing("\u{A0}", with: " ") + "  }\n}\n"
  }

  private static func field(_ name: String, among all: [APISchema.Field]) -> APISchema.Field {
    guard let field = all.first(where: { $0.name == name }) else {
      preconditionFailure("the API has no field \(name)")
    }
    return field
  }

  /// Returns the object inside an array, a map or a nullable value.
  private static func element(of schema: APISchema) -> APISchema {
    switch schema.form {
    case .array(let item), .map(let item): element(of: item)
    case .anyOf(let all): element(of: all[0])
    case .named, .scalar, .object: schema
    }
  }

  /// An object that has no type of its own stays JSON.
  private static func swiftType(of schema: APISchema, at path: String) -> String {
    switch schema.form {
    case .scalar(let all):
      // Amounts keep their digits, and all other numbers with a fraction are seconds.
      let number: String = path.hasSuffix(".amount") ? "String" : "Seconds"
      return (["integer": "Int", "boolean": "Bool", "number": number][all[0]] ?? "String")
        + (all.contains("null") ? "?" : "")
    case .array(let item): return "[\(swiftType(of: item, at: path))]"
    case .map(let value): return "[String: \(swiftType(of: value, at: path))]"
    case .anyOf(let all): return swiftType(of: all[0], at: path) + "?"
    case .named("Operation"): return "LedgerEvent"
    case .named(let name): return swiftType(of: ResponseField.schema(name), at: name)
    case .object:
      let type = types.first { $0.paths.split(separator: " ").contains(path[...]) }
      return type.map { $0.name + "Response" } ?? "JSONDocument"
    }
  }
}
