/// The references of a page to files of the repository, and the diagram of the targets.
///
/// A reference is a path in backquotes, from the root of the repository. The other texts in
/// backquotes that follow it in the same sentence or table row are symbols of that file.
enum GuidePage {
  /// A file that a page names, and possibly a symbol in that file.
  struct Reference: Hashable {
    var line: Int
    var path: String
    /// Nil for the path itself.
    var symbol: String?
  }

  /// All references of a page, in order. Code blocks have none.
  static func references(_ text: String) -> [Reference] {
    blocks(text).flatMap { line, block in
      var path: String?
      var references: [Reference] = []
      let parts = block.split(separator: "`", omittingEmptySubsequences: false).map(String.init)
      for (number, part) in parts.enumerated() {
        if number.isMultiple(of: 2) {
          // The sentence ends here.
          if part.contains(". ") { path = nil }
        } else if isPath(part) {
          path = part
          references.append(Reference(line: line, path: part))
        } else if let path {
          references.append(Reference(line: line, path: path, symbol: part))
        }
      }
      return references
    }
  }

  /// References to files that do not exist, and to symbols that their file does not contain.
  ///
  /// `read` returns the text of a file, an empty text for a folder, and nil if there is neither.
  static func deadReferences(
    _ page: String, text: String, read: (String) -> String?
  ) -> [String] {
    references(text).compactMap { reference in
      let place = "\(page):\(reference.line)"
      guard let contents = read(reference.path) else {
        return reference.symbol == nil ? "\(place): there is no \(reference.path)" : nil
      }
      guard let symbol = reference.symbol, !contents.hasToken(symbol) else { return nil }
      return "\(place): \(reference.path) does not contain \(symbol)"
    }
  }

  /// Whether a text in backquotes is a path: it has a folder or a file's suffix, and no spaces.
  private static func isPath(_ text: String) -> Bool {
    guard !text.contains(" "), !text.hasPrefix("/"), !text.hasSuffix("/") else { return false }
    return text.contains("/")
      || [".swift", ".md", ".txt", ".py", ".sh"].contains { text.hasSuffix($0) }
  }

  /// Table rows, list items and paragraphs, each as one line of text with the number of its first
  /// line.
  private static func blocks(_ text: String) -> [(line: Int, text: String)] {
    var blocks: [(line: Int, text: String)] = []
    var isCode = false
    var continues = false
    for (number, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated()
    {
      let trimmed = String(line).trimmed
      if trimmed.hasPrefix("```") { isCode.toggle() }
      let isText = !isCode && !trimmed.isEmpty && !trimmed.hasPrefix("```")
      let isItem = trimmed.hasPrefix("- ") || trimmed.first?.isNumber ?? false
      let isAlone = trimmed.hasPrefix("|") || trimmed.hasPrefix("#")
      if isText, continues, !isItem, !isAlone {
        blocks[blocks.count - 1].text += " " + trimmed
      } else if isText {
        blocks.append((number + 1, trimmed))
      }
      continues = isText && !isAlone
    }
    return blocks
  }
}
