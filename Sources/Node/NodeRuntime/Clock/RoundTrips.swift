import Bytes

/// Measures the round trip to each peer by the clock requests. Unlike the clock, which wants only
/// quick responses, it remembers a request until that or a later one is answered.
struct RoundTrips {
  private struct Link {
    /// The unanswered requests, oldest first.
    var open: [(nonce: UInt64, sent: Int64)] = []
    var last: Int64?
    var previous: Int64 = 0
  }

  private static let openCountMax: Int = 256

  private var links: [NodeID: Link] = [:]

  /// The newest round trip to each peer that has answered, in nanoseconds.
  var newest: [NodeID: Int64] { links.compactMapValues(\.last) }

  /// Returns for each peer the round trip that two requests in a row have taken at least. A single
  /// one may have met a pause of either process.
  func lasting(at now: Int64) -> [NodeID: Int64] {
    links.mapValues { link in
      let waited: Int64 = link.open.first.map { now - $0.sent } ?? 0
      return min(link.last ?? 0, max(link.previous, waited))
    }
  }

  mutating func noteSent(_ nonce: UInt64, to peer: NodeID, at now: Int64) {
    links[peer, default: Link()].open.append((nonce, now))
    if links[peer]?.open.count ?? 0 > Self.openCountMax { links[peer]?.open.removeFirst() }
  }

  mutating func noteAnswered(_ nonce: UInt64, by peer: NodeID, at now: Int64) {
    guard var link = links[peer], let place = link.open.firstIndex(where: { $0.nonce == nonce })
    else { return }
    link.previous = link.last ?? 0
    link.last = now - link.open[place].sent
    link.open.removeFirst(place + 1)
    links[peer] = link
  }

  /// Forgets a peer whose connection is new.
  mutating func forget(_ peer: NodeID) { links[peer] = nil }
}
