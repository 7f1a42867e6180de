import PlainText
import Testing

/// Strings are read and written several bytes at a time.
@Suite struct LongStringTests {
  @Test func `every byte has the same effect at every place`() {
    func written(_ text: [UInt8]) -> [UInt8] {
      var json = JSONWriter()
      json.string(utf8: text)
      return json.bytes
    }
    for byte in UInt8.min...UInt8.max {
      let alone = written([byte]).dropFirst().dropLast()
      let isValid = refusal([0x22, byte, 0x7a, 0x22]) == nil
      for place in 0..<20 {
        let before = [UInt8](repeating: 0x21, count: place)
        let after = [UInt8](repeating: 0x7a, count: 20 - place)
        let text: [UInt8] = before + [byte] + after
        let expected = [[0x22], before, Array(alone), after, [0x22]].flatMap { $0 }
        #expect(written(text) == expected)
        #expect((refusal([0x22] + text + [0x22]) == nil) == isValid)
      }
    }
  }

  @Test(arguments: 14...34) func `the limit of a string is exact`(count: Int) {
    let text = [0x22] + [UInt8](repeating: 0x61, count: count) + [0x22]
    let limits = JSONLimits(depthMax: 4, stringByteCountMax: 16, numberByteCountMax: 8)
    #expect(refusal(text, limits: limits)?.reason == (count > 16 ? .stringTooLong(limit: 16) : nil))
  }
}
