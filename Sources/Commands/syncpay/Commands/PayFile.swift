import CommandKit
import TerminalKit
import SyncpayClient
import ArgumentParser
import Glibc
import HostFiles
import LedgerRecords
import PaymentFiles
import PlainText

/// `syncpay pay --file`: makes the payments of a file.
struct PayFile: Sendable {
  let path: String
  let options: FileOptions
  let reading: ReadingOptions
  let nodes: NodeOptions

  /// Number of payments by outcome.
  private struct Tally {
    /// `madeOnce`: made by this command or before it.
    var (made, repeated, madeOnce, refused, undecided) = (0, 0, 0, 0, 0)
    /// Those among the refused ones that are in the log.
    var rejected = 0
    /// Whether one of the undecided ones may have been made.
    var hasDoubt = false
    var total: Int { made + repeated + madeOnce + refused + undecided }
    /// The error number of the first line that could not be written; 0 if all could. The payments
    /// are made all the same.
    var outputError: Int32 = 0

    mutating func write(_ line: String) {
      if outputError == 0 { outputError = Terminal.tryData(line) }
    }
  }

  private struct Batch: Sendable {
    let number: Int
    let payments: [FilePayment]
    let outcomes: [FileOutcome]
    let refusal: CommandFailure?
    let duration: Duration
  }

  func run() async throws {
    do { try await readAndPay() } catch let fault as FileFault {
      throw CommandFailure(.usage, fault.text(outcome: "Nothing was paid."))
    }
  }

  private func readAndPay() async throws {
    var host = try HostInput(path)
    var copy = options.idPrefix.map { IDCopy(path: path, prefix: $0) }
    try copy?.requirePossible(host.input)
    let input = try options.needsWholeFile || host.isPipeOfXML() ? try host.whole() : host.input
    var (file, reading) = try await read(input)
    if file.isCreditTransfer || file.options.isProposal, copy.take() != nil {
      Terminal.note("The file has its own ids, so no copy is written.")
    }
    try options.file.saveLayout(of: file)
    if !input.isPipe { file.survey.warn() }
    if options.dryRun {
      try await showDryRun(of: &file)
    }
    try file.survey.require(options.file, mark: reading.decimalMark)
    guard !options.dryRun else {
      if let objection = copy?.objection(to: file) { throw FileFault(objection) }
      guard file.survey.refusedCount > 0 else { return Terminal.note("Nothing was paid.") }
      throw CommandFailure(
        .refused, "payments not allowed: \(file.survey.refusedCount). Nothing was paid.")
    }
    if !input.isPipe, nodes.format == .table { Terminal.note(file.survey.sentence) }
    let original: FileSurvey = file.survey
    var (tally, fault) = try await nodes.withLedger(waits: true) { ledger in
      // No copy is written of a file that is refused.
      let sender = try await FileSender(for: &file, options.file, ledger)
      if let copy {
        try await copy.write(&file, reading, asking: ledger)
        host = try HostInput(copy.target)
        file = try PaymentFile(onHost: host.input, reading.ofCopy)
      }
      return try await pay(&file, of: input.isPipe ? nil : host.byteCount ?? 0, sender)
    }
    if input.isPipe {
      file.survey.warn()
      if nodes.format == .table, fault == nil { Terminal.note(file.survey.sentence) }
    }
    var survey = file.survey
    if copy != nil {
      survey.skipped = original.skipped
      survey.leftOutCount = original.leftOutCount
    }
    report(&tally, survey)
    try conclude(tally, fault)
  }

  /// Shows how the file is read, and what the ledger would reject if a node can be asked.
  private func showDryRun(of file: inout PaymentFile) async throws {
    var (findings, failure): (LedgerFindings?, String) = (nil, "")
    do {
      findings = try await nodes.withClient { client in
        let view: ClusterView = try await nodes.brief.reach(client)
        guard !view.nodes.isEmpty else { throw CommandFailure(.unreachable, "no node responded.") }
        let ledger: LedgerClient = nodes.ledger(client, view.nodes, .linearizable)
        let sender = try await FileSender(for: &file, options.file, ledger)
        return try await FileCheck(&file, sender, purpose: .payment).findings
      }
    } catch let error where !(error is FileFault) {
      failure = CommandFailure(any: error).message
    }
    try file.rewind()
    try file.showDryRun(nodes.format, ledger: findings?.json)
    guard let findings else { return Terminal.note("The ledger was not checked: \(failure)") }
    guard nodes.format == .table else { return }
    for line in findings.lines { Terminal.line(line.printable) }
  }

  /// Reads a file. The cluster is asked for its currencies only if the file may need them.
  private func read(_ input: FileInput) async throws -> (PaymentFile, ReadingOptions) {
    var reading = reading
    // Any word in the title of the amounts may be the code of a currency.
    let isAsked: Bool = input.isPipe || reading.columns[.amount] != nil
    if isAsked { reading.currencies = await nodes.currencies() }
    let first = Result { () throws(FileFault) in try PaymentFile(onHost: input, reading) }
    let mayLackCurrency =
      switch first {
      case .success(let file): file.survey.hasUnknownCurrency
      case .failure(let fault): fault.mayLackCurrency
      }
    guard !isAsked, mayLackCurrency else { return (try first.get(), reading) }
    reading.currencies = await nodes.currencies()
    return (
      reading.currencies.all.isEmpty ? try first.get() : try PaymentFile(onHost: input, reading),
      reading
    )
  }

  /// Throws unless every payment was made.
  private func conclude(_ tally: Tally, _ fault: CommandFailure?) throws {
    if let fault {
      let advice: String =
        (fault.message.hasSuffix(".") ? "" : ".")
        + " When that is corrected, run the same command again: no payment is made twice."
      throw CommandFailure(
        tally.hasDoubt ? .unreachable : fault.reason,
        fault.message + (tally.total > 0 && !fault.message.contains("\n") ? advice : ""))
    }
    guard tally.undecided == 0 else {
      throw CommandFailure(
        .unreachable,
        "payments without a definite response: \(tally.undecided). The rest of the file "
          + "was not sent. Run the same command again: no payment is made twice.")
    }
    guard tally.refused == 0 else {
      let word =
        tally.rejected == 0
        ? "refused" : tally.rejected == tally.refused ? "rejected" : "refused or rejected"
      throw CommandFailure(.refused, "payments \(word): \(tally.refused).")
    }
    // Whoever closed the pipe wanted to see no more.
    guard tally.outputError == 0 || tally.outputError == EPIPE else {
      Terminal.complain("the payments were made, but standard output could not be written.")
      throw ExitCode(HostOutput.failureStatus)
    }
  }

  /// Sends the file. Stops reading it if payments have no definite answer, if the nodes refuse a
  /// whole request, or at a part of a pipe that cannot be read: the last two are faults.
  private func pay(
    _ file: inout PaymentFile, of byteCount: Int?, _ sender: FileSender
  ) async throws -> (Tally, fault: CommandFailure?) {
    let requestsMax = options.parallel
    var fault: CommandFailure?
    let progress: FileProgress = FileProgress("payments")
    var tally = Tally()
    return try await withThrowingTaskGroup(of: Batch.self) { tasks in
      /// Answered batches that come after one that is not.
      var early: [Int: Batch] = [:]
      var (sentCount, shownCount, readCount) = (0, 0, 0)
      /// The next part. That of a file is read while the nodes work; a pipe could hold up their
      /// answers.
      var ahead: [ReadPayment]?
      var size: BatchSize = BatchSize()
      // The parts of a pipe keep their size, because each is checked as a whole.
      let isSized: Bool = sender.hasMetadata && byteCount != nil
      while true {
        // The outcomes are shown in the order of the file, so a slow batch holds up later ones.
        while sentCount - shownCount < requestsMax, tally.undecided == 0, fault == nil {
          let part = ahead.take() ?? Self.next(&file, isSized ? size : nil, &fault)
          guard !part.isEmpty else { break }
          if sentCount == 0 {
            let bodies = part.lazy.compactMap {
              try? JSONDocument(parsing: $0.operation(hasMetadata: false))
            }
            await nodes.warnOfNewAccounts(bodies)
          }
          let (number, before) = (sentCount, readCount)
          (sentCount, readCount) = (sentCount + 1, readCount + part.count)
          tasks.addTask {
            // Requests that are on their way together go to different nodes.
            let begin: ContinuousClock.Instant = .now
            let sent = await sender.pay(
              part, rows: Array(before..<before + part.count),
              startingAt: requestsMax > 1 ? number : 0)
            return Batch(
              number: number, payments: sent.payments, outcomes: sent.outcomes,
              refusal: sent.refusal, duration: .now - begin)
          }
        }
        if byteCount != nil, ahead == nil, fault == nil {
          ahead = Self.next(&file, isSized ? size : nil, &fault)
        }
        guard let answered = try await tasks.next() else { return (tally, fault) }
        early[answered.number] = answered
        size.note(answered.payments.count, took: answered.duration)
        while let batch = early.removeValue(forKey: shownCount) {
          shownCount += 1
          fault = fault ?? batch.refusal
          show(batch, &tally)
        }
        progress.show(tally.total, done: file.byteCount, of: byteCount)
      }
    }
  }

  private static func next(
    _ file: inout PaymentFile, _ size: BatchSize?, _ fault: inout CommandFailure?
  ) -> [ReadPayment] {
    let countMax: Int = size?.count ?? BatchSize.countMax
    do { return try file.next(countMax: countMax, byteCountMax: BatchSize.byteCountMax) } catch {
      fault = CommandFailure(.usage, error.text(outcome: "The rest was not paid."))
      return []
    }
  }

  private func show(_ batch: Batch, _ tally: inout Tally) {
    /// Consecutive payments without a definite answer for the same reason.
    var alike: (payments: [FilePayment], outcome: String, reason: String) = ([], "", "")
    func showAlike() {
      if !alike.payments.isEmpty { show(alike.payments, alike.outcome, alike.reason, &tally) }
      alike.payments = []
    }
    defer { showAlike() }
    for (payment, outcome) in zip(batch.payments, batch.outcomes) {
      switch outcome {
      case .made(false?): tally.made += 1
      case .made(true?): tally.repeated += 1
      case .made(nil): tally.madeOnce += 1
      case .refused(let reason, _):
        tally.refused += 1
        showAlike()
        show([payment], "refused", reason, &tally)
      case .rejected(let reason):
        (tally.refused, tally.rejected) = (tally.refused + 1, tally.rejected + 1)
        showAlike()
        // Programs know only the first word.
        show([payment], nodes.format == .json ? "refused" : "rejected", reason, &tally)
      case .undecided(let cause, let mayBeMade):
        tally.undecided += 1
        tally.hasDoubt = tally.hasDoubt || mayBeMade
        // The refusal of a whole request is reported once.
        guard batch.refusal == nil || mayBeMade else { continue }
        let reason = mayBeMade ? cause : FileOutcome.unchecked + cause
        let name =
          mayBeMade ? "undecided" : nodes.format == .json ? "not made" : "not taken"
        if alike.outcome != name || alike.reason != reason { showAlike() }
        (alike.outcome, alike.reason) = (name, reason)
        alike.payments.append(payment)
      }
    }
  }

  /// Shows payments with the same outcome: in a table in one line, as JSON in one line for each.
  private func show(
    _ payments: [FilePayment], _ outcome: String, _ reason: String, _ tally: inout Tally
  ) {
    let id = { (payment: FilePayment) in payment.operation.id.isEmpty ? nil : payment.operation.id }
    guard nodes.format == .json else {
      guard let first = payments.first, let last = payments.last else { return }
      let place =
        payments.count > 1
        ? "lines \(first.line) to \(last.line), \(payments.count) payments"
        : "line \(first.line)" + (id(first).map { ", \($0)" } ?? "")
      return tally.write("\(place): \(outcome): \(reason)".printable)
    }
    for payment in payments {
      let line: JSONDocument = [
        "line": .number("\(payment.line)"),
        "transaction_id": id(payment).map { .string($0) } ?? .null,
        "outcome": .string(outcome), "reason": .string(reason),
      ]
      tally.write(line.description)
    }
  }

  private func report(_ tally: inout Tally, _ survey: FileSurvey) {
    guard nodes.format == .table else {
      let line: JSONDocument = [
        "payments": .number("\(tally.total)"), "made": .number("\(tally.made)"),
        "made_before": .number("\(tally.repeated)"),
        "made_now_or_before": .number("\(tally.madeOnce)"), "refused": .number("\(tally.refused)"),
        "rejected": .number("\(tally.rejected)"), "undecided": .number("\(tally.undecided)"),
        "totals": survey.totalsJSON,
      ]
      return tally.write(survey.addingSkipped(to: line).description)
    }
    var parts = ["\(tally.made) made"]
    if tally.repeated > 0 { parts.append("\(tally.repeated) made before") }
    if tally.madeOnce > 0 { parts.append("\(tally.madeOnce) made now or before") }
    if tally.rejected > 0 { parts.append("\(tally.rejected) rejected") }
    if tally.refused > tally.rejected { parts.append("\(tally.refused - tally.rejected) refused") }
    if tally.undecided > 0 { parts.append("\(tally.undecided) undecided") }
    let summary = "\(tally.total) payments: " + parts.joined(separator: ", ") + "."
    if tally.outputError == 0 { tally.write(summary) } else { Terminal.note(summary) }
  }
}
