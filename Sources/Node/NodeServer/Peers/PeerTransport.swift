import LedgerRecords
import Bytes
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Trust

/// The connections to all peers, one for each.
///
/// The node with the lower number opens the connection. The other node also tries once when it
/// starts, and again after some seconds without a connection, because the first node may not know
/// it yet.
///
/// `@unchecked Sendable`: everything after `init` happens on `loop`, which every entry asserts.
final class PeerTransport: PeerConnectionOwner, @unchecked Sendable {
  let loop: any EventLoop
  private(set) var credentials: PeerCredentials
  /// Addresses of the other members. Updated when the members change.
  private var addresses: [(id: NodeID, address: HostPort)]
  private let bind: HostPort
  private let tls: PeerTLS?
  private let clock: HostClock
  private let logger: Logger
  weak var delegate: (any PeerTransportDelegate)?
  private var connections: [NodeID: PeerConnection] = [:]
  private var frames = SharedFrames()
  private var dials: [NodeID: Dial] = [:]
  private var listener: (any Channel)?
  private var isClosing = false
  private var closed: EventLoopPromise<Void>?
  /// Incoming connections whose peers have not proved their identity.
  private var accepted: [ObjectIdentifier: PeerConnection] = [:]
  /// Refusals that were logged, by peer. Each reason is logged once until a connection is
  /// established.
  private var reported: [NodeID: Set<PeerRefusal>] = [:]
  /// Peers that refuse this node, with the reason. Read from any thread.
  private let refusing = Mutex<[NodeID: PeerRefusal]>([:])
  /// Peers that this node refuses because their release is too old. Read from any thread.
  private let tooOld = Mutex<Set<NodeID>>([])
  /// Peers that refused an outgoing connection, or were refused on one. They are dialled less
  /// often.
  private var refusedDials: Set<NodeID> = []
  /// The greatest start number of each peer.
  private let starts: PeerStartCounters
  private let silenceNanosecondsMax: Int64
  private let counters: NodeCounters
  /// The batch stage; nil if batches are opened on the loop.
  private let openers: FrameStage?
  /// When signed changes of members from an unlisted peer were last verified, monotonic
  /// nanoseconds.
  private var followedNanoseconds: Int64 = .min / 2
  /// Since when members with lower numbers have had no connection, monotonic nanoseconds.
  private var unconnectedSince: [NodeID: Int64] = [:]
  private var tlsFailures: TLSFailureLog

  /// State of the outgoing connection to one peer.
  ///
  /// Invariant: at most one of `isUnderWay`, `isScheduled` and a `connection` in its handshake is
  /// set, so that only one chain of attempts exists for each peer.
  private struct Dial {
    var failures = 0
    /// Whether the next attempt is without TLS, because the peer did not answer one with TLS. Only
    /// while both kinds are allowed.
    var isPlain = false
    var isUnderWay = false
    var isScheduled = false
    var connection: PeerConnection?
  }

  /// Maximum number of incoming connections without a proven identity. Above it, the oldest is
  /// closed.
  private static let unprovenMax = 64
  /// The same for one remote address, except this host's own addresses.
  private static let unprovenOfAddressMax = 16
  /// Minimum interval between two verifications of signed changes of members from unlisted peers,
  /// nanoseconds.
  private static let successionNanoseconds: Int64 = 250_000_000
  /// Maximum duration of a handshake, nanoseconds.
  private static let handshakeNanosecondsMax: Int64 = 4_000_000_000
  /// Maximum number of connections to nodes that this node does not know as members.
  private static let unlistedMax = 16
  /// Time without a connection after which a member with a lower number is dialled, nanoseconds.
  private static let lowerNanoseconds: Int64 = 5_000_000_000
  private static let retryMillisecondsMin: Int64 = 50
  private static let retryMillisecondsMax: Int64 = 1000
  /// Maximum delay before a peer is dialled again after a refusal, in either direction.
  private static let refusedRetryMillisecondsMax: Int64 = 15_000
  /// Creates a transport. `silenceNanosecondsMax`: a connection without received data for this long
  /// is closed and opened again. After a network partition TCP's own retransmission may wait for
  /// minutes.
  init(
    loop: any EventLoop, credentials: PeerCredentials,
    members: [(id: NodeID, address: HostPort)], bind: HostPort, tls: PeerTLS? = nil,
    silenceNanosecondsMax: Int64,
    starts: PeerStartCounters = PeerStartCounters(), clock: HostClock, logger: Logger,
    counters: NodeCounters = NodeCounters(), openers: FrameStage? = nil
  ) {
    self.openers = openers
    self.counters = counters
    self.starts = starts
    self.loop = loop
    self.silenceNanosecondsMax = silenceNanosecondsMax
    self.credentials = credentials
    addresses = members.filter { $0.id != credentials.node }
    self.bind = bind
    self.tls = tls
    tlsFailures = TLSFailureLog(logger: logger, counters: counters)
    self.clock = clock
    self.logger = logger
  }

  /// Binds the listener and starts to open connections.
  func start() -> EventLoopFuture<Void> {
    loop.preconditionInEventLoop()
    return PeerChannels(loop: loop, tls: tls).listen(at: bind, accept).map { channel in
      self.listener = channel
      // Also dials members with lower numbers once: their attempts may have failed for a while, and
      // they wait before the next one.
      for peer in self.addresses { self.dial(peer.id) }
      self.watchSilence()
    }
  }

  /// Buffers a message until ``flush()``. Without a connection the message is dropped.
  func send(_ message: PeerMessage, to peer: NodeID) {
    connections[peer]?.write(message) { frames.frame($0) }
  }

  /// Sends a message like ``send(_:to:)``, from any thread, and flushes.
  func sendLater(_ message: PeerMessage, to peer: NodeID) {
    loop.execute {
      self.send(message, to: peer)
      self.flush()
    }
  }

  /// Replaces the list of members. Closes the connections to nodes that are no longer members, and
  /// to peers that the node no longer accepts.
  ///
  /// An address that is already known takes precedence over the log, because an operator may have
  /// configured it.
  func setMembers(_ members: [ClusterMember]) {
    loop.preconditionInEventLoop()
    let before = addresses
    addresses = members.filter { $0.id != credentials.node }.compactMap { member in
      let known = before.first { $0.id == member.id }?.address
      return (known ?? HostPort(member.peerAddress)).map { (member.id, $0) }
    }
    let gone = before.map(\.id).filter { id in !addresses.contains { $0.id == id } }
    // Deferred: the calls below ask and notify the node, which is in the middle of a step.
    loop.execute {
      for peer in gone { self.hangUp(peer) }
      self.review()
    }
    refusedDials.removeAll()
    for peer in addresses where peer.id > credentials.node { dial(peer.id) }
  }

  private func hangUp(_ peer: NodeID) {
    guard !addresses.contains(where: { $0.id == peer }) else { return }
    // The last messages inform the peer that it was removed.
    connections[peer]?.flush()
    connections[peer]?.fail("node \(peer.rawValue) is no longer a member")
    dials[peer]?.connection?.fail("node \(peer.rawValue) is no longer a member")
  }

  /// Closes connections to peers that are no longer accepted. A peer proves its identity only once,
  /// and the log may name another data directory since then.
  private func review() {
    for (number, connection) in Array(connections) {
      guard let peer = connection.peer,
        case .refused(let refusal)? = delegate?.admission(of: number, peer.identity, by: [])
      else { continue }
      report(refusal, of: number)
      connection.refuse(refusal)
    }
  }

  /// Verifies the certificates of all open connections again, and closes those that are not valid
  /// any more.
  func reviewCertificates() {
    loop.preconditionInEventLoop()
    guard let tls else { return }
    for (number, connection) in connections {
      guard let certificate = connection.certificate else { continue }
      let isDialled = connection.isDialled
      let promise = loop.makePromise(of: Bool.self)
      promise.completeWithTask { await tls.isStillValid(certificate, isDialled: isDialled) }
      promise.futureResult.assumeIsolated().whenSuccess { isValid in
        guard !isValid, self.connections[number] === connection else { return }
        self.report(.certificateInvalid, of: number)
        connection.refuse(.certificateInvalid)
      }
    }
  }

  /// Logs that this node refuses a peer, once for each reason.
  private func report(_ refusal: PeerRefusal, of peer: NodeID) {
    guard reported[peer, default: []].insert(refusal).inserted else { return }
    logger.warning(
      "this node refuses a peer",
      metadata: ["peer": "\(peer.rawValue)", "reason": "\(refusal.finding)"])
  }

  /// Raises this node's start number, because a newer state of its data directory was in use.
  func setStart(_ start: UInt64) {
    loop.preconditionInEventLoop()
    credentials.identity.start = max(credentials.identity.start, start)
  }

  /// Sends all buffered messages.
  func flush() {
    for connection in connections.values { connection.flush() }
  }

  /// Closes everything. Succeeds when no outgoing attempt is in progress: an attempt that ended
  /// after the shutdown of its loop could not report its result.
  func close() -> EventLoopFuture<Void> {
    loop.preconditionInEventLoop()
    isClosing = true
    let promise = loop.makePromise(of: Void.self)
    closed = promise
    listener?.close(promise: nil)
    for connection in Array(connections.values) { connection.fail("this node is stopping") }
    for connection in Array(accepted.values) + dials.values.compactMap(\.connection) {
      connection.fail("this node is stopping")
    }
    endClosing()
    return promise.futureResult
  }

  private func endClosing() {
    guard isClosing, !dials.values.contains(where: \.isUnderWay) else { return }
    closed?.succeed()
    closed = nil
  }

  @Sendable private func accept(_ channel: any Channel) throws -> PeerConnection {
    guard !isClosing else { throw ChannelError.operationUnsupported }
    makeRoom(for: channel.remoteAddress?.ipAddress ?? "")
    let connection = PeerConnection(
      handshake: handshake(dialled: nil), clock: clock, owner: self, isDialled: false,
      counters: counters, openers: openers)
    try channel.pipeline.syncOperations.addHandler(connection)
    accepted[ObjectIdentifier(connection)] = connection
    return connection
  }

  /// Above the limits, closes the oldest connection without a proven identity. Genuine peers prove
  /// their identity at once.
  private func makeRoom(for address: String) {
    func endOldest(of list: [PeerConnection], _ limit: Int) {
      guard list.count >= limit else { return }
      list.min { $0.createdMonotonicNanoseconds < $1.createdMonotonicNanoseconds }?
        .fail("it did not prove its identity, and other connections wait")
    }
    let waiting = Array(accepted.values)
    let isOwn = address.hasPrefix("127.") || address == "::1" || address.isEmpty
    if !isOwn {
      endOldest(of: waiting.filter { $0.remoteAddress == address }, Self.unprovenOfAddressMax)
    }
    endOldest(of: waiting, Self.unprovenMax)
  }

  private func handshake(dialled: NodeID?) -> PeerHandshake {
    var (random, credentials) = (SystemRandomNumberGenerator(), credentials)
    credentials.identity.history = delegate?.history
    return PeerHandshake(
      credentials, dialled: dialled, members: delegate?.membersSequence ?? .zero,
      nonce: (0..<PeerGreeting.nonceByteCount).map { _ in random.next() })
  }

  private func dial(_ peer: NodeID) {
    let known = dials[peer, default: Dial()]
    guard !isClosing, connections[peer] == nil, !known.isUnderWay, !known.isScheduled,
      known.connection == nil, let address = addresses.first(where: { $0.id == peer })?.address
    else { return }
    dials[peer, default: Dial()].isUnderWay = true
    PeerChannels(loop: loop, tls: tls).dial(address, isPlain: known.isPlain) { channel in
      // A name may resolve to several addresses. Each attempt has its own connection.
      let connection = PeerConnection(
        handshake: self.handshake(dialled: peer), clock: self.clock, owner: self, isDialled: true,
        counters: self.counters, openers: self.openers)
      try channel.pipeline.syncOperations.addHandler(connection)
      self.dials[peer]?.connection = connection
      return connection
    }.whenComplete { result in
      self.dials[peer]?.isUnderWay = false
      self.endClosing()
      if case .failure = result {
        self.dials[peer]?.connection = nil
        self.dialLater(peer)
      }
    }
  }

  /// Deferred: the node may be in the middle of a step.
  private func tried(_ peer: NodeID, _ result: ConnectionAttempt) {
    if !isClosing { loop.execute { self.delegate?.tried(peer, result) } }
  }

  private func dialLater(_ peer: NodeID) {
    guard !isClosing, peer > credentials.node, !dials[peer, default: Dial()].isScheduled else {
      return
    }
    let failures = dials[peer, default: Dial()].failures
    dials[peer]?.failures = min(failures + 1, 10)
    let limit =
      refusedDials.contains(peer) ? Self.refusedRetryMillisecondsMax : Self.retryMillisecondsMax
    let ceiling = min(limit, Self.retryMillisecondsMin << Int64(failures))
    let delay = Int64.random(
      in: Self.retryMillisecondsMin...max(ceiling, Self.retryMillisecondsMin + 1))
    dials[peer]?.isScheduled = true
    loop.scheduleTask(in: .milliseconds(delay)) {
      self.dials[peer]?.isScheduled = false
      self.dial(peer)
    }
  }

  private func watchSilence() {
    loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { task in
      guard !self.isClosing else { return task.cancel() }
      let now = self.clock.now().monotonicNanoseconds
      self.dialLower(now)
      for connection in Array(self.connections.values)
      where now - connection.lastReadMonotonicNanoseconds > self.silenceNanosecondsMax {
        connection.fail("nothing was received for \(self.silenceNanosecondsMax / 1_000_000) ms")
      }
      let unnamed = Array(self.accepted.values) + self.dials.values.compactMap(\.connection)
      for connection in unnamed
      where now - connection.createdMonotonicNanoseconds > Self.handshakeNanosecondsMax {
        connection.fail("it did not prove its identity in time")
      }
    }
  }

  /// Dials members with lower numbers that have had no connection for some time. They may have been
  /// down when this node became a member.
  private func dialLower(_ now: Int64) {
    for peer in addresses where peer.id < credentials.node {
      guard connections[peer.id] == nil else {
        unconnectedSince[peer.id] = nil
        continue
      }
      let since = unconnectedSince[peer.id, default: now]
      unconnectedSince[peer.id] = since
      if now - since > Self.lowerNanoseconds || delegate?.isEmptyFounder == true { dial(peer.id) }
    }
  }

  func decide(
    _ connection: PeerConnection, _ peer: ProvenPeer, succession: String?
  ) -> PeerDecision {
    // Limits the rate: verifying signatures is expensive, and any node can send some.
    if succession != nil {
      let now = clock.now().monotonicNanoseconds
      guard now - followedNanoseconds > Self.successionNanoseconds else { return .refuse(.busy) }
      followedNanoseconds = now
    }
    let isListed = addresses.contains { $0.id == peer.node }
    // A node that does not know all members yet also accepts unlisted peers, up to a limit.
    guard !isClosing, isListed || connections.count < addresses.count + Self.unlistedMax else {
      return .refuse(.busy)
    }
    let steps =
      succession.flatMap {
        try? SuccessionFile(parsing: $0, countMax: SuccessionFile.newestCountMax).steps
      } ?? []
    let admission = delegate?.admission(of: peer.node, peer.identity, by: steps)
    if case .refused(let refusal)? = admission {
      if connection.isDialled { refusedDials.insert(peer.node) }
      if refusal == .versionTooOld { tooOld.withLock { _ = $0.insert(peer.node) } }
      if connection.isDialled, refusal == .otherKey, let history = peer.identity.history {
        delegate?.metUnauthenticated(history, at: peer.node)
      }
      report(refusal, of: peer.node)
      return .refuse(refusal)
    }
    if let refusal = starts.refusal(of: peer, beside: connections[peer.node]?.peer) {
      report(refusal, of: peer.node)
      return .refuse(refusal, refusal == .oldCopy ? starts.signed(peer.node) : nil)
    }
    if admission == .admitted, peer.members > .zero { tried(peer.node, .hasLedger) }
    return admission == .admitted ? .admit : .needSuccession
  }

  func succession(for peer: ProvenPeer) -> String? {
    guard let delegate, peer.members < delegate.membersSequence else { return nil }
    return SuccessionFile(
      newestOf: delegate.succession(after: peer.members),
      byteCountMax: PeerFrame.successionByteCountMax
    ).description
  }

  func established(_ connection: PeerConnection, _ peer: ProvenPeer) -> Bool {
    let number = peer.node
    accepted.removeValue(forKey: ObjectIdentifier(connection))
    guard !isClosing else { return false }
    if let dialled = dialledPeer(connection), dialled != number { return false }
    if connections[number]?.crosses(connection, isLower: credentials.node < number) == true {
      return false
    }
    dials[number]?.connection = nil
    // A new connection of the same process means that the peer has given up the old one.
    let old = connections.updateValue(connection, forKey: number)
    old?.fail("the peer opened a new connection")
    starts.note(peer)
    reported[number] = nil
    refusing.withLock { $0[number] = nil }
    tooOld.withLock { _ = $0.remove(number) }
    refusedDials.remove(number)
    logger.info("peer connected", metadata: ["peer": "\(number.rawValue)"])
    // Deferred: the connection accepts messages only after this function has returned.
    loop.execute {
      if self.connections[number] != nil { self.delegate?.peerConnected(number, peer.identity) }
    }
    return true
  }

  func refused(
    _ connection: PeerConnection, _ refusal: PeerRefusal, _ newer: SignedGreetings?,
    by peer: ProvenPeer?
  ) {
    if let newer, let start = credentials.newerStart(by: newer) {
      delegate?.isOldCopy(newerStart: start, announced: newer.greeting?.identity.history)
    }
    if refusal == .otherHistory, let peer, connections[peer.node] == nil {
      delegate?.peerSaid(.refused(refusal), peer: peer.node, at: clock.now())
    }
    let number = peer?.node ?? dialledPeer(connection)
    guard let number else { return }
    if [.otherDirectory, .otherKey, .notAMember].contains(refusal) { tried(number, .refused) }
    guard refusal != .starting else { return }
    // After a restart of this node, its previous connection may still be open on the peer's side.
    if connection.isDialled, refusal != .alreadyConnected { refusedDials.insert(number) }
    if refusal != .alreadyConnected { refusing.withLock { $0[number] = refusal } }
    guard reported[number, default: []].insert(refusal).inserted else { return }
    logger.error(
      "a peer refuses this node",
      metadata: ["peer": "\(number.rawValue)", "reason": "\(refusal.sentence)"])
  }

  /// The last refusal of each peer that refuses this node. From any thread.
  var refusals: [NodeID: PeerRefusal] { refusing.withLock { $0 } }

  /// The first peer that this node refuses because its release is too old. From any thread.
  var tooOldPeer: NodeID? { tooOld.withLock { $0.min() } }

  func received(_ message: PeerMessage, from peer: NodeID, at time: HostTime) {
    delegate?.peerSaid(message, peer: peer, at: time)
  }

  func readComplete() { delegate?.peersRead() }

  func closed(_ connection: PeerConnection, peer: NodeID?, reason: String) {
    accepted.removeValue(forKey: ObjectIdentifier(connection))
    guard let peer else {
      logger.debug("a handshake with a peer failed", metadata: ["reason": "\(reason)"])
      let dialled = dialledPeer(connection)
      if let failure = connection.tlsFailure {
        tlsFailures.note(
          failure, of: dialled, connection.remoteAddress, clock.now().monotonicNanoseconds)
      }
      if let dialled {
        dials[dialled]?.connection = nil
        let hasNoTLS = connection.certificate.map { $0.names.peer == .zero } ?? false
        dials[dialled]?.isPlain = tls?.isRequired == false && hasNoTLS
        dialLater(dialled)
      }
      return
    }
    guard connections[peer] === connection else { return }
    connections.removeValue(forKey: peer)
    dials[peer]?.isPlain = false
    logger.info(
      "peer lost", metadata: ["peer": "\(peer.rawValue)", "reason": "\(reason)"])
    delegate?.peerLost(peer)
    // A connection that closed soon may have been refused, and would be refused again.
    let age = clock.now().monotonicNanoseconds - connection.createdMonotonicNanoseconds
    if age > Self.handshakeNanosecondsMax { dials[peer]?.failures = 0 }
    dialLater(peer)
  }

  /// The peer that this connection was opened for, if it is an outgoing one in its handshake.
  private func dialledPeer(_ connection: PeerConnection) -> NodeID? {
    addresses.first { dials[$0.id]?.connection === connection }?.id
  }
}
