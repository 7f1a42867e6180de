import TerminalKit
import SyncpayClient
import LedgerRecords
import Books

/// The current state of some accounts, and the rules that apply to them.
struct LedgerAccounts {
  struct Account: Equatable {
    var sums = AccountSums()
    var terms = AccountTerms()
    var allowances: Allowances?
  }

  /// A page of the list of accounts takes a node about as long as this many single reads.
  private static let pageCost: Int = 100

  private(set) var existing: [AccountKey: Account] = [:]
  private(set) var missing: Set<AccountKey> = []
  /// The accounts that the client may not read.
  private(set) var hidden: Set<AccountKey> = []

  init(_ keys: Set<AccountKey>, asking ledger: LedgerClient) async throws {
    var open: Set<AccountKey> = keys
    let isListed: Bool = try await list(&open, ledger)
    // The list of a client with credentials may leave accounts out.
    guard !isListed || ledger.hasCredentials else {
      missing = open
      return
    }
    let rest: [AccountKey] = Array(open)
    let results: [Result<LedgerAccount, LedgerClient.Refusal>] = try await concurrently(rest) {
      try await ledger.get($0.path, [("currency", $0.currency.code)], or: [403, 404])
    }
    for (key, result) in zip(rest, results) {
      switch result {
      case .success(let account): existing[key] = try Account(account, key.currency)
      case .failure(let refusal) where refusal.status == 403: hidden.insert(key)
      case .failure: missing.insert(key)
      }
    }
  }

  /// Reads the list of all accounts while that is cheaper than single reads. Returns whether it has
  /// reached the end.
  private mutating func list(_ open: inout Set<AccountKey>, _ ledger: LedgerClient) async throws
    -> Bool
  {
    let limit: Int = open.count / Self.pageCost * 1000
    guard limit > 0 else { return false }
    let currencies: [String: Currency] = Dictionary(open.map { ($0.currency.code, $0.currency) }) {
      $1
    }
    do {
      return try await ledger.forEachPage(of: "accounts", at: "/v1/accounts", limit: limit) {
        (page: [LedgerAccount], _) in
        for item in page {
          guard let currency = currencies[item.currency],
            let key = open.remove(AccountKey(name: Array(item.name.utf8), currency: currency))
          else { continue }
          existing[key] = try Account(item, currency)
        }
        return !open.isEmpty
      } == nil
    } catch ClientError.refused(403, _, _) { return false }
  }

  /// Returns the rules `accounts.open` and `accounts.overdraft`. `sender` is an account from which
  /// the client may pay.
  static func rules(sender: AccountKey, asking ledger: LedgerClient) async throws
    -> ClusterPolicy
  {
    var policy = ClusterPolicy()
    if let all: RulesResponse = try await ledger.get("/v1/policy", unless: [403]) {
      for key in AccountRules.keys {
        guard let value = try all.rule(key.name).value.flatMap(key.value) else {
          throw CommandFailure(.refused, "the node's response lacks the rule \(key.name).")
        }
        policy.set(key, to: value)
      }
      return policy
    }
    // Few clients may read the rules. A dry run from an account that does not exist shows the first
    // that is strict, and `syncpay policy strict` sets both. With credentials, the safe rules are
    // like the strict ones.
    let name: String = String(sender.text.prefix(64)) + TransactionID.random().text
    let trial: JSONDocument = [
      "sender": .string(name), "receiver": .string(sender.text),
      "amount": .string(Amount.text(minorUnits: 1, currency: sender.currency)),
      "currency": .string(sender.currency.code), "type": "payment",
      "transaction_id": .string(TransactionID.random().text),
    ]
    let item: BatchItem? = try await ledger.trials(
      of: [OperationLine(trial)], isBrief: true)[0]
    let code: String? = item?.code
    let isStrict: Bool = code == OutcomeCode.unknownAccount.name || item?.errorStatus != nil
    if isStrict { policy.set(.accountsOpen, to: 0) }
    if isStrict || code == OutcomeCode.insufficientFunds.name { policy.set(.overdraft, to: 0) }
    return policy
  }
}

extension LedgerAccounts.Account {
  /// Reads an account as a node reports it.
  init(_ account: LedgerAccount, _ currency: Currency) throws {
    func units(_ amount: ExactAmount) throws -> Int128 { try amount.minorUnits(of: currency) }
    guard let status = AccountStatus.allCases.first(where: { $0.name == account.state }) else {
      throw CommandFailure(.refused, "an account has the unknown state '\(account.state)'.")
    }
    sums.balance = try units(account.sums.balance)
    sums.heldIn = try units(account.sums.heldIn)
    sums.heldOut = try units(account.sums.heldOut)
    terms.status = status
    terms.isUnopened = account.isUnopened
    terms.ceiling = try account.ceiling.map(units)
    terms.floor =
      try account.floor.map {
        $0 == "unlimited" ? .unlimited : .amount(try units(.init(reading: .string($0))))
      } ?? .byRule
    allowances = Allowances(
      try SpendingPeriod.allCases.compactMap { period in
        guard let limit = account.spendingLimits?.first(where: { $0.per.rawValue == period.name })
        else { return nil }
        var allowance = Allowance(
          SpendingLimit(max(try units(limit.amount), 0), per: period), today: .first,
          eras: EraStarts())
        allowance.spent = max(try units(limit.spent ?? .zero), 0)
        return allowance
      })
  }
}

extension AccountKey {
  /// The path of the account's resource.
  var path: String { LedgerClient.path(of: text) }
}
