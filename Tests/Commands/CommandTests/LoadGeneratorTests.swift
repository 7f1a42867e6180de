import Testing

@testable import ClusterKit

@Suite struct LoadGeneratorTests {
  private struct Refusal: Error {}

  @Test(arguments: [1, 7, 200])
  func `each request is sent once, and only successes count`(clients: Int) async throws {
    let generator = LoadGenerator(clients: clients, requests: 100)
    let sent = try await generator.run { client in
      var numbers: [Int] = []
      await client.loop { number in
        numbers.append(number)
        return number < 10 ? 0 : 2
      }
      return numbers
    }
    #expect(sent.count == clients && sent.joined().sorted() == Array(0..<100))
    #expect(generator.ended == 100 && generator.takeFigures().count == 180)
    await generator.waitUntil(ended: 101)
    let next = generator.takeFigures()
    #expect(next.count == 0 && next.latency(percentile: 50) == .zero)
  }

  @Test func `a load ends at its time, when it is stopped, or at an error`() async throws {
    let send: @Sendable (LoadGenerator.Client) async -> Void = { client in
      await client.loop { _ in 1 }
    }
    let timed = LoadGenerator(clients: 2, for: .milliseconds(20), pause: .milliseconds(1))
    _ = try await timed.run(send)
    #expect(timed.takeFigures().elapsed >= .milliseconds(20))
    let late = LoadGenerator(clients: 2, for: .zero)
    _ = try await late.run(send)
    #expect(late.ended == 2)

    let stopped = LoadGenerator(clients: 2, pause: .milliseconds(1))
    async let finished = stopped.run(send).count
    await stopped.waitUntil(ended: 10)
    stopped.stop()
    #expect(try await finished == 2 && stopped.ended >= 10)

    await #expect(throws: Refusal.self) {
      try await LoadGenerator(clients: 3, pause: .milliseconds(1)).run { client in
        try await client.loop { if $0 == 4 { throw Refusal() } else { 1 } }
      }
    }
  }

  @Test func `percentiles have three digits, and the rate is of the time since the last figures`() {
    let start = ContinuousClock.now
    var tally = LoadTally(clientCount: 1, from: start)
    _ = tally.take(at: start + .seconds(1))
    for time in (1...100).reversed() {
      tally.add(3, by: 0, sent: start, answered: start + .milliseconds(time))
    }
    let figures = tally.take(at: start + .seconds(3))
    #expect(figures.rate == 150)
    for share in [50.0, 99, 100] {
      #expect(abs(figures.latency(percentile: share) / .milliseconds(share) - 1) < 0.002)
    }
  }

  @Test func `the longest wait includes clients that still wait, and is reset when it is read`() {
    let start = ContinuousClock.now
    var tally = LoadTally(clientCount: 3, from: start)
    func answer(_ client: Int, at seconds: Int, count: Int = 1) {
      tally.add(count, by: client, sent: start, answered: start + .seconds(seconds))
    }
    for (client, seconds) in [(0, 0), (1, 0), (0, 3), (0, 4)] { answer(client, at: seconds) }
    #expect(tally.take(at: start + .seconds(2)).pauseMax == .seconds(3))
    answer(1, at: 2, count: 0)
    answer(1, at: 4)
    #expect(tally.take(at: start + .seconds(5)).pauseMax == .seconds(4))
    #expect(tally.take(at: start + .seconds(5)).pauseMax == .seconds(1))
  }
}
