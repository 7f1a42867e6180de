import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import PlainText
import SegmentLog

/// The account for which an operation was rejected, as it was just before that operation.
struct RejectionCause: Sendable {
  let account: AccountKey
  /// Nil if the account did not exist.
  fileprivate let state: AccountState?
  fileprivate let needsFunds: Bool
  fileprivate let today: Day

  /// Its figures by their names in JSON, without the limits that it does not have.
  private var figures: [(name: String, words: String)] {
    guard let state else { return [] }
    func words(_ property: AccountState.Property) -> (String, String?) {
      (property.rawValue, state.words(property, of: account, on: today))
    }
    let limits: [(String, String?)] = [
      ("available", account.words(state.sums.available)),
      ("held_in", state.sums.heldIn == 0 ? nil : account.words(state.sums.heldIn)),
      ("floor", state.terms.lowest(needsFunds: needsFunds).map(account.words)),
      ("ceiling", state.terms.ceiling.map(account.words)), words(.state),
    ]
    let spending = state.allowances == nil ? [] : [words(.spendingLimits), words(.spent)]
    return ([words(.balance)] + limits + spending).compactMap { name, words in
      words.map { (name, $0) }
    }
  }

  var sentence: String {
    guard state != nil else { return "The account \(account.words) did not exist then." }
    return "The account \(account.words) just before the operation: "
      + figures.map { "\($0.name.replacing("_", with: " ")) \($0.words)" }.joined(separator: "; ")
      + "."
  }
}

extension RejectionCause: JSONObject {
  var json: JSONMembers {
    let name: JSONMembers = [
      "account": ReceivedText(account.name), "currency": account.currency.code,
      "exists": state != nil,
    ]
    return name + JSONMembers(figures.map { ($0.name, $0.words) })
  }
}

extension AgreedLog {
  /// Returns the account that a rejection concerns, or nil if it concerns none. `related` has the
  /// holds and payments that the operation refers to. This replays the log up to the event.
  func cause(
    ofRejected event: LoggedEvent, related: [LoggedEvent]
  ) throws(AuditError) -> RejectionCause? {
    guard let operation = event.operation, let rejection = event.outcome.rejection else {
      return nil
    }
    var originals = Originals()
    originals.add(related.compactMap(\.operation))
    let parties: [[AccountKey]] = operation.members.dropFirst(rejection.member ?? 0).prefix(1)
      .flatMap {
        originals.parties(of: $0, within: operation, originalMember: rejection.originalMember)
      }
    let referenced: AccountKey? = rejection.party.flatMap { party in
      parties.count != 1 ? nil : party == .sender ? parties[0].first : parties[0].last
    }
    guard let account = rejection.account(in: operation) ?? referenced else { return nil }
    let ledger: LedgerState = try ledger(before: event.sequence, in: event.index)
    return RejectionCause(
      account: account, state: ledger.state(of: account), needsFunds: ledger.cluster.needsFunds,
      today: Day(at: event.batchStamp.correctedNanoseconds))
  }

  /// Returns the ledger just before an event, which may be in the middle of its batch.
  private func ledger(
    before sequence: EventSequence, in index: LogIndex
  ) throws(AuditError) -> LedgerState {
    var ledger: LedgerState = try ledger(after: index.previous) { $0 }
    try withBatch(index) { header, records throws(AuditError) in
      let count: UInt64 = sequence.rawValue - header.firstSequence.rawValue
      var cursor = RecordCursor(records)
      for _ in 0..<count { _ = try? cursor.next(in: records) }
      let start = BatchContext(
        firstSequence: header.firstSequence, count: count, hash: header.hash, stamp: header.stamp)
      var outcomes: [Outcome] = []
      do throws(LedgerError) {
        try ledger.apply(start, records: records.extracting(..<cursor.offset), outcomes: &outcomes)
      } catch {
        throw .ledger(index: index, error)
      }
    }
    return ledger
  }
}
