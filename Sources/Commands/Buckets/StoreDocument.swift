import PaymentFiles

/// The XML of a store's response.
package struct StoreDocument: Sendable {
  private static let depthMax = 8

  /// The name of the outermost element, or empty if the bytes are no XML.
  package private(set) var root = ""
  private var texts: [String: [String]] = [:]
  /// The values of each `Contents` of a list.
  private(set) var contents: [[String: String]] = []

  package init(_ bytes: [UInt8]) {
    guard !bytes.isEmpty else { return }
    var path = [String]()
    var text = [UInt8]()
    var root = ""
    do throws(FileFault) {
      let reader = XMLReader()
      // During a long request, S3 sends spaces.
      for (_, event) in try reader.read(Array(bytes.drop { $0 <= 0x20 })) + reader.read([]) {
        switch event {
        case .start(_, let name, _):
          guard path.count < Self.depthMax else { throw FileFault("the XML is nested too deeply.") }
          (path, text, root) = (path + [name], [], path.first ?? name)
          if path.count == 2, name == "Contents" { contents.append([:]) }
        case .text(let more): text += more
        case .end:
          if path.count == 3, path[1] == "Contents" {
            contents[contents.count - 1][path[2]] = String(decoding: text, as: UTF8.self)
          }
          texts[path.dropFirst().joined(separator: "/"), default: []]
            .append(String(decoding: exchange(&text, with: []), as: UTF8.self))
          path.removeLast()
        }
      }
      self.root = root
    } catch {
      texts = [:]
      contents = []
    }
  }

  /// Returns the texts of the elements at a path below the root, such as `Contents/Key`.
  package subscript(path: String) -> [String] { texts[path] ?? [] }
}
