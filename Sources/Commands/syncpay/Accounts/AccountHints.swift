import TerminalKit
import SyncpayClient
import LedgerRecords
import PlainText

/// What the commands say about accounts that do not exist, and about rejections.
extension NodeOptions {
  /// Returns why an operation was not made. It is "rejected" if the ledger has decided so, and
  /// "refused" if it never reached the log.
  func verdict(_ answer: Answer, of request: NodeRequest) async -> String {
    let sentence: String = answer.sentence
    guard answer.isRejection else { return "refused: \(sentence)" }
    // The node's first words would repeat those of the caller.
    let text: String =
      sentence.firstRange(of: "rejected").map { String(sentence[$0.lowerBound...]) }
      ?? "rejected: " + sentence
    guard answer.body?["duplicate"]?.bool != true else {
      return text
        + ". That is the outcome of an earlier request, and the id is used up: to try again, "
        + "use a new id."
    }
    guard answer.body?["code"]?.text == OutcomeCode.unknownAccount.name,
      let name = answer.body?["account"]?.text,
      let sent = try? JSONDocument(parsing: request.body ?? [])
    else { return text }
    let step = answer.body?["member"]?.integer.flatMap {
      sent["operations"]?.elements?.dropFirst($0).first
    }
    let hint = try? await read { try await Self.hint(name, (step ?? sent)["currency"]?.text, $0) }
    return text + (hint.map { $0.isEmpty ? "" : "." + $0 } ?? "")
  }

  /// The maximum number of accounts that are looked up for a warning.
  private static let lookupCountMax = 200

  /// At a terminal: says which accounts the payments and holds of requests to `path` will open.
  func warnOfNewAccounts(_ bodies: some Sequence<JSONDocument>, at path: String) async {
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
    try? await read { reader in
      for (name, currency, body) in named.prefix(Self.lookupCountMax) {
        guard let hint = try await Self.hint(name, currency, reader) else { continue }
        let trial = try await reader.answer(
          .post(path + "?dry_run=true", body), or: [400, 403, 409])
        guard trial.isSuccess, trial.body?["duplicate"]?.bool == false else { continue }
        Terminal.complain(
          "warning: this opens the account '\(name)' in \(currency).\(hint)".printable)
      }
    }
  }

  /// Returns a hint about a mistyped account, starting with a space, or an empty text if no name is
  /// similar. Returns nil if the account exists or the client may not read it.
  private static func hint(_ name: String, _ currency: String?, _ reader: Reader) async throws
    -> String?
  {
    let answer = try await reader.answer(
      "/v1/accounts/" + name.queryEncoded, [("currency", currency), ("nearest", "true")],
      or: [400, 403, 404])
    guard answer.status == 404 else { return nil }
    let others = answer.body?["currencies"]?.elements?.compactMap(\.text) ?? []
    guard others.isEmpty else {
      return " '\(name)' has \(others.joined(separator: ", ")); name it with --currency."
    }
    return answer.body?["nearest"]?.text.map { " The nearest name is '\($0)'." } ?? ""
  }
}
