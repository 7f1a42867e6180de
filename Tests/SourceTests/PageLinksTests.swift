import Foundation
import Testing

/// Every page can be found from the README and read on a code host.
@Suite struct PageTests {
  private let pages = SourceTree.pages
  private let contents = "Sources/Manual/Contents.md"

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

  /// The pages that the contents link, under `## Guides` or anywhere.
  private func listed(onlyGuides: Bool) -> [String] {
    let text = SourceTree.text(contents)
    let part = onlyGuides ? text.components(separatedBy: "## Reference")[0] : text
    return PageLinks.links(contents, text: part).map(\.path)
  }

  @Test func `the guides have at most 25,000 words`() {
    let words = listed(onlyGuides: true).map { SourceTree.text($0).split { $0.isWhitespace }.count }
    #expect(words.count >= 15 && words.reduce(0, +) <= 25_000)
  }

  @Test func `the contents link every page of the manual, and links lead on to all others`() {
    let linked = listed(onlyGuides: false) + [contents]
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
