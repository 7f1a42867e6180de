import Glibc
import HostFiles
package import PlainText
package import Synchronization

/// Standard output and standard error of a command. Each line is written immediately, also to a
/// pipe.
package enum Terminal {
  /// The program's name, the prefix of its error messages.
  package static let program = String(
    CommandLine.arguments.first?.split(separator: "/").last ?? "syncpay")

  /// Runs before the process ends because standard output cannot be written.
  package static let cleanUp = Mutex<(@Sendable () -> Void)?>(nil)

  // MARK: - Standard output

  /// Writes a line to standard output, no wider than the terminal: it continues on indented lines.
  /// Errors as in ``data(_:)``.
  package static func line(_ text: String = "") { data(folded(text.withoutControls, to: width)) }

  /// Writes lines for programs to standard output, unchanged. If that fails, the process ends: with
  /// status 0 if the reader has closed the pipe, otherwise with status 74 (`EX_IOERR`).
  package static func data(_ text: String) {
    endProgress()
    HostOutput.line(text, of: program) { cleanUp.withLock { $0 }?() }
  }

  /// Like ``data(_:)`` for UTF-8 in which each line has its end. A signal leaves no half line.
  package static func data(lines: [UInt8]) {
    endProgress()
    WholeLines.write(lines) { HostOutput.lines($0, of: program) { cleanUp.withLock { $0 }?() } }
  }

  /// Like ``data(_:)``, but never ends the process. Returns 0, or the system's error number:
  /// `EPIPE` if the reader has closed the pipe.
  package static func tryData(_ text: String) -> Int32 {
    endProgress()
    signal(SIGPIPE, SIG_IGN)
    return HostOutput.write((text + "\n").utf8, to: STDOUT_FILENO)
  }

  /// Writes a table to standard output, no wider than the terminal.
  package static func show(_ table: TextTable, indent: String = "", withTitles: Bool = true) {
    let room = width.map { $0 - indent.count }
    for text in table.lines(width: room, withTitles: withTitles) { data(indent + text) }
  }

  /// Columns of the terminal that standard output is connected to; nil if it is not a terminal.
  /// Lines then have no length limit.
  package static let width = width(of: STDOUT_FILENO)

  private static func width(of descriptor: Int32) -> Int? {
    guard isatty(descriptor) == 1 else { return nil }
    var size = winsize()
    let isKnown = ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
    return isKnown ? Int(size.ws_col) : 80
  }

  private static func folded(_ text: String, to width: Int?) -> String {
    guard let width else { return text }
    return text.split(separator: "\n", omittingEmptySubsequences: false)
      .map { String($0).folded(to: width) }.joined(separator: "\n")
  }

  // MARK: - Standard error

  /// Writes an error message to standard error, with the program's name as prefix.
  package static func complain(_ text: String) { note("\(program): \(text)") }

  /// Writes lines to standard error, no wider than the terminal. Messages repeat what was typed or
  /// read, so control characters are shown, not sent, and passwords are left out.
  package static func note(_ text: String) {
    endProgress()
    let lines = text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
    let shown = lines.map { String($0).withoutPasswords.printable }.joined(separator: "\n")
    write(folded(shown, to: errorWidth) + "\n")
  }

  private static let errorWidth = width(of: STDERR_FILENO)

  /// Replaces the progress line. Does nothing if standard error is not a terminal.
  package static func progress(_ text: String) {
    if isProgressShown { write("\r\u{1B}[K" + text.printable) }
  }

  /// Removes the progress line.
  package static func endProgress() { if isProgressShown { write("\r\u{1B}[K") } }

  /// Whether standard error is a terminal.
  package static let isProgressShown = isatty(STDERR_FILENO) == 1

  /// Whether the standard output is a file, so that it cannot mix with progress.
  package static var isOutputAFile: Bool {
    var status = stat()
    return fstat(STDOUT_FILENO, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
  }

  private static func write(_ text: String) { _ = HostOutput.write(text.utf8, to: STDERR_FILENO) }
}
