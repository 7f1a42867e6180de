import Foundation
import Testing

extension EndToEnd {
  /// A program that was written against the last release keeps working.
  @Suite struct ReleasedNames {
    /// `tools/releasing/add_release.sh` sets `SYNCPAY_WRITE_RELEASE` to the path of the new release's files,
    /// without their endings.
    @Test func `every name of the last release is offered, or mentioned in Upgrading`() async throws
    {
      let released = try OfferedNames.released()
      let script = SecondReader.repository + "/tools/checks/gone_names.py"
      try await withCluster { cluster in
        // Some fields appear only after the first clock reports and checkpoints.
        var offered: Set<String> = []
        var gone: [Substring] = []
        do {
          try eventually("all released names are offered", seconds: 60) {
            offered = try OfferedNames(cluster).lines
            let checked = try run("/usr/bin/env", [script] + released.subtracting(offered))
            gone = checked.lines
            return checked.status == 0 && gone.isEmpty
          }
        } catch {
          #expect(gone == [])
          throw error
        }
        guard let path = ProcessInfo.processInfo.environment["SYNCPAY_WRITE_RELEASE"] else {
          return
        }
        try offered.sorted().map { $0 + "\n" }.joined()
          .write(toFile: path + ".txt", atomically: true, encoding: .utf8)
      }
    }

    @Test(arguments: ["syncpayd", "syncpay", "syncpay-audit"])
    func `the version names the number, the commit, the format and the level`(name: String) throws {
      let head = try run(
        "/usr/bin/env", ["git", "-C", SecondReader.repository, "rev-parse", "HEAD"])
      let line = try run(name, ["--version"]).output
      let pattern =
        #/(\S+) \d+\.\d+\.\d+.* \(commit (\w+), segment format 2, feature level \d+\)\n/#
      let match = try #require(line.wholeMatch(of: pattern), "\(line)")
      #expect(match.1 == name)
      #expect(match.2 == (head.status == 0 ? head.output.prefix(8) : "unknown"))
    }
  }
}
