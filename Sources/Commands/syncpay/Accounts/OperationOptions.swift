import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText

/// The options of every command that makes an operation.
struct OperationOptions: ParsableArguments {
  /// The end of these commands' help.
  static let discussion = """
    The request is retried with the same id until it has a definite outcome, and is applied at \
    most once.

    Exit codes: 0 applied; 1 refused or rejected, with the reason; 2 no definite response in time: \
    run the command again with the printed --id; 64 invalid command line.
    """

  @OptionGroup var nodes: NodeOptions

  @Option(help: "The transaction id. Pass the same id to retry safely.")
  var id: String?

  @Flag(help: "Show what would happen now, and change nothing.")
  var dryRun = false

  /// Makes an operation of a type with the fields that are not nil, and shows the response.
  func make(
    _ type: String, _ fields: [(String, JSONDocument?)], id stated: String? = nil,
    amounts: AmountOptions? = nil
  ) async throws {
    let body = JSONDocument(present: [("type", .string(type))] + fields)
    let typed = TypedFields(nodes: nodes, mark: amounts?.decimalMark)
    try await nodes.make(typed.checked(body), id: id ?? stated, isDry: dryRun)
  }
}

extension NodeOptions {
  /// Shows the response about an operation.
  func show(operation answer: JSONDocument) {
    guard format == .table else { return Terminal.data(answer.description) }
    func text(_ name: String) -> String { answer[name]?.text ?? "" }
    let sequence = answer["event"]?["sequence"]?.text
    let outcome: String = text("code") == "applied" ? "applied" : "rejected"
    let status =
      sequence.map { "\(outcome), sequence \($0)" } ?? "would be \(outcome); nothing was changed"
    Terminal.line(
      ("\(text("transaction_id"))  \(text("type"))  \(status)"
        + (answer["duplicate"]?.bool == true ? "; it was recorded before" : "")).printable)
    let shown = ["transaction_id", "type", "status", "code", "duplicate", "event", "entries"]
    let fields = (answer.members ?? []).filter {
      !shown.contains($0.name) && !["error", "field", "operations"].contains($0.name)
    }
    func words(_ fields: [JSONDocument.Member]) -> String {
      fields.map { "\($0.name) \($0.cell)" }.joined(separator: ", ").printable
    }
    if !fields.isEmpty { Terminal.line("  " + words(fields)) }
    for (place, member) in (answer["operations"]?.elements ?? []).enumerated() {
      Terminal.line("  \(place): " + words(member.members ?? []))
    }
    if let error = answer["error"]?.text {
      Terminal.line("  \(error) (\(text("code")))".printable)
    }
    if let entries = answer["entries"]?.elements, !entries.isEmpty {
      show(entries, columns: ["account", "number", "amount", "balance", "available", "currency"])
    }
  }

  /// Shows objects as a table with these members, or as JSON lines. The table also has those
  /// of `ifPresent` that some row has.
  func show(_ rows: [JSONDocument], columns usual: [String], ifPresent: [String] = []) {
    let columns: [String] =
      usual
      + ifPresent.filter { name in !usual.contains(name) && rows.contains { $0[name] != nil } }
    guard format == .table else {
      for row in rows { Terminal.data(row.description) }
      return
    }
    let numbers = [
      "number", "sequence", "amount", "balance", "available", "received", "sent", "floor",
      "ceiling", "accounts", "decimals", "entry_count", "version", "captured", "remaining",
    ]
    var table = TextTable(columns.map { .init($0, numbers.contains($0) ? .right : .left) })
    for row in rows { table.add(columns.map { (row[$0]?.cell ?? "-").printable }) }
    Terminal.show(table)
  }
}

extension JSONDocument.Member {
  /// The value as display text, with spending limits put into words.
  var cell: String {
    guard [SpendingLimit.fieldName, SpendingChange.listField].contains(name), value != .null else {
      return value.cell
    }
    let all: [String] = (value.elements ?? [value]).map { limit in
      "\(limit["amount"]?.cell ?? "") per \(limit["per"]?.cell ?? "")"
        + (limit["restore_released"]?.bool == true ? ", restores released" : "")
        + (limit["spent"].map { ", \($0.cell) spent, resets \(limit["resets"]?.cell ?? "")" } ?? "")
    }
    return all.isEmpty ? "-" : all.joined(separator: "; ")
  }
}

extension JSONDocument {
  /// The value in a table.
  var cell: String { self == .null ? "-" : text ?? description }

  /// Creates an object of the fields that are not nil.
  init(present fields: [(String, JSONDocument?)]) {
    self = .object(fields.compactMap { name, value in value.map { Member(name: name, value: $0) } })
  }

  /// Creates an object of pairs that were typed as `key=value`. Returns nil if there are none.
  init?(metadata pairs: [String]) throws {
    guard !pairs.isEmpty else { return nil }
    self = .object(
      try pairs.map { pair in
        guard let mark = pair.utf8.firstIndex(of: UInt8(ascii: "=")) else {
          throw ValidationError("--metadata must be KEY=VALUE; it is '\(pair.printable)'.")
        }
        return Member(
          name: String(decoding: pair.utf8[..<mark], as: UTF8.self),
          value: .string(String(decoding: pair.utf8[mark...].dropFirst(), as: UTF8.self)))
      })
  }
}

extension Optional where Wrapped: CustomStringConvertible {
  /// The value in a table.
  var cell: String { self?.description ?? "-" }
}
