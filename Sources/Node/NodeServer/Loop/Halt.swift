import Glibc
import HostFiles
import Logging

/// Ends a process that must not continue.
enum Halt {
  /// Exit status after a halt, and of each start until the operator removes the mark.
  static let status: Int32 = 70

  /// Logs the reason, marks the data directory, and ends the process without flushing the log. Data
  /// that is not durable was never acknowledged.
  static func now(_ reason: String, directory: String, logger: Logger) -> Never {
    logger.critical(
      "halting",
      metadata: [
        "reason": "\(reason)",
        "to start again, remove": "\(DirectoryMark.halted.path(in: directory))",
      ])
    // The disk may hang.
    HostThread.detached {
      DirectoryMark.halted.write(reason, in: directory)
      LogQueue.standardError.flush()
      _exit(status)
    }
    sleep(2)
    _exit(status)
  }
}
