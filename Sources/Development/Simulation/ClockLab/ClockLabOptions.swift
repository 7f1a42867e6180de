import Bytes
import ClockSync

/// Options of a ``ClockLab`` simulation: the oscillator, the time servers and the network paths to
/// them.
package struct ClockLabOptions: Sendable {
  /// Seed of all random values.
  package var seed: UInt64
  /// Duration in true time, seconds.
  package var seconds: Int64 = 10_000
  /// Start of the measurement of errors and bounds, seconds. The default is chrony's time limit for
  /// synchronization.
  package var settlingSeconds: Int64 = 120
  /// Number of time servers.
  package var serverCount = 3
  /// Number of false time servers. Their error is larger than any exchange can hide.
  package var falseServerCount = 0
  /// Error of the system clock at the start, nanoseconds.
  package var startOffset: Int64 = 100_000_000
  /// Absolute rate error of the oscillator at the start, parts per billion. Its sign is random.
  package var frequencyError = 100_000.0
  /// Standard deviation of the random change of the rate per second, parts per billion.
  package var wander = 1.0
  /// Maximum difference between the rate and its initial value, parts per billion. The default is
  /// half of what the clock's settings allow for.
  package var wanderMax = 7_500.0
  /// Minimum delay of each direction, nanoseconds.
  package var baseDelay = 100_000.0
  /// Mean of the exponentially distributed delay added to each direction, nanoseconds.
  package var jitter = 100_000.0
  /// Additional delay of the answer compared with the request, nanoseconds.
  package var asymmetry = 0.0
  /// Lost exchanges, permille.
  package var lossPermille = 0
  /// A period in which every exchange is lost, seconds. Nil for none.
  package var outage: Range<Int64>?
  /// Whether to keep all answers and readings for ``ClockLabResult/lookBack()``.
  package var keepsHistory = false
  /// The maximum error of a correct server, which it also declares, nanoseconds.
  package var serverError: Int64 = 0
  /// Settings of the clock. The simulation sets its servers.
  var configuration = ClockConfiguration(node: NodeID(1))

  /// Creates the default scenario of chrony's own tests (clknetsim; ANCHORS, Time): an error of 100
  /// ms and 100 ppm at the start, a delay and a jitter of 0.1 ms each, and a rate that changes by
  /// 1e-9 per second.
  package init(seed: UInt64) { self.seed = seed }

  /// Draws all options at random, within the limits that the clock's settings cover.
  package static func drawn(seed: UInt64) -> ClockLabOptions {
    var random = SeededGenerator(seed: seed, concern: .options)
    var options = ClockLabOptions(seed: seed)
    options.seconds = 4_000
    options.settlingSeconds = 0
    options.serverCount = random.number(1...7)
    options.falseServerCount = random.number(0...(options.serverCount - 1) / 2)
    options.startOffset = random.span(-3600 * Span.second...3600 * Span.second)
    options.frequencyError = Double(random.number(0...450_000))
    options.wander = Double(random.number(0...30)) / 10
    options.baseDelay = Double(random.logarithmicSpan(20_000...80_000_000))
    options.jitter = Double(random.logarithmicSpan(5_000...20_000_000))
    options.asymmetry =
      random.chance(500) ? Double(random.span(0...Int64(2 * options.baseDelay))) : 0
    options.lossPermille = random.number(0...300)
    options.serverError = random.logarithmicSpan(1_000...5_000_000)
    let interval = Span.second << Int64(random.number(0...7))
    options.configuration.serverPolling.intervalNanosecondsMin = interval
    options.configuration.serverPolling.intervalNanosecondsMax =
      interval << Int64(random.number(0...3))
    options.configuration.sampleCountMax = random.number(4...ClockFilter.sampleCountMax)
    return options
  }

  /// Sets a fixed polling interval for all servers, and the number of samples kept per server.
  package mutating func poll(everySeconds seconds: Int64, sampleCount: Int) {
    configuration.serverPolling.intervalNanosecondsMin = seconds * Span.second
    configuration.serverPolling.intervalNanosecondsMax = seconds * Span.second
    configuration.sampleCountMax = sampleCount
  }
}
