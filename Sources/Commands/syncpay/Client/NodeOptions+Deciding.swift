import TerminalKit
import SyncpayClient
import CommandKit
import PlainText
import Synchronization

extension NodeOptions {
  /// Sends an operation until it is applied, and returns the response. Throws if it is refused, or
  /// if the time is up. `isNew` means that this command has made the id. `noun` says what the user
  /// calls it.
  func decide(
    _ request: NodeRequest, id: String, isNew: Bool, noun: String
  ) async throws -> (answer: Answer, tries: Int) {
    _ = try addresses()
    let verb = noun == "payment" ? "paid" : "made"
    if isNew {
      Terminal.note("Transaction id: \(id) (to retry, pass it as --id: it is \(verb) only once)")
    }
    let interruption = Interruption.onEnd {
      Terminal.complain(
        "interrupted; the \(noun) may or may not have been made. Run the same command again"
          + " with --id \(id): it is made at most once.")
    }
    defer { Interruption.forget(interruption) }
    let (result, tries) = try await send(request, id: id)
    switch result {
    case .acknowledged(let answer):
      Terminal.cleanUp.withLock { $0 = { Terminal.complain("the \(noun) \(id) was made.") } }
      return (answer, tries)
    case .refused(let answer):
      if format == .json { Terminal.line(answer.text.printable) }
      // These refusals come before the node looks the id up.
      let isUnchecked = !isNew && [401, 403, 413].contains(answer.status)
      throw CommandFailure(
        .refused,
        "\(id) was " + (await verdict(answer, of: request))
          + (isUnchecked ? ". An earlier \(noun) with this id may still have been applied." : ""))
    case .undecided(let reason, mayBeMade: false):
      let why =
        tries == 0
        ? "no node responds (\(reason))" : "no node accepted it in \(tries) attempts (\(reason))"
      throw CommandFailure(
        .unreachable,
        isNew
          ? "the \(noun) was not made: \(why)."
          : "this command did not make the \(noun): \(why). An earlier one with the id "
            + "\(id) may have: run it again for a definite response; it is made at most once.")
    case .undecided(let reason, mayBeMade: true):
      throw CommandFailure(
        .unreachable,
        """
        no definite response after \(tries) attempts (\(reason)). The \(noun) may or may not have \
        been made. Run the same command again with --id \(id): it is made at most once.
        """)
    }
  }

  /// Sends an operation to the nodes in turn, until one gives a definite answer or the time is up.
  func send(_ request: NodeRequest, id: String) async throws -> (PaymentResult, tries: Int) {
    try await withClient { client in
      let start = ContinuousClock.now
      let view = try await reachOne(client)
      guard !view.nodes.isEmpty else {
        return (PaymentResult.undecided(reason: view.silence, mayBeMade: false), tries: 0)
      }
      let left = timeoutDuration - (ContinuousClock.now - start)
      var payer = Payer(client: client, nodes: view.nodes, policy: RetryPolicy(total: left))
      payer.refresh = { left in
        let again = try? await reach(client, within: left)
        return again.flatMap { $0.isSameCluster(as: view) ? $0.nodes : nil } ?? []
      }
      return await payer.send(request, id: id)
    }
  }

  /// Runs `body` with a reader for the nodes.
  func read<Result>(_ body: (Reader) async throws -> Result) async throws -> Result {
    try await withClient { client in
      let view = try await reach(client)
      guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
      return try await body(Reader(client: client, nodes: view.nodes, timeout: timeoutDuration))
    }
  }
}
