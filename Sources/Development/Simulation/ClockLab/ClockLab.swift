import Bytes
import ClockSync
import HybridTime

/// Simulation of one node's clock against time servers, over a true time that the clock does not
/// know.
///
/// It runs the production clock, polls it as a node does, and encodes and decodes every NTP packet.
/// Once a second it compares a reading with true time.
package struct ClockLab {
  private struct UnderWay {
    let exchange: ClockExchange
    let datagram: [UInt8]?
    /// True time at which the answer arrives, or at which the request times out, nanoseconds.
    let end: Int64
  }

  private static let stepNanoseconds: Int64 = 500 * Span.millisecond
  /// Time after which an exchange is abandoned, as in ``NodeRuntime``, nanoseconds.
  private static let timeoutNanoseconds: Int64 = 2 * Span.second

  private let options: ClockLabOptions
  private let rawOffset: Int64
  private let serverErrors: [Int64]
  private var oscillator: Oscillator
  private var clock: NodeClock
  private var network: SeededGenerator
  private var walk: SeededGenerator
  private var underWay: [UnderWay] = []
  private var result: ClockLabResult
  /// Measures the processor time of the clock, nanoseconds. Always returns 0 if it is not measured.
  private let stopwatch: () -> UInt64

  /// Creates a simulation. `stopwatch` is read before and after each operation of the clock.
  package init(_ options: ClockLabOptions, stopwatch: @escaping () -> UInt64 = { 0 }) {
    self.options = options
    self.stopwatch = stopwatch
    var random = SeededGenerator(seed: options.seed, concern: .clock)
    let start = random.span(0...1_000_000 * Span.second)
    rawOffset = SimulatedClock.worldStartNanoseconds - start + options.startOffset
    oscillator = Oscillator(
      start: start, rate: (random.chance(500) ? 1 : -1) * options.frequencyError,
      walk: options.wander, walkMax: options.wanderMax)
    serverErrors = (0..<options.serverCount).map { position in
      guard position < options.falseServerCount else {
        return random.span(-options.serverError...options.serverError)
      }
      return (random.chance(500) ? 1 : -1) * random.span(10 * Span.second...3600 * Span.second)
    }
    var configuration = options.configuration
    configuration.servers = serverErrors.indices.map {
      ClockServer(number: UInt16($0), name: "server\($0)")
    }
    clock = NodeClock(
      configuration: configuration, rawNanoseconds: start + rawOffset, monotonicNanoseconds: start)
    network = SeededGenerator(seed: options.seed, concern: .network)
    walk = SeededGenerator(seed: options.seed, concern: .nodes)
    result = ClockLabResult(options)
  }

  /// Runs the simulation to its end.
  package mutating func run() -> ClockLabResult {
    var now: Int64 = 0
    while now < options.seconds * Span.second {
      oscillator.advance(toTrue: now, &walk)
      end(before: now)
      let monotonic = oscillator.monotonic(atTrue: now)
      let (due, asking) = timed { clock.nextPolls(monotonicNanoseconds: monotonic) }
      for source in due { ask(source, at: now) }
      let (_, polling) = timed {
        clock.poll(rawNanoseconds: monotonic + rawOffset, monotonicNanoseconds: monotonic)
      }
      result.clockNanoseconds += asking + polling
      // Every second, at a random time within the step.
      if now % Span.second == 0 {
        check(at: now + network.span(0...Self.stepNanoseconds - 1))
      }
      now += Self.stepNanoseconds
    }
    let monotonic = oscillator.monotonic(atTrue: oscillator.now)
    let snapshot = clock.snapshot(
      rawNanoseconds: monotonic + rawOffset, monotonicNanoseconds: monotonic)
    result.falseVerdictCount = snapshot.sources.count { source in
      if case .falseticker = source.verdict { true } else { false }
    }
    return result
  }

  private func timed<R>(_ body: () -> R) -> (R, UInt64) {
    let start = stopwatch()
    let value = body()
    return (value, stopwatch() - start)
  }

  /// Sends a request. Its delays, or its loss, are drawn immediately.
  private mutating func ask(_ source: ClockSource, at now: Int64) {
    guard case .server(let number) = source else { return }
    result.packetCount += 1
    let exchange = ClockExchange(
      source: source, nonce: network.next() | 1,
      sentMonotonicNanoseconds: oscillator.monotonic(atTrue: now))
    let received = now + travel(extra: 0)
    let answered = received + network.span(1_000...50_000)
    let back = answered + travel(extra: options.asymmetry)
    let isOut = options.outage?.contains(now / Span.second) ?? false
    guard !network.chance(options.lossPermille), !isOut, back - now < Self.timeoutNanoseconds else {
      underWay.append(
        UnderWay(exchange: exchange, datagram: nil, end: now + Self.timeoutNanoseconds))
      return
    }
    result.packetCount += 1
    let start = SimulatedClock.worldStartNanoseconds + serverErrors[Int(number)]
    let state = NTPPacket.ServerState(
      stratum: 2, rootDelayNanoseconds: 0, rootDispersionNanoseconds: options.serverError,
      referenceID: 1, referenceTimeNanoseconds: start)
    let answer = NTPPacket.makeServerResponse(
      to: exchange.request, receiveNanoseconds: start + received,
      transmitNanoseconds: start + answered, state: state)
    underWay.append(UnderWay(exchange: exchange, datagram: answer?.datagram, end: back))
  }

  private mutating func travel(extra: Double) -> Int64 {
    Int64(options.baseDelay + extra + options.jitter * network.exponential())
  }

  /// Passes the answers and time-outs that are due to the clock.
  private mutating func end(before now: Int64) {
    for exchange in underWay where exchange.end <= now { finish(exchange) }
    underWay.removeAll { $0.end <= now }
  }

  private mutating func finish(_ ended: UnderWay) {
    guard let datagram = ended.datagram else {
      return clock.recordFailure(.timeout, from: ended.exchange.source)
    }
    let monotonic = oscillator.monotonic(atTrue: ended.end)
    let start = stopwatch()
    do throws(NTPRefusal) {
      let answer = try ended.exchange.accept(
        datagram: datagram, monotonicNanoseconds: monotonic, rawNanoseconds: monotonic + rawOffset)
      if case .sample(let sample) = answer {
        clock.record(sample, from: ended.exchange.source)
        if options.keepsHistory { result.take(sample, from: ended.exchange.source) }
      }
    } catch {
      clock.recordFailure(.refused(error), from: ended.exchange.source)
    }
    result.clockNanoseconds += stopwatch() - start
  }

  private mutating func check(at now: Int64) {
    let monotonic = oscillator.monotonic(atTrue: now)
    let reading = clock.reading(
      rawNanoseconds: monotonic + rawOffset, monotonicNanoseconds: monotonic)
    result.take(
      reading, error: reading.correctedNanoseconds - SimulatedClock.worldStartNanoseconds - now,
      at: now)
    guard options.keepsHistory else { return }
    result.moments.append(
      ClockLabMoment(
        trueNanoseconds: SimulatedClock.worldStartNanoseconds + now, monotonic: monotonic,
        reading: reading))
  }
}
