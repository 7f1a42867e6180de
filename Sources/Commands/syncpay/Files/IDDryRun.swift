import TerminalKit
import SyncpayClient
import LedgerRecords
import PaymentFiles

/// Asks the cluster in dry runs what it knows of ids. That needs only the right to pay.
struct IDDryRun: Sendable {
  enum Finding: Sendable {
    /// No operation has the id, or the client cannot check it.
    case unknown
    /// The same payment already has the id.
    case same(FileOutcome)
    /// A different operation already has the id.
    case other

    var isKnown: Bool { if case .unknown = self { false } else { true } }
  }

  /// The maximum number of operations of a request.
  private static let countMax = 1000

  let reader: Reader

  /// Checks the operations' ids in dry runs. Precondition: the ids are distinct.
  func findings(_ operations: [[UInt8]]) async throws -> [Finding] {
    try await items(operations).map { $0.map(Self.finding) ?? .unknown }
  }

  /// Checks the ids of payments, without their metadata.
  func findings(of payments: [ReadPayment]) async throws -> [Finding] {
    try await findings(payments.map { $0.operation(hasMetadata: false) })
  }

  /// Returns what a dry run says of each operation, or nil if the nodes cannot be asked for it.
  /// `isBrief` means that the items need no id, no entries and no reason for a rejection.
  func items(_ operations: [[UInt8]], isBrief: Bool = false) async throws -> [JSONDocument?] {
    var items = [JSONDocument?]()
    var countMax = Self.countMax
    // Brief items differ in little but their ids, so few must be parsed.
    var parsed: [ArraySlice<UInt8>: JSONDocument] = [:]
    while items.count < operations.count {
      let part: ArraySlice<[UInt8]> = operations[items.count...].prefix(countMax)
      let request: NodeRequest = .operations(part, isDry: true, isBrief: isBrief)
      let answer: Answer = try await reader.answer(request, or: [413])
      guard answer.isSuccess else {
        // No node takes a single payment that is too long.
        if part.count == 1 { items.append(nil) }
        countMax = part.count == 1 ? Self.countMax : (part.count + 1) / 2
        continue
      }
      let lines: [ArraySlice<UInt8>] = answer.bytes.split(separator: UInt8(ascii: "\n"))
      let found: [JSONDocument] = lines.compactMap { line in
        guard isBrief, let rest = BriefItem(line)?.rest else {
          return try? JSONDocument(parsing: Array(line))
        }
        if parsed[rest] == nil { parsed[rest] = try? JSONDocument(parsing: "{".utf8 + Array(rest)) }
        return parsed[rest]
      }
      guard found.count == part.count, lines.count == part.count else {
        throw CommandFailure(.unreachable, "the response to a dry run does not match the request.")
      }
      if let item = found.first(where: { $0["http_status"]?.integer ?? 200 >= 500 }) {
        throw CommandFailure(
          .unreachable, "the ids cannot be checked: \(item.reason). Run the command again.")
      }
      items += found
    }
    return items
  }

  private static func finding(_ item: JSONDocument) -> Finding {
    let code: String? = item["code"]?.text
    guard item["duplicate"]?.bool == true else {
      return code == OutcomeCode.idReused.name ? .other : .unknown
    }
    return .same(
      code == "applied"
        ? .made(isRepeated: true) : .refused(reason: FileOutcome.usedUp + item.reason))
  }
}
