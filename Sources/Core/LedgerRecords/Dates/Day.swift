import Bytes
import HybridTime
package import PlainText

/// A day in the books, without a time or a zone. The record contains: ``number`` as a zigzag
/// varint.
package struct Day: Hashable, Comparable, Sendable, BitwiseCopyable, CustomStringConvertible {
  /// The earliest valid day, 1970-01-01.
  package static let first = Day(0)
  /// The latest valid day, 2261-12-31. Timestamps overflow in the following year.
  package static let last = Day(106_650)
  package static let nanoseconds: Int64 = 86_400_000_000_000

  /// Days since 1970.
  package let number: Int

  package init(_ number: Int) { self.number = number }

  /// Creates the day of a time in UTC, from ``first`` to ``last``. `offset` seconds are added to
  /// the time.
  package init(at nanoseconds: Int64, offset: Int = 0) {
    number = min(max(Int(nanoseconds / 1_000_000_000) + offset, 0) / 86_400, Self.last.number)
  }

  /// Reads `2026-11-30`. Returns nil for other text, and outside ``first`` to ``last``.
  package init?(text: some Collection<UInt8>) {
    let parts = text.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
    guard parts.map(\.count) == [4, 2, 2], parts.joined().allSatisfy({ $0 &- 48 < 10 }) else {
      return nil
    }
    let numbers = parts.map { $0.reduce(0) { $0 * 10 + Int($1 - 48) } }
    guard let date = CivilDate(year: numbers[0], month: numbers[1], day: numbers[2]),
      (0...Self.last.number).contains(date.daysSince1970)
    else { return nil }
    number = date.daysSince1970
  }

  package static func < (left: Day, right: Day) -> Bool { left.number < right.number }
  package static func + (day: Day, count: Int) -> Day { Day(day.number + count) }

  /// When the day begins in UTC, in nanoseconds since 1970.
  package var start: Int64 { Int64(number) * Self.nanoseconds }

  package var description: String { String(TimeText.text(nanoseconds: start).prefix(10)) }
}

extension Day: JSONRepresentable {
  package func write(to json: inout JSONWriter) { json.string(description) }
}

extension Day {
  /// Reads a day of a record.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let number = try reader.signedVarint(in: bytes)
    guard (0...Int64(Self.last.number)).contains(number) else {
      throw .invalidField("operation.day", offset: reader.offset)
    }
    self.number = Int(number)
  }

  func encode(into writer: inout ByteWriter) { writer.signedVarint(Int64(number)) }
}

extension Day {
  /// Returns a date without a time in the form 2026-11-30, or nil if the text has another form.
  /// The day need not exist.
  package static func usualText(of text: some Collection<UInt8>) -> String? {
    let digits: [UInt8] = text.filter { $0 &- 48 < 10 }
    guard digits.count == 8 else { return nil }
    let usual = [UInt8]([digits[..<4], digits[4..<6], digits[6...]].joined(separator: "-".utf8))
    guard text.elementsEqual(usual) || text.elementsEqual(digits) else { return nil }
    return String(decoding: usual, as: UTF8.self)
  }
}
