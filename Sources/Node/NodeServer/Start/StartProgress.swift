import Bytes
import Glibc
import HostFiles
import PlainText
import Logging
import NodeRuntime
import Synchronization

/// How far a node's start has come. It also writes the snapshots by which a long replay survives a
/// restart. Any thread may call.
final class StartProgress: ReplayMonitor, Sendable {
  /// What the start does. The raw value follows "this node is starting:".
  enum Stage: String {
    case loading = "loading the ledger"
    case replaying = "reading the log"
    case rebuildingIDs = "rebuilding a file of old transaction ids"
    case repairing = "repairing the log"
    case awaitingClock = "waiting for the system clock to be set"
  }

  /// The state at one moment.
  struct Report {
    let stage: Stage
    /// From 0 to 100, or nil if the stage has no measure.
    let percent: Int?
    let secondsLeft: Int?
    /// For how long the start has only waited for the disk; nil if that is not long.
    let stalledSeconds: Int?

    var text: String {
      stage.rawValue + (percent.map { ", \($0) %" } ?? "")
        + (secondsLeft.map { ", about \($0) s left" } ?? "")
        + (stalledSeconds.map { ", stalled for \($0) s: check the disk" } ?? "")
    }
  }

  /// Work of a known size.
  private struct Measure {
    let total: UInt64
    var done: UInt64 = 0
    let began = ContinuousClock.now

    var share: Double { total == 0 ? 0 : min(1, Double(done) / Double(total)) }
    /// The estimated duration of the whole work, at the rate so far.
    var whole: Duration? { share > 0 ? (.now - began) / share : nil }
    var left: Duration? { whole.map { $0 * (1 - share) } }
  }

  private struct State {
    var stage = Stage.loading
    var replay, ids: Measure?
    /// When the last snapshot began, and how long it took.
    var saved = (began: ContinuousClock.now, took: Duration.zero)
    var awaitSaving: (@Sendable () -> Void)?
    var isSaving = false
    var isGivenUp = false
    var isStopping = false
    /// The processor time of the process at the last sample, in microseconds.
    var processorTime: Int = 0
    /// How far the replay and the ids had come at the last sample.
    var sampledDone: [UInt64?] = [nil, nil]
    var idleSeconds: Int = 0
  }

  /// A replay that is expected to take less than this writes no snapshot.
  private static let wholeMin = Duration.seconds(2)
  /// A restart loses at most the replay's duration divided by this number, and never more than
  /// ``intervalMax``.
  private static let intervalDivisor = 50
  private static let intervalMax = Duration.seconds(60)

  private static let stalledSecondsMin: Int = 5

  private let state = Mutex(State())
  private let writesSnapshots: Bool
  private let logger: Logger

  init(writesSnapshots: Bool, logger: Logger) {
    self.writesSnapshots = writesSnapshots
    self.logger = logger
  }

  var report: Report {
    state.withLock { state in
      let measure = state.ids ?? (state.stage == .replaying ? state.replay : nil)
      return Report(
        stage: state.ids == nil ? state.stage : .rebuildingIDs,
        percent: measure.map { Int($0.share * 100) },
        secondsLeft: measure?.left.map { Int(($0 / .seconds(1)).rounded(.up)) },
        stalledSeconds: state.idleSeconds < Self.stalledSecondsMin ? nil : state.idleSeconds)
    }
  }

  /// Call this once a second, always on the same thread.
  func sampleActivity() {
    // The caller's thread serves health checks, which are no progress.
    sampleActivity(processorTime: clock() - Int(HostThread.processorNanoseconds / 1000))
  }

  /// A start waits for the disk if it makes no progress, uses less than a tenth of a processor, and
  /// waits neither for its peers nor for the clock. The processor time alone does not show that,
  /// because a container may get no more. `processorTime` is the total so far, in microseconds.
  func sampleActivity(processorTime: Int) {
    state.withLock { state in
      let needsDisk: Bool = state.stage != .repairing && state.stage != .awaitingClock
      let done: [UInt64?] = [state.replay?.done, state.ids?.done]
      let isIdle: Bool =
        needsDisk && done == state.sampledDone && processorTime - state.processorTime < 100_000
      state.idleSeconds = isIdle ? state.idleSeconds + 1 : 0
      state.processorTime = processorTime
      state.sampledDone = done
    }
  }

  func enter(_ stage: Stage) { state.withLock { $0.stage = stage } }

  /// Reports how many events have been read to rebuild a file of old ids.
  func rebuiltIDs(_ done: UInt64, of total: UInt64) {
    state.withLock { state in
      if done == 0 { state.ids = Measure(total: total) }
      state.ids?.done = done
      guard done == total else { return }
      // The time spent on ids says nothing about the speed of the replay.
      (state.ids, state.replay) = (nil, state.replay.map { Measure(total: $0.total) })
    }
  }

  func begin(byteCount: UInt64) {
    state.withLock { state in
      state.stage = .replaying
      state.replay = Measure(total: byteCount)
      state.ids = nil
      state.saved.began = .now
      state.isGivenUp = false
    }
  }

  func advance(to byteCount: UInt64) { state.withLock { $0.replay?.done = byteCount } }

  var isSnapshotDue: Bool {
    state.withLock { state in
      guard writesSnapshots, !state.isSaving, let whole = state.replay?.whole,
        let left = state.replay?.left
      else { return false }
      let interval = max(min(whole / Self.intervalDivisor, Self.intervalMax), state.saved.took * 3)
      return state.isStopping
        || whole > Self.wholeMin && left > state.saved.took * 2
          && .now - state.saved.began > interval
    }
  }

  func save(_ work: @escaping Saving) {
    let began = ContinuousClock.now
    state.withLock { state in
      state.isSaving = true
      return state.awaitSaving.take()
    }?()
    let awaitSaving = HostThread.inBackground { [self] in
      do throws(SnapshotProblem) {
        let written = try work { state.withLock { $0.isGivenUp } }
        logger.debug("the replay's progress is saved", metadata: ["snapshot": "\(written.id)"])
      } catch {
        if error != .givenUp {
          logger.warning(
            "the replay's progress could not be saved", metadata: ["reason": "\(error)"])
        }
      }
      state.withLock {
        $0.isSaving = false
        $0.saved = (began, .now - began)
      }
    }
    state.withLock { $0.awaitSaving = awaitSaving }
  }

  func end() {
    state.withLock { state in
      state.stage = .loading
      state.isGivenUp = true
      state.ids = nil
      return state.awaitSaving.take()
    }?()
  }

  /// Asks for a last snapshot, and waits a few seconds at most for it.
  func saveBeforeExit() async {
    let asked = ContinuousClock.now
    state.withLock { $0.isStopping = true }
    while .now < asked + .seconds(3),
      state.withLock({ $0.saved.began < asked && $0.stage == .replaying })
    {
      try? await Task.sleep(for: .milliseconds(10))
    }
  }
}
