import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText
import Reconciliation
import TerminalKit

/// The options with which `syncpay reconcile` writes a payment file.
struct ProposalOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Write a payment file with the entries that only the bank has, if they fit a rule and "
        + "their statement adds up.", valueName: "file"))
  var propose: String?

  @Option(
    help: ArgumentHelp(
      "A CSV file with the entries that the ledger never books itself, such as fees: text, code, "
        + "direction, amount_max, account.", valueName: "file"))
  var rules: String?

  @Option(
    help: ArgumentHelp(
      "Propose this withheld entry: you have checked that the ledger lacks it. Repeatable.",
      valueName: "id"))
  var proposeAnyway: [String] = []

  @Option(
    help: ArgumentHelp(
      "The other account of the proposed payments, unless a rule names one.", valueName: "name"))
  var against: String = "suspense"

  /// `account` mirrors the bank account, and `inputs` are the other files that are read.
  func validate(account: String, inputs: [String]) throws {
    guard let propose else {
      guard proposeAnyway.isEmpty else {
        throw ValidationError("--propose-anyway needs --propose.")
      }
      guard rules == nil else { throw ValidationError("--rules needs --propose.") }
      return
    }
    guard let other = try? NameText.accountName(Array(against.utf8)), other != Array(account.utf8)
    else { throw ValidationError("--against must name another account.") }
    let all: [String] = inputs + (rules.map { [$0] } ?? [])
    guard propose != "-", !all.contains(where: { Files.areSame($0, propose) }) else {
      throw ValidationError("--propose must not name an input file.")
    }
  }

  /// Reads the rules and the open holds. Returns nil if no proposal is wanted.
  func basis(of account: String, in currency: Currency, _ ledger: MirrorReader) async throws
    -> ProposalBasis?
  {
    guard propose != nil else { return nil }
    var basis = ProposalBasis()
    basis.checked = Set(proposeAnyway)
    if let rules {
      basis.rules = try HostInput.reading(rules) { input throws(FileFault) in
        try ProposalRule.all(in: input, currency: currency.code)
      }
      if let own = basis.rules.first(where: { $0.account == account }) {
        throw CommandFailure(.usage, "\(rules): line \(own.line): name another account.")
      }
    }
    basis.sequence = try await ledger.lastSequence(in: currency)
    basis.holds = try await ledger.openHolds(in: currency)
    return basis
  }

  /// Writes the proposal's file, and returns the withheld entries.
  func write(_ result: Reconciliation, _ given: ProposalBasis, _ ledger: MirrorReader) async throws
    -> [Proposal.Withheld]
  {
    guard let path = propose else { return [] }
    var proposal = Proposal(result, given)
    guard !result.isSignDoubtful else {
      Terminal.note("\(path) is not written, because the sign is in doubt.")
      return proposal.withheld
    }
    var basis: ProposalBasis = given
    basis.distant = try await ledger.distantMovements(of: result, like: proposal)
    if !basis.distant.isEmpty { proposal = Proposal(result, basis) }
    for id in basis.checked.subtracting(proposal.bankIDs).sorted() {
      Terminal.note("--propose-anyway \(id) names no entry that only the bank has.")
    }
    try await ledger.avoidUsedIDs(in: &proposal)
    try writeOutput(proposal.csv(against: against), to: path)
    if let first = proposal.withheld.first {
      let more: Int = proposal.withheld.count - 1
      Terminal.note(
        "Not proposed, because \(first.why): \(first.id)"
          + (more > 0 ? "; the report has \(more) more." : "."))
    }
    let count: Int = proposal.payments.count
    Terminal.note(
      "\(path): \(ReportText.count(count, "payment"))."
        + (count == 0 ? "" : " Check the accounts, then: syncpay pay --file \(path)"))
    return proposal.withheld
  }
}

/// Replaces a file that the user has named.
func writeOutput(_ bytes: [UInt8], to path: String) throws {
  do { try Files.replace(path, with: bytes) } catch {
    throw CommandFailure(.usage, "\(path) cannot be written: \(Files.reason(of: error)).")
  }
}
