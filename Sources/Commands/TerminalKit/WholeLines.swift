import Glibc
import HostFiles
import Synchronization

/// Writes lines so that a signal ends the program only between two of them.
enum WholeLines {
  /// The number of bytes that a pipe takes at once or not at all (`PIPE_BUF`).
  private static let atomicByteCount = 4096
  private static let writing: Int32 = -1
  /// Either 0 while idle, ``writing`` during a write, or the number of a signal that has arrived.
  private static let state = Atomic<Int32>(0)

  /// Takes over the signals that have their default action.
  private static let handlers: Void = handle([SIGINT, SIGTERM, SIGHUP])

  /// Lets those of the signals that have their default action end the program between two lines.
  static func handle(_ signals: [Int32]) {
    _ = state.load(ordering: .relaxed)
    for number in signals {
      var action = sigaction()
      sigaction(number, nil, &action)
      guard action.__sigaction_handler.sa_handler == nil else { continue }
      signal(number) { number in
        // A second signal does not wait.
        if WholeLines.state.exchange(number, ordering: .sequentiallyConsistent)
          != WholeLines.writing
        {
          WholeLines.end(by: number)
        }
      }
    }
  }

  /// Whether a write to standard output can wait for a reader. If the program was started without
  /// one, the runtime has taken its number for something that never becomes writable.
  private static let isStream: Bool = {
    var status = stat()
    return fstat(STDOUT_FILENO, &status) == 0 && status.isStream
  }()

  private static func end(by number: Int32) {
    if getpid() == 1 { _exit(128 + number) }
    signal(number, SIG_DFL)
    kill(getpid(), number)
  }

  /// Hands `write` pieces that end with a line. Only a line of over 4 KiB can make a signal wait
  /// for the reader of standard output.
  static func write(_ lines: [UInt8], with write: ([UInt8]) -> Void) {
    _ = handlers
    let pieceByteCount = Terminal.isOutputAFile ? lines.count : atomicByteCount
    var rest = lines[...]
    while !rest.isEmpty {
      let end =
        rest.prefix(pieceByteCount).lastIndex(of: 0x0a) ?? rest.firstIndex(of: 0x0a) ?? rest
        .endIndex - 1
      var output = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
      if isStream { poll(&output, 1, -1) }
      // Otherwise the handler is ending the program.
      guard
        state.compareExchange(expected: 0, desired: writing, ordering: .sequentiallyConsistent)
          .exchanged
      else { continue }
      write(Array(rest[...end]))
      let (isCalm, number) = state.compareExchange(
        expected: writing, desired: 0, ordering: .sequentiallyConsistent)
      if !isCalm { self.end(by: number) }
      rest = rest[(end + 1)...]
    }
  }
}

extension Terminal {
  /// Lets SIGINT and SIGTERM end the program even if it is the first process of a container. The
  /// kernel gives that process only the signals that it handles.
  package static func endOnSignalsInContainer() {
    if getpid() == 1 { WholeLines.handle([SIGINT, SIGTERM]) }
  }
}
