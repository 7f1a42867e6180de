import Bytes
import LedgerRecords
import NIOCore
import Replica
import Testing

@testable import NodeAPI

private let fields = #""transaction_id":"t","amount":"1","sender":"a","receiver":"b""#
private let operation = #"{"type":"payment",\#(fields)}"#

/// Requests without a task, against the same requests with one.
@Suite struct ShortRequestTests {
  /// The result of the path without a task, or nil if it declines, and the response of a task.
  private func both(
    _ path: String, _ text: String = "", at node: NodeResources = ScriptedNode().resources,
    ledger: String? = nil
  ) async throws -> (short: ShortResult?, usual: HTTPAnswer) {
    let target = try EndpointTable.find(method: text.isEmpty ? "GET" : "POST", target: path)
    let body = ByteBuffer(string: text)
    var headers = RequestHeaders()
    headers.ledger = ledger
    let short: ShortResult? = await withCheckedContinuation { continuation in
      let hasBegun = node.beginShort(
        target, from: .anyone, body: body, content: .json, key: IdempotencyKey(), headers: headers
      ) { continuation.resume(returning: $0()) }
      if !hasBegun { continuation.resume(returning: nil) }
    }
    return (short, await node.answer(target, body: body, headers: headers))
  }

  @Test(arguments: [
    ("/payment", "{\(fields)}"), ("/v1/operations?entries=false", "[\(operation)]"),
    ("/v1/accounts/a?currency=EUR", ""),
  ])
  func `a usual request needs no task`(path: String, body: String) async throws {
    let (short, usual) = try await both(path, body)
    guard case .response(let response)? = short else {
      Issue.record("it needs a task")
      return
    }
    #expect(response == usual)
  }

  @Test(arguments: ["/payment", "/v1/payments", "/v1/holds", "/v1/operations"])
  func `every other outcome continues in a task, with the same response`(path: String) async throws
  {
    let results: [SubmissionResult] = [
      .duplicate(of: EventSequence(42)), .refused(.inDoubt), .refused(.unconfirmed),
      .refused(.idReused), .refused(.unavailable(.noLeader)),
      .rejected(.insufficientFunds, sequence: EventSequence(42), isRepeated: false),
    ]
    for result in results {
      var node = ScriptedNode()
      node.result = result
      node.logged = try draft("{\(fields)}").get()
      let body = path == "/v1/operations" ? "[\(operation)]" : "{\(fields)}"
      let (short, usual) = try await both(path, body, at: node.resources)
      guard case .task(let rest)? = short else {
        Issue.record("\(result) has no task")
        continue
      }
      #expect(await rest() == usual)
    }
  }

  @Test(arguments: [
    ("/v1/operations?dry_run=true", "[\(operation)]"), ("/v1/holds?dry_run=true", "{\(fields)}"),
    ("/v1/operations", "[\(operation),\(operation)]"), ("/v1/operations", "[{},\(operation)]"),
    ("/v1/operations?other=1", "[\(operation)]"), ("/payment?time=certain", "{\(fields)}"),
    ("/v1/periods/close", #"{"through":"2020-01-01"}"#), ("/v1/accounts/a?at_sequence=1", ""),
  ])
  func `an unusual request is left to a task`(path: String, body: String) async throws {
    #expect(try await both(path, body).short == nil)
  }

  @Test func `a request for another ledger is not submitted`() async throws {
    #expect(try await both("/payment", "{\(fields)}", ledger: "other").short == nil)
  }

  @Test(arguments: [0, 1])
  func `the size of the body decides`(excess: Int) async throws {
    let count = ShortRequest.byteCountMax - operation.utf8.count - 2 + excess
    let body = "[\(operation)\(String(repeating: " ", count: count))]"
    let (short, usual) = try await both("/v1/operations?entries=false", body)
    #expect((short == nil) == (excess > 0) && usual.status == 200)
  }

  @Test func `a read that is not confirmed returns its turn`() async throws {
    var scripted = ScriptedNode()
    scripted.confirmation = .unconfirmed(retryAfterSeconds: 1)
    let node = scripted.resources
    for _ in 1..<ReadBudget.Lane.request.limits.turnCount {
      try #require(node.budget.takeFreeTurn(in: .request))
    }
    guard case (.response(let response)?, let usual) = try await both("/v1/accounts/a", at: node)
    else {
      Issue.record("it needs a task")
      return
    }
    #expect(response == usual && usual.status == 503)
    #expect(node.budget.takeFreeTurn(in: .request) && !node.budget.takeFreeTurn(in: .request))
  }
}
