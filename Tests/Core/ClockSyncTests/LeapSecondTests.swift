import Bytes
import ClockSync
import HybridTime
import Testing

@Suite struct `Leap seconds` {
  private static let second: Int64 = 1_000_000_000
  /// 2027-01-01T00:00:00Z.
  private static let midnight = 1_798_761_600 * second

  // RFC 5905 §7.3. The first node asks a server, the second one only the first.
  @Test(arguments: [NTPPacket.Leap.insert, .delete], [false, true])
  func `true time stays inside the bound`(leap: NTPPacket.Leap, isServerGone: Bool) throws {
    let start = Self.midnight - 100 * Self.second
    var clocks = (1...2).map { number in
      var configuration = ClockConfiguration(node: NodeID(UInt16(number)))
      if number == 1 { configuration.servers = [ClockServer(number: 0, name: "time")] }
      if number == 2 { configuration.peers = [NodeID(1)] }
      return NodeClock(configuration: configuration, rawNanoseconds: start, monotonicNanoseconds: 0)
    }
    for now in stride(from: Self.second, to: 200 * Self.second, by: 250_000_000) {
      let raw = start + now
      let isAfter = start + now >= Self.midnight
      let truth = raw + (!isAfter ? 0 : leap == .insert ? -Self.second : Self.second)
      if !clocks[0].nextPolls(monotonicNanoseconds: now).isEmpty, !(isAfter && isServerGone) {
        var sample = try ClockSample(
          sentMonotonicNanoseconds: now - 100_000, receiveNanoseconds: truth - 50_000,
          transmitNanoseconds: truth - 50_000, monotonicNanoseconds: now, rawNanoseconds: raw)
        sample.leap = isAfter ? .none : leap
        clocks[0].record(sample, from: .server(0))
      }
      clocks[0].poll(rawNanoseconds: raw, monotonicNanoseconds: now)
      for source in clocks[1].nextPolls(monotonicNanoseconds: now) {
        let answer = clocks[0].discipline.answer(
          nonce: 1, receivedRawNanoseconds: raw, receivedMonotonicNanoseconds: now,
          monotonicNanoseconds: now)
        let exchange = ClockExchange(
          source: source, nonce: 1, sentMonotonicNanoseconds: now - 100_000)
        clocks[1].record(
          try exchange.accept(answer, monotonicNanoseconds: now, rawNanoseconds: raw), from: source)
      }
      clocks[1].poll(rawNanoseconds: raw, monotonicNanoseconds: now)
      guard now > 30 * Self.second else { continue }
      #expect(clocks[0].discipline.leapIndicator(at: raw) == (isAfter ? .none : leap))
      for clock in clocks {
        let reading = clock.reading(rawNanoseconds: raw, monotonicNanoseconds: now)
        guard reading.reference == .external else {
          try #require(isServerGone && isAfter)
          continue
        }
        try #require(
          abs(reading.correctedNanoseconds - truth) <= reading.boundNanoseconds, "\(now)")
        if raw < Self.midnight - 3 * Self.second {
          #expect(reading.boundNanoseconds < Self.second / 10)
        }
      }
    }
  }
}
