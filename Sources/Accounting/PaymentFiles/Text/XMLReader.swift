import CExpat

/// Reads XML in pieces, with Expat. A document type is refused, and with it all entities.
package final class XMLReader {
  /// A part of a document.
  package enum Event {
    /// A start tag. `attributes` alternates between names and values.
    case start(space: String, name: String, attributes: [String])
    case text([UInt8])
    case end
  }

  private let parser: XML_Parser
  private var events: [(line: Int, event: Event)] = []
  private var hasDocumentType = false
  /// The number of bytes since the last event. Expat buffers them, and older versions parse them
  /// again for each chunk.
  private var silentByteCount = 0

  /// The last namespace. Most documents have one.
  private var lastNamespace: (bytes: [UInt8], text: String) = ([], "")

  /// The text must be UTF-8, whatever it declares.
  package init() {
    guard let parser = XML_ParserCreateNS("UTF-8", 0x0a) else {
      preconditionFailure("there is memory for a parser")
    }
    self.parser = parser
    XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
    XML_SetStartElementHandler(parser) { data, name, attributes in
      guard let name, let attributes else { preconditionFailure("a tag has a name and a list") }
      XMLReader.at(data).start(name, attributes)
    }
    XML_SetEndElementHandler(parser) { data, _ in XMLReader.at(data).add(.end) }
    XML_SetCharacterDataHandler(parser) { data, text, count in
      XMLReader.at(data).add(.text(Array(UnsafeRawBufferPointer(start: text, count: Int(count)))))
    }
    XML_SetStartDoctypeDeclHandler(parser) { data, _, _, _, _ in
      let reader = XMLReader.at(data)
      reader.hasDocumentType = true
      XML_StopParser(reader.parser, 0)
    }
  }

  deinit { XML_ParserFree(parser) }

  private static func at(_ data: UnsafeMutableRawPointer?) -> XMLReader {
    guard let data else { preconditionFailure("the parser's user data is set") }
    return Unmanaged.fromOpaque(data).takeUnretainedValue()
  }

  private var line: Int { Int(XML_GetCurrentLineNumber(parser)) }

  private func add(_ event: Event) { events.append((line, event)) }

  private func start(_ name: UnsafePointer<CChar>, _ list: UnsafePointer<UnsafePointer<CChar>?>) {
    var count = 0
    var start = 0
    while name[count] != 0 {
      count += 1
      if name[count - 1] == 0x0a { start = count }
    }
    let bytes = UnsafeRawBufferPointer(start: name, count: count)
    let own = bytes[..<max(start - 1, 0)]
    if !own.elementsEqual(lastNamespace.bytes) { lastNamespace = (Array(own), Array(own).text) }
    var attributes: [String] = []
    while let text = list[attributes.count] { attributes.append(String(cString: text)) }
    add(
      .start(space: lastNamespace.text, name: String(cString: name + start), attributes: attributes)
    )
  }

  /// Parses the next chunk, and returns the events that it completes. An empty chunk marks the end.
  package func read(_ piece: [UInt8]) throws(FileFault) -> [(line: Int, event: Event)] {
    let status: XML_Status = piece.withUnsafeBytes {
      let text: UnsafeBufferPointer<CChar> = $0.assumingMemoryBound(to: CChar.self)
      return XML_Parse(parser, text.baseAddress, Int32(text.count), text.isEmpty ? 1 : 0)
    }
    guard !hasDocumentType else {
      throw FileFault(line: line, "XML or HTML with a DOCTYPE is not read: ISO 20022 has none.")
    }
    guard status == XML_STATUS_OK else {
      let code: XML_Error = XML_GetErrorCode(parser)
      let reason: String = XML_ErrorString(code).map { String(cString: $0) } ?? "unknown error"
      throw FileFault(line: line, "the XML is malformed or truncated: \(reason).")
    }
    silentByteCount = events.isEmpty ? silentByteCount + piece.count : 0
    guard silentByteCount <= 1 << 20 else {
      throw FileFault(line: line, "a tag or a comment has more than 1 MiB.")
    }
    return exchange(&events, with: [])
  }
}
