package import ClockSync
package import HybridTime

/// One reading of the clock, with the true time.
package struct ClockLabMoment: Sendable {
  /// True time, nanoseconds since 1970.
  package let trueNanoseconds: Int64
  /// The monotonic clock, nanoseconds.
  package let monotonic: Int64
  /// The reading of the node's clock.
  package let reading: ClockReading
}

/// Accuracy of the clock in one simulation.
package struct ClockLabResult: Sendable {
  /// Maximum error of a synchronized clock, nanoseconds. This is chrony's own limit.
  package static let errorNanosecondsMax: Int64 = 1_000_000

  /// Seed of the simulation.
  package let seed: UInt64
  /// Number of false servers.
  package let falseServerCount: Int
  /// Number of readings with an external reference whose bound contains true time.
  package private(set) var insideCount = 0
  /// Description of the first such reading whose bound does not contain true time, or nil.
  package private(set) var violation: String?
  /// Seconds until the error stayed below ``errorNanosecondsMax`` permanently. Nil if it did not do
  /// so for at least the last tenth of the run.
  package var synchronizedSeconds: Int64? {
    firstSeconds.map { max($0, lateSeconds) }.flatMap { $0 < seconds * 9 / 10 ? $0 : nil }
  }
  /// Largest error of any reading with an external reference, nanoseconds.
  package private(set) var errorMaxEver: Int64 = 0
  /// Largest error after the settling time, nanoseconds.
  package private(set) var errorMax: Int64 = 0
  private let seconds: Int64
  private let settlingSeconds: Int64
  private var firstSeconds: Int64?
  /// Seconds after which the error never exceeded the limit.
  private var lateSeconds: Int64 = 0
  private var squareSum = 0.0
  private var errorCount = 0
  /// Bounds of the readings after the settling time, nanoseconds.
  package private(set) var bounds: [Int64] = []
  /// Datagrams sent, in both directions.
  package var packetCount = 0
  /// Processor time used by the clock, nanoseconds.
  package var clockNanoseconds: UInt64 = 0
  /// The servers' answers, if the history is kept.
  package private(set) var points: [ClockSource: [ClockPoint]] = [:]
  /// The readings, if the history is kept.
  package var moments: [ClockLabMoment] = []
  /// Number of sources that the clock classifies as falsetickers at the end.
  package var falseVerdictCount = 0

  init(_ options: ClockLabOptions) {
    seed = options.seed
    falseServerCount = options.falseServerCount
    seconds = options.seconds
    settlingSeconds = options.settlingSeconds
    bounds.reserveCapacity(Int(options.seconds))
  }

  /// Root mean square of the errors after the settling time, nanoseconds.
  package var errorRootMeanSquare: Double {
    errorCount == 0 ? 0 : (squareSum / Double(errorCount)).squareRoot()
  }

  /// Median of ``bounds``, nanoseconds.
  package var boundMedian: Int64 {
    bounds.isEmpty ? 0 : bounds.sorted()[bounds.count / 2]
  }

  /// Result of ``lookBack()``: `inside` and `outside` count the kept readings whose true time lies
  /// inside or outside the bounds computed afterwards from all answers. `narrower` counts those
  /// inside whose new bounds are narrower than the clock's own.
  package private(set) var smoothing = (inside: 0, narrower: 0, outside: 0)

  /// Computes ``smoothing`` from the kept answers and readings, then deletes them.
  package mutating func lookBack() {
    let known = ClockSmoothing(points)
    var counts = (inside: 0, narrower: 0, outside: 0)
    for moment in moments {
      guard let interval = known.interval(atMonotonic: moment.monotonic) else { continue }
      let truth = moment.trueNanoseconds - moment.monotonic
      guard interval.low <= truth, truth <= interval.high else {
        counts.outside += 1
        continue
      }
      counts.inside += 1
      let corrected = moment.reading.correctedNanoseconds - moment.monotonic
      let reach = max(interval.high - corrected, corrected - interval.low)
      if moment.reading.reference != .external || reach < moment.reading.boundNanoseconds {
        counts.narrower += 1
      }
    }
    smoothing = counts
    (points, moments) = ([:], [])
  }

  /// Adds a server's answer to the history.
  mutating func take(_ sample: ClockSample, from source: ClockSource) {
    let error = sample.errorNanoseconds(
      atMonotonic: sample.monotonicNanoseconds, remoteError: sample.remoteErrorNanoseconds,
      rate: 500_000)
    points[source, default: []].append(
      ClockPoint(
        monotonic: sample.monotonicNanoseconds, offset: sample.offsetNanoseconds, error: error,
        delay: sample.delayNanoseconds))
  }

  /// Adds a reading with a known error. `now` is true time since the start, nanoseconds.
  mutating func take(_ reading: ClockReading, error: Int64, at now: Int64) {
    guard reading.reference == .external,
      reading.status == .synchronized || reading.status == .holdover
    else { return }
    if error.magnitude <= UInt64(reading.boundNanoseconds) {
      insideCount += 1
    } else if violation == nil {
      violation =
        "after \(now / 1_000_000) ms the clock is \(error) ns from true time; its bound is "
        + "\(reading.boundNanoseconds) ns"
    }
    errorMaxEver = max(errorMaxEver, Int64(clamping: error.magnitude))
    let second = now / 1_000_000_000
    if firstSeconds == nil { firstSeconds = second }
    if error.magnitude > UInt64(Self.errorNanosecondsMax) { lateSeconds = second + 1 }
    guard second >= settlingSeconds else { return }
    errorMax = max(errorMax, Int64(clamping: error.magnitude))
    squareSum += Double(error) * Double(error)
    errorCount += 1
    bounds.append(reading.boundNanoseconds)
  }
}
