import Foundation
import ManualPages
import Testing

/// The program contains the manual.
@Suite struct ManualPageTests {
  private let folder = URL(filePath: #filePath).appending(path: "../../../../Sources/Manual")
    .standardized

  @Test func `every page is embedded as it is, under a name of its own`() throws {
    let paths = try FileManager.default.subpathsOfDirectory(atPath: folder.path)
    #expect(ManualPage.all.map(\.path).sorted() == paths.filter { $0.hasSuffix(".md") }.sorted())
    for page in ManualPage.all {
      #expect(
        try page.text == String(contentsOf: folder.appending(path: page.path), encoding: .utf8))
      #expect(ManualPage.named(page.name)?.path == page.path)
    }
    #expect(ManualPage.all.prefix(3).map(\.name) == ["README", "Start", "Concepts"])
  }

  @Test(arguments: ["outputs", "Outputs.md", "../Reference/Outputs.md", "Audit reports"])
  func `a page is found by its name, its title or a link`(given: String) {
    #expect(ManualPage.named(given)?.path == "Reference/Outputs.md")
  }

  @Test func `a section has its subsections, and ends before the next one`() throws {
    let page = try #require(ManualPage.named("Deploy"))
    let section = try #require(page.section("Three hosts"))
    #expect(section.hasPrefix("## Three hosts\n") && section.contains("\n### Install\n"))
    #expect(section.contains("authselectmode") && !section.contains("## Docker"))
    #expect(page.section("three") == nil)
  }
}
