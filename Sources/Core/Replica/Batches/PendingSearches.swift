import LedgerRecords

/// Single payments that are being searched for in files, in order of arrival.
struct PendingSearches {
  private var waiting: [(token: UInt64, id: TransactionID, tick: Int)] = []
  /// Number of searches that have not ended, also those whose clients were answered already.
  private(set) var count = 0

  /// Whether a client waits for the search for this ID.
  func contains(_ id: TransactionID) -> Bool { waiting.contains { $0.id == id } }

  mutating func begin(_ id: TransactionID, token: UInt64, tick: Int) {
    waiting.append((token, id, tick))
    count += 1
  }

  /// Ends a search. Returns whether its client still waits.
  mutating func end(token: UInt64) -> Bool {
    count -= 1
    guard let place = waiting.firstIndex(where: { $0.token == token }) else { return false }
    waiting.remove(at: place)
    return true
  }

  /// Removes and returns the tokens of the clients that have waited at least `ticksMax` ticks.
  mutating func removeExpired(tick: Int, ticksMax: Int) -> [UInt64] {
    let tokens = waiting.prefix { tick - $0.tick >= ticksMax }.map(\.token)
    waiting.removeFirst(tokens.count)
    return tokens
  }
}
