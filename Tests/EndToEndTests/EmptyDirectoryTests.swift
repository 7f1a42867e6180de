import BuildInfo
import Foundation
import Testing

extension EndToEnd {
  /// The commands outside the repository, on their built-in node files.
  @Suite struct EmptyDirectory {
    /// Runs a script with bash in a new directory. `prefix`: the command that precedes bash.
    private func bash(_ script: String, after prefix: [String] = []) throws -> CommandResult {
      let directory = FileManager.default.temporaryDirectory.path + "/syncpay-empty-\(UUID())"
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: directory) }
      let path = "PATH=\(Binaries.directory):/usr/bin:/bin:/usr/sbin:/sbin"
      return try run(
        "/usr/bin/env", ["-C", directory, path] + prefix + ["bash", "-ec", script], seconds: 180)
    }

    @Test(arguments: [("", 3), ("--nodes 1", 1), ("--nodes 5", 5)])
    func `the demo passes`(flags: String, count: Int) throws {
      let demo = try bash("syncpay demo quick --payments 600 --clients 10 \(flags); ls run/demo")
      #expect(demo.status == 0 && demo.output.contains("checks passed"), "\(demo)")
      #expect(demo.lines.count < 60 + 5 * count && !demo.output.contains("digest"), "\(demo)")
      let shown = ["system clock was fast from", "corrected time", "events from its LZ4 segments"]
      #expect(count == 1 || shown.allSatisfy(demo.output.contains), "\(demo)")
      let isNamed = demo.output.contains("This is a \(BuildMode.current) build")
      #expect(isNamed == (BuildMode.current != .release), "\(demo)")
      #expect(demo.lines.count { $0.wholeMatch(of: #/node\d/#) != nil } == count, "\(demo)")
    }

    /// The ports of the built-in files are fixed, so the cluster gets a network of its own.
    @Test(.needsNamespaces, arguments: [("", 3), ("--nodes 1", 1), ("--nodes 5", 5)])
    func `a cluster starts, pays, stops and starts again`(flags: String, count: Int) throws {
      let result = try bash(
        """
        ip link set lo up
        trap 'syncpay cluster stop >/dev/null' EXIT
        syncpay cluster start \(flags) >/dev/null
        syncpay pay --from alice --to bob --amount 7.25 >/dev/null
        (mkdir other; cd other; syncpay cluster start 2>&1 || echo "status $?")
        syncpay cluster stop | grep -c stopped
        syncpay cluster start >/dev/null
        syncpay status --format json | wc -l
        syncpay balance bob
        """, after: ["unshare", "--net"])
      try #require(result.status == 0 && result.lines.count > 4, "\(result)")
      #expect(result.lines[0].contains("port 5001 of node1 is in use"), "\(result)")
      #expect(result.lines[1...3] == ["status 1", "\(count)", "\(count)"], "\(result)")
      #expect(result.output.contains("7.25"), "\(result)")
    }
  }
}
