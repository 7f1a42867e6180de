import CommandKit
import TerminalKit
import SyncpayClient
import Books
import LedgerRecords
import PaymentFiles

/// Sends the checked rows of a history in order, and stops at the first batch with a failure.
struct ImportSender {
  /// A row that the ledger has rejected, or a node has refused.
  struct Failure {
    let line: Int
    let id: String
    let isRejected: Bool
    let reason: String
  }

  private let sender: FileSender
  /// The number of rows that this run has booked, and that it has found booked.
  private(set) var counts: (made: Int, madeBefore: Int) = (0, 0)
  private(set) var failures: [Failure] = []
  /// Why not all rows have a definite outcome.
  private(set) var interruption: CommandFailure?

  init(_ sender: FileSender) { self.sender = sender }

  /// Opens accounts, or (`isDry`) checks that the client may. Throws unless all of them exist then.
  func open(_ accounts: [AccountKey], isDry: Bool) async throws {
    let ledger: LedgerClient = sender.ledger
    for start in stride(from: 0, to: accounts.count, by: 500) {
      let part: ArraySlice<AccountKey> = accounts[start...].prefix(500)
      let openings: [OperationLine] = part.map { key in
        // A later run finds the accounts themselves, so it needs no stable ids.
        OperationLine([
          "type": "open_account", "transaction_id": .string(TransactionID.random().text),
          "account": .string(key.text), "currency": .string(key.currency.code),
        ])
      }
      let (deliveries, failure) = await ledger.deliver(
        openings, BatchOptions(isDry: isDry, hasEntries: false))
      if let failure {
        throw CommandFailure(
          CommandFailure(failure).reason, "the accounts were not all opened: \(failure)")
      }
      let reasons: [String?] = deliveries.map {
        $0.item?.isApplied == true ? nil : $0.item?.reason ?? "no node takes the request"
      }
      let failed: [(key: AccountKey, reason: String)] = zip(part, reasons).compactMap {
        key, reason in
        reason.map { (key, $0) }
      }
      // Another client may have opened them meanwhile.
      let existing = try await LedgerAccounts(Set(failed.map(\.key)), asking: ledger).existing
      if let (key, reason) = failed.first(where: { existing[$0.key] == nil }) {
        throw CommandFailure(
          .refused, "the account '\(key.text)' cannot be opened: \(reason). No row was sent.")
      }
    }
  }

  /// Sends the rows that the ledger lacks.
  mutating func send(_ file: inout PaymentFile, _ findings: LedgerFindings) async {
    let survey = file.survey
    let progress = FileProgress("rows booked")
    var size = BatchSize()
    defer { Terminal.endProgress() }
    do throws(FileFault) {
      var rows = try FileRows(&file) {
        !survey.repeated.contains($0) && !findings.made.contains($0)
      }
      var part: FileRows.Part = try rows.next(size.count, from: &file)
      while !part.rows.isEmpty, failures.isEmpty, interruption == nil {
        for (place, row) in part.rows.enumerated() where findings.forced.contains(row) {
          part.payments[place].isForced = true
        }
        let (sent, sender, readCount) = (part, sender, rows.readCount)
        async let batch: Batch = Self.send(sent, with: sender)
        // The outcomes count also if the rest of the file cannot be read.
        let next = Result { () throws(FileFault) in try rows.next(size.count, from: &file) }
        let (outcomes, refusal, duration) = await batch
        take(outcomes, of: sent.payments)
        interruption = interruption.map { refusal ?? $0 }
        size.note(sent.rows.count, took: duration)
        progress.show(counts.made, done: readCount, of: survey.rowCount)
        part = try next.get()
      }
    } catch { interruption = CommandFailure(.usage, error.message) }
  }

  private typealias Batch = (outcomes: [FileOutcome], refusal: CommandFailure?, duration: Duration)

  private static func send(_ part: FileRows.Part, with sender: FileSender) async -> Batch {
    let start: ContinuousClock.Instant = .now
    let (_, outcomes, refusal) = await sender.pay(part.payments, rows: part.rows)
    return (outcomes, refusal, .now - start)
  }

  private mutating func take(_ outcomes: [FileOutcome], of payments: [ReadPayment]) {
    for (payment, outcome) in zip(payments, outcomes) {
      switch outcome {
      case .made(isRepeated: true?): counts.madeBefore += 1
      case .made: counts.made += 1
      case .rejected(let reason):
        failures.append(
          Failure(line: payment.line, id: payment[.transactionID], isRejected: true, reason: reason)
        )
      case .refused(let reason, _):
        failures.append(
          Failure(
            line: payment.line, id: payment[.transactionID], isRejected: false, reason: reason))
      case .undecided(let reason, _):
        interruption =
          interruption
          ?? CommandFailure(
            .unreachable, "line \(payment.line) has no definite outcome: \(reason).")
      }
    }
  }
}
