import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText
import SyncpayClient
import TerminalKit

/// A payment of a file.
struct FilePayment: Sendable {
  /// The line on which it begins, from 1.
  let line: Int
  let operation: OperationLine
  /// Its outcome, if it need not be sent.
  var outcome: FileOutcome?
}

/// What became of a payment of a file.
enum FileOutcome: Sendable {
  /// It was made. `isRepeated`: it had been made before; nil if an earlier request of this command,
  /// whose answer was lost, may have made it.
  case made(isRepeated: Bool?)
  /// It was refused for good, before it reached the log. `isIDReused`: its id has other contents.
  case refused(reason: String, isIDReused: Bool = false)
  /// It is in the log, and the ledger has not applied it.
  case rejected(reason: String)
  /// There was no definite answer in time. `mayBeMade`: whether a node may have recorded it.
  case undecided(reason: String, mayBeMade: Bool)

  /// Precedes the reason of a refusal that says nothing of an earlier run.
  static let unchecked = "an earlier run may have paid it, but this one did not: "
  /// Precedes the reason of a rejection that only repeats an earlier one.
  static let usedUp = "an earlier rejection has used up this id, so it needs a new id: "
}

extension FileOutcome {
  /// `explained` is a response with the reason for a rejection. `hasFailed` says that the whole
  /// batch has failed.
  fileprivate init(_ delivery: Delivery<BatchItem>, explained: BatchItem?, hasFailed: Bool) {
    switch delivery.result {
    case .success(let item) where item.isApplied:
      self = .made(
        isRepeated: item.isDuplicate && delivery.attempts.isInDoubt ? nil : item.isDuplicate)
    case .success(let item):
      self = .rejected(reason: (item.isDuplicate ? Self.usedUp : "") + (explained ?? item).reason)
    case .failure(.inDoubt(_, let cause)): self = .undecided(reason: cause, mayBeMade: true)
    case .failure(.unavailable(let cause)): self = .undecided(reason: cause, mayBeMade: false)
    case .failure(let error)
    where hasFailed && [nil, "role_missing"].contains(delivery.item?.code):
      self = .undecided(reason: error.description, mayBeMade: false)
    case .failure(let error):
      // Permissions are checked before the id is looked up.
      self = .refused(
        reason: (delivery.item?.errorStatus == 403 ? Self.unchecked : "") + error.description,
        isIDReused: delivery.item?.code == OutcomeCode.idReused.name)
    }
  }
}

extension LedgerClient {
  /// Returns the outcome of each payment, and the failure if the nodes refuse the whole request.
  /// `first` is the position of the node that is tried first.
  func pay(_ payments: [FilePayment], startingAt first: Int = 0) async
    -> ([FileOutcome], refusal: CommandFailure?)
  {
    let open: [OperationLine] = payments.compactMap { $0.outcome == nil ? $0.operation : nil }
    var (deliveries, failure) = await deliver(
      open, BatchOptions(hasEntries: false), startingAt: first)
    // A key that lacks the role would get the same refusal for the rest of the file.
    if open.count > 1, deliveries.allSatisfy({ $0.item?.code == "role_missing" }),
      case .failure(let error) = deliveries[0].result
    {
      failure = error
    }
    // A brief response has only the code of a rejection, and a dry run of its id has the reason.
    let rejected: [Int] = open.indices.filter { deliveries[$0].item?.isRejected == true }
    let trials: [BatchItem?]? = try? await trials(of: rejected.map { open[$0] }, isBrief: false)
    let explained = Dictionary(
      uniqueKeysWithValues: zip(rejected, trials ?? []).filter { $1?.isRejected == true })
    var place: Int = 0
    let outcomes: [FileOutcome] = payments.map { payment in
      if let known = payment.outcome { return known }
      defer { place += 1 }
      return FileOutcome(
        deliveries[place], explained: explained[place] ?? nil, hasFailed: failure != nil)
    }
    guard let failure, case .refused = failure else { return (outcomes, nil) }
    let refusal = CommandFailure(failure)
    let isInDoubt: Bool = outcomes.contains {
      if case .undecided(_, true) = $0 { true } else { false }
    }
    guard isInDoubt else { return (outcomes, refusal) }
    let doubt: String = "an earlier request may have been applied, and its retry failed: "
    return (outcomes, CommandFailure(.unreachable, doubt + refusal.message))
  }
}

extension ReadPayment {
  /// Returns the payment as a line of a batch request.
  func operationLine(hasMetadata: Bool) -> OperationLine {
    OperationLine(
      id: String(decoding: id, as: UTF8.self), json: operation(hasMetadata: hasMetadata))
  }
}

extension BatchItem {
  /// Why the operation was not applied, with the code.
  var reason: String {
    let error: String? = document["error"]?.text
    // A rejection begins with words that the caller says too.
    let cause: Substring? =
      isRejected ? error?.split(separator: ": ", maxSplits: 1).last : error?[...]
    let usual: String? = OutcomeCode(name: code).map { Rejection($0).reason }
    return "\(cause.map(String.init) ?? usual ?? "the node gave no reason") (\(code))".printable
  }
}
