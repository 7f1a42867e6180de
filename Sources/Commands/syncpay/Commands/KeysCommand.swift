import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import Bytes
import Glibc
import HybridTime
import LedgerRecords
import PlainText

/// `syncpay keys`: API keys.
struct KeysCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keys",
    abstract: "Create, list and revoke API keys.",
    discussion: Help.text(
      example: "syncpay keys create shop --days 90",
      """
      A client sends its key with every request: 'Authorization: Bearer KEY'. The commands of \
      syncpay take it from SYNCPAY_API_KEY. The cluster stores only its SHA-256.

      Exit codes: as for 'syncpay access'.
      """,
      page: "Security"),
    subcommands: [KeysCreate.self, KeysList.self, KeysRevoke.self],
    defaultSubcommand: KeysList.self)
}

/// `syncpay keys create`.
struct KeysCreate: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "create",
    abstract: "Create an API key for a principal, and print it.",
    discussion: Help.text(
      example: "syncpay keys create shop --days 90",
      """
      The key is printed once, and cannot be shown again. The principal needs rules first: see \
      'syncpay access set'.
      """,
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The principal.")
  var principal: String

  @Option(help: "Days until the key expires; default: never.")
  var days: Int?

  func validate() throws {
    guard days ?? 1 > 0, days ?? 1 <= 36_500 else {
      throw ValidationError("--days must be 1 to 36500.")
    }
  }

  func perform() async throws {
    var random = SystemRandomNumberGenerator()
    let key = APIKeyText(using: &random)
    var expires: String?
    if let days {
      let end = Int64(time(nil)) + Int64(days) * 86_400
      expires = TimeText.text(nanoseconds: end * 1_000_000_000, decimals: 0)
    }
    var fields: [JSONDocument.Member] = [
      .init(name: "action", value: "add_key"), .init(name: "principal", value: .string(principal)),
      .init(name: "id", value: .string(APIKey.text(ofID: key.id))),
      .init(name: "secret_sha256", value: .string(key.hash.hexadecimal)),
    ]
    if let expires { fields.append(.init(name: "expires", value: .string(expires))) }
    let request = NodeRequest.post("/v1/access", .object(fields))
    let answer = try await nodes.operate { try await $0.send(request) }
    switch nodes.format {
    case .table: Terminal.line(key.text)
    case .json:
      let fields: JSONDocument = ["key": .string(key.text), "answer": answer.json]
      Terminal.data(fields.description)
    }
  }
}

/// `syncpay keys list`.
struct KeysList: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List the API keys.",
    discussion: Help.text(
      example: "syncpay keys list",
      "The list has only the keys' ids, because secrets cannot be shown again.",
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws {
    try await nodes.list(
      "keys", columns: ["id", "principal", "expires"], empty: "There are no API keys.")
  }
}

/// `syncpay keys revoke`.
struct KeysRevoke: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "revoke",
    abstract: "Revoke an API key.",
    discussion: Help.text(
      example: "syncpay keys revoke 5f0c1e7ab3d94c26",
      """
      Nodes refuse it as soon as they have applied the change. A node that has known no leader for \
      5 seconds refuses all keys.
      """,
      page: "Security"))

  @OptionGroup var nodes: NodeOptions

  @Argument(help: "The key's id, or the key itself.")
  var id: String

  func perform() async throws {
    let id = APIKeyText(id).map { APIKey.text(ofID: $0.id) } ?? id
    let request = NodeRequest.post("/v1/access", ["action": "remove_key", "id": .string(id)])
    try await nodes.carryOut(request, "API key \(id) is revoked".printable)
  }
}
