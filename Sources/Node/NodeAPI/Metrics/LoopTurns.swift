import HostFiles
import NIOCore
package import NIOPosix
import Synchronization
package import Telemetry

/// Measures the turns of the node's event loop. In one turn it handles everything that is ready.
/// Whatever arrives meanwhile, also a heartbeat, waits for the end of the turn.
///
/// A turn includes the time in which the thread waits for a processor. Its processor time says how
/// much the node itself has done.
package final class LoopTurns: NIOEventLoopMetricsDelegate {
  /// Nanoseconds of the longest turn, and the most processor time in a turn.
  package struct Longest {
    package var turn: Int64 = 0
    package var processor: Int64 = 0

    fileprivate mutating func take(_ other: Longest) {
      turn = max(turn, other.turn)
      processor = max(processor, other.processor)
    }
  }

  private struct State {
    var span: UInt64 = 0
    /// Of the present span and of the one before.
    var now = Longest()
    var before = Longest()
    /// Duration of the turns since ``processorTime`` was read, nanoseconds.
    var unmeasured: Int64 = 0
    /// Processor time of the event loop's thread when it was read last, nanoseconds.
    var processorTime: Int64 = 0

    mutating func moveOn(to time: NIODeadline) {
      let next = time.uptimeNanoseconds / LoopTurns.spanNanoseconds
      guard next > span else { return }
      before = next == span + 1 ? now : Longest()
      now = Longest()
      span = next
    }
  }

  /// Length of the spans of time whose longest turns are kept, nanoseconds.
  private static let spanNanoseconds: UInt64 = 10_000_000_000

  /// Reading the processor time takes a microsecond. So it is read after turns of this duration
  /// together, and counts for the last of them: about as much too high at most.
  private static let measuredNanoseconds: Int64 = 500_000

  /// Duration of the turns.
  package let seconds = Histogram(bounds: [
    0.0001, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1,
  ])
  private let state = Mutex(State())

  package func processedTick(info: NIOEventLoopTickInfo) {
    let took = (info.endTime - info.startTime).nanoseconds
    seconds.observe(nanoseconds: took)
    state.withLock { state in
      state.moveOn(to: info.endTime)
      state.now.take(Longest(turn: took))
      state.unmeasured += took
      guard state.unmeasured >= Self.measuredNanoseconds else { return }
      let now = HostThread.processorNanoseconds
      state.now.take(Longest(processor: min(took, now - state.processorTime)))
      (state.processorTime, state.unmeasured) = (now, 0)
    }
  }

  /// Of the last 10 to 20 seconds.
  package func longest() -> Longest {
    state.withLock { state in
      state.moveOn(to: .now())
      var longest = state.now
      longest.take(state.before)
      return longest
    }
  }
}
