import Bytes
import Dispatch
import Glibc
import HostFiles
import Synchronization

/// The lines of a node's log on their way to a reader, who may stop reading at any time.
///
/// No caller waits for that reader. If the queue is full, it drops its oldest lines, so that the
/// last ones before an exit are kept.
package final class LogQueue: Sendable {
  package static let standardError = LogQueue(STDERR_FILENO)

  private struct State {
    var lines: ArraySlice<[UInt8]> = []
    var byteCount: Int = 0
    /// Since when the writer has had work without a break. Invariant: set while there are lines.
    var busySince: ContinuousClock.Instant?
    var hasWriter: Bool = false
    var droppedCount: Int = 0
    var reportedCount: Int = 0
    var report: (@Sendable (_ droppedCount: Int) -> Void)?
  }

  /// How long callers wait for a file, whose disk may hang.
  private static let filePatience: Duration = .milliseconds(20)

  private let descriptor: Int32
  private let byteCountMax: Int
  /// A file has no reader to wait for. Callers wait briefly for it, so that a crash loses no line.
  private let isFile: Bool
  private let state = Mutex(State())
  private let work = DispatchSemaphore(value: 0)

  package init(_ descriptor: Int32, byteCountMax: Int = 1 << 20) {
    self.descriptor = descriptor
    self.byteCountMax = byteCountMax
    // Pipes, sockets and terminals have no position.
    isFile = lseek(descriptor, 0, SEEK_CUR) >= 0
  }

  /// The number of lines that were dropped since the start.
  package var droppedCount: Int { state.withLock { $0.droppedCount } }

  /// Calls `report` whenever the reader has caught up after lines were dropped.
  package func onDropped(_ report: @escaping @Sendable (_ count: Int) -> Void) {
    state.withLock { $0.report = report }
  }

  package func write(_ line: [UInt8]) {
    let busySince: ContinuousClock.Instant = state.withLock { state in
      while state.byteCount + line.count > byteCountMax, let oldest = state.lines.popFirst() {
        state.byteCount -= oldest.count
        state.droppedCount += 1
      }
      state.lines.append(line)
      state.byteCount += line.count
      if let since = state.busySince { return since }
      let now: ContinuousClock.Instant = .now
      state.busySince = now
      if !exchange(&state.hasWriter, with: true) { HostThread.detached { self.writeForever() } }
      work.signal()
      return now
    }
    if isFile { waitForWriter(until: busySince + Self.filePatience) }
  }

  /// Waits until all lines are written, but only for a second. Call it before the process ends.
  package func flush() { waitForWriter(until: .now + .seconds(1)) }

  private func waitForWriter(until end: ContinuousClock.Instant) {
    while .now < end, state.withLock({ $0.busySince != nil }) { usleep(20) }
  }

  private func writeForever() {
    while true {
      work.wait()
      while let step = state.withLock({ nextStep(&$0) }) { step() }
    }
  }

  private func nextStep(_ state: inout State) -> (@Sendable () -> Void)? {
    if let line = state.lines.popFirst() {
      state.byteCount -= line.count
      return { _ = HostOutput.write(line, to: self.descriptor) }
    }
    state.lines = []
    let count: Int = state.droppedCount - exchange(&state.reportedCount, with: state.droppedCount)
    if count > 0, let report = state.report { return { report(count) } }
    state.busySince = nil
    return nil
  }
}
