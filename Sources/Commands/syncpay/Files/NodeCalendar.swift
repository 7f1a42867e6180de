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
  static func current(asking ledger: LedgerClient) async throws -> BookCalendar {
    // Most closings have the same zone.
    var zones: [String: BookZone] = [:]
    func zone(named name: String) throws -> BookZone {
      guard let zone = zones[name] ?? BookZone.onHost(named: name) else {
        throw CommandFailure(
          .refused, "this host has no data for the zone \(name). Install tzdata.")
      }
      zones[name] = zone
      return zone
    }
    let periods: PeriodsResponse = try await ledger.periods()
    return BookCalendar(
      zone: try zone(named: periods.zone),
      closings: try periods.closings.map {
        let sequence = EventSequence(UInt64(clamping: $0.sequence))
        return (try Day(inResponse: $0.through), sequence, try zone(named: $0.zone))
      })
  }
}
