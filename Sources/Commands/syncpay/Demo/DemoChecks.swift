import SyncpayClient
import ClusterKit
import PlainText

/// The checks that several demos share.
extension DemoStage {
  /// Checks that each node lists every acknowledged payment exactly once, and that the sender's
  /// balance equals the sum of the listed payments.
  func checkNothingLost(
    _ report: LoadReport, load: DemoLoad, on files: [NodeFile], _ narrator: Narrator
  ) async throws {
    for file in files {
      let listed = try await listed(account: load.sender, at: file)
      let ids = Set(listed.map(\.transactionID))
      let lost = report.acknowledged.keys.filter { !ids.contains($0) }
      let twice = listed.count - ids.count
      narrator.check(
        lost.isEmpty && twice == 0,
        "\(file.name): \(report.acknowledged.count - lost.count) of "
          + "\(report.acknowledged.count) acknowledged payments are in its log, and \(twice) "
          + "are there twice")
      if let example = lost.sorted().first { narrator.say("lost, for example: \(example)") }
      let amounts = listed.map { ExactAmount($0.amount) }
      let sum = amounts.compactMap { $0 }.reduce(.zero, +)
      let balance = try await balance(load.sender, at: file)
      narrator.check(
        balance + sum == .zero && amounts.allSatisfy { $0 != nil },
        "\(file.name): the balance of \(load.sender) is \(balance), which matches its "
          + ReportText.count(listed.count, "payment"))
    }
  }

  /// An account's balance at a node, all currencies added; zero if it has none.
  func balance(_ account: String, at file: NodeFile) async throws -> ExactAmount {
    try await ledger([file.address]).accounts(named: [account]).map(\.sums.balance).reduce(.zero, +)
  }

  /// Checks that payments without an answer have a definite outcome, by asking for their ids.
  func checkFate(of report: LoadReport, at file: NodeFile, _ narrator: Narrator) async throws {
    guard !report.undecided.isEmpty else {
      return narrator.check(
        report.refused.isEmpty,
        "every payment got a definite response, and \(report.refused.count) were refused")
    }
    for (id, reason) in report.undecided.sorted(by: { $0.key < $1.key }).prefix(3) {
      narrator.say("\(id) had no response: \(reason)")
    }
    var fates: [String: Int] = [:]
    for id in report.undecided.keys.sorted() {
      fates[await fate(of: id, at: file), default: 0] += 1
    }
    let definite = ["applied", "rejected", "unknown"]
    let known = definite.map { "\(fates[$0] ?? 0) \($0)" }
    narrator.check(
      fates.keys.allSatisfy(definite.contains),
      "\(report.undecided.count) payments without a response in time have a definite outcome: "
        + known.joined(separator: ", "))
  }

  /// Asks for the outcome of a payment.
  private func fate(of id: String, at file: NodeFile) async -> String {
    do {
      return try await ledger([file.address]).operation(id).map {
        $0.isApplied ? "applied" : "rejected"
      } ?? "unknown"
    } catch { return "no response" }
  }

  /// Checks that all nodes have the same balances and that these sum to zero in every currency.
  func checkLedgers(_ files: [NodeFile], _ narrator: Narrator) async throws -> LedgerTotals {
    var ledgers: [LedgerTotals] = []
    for file in files {
      let rows: [LedgerTotals.Row] = try await ledger([file.address]).accounts().reduce(into: []) {
        $0.append(($1.name, $1.currency, $1.sums.balance))
      }
      ledgers.append(LedgerTotals(rows))
    }
    let first = ledgers[0]
    narrator.check(
      ledgers.allSatisfy { $0 == first },
      "all \(files.count) nodes have the same \(first.balances.count) balances")
    narrator.check(first.sumsToZero, "every currency's balances sum to zero: \(first.sums)")
    return first
  }
}

/// Balances for comparison: by account and currency, exact, without zero balances.
struct LedgerTotals: Equatable, Sendable {
  struct Key: Hashable, Comparable, Sendable {
    let currency: String
    let account: String

    static func < (left: Key, right: Key) -> Bool {
      (left.currency, left.account) < (right.currency, right.account)
    }
  }

  typealias Row = (account: String, currency: String, balance: ExactAmount)

  let balances: [Key: ExactAmount]
  /// Number of rows that appear twice.
  let faults: Int

  init(_ rows: [Row]) {
    var balances: [Key: ExactAmount] = [:]
    var faults = 0
    for row in rows {
      let key = Key(currency: row.currency, account: row.account)
      if balances.updateValue(row.balance, forKey: key) != nil { faults += 1 }
    }
    self.balances = balances.filter { $0.value != .zero }
    self.faults = faults
  }

  private var sumsByCurrency: [(currency: String, sum: ExactAmount)] {
    Dictionary(grouping: balances, by: \.key.currency)
      .map { ($0.key, $0.value.map(\.value).reduce(.zero, +)) }
      .sorted { $0.0 < $1.0 }
  }

  var sumsToZero: Bool { faults == 0 && sumsByCurrency.allSatisfy { $0.sum == .zero } }

  var sums: String {
    sumsByCurrency.map { "\($0.sum) \($0.currency)" }.joined(separator: ", ")
  }
}
