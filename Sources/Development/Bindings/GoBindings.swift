import LedgerRecords

/// The Go client's codes, tables and structs of responses, formatted as `gofmt` does.
enum GoBindings {
  private struct Record {
    let name: String
    let text: String
    let fields: [ResponseField]
    /// The released declarations that differ from the rules, by the names of their fields.
    var declared: [String: String] = [:]
    /// The optional fields that a release writes as JSON even if they are empty.
    var written: [String] = []
    /// The fields that no response has, with their comments.
    var own: [(text: String, declaration: String)] = []
  }

  private static var entry: Record {
    let listed: [ResponseField] = ResponseField.entry
    let others: [ResponseField] = ResponseField.statementLine.filter { line in
      !listed.contains { $0.name == line.name }
    }
    return Record(
      name: "Entry", text: "is the change of one account by one posting, and its sums after that.",
      fields: listed + others,
      declared: ["sequence": "Sequence uint64", "member": "Member json.Number"],
      written: ["reference", "time"])
  }

  private static var event: Record {
    Record(
      name: "Event",
      text: "is an operation with its outcome, or an expiry. The fields that it lacks are zero.",
      fields: ResponseField.operation,
      declared: [
        "error": "Message string", "event": "Log json.RawMessage", "member": "Member *int",
        "timeout_seconds": "TimeoutSeconds int", "final": "Final *bool",
        "decimals": "Decimals *uint8", "floor": "Floor json.RawMessage",
        "ceiling": "Ceiling json.RawMessage", "spending_limit": "SpendingLimit json.RawMessage",
      ],
      written: [
        "error", "sender", "receiver", "amount", "currency", "reference", "metadata", "unchecked",
      ],
      own: [
        ("Its event in the log; 0 in a dry run.", #"Sequence uint64 `json:"sequence"`"#),
        (
          "In the feed: where to continue after it.", #"Position string `json:"position,omitzero"`"#
        ),
        (
          "The text that it was read from, also with the fields of later versions.",
          #"JSON json.RawMessage `json:"-"`"#
        ),
      ])
  }

  private static var records: [Record] {
    [
      Record(
        name: "Account",
        text: "is one name in one currency. Floor and Ceiling are empty if it has none.",
        fields: ResponseField.account,
        declared: ["account": "Name string", "floor": "Floor Amount"]),
      Record(
        name: "SpendingLimit",
        text: "is the most that an account may spend in each day, week, month or year.",
        fields: ResponseField.spendingLimit),
      entry, event,
      Record(
        name: "HoldState",
        text:
          "is reserved money. Member is its position if a group has made it, and Expires is zero"
          + " if it never expires.",
        fields: ResponseField.hold,
        declared: ["member": "Member *int", "timeout_seconds": "TimeoutSeconds int"],
        written: ["member"]),
      Record(
        name: "Movement", text: "is an entry that moved money, with its day in the books.",
        fields: ResponseField.movement),
    ]
  }

  static var text: String {
    let codes: [OutcomeCode] = Bindings.outcomes.filter(\.isRejection)
    let width: Int = codes.map(\.name.capitalizedWords.count).max() ?? 0
    let constants: [String] = codes.map {
      let name: String = $0.name.capitalizedWords
      return
        "\tCode\(name)\(String(repeating: " ", count: width - name.count)) = \($0.name.quoted)\n"
    }
    return """
      // \(Bindings.notice)

      package syncpay

      import (
      \t"encoding/json"
      \t"time"
      )

      // The codes of the ledger's rules, as in a [RejectedError]. A node that can tell before it
      // logs the operation gives some of them in a [RefusedError]. Later versions add codes.
      const (
      \(constants.joined()))

      // outcomeCodes has the codes by their numbers in receipts.
      var outcomeCodes = \(table(Bindings.outcomes.map { ($0.rawValue, $0.name) }))

      // recordKinds has the types of operations by the kinds of their records.
      var recordKinds = \(table(Bindings.recordKinds))

      // postingTypes has the types of postings by their numbers in receipts.
      var postingTypes = []string{\(Bindings.postingTypes.map(\.quoted).joined(separator: ", "))}

      """ + records.map(declaration).joined()
  }

  private static func table(_ rows: [(UInt8, String)]) -> String {
    let lines: [String] = rows.map { "\t\($0):\($0 < 10 ? "  " : " ")\($1.quoted),\n" }
    return "map[byte]string{\n" + lines.joined() + "}"
  }

  /// Fields are separated by empty lines, so that `gofmt` aligns nothing.
  private static func declaration(_ record: Record) -> String {
    let hasSums: Bool = record.fields.contains { $0.name == "balance" }
    let fields: [(text: String, declaration: String)] = record.fields
      .filter { !ResponseField.sums.contains($0.name) }.map { field in
        let isWritten: Bool =
          field.isAlways || record.written.contains(field.name)
          || field.isRequired && record.name != "Entry"
        let declared: String =
          record.declared[field.name] ?? "\(field.name.capitalizedWords) \(type(of: field))"
        return (field.text, declared + #" `json:"\#(field.name)\#(isWritten ? "" : ",omitzero")"`"#)
      }
    let members: [String] = (fields + record.own).map {
      $0.text.wrapped(prefix: "\t// ") + "\t\($0.declaration)\n"
    }
    return "\n" + "\(record.name) \(record.text)".wrapped(prefix: "// ")
      + "type \(record.name) struct {\n"
      + ((hasSums ? ["\tSums\n"] : []) + members).joined(separator: "\n") + "}\n"
  }

  private static func type(of field: ResponseField) -> String {
    switch field.kind {
    case .text, .day: "string"
    case .integer: field.isRequired ? "uint64" : "*uint64"
    case .flag: "bool"
    case .amount: "Amount"
    case .time: "time.Time"
    case .metadata: "Metadata"
    case .texts: "[]string"
    case .entries: "[]Entry"
    case .spendingLimit: "*SpendingLimit"
    case .spendingLimits: "[]SpendingLimit"
    case .object: "json.RawMessage"
    case .objects: "[]json.RawMessage"
    }
  }
}
