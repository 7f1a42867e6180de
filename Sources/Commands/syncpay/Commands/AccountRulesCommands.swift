import ArgumentParser
import CommandKit
import LedgerRecords
import PlainText
import SyncpayClient
import TerminalKit

/// `syncpay policy safe`.
struct PolicySafe: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "safe",
    abstract: "Keep opened accounts apart from all others, and forbid their overdrafts.",
    discussion: Help.text(
      example: "syncpay policy safe",
      """
      Sets accounts.open to safe, and accounts.overdraft to no. An account that was never opened \
      can then trade only with others of its kind, and only in requests without credentials. These \
      are the rules of a new ledger.
      """,
      page: "API"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws { try await nodes.set(.safe) }
}

/// `syncpay policy strict`.
struct PolicyStrict: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "strict",
    abstract: "Require that accounts are opened, and forbid overdrafts.",
    discussion: Help.text(
      example: "syncpay policy strict",
      """
      Sets accounts.open and accounts.overdraft to no. A payment then creates no account. An \
      account that may be negative, such as that of a bank, needs a floor of its own: syncpay \
      accounts set bank --floor unlimited
      """,
      page: "API"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws { try await nodes.set(.strict) }
}

/// `syncpay policy lenient`.
struct PolicyLenient: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "lenient",
    abstract: "Let payments create any account, and overdraw those without a floor.",
    discussion: Help.text(
      example: "syncpay policy lenient",
      """
      Sets accounts.open and accounts.overdraft to yes. A payment from a mistyped name then \
      succeeds, so choose this only if your application checks all names itself.
      """,
      page: "API"))

  @OptionGroup var nodes: NodeOptions

  func perform() async throws { try await nodes.set(.lenient) }
}

extension AccountRules {
  /// Sets the rules, and returns the last response.
  func set(with client: OperatorClient) async throws -> WithJSON<DoneResponse> {
    var answers: [WithJSON<DoneResponse>] = []
    for (key, value) in values {
      let body: JSONDocument = ["key": .string(key.name), "value": .string(key.text(of: value))]
      answers.append(try await client.send(.post("/v1/policy", body)))
    }
    return answers[answers.count - 1]
  }
}

extension NodeOptions {
  fileprivate func set(_ rules: AccountRules) async throws {
    let texts: [String] = rules.values.map { "\($0.name) is \($0.text(of: $1))" }
    show(
      done: try await operate { try await rules.set(with: $0) }, texts.joined(separator: " and "))
    if rules != .lenient { await warnOfOverdrafts() }
  }

  /// Names the negative accounts without a floor, which cannot pay once overdrafts are forbidden.
  func warnOfOverdrafts() async {
    var first: [String] = []
    var count: Int = 0
    do {
      try await withLedger { ledger in
        let rules: RulesResponse = try await ledger.get("/v1/policy")
        let sparesUnopened: Bool =
          try rules.rule(PolicyKey.accountsOpen.name).value == AccountRules.safe.rawValue
        for try await account in ledger.accounts()
        where account.floor == nil && account.sums.available < .zero
          && !(sparesUnopened && account.isUnopened)
        {
          count += 1
          let line: String = "  \(account.name)  \(account.sums.available)  \(account.currency)"
          if first.count < 100 { first.append(line.printable) }
        }
      }
    } catch {
      let reason: String = CommandFailure(any: error).message
      return Terminal.complain(
        "warning: negative accounts without a floor can no longer pay. They cannot be listed:"
          + " \(reason)"
      )
    }
    guard count > 0 else { return }
    Terminal.complain("warning: these negative accounts have no floor, so they can no longer pay:")
    first.forEach(Terminal.note)
    if count > first.count {
      Terminal.note("  … and \(ReportText.grouped(count - first.count)) more")
    }
    Terminal.note(
      "To let one pay again: syncpay accounts set NAME --currency CODE --floor unlimited")
  }
}
