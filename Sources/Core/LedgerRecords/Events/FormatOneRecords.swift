import Bytes
import HybridTime

/// Converts records between format 1 and format 2, in both directions.
///
/// A record of format 1 begins with a u16, the length of its kind and body, and then has the kind.
/// The bodies are the same in both formats, except that in format 2 each member of a membership
/// change ends with the length of its public key. Format 1 has no keys, so that length is 0.
package enum FormatOneRecords {
  /// The number of bytes before the body: length and kind.
  private static let headerByteCount = 3
  /// The maximum number of bytes in a record, including its header.
  private static let byteCountMax = 4096

  /// Returns the same records in format 2, or nil if the bytes are not records of format 1.
  package static func converted(_ records: [UInt8]) -> [UInt8]? {
    let span = records.span.bytes
    var reader = ByteReader(span)
    var writer = ByteWriter(capacity: records.count + records.count / 16)
    do throws(DecodeError) {
      while !reader.isAtEnd {
        let length = Int(try reader.integer(UInt16.self, in: span))
        guard length >= 1, length <= byteCountMax - 2 else { return nil }
        let kind = try reader.integer(UInt8.self, in: span)
        guard !isOperation(kind) else { return nil }
        var body = records[try reader.skip(length - 1)]
        if kind == EventKind.membership.rawValue {
          body = try members(Array(body), addsKeys: true)[...]
        }
        writer.integer(UInt32(body.count) | UInt32(kind) << 24)
        writer.append(contentsOf: body)
      }
    } catch {
      return nil
    }
    return writer.bytes
  }

  /// Returns the records of format 1 from which these were converted, and the offset after each, or
  /// nil if there are none.
  package static func original(_ records: [UInt8]) -> (bytes: [UInt8], ends: [Int])? {
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    var writer = ByteWriter(capacity: records.count)
    var ends: [Int] = []
    do throws(DecodeError) {
      while let record = try cursor.next(in: span) {
        var body = records[record.body]
        if record.kind == .membership { body = try members(Array(body), addsKeys: false)[...] }
        guard headerByteCount + body.count <= byteCountMax, !isOperation(record.kindNumber) else {
          return nil
        }
        writer.integer(UInt16(body.count + 1))
        writer.integer(record.kindNumber)
        writer.append(contentsOf: body)
        ends.append(writer.count)
      }
    } catch {
      return nil
    }
    return (writer.bytes, ends)
  }

  /// Returns whether a kind is an operation other than the plain payment, or another kind that came
  /// with or after those. Format 1 has none.
  private static func isOperation(_ number: UInt8) -> Bool {
    guard let kind = EventKind(rawValue: number) else { return false }
    return number > EventKind.access.rawValue || kind.isFromClient && kind != .payment
  }

  /// Copies the body of a membership change, and adds or removes the empty key of each member.
  private static func members(_ body: [UInt8], addsKeys: Bool) throws(DecodeError) -> [UInt8] {
    let span = body.span.bytes
    var reader = ByteReader(span)
    _ = try Stamp(from: &reader, in: span)
    // Copy the three lists: voters, outgoing voters and learners.
    for _ in 0..<3 { _ = try reader.skip(2 * Int(try reader.integer(UInt8.self, in: span))) }
    let count = try reader.integer(UInt8.self, in: span)
    var result = Array(body[..<reader.offset])
    for _ in 0..<count {
      // Each member has its number, two addresses and a directory id.
      let start = try reader.skip(2).lowerBound
      for _ in 0..<2 { _ = try reader.skip(Int(try reader.integer(UInt8.self, in: span))) }
      result += body[start..<(try reader.skip(8).upperBound)]
      if addsKeys {
        result.append(0)
      } else if try reader.integer(UInt8.self, in: span) != 0 {
        throw .invalidField("member.key", offset: reader.offset - 1)
      }
    }
    guard reader.isAtEnd else { throw .invalidField("membership", offset: reader.offset) }
    return result
  }
}
