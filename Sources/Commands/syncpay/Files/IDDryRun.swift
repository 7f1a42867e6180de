import CommandKit

/// Asks the cluster in dry runs what it knows of ids. That needs only the right to pay.
struct IDDryRun: Sendable {
  enum Finding: Sendable {
    /// No operation has the id, or this one cannot be asked for.
    case unknown
    /// The same payment has it.
    case same(FileOutcome)
    /// Another operation has it.
    case other

    var isKnown: Bool { if case .unknown = self { false } else { true } }
  }

  /// Most operations of a request.
  private static let countMax = 1000

  let reader: Reader

  /// Precondition: the operations have different ids.
  func findings(_ operations: [[UInt8]]) async throws -> [Finding] {
    var (findings, countMax) = ([Finding](), Self.countMax)
    while findings.count < operations.count {
      let part = operations[findings.count...].prefix(countMax)
      let request = NodeRequest(
        method: "POST", path: "/v1/operations?dry_run=true",
        body: [UInt8(ascii: "[")] + part.joined(separator: [UInt8(ascii: ",")]) + [
          UInt8(ascii: "]")
        ])
      let answer = try await reader.answer(request, or: [404, 413])
      guard answer.isSuccess else {
        // Nodes before 1.2.0 have no such route, and no node takes a single payment that is too
        // long.
        if answer.status == 404 || part.count == 1 { findings += part.map { _ in .unknown } }
        countMax = part.count == 1 ? Self.countMax : (part.count + 1) / 2
        continue
      }
      guard let items = answer.body?.elements, items.count == part.count else {
        throw CommandFailure(.unreachable, "the answer to a dry run does not fit the request.")
      }
      findings += try items.map(Self.finding)
    }
    return findings
  }

  private static func finding(_ item: JSONDocument) throws(CommandFailure) -> Finding {
    let code = item["code"]?.text ?? ""
    let reason = "\(item["error"]?.text ?? "") (\(code))"
    guard item["http_status"]?.integer ?? 200 < 500 else {
      throw CommandFailure(
        .unreachable, "the ids cannot be checked: \(reason). Run the command again.")
    }
    guard item["duplicate"]?.bool == true else {
      return code == "transaction_id_reused" ? .other : .unknown
    }
    return .same(
      code == "applied" ? .made(isRepeated: true) : .refused(reason: FileOutcome.usedUp + reason))
  }
}
