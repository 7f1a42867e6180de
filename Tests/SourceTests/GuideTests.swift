import Foundation
import Testing

/// The pages for developers name files and symbols that exist.
@Suite struct GuideTests {
  private static let manual = "Sources/Manual/Internals/"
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

  @Test func `the picture has a box for each folder`() {
    let picture = SourceTree.text(Self.architecture).components(separatedBy: "```")[1]
    let boxes = picture.matches(of: #/│ ([A-Z]\w+)  /#).map { String($0.1) }
    #expect(boxes.sorted() == Rules.folderOrder.sorted())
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
}
