import BuildInfo
import Foundation
import Testing

extension EndToEnd {
  /// Nobody takes a program that is not optimized for one that is.
  @Suite struct BuildModes {
    @Test(arguments: ["syncpayd", "syncpay", "syncpay-audit", "syncpay-bench", "syncpay-sim"])
    func `the version names a build that is not optimized`(program: String) throws {
      let line = try run(program, ["--version"]).output
      #expect(line.contains("\(BuildMode.current) build") == (BuildMode.current != .release))
      #expect(BuildMode(versionLine: line) == .current)
    }

    @Test func `the first line of a node's log names its build`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let line = try #require(cluster.nodes[0].logText.split(separator: "\n").first)
        #expect(line.contains("build=\(BuildMode.current)"), "\(line)")
      }
    }

    /// An optimized benchmark must refuse the nodes, and any other one must refuse itself.
    @Test(arguments: [["http", "--daemon"], ["audit", "--program"]])
    func `the benchmarks give no figure of a quick build`(words: [String]) throws {
      let program = NSTemporaryDirectory() + "syncpay-quick-\(UUID())"
      defer { unlink(program) }
      let script = "#!/bin/sh\necho 'syncpayd 1.4.0 [quick build] (commit 0)'\n"
      try script.write(toFile: program, atomically: true, encoding: .utf8)
      chmod(program, 0o700)
      let result = try run("syncpay-bench", words + [program])
      #expect(result.status == 64 && result.output.isEmpty, "\(result)")
      let refused = BuildMode.current == .release ? program : "syncpay-bench"
      #expect(result.errors.contains("\(refused) is a"), "\(result)")
    }
  }
}
