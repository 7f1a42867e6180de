import CommandKit
import Glibc
import Histogram
import PlainText

/// The duration of a measured block.
struct Took: Sendable {
  /// Seconds on the monotonic clock.
  var wall = 0.0
  /// Seconds that this thread ran. Less than `wall` if other threads used the core too.
  var processor = 0.0

  static func += (left: inout Took, right: Took) {
    left.wall += right.wall
    left.processor += right.processor
  }
}

/// Runs `body` on the current thread and measures it.
func took<E: Error>(_ body: () throws(E) -> Void) throws(E) -> Took {
  let start = (ContinuousClock.now, threadSeconds)
  try body()
  return Took(
    wall: (ContinuousClock.now - start.0).seconds, processor: threadSeconds - start.1)
}

private var threadSeconds: Double {
  var time = timespec()
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
  return Double(time.tv_sec) + Double(time.tv_nsec) * 1e-9
}

extension [Took] {
  /// Rates of runs that each processed `events` events: medians, and the slowest and fastest run.
  func rateFields(events: Int) -> [Field] {
    let wall = Spread(map(\.wall))
    let processor = Spread(map(\.processor))
    let events = Double(events)
    return [
      .real("events_per_second", events / wall.median), .real("min", events / wall.max),
      .real("max", events / wall.min),
      .real("ns_per_event", wall.median * 1e9 / events, decimals: 1),
      .real("cpu_ns_per_event", processor.median * 1e9 / events, decimals: 1),
    ]
  }
}

/// Median, minimum and maximum of several values.
struct Spread: Sendable {
  let median, min, max: Double

  /// Precondition: `values` is not empty.
  init(_ values: [Double]) {
    let sorted = values.sorted()
    let middle = sorted.count / 2
    min = sorted[0]
    max = sorted[sorted.count - 1]
    median =
      sorted.count.isMultiple(of: 2) ? (sorted[middle - 1] + sorted[middle]) / 2 : sorted[middle]
  }
}

/// The smallest value that at least `percent` of all values do not exceed (nearest rank).
///
/// Precondition: `values` is not empty, and `percent` is 1 to 100.
func nearestRank(_ percent: Int, of values: [Double]) -> Double {
  values.sorted()[(values.count * percent + 99) / 100 - 1]
}

/// Peak resident memory of this process.
enum MemoryPeak {
  /// Resets the peak (proc(5), `/proc/self/clear_refs`). Has no effect if that is not permitted.
  static func reset() {
    let descriptor = open("/proc/self/clear_refs", O_WRONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    _ = write(descriptor, "5", 1)
    close(descriptor)
  }

  /// The peak in bytes; 0 if it cannot be read.
  static var byteCount: Int { ProcessState.residentByteCountMax() }
}

/// Processor time used by processes.
enum ProcessorTime {
  /// Seconds, user and system, of this process.
  static var own: Double { seconds(of: getpid()) }

  /// The sum for several processes.
  static func seconds(of pids: [pid_t]) -> Double { pids.reduce(0) { $0 + seconds(of: $1) } }

  /// Seconds, user and system, of a process (proc(5), `/proc/PID/stat`, fields 14 and 15).
  static func seconds(of pid: pid_t) -> Double {
    guard let text = Files.small("/proc/\(pid)/stat"), let end = text.lastIndex(of: ")") else {
      return 0
    }
    let fields = text[end...].split(separator: " ")
    guard fields.count > 13, let user = Double(fields[12]), let system = Double(fields[13]) else {
      return 0
    }
    return (user + system) / Double(sysconf(Int32(_SC_CLK_TCK)))
  }
}

/// The average number of cores that this process and the nodes have used since it was created.
struct CoreMeter {
  private let pids: [pid_t]
  private let start = ContinuousClock.now
  private let before: (client: Double, nodes: Double)

  init(nodes pids: [pid_t]) {
    (self.pids, before) = (pids, (ProcessorTime.own, ProcessorTime.seconds(of: pids)))
  }

  /// `client_cores`, and `node_cores` if there are nodes.
  func read() -> [Field] {
    let elapsed = (ContinuousClock.now - start).seconds
    let client = (ProcessorTime.own - before.client) / elapsed
    let nodes = (ProcessorTime.seconds(of: pids) - before.nodes) / elapsed
    return [.real("client_cores", client, decimals: 2)]
      + (pids.isEmpty ? [] : [.real("node_cores", nodes, decimals: 2)])
  }
}

/// Durations of a repeated step.
struct StepTimes {
  private var histogram = Histogram<UInt64>(
    lowestDiscernibleValue: 100, highestTrackableValue: 60_000_000_000)

  mutating func time<T>(_ body: () throws -> T) rethrows -> T {
    let start = ContinuousClock.now
    let result = try body()
    let took = (ContinuousClock.now - start).seconds
    histogram.record(UInt64(min(took, 60) * 1e9))
    return result
  }

  func microseconds(_ percentile: Double) -> Double {
    Double(histogram.valueAtPercentile(percentile)) / 1_000
  }
}
