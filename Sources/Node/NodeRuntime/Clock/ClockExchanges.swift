import ClockSync

/// The pending clock requests, at most one per source.
struct ClockExchanges {
  /// A request without a response fails after this time, nanoseconds.
  static let timeoutNanoseconds: Int64 = 2_000_000_000

  private var open: [ClockExchange] = []
  private var generator: any RandomNumberGenerator & Sendable

  init(generator: any RandomNumberGenerator & Sendable) { self.generator = generator }

  /// Starts an exchange. It replaces a pending one with the same source.
  mutating func start(_ source: ClockSource, monotonicNanoseconds now: Int64) -> ClockExchange {
    open.removeAll { $0.source == source }
    let exchange = ClockExchange(
      source: source, nonce: UInt64.random(in: 1 ... .max, using: &generator),
      sentMonotonicNanoseconds: now)
    open.append(exchange)
    return exchange
  }

  /// Removes and returns the pending exchange with this source.
  mutating func end(_ source: ClockSource) -> ClockExchange? {
    guard let position = open.firstIndex(where: { $0.source == source }) else { return nil }
    return open.remove(at: position)
  }

  /// Restores an exchange, because the received response did not belong to it.
  mutating func resume(_ exchange: ClockExchange) { open.append(exchange) }

  /// Removes the exchanges that have timed out and returns their sources.
  mutating func expire(monotonicNanoseconds now: Int64) -> [ClockSource] {
    let isOver = { (exchange: ClockExchange) in
      now - exchange.sentMonotonicNanoseconds > Self.timeoutNanoseconds
    }
    let sources = open.filter(isOver).map(\.source)
    open.removeAll(where: isOver)
    return sources
  }
}
