import Foundation
import Testing

extension EndToEnd {
  /// `tools/checks/check_skips.sh`, which keeps CI from passing without a check.
  @Suite struct Skips {
    private func status(of line: String, isCI: Bool) throws -> Int32 {
      let script = SecondReader.repository + "/tools/checks/check_skips.sh"
      return try run(
        "/usr/bin/env", ["CI=\(isCI)", "bash", "-c", #""$1" <<<"$2""#, "bash", script, line]
      ).status
    }

    @Test(arguments: [
      "promtool is not installed", "ip: No such file or directory", "chronyd: Permission denied",
      "no network namespaces here: ip: No such file or directory",
    ])
    func `a missing or unusable tool fails CI only`(reason: String) throws {
      for line in [
        "➜ Test \"a\" skipped: \"\(reason)\"", "➜ Suite A skipped.", "skipped: \(reason)",
        "➜ Test \"a\" was cancelled after 0.1 seconds: \"\(reason)\"",
      ] {
        #expect(try status(of: line, isCI: true) == 1)
        #expect(try status(of: line, isCI: false) == 0)
      }
    }

    @Test func `a listed reason passes, and so does a test that only has the word`() throws {
      for line in [
        "skipped: chaos.sh needs root", "✔ Test \"a snapshot is skipped\" passed",
        "skipped: no network namespaces here: mount --make-shared failed: Permission denied",
        "skipped: file systems cannot be mounted here: mount: Operation not permitted",
      ] {
        #expect(try status(of: line, isCI: true) == 0)
      }
    }
  }
}
