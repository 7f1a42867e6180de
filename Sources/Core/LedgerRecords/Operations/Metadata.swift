import Bytes
package import PlainText

/// Pairs of texts that a client attaches to an account or a payment. They stay in the log forever.
///
/// The record contains: u8 count, then each key and value as varint length and UTF-8, ascending by
/// key.
package struct Metadata: Hashable, Sendable {
  /// A key and its value, both in UTF-8. The key is not empty.
  package struct Pair: Hashable, Sendable {
    package let key: [UInt8]
    package let value: [UInt8]
  }

  /// The maximum number of pairs.
  package static let pairCountMax = 16
  /// The maximum number of bytes in all keys and values together.
  package static let byteCountMax = 1024

  /// Invariant: the pairs are sorted by key, and no key occurs twice.
  package let pairs: [Pair]

  /// The pairs for display.
  package var words: String {
    pairs.map { "\(ReportText.safe($0.key))=\(ReportText.safe($0.value))" }.joined(separator: ", ")
  }

  /// Creates empty metadata.
  package init() { pairs = [] }

  /// Returns nil if the pairs exceed a limit, or if a key is empty or repeated.
  init?(_ given: [Pair]) {
    pairs = given.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    guard pairs.count <= Self.pairCountMax, pairs.first?.key != [],
      pairs.reduce(0, { $0 + $1.key.count + $1.value.count }) <= Self.byteCountMax,
      zip(pairs, pairs.dropFirst()).allSatisfy({ $0.key != $1.key })
    else { return nil }
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    self = Metadata(try Self.check(&reader, in: bytes), in: bytes) ?? Metadata()
  }

  /// Copies what ``check(_:in:)`` has found. Returns nil if that is empty.
  init?(_ checked: RecordRange, in bytes: borrowing RawSpan) {
    guard !checked.isEmpty else { return nil }
    var pairs: [Pair] = []
    Self.forEachPair(checked, in: bytes) {
      pairs.append(Pair(key: $0.array(in: bytes), value: $1.array(in: bytes)))
    }
    self.pairs = pairs
  }

  /// Calls `take` with each key and value of checked metadata, in place.
  package static func forEachPair(
    _ checked: RecordRange, in bytes: borrowing RawSpan, _ take: (RecordRange, RecordRange) -> Void
  ) {
    var reader = ByteReader(checked.range)
    while let key = try? text(&reader, in: bytes), let value = try? text(&reader, in: bytes) {
      take(key, value)
    }
  }

  /// Reads metadata in place, and returns the range of the pairs.
  static func check(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> RecordRange {
    let count = Int(try reader.integer(UInt8.self, in: bytes))
    let start = reader.offset
    var previous = RecordRange()
    var byteCount = 0
    for _ in 0..<count {
      let key = try text(&reader, in: bytes)
      let value = try text(&reader, in: bytes)
      byteCount += key.count + value.count
      let isValid = bytes.withUnsafeBytes { all in
        all[previous.range].lexicographicallyPrecedes(all[key.range])
          && isUTF8(all[key.range]) && isUTF8(all[value.range])
      }
      guard isValid, count <= pairCountMax, byteCount <= byteCountMax else {
        throw .invalidField("operation.metadata", offset: start - 1)
      }
      previous = key
    }
    return RecordRange(start..<reader.offset)
  }

  private static func text(
    _ reader: inout ByteReader, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> RecordRange {
    RecordRange(try reader.skip(Int(clamping: try reader.varint(in: bytes))))
  }

  private static func isUTF8(_ text: Slice<UnsafeRawBufferPointer>) -> Bool {
    text.allSatisfy { $0 < 0x80 } || String(validating: text, as: UTF8.self) != nil
  }

  /// Whether there are no pairs.
  package var isEmpty: Bool { pairs.isEmpty }

  func encode(into writer: inout ByteWriter) {
    writer.integer(UInt8(pairs.count))
    for pair in pairs {
      writer.text(pair.key)
      writer.text(pair.value)
    }
  }

  /// The keys and their values, ascending by key.
  package var texts: [(key: String, value: String)] {
    pairs.map {
      (String(decoding: $0.key, as: UTF8.self), String(decoding: $0.value, as: UTF8.self))
    }
  }

  /// Writes the member `metadata`.
  package func write(to json: inout JSONWriter) {
    json.key("metadata")
    json.beginObject()
    for pair in pairs {
      json.key(utf8: pair.key)
      json.string(utf8: pair.value)
    }
    json.endObject()
  }

  /// A sample for fuzzing.
  package static let sample = Metadata([Pair(key: Array("tier".utf8), value: Array("göld".utf8))])
}
