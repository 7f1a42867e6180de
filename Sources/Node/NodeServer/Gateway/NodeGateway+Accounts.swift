import Bytes
import Ledger
import Logging
import NIOPosix
import NodeAPI
import SegmentLog

extension NodeGateway: AccountResource {
  /// The number of accounts that are sorted by name in one step. Payments wait meanwhile, for a few
  /// milliseconds.
  private static let arrangedCount = 2000

  /// The time that a read waits for a results file that is being restored.
  private static let restorePatience = Duration.seconds(2)

  /// Each reading thread keeps its decoder, whose buffers cost more to allocate than to fill.
  /// `nonisolated(unsafe)`: a thread gets only its own value.
  nonisolated(unsafe) private static let decoders = ThreadSpecificVariable<BlockDecoder>()

  func withLedger<Value: Sendable>(
    isLong: Bool, _ body: @escaping @Sendable (inout LedgerState) -> Value
  ) async throws(ReadProblem) -> Value {
    do { return try await core.withLedger(isLong: isLong, body) } catch { throw .stopping }
  }

  /// A step also takes as many accounts as payments have opened since the last one, so the steps
  /// come to an end.
  func arrangeAccounts() async throws(ReadProblem) {
    var known: Int?
    while true {
      let step = try await withLedger(isLong: true) { [known] ledger in
        let count = ledger.accountCount
        let isDone = ledger.arrangeAccounts(atMost: Self.arrangedCount + count - (known ?? count))
        return (count: count, isDone: isDone)
      }
      if step.isDone { return }
      known = step.count
    }
  }

  func readFiles<Value: Sendable>(
    for purpose: ReadPurpose, _ body: @escaping @Sendable (inout OperationReader) throws -> Value
  ) async throws(ReadProblem) -> Value {
    let work: @Sendable () throws -> Value = { [environment] in
      let decoder: BlockDecoder = Self.decoders.currentValue ?? BlockDecoder()
      if Self.decoders.currentValue == nil { Self.decoders.currentValue = decoder }
      var reader = OperationReader { try environment.reader.part(containing: $0, with: decoder) }
      return try body(&reader)
    }
    func read() async throws -> Value {
      switch purpose {
      case .shortRequest: try await environment.readers.runIfActive(work)
      case .batchRequest: try await environment.responses.runBelowPayments(work)
      case .longRead: try await environment.scans.runBelowPayments(work)
      case .document: try await environment.documents.runBelowPayments(work)
      }
    }
    var deadline: ContinuousClock.Instant?
    do {
      while true {
        do { return try await read() } catch {
          guard error is DerivedFileProblem || error is TransactionHistoryError,
            environment.results.isBusy
          else { throw error }
        }
        deadline = deadline ?? .now + Self.restorePatience
        repeat {
          guard let deadline, .now < deadline else { throw DerivedFileProblem.damaged }
          try await Task.sleep(for: .milliseconds(5))
        } while environment.results.isBusy
      }
    } catch let error as LogError {
      environment.scrub.met(error)
      throw ReadProblem(error)
    } catch is DerivedFileProblem {
      throw .resultsUnreadable
    } catch is CancellationError {
      throw .stopping
    } catch {
      throw .unreadable(reason: "\(error)")
    }
  }
}
