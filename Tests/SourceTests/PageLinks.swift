/// The links of Markdown pages, as a code host follows them.
enum PageLinks {
  /// A link to a file or folder of the repository.
  struct Link: Hashable {
    var line: Int
    /// From the root of the repository.
    var path: String
    /// The heading; empty for the whole page.
    var anchor: String
  }

  /// The links and images of a page, without those to other sites.
  static func links(_ page: String, text: String) -> [Link] {
    prose(text).flatMap { number, line in
      line.split(separator: "](", omittingEmptySubsequences: false).dropFirst().compactMap { rest in
        let target = rest.prefix { $0 != ")" && $0 != " " }
        guard !target.contains("://"), !target.hasPrefix("mailto:") else { return nil }
        let file = target.prefix { $0 != "#" }
        return Link(
          line: number, path: file.isEmpty ? page : resolved(file, from: page),
          anchor: String(target.dropFirst(file.count + 1)))
      }
    }
  }

  /// Links that lead to no file or heading, and markup that only DocC understands. Pages beside the
  /// code may link to symbols, which a code host shows as code.
  ///
  /// `read` returns the text of a file, an empty text for a folder, and nil if there is neither.
  static func problems(_ page: String, text: String, read: (String) -> String?) -> [String] {
    let dead = links(page, text: text).compactMap { link -> String? in
      guard let target = read(link.path) else {
        return "\(page):\(link.line): there is no \(link.path)"
      }
      guard !link.anchor.isEmpty, !anchors(target).contains(link.anchor) else { return nil }
      return "\(page):\(link.line): \(link.path) has no heading \(link.anchor)"
    }
    let allowsSymbols = page.contains(".docc/")
    let markup = prose(text).filter { _, line in
      line.contains("<doc:") || line.contains("](doc:") || line.hasPrefix("@")
        || (!allowsSymbols && line.contains("``"))
    }
    return dead + markup.map { "\(page):\($0.number): only DocC understands this line" }
  }

  /// The pages to which links lead from `start`, directly or through other pages.
  static func reached(from start: String, read: (String) -> String?) -> Set<String> {
    var reached: Set = [start]
    var waiting = [start]
    while let page = waiting.popLast() {
      for link in links(page, text: read(page) ?? "") where link.path.hasSuffix(".md") {
        if reached.insert(link.path).inserted { waiting.append(link.path) }
      }
    }
    return reached
  }

  /// The headings as GitHub names them: in lower case, without punctuation, with hyphens for spaces.
  private static func anchors(_ text: String) -> [String] {
    prose(text).filter { $0.line.hasPrefix("#") }.map { _, line in
      let title = line.drop { $0 == "#" || $0 == " " }.lowercased()
      return title.filter { $0.isNamePart || $0 == " " || $0 == "-" }.replacing(" ", with: "-")
    }
  }

  private static func resolved(_ file: Substring, from page: String) -> String {
    var parts = Array(page.split(separator: "/").dropLast())
    for part in file.split(separator: "/") where part != "." {
      if part == "..", let last = parts.last, last != ".." {
        parts.removeLast()
      } else {
        parts.append(part)
      }
    }
    return parts.joined(separator: "/")
  }

  /// The lines outside of code blocks, numbered from 1.
  private static func prose(_ text: String) -> [(number: Int, line: String)] {
    var isCode = false
    return text.split(separator: "\n", omittingEmptySubsequences: false).enumerated().compactMap {
      let line = String($1).trimmed
      guard line.hasPrefix("```") else { return isCode ? nil : ($0 + 1, line) }
      isCode.toggle()
      return nil
    }
  }
}
