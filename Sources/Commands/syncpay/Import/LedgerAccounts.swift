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

  init(_ keys: Set<AccountKey>, asking reader: Reader) async throws {
    var open: Set<AccountKey> = keys
    let isListed: Bool = try await list(&open, reader)
    // The list of a client with credentials may leave accounts out.
    guard !isListed || reader.client.hasCredentials else {
      missing = open
      return
    }
    let rest: [AccountKey] = Array(open)
    let requests = rest.lazy.map { NodeRequest.get($0.path, [("currency", $0.currency.code)]) }
    try await reader.forEachAnswer(to: requests, or: [403, 404]) { place, answer in
      switch answer.status {
      case 403: hidden.insert(rest[place])
      case 404: missing.insert(rest[place])
      default: existing[rest[place]] = try Account(answer.body ?? .null, rest[place].currency)
      }
    }
  }

  /// Reads the list of all accounts while that is cheaper than single reads. Returns whether it has
  /// reached the end.
  private mutating func list(_ open: inout Set<AccountKey>, _ reader: Reader) async throws -> Bool {
    var pagesLeft: Int = open.count / Self.pageCost
    guard pagesLeft > 0,
      try await reader.answer("/v1/accounts", [("limit", "1")], or: [403]).isSuccess
    else { return false }
    let currencies: [String: Currency] = Dictionary(open.map { ($0.currency.code, $0.currency) }) {
      $1
    }
    try await reader.forEachPage(of: "accounts", at: "/v1/accounts", [("limit", "1000")]) { page in
      for item in page {
        guard let currency = currencies[item["currency"]?.text ?? ""],
          let key = open.remove(
            AccountKey(name: Array((item["account"]?.text ?? "").utf8), currency: currency))
        else { continue }
        existing[key] = try Account(item, currency)
      }
      pagesLeft -= 1
      return pagesLeft >= 0 && !open.isEmpty
    }
    return pagesLeft >= 0
  }

  /// Returns the rules `accounts.open` and `accounts.overdraft`. `sender` is an account from which
  /// the client may pay.
  static func rules(sender: AccountKey, asking reader: Reader) async throws
    -> ClusterPolicy
  {
    var policy = ClusterPolicy()
    let query: [(String, String?)] = [("consistency", Consistency.linearizable.rawValue)]
    if let all = try await reader.answer("/v1/policy", query, or: [403]).body?["policy"]?.elements {
      for key in AccountRules.keys {
        let text: String? = all.first { $0["key"]?.text == key.name }?["value"]?.text
        guard let value = text.flatMap(key.value) else {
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
    let item: BatchItem? = try await reader.ledger.trials(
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
  init(_ json: JSONDocument, _ currency: Currency) throws(CommandFailure) {
    func units(_ name: String, in object: JSONDocument? = nil) -> Int128? {
      (object ?? json)[name]?.text.flatMap { Amount.units(of: $0, decimals: currency.exponent) }
    }
    guard let balance = units("balance"), let heldIn = units("held_in"),
      let heldOut = units("held_out"),
      let status = AccountStatus.allCases.first(where: { $0.name == json["state"]?.text })
    else {
      throw CommandFailure(.refused, "the node's response is not an account in \(currency.code).")
    }
    sums.balance = balance
    sums.heldIn = heldIn
    sums.heldOut = heldOut
    terms.status = status
    terms.isUnopened = json["opened"]?.bool == false
    terms.ceiling = units("ceiling")
    terms.floor =
      json["floor"] == "unlimited" ? .unlimited : units("floor").map { .amount($0) } ?? .byRule
    let limits: [JSONDocument] = json[SpendingChange.listField]?.elements ?? []
    allowances = Allowances(
      SpendingPeriod.allCases.compactMap { period in
        guard let limit = limits.first(where: { $0["per"]?.text == period.name }),
          let most = units("amount", in: limit)
        else { return nil }
        var allowance = Allowance(
          SpendingLimit(max(most, 0), per: period), today: .first, eras: EraStarts())
        allowance.spent = max(units("spent", in: limit) ?? 0, 0)
        return allowance
      })
  }
}

extension AccountKey {
  /// The path of the account's resource.
  var path: String { "/v1/accounts/" + text.queryEncoded }
}
