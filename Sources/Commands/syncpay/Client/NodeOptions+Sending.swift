import CommandKit
import LedgerRecords
import PlainText
import Synchronization
import SyncpayClient
import TerminalKit

extension NodeOptions {
  /// Makes an operation, or tries it if `isDry` is set, and shows the response. Throws unless it is
  /// applied. `given` is the id that the user has chosen.
  func make(_ fields: JSONDocument, id given: String?, isDry: Bool) async throws {
    let id: String = given ?? TransactionID.random().text
    let body: JSONDocument = fields.setting(["transaction_id"], to: .string(id))
    let seeds: [NodeAddress] = try addresses()
    let noun: String = body["type"] == "payment" ? "payment" : "operation"
    let advice: String =
      "\(noun) may or may not have been made. Run the same command again with --id \(id): it is "
      + "made at most once."
    await warnOfNewAccounts([body])
    if given == nil, !isDry {
      Terminal.note("Transaction id: \(id) (to retry, pass it as --id: it is made only once)")
    }
    let interruption = Interruption.onEnd {
      if !isDry { Terminal.complain("interrupted; the " + advice) }
    }
    defer { Interruption.forget(interruption) }
    let delivery: Delivery<BatchItem> = try await withClient { http in
      await LedgerClient(http, seeds: seeds, timeout: timeoutDuration)
        .deliver([OperationLine(body)], BatchOptions(isDry: isDry, hasEntries: true)).deliveries[0]
    }
    let subject: String = isDry ? "it would be" : "\(id) was"
    switch delivery.result {
    case .success(let item) where item.isApplied:
      if !isDry {
        Terminal.cleanUp.withLock { $0 = { Terminal.complain("the \(noun) \(id) was made.") } }
      }
      show(operation: item.document)
    case .success(let item):
      if format == .json { Terminal.line(item.document.description) }
      let leg: Int? = body["type"] == "group" ? item.document["member"]?.integer : nil
      let place: String = leg.map { " at leg \($0) (counted from 0)" } ?? ""
      throw CommandFailure(
        .refused, "\(subject) rejected\(place): \(item.reason)" + (await hint(on: item, of: body)))
    case .failure(.refused(let status, let code, let message)):
      let whole: JSONDocument = ["error": .string(message), "code": .string(code)]
      if format == .json { Terminal.line((delivery.item?.document ?? whole).description) }
      // These refusals come before the node looks the id up.
      let isUnchecked: Bool = given != nil && !isDry && [401, 403, 413].contains(status)
      throw CommandFailure(
        .refused,
        "\(subject) refused: \(message) (\(code))"
          + (isUnchecked ? ". An earlier \(noun) with this id may still have been applied." : ""))
    case .failure(.inDoubt(_, let cause)), .failure(.unavailable(let cause)):
      guard !isDry else { throw CommandFailure(.unreachable, "no response: \(cause).") }
      guard !delivery.attempts.isInDoubt else {
        throw CommandFailure(.unreachable, "no definite response (\(cause)). The " + advice)
      }
      throw CommandFailure(
        .unreachable,
        given == nil
          ? "the \(noun) was not made: no node accepted it (\(cause))."
          : "this command did not make the \(noun): no node accepted it (\(cause)). An earlier one "
            + "with the id \(id) may have: run it again for a definite response; it is made at "
            + "most once.")
    case .failure(let error): throw error
    }
  }
}
