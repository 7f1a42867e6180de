import Foundation
import Glibc
import Testing

extension EndToEnd {
  /// The man pages and completion scripts of the commands, and the help of the Python tools.
  @Suite(.enabled(if: SecondReader.python != nil, "python3 is not installed"))
  struct Manuals {
    private static let tools = SecondReader.repository + "/tools"

    /// Runs a script with bash. Finds the commands under test first.
    private func bash(_ script: String, _ arguments: [String]) throws -> CommandResult {
      try run(
        "/usr/bin/env",
        ["PATH=\(Binaries.directory):/usr/local/bin:/usr/bin:/bin", "bash", "-c", script, "bash"]
          + arguments)
    }

    @Test func `every command has a man page and completion scripts`() throws {
      let folder = FileManager.default.temporaryDirectory.path + "/syncpay-manual-\(UUID())"
      defer { try? FileManager.default.removeItem(atPath: folder) }
      let written = try bash(#""$1" "$2""#, [Self.tools + "/releasing/manual.sh", folder])
      try #require(written.status == 0, "\(written)")
      for command in ["syncpay", "syncpay-audit", "syncpay-bench", "syncpay-sim", "syncpayd"] {
        let section = command == "syncpayd" ? 8 : 1
        let page = try String(
          contentsOfFile: "\(folder)/man/man\(section)/\(command).\(section)", encoding: .utf8)
        for heading in ["NAME", "SYNOPSIS", "DESCRIPTION", "SEE ALSO"] {
          #expect(page.contains("\n.SH \(heading)\n"), "\(heading) of \(command)")
        }
        #expect(page.contains(#"\fB\-\-help\fR"#), "\(command)")
        for script in [
          "bash-completion/completions/\(command)", "zsh/site-functions/_\(command)",
          "fish/vendor_completions.d/\(command).fish",
        ] {
          let text = try String(contentsOfFile: "\(folder)/\(script)", encoding: .utf8)
          #expect(text.contains(command), "\(script)")
        }
      }
    }

    @Test(arguments: [
      "checks/chaos.py", "releasing/manual.py", "read_segment.py", "verify_evidence.py",
    ])
    func `a Python tool has help, and ends quietly when its output is closed`(name: String) throws {
      let tool = "\(Self.tools)/\(name)"
      let help = try bash(#""$1" --help"#, [tool])
      let usage = "usage: " + name.split(separator: "/").suffix(1).joined()
      #expect(help.status == 0 && help.output.hasPrefix(usage), "\(help)")
      // The reader of the pipe has ended before the tool starts.
      let closed = try bash(#"exec 3> >(:); wait $!; "$1" --help >&3"#, [tool])
      #expect(closed.status == 128 + SIGPIPE && closed.errors.isEmpty, "\(closed)")
    }
  }
}
