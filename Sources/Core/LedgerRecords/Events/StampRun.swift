package import Bytes
package import HybridTime

/// Adjacent payments with one clock reading and successive hybrid times, as a node stamps those
/// that a client sends together.
package struct StampRun: Hashable, Sendable {
  /// The stamp of the first payment.
  package let first: Stamp
  /// The positions of the payments among all records.
  package private(set) var places: Range<Int>
  /// The bytes of the first stamp before its logical time.
  private let reading: Range<Int>

  /// The runs of all payments in `records`, in order. Only the first stamp of each is decoded; the
  /// others are compared with it. Throws if a record's header or a stamp cannot be read.
  package static func all(in records: borrowing RawSpan) throws(DecodeError) -> [StampRun] {
    var runs: [StampRun] = []
    var cursor = RecordCursor(records)
    var place = 0
    while let record = try cursor.next(in: records) {
      guard record.isFromClient else {
        place += 1
        continue
      }
      var run = try StampRun(record, at: place, in: records)
      try run.extend(&cursor, kindNumber: record.kindNumber, in: records)
      runs.append(run)
      place = run.places.upperBound
    }
    return runs
  }

  private init(_ record: Record, at place: Int, in records: borrowing RawSpan) throws(DecodeError) {
    func byteCount(ofVarint value: UInt32) -> Int { (38 - value.leadingZeroBitCount) / 7 }
    var reader = ByteReader(record.body)
    let flags = try reader.skip(1)
    first = try Stamp(from: &reader, in: records)
    places = place..<place + 1
    // A logical time of zero has one byte, an era of zero has none.
    let rest = byteCount(ofVarint: first.hybrid.logical | 1) + byteCount(ofVarint: first.hybrid.era)
    reading = flags.upperBound..<reader.offset - rest
  }

  /// Takes the records that continue the run.
  private mutating func extend(
    _ cursor: inout RecordCursor, kindNumber: UInt8, in records: borrowing RawSpan
  ) throws(DecodeError) {
    var ahead = cursor
    while let record = try ahead.next(in: records), record.kindNumber == kindNumber,
      record.body.count > reading.count
    {
      var reader = ByteReader(record.body.dropFirst())
      let logical = first.hybrid.advanced(by: places.count).logical
      guard logical > first.hybrid.logical,
        records.hasEqual(reading, try reader.skip(reading.count)),
        try reader.varint(in: records) == logical
      else { return }
      if first.hybrid.era > 0, try reader.varint(in: records) != first.hybrid.era { return }
      places = places.lowerBound..<places.upperBound + 1
      cursor = ahead
    }
  }
}
