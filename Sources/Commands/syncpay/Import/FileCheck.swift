import TerminalKit
import SyncpayClient
import LedgerRecords
import Books
import Ledger
import PaymentFiles
import PlainText

/// Checks a whole file against the ledger's present state, and changes nothing.
///
/// Dry runs decide what does not depend on earlier rows: ids, permissions, closed days and a node's
/// limits. A dry run forgets the parts before it, so a `PaymentForecast` decides the rest.
final class FileCheck {
  enum Purpose: Equatable {
    /// For `pay --file`: a rejected row moves nothing, and the other rows are still paid.
    case payment
    /// For `import`: nothing is sent until all rows pass, so each is checked as if the earlier ones
    /// were applied.
    case history(opensAccounts: Bool, mayForce: Bool)
  }

  /// What a dry run says of a row.
  fileprivate enum Verdict: Sendable {
    case new, made
    /// The current state of the row's accounts would cause a rejection.
    case stoppedByAccount(OutcomeCode)
    case problem(code: String, reason: String)
  }

  private(set) var findings: LedgerFindings
  let accounts: LedgerAccounts
  /// The stated balances, with the rows that the ledger lacks.
  private(set) var balances: BalanceCheck?
  private let purpose: Purpose
  private let hasPrincipal: Bool
  /// The accounts that must be opened before the first row is sent.
  private(set) var accountsToOpen: [AccountKey] = []
  /// The missing accounts that the forecast takes for opened, although nobody will open them.
  private var lacking: Set<AccountKey> = []
  private var forecast: PaymentForecast

  /// Checks a file, and leaves it at its end.
  init(
    _ file: inout PaymentFile, _ sender: FileSender, purpose: Purpose, balances: BalanceCheck? = nil
  ) async throws {
    findings = LedgerFindings(file.survey)
    let (keys, first) = try Self.accounts(in: &file)
    var rules = ClusterPolicy()
    if let first { rules = try await LedgerAccounts.rules(sender: first, asking: sender.ledger) }
    accounts = try await LedgerAccounts(keys.union(balances?.accounts ?? []), asking: sender.ledger)
    self.purpose = purpose
    self.balances = balances
    hasPrincipal = sender.ledger.hasCredentials
    forecast = PaymentForecast(rules, seed: .random(in: 0 ... .max))
    if purpose != .payment, let key = accounts.hidden.min() {
      throw CommandFailure(
        .refused,
        "the file cannot be checked, because this client lacks read:balance for '\(key.text)'.")
    }
    var unlimited = AccountTerms()
    unlimited.floor = .unlimited
    for key in accounts.hidden { forecast.add(key, AccountSums(), unlimited) }
    for (key, account) in accounts.existing {
      forecast.add(key, account.sums, account.terms, allowances: account.allowances)
    }
    findings.uncheckedCount = accounts.hidden.count
    plan(accounts.missing.intersection(keys).sorted(), among: keys, under: rules)
    try await read(&file, sender)
  }

  /// Decides what becomes of the accounts of the file that do not exist.
  private func plan(
    _ missing: [AccountKey], among keys: Set<AccountKey>, under rules: ClusterPolicy
  ) {
    let areCreatedByUse: Bool =
      rules[.accountsOpen] == AccountRules.safeValue
      ? keys.allSatisfy { accounts.existing[$0]?.terms.isUnopened ?? true }
      : rules[.accountsOpen] == 1
    switch purpose {
    case .history(opensAccounts: true, _): accountsToOpen = missing
    case .history where !areCreatedByUse: lacking = Set(missing)
    case .history, .payment: break
    }
    for key in accountsToOpen + lacking { forecast.add(key, AccountSums(), AccountTerms()) }
    findings.opened = areCreatedByUse ? missing : accountsToOpen
  }

  /// Returns all accounts of a file, and its first sender.
  private static func accounts(in file: inout PaymentFile) throws(FileFault)
    -> (Set<AccountKey>, first: AccountKey?)
  {
    var keys: Set<AccountKey> = []
    var first: AccountKey? = nil
    try file.rewind()
    while case let part = try file.next(countMax: 1024), !part.isEmpty {
      for draft in part.flatMap({ (try? $0.drafts()) ?? [] }) {
        let payment = PaymentOperation(draft)
        keys.insert(payment.sender)
        keys.insert(payment.receiver)
        first = first ?? payment.sender
      }
    }
    return (keys, first)
  }

  private func read(_ file: inout PaymentFile, _ sender: FileSender) async throws {
    let survey = file.survey
    let progress = FileProgress("rows checked")
    let isHistory: Bool = purpose != .payment
    var rows = try FileRows(&file) { !survey.repeated.contains($0) }
    var part: FileRows.Part = try rows.next(2000, from: &file)
    while !part.rows.isEmpty {
      let asked: FileRows.Part = part
      async let verdicts: [Verdict] = Self.verdicts(on: asked, sender, triesForce: isHistory)
      part = try rows.next(2000, from: &file)
      for (place, verdict) in try await verdicts.enumerated() {
        take(asked.payments[place], row: asked.rows[place], verdict)
      }
      progress.show(rows.readCount, done: rows.readCount, of: survey.rowCount)
    }
    Terminal.endProgress()
  }

  // MARK: - Dry runs

  /// Checks rows against the ledger. With `triesForce`, an earlier run may have sent rows with
  /// `force`, which is part of their contents.
  private static func verdicts(on part: FileRows.Part, _ sender: FileSender, triesForce: Bool)
    async throws -> [Verdict]
  {
    var payments: [ReadPayment] = part.payments
    func ask(_ places: some Collection<Int>) async throws -> [Verdict] {
      let lines = places.map { payments[$0].operationLine(hasMetadata: sender.hasMetadata) }
      return try await sender.ledger.trials(of: lines, isBrief: true).map(verdict)
    }
    var verdicts: [Verdict] = try await ask(payments.indices)
    var reused: [Int] { verdicts.indices.filter { verdicts[$0].code == OutcomeCode.idReused.name } }
    if ExportCheck.concerns(payments) {
      let made: [Int] = try await ExportCheck(ledger: sender.ledger).made(
        among: reused, in: payments)
      for place in made { verdicts[place] = .made }
    }
    if triesForce, case let places = reused, !places.isEmpty {
      for place in places { payments[place].isForced = true }
      for (place, verdict) in zip(places, try await ask(places))
      where verdict.code == nil || verdict.code == LedgerFindings.usedUpCode {
        verdicts[place] = verdict
      }
    }
    for (place, outcome) in try await sender.decided(in: part.payments, rows: part.rows) {
      switch outcome {
      case .made: verdicts[place] = .made
      case .refused(let reason, _), .rejected(let reason), .undecided(let reason, _):
        verdicts[place] = .problem(code: "refused", reason: reason)
      }
    }
    return verdicts
  }

  private static func verdict(_ item: BatchItem?) -> Verdict {
    guard let item, case let code = item.code else {
      return .problem(code: "unchecked", reason: "the node cannot make a dry run of this row")
    }
    if item.isDuplicate {
      return code == OutcomeCode.applied.name
        ? .made
        : .problem(
          code: LedgerFindings.usedUpCode,
          reason: "an earlier rejection has used up the id, so give the row a new id")
    }
    guard let known = OutcomeCode(name: code) else {
      return .problem(code: code, reason: item.document["error"]?.text ?? code)
    }
    switch known {
    case .applied: return .new
    case .unknownAccount, .accountFrozen, .accountClosed, .insufficientFunds, .aboveCeiling,
      .aboveSpendingLimit:
      return .stoppedByAccount(known)
    case .idReused:
      return .problem(code: code, reason: "the ledger already has this id with other contents")
    case .periodClosed: return .problem(code: code, reason: "the day is closed")
    default:
      return .problem(code: code, reason: item.document["error"]?.text ?? Rejection(known).reason)
    }
  }

  // MARK: - The forecast

  private func take(_ read: ReadPayment, row: Int, _ verdict: Verdict) {
    if case .made = verdict { return findings.made.insert(row) }
    let legs: [PaymentOperation]
    do { legs = try read.drafts().map { PaymentOperation($0) } } catch {
      let reason: String? = error.unknownCurrency.map {
        "the ledger has no currency \($0); see 'syncpay currencies define'"
          + ($0.allSatisfy(\.isLetter) ? "" : ", or pass --currency CODE for a symbol")
      }
      return findings.add(
        read, row: row, code: error.code, currency: error.unknownCurrency,
        reason: reason ?? error.reason)
    }
    switch verdict {
    case .problem(let code, let reason):
      findings.add(read, row: row, code: code, reason: reason)
      guard purpose != .payment, code != OutcomeCode.idReused.name else { return }
    case .stoppedByAccount(let code)
    where !accounts.hidden.isDisjoint(with: legs.flatMap(\.accounts)) && code != .insufficientFunds
      && code != .aboveCeiling:
      return findings.add(read, row: row, code: code.name, reason: Rejection(code).reason)
    case .stoppedByAccount(.unknownAccount) where hasPrincipal:
      // This client may not know whether the rules are safe or strict, but its dry run does.
      let unopened: AccountKey? = legs.flatMap(\.accounts).first {
        accounts.existing[$0]?.terms.isUnopened == true
      }
      guard let unopened, accounts.missing.isDisjoint(with: legs.flatMap(\.accounts)) else { break }
      let rejection = Rejection(.unknownAccount, hints: .unopened)
      return findings.add(
        read, row: row, code: rejection.code.name, account: unopened,
        reason: rejection.reason(naming: unopened))
    case .new, .made, .stoppedByAccount: break
    }
    for payment in legs {
      balances?.add(payment, on: read.day)
      apply(payment, read, row: row)
    }
    // The forecast does not know in which other currencies a name is opened. No row opens an
    // account, so the dry run is right about that whatever the earlier rows do.
    if case .stoppedByAccount(.unknownAccount) = verdict, accountsToOpen.isEmpty,
      !findings.rejected.contains(row)
    {
      let rejection = Rejection(.unknownAccount)
      findings.add(read, row: row, code: rejection.code.name, reason: rejection.reason)
    }
  }

  private func apply(_ given: PaymentOperation, _ read: ReadPayment, row: Int) {
    var payment: PaymentOperation = given
    guard case .history(_, let mayForce) = purpose else {
      if let rejection = forecast.pay(payment) { add(rejection, of: payment, read, row: row) }
      return
    }
    for key in payment.accounts where lacking.contains(key) {
      let missing = Rejection(.unknownAccount)
      findings.add(
        read, row: row, code: missing.code.name, account: key, reason: missing.reason(naming: key))
    }
    if accounts.existing[payment.sender]?.allowances != nil {
      findings.spending[payment.sender, default: 0] += payment.minorUnits
    }
    guard let rejection = forecast.pay(payment) else { return }
    payment.isForced = true
    let despiteForce: Rejection? = forecast.pay(payment)
    if mayForce, despiteForce == nil { return findings.forced.insert(row) }
    add(despiteForce ?? rejection, of: payment, read, row: row)
  }

  private func add(
    _ rejection: Rejection, of payment: PaymentOperation, _ read: ReadPayment, row: Int
  ) {
    let account: AccountKey? = rejection.party.map {
      $0 == .sender ? payment.sender : payment.receiver
    }
    findings.add(
      read, row: row, code: rejection.code.name, account: account,
      reason: rejection.reason(naming: account))
  }
}

extension FileCheck.Verdict {
  fileprivate var code: String? { if case .problem(let code, _) = self { code } else { nil } }
}
