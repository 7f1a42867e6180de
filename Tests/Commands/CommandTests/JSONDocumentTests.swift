import SyncpayClient
import PlainText
import Testing

@Suite struct `JSON documents` {
  @Test(arguments: ["0.1", "900000000000.01", "-150.75", "1e400", "0", "-0", "1727123456.789"])
  func `a number keeps its text`(_ text: String) throws {
    #expect(try JSONDocument(parsing: text) == .number(text))
    #expect(try JSONDocument(parsing: "{\"amount\":\(text)}").description == "{\"amount\":\(text)}")
  }

  @Test(arguments: [
    "", "{", "[1,]", "{\"a\":1,}", "01", "+1", ".5", "1.", "1e", "NaN", "tru", "\"a", "\"\u{1}\"",
    "{\"a\" 1}", "1 2", "\"\\ud800\"", "\"\\ud800\\u0041\"", "\"\\u12\"", "\"\\x\"", "[", "-",
  ])
  func `text that RFC 8259 does not allow is an error`(_ text: String) {
    #expect(throws: JSONError.self) { try JSONDocument(parsing: text) }
  }

  @Test func `bytes that are not UTF-8 are an error`() {
    #expect(throws: JSONError.self) { try JSONDocument(parsing: [0x22, 0xFF, 0x22]) }
  }

  @Test func `strings are read with their escapes decoded`() throws {
    let text = #""a\"\\\/\b\f\n\r\té\ud83d\ude00""#
    let value = try JSONDocument(parsing: text)
    #expect(value == .string("a\"\\/\u{8}\u{c}\n\r\té😀"))
    #expect(try JSONDocument(parsing: value.description) == value)
  }

  @Test func `depth is bounded`() throws {
    let deep = { (levels: Int) in
      String(repeating: "[", count: levels) + String(repeating: "]", count: levels)
    }
    _ = try JSONDocument(parsing: deep(JSONLimits.depthCeiling))
    #expect(throws: JSONError.self) { try JSONDocument(parsing: deep(JSONLimits.depthCeiling + 2)) }
    #expect(throws: JSONError.self) { try JSONDocument(parsing: deep(100_000)) }
  }

  @Test func `a path is set and the rest keeps its position`() throws {
    let document = try JSONDocument(parsing: #"{"node":{"id":1,"name":"a"},"http":{"port":1}}"#)
    let changed = document.setting(["http", "port"], to: .number("2"))
      .setting(["new", "key"], to: .bool(true))
    #expect(
      changed.description
        == #"{"node":{"id":1,"name":"a"},"http":{"port":2},"new":{"key":true}}"#)
    #expect(try JSONDocument(parsing: changed.pretty()) == changed)
  }
}
