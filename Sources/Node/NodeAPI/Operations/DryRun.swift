import LedgerRecords
import Books
import Bytes
import HybridTime
import Ledger
import Replica
import Synchronization

/// A `DryRunLedger` on a running node. Payments wait only while the ledger copies what it needs.
final class DryRun: Sendable {
  private let trial: Mutex<DryRunLedger>

  private init(_ trial: consuming DryRunLedger) { self.trial = Mutex(trial) }

  /// Begins a dry run. Limits are checked for accounts under `checkedPrefixes`, or for all if that
  /// is nil. If the run needs many look-ups, it reads files under the purpose `long`.
  static func begin(
    _ operations: [ClientOperation], checkedPrefixes: [[UInt8]]?, long: ReadPurpose,
    _ node: NodeResources
  ) async throws(HTTPProblem) -> DryRun {
    var plan = DryRunPlan(operations)
    if case let references = plan.references, !references.isEmpty {
      let isLong = references.count > NodeResources.shortLookupCountMax
      let search = try await node.withLedger(isLong: isLong) {
        $0.originalSearch(for: references)
      }
      let complete = try await node.readFiles(for: isLong ? long : .shortRequest) { [plan] _ in
        var plan = plan
        return try plan.take(search) ? plan : nil
      }
      guard let complete else { throw .tooManySteps }
      plan = complete
    }
    let isLong = plan.lookupCount > NodeResources.shortLookupCountMax
    let now: Int64 = node.wallNanoseconds()
    let excerpt = try await node.withLedger(isLong: isLong) { [plan] in
      plan.excerpt(of: $0, at: now)
    }
    return try await node.readFiles(for: isLong ? long : .shortRequest) { [plan] _ in
      DryRun(try DryRunLedger(plan, excerpt, checkedPrefixes: checkedPrefixes))
    }
  }

  /// Returns the dry run's operations whose ids are not in the log yet.
  func newOperations(among operations: [ClientOperation]) -> [ClientOperation] {
    zip(operations, trial.withLock { $0.known }).filter { $1 == .new }.map(\.0)
  }

  /// Returns the outcomes of the next operations.
  func next(_ count: Int) -> [DryRunOutcome] {
    trial.withLock { trial in (0..<count).map { _ in trial.next() } }
  }

  /// Returns the results of the next operations. An operation with a known id gets the result of a
  /// retry, which is read from the log unless the client wants only the outcome.
  func next(
    _ operations: ArraySlice<ClientOperation>, wantsEntries: Bool, _ node: NodeResources
  ) async throws(HTTPProblem) -> [OperationRun.Outcome] {
    let outcomes = next(operations.count)
    let known: [(ClientOperation, KnownOutcome)] = zip(operations, outcomes).compactMap {
      guard case .known(let sequence, let code) = $1.known else { return nil }
      return ($0, KnownOutcome(sequence: sequence, code: code, isDuplicate: true))
    }
    let isRead: Bool = wantsEntries || known.contains { $0.0.scope != nil }
    let all: [DecidedOperation] =
      isRead ? try await node.decided(known.map(\.1)) : known.map { DecidedOperation($0, $1) }
    var repeated: ArraySlice<DecidedOperation> = all[...]
    return zip(operations, outcomes).map { operation, outcome in
      switch outcome.known {
      case .conflict: return .failure(.idReused)
      case .known:
        var decided = repeated.removeFirst()
        decided.sequence = .zero
        decided.place = nil
        return .success(decided)
      case .new:
        var decided = DecidedOperation(
          operation, outcome: .init(outcome.rejection), entries: outcome.entries)
        decided.isDuplicate = outcome.isRepetition
        decided.unchecked = outcome.unchecked
        return .success(decided)
      }
    }
  }
}

extension NodeResources {
  /// Throws what a request with these new operations would get before they reach the log.
  func requireRecordable(_ operations: [ClientOperation]) async throws(HTTPProblem) {
    guard let needed = operations.map(\.featureLevel).max() else { return }
    func obstacle(_ now: NodeStatus) -> Unavailability? {
      guard now.unavailability == nil, needed > max(now.policy[.featureLevel], FeatureLevel.base),
        let member = now.members.first(where: { $0.featureLevel ?? 0 < needed })
      else { return now.unavailability }
      return status.explain(
        .notUpgraded(
          LevelShortfall(needed: needed, member: member.id, announced: member.featureLevel)))
    }
    // The published state may be older than the read that was just confirmed.
    guard obstacle(status.status()) != nil, let why = obstacle(await status.freshStatus()) else {
      return
    }
    throw HTTPProblem(notRecorded: why)
  }
}

extension HTTPProblem {
  fileprivate static let tooManySteps = HTTPProblem(
    413, "too_many_steps",
    "The operations that this dry run refers to have more than \(DryRunPlan.stepCountMax) "
      + "postings; divide it into several requests")
}
