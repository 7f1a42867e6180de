import PlainText
import Testing

@Suite struct SavedTextTests {
  private static let signed = "origin\n5\n\n— name 🙂\n"

  @Test(arguments: ["\n", "\r\n", "\r\r\n", "\r"], ["", "\n", "\n\n", "\n "])
  func `the signed bytes are restored from every saved form`(lineEnd: String, last: String) {
    let text = (String(Self.signed.dropLast()) + last).replacing("\n", with: lineEnd)
    for saved in [text, "\u{feff}" + text, "\u{feff}" + lineEnd + text] {
      let little = saved.utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
      let big = saved.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
      for file in [Array(saved.utf8), little, big] { #expect(SavedText.lines(file) == Self.signed) }
    }
  }

  @Test func `what is not text is not read as text`() {
    for file in [[0x61, 0xe9], [0xff, 0xfe, 0x61], [0xff, 0xfe, 0x00, 0xd8]] as [[UInt8]] {
      #expect(SavedText.lines(file) == nil)
    }
  }
}
