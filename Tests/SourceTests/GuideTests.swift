import Foundation
import Testing

/// The pages for developers name files and symbols that exist.
@Suite struct GuideTests {
  private static let manual = "Sources/Manual/"
  private static let architecture = manual + "Architecture.md"
  private static let pages = [
    architecture, manual + "HowToChange.md", manual + "ThreatModel.md",
    ".github/CONTRIBUTING.md",
  ]

  @Test(arguments: pages)
  func `every file and symbol that a page names exists`(page: String) throws {
    let text = try #require(SourceTree.read(page), "there is no \(page)")
    for problem in GuidePage.deadReferences(page, text: text, read: SourceTree.read) {
      Issue.record("\(problem)")
    }
  }

  @Test func `the references of the pages are found`() {
    let counts = Self.pages.prefix(2).map { page in
      GuidePage.references(SourceTree.read(page) ?? "").count { $0.symbol != nil }
    }
    #expect(counts.allSatisfy { $0 > 80 }, "\(counts)")
  }

  /// To regenerate the diagram, set SYNCPAY_WRITE_DOCS=1 in the environment.
  @Test func `the diagram has the targets and arrows of Package.swift`() throws {
    let diagram = GuidePage.diagram(
      Manifest(SourceTree.text("Package.swift")).dependencies, levels: Rules.levels)
    var text = SourceTree.text(Self.architecture)
    if ProcessInfo.processInfo.environment["SYNCPAY_WRITE_DOCS"] != nil {
      let start = try #require(text.range(of: "```text\n")?.upperBound)
      let end = try #require(text[start...].range(of: "\n```")?.lowerBound)
      text.replaceSubrange(start..<end, with: diagram)
      try text.write(
        toFile: SourceTree.root + "/" + Self.architecture, atomically: true, encoding: .utf8)
    }
    #expect(text.contains("```text\n" + diagram + "\n```"))
  }
}

/// Wrong pages are found.
@Suite struct GuidePageTests {
  private let files = ["Sources/A/A.swift": "func step() {}", "Sources/A": ""]

  private func problems(_ text: String) -> [String] {
    GuidePage.deadReferences("P.md", text: text) { files[$0] }
  }

  @Test(arguments: [
    "See `Sources/A/B.swift`.", "See `Source/A/A.swift`: `step`.", "See `A.swift`.",
    "`Sources/A/A.swift`: `steps`", "`Sources/A/A.swift`: `ste`", "`Sources/A`: `step`",
    "| a | `Sources/A/A.swift`: `step`, `stop` | b |", "`Sources/A/A.swift`:\n`stop`",
    "- `Sources/A/A.swift`: `step`, then\n  `stop`",
  ])
  func `a wrong path or symbol is found`(text: String) {
    #expect(problems(text).count == 1)
  }

  @Test(arguments: [
    "`Sources/A/A.swift`: `step`", "`stop`, then `Sources/A/A.swift`: `step`",
    "`Sources/A/A.swift`: `step`. Then `stop`.", "`Sources/A/A.swift`\n\n`stop`",
    "| `Sources/A/A.swift` |\n| `stop` |", "- `Sources/A/A.swift`\n- `stop`",
    "```\n`Sources/A/B.swift`\n```", "`GET /a/b`, `/a/b` and `log/` are no paths",
  ])
  func `a symbol belongs to the path before it in its sentence or row`(text: String) {
    #expect(problems(text).isEmpty)
  }

  @Test func `a problem names page, line, file and symbol`() {
    #expect(
      problems("a\n\n`Sources/A/A.swift`: `stop`") == [
        "P.md:3: Sources/A/A.swift does not contain stop"
      ])
  }

  @Test func `the diagram omits arrows that others imply`() {
    let arrows: [String: Set<String>] = ["C": ["A", "B", "NIOCore"], "B": ["A"], "A": []]
    #expect(
      GuidePage.diagram(arrows, levels: ["A": 0, "B": 1, "C": 2])
        == "2  C ─▶ B\n\n1  B ─▶ A\n\n0  A")
  }
}
