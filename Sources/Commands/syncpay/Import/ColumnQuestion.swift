import Glibc
import HostFiles
import LedgerRecords
import PaymentFiles
import PlainText
import TerminalKit

/// Asks the person at a terminal whether the unread columns of a history may be ignored.
struct ColumnQuestion {
  private let columns: [UnreadColumn]
  /// The descriptor on which the person sees the question.
  private let output: Int32
  /// Whether standard input has the history, so that the answer must come from the terminal itself.
  private let isInputTaken: Bool

  /// Returns nil if there is nothing to ask, or if nobody would see the question and answer it.
  init?(_ columns: [UnreadColumn], file: String) {
    isInputTaken = file == "-"
    guard !columns.isEmpty, isInputTaken || isatty(STDIN_FILENO) == 1,
      let output = [STDERR_FILENO, STDOUT_FILENO].first(where: { isatty($0) == 1 })
    else { return nil }
    self.columns = columns
    self.output = output
  }

  /// Shows the columns. Unless `isDry`, it then throws if the answer is not yes.
  func ask(isDry: Bool) throws(CommandFailure) {
    let input: Int32 = isInputTaken ? open("/dev/tty", O_RDONLY | O_CLOEXEC) : dup(STDIN_FILENO)
    guard input >= 0 else { return }
    defer { close(input) }
    let ignoring: String = columns.map(\.ignoringOption).joined(separator: " ")
    show(["These columns are not read:"] + columns.map { "  \($0.title): \($0.samples)" })
    show([
      "If one decides which rows count, select them as with \(columns[0].selectingOption).",
      "To ignore them all, pass \(ignoring), or --yes.",
    ])
    guard !isDry else { return }
    show(["Book every row, whatever these columns say? This cannot be undone. Type yes or no."])
    // A terminal returns one line for each read.
    var answer = [UInt8](repeating: 0, count: 4096)
    let count: Int = max(read(input, &answer, answer.count), 0)
    let word: String = NameText.trimmed(String(decoding: answer.prefix(count), as: UTF8.self))
    guard ["y", "yes"].contains(word.lowercased()) else {
      throw CommandFailure(.refused, "no row was sent. Type yes, or pass --yes.")
    }
  }

  private func show(_ lines: [String]) {
    Terminal.endProgress()
    _ = HostOutput.write(lines.map { $0.printable + "\n" }.joined().utf8, to: output)
  }
}
