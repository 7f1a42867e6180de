import LedgerRecords
import Books
import Bytes

/// Fuzzing of the files of time zones.
enum ZoneFuzzing {
  /// TZif files for the corpus, each with one transition and a different form of POSIX TZ string.
  static let seeds: [[UInt8]] = [
    "CET-1CEST,M3.5.0,M10.5.0/3", "<-02>2<-01>,M3.5.0/-1,M10.5.0/0:30", "JST-9",
  ].map { rule in
    var writer = ByteWriter()
    for changeCount: UInt32 in [0, 1] {
      writer.append(contentsOf: Array("TZif2".utf8) + repeatElement(0, count: 15))
      for count in [0, 0, 0, changeCount, 1, 1] { writer.integer(count.byteSwapped) }
      if changeCount > 0 { writer.append(contentsOf: [0, 0, 0, 0, 0x40, 0, 0, 0, 0]) }
      writer.append(contentsOf: [0, 0, 0x0e, 0x10, 0, 0, 0])
    }
    return writer.bytes + "\n\(rule)\n".utf8
  }

  static func run(_ input: [UInt8]) {
    guard let zone = ZoneFile.zone(named: "Zone", input) else { return }
    var writer = ByteWriter()
    zone.encode(into: &writer)
    var reader = ByteReader(writer.bytes.span.bytes)
    let read = try? BookZone(from: &reader, in: writer.bytes.span.bytes)
    precondition(read == zone, "a zone that is read fits a record")
  }
}
