import Foundation
import Testing

/// Every page can be found from the README and read on a code host.
@Suite struct PageTests {
  private let pages = SourceTree.pages
  private let contents = "Sources/Manual/README.md"

  @Test func `the links of every page work as plain Markdown`() {
    #expect(pages.contains("README.md") && pages.contains(".github/CONTRIBUTING.md"))
    for page in pages {
      for problem in PageLinks.problems(page, text: SourceTree.text(page), read: SourceTree.read) {
        Issue.record("\(problem)")
      }
    }
  }

  @Test func `no page is empty`() {
    #expect(pages.filter { SourceTree.text($0).isEmpty } == [])
  }

  @Test func `every page that a program or a configuration names exists`() {
    let names = Set(pages.map { URL(filePath: $0).lastPathComponent })
    let configs = FileManager.default.subpaths(atPath: SourceTree.root + "/configs") ?? []
    var count = 0
    for file in SourceTree.paths.filter({ !$0.hasSuffix(".md") }) + configs.map({ "configs/" + $0 })
    {
      let text = SourceTree.text(file)
      guard text.hasBytes(".md") else { continue }
      for line in text.split(separator: "\n") where String(line).hasBytes(".md") {
        for match in line.matches(of: #/(?:see (\w+) in )?([\w/-]+\.md)(?!\w)/#) {
          let page = String(match.2)
          count += 1
          #expect(names.contains(page) || pages.contains(page), "\(file) names \(page)")
          guard let heading = match.1, let path = pages.first(where: { $0.hasSuffix("/" + page) })
          else { continue }
          #expect(SourceTree.text(path).contains("# \(heading)\n"), "\(file) names \(heading)")
        }
      }
    }
    #expect(count > 20)
  }

  @Test func `the contents link every page of the manual, and links lead on to all others`() {
    let linked = PageLinks.links(contents, text: SourceTree.text(contents)).map(\.path) + [contents]
    #expect(pages.filter { $0.hasPrefix("Sources/Manual/") && !linked.contains($0) } == [])
    let reached = PageLinks.reached(from: "README.md", read: SourceTree.read)
    #expect(pages.filter { !reached.contains($0) } == [])
  }
}

/// Wrong links are found.
@Suite struct PageLinksTests {
  private let files = [
    "A/P.md": "# Own\n[q](../B/Q.md)", "B": "", "B/R.md": "[p](../A/P.md)",
    "B/Q.md": "# Q\n## Pay: `POST /v1/pay`, 1,000 times\n```sh\n# comment\n```",
  ]

  private func problems(_ text: String, in page: String = "A/P.md") -> [String] {
    PageLinks.problems(page, text: text) { files[$0] }
  }

  @Test(arguments: [
    "[a](Q.md)", "![a](../B/a.svg)", "[a](../B/Q.md#pay)", "[a](../B/Q.md#comment)", "[a](#q)",
    "[a\nb](../../B/Q.md)", "<doc:Q>", "``Symbol``", "@Metadata {",
  ])
  func `a dead link or markup of DocC is found`(text: String) {
    #expect(problems(text).count == 1)
  }

  @Test(arguments: [
    "[a](../B/Q.md), [b](./P.md)", "[a](../B)", "[a](#own)", "[a](https://example.org/x#y)",
    "[a](../B/Q.md#pay-post-v1pay-1000-times)", "```\n[a](Q.md) <doc:Q>\n```",
  ])
  func `links to files, folders, headings and other sites are accepted`(text: String) {
    #expect(problems(text) == [])
  }

  @Test func `a page beside the code may link to symbols, but to pages only by their paths`() {
    #expect(problems("``Symbol``", in: "A.docc/P.md") == [])
    #expect(
      problems("\n<doc:Q>", in: "A.docc/P.md") == ["A.docc/P.md:2: only DocC understands this line"]
    )
  }

  @Test func `a page to which no link leads is not reached`() {
    #expect(PageLinks.reached(from: "A/P.md") { files[$0] } == ["A/P.md", "B/Q.md"])
  }
}
