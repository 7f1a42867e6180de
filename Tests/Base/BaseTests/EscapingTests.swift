import Bytes
import PlainText
import Telemetry
import Testing

/// Each escaper is undone by a reader that shares no code with it.
@Suite struct EscapingTests {
  /// Seeded texts. Half of the characters mean something to a format, or join their neighbour into
  /// one grapheme; the others are from all of Unicode.
  static let texts: [String] = {
    let special = Array(
      "\"'<>&,\\\n\r\t=+-@\u{1b}\u{9b}\u{301}\u{200d}\u{600}\u{fe0f}\u{202e}".unicodeScalars)
    var random = SeededGenerator(seed: 52)
    return (0..<4000).map { _ in
      var text = ""
      for _ in 0..<Int.random(in: 0...8, using: &random) {
        let any = Unicode.Scalar(UInt32.random(in: 0...0x10ffff, using: &random)) ?? "a"
        let known = special.randomElement(using: &random) ?? "a"
        text.unicodeScalars.append(Bool.random(using: &random) ? known : any)
      }
      return text
    }
  }()

  private func fields(_ line: String) -> [[UInt8]] {
    var fields = [[UInt8]()]
    var isQuoted = false
    var last = UInt8(0)
    for byte in line.utf8 {
      if byte == 0x22 {
        if !isQuoted, last == 0x22 { fields[fields.count - 1].append(byte) }
        isQuoted.toggle()
      } else if !isQuoted, [0x2c, 0x0a, 0x0d].contains(byte) {
        fields.append([])
      } else {
        fields[fields.count - 1].append(byte)
      }
      last = byte
    }
    return fields
  }

  @Test func `a field of CSV reads back as one field, and begins no formula`() throws {
    for text in Self.texts {
      let bytes = Array(text.utf8)
      try #require(fields(Escaping.csv([text, text], guardsFormulas: false)) == [bytes, bytes])
      let guarded = fields(Escaping.csv([text], guardsFormulas: true))
      try #require(guarded.count == 1 && !"=+-@\t\r".utf8.contains(guarded[0].first ?? 0))
      try #require(Array(guarded[0].dropFirst(Escaping.isFormula(guarded[0]) ? 1 : 0)) == bytes)
    }
  }

  @Test func `text in HTML and SVG has no markup`() throws {
    for text in Self.texts {
      var bytes = Array(Escaping.markup(text).utf8)
      try #require(!bytes.contains { "<>\"\u{1b}".utf8.contains($0) })
      for (entity, plain) in [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&amp;", "&")] {
        bytes.replace(Array(entity.utf8), with: Array(plain.utf8))
      }
      for (read, given) in zip(
        String(decoding: bytes, as: UTF8.self).unicodeScalars, text.unicodeScalars)
      {
        try #require(read == given || read == "\u{fffd}")
      }
    }
  }

  @Test func `a string of JSON reads back exactly`() throws {
    for text in Self.texts {
      var json = JSONWriter()
      json.string(text)
      let bytes = json.bytes
      var scanner = JSONScanner(bytes.span.bytes)
      guard case .string(let string) = try scanner.value(in: bytes.span.bytes) else {
        Issue.record("not a string")
        return
      }
      try scanner.finish(in: bytes.span.bytes)
      let read = string.utf8(in: bytes.span.bytes)
      try #require(read == Array(text.utf8))
    }
  }

  @Test func `a label of a metric ends at its own quotation mark`() throws {
    let metric = Metric(.gauge, "m", "M", labels: [Metric.Label("l", "texts", atMost: 1)])
    for text in Self.texts {
      let page = MetricText.prometheus([MetricFamily(metric, [Sample(1, labels: [text])])])
      let line = try #require(Array(page.utf8).split(separator: 0x0a).last)
      var rest = line.drop { $0 != 0x22 }.dropFirst()
      var label: [UInt8] = []
      while let byte = rest.popFirst(), byte != 0x22 {
        label.append(byte == 0x5c ? rest.popFirst().map { $0 == 0x6e ? 0x0a : $0 } ?? 0 : byte)
      }
      try #require(label == Array(text.utf8) && Array(rest) == Array("} 1".utf8))
    }
  }

  @Test func `text for a terminal has no control characters`() throws {
    for text in Self.texts {
      try #require(
        text.printable.unicodeScalars.allSatisfy {
          $0.value >= 0x20 && !(0x7f...0x9f).contains($0.value) && $0 != "\u{202e}"
        })
      try #require(
        text.withoutControls.unicodeScalars.allSatisfy {
          ($0.value >= 0x20 || $0 == "\n" || $0 == "\t") && !(0x7f...0x9f).contains($0.value)
        })
    }
  }
}
