import Books
import Bytes
import HostFiles
import LedgerRecords
import SegmentLog
import SyncpayClient
import TerminalKit

extension BookZone {
  /// Returns a zone from this host's data, or nil if the host lacks it.
  static func onHost(named name: String) -> BookZone? {
    ZoneFile.zone(named: name, directory: NodeOptions.environment("TZDIR")) {
      try? PosixFileSystem().content($0)
    }
  }
}

extension BookCalendar {
  /// Reads the time zone and the closings of the books, which decide the day of each operation.
  static func current(asking reader: Reader) async throws -> BookCalendar {
    let unreadable = CommandFailure(.refused, "the node does not report the books' calendar.")
    // Most closings have the same zone.
    var zones: [String: BookZone] = [:]
    func zone(of json: JSONDocument) throws -> BookZone {
      guard let name = json["zone"]?.text else { throw unreadable }
      guard let zone = zones[name] ?? BookZone.onHost(named: name) else {
        throw CommandFailure(
          .refused, "this host has no data for the zone \(name). Install tzdata.")
      }
      zones[name] = zone
      return zone
    }
    try await reader.waitForIndex()
    let periods: JSONDocument = try await reader.get("/v1/periods")
    guard let closings = periods["closings"]?.elements else { throw unreadable }
    return BookCalendar(
      zone: try zone(of: periods),
      closings: try closings.map { json in
        guard let through = json["through"]?.text.flatMap({ Day(text: $0.utf8) }),
          let sequence = json["sequence"]?.text.flatMap({ UInt64($0) })
        else { throw unreadable }
        return (through, EventSequence(sequence), try zone(of: json))
      })
  }
}
