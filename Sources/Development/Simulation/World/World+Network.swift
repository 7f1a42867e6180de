import LedgerRecords
import Bytes
import NodeRuntime
import Raft
import Replica

extension World {
  /// Maximum silence on a connection before a node closes it, nanoseconds. Same rule as in
  /// ``NodeServer``.
  static let silenceNanosecondsMax = 4 * Span.second

  func send(_ message: PeerMessage, from host: SimulatedHost, to peer: NodeID) {
    if liveHistory != nil, case .raft = message { host.hasTakenPart = true }
    guard let target = self.host(of: peer)?.position,
      let connection = network[side: host.position, target].connection
    else { return }
    if case .append(_, let batches) = message { hosts[target].sentBatchCount += batches.count }
    var writer = ByteWriter(capacity: 64)
    PeerFrame.encode(message, into: &writer)
    let frame = Frame(
      from: host.position, to: target, ids: (host.id, peer), disk: host.diskNumber,
      connection: connection,
      bytes: Array(writer.bytes.dropFirst(4)))
    for time in network.arrivals(of: frame, now: now) {
      schedule(.frame(frame, life: hosts[target].life), in: time - now)
    }
    crashAfter(message, host)
  }

  private func crashAfter(_ message: PeerMessage, _ host: SimulatedHost) {
    guard options.faults.crashAfterVotePermille > 0, !isSettling, case .raft(let raft) = message
    else { return }
    switch raft {
    case .voteRequest, .voteResponse(_, granted: true):
      if faultRandom.chance(options.faults.crashAfterVotePermille) { host.crashesSoon = true }
    case .voteResponse, .preVoteRequest, .preVoteResponse, .appendRequest, .appendResponse,
      .heartbeatRequest, .heartbeatResponse, .timeoutNow, .readRequest, .readResponse:
      break
    }
  }

  func deliver(_ frame: Frame, _ life: Int) {
    let host = hosts[frame.to]
    // Drop a late copy if either end has changed its number since it was sent, or the sender its
    // disk: then the receiver knows the sender by another key.
    guard frame.ids.to == host.id, frame.ids.from == hosts[frame.from].id,
      frame.disk == hosts[frame.from].diskNumber
    else { return }
    switch network.options.transport {
    case .stream:
      guard network[side: frame.to, frame.from].connection == frame.connection else { return }
    case .messages:
      // A late copy may even reach a later process.
      guard network[side: frame.to, frame.from].connection != nil else { return }
    }
    network[side: frame.to, frame.from].heard = now
    let message: PeerMessage
    do {
      message = try PeerFrame.decode(frame.bytes.span.bytes, opener: &opener)
    } catch {
      return fail("frames decode", "from node \(frame.ids.from.rawValue): \(error)")
    }
    if host.repair != nil { return receiveInRepair(message, from: frame.ids.from, at: host) }
    if case .operatorRequest(_, let request, _) = message, !isBearable(request, at: host) { return }
    act(host, host.life) { node, time in
      node.receive(message, from: frame.ids.from, at: time)
    }
  }

  // MARK: - Connections: a node dials the peers it knows until it is connected

  func dial(_ one: Int, _ other: Int) {
    guard network[side: one, other].connection == nil else { return }
    guard mayTalk(one, other), network.isOpen(one, other) else {
      let retry = network.random.span(50 * Span.millisecond...Span.second)
      return schedule(.dial(one, other), in: retry)
    }
    let roundTrip = network.latency(one, other, now: now) + network.latency(other, one, now: now)
    schedule(
      .connected(
        one, other, connection: network.makeConnection(),
        lives: (hosts[one].life, hosts[other].life)),
      in: roundTrip)
  }

  func connect(_ one: Int, _ other: Int, _ connection: Int, _ lives: (Int, Int)) {
    guard hosts[one].life == lives.0, hosts[other].life == lives.1, mayTalk(one, other),
      network.isOpen(one, other), network[side: one, other].connection == nil
    else { return schedule(.dial(one, other), in: 100 * Span.millisecond) }
    let isRefused = [refuses(one, other), refuses(other, one)].contains(true)
    reportLedgers(one, other)
    guard !isRefused else {
      return schedule(.dial(one, other), in: Span.second)
    }
    // The other side may still hold an older connection because it has not seen its end.
    if network[side: other, one].connection != nil { notice(other, one, isUp: false) }
    network[side: one, other] = ConnectionSide(connection: connection, heard: now)
    network[side: other, one] = ConnectionSide(connection: connection, heard: now)
    notice(one, other, isUp: true)
    notice(other, one, isUp: true)
  }

  /// Reports the other's ledger to a node with an empty log. A greeting shows a ledger by
  /// its last change of members.
  private func reportLedgers(_ one: Int, _ other: Int) {
    for (host, peer) in [(hosts[one], hosts[other]), (hosts[other], hosts[one])]
    where host.process?.node.isEmptyFounder == true {
      guard peer.process?.node.snapshot().membersSequence ?? .zero > .zero
      else { continue }
      act(host, host.life) { node, _ in node.tried(peer.id, .hasLedger) }
    }
  }

  /// Whether both hosts are up and at least one of them has the other in its member list.
  private func mayTalk(_ one: Int, _ other: Int) -> Bool {
    hosts[one].isUp && hosts[other].isUp
      && (hosts[one].listed.contains(hosts[other].id)
        || hosts[other].listed.contains(hosts[one].id))
  }

  /// Whether a node refuses a peer because the log records another data directory for the peer's
  /// number, or has a higher feature level than the peer. If so, the peer receives the refusal.
  private func refuses(_ owner: Int, _ peer: Int) -> Bool {
    let id = hosts[owner].id
    guard options.canary != .lostDiskAdmitted, let process = hosts[owner].process,
      case .refused(let refusal) = process.node.admission(
        of: hosts[peer].id, identity(of: hosts[peer]))
    else { return false }
    let isTooOld = refusal == .versionTooOld && hosts[peer].level < checks.levels.highestLogged
    if !isTooOld { statistics.storesRefused += 1 }
    check { () throws(Violation) in
      guard isTooOld || hosts[peer].isGhost || hosts[owner].isGhost else {
        throw Violation(
          "a member that has its disk is accepted",
          "node \(id.rawValue) refuses node \(hosts[peer].id.rawValue)")
      }
    }
    act(hosts[peer], hosts[peer].life) { node, time in
      node.receive(.refused(refusal), from: id, at: time)
    }
    return true
  }

  /// The identity that a host's node proves to its peers.
  private func identity(of host: SimulatedHost) -> PeerIdentity {
    var identity: PeerIdentity = PeerIdentity(
      directoryID: host.greetingDirectoryID, publicKey: publicKey(of: host),
      featureLevel: host.level)
    identity.history = host.process?.progress.history
    return identity
  }

  private func notice(_ owner: Int, _ peer: Int, isUp: Bool) {
    let notice = PeerNotice(
      peer: hosts[peer].id, identity: identity(of: hosts[peer]), isUp: isUp)
    schedule(.peerNotice(owner: owner, life: hosts[owner].life, notice), in: 0)
  }

  func notify(_ owner: SimulatedHost, _ life: Int, _ notice: PeerNotice) {
    if owner.life == life {
      owner.peerLevels[notice.peer] = notice.isUp ? notice.identity.featureLevel : nil
      owner.repair?.log.setConnected(notice.peer, notice.isUp)
      owner.process?.scrub.plan.setConnected(notice.peer, notice.isUp)
    }
    act(owner, life) { node, _ in
      if notice.isUp {
        node.peerConnected(notice.peer, notice.identity)
      } else {
        node.peerLost(notice.peer)
      }
    }
  }

  /// Sets the peers of a node, and closes its connections to members that have left.
  func setMembers(_ members: [ClusterMember], at host: SimulatedHost) {
    let before = host.listed
    host.listed = members.map(\.id)
    for peer in hosts where peer !== host {
      guard before.contains(peer.id), !host.listed.contains(peer.id),
        let connection = network[side: host.position, peer.position].connection
      else { continue }
      schedule(.closed(owner: host.position, peer: peer.position, connection: connection), in: 0)
    }
  }

  /// Closes one side of a connection. The other side is notified unless the link is cut.
  func close(_ owner: Int, _ peer: Int, _ connection: Int) {
    guard network[side: owner, peer].connection == connection else { return }
    network[side: owner, peer].connection = nil
    notice(owner, peer, isUp: false)
    if !network[link: owner, peer].isCut {
      schedule(
        .closed(owner: peer, peer: owner, connection: connection),
        in: network.latency(owner, peer, now: now))
    }
    if owner < peer { redial(owner, peer) }
  }

  func redial(_ one: Int, _ other: Int) {
    schedule(.dial(one, other), in: network.random.span(0...100 * Span.millisecond))
  }

  func checkSilence() {
    schedule(.silenceCheck, in: Self.silenceCheckInterval)
    for owner in hosts.indices where hosts[owner].isUp && hosts[owner].pausedUntil <= now {
      for peer in hosts.indices {
        let side = network[side: owner, peer]
        if let connection = side.connection, now - side.heard > Self.silenceNanosecondsMax {
          close(owner, peer, connection)
        }
      }
    }
  }

  // MARK: - Time servers

  func askServer(_ server: Int, datagram: [UInt8], from host: SimulatedHost) {
    let delay =
      servers[server].latency.there + clockRandom.span(0...options.clock.serverLatencyMax / 8)
    schedule(
      .serverAsked(server, datagram: datagram, host: host.position, life: host.life), in: delay)
  }

  func answerFromServer(_ server: Int, _ datagram: [UInt8], _ position: Int, _ life: Int) {
    let work = clockRandom.span(1_000...200 * Span.microsecond)
    let delay =
      work + servers[server].latency.back + clockRandom.span(0...options.clock.serverLatencyMax / 8)
    // With a false server, no answer is lost: the false server could be the only one that answers
    // (see World+Faults.swift).
    guard options.clock.falseServerCount > 0 || !clockRandom.chance(20) else { return }
    guard let answer = servers[server].answer(datagram, received: now, answered: now + work)
    else { return }
    schedule(.serverAnswered(server, datagram: answer, host: position, life: life), in: delay)
  }
}

extension SimulatedNetwork {
  /// Closes all connections of a host whose process has ended. Peers are notified if the machine
  /// keeps running. Returns the resulting events, each with its delay in nanoseconds.
  mutating func forget(_ position: Int, losesPower: Bool, now: Int64) -> [(WorldEvent, Int64)] {
    var events: [(WorldEvent, Int64)] = []
    for peer in 0..<count where peer != position {
      guard let connection = self[side: position, peer].connection else { continue }
      self[side: position, peer].connection = nil
      if !losesPower, !self[link: position, peer].isCut {
        let delay = latency(position, peer, now: now)
        events.append((.closed(owner: peer, peer: position, connection: connection), delay))
      }
      if position < peer { events.append((.dial(position, peer), 50 * Span.millisecond)) }
    }
    return events
  }
}
