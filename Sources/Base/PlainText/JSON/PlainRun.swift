/// Skips printable ASCII other than `"` and `\`, eight bytes at a time. Returns the offset of the
/// first other byte, or one that is less than eight bytes before `end`.
@inline(__always)
func skipPlainWords(from start: Int, end: Int, in bytes: borrowing RawSpan) -> Int {
  let ones: UInt64 = 0x0101_0101_0101_0101
  var offset = start
  while end &- offset >= 8 {
    let word = UInt64(
      littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
    let isQuote = (word ^ (ones &* 0x22)) &- ones
    let isBackslash = (word ^ (ones &* 0x5c)) &- ones
    // A carry changes only the bytes after a marked one.
    let marks =
      (word | (word &+ ones) | (word &- ones &* 0x20) | isQuote | isBackslash) & (ones &* 0x80)
    guard marks == 0 else { return offset &+ marks.trailingZeroBitCount >> 3 }
    offset &+= 8
  }
  return offset
}
