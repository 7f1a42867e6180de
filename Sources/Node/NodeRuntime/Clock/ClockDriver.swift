import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import Raft
import Replica

/// Runs a node's clock: polls the sources, handles their responses, and reports the voters' clock
/// offsets to the replica.
struct ClockDriver<Environment: HostEnvironment> {
  private let environment: Environment
  private let node: NodeID
  private var clock: NodeClock
  private var exchanges: ClockExchanges
  private(set) var roundTrips = RoundTrips()
  /// The epoch last reported to the operator.
  private var notedEpoch: UInt32?

  /// Creates a clock that has not polled any source. `generator` must produce unpredictable
  /// numbers.
  init(
    _ configuration: ClockConfiguration, epoch: UInt32, node: NodeID, at now: HostTime,
    generator: any RandomNumberGenerator & Sendable, environment: Environment
  ) {
    self.environment = environment
    self.node = node
    clock = NodeClock(
      configuration: configuration, epoch: epoch, rawNanoseconds: now.rawNanoseconds,
      monotonicNanoseconds: now.monotonicNanoseconds)
    exchanges = ClockExchanges(generator: generator)
    environment.publish(clock.discipline)
  }

  /// Begins a new epoch at the host's current time. Only a clock without sources may do that.
  mutating func restart(at now: HostTime) {
    precondition(clock.configuration.peers.isEmpty && clock.configuration.servers.isEmpty)
    clock = NodeClock(
      configuration: clock.configuration, epoch: clock.discipline.epoch + 1,
      rawNanoseconds: now.rawNanoseconds, monotonicNanoseconds: now.monotonicNanoseconds)
    environment.publish(clock.discipline)
  }

  /// Whether the clock has been synchronized since the start.
  var hasSynchronized: Bool { clock.discipline.hasSynchronized }

  /// The clock's reading at an instant.
  func reading(_ now: HostTime) -> ClockReading {
    clock.reading(
      rawNanoseconds: now.rawNanoseconds, monotonicNanoseconds: now.monotonicNanoseconds)
  }

  /// The clock's state for status and reports.
  func snapshot(_ now: HostTime) -> ClockSnapshot {
    clock.snapshot(
      rawNanoseconds: now.rawNanoseconds, monotonicNanoseconds: now.monotonicNanoseconds)
  }

  /// The response to a peer's clock request that arrived at `time`.
  func answer(nonce: UInt64, receivedAt time: HostTime) -> PeerClockAnswer {
    clock.discipline.answer(
      nonce: nonce, receivedRawNanoseconds: time.rawNanoseconds,
      receivedMonotonicNanoseconds: time.monotonicNanoseconds,
      monotonicNanoseconds: environment.hostTime().monotonicNanoseconds)
  }

  /// Sets the members to poll.
  mutating func setPeers(_ others: [NodeID], of membership: Membership) {
    // Learners may not have joined yet and have no vote, so their clocks do not count toward
    // cluster time.
    let voters = membership.voters + membership.outgoing.filter { !membership.voters.contains($0) }
    clock.setPeers(
      others, timekeepers: voters.isEmpty ? nil : voters,
      monotonicNanoseconds: environment.hostTime().monotonicNanoseconds)
  }

  /// Polls a newly connected peer at once, so that its clock is known before its vote arrives.
  mutating func peerConnected(_ peer: NodeID, at now: HostTime) {
    roundTrips.forget(peer)
    clock.peerConnected(peer, monotonicNanoseconds: now.monotonicNanoseconds)
    ask(now)
  }

  /// Polls the sources that are due, and records a failure for requests that have timed out.
  mutating func ask(_ now: HostTime) {
    for source in clock.nextPolls(monotonicNanoseconds: now.monotonicNanoseconds) {
      guard source != .kernel else {
        askKernel()
        continue
      }
      // Read the clock again for each request, because the send should follow immediately.
      let sent = environment.hostTime().monotonicNanoseconds
      let exchange = exchanges.start(source, monotonicNanoseconds: sent)
      switch source {
      case .peer(let peer):
        environment.send(.clockRequest(nonce: exchange.nonce), to: peer)
        roundTrips.noteSent(exchange.nonce, to: peer, at: sent)
      case .server(let number):
        environment.askTimeServer(number, datagram: exchange.request.datagram)
      case .host, .kernel: preconditionFailure("the host's clock is never polled")
      }
    }
    for source in exchanges.expire(monotonicNanoseconds: now.monotonicNanoseconds) {
      clock.recordFailure(.timeout, from: source)
    }
  }

  /// Reads the kernel's estimate of the host clock's error. It is available at once.
  private mutating func askKernel() {
    guard let answer = environment.kernelClock() else {
      return clock.recordFailure(.refused(.unsynchronized), from: .kernel)
    }
    guard answer.errorNanoseconds <= KernelClock.errorNanosecondsMax else {
      return clock.recordFailure(.sample(.errorOutOfRange), from: .kernel)
    }
    let (raw, now) = (answer.time.rawNanoseconds, answer.time.monotonicNanoseconds)
    do {
      var sample = try ClockSample(
        sentMonotonicNanoseconds: now, receiveNanoseconds: raw, transmitNanoseconds: raw,
        monotonicNanoseconds: now, rawNanoseconds: raw,
        remoteErrorNanoseconds: answer.errorNanoseconds)
      sample.leap = answer.leap
      record(sample, from: .kernel, at: answer.time)
    } catch {
      clock.recordFailure(.sample(error), from: .kernel)
    }
  }

  /// Handles a peer's response that arrived at `time`.
  mutating func take(
    _ answer: PeerClockAnswer, from peer: NodeID, at time: HostTime, _ replica: inout Replica
  ) {
    roundTrips.noteAnswered(answer.nonce, by: peer, at: time.monotonicNanoseconds)
    guard let exchange = exchanges.end(.peer(peer)) else { return }
    do {
      let sample = try exchange.accept(
        answer, monotonicNanoseconds: time.monotonicNanoseconds,
        rawNanoseconds: time.rawNanoseconds)
      record(sample, from: exchange.source, at: time)
      if hasSynchronized { compare(time, &replica) } else { poll(time, &replica) }
    } catch .originMismatch {
      exchanges.resume(exchange)
    } catch {
      clock.recordFailure(.refused(error), from: exchange.source)
    }
  }

  /// Handles a time server's datagram that arrived at `time`.
  mutating func take(
    _ datagram: [UInt8], from server: UInt16, at time: HostTime, _ replica: inout Replica
  ) {
    guard let exchange = exchanges.end(.server(server)) else { return }
    do {
      let answer = try exchange.accept(
        datagram: datagram, monotonicNanoseconds: time.monotonicNanoseconds,
        rawNanoseconds: time.rawNanoseconds)
      switch answer {
      case .sample(let sample):
        let members: [UInt64] =
          replica.members.map(\.directoryID) + [replica.configuration.directoryID]
        if NodeReferenceID.mayLoop(sample, members: members) {
          clock.recordFailure(.loop, from: exchange.source)
        } else {
          record(sample, from: exchange.source, at: time)
        }
        poll(time, &replica)
      case .kissOfDeath(let code):
        clock.recordFailure(.kissOfDeath(code), from: exchange.source)
      }
    } catch .originMismatch {
      exchanges.resume(exchange)  // Unrelated or forged: the real response may still arrive.
    } catch {
      clock.recordFailure(.refused(error), from: exchange.source)
    }
  }

  /// Handles a request that was not sent, because another source is the same server.
  mutating func noteDuplicate(_ server: UInt16) {
    _ = exchanges.end(.server(server))
    clock.recordFailure(.duplicate, from: .server(server))
  }

  /// Adds a sample to the clock and to the journal.
  private mutating func record(_ sample: ClockSample, from source: ClockSource, at time: HostTime) {
    clock.record(sample, from: source)
    if let measurement = ClockMeasurement(
      sample, from: source, reading(time), node: node,
      rateMax: clock.configuration.frequencyErrorPartsPerBillionMax)
    {
      environment.note(.clockMeasured(measurement))
    }
  }

  /// Computes a new estimate from all samples.
  mutating func poll(_ now: HostTime, _ replica: inout Replica) {
    clock.poll(
      rawNanoseconds: now.rawNanoseconds, monotonicNanoseconds: now.monotonicNanoseconds)
    environment.publish(clock.discipline)
    compare(now, &replica)
    guard clock.discipline.epoch != notedEpoch else { return }
    notedEpoch = clock.discipline.epoch
    environment.note(.clock(snapshot(now)))
  }

  /// Reports the voters' clock offsets to the replica: hybrid time must not run ahead of a majority
  /// of the voters' clocks. Also reports the round trips.
  mutating func compare(_ now: HostTime, _ replica: inout Replica) {
    let membership = replica.raft.membership
    let offsets = [membership.voters, membership.outgoing].filter { !$0.isEmpty }.map {
      clock.majorityOffset(of: $0, monotonicNanoseconds: now.monotonicNanoseconds) ?? 0
    }
    replica.fitness.majorityClockOffset = offsets.min { $0.magnitude > $1.magnitude } ?? 0
    replica.fitness.roundTripNanoseconds = roundTrips.lasting(at: now.monotonicNanoseconds)
    replica.fitness.isClockSettling = clock.isSettling(
      monotonicNanoseconds: now.monotonicNanoseconds)
    if !replica.fitness.isClockNear {
      clock.askPeersAgain(monotonicNanoseconds: now.monotonicNanoseconds)
    }
  }
}
