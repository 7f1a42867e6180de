import TerminalKit
package import Audit
import Glibc
import HostFiles
package import Reports
import Synchronization

extension Terminal {
  /// A report writer for standard output. The summary of a stream of rows goes to standard error.
  /// If the reader closes the pipe, the writer throws an error; no signal is raised.
  package static func writer() -> BufferedOutput {
    signal(SIGPIPE, SIG_IGN)
    let summary = BufferedOutput(width: width) { (bytes: [UInt8]) throws(OutputError) in
      try write(bytes, to: STDERR_FILENO)
    }
    return BufferedOutput(width: width, summary: summary) { (bytes: [UInt8]) throws(OutputError) in
      try write(bytes, to: STDOUT_FILENO)
    }
  }

  private static func write(_ bytes: [UInt8], to descriptor: Int32) throws(OutputError) {
    if descriptor != STDOUT_FILENO || !isOutputAFile { endProgress() }
    switch HostOutput.write(bytes, to: descriptor) {
    case 0: return
    case EPIPE: throw .closed
    case let code: throw .failed(errno: code)
    }
  }

  /// Shows how far an operation is, how fast, and the time that is left, five times a second. Does
  /// nothing without a terminal. `verb`: what is done with the bytes.
  package static func meter(_ verb: String = "read") -> ProgressMeter {
    guard isProgressShown else { return ProgressMeter() }
    let clock = ContinuousClock()
    let shown = Mutex((start: clock.now, last: clock.now, done: UInt64.max))
    return ProgressMeter { now in
      let elapsed = shown.withLock { shown -> Duration? in
        let time = clock.now
        // Another operation has begun.
        if now.done < shown.done { shown.start = time }
        shown.done = now.done
        guard time - shown.last > .milliseconds(200) else { return nil }
        shown.last = time
        return time - shown.start
      }
      if let elapsed { progress(line(verb, now, after: elapsed)) }
    }
  }

  /// Describes an operation that has run for some time.
  static func line(
    _ verb: String, _ progress: ProgressMeter.Progress, after elapsed: Duration
  ) -> String {
    let seconds = Double(elapsed.components.seconds) + Double(elapsed.components.attoseconds) / 1e18
    let megabytes = { (count: UInt64) in "\(count / 1_000_000)" }
    var text = "\(progress.verb ?? verb) \(megabytes(progress.done))"
    if let total = progress.total, total >= progress.done {
      text += " of \(progress.isEstimated ? "about " : "")\(megabytes(total))"
    }
    text += " MB"
    guard seconds > 0.5, progress.done > 0 else { return text }
    let rate = Double(progress.done) / seconds
    text += ", \(megabytes(UInt64(rate))) MB/s"
    guard let total = progress.total, total > progress.done else { return text }
    return text + ", \(Int((Double(total - progress.done) / rate).rounded(.up))) s left"
  }
}
