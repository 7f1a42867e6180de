import Bytes
public import CCacheLine

/// The first and the last eight bytes of a text, as little-endian words. They overlap if the text
/// has fewer than 16 bytes; a text of fewer than eight is in both, with zeros above it.
///
/// So the words and the length determine a text of at most 16 bytes, as most names are. Such texts
/// are checked, hashed and compared without a loop.
@usableFromInline struct TextWords: BitwiseCopyable, Equatable {
  /// The longest text that its words determine.
  @inlinable static var byteCountMax: Int { 16 }

  @usableFromInline let first, last: UInt64

  /// The words of the text at `range`.
  @inlinable @inline(__always)
  init(_ range: Range<Int>, in bytes: borrowing RawSpan) {
    guard range.upperBound >= 8 else {
      self.init(nearStart: range, in: bytes)
      return
    }
    self.init(range) { Self.word(at: $0, in: bytes) }
  }

  /// The same from a function that reads the word at an offset. Precondition: `range` does not end
  /// before offset 8.
  @inlinable @inline(__always)
  init(_ range: Range<Int>, _ word: (Int) -> UInt64) {
    let count = range.upperBound &- range.lowerBound
    let last = word(range.upperBound &- 8)
    if count >= 8 {
      self.init(first: word(range.lowerBound), last: last)
    } else {
      // A short text is at the end of a word, so the bytes before it are shifted out.
      let text = (last >> 8) &>> (56 &- 8 &* count)
      self.init(first: text, last: text)
    }
  }

  @inlinable @inline(__always)
  init(first: UInt64, last: UInt64) {
    self.first = first
    self.last = last
  }

  @usableFromInline @inline(never)
  init(nearStart range: Range<Int>, in bytes: borrowing RawSpan) {
    var word: UInt64 = 0
    for offset in range.reversed() {
      word = word << 8 | UInt64(bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self))
    }
    self.init(first: word, last: word)
  }

  /// Whether all characters of the text are ASCII from `lowest` to 0x7E. `count`: its length, at
  /// most ``byteCountMax``.
  @inline(__always)
  func areASCII(from lowest: UInt8, count: Int) -> Bool {
    // The lowest character replaces the zeros above a short text.
    let lowest = UInt64(lowest) &* 0x0101_0101_0101_0101
    let filling = count < 8 ? lowest &<< UInt64(truncatingIfNeeded: 8 * count) : 0
    return (Self.others(first | filling, lowest) | Self.others(last | filling, lowest))
      & 0x8080_8080_8080_8080 == 0
  }

  /// Sets the top bit of a byte if some byte is below that of `lowest`, 0x7F or not ASCII.
  @inline(__always)
  private static func others(_ word: UInt64, _ lowest: UInt64) -> UInt64 {
    word | ((word &- lowest) & ~word) | (word &+ 0x0101_0101_0101_0101)
  }

  /// The eight bytes from `offset` as a little-endian word.
  @inlinable @inline(__always)
  static func word(at offset: Int, in bytes: borrowing RawSpan) -> UInt64 {
    UInt64(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }
}

extension RawSpan {
  /// Whether the bytes at `range` are all ASCII from `lowest` to 0x7E.
  @inline(__always)
  func isASCII(_ range: Range<Int>, from lowest: UInt8) -> Bool {
    guard range.count > TextWords.byteCountMax else {
      return range.isEmpty || TextWords(range, in: self).areASCII(from: lowest, count: range.count)
    }
    return extracting(range).withUnsafeBytes { text in
      guard let start = text.baseAddress else { return false }
      // The last 16 bytes overlap those before, so nothing beyond them is read.
      return syncpay_all_in_range(start, Int64(text.count & ~15), lowest, 0x7e)
        && syncpay_bytes_in_range(start + (text.count - 16), lowest, 0x7e) == 0xffff
    }
  }

  /// Whether the texts at two ranges are equal. Both lie within the span.
  @inline(__always)
  func hasEqual(_ left: Range<Int>, _ right: Range<Int>) -> Bool {
    guard left.count == right.count else { return false }
    if left.count <= TextWords.byteCountMax {
      return TextWords(left, in: self) == TextWords(right, in: self)
    }
    func isEqual(at offset: Int) -> Bool {
      TextWords.word(at: left.lowerBound + offset, in: self)
        == TextWords.word(at: right.lowerBound + offset, in: self)
    }
    var offset = 0
    while offset < left.count - 8 {
      guard isEqual(at: offset) else { return false }
      offset += 8
    }
    // The last word may overlap the one before.
    return isEqual(at: left.count - 8)
  }
}

/// The first 16 bytes of a name as little-endian words, with zeros after a shorter one.
///
/// So they and the length determine most names, which are hashed and compared without a loop.
@usableFromInline package struct NameHead: BitwiseCopyable, Equatable, Sendable {
  @inlinable package static var byteCount: Int { 16 }

  @usableFromInline package let first, second: UInt64

  /// Precondition: `count` is from 0 to 16, and 16 bytes can be read at `start`.
  @inlinable @inline(__always) package init(at start: UnsafeRawPointer, count: Int) {
    first = UInt64(littleEndian: syncpay_word_within(start, Int64(count)))
    second = UInt64(littleEndian: syncpay_word_within(start + 8, Int64(count &- 8)))
  }

  /// The head of the name at `range`.
  @inlinable @inline(__always) package init(_ range: Range<Int>, in bytes: borrowing RawSpan) {
    let count = min(range.count, Self.byteCount)
    self = bytes.extracting(droppingFirst: range.lowerBound).withUnsafeBytes { rest in
      guard rest.count >= Self.byteCount, let start = rest.baseAddress else {
        return NameHead(copying: rest.prefix(count))
      }
      return NameHead(at: start, count: count)
    }
  }

  @usableFromInline @inline(never)
  init(copying name: Slice<UnsafeRawBufferPointer>) {
    var words: (UInt64, UInt64) = (0, 0)
    withUnsafeMutableBytes(of: &words) { $0.copyBytes(from: name) }
    (first, second) = (UInt64(littleEndian: words.0), UInt64(littleEndian: words.1))
  }
}
