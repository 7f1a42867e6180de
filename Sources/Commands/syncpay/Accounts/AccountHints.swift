import TerminalKit
import SyncpayClient
import LedgerRecords
import PlainText

/// What the commands say about accounts that do not exist, and about rejections.
extension NodeOptions {
  /// Returns advice on the rejection of an operation, to append to its reason.
  func hint(on item: BatchItem, of sent: JSONDocument) async -> String {
    guard !item.isDuplicate else {
      return ". That is the outcome of an earlier request, and the id is used up: to try again, "
        + "use a new id."
    }
    let rejection: JSONDocument = item.document
    guard item.code == OutcomeCode.unknownAccount.name, let name = rejection["account"]?.text
    else { return "" }
    let step = rejection["member"]?.integer.flatMap {
      sent["operations"]?.elements?.dropFirst($0).first
    }
    let hint = try? await withLedger {
      try await Self.hint(name, (step ?? sent)["currency"]?.text, $0)
    }
    return hint.map { $0.isEmpty ? "" : "." + $0 } ?? ""
  }

  /// The maximum number of accounts that are looked up for a warning.
  private static let lookupCountMax = 200

  /// At a terminal: says which accounts the payments and holds of some operations will open.
  func warnOfNewAccounts(_ bodies: some Sequence<JSONDocument>) async {
    guard Terminal.isProgressShown else { return }
    var seen = Set<[String]>()
    var named = [(name: String, currency: String, in: JSONDocument)]()
    for body in bodies {
      for step in body["operations"]?.elements ?? [body] {
        let currency = step["currency"]?.text ?? Currency.usd.code
        for field in ["account", "sender", "receiver"] {
          guard let name = step[field]?.text, seen.insert([name, currency]).inserted,
            field != "account"
          else { continue }
          named.append((name, currency, body))
        }
      }
      if named.count > Self.lookupCountMax { break }
    }
    guard !named.isEmpty else { return }
    // The operation itself reports a cluster that does not respond.
    try? await withLedger { ledger in
      for (name, currency, body) in named.prefix(Self.lookupCountMax) {
        guard let hint = try await Self.hint(name, currency, ledger) else { continue }
        let trials = try await ledger.trials(of: [OperationLine(body)], isBrief: true)
        guard let trial = trials[0], trial.isApplied, !trial.isDuplicate else { continue }
        Terminal.complain(
          "warning: this opens the account '\(name)' in \(currency).\(hint)".printable)
      }
    }
  }

  /// Returns a hint about a mistyped account, starting with a space, or an empty text if no name is
  /// similar. Returns nil if the account exists or the client may not read it.
  private static func hint(_ name: String, _ currency: String?, _ ledger: LedgerClient) async throws
    -> String?
  {
    let result: Result<LedgerAccount, LedgerClient.Refusal> = try await ledger.get(
      LedgerClient.path(of: name), [("currency", currency), ("nearest", "true")],
      or: [400, 403, 404])
    guard case .failure(let refusal) = result, refusal.status == 404 else { return nil }
    if let others = refusal.problem.currencies, !others.isEmpty {
      return " '\(name)' has \(others.joined(separator: ", ")); name it with --currency."
    }
    return refusal.problem.nearest.map { " The nearest name is '\($0)'." } ?? ""
  }
}
