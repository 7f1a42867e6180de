import Foundation
import Testing

/// Every slow check is run by a workflow.
@Suite struct WorkflowTests {
  private let script = SourceTree.text("tools/test_slow.sh")

  private func words(_ list: Regex<(Substring, Substring)>, in text: String) throws -> Set<String> {
    let found = try #require(text.firstMatch(of: list)).1
    return Set(found.split { $0.isWhitespace || $0 == "," }.map(String.init))
  }

  @Test func `the scheduled workflow has a job for each group of slow checks`() throws {
    let workflow = SourceTree.text(".github/workflows/slow.yml")
    let groups = try words(#/\nall=\(([^)]+)\)/#, in: script)
    #expect(try words(#/group: \[([^\]]+)\]/#, in: workflow) == groups)
    #expect(workflow.contains("schedule:"))
    // A group without its case would pass without running anything.
    #expect(Set(script.matches(of: #/\n    ([a-z-]+)\)/#).map { String($0.1) }) == groups)
  }

  @Test func `a release waits for the checks of compatibility and installation`() throws {
    let workflow = SourceTree.text(".github/workflows/release.yml")
    let groups = try words(#/group: \[([^\]]+)\]/#, in: workflow)
    #expect(groups.isSuperset(of: ["upgrade", "applications", "install"]))
    #expect(try words(#/release:\s+needs: \[([^\]]+)\]/#, in: workflow).contains("slow"))
  }
}
