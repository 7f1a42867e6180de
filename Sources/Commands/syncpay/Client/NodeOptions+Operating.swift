import TerminalKit
import SyncpayClient
import CommandKit

extension NodeOptions {
  /// Runs the body with a client of these nodes.
  func operate<Result>(_ body: (OperatorClient) async throws -> Result) async throws -> Result {
    try await withClient { client in
      let view = try await reachOne(client)
      guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
      // Only the given socket may accept changes; the members that were found through it do not.
      let sockets = try addresses().filter(\.isSocket)
      return try await body(
        OperatorClient(
          client: client, nodes: sockets.isEmpty ? view.nodes : sockets, timeout: timeoutDuration))
    }
  }

  /// Reads a resource of the cluster, from the leader if it responds.
  func look<Value: Response>(_ path: String) async throws -> Value {
    try await operate { try await $0.look(path) }
  }

  /// Sends a request until it is carried out, and prints the result.
  func carryOut(_ request: NodeRequest, _ sentence: String) async throws {
    show(done: try await operate { try await $0.send(request) }, sentence)
  }

  /// Prints the response to a request that was carried out.
  func show(done answer: WithJSON<DoneResponse>, _ sentence: String) {
    switch format {
    case .table: Terminal.line("\(sentence) (as of index \(answer.value.index)).")
    case .json: Terminal.line(answer.json.description)
    }
  }
}
