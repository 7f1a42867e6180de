import TerminalKit
import SyncpayClient
import ArgumentParser
import LedgerRecords
import PlainText

/// Blocks or freezes an account, without lifting a stricter state by accident.
struct AccountRestriction: ParsableArguments {
  @OptionGroup var change: AccountChange

  @Flag(help: "Change the state even if that lifts a freeze or reopens a closed account.")
  var lift: Bool = false

  @Flag(help: "Change the accounts of this name in all their currencies, atomically.")
  var allCurrencies: Bool = false

  func validate() throws {
    guard !allCurrencies || change.name.currency == nil && change.expectedVersion == nil else {
      throw ValidationError(
        "--all-currencies cannot be combined with --currency or --expected-version.")
    }
  }

  func make(_ wanted: AccountStatus) async throws {
    guard !allCurrencies else { return try await makeForAll(wanted) }
    let version: UInt64? = lift ? nil : try await checkedVersion(before: wanted)
    try await change.make(
      [("state", .string(wanted.name)), ("lift", lift ? .bool(true) : nil)], version: version)
  }

  /// Changes all accounts of the name in one group. Those with a stricter state keep it.
  private func makeForAll(_ wanted: AccountStatus) async throws {
    let name: String = NameText.trimmed(change.name.account)
    let accounts: [AccountChange.Basis] = try await change.bases(inAllCurrencies: true)
    guard (1...GroupOperation.memberCountMax).contains(accounts.count) else {
      throw CommandFailure(
        .refused,
        "\(name.printable) has \(accounts.count) accounts that this client can read, and"
          + " --all-currencies changes 1 to \(GroupOperation.memberCountMax). Nothing was changed.")
    }
    let legs: [JSONDocument] = accounts.map { account in
      let present: AccountStatus = account.state ?? wanted
      let state: AccountStatus = !lift && wanted.weakens(present) ? present : wanted
      return JSONDocument(present: [
        ("type", "change_account"), ("account", .string(name)),
        ("currency", account.currency.map { .string($0) }),
        ("state", .string(state.name)), ("lift", lift ? .bool(true) : nil),
        ("expected_version", lift ? nil : account.version.map { .number("\($0)") }),
      ])
    }
    try await change.operation.make("group", [("operations", .array(legs))])
  }

  /// Throws if the account has a stricter state. Returns the version that the change must expect,
  /// so that a state which somebody sets meanwhile is not lifted either. The ledger checks that
  /// too, but not until an upgrade is finalized.
  private func checkedVersion(before wanted: AccountStatus) async throws -> UInt64? {
    // The node explains any refusal of the read when it gets the change.
    let basis: AccountChange.Basis? = try await change.bases(tolerating: [400, 403, 404]).first
    guard basis?.isRetry == false, let state = basis?.state, wanted.weakens(state) else {
      return basis?.version
    }
    throw CommandFailure(
      .refused,
      "\(change.name.account.printable) is \(state.name), which is stricter than \(wanted.name), so"
        + " nothing was changed. To "
        + (state == .frozen ? "lift the freeze" : "reopen it") + " as \(wanted.name), add --lift.")
  }
}
