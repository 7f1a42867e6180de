import CommandKit
import LedgerRecords
import PaymentFiles

/// Sends the parts of a file, without the payments that the cluster has made under other ids or in
/// another form.
struct FileSender: Sendable {
  private static let reusedEnd = "(transaction_id_reused)"

  private let reader: Reader
  private let hasDates: Bool
  private var payer: BatchPayer
  /// By their places in the file.
  private var decided: [Int: FileOutcome] = [:]

  /// `hasDates`: whether the payments have value dates, which lists of payments would ignore.
  init(_ reader: Reader, hasDates: Bool) {
    (self.reader, self.hasDates) = (reader, hasDates)
    payer = BatchPayer(
      client: reader.client, nodes: reader.nodes, policy: RetryPolicy(total: reader.timeout))
    payer.sendsOperations = hasDates
  }

  /// Prepares for a pain.001. Throws if that must not be paid.
  mutating func check(transfers file: inout PaymentFile) async throws {
    // A payment with metadata would raise the level, and so end the way back to an earlier version.
    let level = try await reader.get("/v1/members")["feature_level"]?.integer ?? 0
    guard level >= FeatureLevel.accounts else {
      return Terminal.complain(
        "warning: until 'syncpay cluster finalize', the EndToEndIds are not stored, and it is not"
          + " checked whether this MsgId was paid with other payments.")
    }
    decided = try await TransferCheck(&file, asking: reader).decided
    payer.sendsOperations = true
  }

  /// `count`: the number of payments before this part. `first`: the position of the first node.
  func pay(
    _ part: [ReadPayment], after count: Int, startingAt first: Int
  ) async -> (payments: [FilePayment], outcomes: [FileOutcome], refusal: CommandFailure?) {
    var payments = part.indices.map { place in
      FilePayment(
        line: part[place].line,
        body: payer.sendsOperations ? part[place].operation(hasMetadata: true) : part[place].body,
        id: part[place].id, outcome: decided.isEmpty ? nil : decided[count + place])
    }
    guard ExportCheck.concerns(part) else {
      let (outcomes, refusal) = await payer.pay(payments, startingAt: first)
      return (payments, explained(outcomes), refusal)
    }
    do {
      for (place, outcome) in try await ExportCheck(reader: reader).decided(part) {
        payments[place].outcome = outcome
      }
    } catch {
      let failure = error as? CommandFailure ?? CommandFailure(.unreachable, "\(error)")
      return (
        payments, part.map { _ in .undecided(reason: failure.message, mayBeMade: false) }, failure
      )
    }
    var (outcomes, refusal) = await payer.pay(payments, startingAt: first)
    let reused = part.indices.filter {
      guard case .refused(let reason) = outcomes[$0] else { return false }
      return reason.hasSuffix(Self.reusedEnd)
    }
    do {
      for place in try await ExportCheck(reader: reader).made(among: reused, in: part) {
        outcomes[place] = .made(isRepeated: true)
      }
    } catch { refusal = refusal ?? error as? CommandFailure }
    return (payments, explained(outcomes), refusal)
  }

  /// The node's advice to use a new id would pay a file twice that was paid without its dates.
  private func explained(_ outcomes: [FileOutcome]) -> [FileOutcome] {
    outcomes.map { outcome in
      guard hasDates, case .refused(let reason) = outcome, reason.hasSuffix(Self.reusedEnd) else {
        return outcome
      }
      return .refused(
        reason:
          "this id was paid with other contents, perhaps without this date. A date cannot be added"
          + " afterwards, and a new id would pay again " + Self.reusedEnd)
    }
  }
}
