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
    /// Whether a thread is writing the lines. Invariant: true while there are any.
    var isWriting: Bool = false
    var droppedCount: Int = 0
    var reportedCount: Int = 0
    var report: (@Sendable (_ droppedCount: Int) -> Void)?
  }

  private let descriptor: Int32
  private let byteCountMax: Int
  /// A file has no reader to wait for. It gets each line at once, so that a crash loses none.
  private let isFile: Bool
  private let state = Mutex(State())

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
    guard !isFile else {
      _ = HostOutput.write(line, to: descriptor)
      return
    }
    let needsWriter: Bool = state.withLock { state in
      while state.byteCount + line.count > byteCountMax, let oldest = state.lines.popFirst() {
        state.byteCount -= oldest.count
        state.droppedCount += 1
      }
      state.lines.append(line)
      state.byteCount += line.count
      return !exchange(&state.isWriting, with: true)
    }
    if needsWriter { HostThread.detached { self.writeAll() } }
  }

  /// Waits until all lines are written, but only for a second. Call it before the process ends.
  package func flush() {
    let end: ContinuousClock.Instant = .now + .seconds(1)
    while state.withLock({ $0.isWriting }), .now < end { usleep(1000) }
  }

  private func writeAll() {
    while let step = state.withLock({ nextStep(&$0) }) { step() }
  }

  private func nextStep(_ state: inout State) -> (@Sendable () -> Void)? {
    if let line = state.lines.popFirst() {
      state.byteCount -= line.count
      return { _ = HostOutput.write(line, to: self.descriptor) }
    }
    state.lines = []
    let count: Int = state.droppedCount - exchange(&state.reportedCount, with: state.droppedCount)
    if count > 0, let report = state.report { return { report(count) } }
    state.isWriting = false
    return nil
  }
}
