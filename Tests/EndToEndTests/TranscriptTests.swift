import Foundation
import Testing

/// Compares the complete output of the commands with `Transcripts/*.txt`.
///
/// The format is that of the tests of Mercurial and cram. A line that starts with two spaces and
/// `$` is a command; bash runs it in the root directory of the repository. The indented lines below
/// it are its output, then its errors. `[1]` is its exit status if that is not 0. All other lines
/// are comments.
enum CommandTranscript {
  /// Runs the commands of a transcript and returns the transcript with their actual output.
  /// `replacing` lists texts to replace in the output.
  static func run(
    _ text: String, environment: [String: String], replacing: [(String, String)]
  ) throws -> String {
    var lines: [String] = []
    for line in text.split(separator: "\n", omittingEmptySubsequences: false).dropLast() {
      guard line.hasPrefix("  ") else {
        lines.append(String(line))
        continue
      }
      guard line.hasPrefix("  $ ") else { continue }
      lines.append(String(line))
      lines += try output(String(line.dropFirst(4)), environment, replacing)
    }
    return lines.joined(separator: "\n") + "\n"
  }

  private static func output(
    _ command: String, _ environment: [String: String], _ replacing: [(String, String)]
  ) throws -> [String] {
    let variables = environment.map { "\($0.key)=\($0.value)" }
    let result = try EndToEndTests.run(
      "/usr/bin/env",
      ["-C", SecondReader.repository, "PATH=\(Binaries.directory):/usr/bin:/bin"] + variables
        + ["bash", "-c", "set -o pipefail; { \(command)\n}"])
    var text = result.output + result.errors
    for (found, name) in replacing { text = text.replacingOccurrences(of: found, with: name) }
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { "  \($0)" }
    if lines.last == "  " { lines.removeLast() }
    if result.status != 0 { lines.append("  [\(result.status)]") }
    return lines
  }
}

extension EndToEnd {
  @Suite struct Transcripts {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .appending(path: "Transcripts")

    /// Compares a transcript with the actual output. To rewrite the file instead, set
    /// SYNCPAY_WRITE_TRANSCRIPTS=1 and review the difference.
    private func check(
      _ name: String, environment: [String: String] = [:], replacing: [(String, String)] = []
    ) throws {
      let file = Self.folder.appending(path: name)
      let expected = try String(contentsOf: file, encoding: .utf8)
      let actual = try CommandTranscript.run(
        expected, environment: environment, replacing: replacing)
      if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_TRANSCRIPTS"] != nil {
        try actual.write(to: file, atomically: true, encoding: .utf8)
        return
      }
      guard actual != expected else { return }
      let lines = zip(
        expected.split(separator: "\n", omittingEmptySubsequences: false),
        actual.split(separator: "\n", omittingEmptySubsequences: false))
      let position = lines.enumerated().first { $0.element.0 != $0.element.1 }
      Issue.record(
        """
        \(name) differs from line \(position.map { $0.offset + 1 } ?? 0) on. Expected:
        \(position?.element.0 ?? "(end of the file)")
        Printed:
        \(position?.element.1 ?? "(end of the output)")
        """)
    }

    @Test(arguments: ["audit.txt", "audit-json.txt", "audit-faults.txt", "usage.txt"])
    func `a command prints the output in its transcript`(name: String) throws { try check(name) }

    @Test(.enabled(if: SecondReader.python != nil, "python3 is not installed"))
    func `syncpay prints the output in its transcript, with recorded answers of nodes`() throws {
      let log = FileManager.default.temporaryDirectory.path + "/syncpay-answers-\(UUID())"
      defer { try? FileManager.default.removeItem(atPath: log) }
      let node = try ChildProcess(
        "/usr/bin/env",
        [
          "python3", Self.folder.path + "/answers.py",
          SecondReader.repository + "/Tests/Node/NodeServerTests/Transcripts/http.txt",
        ], log: log)
      defer { node.end() }
      let port = try eventually("the server has printed its port") {
        FileManager.default.contents(atPath: log).flatMap {
          Int(String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines))
        }
      }
      try check(
        "syncpay.txt", environment: ["NODE": "http://127.0.0.1:\(port)"],
        replacing: [("127.0.0.1:\(port)", "127.0.0.1:PORT")])
    }
  }
}
