import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText
import SyncpayClient
import TerminalKit

/// The command `syncpay resend`.
struct ResendCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "resend", abstract: "Send the operations that a restore has lost again.",
    discussion: Help.text(
      example: "syncpay resend lost.jsonl",
      """
      The file has one request on each line, as 'syncpay-audit diff --resend' writes it. They are \
      sent in batches and in their order, and each is applied at most once, so you can run the \
      command again.

      A rejection uses up its id, and later operations may depend on the rejected one. So each \
      batch is tried in a dry run first, and the command stops before a request that would fail, \
      or whose balancing would take another amount than its expected_amounts. Remove the cause \
      or that line, and run it again.
      """,
      page: "Recovery"))
  private static let batchCountMax: Int = 500

  @Argument(help: "The file of requests; - for standard input.")
  var file: String

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    let batches: [[LostRequest]]
    do { batches = try read() } catch {
      throw CommandFailure(.usage, error.text(outcome: "Nothing was sent."))
    }
    var counts: (applied: Int, repeated: Int) = (0, 0)
    defer {
      let result: JSONDocument = [
        "applied": .number("\(counts.applied)"), "applied_before": .number("\(counts.repeated)"),
      ]
      Terminal.line(
        nodes.format == .json
          ? result.description
          : "\(ReportText.count(counts.applied, "operation")) applied, and \(counts.repeated) "
            + "before this run.")
    }
    try await nodes.withLedger { ledger in
      for batch in batches { try await send(batch, ledger, &counts) }
    }
  }

  /// Sends the requests of a batch up to the first that would fail, and throws if there is one.
  private func send(
    _ requests: [LostRequest], _ ledger: LedgerClient, _ counts: inout (applied: Int, repeated: Int)
  ) async throws {
    let batch: [FilePayment] = requests.map(\.payment)
    let trial = try await ledger.trials(of: batch.map(\.operation), isBrief: false)
    let obstacles: [String?] = zip(requests, trial).map { $0.obstacle(in: $1) }
    let goodCount: Int = obstacles.prefix { $0 == nil }.count
    let (outcomes, refusal) = await ledger.pay(Array(batch.prefix(goodCount)))
    var failure: CommandFailure? = refusal
    for (request, outcome) in zip(batch, outcomes) {
      switch outcome {
      case .made(isRepeated: true?): counts.repeated += 1
      case .made: counts.applied += 1
      case .refused(let reason, _), .rejected(let reason):
        Terminal.complain("\(request.place) was not applied: \(reason)".printable)
        failure = failure ?? CommandFailure(.refused, "no later batch was sent.")
      case .undecided(let reason, _):
        failure =
          failure
          ?? CommandFailure(
            .unreachable,
            "\(request.place) has no definite outcome: \(reason). Run the same command again.")
      }
    }
    if let failure { throw failure }
    guard goodCount < batch.count, let obstacle = obstacles[goodCount] else { return }
    throw CommandFailure(
      .refused,
      "\(batch[goodCount].place) \(obstacle). It and the later lines were not sent. Remove the "
        + "cause or that line, and run this again.")
  }

  /// Reads and checks the whole file, and divides it into batches.
  private func read() throws(FileFault) -> [[LostRequest]] {
    let input: FileInput = try HostInput(file).input
    var bytes: [UInt8] = []
    while case let piece = try input.read(bytes.count), !piece.isEmpty { bytes += piece }
    var batches: [[LostRequest]] = []
    var last: (barrier: String?, byteCount: Int) = (nil, 0)
    let lines = bytes.trimmingPrefix([0xef, 0xbb, 0xbf])
      .split(separator: 0x0a, omittingEmptySubsequences: false)
    for (number, line) in zip(1..., lines) where line.contains(where: { $0 > 0x20 }) {
      guard let request = try? JSONDocument(parsing: Array(line)),
        request["transaction_id"]?.text != nil, let type = request["type"]?.text
      else {
        throw FileFault(
          file: file,
          "has no request in line \(number). Each line must be a JSON object in UTF-8, with a "
            + "type and a transaction_id.")
      }
      // A node checks these against its ledger before it logs their batch.
      let barrier: String? = [DefineCurrency.name, Annotation.name, ClosePeriod.name].first {
        $0 == type
      }
      if batches.last?.count ?? .max >= Self.batchCountMax || barrier != last.barrier
        || last.byteCount + line.count > BatchSize.byteCountMax
      {
        batches.append([])
        last = (barrier, 0)
      }
      last.byteCount += line.count
      batches[batches.count - 1].append(LostRequest(request, line: number))
    }
    return batches
  }
}

/// One line of the file.
private struct LostRequest {
  let payment: FilePayment
  /// For each leg, the amount that its balancing is to take, or null.
  let expected: [JSONDocument]

  init(_ request: JSONDocument, line: Int) {
    let name: String = OperationRequest.expectedName.description
    let body = JSONDocument.object((request.members ?? []).filter { $0.name != name })
    payment = FilePayment(line: line, operation: OperationLine(body))
    expected = request[name]?.elements ?? []
  }

  /// Says why the request must not be sent, given the result of its dry run.
  func obstacle(in item: BatchItem?) -> String? {
    guard let item, item.isApplied else { return "would fail: \(item?.reason ?? "no response")" }
    guard !item.isDuplicate, !expected.isEmpty else { return nil }
    let trial: JSONDocument = item.document
    for (leg, wanted) in zip(trial["operations"]?.elements ?? [trial], expected) {
      guard let wanted = wanted.text, leg["amount"]?.text != wanted else { continue }
      return "would take \(leg["amount"]?.text ?? "an unknown amount") instead of "
        + "\(ReportText.safe(Array(wanted.utf8))), because a balance or an open hold differs"
    }
    return nil
  }
}

extension FilePayment {
  fileprivate var place: String { "line \(line) (\(operation.id.printable))" }
}
