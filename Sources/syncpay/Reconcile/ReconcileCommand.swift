import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText
import Reconciliation

/// `syncpay reconcile`.
struct ReconcileCommand: OperatorCommand, FormattedCommand {
  static let formatOption = "--as"
  static let configuration = CommandConfiguration(
    commandName: "reconcile",
    abstract: "Compare a bank's statements with the account that mirrors it.",
    discussion: """
      Reads camt.052, .053 and .054, MT940, BAI2, OFX and CSV. It changes nothing. The exit status \
      is 0 if all is explained, 1 if not, and 64 if a file cannot be read.

      Example: syncpay reconcile --account bank november.xml --propose fees.csv
      """)

  @Argument(help: ArgumentHelp("The statements; - is standard input.", valueName: "file"))
  var files: [String]

  @Option(help: ArgumentHelp("The account that mirrors the one at the bank.", valueName: "name"))
  var account: String?

  @Flag(help: "Print what the files have, and ask no cluster.")
  var show = false

  @Option(
    help: ArgumentHelp(
      "The bank's number of the account, if the files have several. Repeatable.",
      valueName: "number"))
  var bankAccount: [String] = []

  @Option(help: "With mirror, the default, money at the bank is a negative balance of the account.")
  var sign: Mirror.Sign?

  @Option(
    help: ArgumentHelp("The first day; default: that of the statements.", valueName: "day"),
    transform: Day.typed)
  var from: Day?

  @Option(
    help: ArgumentHelp("The last day; default: that of the statements.", valueName: "day"),
    transform: Day.typed)
  var through: Day?

  @Option(help: ArgumentHelp("Most days between two entries that no id links.", valueName: "days"))
  var window = 5

  @Option(
    help: ArgumentHelp(
      "So many days around the period are searched for items in transit.", valueName: "days"))
  var transit = 45

  @Option(
    help: ArgumentHelp(
      "CSV with the matches that a person has decided: bank_id, ledger_id, note.", valueName: "file"
    ))
  var matches: String?

  @Option(help: ArgumentHelp("Write what only the bank has as a payment file.", valueName: "file"))
  var propose: String?

  @Option(help: ArgumentHelp("The other account of the proposed payments.", valueName: "name"))
  var against = "suspense"

  @Option(name: .customLong("as"), help: "The output format; --format takes these values too.")
  var form: ReportForm?

  @OptionGroup var fileOptions: StatementFileOptions
  @OptionGroup var reading: ReadOptions

  func validate() throws {
    guard show || !NameText.trimmed(account ?? "").isEmpty else {
      throw ValidationError("name the --account that mirrors the bank's, or say --show.")
    }
    guard !show || propose ?? matches == nil else {
      throw ValidationError("--show compares nothing: leave out --propose and --matches.")
    }
    guard (0...366).contains(window), (0...3660).contains(transit) else {
      throw ValidationError("--window must be 0 to 366, and --transit 0 to 3660.")
    }
    guard let propose else { return }
    guard (try? NameText.accountName(Array(against.utf8))).map({ $0 != Array(name.utf8) }) == true
    else {
      throw ValidationError("--against must name another account.")
    }
    guard propose != "-", !(files + [matches ?? ""]).contains(where: { Files.areSame($0, propose) })
    else {
      throw ValidationError("--propose needs a file of its own.")
    }
  }

  private var name: String { NameText.trimmed(account ?? "") }

  func perform() async throws {
    let form = form ?? (reading.nodes.format == .json ? .json : .table)
    let all = try fileOptions.statements(in: files)
    guard !show else {
      let listing = StatementListing(all)
      Terminal.data(lines: listing.text(form))
      return (form == .csv ? listing.remarks : []).forEach(Terminal.note)
    }
    let decided = try matches.map { try HostInput.reading($0, DecidedMatch.all) } ?? []
    let isExplained: Bool
    do {
      let statements = try BankAccount.choose(
        among: all, numbers: bankAccount, name: name, currency: fileOptions.currency)
      isExplained = try await reading.nodes.read { reader in
        let ledger = MirrorReader(reader, account: name, consistency: reading.consistency)
        let result = try await reconcile(statements, decided, ledger)
        // A reader that closes the pipe ends the process.
        if let propose { try await write(proposalOf: result, to: propose, ledger) }
        Terminal.data(lines: result.text(form))
        (form == .csv ? result.remarks : []).forEach(Terminal.note)
        return result.isExplained
      }
    } catch let fault as ReconciliationFault { throw CommandFailure(.usage, fault.message) }
    if !isExplained { throw ExitCode(ExitReason.refused.rawValue) }
  }

  private func reconcile(
    _ statements: [ReadStatement], _ decided: [DecidedMatch], _ ledger: MirrorReader
  )
    async throws -> Reconciliation
  {
    let currency = try await ledger.currency(
      statements.lazy.compactMap(\.currency).first ?? fileOptions.currency)
    try await ledger.waitForIndex()
    let bank = try BankAccount(statements, in: currency, from: from, through: through)
    let isOwn = statements.allSatisfy { $0.isOwn && $0.account == name }
    var mirror = Mirror(name: name, sign: sign ?? (isOwn ? .same : .mirror))
    let (first, last) = (
      bank.days.lowerBound, min(bank.days.upperBound + max(window, transit), .last)
    )
    (mirror.opening, mirror.movements) = try await ledger.movements(in: currency, first...last)
    let isSettled = bank.opening == mirror.opening * mirror.sign.factor && decided.isEmpty
    let earliest = max(first + -max(window, isSettled ? 0 : transit), .first)
    if earliest < first {
      mirror.movements += try await ledger.movements(in: currency, earliest...first + -1).all
    }
    // What was proposed for a closed day is dated on the first day that was open then.
    let closings = try await ledger.closings()
    for day in closings where day >= last {
      mirror.movements += try await ledger.movements(in: currency, day + 1...day + 1).all
    }
    mirror.closedThrough = closings.last
    return Reconciliation(bank, mirror, window: window, decided: decided)
  }

  private func write(proposalOf result: Reconciliation, to path: String, _ ledger: MirrorReader)
    async throws
  {
    guard !result.isSignDoubtful else {
      return Terminal.note("\(path) is not written, because the sign is in doubt.")
    }
    var proposal = Proposal(result)
    try await ledger.avoidUsedIDs(in: &proposal)
    do { try Files.replace(path, with: proposal.csv(other: against)) } catch {
      throw CommandFailure(.usage, "\(path) cannot be written: \(Files.reason(of: error)).")
    }
    if let first = proposal.withheld.first {
      Terminal.note(
        "Not proposed, because an open item of the ledger has the same amount: \(first)"
          + (proposal.withheld.count > 1 ? " and \(proposal.withheld.count - 1) more" : "")
          + ". Match the two in --matches, or give the ledger's a note there; --transit"
          + " finds older ones."
      )
    }
    let count = proposal.payments.count
    Terminal.note(
      "\(path): \(ReportText.count(count, "payment"))."
        + (count == 0 ? "" : " Check the accounts, then: syncpay pay --file \(path)"))
  }
}

extension Mirror.Sign: ExpressibleByArgument {}
extension ReportForm: ExpressibleByArgument {}
