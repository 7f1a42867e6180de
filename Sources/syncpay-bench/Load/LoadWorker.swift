import CommandKit
import Histogram
import NIOCore
import NIOPosix
import PlainText

/// Outcomes of the payments of one measurement.
struct LoadCounts: Sendable {
  /// Payments answered with status 200.
  var acknowledged = 0
  /// Payments without an answer, or answered with a 5xx status. They may or may not be in the log.
  var inDoubt = 0
  /// Connections that ended while a payment was in progress, or could not be opened.
  var connectionErrors = 0
  /// Number of answers with a status other than 200, by status.
  var otherStatuses: [Int: Int] = [:]

  mutating func add(_ other: LoadCounts) {
    acknowledged += other.acknowledged
    inDoubt += other.inDoubt
    connectionErrors += other.connectionErrors
    otherStatuses.merge(other.otherStatuses, uniquingKeysWith: +)
  }

  /// Text such as `429: 3, 503: 12`, or `none`.
  var otherStatusesText: String {
    let parts = otherStatuses.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
    return parts.isEmpty ? "none" : parts.joined(separator: ", ")
  }
}

/// Results of one run on one event loop.
struct RunTally: Sendable {
  /// Time from request to answer for acknowledged payments, nanoseconds, with three significant
  /// digits.
  var latencies = Histogram<UInt64>(
    lowestDiscernibleValue: 1_000, highestTrackableValue: 60_000_000_000,
    numberOfSignificantValueDigits: .three)
  var acknowledged = 0
  var start = NIODeadline.uptimeNanoseconds(0)
  var end = NIODeadline.uptimeNanoseconds(0)

  /// Acknowledged payments per second.
  var rate: Double {
    let nanoseconds = (end - start).nanoseconds
    return nanoseconds > 0 ? Double(acknowledged) * 1e9 / Double(nanoseconds) : 0
  }
}

/// Settings of a load.
struct LoadPlan: Sendable {
  /// Connection number c goes to target c modulo their number.
  let targets: [NodeAddress]
  let connections: Int
  let workload: Workload
  var form = BatchForm.single
  /// If not nil, the connections read a balance with this consistency instead of paying.
  var consistency: String?
  /// If not nil, each load with this plan makes the same payments.
  var firstStream: UInt64?
}

/// The connections of one event loop and their counters. Use it only on that loop.
final class LoadWorker {
  private static let reconnectDelay = TimeAmount.milliseconds(50)

  let loop: any EventLoop
  private let plan: LoadPlan
  private(set) var isRunning = false
  private(set) var counts = LoadCounts()
  private(set) var runs: [RunTally]
  /// The run in progress, or nil.
  private var run: Int?
  private var connections: [PayingConnection] = []

  init(_ plan: LoadPlan, loop: any EventLoop, runs: Int) {
    self.plan = plan
    self.loop = loop
    self.runs = Array(repeating: RunTally(), count: runs)
  }

  /// Number of open connections.
  var openCount: Int { connections.count }

  /// Opens connections. They send nothing before ``start()``.
  func connect(_ numbers: some Sequence<Int>) -> EventLoopFuture<Void> {
    EventLoopFuture.andAllSucceed(numbers.map { connect($0) }, on: loop)
  }

  private func connect(_ number: Int) -> EventLoopFuture<Void> {
    let target = plan.targets[number % plan.targets.count]
    var payments = plan.workload.requests(
      to: target, as: plan.form, stream: plan.firstStream.map { $0 + UInt64(number) })
    let read = plan.consistency.map { plan.workload.read(from: target, consistency: $0) }
    let requests = { read ?? payments.next() }
    let bound = NIOLoopBound((self, requests), eventLoop: loop)
    return ClientBootstrap(group: loop)
      .connectTimeout(.seconds(5))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let (worker, requests) = bound.value
          try BenchTLS.protect(channel.pipeline.syncOperations, to: target)
          try channel.pipeline.syncOperations.addHandler(
            PayingConnection(number: number, worker: worker, requests: requests))
        }
      }
      .connect(host: target.host, port: target.port)
      .map { _ in }
  }

  /// Starts sending payments on all connections.
  func start() {
    isRunning = true
    for connection in connections { connection.pay() }
  }

  /// Starts the measurement of a run.
  func begin(_ run: Int) {
    self.run = run
    runs[run].start = .now()
  }

  /// Ends the measurement of the current run.
  func end() {
    guard let run else { return }
    runs[run].end = .now()
    self.run = nil
  }

  /// Stops sending payments. Each connection closes after its last answer.
  func stop() { isRunning = false }

  /// Closes all remaining connections. Their payments count as in doubt.
  func abandon() {
    for connection in connections { connection.close() }
  }

  // MARK: - Events of the connections

  func opened(_ connection: PayingConnection) {
    connections.append(connection)
    if isRunning { connection.pay() }
  }

  func answered(status: Int, after latency: TimeAmount) {
    guard status == 200 else {
      counts.otherStatuses[status, default: 0] += 1
      if status >= 500 { counts.inDoubt += 1 }
      return
    }
    counts.acknowledged += 1
    guard let run else { return }
    runs[run].acknowledged += 1
    runs[run].latencies.record(UInt64(clamping: min(latency.nanoseconds, 60_000_000_000)))
  }

  func closed(_ connection: PayingConnection, isInDoubt: Bool) {
    connections.removeAll { $0 === connection }
    if isInDoubt {
      counts.inDoubt += 1
      counts.connectionErrors += 1
    }
    if isRunning { reconnect(connection.number) }
  }

  /// Reopens a connection after a delay, as long as the load runs.
  private func reconnect(_ number: Int) {
    loop.assumeIsolated().scheduleTask(in: Self.reconnectDelay) {
      guard self.isRunning else { return }
      self.connect(number).assumeIsolated().whenFailure { _ in
        self.counts.connectionErrors += 1
        self.reconnect(number)
      }
    }
  }
}
