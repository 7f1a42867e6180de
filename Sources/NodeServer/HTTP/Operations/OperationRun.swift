import Bytes
import HybridTime
import Ledger
import Replica
import Synchronization

/// The operations of one request after they were submitted, or their dry run.
final class OperationRun: Sendable {
  typealias Outcome = Result<SettledOperation, HTTPProblem>

  let node: NodeResources
  private let operations: [ClientOperation]
  /// One for each operation; none in a dry run.
  private let submitted: [SubmissionResult]
  private let dry: DryRun?

  fileprivate init(
    _ operations: [ClientOperation], submitted: [SubmissionResult] = [], dry: DryRun? = nil,
    _ node: NodeResources
  ) {
    (self.operations, self.submitted, self.dry, self.node) = (operations, submitted, dry, node)
  }

  /// Whether it is a dry run. Its results must be read in order, each once.
  var isDry: Bool { dry != nil }

  /// The results of some operations, as their client may see them.
  func results(_ part: Range<Int>) async -> [Outcome] {
    let requests = operations[part]
    do throws(HTTPProblem) {
      let results =
        if let dry { try await dry.next(requests, node) } else { try await settled(part) }
      return try await node.concealingForeignOriginals(in: results, from: requests)
    } catch {
      guard !isDry else { return requests.map { _ in .failure(error) } }
      // They are in the log, so the client must not take this for a refusal.
      return zip(requests, submitted[part]).map { operation, result in
        decision(operation, result).flatMap { _ in .failure(.operationInDoubt(operation.id)) }
      }
    }
  }

  private func settled(_ part: Range<Int>) async throws(HTTPProblem) -> [Outcome] {
    let decided = zip(operations[part], submitted[part]).map(decision)
    var found = try await node.settled(decided.compactMap { try? $0.get() })[...]
    return decided.map { $0.map { _ in found.removeFirst() } }
  }

  private func decision(
    _ operation: ClientOperation, _ result: SubmissionResult
  ) -> Result<DecidedOperation, HTTPProblem> {
    switch result {
    case .applied(let sequence, let index, let stamp):
      let logged = LoggedOperation(
        operation: operation, sequence: sequence, index: index, stamp: stamp)
      return .success(DecidedOperation(sequence: sequence, code: .applied, logged: logged))
    case .duplicate(let sequence):
      return .success(DecidedOperation(sequence: sequence, code: .applied, isDuplicate: true))
    case .rejected(let code, let sequence, let isRepeated):
      return .success(DecidedOperation(sequence: sequence, code: code, isDuplicate: isRepeated))
    case .refused(.inDoubt): return .failure(.operationInDoubt(operation.id))
    case .refused(.idReused): return .failure(.idReused)
    case .refused(.unavailable(let obstacle)):
      return .failure(HTTPProblem(notRecorded: node.status.explain(obstacle)))
    }
  }
}

extension NodeResources {
  /// Most steps that the ledger makes for one submission while other clients' payments wait.
  private static let submittedStepCountMax = 8192
  /// An original that is read from files counts as so many steps: its batch may have 1 MiB.
  private static let readStepCount = 128

  /// Applies operations in order, or (`isDry`) finds what that would do. Throws if none was
  /// recorded, all for the same reason.
  func operate(
    _ operations: [ClientOperation], isDry: Bool, for party: RequestParty
  ) async throws(HTTPProblem) -> OperationRun {
    guard !isDry else {
      try await confirm(.linearizable)
      let dry = try await DryRun.begin(operations, checkedPrefixes: party.checkedPrefixes, self)
      try await requireRecordable(dry.newOperations(among: operations))
      return OperationRun(operations, dry: dry, self)
    }
    return OperationRun(operations, submitted: try await submit(submissions(of: operations)), self)
  }

  /// Divides a list, so that other clients' payments are applied between its parts.
  private func submissions(
    of operations: [ClientOperation]
  ) async throws(HTTPProblem) -> [SubmittedRecords] {
    guard operations.count != 1 else { return [operations[0].unstamped] }
    let references = operations.map(\.content.references)
    let old = references.allSatisfy(\.isEmpty) ? nil : try await withLedger { $0.oldTransactions }
    var (submissions, stepCount) = ([SubmittedRecords](), 0)
    for (operation, references) in zip(operations, references) {
      let readCount = references.count { $0.mayBePayment || old?.search(for: $0.id) != nil }
      let count = max(operation.content.stepCountMax, readCount * Self.readStepCount)
      if stepCount > 0, stepCount + count > Self.submittedStepCountMax {
        submissions.append(SubmittedRecords())
        stepCount = 0
      }
      submissions.append(operation)
      stepCount += count
    }
    return submissions
  }
}
