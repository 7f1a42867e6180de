import Backups
import Evidence
import TerminalKit
import SyncpayClient
import Bytes
import Buckets
import CommandKit
import FoundationEssentials
import Glibc
import HybridTime
import SegmentLog
import Synchronization
import Telemetry
import Trust

/// Runs a backup to a bucket again and again, and reports how far behind the bucket is.
final class BackupFollower: Sendable {
  /// The interval between repeated log lines, and the interval at which the members are
  /// rediscovered and told about the backup.
  private static let intervals = (line: Duration.seconds(10), announcement: Duration.seconds(30))

  private struct State {
    /// All that was acknowledged before this time is in the bucket; seconds since 1970.
    var completeAsOf = 0.0
    var sequence: UInt64?
    var failureCount = 0
    var isStopping: Bool = false
    /// The wait between two runs.
    var pause: Task<Void, any Error>?
    /// The uploader of saved states, for the history as of the last run.
    var upload: StateUpload?
  }

  private let state = Mutex(State())
  private let client: BucketClient

  init(_ client: BucketClient) { self.client = client }

  /// Runs until the process ends. Only errors that waiting cannot end are thrown, and those of
  /// credentials only before the first success.
  func run(
    _ backup: BucketBackup, every interval: Duration, nodes: NodeOptions, _ http: NodeClient
  ) async throws {
    var sources: [BackupSource] = []
    var shown = BucketURL?.none
    var line = ContinuousClock.now
    var announced = ContinuousClock.now
    var complaint: String?
    _ = Interruption.onEnd { [limit = nodes.timeoutDuration] in self.awaitLastRun(within: limit) }
    while true {
      let start = ContinuousClock.now
      let time = Date.now.timeIntervalSince1970
      do {
        if sources.isEmpty || complaint != nil || announced <= .now {
          // The nodes on the command line may have left the cluster.
          let seeds = try nodes.addresses()
          let others = sources.map { NodeAddress(url: $0.node.url, name: $0.name) }
            .filter { other in !seeds.contains { $0.url == other.url } }
          let view = try await nodes.reach(http, also: others)
          let found = view.nodes.map { BackupSource(http, $0, timeout: nodes.timeoutDuration) }
          if !found.isEmpty { sources = found }
          guard !sources.isEmpty else { throw CommandFailure.silent(view) }
        }
        let history: BucketHistory = try await backup.run(from: &sources)
        let sequence = history.newest?.checkpoint.lastSequence.rawValue
        state.withLock {
          $0.completeAsOf = time
          $0.sequence = sequence
        }
        let upload = StateUpload(
          history: history, nodes: sources.map(\.node), client: http, timeout: nodes.timeoutDuration
        )
        state.withLock { $0.upload = upload }
        let hasRecovered = complaint.take() != nil
        if hasRecovered || shown != history.fixedURL && (nodes.format == .json || line <= .now) {
          history.show(completeAsOf: time, as: nodes.format)
          shown = history.fixedURL
          line = .now + Self.intervals.line
        }
        if announced <= .now {
          announced = .now + Self.intervals.announcement
          Task { [all = sources.map(\.node)] in await BackupCommand.announce(to: all, http) }
        }
        await wait(until: start + interval)
      } catch {
        guard let failure = error as? CommandFailure ?? (error as? BucketError)?.failure,
          failure.reason == .unreachable || backup.hasUploaded && failure.reason != .newerVersion
        else { throw error }
        state.withLock { [sequence = backup.lastSequence] in
          ($0.failureCount, $0.sequence) = ($0.failureCount + 1, sequence ?? $0.sequence)
        }
        if complaint == nil || line <= .now {
          Terminal.complain("\(failure.message) Retrying.\(lagSentence)")
          line = .now + Self.intervals.line
        }
        complaint = failure.message
        try await Task.sleep(for: .seconds(1))
      }
    }
  }

  /// Saves a node's state daily, and when the saved one has become unusable. Runs beside
  /// ``run(_:every:nodes:_:)``.
  func saveStates() async throws {
    var pause = Duration.seconds(1)
    var shown = StateList?.none
    var nextLook = ContinuousClock.now
    var nextRead = ContinuousClock.now
    var seen: (history: Int, policy: String)?
    while true {
      try await Task.sleep(for: .seconds(1))
      guard let upload = state.withLock({ $0.upload }) else { continue }
      // A change of the voters or their keys may have voided the state's signature.
      let present: (Int, String) = (upload.history.number, upload.history.policy)
      if seen.map({ $0 != present }) ?? true {
        seen = present
        pause = .seconds(1)
        nextLook = .now
      }
      guard nextLook <= .now else { continue }
      pause = min(pause * 1.25, .seconds(900))
      let readsParts: Bool = nextRead <= .now
      let report = await StateReport {
        try await upload.runIfDue(readsParts: readsParts)
      }
      nextLook = .now + (report.failure == nil ? pause : min(pause, .seconds(60)))
      if let failure = report.failure {
        state.withLock { $0.failureCount += 1 }
        Terminal.complain("warning: \(failure.message)")
        continue
      }
      if readsParts { nextRead = .now + .seconds(3600) }
      if let list = report.list, list != shown {
        shown = list
        try report.show()
      }
    }
  }

  private func wait(until end: ContinuousClock.Instant) async {
    let pause: Task<Void, any Error> = Task { try await Task.sleep(until: end) }
    let isStopping: Bool = state.withLock {
      $0.pause = pause
      return $0.isStopping
    }
    if isStopping { pause.cancel() }
    try? await pause.value
  }

  /// Delays the end of the process until all that was acknowledged so far is in the bucket.
  private func awaitLastRun(within limit: Duration) {
    let time = Date.now.timeIntervalSince1970
    let end = ContinuousClock.now + limit
    state.withLock { $0.isStopping = true }
    state.withLock { $0.pause }?.cancel()
    while state.withLock({ $0.completeAsOf }) < time {
      guard .now < end else {
        return Terminal.complain("warning: the backup stops without a final upload.\(lagSentence)")
      }
      usleep(10_000)
    }
  }

  private var lagSentence: String {
    let time = state.withLock { $0.completeAsOf }
    return time > 0 ? " The bucket is \(Int(Date.now.timeIntervalSince1970 - time)) s behind." : ""
  }

  /// Answers `GET /metrics` until the program ends.
  func serve(at address: String) async throws {
    _ = try await SmallServer(address, option: "--metrics").listen { method, path, _ in
      guard method == "GET", path == "/metrics" else { return .init(404, "use GET /metrics") }
      return .init(200, MetricText.prometheus(self.families), type: MetricText.contentType)
    }
  }

  private var families: [MetricFamily] {
    let now = state.withLock { $0 }
    func family(_ kind: Metric.Kind, _ name: String, _ help: String, _ value: Int?) -> MetricFamily
    {
      MetricFamily(
        Metric(kind, name, help, prefix: "syncpay_bucket_"), value.map { [Sample($0)] } ?? [])
    }
    let lag = Date.now.timeIntervalSince1970 - now.completeAsOf
    return [
      family(
        .gauge, "lag_seconds",
        "How far the bucket is behind: everything acknowledged earlier than this has "
          + "been uploaded",
        Int(lag.rounded(.up))),
      family(
        .gauge, "last_sequence", "The sequence of the last event in the bucket",
        now.sequence.map(Int.init(clamping:))),
      family(.counter, "requests_total", "Requests to the store", client.requestCount),
      family(.counter, "failures_total", "Upload attempts that have failed", now.failureCount),
    ]
  }
}
