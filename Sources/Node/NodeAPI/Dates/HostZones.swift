import Ledger
import LedgerRecords
import Books
import Glibc
import HostFiles

extension BookZone {
  /// Returns the zone with this name in the host's table, or nil if it has none. Reads a file.
  static func ofHost(_ name: String) -> BookZone? {
    ZoneFile.zone(named: name, directory: getenv("TZDIR").map { String(cString: $0) }) {
      try? PosixFileSystem().content($0)
    }
  }
}

extension NodeResources {
  /// Gives the closings among some operations the zone of the books, with this host's offsets.
  func withZones(_ operations: [ClientOperation]) async throws(HTTPProblem) -> [ClientOperation] {
    guard operations.contains(where: { $0.content.closing != nil }) else { return operations }
    try await confirm(.linearizable)
    let name = try await withLedger { $0.cluster.zoneName }
    guard let zone = try await readFiles(for: .shortRequest, { _ in BookZone.ofHost(name) }) else {
      // A retry needs no zone, because that is not part of its fingerprint.
      let ids = operations.filter { $0.content.closing != nil }.map(\.id)
      if try await logged(among: ids).isSuperset(of: ids) { return operations }
      throw HTTPProblem(
        503, "zone_unknown",
        "This request recorded nothing: this host has no data for the time zone \(name). "
          + "Install tzdata, or send it to another node"
      )
    }
    return operations.map { given in
      var operation = given
      if var closing = given.content.closing {
        closing.zone = zone
        operation.content = closing
      }
      return operation
    }
  }
}
