import Bytes
import Evidence
import Ledger
import SegmentLog
import Synchronization

/// Reads the segments of a log with several threads.
///
/// Each segment is checked by itself, its payments are applied after those of the segments before
/// it, and the index in its footer is compared. A thread takes the most urgent of these steps, so
/// that none waits while there is work. The findings are merged in the log's order: the result does
/// not depend on the number of threads.
final class VerificationPipeline<FileSystem: LogFileSystem>: Sendable {
  /// The most segments that are read before the first of them is merged.
  private static var windowCount: Int { 8 }

  private enum Stage {
    case unread
    /// A thread is at its next step.
    case busy
    /// Opened. The Merkle tree before it is unknown until the segments before it are merged.
    case unsealed(ScannedSegment)
    case checked(SegmentCheck)
    case replayed(SegmentCheck, SegmentReplay)
    case finished(SegmentResult)
    case merged
  }

  private struct State: ~Copyable {
    var log: LogVerification
    var stages: [Stage]
    /// The number of segments that are merged into `log`, and of those that the ledger contains.
    var mergedCount = 0
    var replayedCount = 0
    /// The number of threads at a step, and of those that wait for the end of one.
    var activeCount = 0
    var waitingCount = 0
  }

  private enum Next {
    case step(Int, Stage)
    case wait
    case end
  }

  private let scanner: SegmentScanner<FileSystem>
  private let ids: [SegmentID]
  private let marking: Set<LogIndex>
  private let checksIndex: Bool
  private let directory: String
  private let meter: ProgressMeter
  private let isRebuilding: Bool
  /// Only one thread at a time needs it. The lock makes that visible to the compiler.
  private let ledger: Mutex<LedgerCheck>
  private let state: Mutex<State>
  private let ends = ThreadSemaphore()

  /// Prepares to read the segments `ids`, which follow those in `log`.
  ///
  /// - `marking`: the batches that checkpoints cover.
  /// - `isLedger`: the records are replicated events.
  /// - `ledger`: an empty one to rebuild it from the log; nil if that is not wanted.
  init(
    _ log: LogVerification, _ scanner: SegmentScanner<FileSystem>, _ ids: [SegmentID],
    marking: Set<LogIndex>, isLedger: Bool, rebuilding ledger: consuming LedgerCheck?,
    _ meter: ProgressMeter
  ) {
    (self.scanner, self.ids, self.marking, self.meter) = (scanner, ids, marking, meter)
    directory = log.directory
    isRebuilding = ledger != nil
    checksIndex = isLedger && !isRebuilding
    self.ledger = Mutex(ledger ?? LedgerCheck(LedgerState()) { LedgerState() })
    state = Mutex(State(log: log, stages: Array(repeating: .unread, count: ids.count)))
  }

  /// Reads the segments up to the first fault.
  func run(_ workers: Workers) -> LogVerification {
    workers(ids.count) { [self] _ in work() }
    var log = state.withLock { $0.log }
    if isRebuilding { ledger.withLock { log.finish($0) } }
    return log
  }

  private func work() {
    while true {
      switch state.withLock({ next(&$0) }) {
      case .step(let position, let stage):
        let result = perform(stage, position)
        state.withLock { finish(result, position, &$0) }
      case .wait: ends.wait()
      case .end: return
      }
    }
  }

  private func next(_ state: inout State) -> Next {
    guard !state.log.isStopped else { return .end }
    if let position = urgent(state) {
      let stage = state.stages[position]
      state.stages[position] = .busy
      state.activeCount += 1
      return .step(position, stage)
    }
    guard state.activeCount > 0 else { return .end }
    state.waitingCount += 1
    return .wait
  }

  /// The segment whose next step is possible and most urgent. The ledger comes first, because only
  /// one thread at a time can work on it.
  private func urgent(_ state: borrowing State) -> Int? {
    if state.replayedCount < ids.count, case .checked = state.stages[state.replayedCount] {
      return state.replayedCount
    }
    let window = state.mergedCount..<min(state.mergedCount + Self.windowCount, ids.count)
    for position in window {
      switch state.stages[position] {
      case .unread, .replayed: return position
      case .unsealed where position == state.mergedCount: return position
      case .unsealed, .busy, .checked, .finished, .merged: continue
      }
    }
    return nil
  }

  private func perform(_ stage: Stage, _ position: Int) -> Stage {
    do throws(LogError) {
      switch stage {
      case .unread:
        let successor = position + 1 < ids.count ? ids[position + 1] : nil
        guard let segment = try scanner.open(ids[position], successor: successor) else {
          return .finished(.incompleteHeader(ids[position]))
        }
        guard let before = treeBefore(segment, position) else { return .unsealed(segment) }
        return check(segment, after: before)
      case .unsealed(let segment):
        return check(segment, after: state.withLock { $0.log.edge })
      case .checked(let check):
        defer { check.segment.bytes.putAside() }
        return .replayed(
          check,
          try ledger.withLock { ledger throws(LogError) in
            try ledger.replay(check, directory: directory, marking: marking)
          })
      case .replayed(let check, var replay):
        replay.compareIndex()
        return .finished(.read(check, replay))
      case .busy, .finished, .merged: return stage
      }
    } catch {
      return .finished(.failed(error))
    }
  }

  /// The Merkle tree before a segment, as its own footer or that of the previous segment says. If
  /// the tree before the log's first segment is known, each footer is compared with the events when
  /// its segment is merged.
  private func treeBefore(_ segment: ScannedSegment, _ position: Int) -> MerkleFrontier? {
    if let footer = segment.footer { return footer.evidence.tree.before }
    return position > 0 ? scanner.tree(after: ids[position - 1]) : nil
  }

  private func check(_ segment: ScannedSegment, after tree: MerkleFrontier?) -> Stage {
    let check = SegmentCheck(
      segment, directory: directory, after: tree, marking: marking, checksIndex: checksIndex)
    segment.bytes.putAside()
    return isRebuilding && check.failure == nil ? .checked(check) : .finished(.read(check, nil))
  }

  private func finish(_ stage: Stage, _ position: Int, _ state: inout State) {
    state.stages[position] = stage
    state.activeCount -= 1
    if case .replayed = stage { state.replayedCount = position + 1 }
    while state.mergedCount < ids.count, !state.log.isStopped,
      case .finished(let result) = state.stages[state.mergedCount]
    {
      state.log.merge(result, scanner)
      state.stages[state.mergedCount] = .merged
      state.mergedCount += 1
      if case .read(let check, _) = result {
        meter.advance(by: UInt64(check.segment.bytes.byteCount))
      }
    }
    for _ in 0..<state.waitingCount { ends.signal() }
    state.waitingCount = 0
  }
}

/// What was found in one segment.
enum SegmentResult {
  /// `SegmentReplay` is nil if no ledger is rebuilt.
  case read(SegmentCheck, SegmentReplay?)
  /// The node was stopped while it created the file.
  case incompleteHeader(SegmentID)
  case failed(LogError)
}
