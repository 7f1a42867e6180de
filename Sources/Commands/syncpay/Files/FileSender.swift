import CommandKit
import TerminalKit
import SyncpayClient
import Books
import LedgerRecords
import PaymentFiles
import PlainText

/// Sends the parts of a file, without the payments that the cluster has made under other ids or in
/// another form.
struct FileSender: Sendable {

  let ledger: LedgerClient
  private let hasDates: Bool
  private let isProposal: Bool
  /// Whether the parts must still be checked for IBANs with wrong check digits.
  private var checksIBANs: Bool
  /// Whether the rows may be more than plain payments, and so take a node longer.
  let hasMetadata: Bool
  /// The outcomes that are known without sending, keyed by the row's position in the file.
  private var decided: [Int: FileOutcome] = [:]

  /// Prepares for a file, and throws if the ledger shows that it must not be paid. A pipe is
  /// checked part by part instead.
  init(for file: inout PaymentFile, _ options: PaymentFileOptions, _ ledger: LedgerClient)
    async throws
  {
    self.ledger = ledger
    hasDates = file.hasDates
    isProposal = file.options.isProposal
    checksIBANs = !options.allowInvalidIBANs
    hasMetadata = hasDates || file.options.isHistory || file.isCreditTransfer || isProposal
    guard !file.isPipe else { return }
    if checksIBANs, file.survey.hasInvalidIBAN {
      try file.rewind()
      while case let part = try file.next(countMax: 4000), !part.isEmpty {
        try await requireIBANs(in: part)
      }
    }
    checksIBANs = false
    try file.rewind()
    guard file.isCreditTransfer else { return }
    decided = try await TransferCheck(
      &file, allowsChanges: options.allowChangedMessage, asking: ledger
    ).decided
  }

  /// Throws if a row names an IBAN with wrong check digits that is not known to be an account.
  private func requireIBANs(in part: [ReadPayment]) async throws {
    var named: [(line: Int, key: AccountKey)] = []
    // The names of an export are those of a ledger.
    for payment in part where !payment.isExported {
      for draft in (try? payment.drafts()) ?? [] {
        named += [draft.sender, draft.receiver].filter(IBAN.isMistyped).map {
          (payment.line, AccountKey(name: $0, currency: draft.currency))
        }
      }
    }
    let accounts = try await LedgerAccounts(Set(named.map(\.key)), asking: ledger)
    guard let (line, key) = named.first(where: { accounts.existing[$0.key] == nil }) else { return }
    throw FileFault(
      "line \(line): the IBAN '\(key.text)' has wrong check digits, and "
        + (accounts.hidden.contains(key) ? "may be" : "is")
        + " no account yet. Correct it, or pass --allow-invalid-ibans.")
  }

  /// Returns the outcomes of the payments that need not be sent, by their places in a part. `rows`
  /// are their positions in the file.
  func decided(in part: [ReadPayment], rows: [Int]) async throws -> [Int: FileOutcome] {
    var found: [Int: FileOutcome] =
      ExportCheck.concerns(part) ? try await ExportCheck(ledger: ledger).decided(part) : [:]
    if checksIBANs { try await requireIBANs(in: part) }
    if isProposal { found.merge(try await ProposalCheck(ledger: ledger).decided(part)) { $1 } }
    for place in part.indices where !decided.isEmpty && found[place] == nil {
      found[place] = decided[rows[place]]
    }
    return found
  }

  /// Sends some payments. `rows` are the positions of the payments in the file. `first` is the
  /// position of the first node.
  func pay(
    _ part: [ReadPayment], rows: [Int], startingAt first: Int = 0
  ) async -> (payments: [FilePayment], outcomes: [FileOutcome], refusal: CommandFailure?) {
    var payments: [FilePayment] = part.map {
      FilePayment(line: $0.line, operation: $0.operationLine(hasMetadata: hasMetadata))
    }
    do {
      for (place, outcome) in try await decided(in: part, rows: rows) {
        payments[place].outcome = outcome
      }
    } catch {
      let failure: CommandFailure =
        (error as? FileFault).map { CommandFailure(.usage, $0.message) }
        ?? CommandFailure(any: error)
      return (
        payments, part.map { _ in .undecided(reason: failure.message, mayBeMade: false) }, failure
      )
    }
    var (outcomes, refusal) = await ledger.pay(payments, startingAt: first)
    guard ExportCheck.concerns(part) else { return (payments, explained(outcomes), refusal) }
    let reused = part.indices.filter {
      if case .refused(_, isIDReused: true) = outcomes[$0] { true } else { false }
    }
    do {
      for place in try await ExportCheck(ledger: ledger).made(among: reused, in: part) {
        outcomes[place] = .made(isRepeated: true)
      }
    } catch { refusal = refusal ?? CommandFailure(any: error) }
    return (payments, explained(outcomes), refusal)
  }

  /// Replaces the node's advice to use a new id, which would pay a file twice if it was first paid
  /// without its dates.
  private func explained(_ outcomes: [FileOutcome]) -> [FileOutcome] {
    outcomes.map { outcome in
      guard hasDates, case .refused(_, isIDReused: true) = outcome else {
        return outcome
      }
      return .refused(
        reason:
          "this id was paid with other contents, perhaps without this date. A date cannot be added"
          + " afterwards, and a new id would pay again (transaction_id_reused)", isIDReused: true)
    }
  }
}
