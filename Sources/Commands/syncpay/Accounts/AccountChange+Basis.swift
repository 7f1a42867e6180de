import LedgerRecords
import PlainText
import SyncpayClient
import TerminalKit

extension AccountChange {
  /// What a change that depends on the account starts from.
  struct Basis {
    /// The account, or the first request for a retry. It is nil if the read was refused.
    let body: JSONDocument?
    /// Whether the ledger has an operation with the command's id. A retry must repeat that request,
    /// whatever has happened to the account since.
    let isRetry: Bool

    /// The version that the change must expect.
    var version: UInt64? {
      body?[isRetry ? "expected_version" : "version"]?.text.flatMap { UInt64($0) }
    }
  }

  /// Reads the account. Throws if a node refuses that with another status than these.
  func basis(tolerating statuses: [Int] = []) async throws -> Basis {
    try await basis(at: name.path, [("currency", name.currency ?? "USD")], tolerating: statuses)
  }

  /// Reads any resource as the basis.
  func basis(at path: String, _ query: [(String, String?)], tolerating statuses: [Int] = [])
    async throws -> Basis
  {
    do {
      return try await operation.nodes.read { given in
        var reader: Reader = given
        reader.isPatient = true
        if let id = operation.id {
          let first = try await reader.answer(
            "/v1/operations/" + id.queryEncoded, [], or: [403, 404])
          if first.isSuccess { return Basis(body: first.body, isRetry: true) }
        }
        let answer: Answer = try await reader.answer(
          path, query + [("consistency", "linearizable")], or: statuses)
        return Basis(body: answer.isSuccess ? answer.body : nil, isRetry: false)
      }
    } catch let failure as CommandFailure {
      let earlier: String? = operation.id.map {
        " An earlier request with the id \($0) may have applied it."
      }
      throw CommandFailure(
        failure.reason,
        "this command did not apply the operation: \(failure.message)\(earlier ?? "")")
    }
  }
}
