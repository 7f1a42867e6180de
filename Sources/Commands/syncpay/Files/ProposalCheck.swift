import Books
import LedgerRecords
import PaymentFiles
import Reconciliation
import SyncpayClient
import TerminalKit

/// Finds the rows of a proposal that the ledger has got since it was written.
struct ProposalCheck: Sendable {
  private struct Source: Hashable {
    let account: AccountKey
    let stamp: ProposalStamp
  }

  let ledger: LedgerClient

  /// Returns the outcomes of the rows that must not be sent, by their places. Throws if the client
  /// may not check them.
  func decided(_ payments: [ReadPayment]) async throws -> [Int: FileOutcome] {
    var sources: [Source: [(place: Int, row: ProposedRow)]] = [:]
    for (place, payment) in payments.enumerated() {
      guard let row = try ProposedRow(payment) else { continue }
      sources[Source(account: row.account, stamp: row.stamp), default: []].append((place, row))
    }
    // The rows are checked against the ledger, and not against each other.
    let pairs: [[String]] = sources.values.joined().map {
      [$0.row.account.text, "\($0.row.amount.magnitude)", $0.row.other]
    }
    guard Set(sources.keys.map(\.stamp)).count <= 1,
      Set(pairs).isDisjoint(with: pairs.map { $0.reversed() })
    else {
      throw FileFault("the file has rows of several proposals. Pay these one by one.")
    }
    var decided: [Int: FileOutcome] = [:]
    for (source, own) in sources {
      for (one, verdict) in zip(own, try await verdicts(on: own.map(\.row), of: source)) {
        switch verdict {
        case .current: break
        case .booked: decided[one.place] = .made(isRepeated: true)
        case .outdated(let id):
          decided[one.place] = .refused(
            reason:
              "the proposal is out of date, because \(id) was booked since and may be the same "
              + "money. Run 'syncpay reconcile' again")
        }
      }
    }
    return decided
  }

  private func verdicts(on rows: [ProposedRow], of source: Source) async throws
    -> [ProposalAge.Verdict]
  {
    let account: AccountKey = source.account
    let query: [(String, String?)] = [("currency", account.currency.code)]
    let now: Result<LedgerAccount, LedgerClient.Refusal> = try await ledger.get(
      account.path, query, or: [403, 404])
    if case .failure(let refusal) = now {
      guard refusal.status == 403 else { return rows.map { _ in .current } }
      throw CommandFailure(
        .refused,
        "the proposal may be out of date. To check that, this client needs read:balance for "
          + "'\(account.text)'.")
    }
    // A ledger that was restored may lack that event. The proposal has then seen nothing for sure.
    let then: JSONDocument? = try await ledger.get(
      account.path, query + [("at_sequence", "\(source.stamp.sequence)")], unless: [400, 404, 409])
    let seenCount: Int = try then?.field("entry_count") ?? 0
    let first: Day = rows.map(\.searchedDays.lowerBound).min() ?? .first
    let last: Day = rows.map(\.searchedDays.upperBound).max() ?? .last
    let own = Set(rows.map(\.id))
    let mirror = MirrorReader(ledger: ledger, account: account.text)
    try await ledger.periods()
    let entries: [Movement] = try await mirror.movements(in: account.currency, first...last) {
      $0.number > seenCount || own.contains($0.id)
    }.all
    let age = ProposalAge(rows, entries: entries, seenCount: UInt64(clamping: seenCount))
    // A client without read:events knows only what its own proposal has covered.
    let ids: [String] = age.otherProposals
    var stamps: [String: ProposalStamp] = [:]
    for (id, event) in zip(
      ids, try await concurrently(ids) { try await ledger.readableOperation($0) })
    {
      stamps[id] = event?.metadata?[PaymentFile.basisColumn].flatMap(ProposalStamp.init(text:))
    }
    return age.verdicts(stamps: stamps)
  }
}
