import Glibc

/// Writes a command's output. A failed write is an error, so that a truncated report is not
/// mistaken for a complete one.
package enum HostOutput {
  /// Writes all of `bytes` to `descriptor`. Returns 0, or the system's error number.
  package static func write(_ bytes: some Collection<UInt8>, to descriptor: Int32) -> Int32 {
    var rest = Array(bytes)[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count > 0 {
        rest = rest.dropFirst(count)
      } else if errno == EAGAIN {
        usleep(1000)
      } else if errno != EINTR {
        return errno
      }
    }
    return 0
  }

  /// Exit status after a failed write (`EX_IOERR` of sysexits.h).
  package static let failureStatus: Int32 = 74

  /// Writes a line to standard output. On an error it calls `cleanUp` and ends the process: with
  /// status 0 if the reader has closed the pipe, otherwise with a message and status 74.
  package static func line(
    _ text: String, of command: String, cleanUp: () -> Void = {}
  ) {
    lines(Array((text + "\n").utf8), of: command, cleanUp: cleanUp)
  }

  /// The same for text in which each line has its end.
  package static func lines(_ bytes: [UInt8], of command: String, cleanUp: () -> Void = {}) {
    signal(SIGPIPE, SIG_IGN)
    let code = write(bytes, to: STDOUT_FILENO)
    guard code != 0 else { return }
    cleanUp()
    guard code != EPIPE else { exit(0) }
    let why = String(cString: strerror(code))
    _ = write("\(command): standard output cannot be written: \(why)\n".utf8, to: STDERR_FILENO)
    exit(failureStatus)
  }
}
