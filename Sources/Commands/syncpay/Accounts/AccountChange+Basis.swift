import CommandKit
import LedgerRecords
import PlainText
import SyncpayClient
import TerminalKit

extension AccountChange {
  /// What a change that depends on an account starts from: the account, or for a retry the first
  /// request. A retry must repeat that request, whatever has happened to the account since.
  struct Basis {
    let currency: String?
    let state: AccountStatus?
    /// The version that the change must expect.
    let version: UInt64?
    let metadata: [JSONDocument.Member]
    let isRetry: Bool

    fileprivate init(_ json: JSONDocument, isRetry: Bool) throws(FieldError) {
      currency = try json.optional("currency")
      let name: String? = isRetry ? try json.optional("state") : try json.field("state") as String
      state = AccountStatus.allCases.first { $0.name == name }
      let number: Int? =
        isRetry ? try json.optional("expected_version") : try json.field("version") as Int
      version = number.map { UInt64(clamping: $0) }
      metadata = json["metadata"]?.members ?? []
      self.isRetry = isRetry
    }
  }

  /// Reads the account, or those of its name in all currencies. Returns none if a node refuses
  /// that with one of these statuses.
  func bases(inAllCurrencies isAll: Bool = false, tolerating statuses: [Int] = []) async throws
    -> [Basis]
  {
    do {
      return try await operation.nodes.withLedger { ledger in
        if let id = operation.id, let first = try await ledger.readableOperation(id) {
          return try first.legs().map { try Basis($0.json, isRetry: true) }
        }
        let found: JSONDocument? = try await ledger.get(
          isAll ? "/v1/accounts" : name.path,
          isAll
            ? [("account", NameText.trimmed(name.account))]
            : [("currency", name.currency ?? "USD")],
          unless: statuses)
        let accounts: [JSONDocument] =
          try found.map { isAll ? try $0.field("accounts") : [$0] } ?? []
        return try accounts.map { try Basis($0, isRetry: false) }
      }
    } catch {
      let failure = CommandFailure(any: error)
      let earlier: String? = operation.id.map {
        " An earlier request with the id \($0) may have applied it."
      }
      throw CommandFailure(
        failure.reason,
        "this command did not apply the operation: \(failure.message)\(earlier ?? "")")
    }
  }
}
