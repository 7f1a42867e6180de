import Bytes
import HostFiles
import NIOCore
import NIOPosix
import NIOSSL
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Telemetry

/// The transport's decision on a peer that has proved its key.
enum PeerDecision {
  /// The connection is accepted.
  case admit
  /// The peer's number is not a known member. The peer may prove with signed changes of members
  /// that it is one.
  case needSuccession
  /// The connection is refused, and the peer receives the reason. The signed greetings, if any,
  /// prove to the peer that its directory is an old copy.
  case refuse(PeerRefusal, SignedGreetings? = nil)
}

/// Receives the events of a connection. The transport implements it. All calls come on the node's
/// event loop.
protocol PeerConnectionOwner: AnyObject {
  /// Decides on a peer that has proved its key. `succession`: the signed changes of members that
  /// the peer sent, if any.
  func decide(
    _ connection: PeerConnection, _ peer: ProvenPeer, succession: String?
  ) -> PeerDecision
  /// The signed changes from the members that the peer knows to those that this node knows; nil if
  /// the peer knows all.
  func succession(for peer: ProvenPeer) -> String?
  /// Both sides have accepted each other. Returns false if the connection is not needed and must be
  /// closed.
  func established(_ connection: PeerConnection, _ peer: ProvenPeer) -> Bool
  /// The peer refuses this node.
  ///
  /// `newer`: greetings that this node signed on a newer state of its data directory, if the peer
  /// has any. `peer`: nil if the connection is not established.
  func refused(
    _ connection: PeerConnection, _ refusal: PeerRefusal, _ newer: SignedGreetings?,
    by peer: ProvenPeer?)
  /// A message arrived at `time`.
  func received(_ message: PeerMessage, from peer: NodeID, at time: HostTime)
  /// All data that had arrived was delivered.
  func readComplete()
  /// The connection is closed. `peer`: nil if it was not established.
  func closed(_ connection: PeerConnection, peer: NodeID?, reason: String)
}

/// The thread that decodes frames with many records: the batch stage.
struct FrameStage: Sendable {
  let pool: NIOThreadPool
  /// Most bytes of records in a frame that is decoded on the loop.
  let inlineByteCountMax: Int
}

/// One TCP connection to a peer: first the handshake (``NodeRuntime/PeerHandshake``), then frames
/// (``Replica/PeerFrame``).
///
/// Used only on the event loop of its channel.
final class PeerConnection: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  private enum State {
    case handshake
    case established(ProvenPeer)
    case closed
  }

  /// The peer that this node has admitted, even if the peer has not admitted this node.
  private var admitted: ProvenPeer?
  private var handshake: PeerHandshake
  private let clock: HostClock
  private let counters: NodeCounters
  private weak var owner: (any PeerConnectionOwner)?
  private var state = State.handshake
  private var unread = ByteBuffer()
  private let opener = FrameOpener()
  /// The batch stage; nil if batches are opened on the loop.
  private let openers: FrameStage?
  /// Whether the batch stage has the opener. Further frames wait in `unread`.
  private var isOpening = false
  private var closeReason = "the peer closed it"
  private var isClosing = false
  private var channel: (any Channel)?
  /// The certificates of the connection; nil without TLS.
  var certificate: PeerCertificate?
  /// Why TLS failed; nil if it did not.
  private(set) var tlsFailure: TLSFailure?
  /// Whether written data has not been flushed yet.
  private var unflushed = false
  /// When data last arrived, monotonic nanoseconds.
  private(set) var lastReadMonotonicNanoseconds: Int64
  /// When the connection was created, monotonic nanoseconds.
  let createdMonotonicNanoseconds: Int64
  /// Whether this node opened the connection.
  let isDialled: Bool
  /// The peer's IP address without the port; empty if unknown.
  private(set) var remoteAddress = ""

  /// The proven identity of the peer; nil before both sides have accepted each other.
  var peer: ProvenPeer? {
    if case .established(let peer) = state { peer } else { nil }
  }

  /// Maximum size of data that waits for a slow peer. Above it messages are dropped, and consensus
  /// sends them again.
  private static let backlogByteCountMax = 64 << 20
  /// Capacity of the receive buffer above which its memory is returned to the system at the end.
  private static let unreadByteCountKept = 1 << 20

  init(
    handshake: PeerHandshake, clock: HostClock, owner: any PeerConnectionOwner, isDialled: Bool,
    counters: NodeCounters, openers: FrameStage?
  ) {
    self.openers = openers
    self.counters = counters
    self.isDialled = isDialled
    self.handshake = handshake
    self.clock = clock
    self.owner = owner
    createdMonotonicNanoseconds = clock.now().monotonicNanoseconds
    lastReadMonotonicNanoseconds = createdMonotonicNanoseconds
  }

  func handlerAdded(context: ChannelHandlerContext) {
    channel = context.channel
    remoteAddress = context.remoteAddress?.ipAddress ?? ""
  }

  func channelActive(context: ChannelHandlerContext) {
    remoteAddress = context.remoteAddress?.ipAddress ?? remoteAddress
    handshake.certificates = certificate?.names
    perform(handshake.start())
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let now = clock.now()
    lastReadMonotonicNanoseconds = now.monotonicNanoseconds
    guard !isClosing else { return }
    var incoming = unwrapInboundIn(data)
    count(incoming.readableBytes, isReceived: true)
    if unread.readableBytes == 0 { unread = incoming } else { unread.writeBuffer(&incoming) }
    readFrames(now)
  }

  func channelReadComplete(context: ChannelHandlerContext) { owner?.readComplete() }

  func channelInactive(context: ChannelHandlerContext) { end() }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    if let failure = TLSFailure(error, certificate) { return fail(failure) }
    // The peer closed the connection without the end that TLS prescribes.
    if case NIOSSLError.uncleanShutdown = error { return }
    fail("\(error)")
  }

  private func fail(_ failure: TLSFailure) {
    if tlsFailure == nil { tlsFailure = failure }
    fail(failure.sentence)
  }

  /// Buffers a message until ``flush()``. Drops it if the peer is far behind.
  func write(_ message: PeerMessage, encode: (PeerMessage) -> ByteBuffer) {
    guard let channel, !isClosing, case .established = state else { return }
    if !channel.isWritable, isBacklogged(channel) { return }
    let frame = encode(message)
    channel.pipeline.syncOperations.write(NIOAny(frame), promise: nil)
    count(frame.readableBytes, isReceived: false)
    unflushed = true
  }

  private func count(_ byteCount: Int, isReceived: Bool) {
    guard let node = peer?.node else { return }
    counters.peerBytes.add(
      NodeCounters.PeerBytes(peer: node, isReceived: isReceived), UInt64(byteCount))
  }

  /// Sends the buffered messages.
  func flush() {
    guard unflushed else { return }
    unflushed = false
    channel?.flush()
  }

  /// Closes the connection. `reason`: for the log.
  func fail(_ reason: String) {
    guard !isClosing else { return }
    (isClosing, closeReason) = (true, reason)
    if let channel { channel.close(promise: nil) } else { end() }
  }

  /// Closes an established connection whose peer is no longer accepted, and sends it the reason.
  func refuse(_ refusal: PeerRefusal) {
    guard case .established = state else { return }
    write(.refused(refusal)) { ByteBuffer($0) }
    flush()
    fail("\(refusal)")
  }

  private func isBacklogged(_ channel: any Channel) -> Bool {
    guard let options = channel.syncOptions,
      let buffered = try? options.getOption(.bufferedWritableBytes)
    else { return false }
    return buffered > Self.backlogByteCountMax
  }

  private func end() {
    let peer: NodeID?
    switch state {
    case .handshake: peer = nil
    case .established(let proven): peer = proven.node
    case .closed: return
    }
    (state, isClosing) = (.closed, true)
    if unread.capacity > Self.unreadByteCountKept {
      // The buffer held incomplete frames, which the peer sends again on its next connection. The
      // memory is returned to the system after the connection has been released.
      channel?.eventLoop.scheduleTask(in: .milliseconds(500)) { HostMemory.giveBack() }
    }
    owner?.closed(self, peer: peer, reason: closeReason)
    channel = nil
  }
}

// MARK: - The handshake

extension PeerConnection {
  private func perform(_ actions: [PeerHandshake.Action]) {
    var wasSent = false
    for action in actions {
      switch action {
      case .send(let frame):
        if case .refusal(let refusal, _) = frame, let failure = TLSFailure(refusal) {
          tlsFailure = failure
        }
        send(frame)
        wasSent = true
      case .decide(let peer):
        if let text = owner?.succession(for: peer) { send(.succession(Array(text.utf8))) }
        channel?.flush()
        decide(peer, succession: nil)
      case .decideAgain(let peer, let text): decide(peer, succession: text)
      case .established(let peer): establish(peer)
      case .refused(let refusal, let newer):
        // Only a peer that has proved its key is believed about the history of this node's log.
        owner?.refused(self, refusal, newer, by: refusal == .otherHistory ? admitted : nil)
        fail("refused: \(refusal)")
      case .end(let reason):
        channel?.flush()
        fail(reason)
      }
    }
    if wasSent { channel?.flush() }
  }

  private func send(_ frame: GreetingFrame) {
    guard let channel else { return }
    var writer = ByteWriter(capacity: 256)
    PeerFrame.encode(frame, into: &writer)
    channel.write(channel.allocator.buffer(bytes: writer.bytes), promise: nil)
  }

  private func decide(_ peer: ProvenPeer, succession: String?) {
    switch owner?.decide(self, peer, succession: succession) ?? .refuse(.busy) {
    case .admit:
      admitted = peer
      perform(handshake.admit())
    case .needSuccession where succession == nil: perform(handshake.needSuccession())
    case .needSuccession: perform(handshake.refuse(.notAMember))
    case .refuse(let refusal, let newer): perform(handshake.refuse(refusal, newer))
    }
  }

  private func establish(_ peer: ProvenPeer) {
    guard owner?.established(self, peer) == true else {
      return fail("the connection is not needed")
    }
    state = .established(peer)
  }
}

// MARK: - Frames

extension PeerConnection {
  private func readFrames(_ now: HostTime) {
    while let length = unread.getInteger(
      at: unread.readerIndex, endianness: .little, as: UInt32.self)
    {
      if isClosing { return }
      if isOpening { break }
      guard isLengthAllowed(Int(length)) else {
        // Record type 21, alert (RFC 8446 §5.1).
        if certificate == nil, length & 0xffff == 0x0315 { return fail(.plainRefused) }
        return fail("a frame of \(length) bytes")
      }
      guard unread.readableBytes >= 4 + Int(length) else { break }
      unread.moveReaderIndex(forwardBy: 4)
      if let problem = read(frameByteCount: Int(length), now) { return fail(problem) }
      unread.moveReaderIndex(forwardBy: Int(length))
    }
    if unread.readableBytes == 0 {
      // The channel can use its buffer again only if nothing else refers to it.
      unread = ByteBuffer()
    } else if unread.readerIndex > max(1 << 20, unread.readableBytes) {
      unread.discardReadBytes()
    }
  }

  /// Before a peer has proved its identity, only short frames are allowed. This limits the memory
  /// that an unknown peer can use.
  private func isLengthAllowed(_ length: Int) -> Bool {
    switch state {
    case .handshake: length >= 1 && length <= handshake.frameByteCountMax
    case .established, .closed: length >= 1 && length <= PeerFrame.byteCountMax
    }
  }

  /// Reads the frame at the reader index. Returns the reason to close the connection; nil if there
  /// is none.
  private func read(frameByteCount: Int, _ now: HostTime) -> String? {
    switch state {
    case .closed: return nil
    case .handshake:
      let bytes = unread.getBytes(at: unread.readerIndex, length: frameByteCount) ?? []
      handshake.certificates = certificate?.names
      perform(handshake.receive(bytes))
      return nil
    case .established(let peer):
      let message: Result<PeerMessage, PeerFrameError>? = unread.withUnsafeReadableBytes { bytes in
        let frame = UnsafeRawBufferPointer(rebasing: bytes[0..<frameByteCount])
        guard let openers, PeerFrame.hasRecords(above: openers.inlineByteCountMax, frame.bytes)
        else { return opener.decode(frame) }
        open(frame, of: peer, now, openers.pool)
        return nil
      }
      return message.flatMap { deliver($0, from: peer, now) }
    }
  }

  private func deliver(
    _ message: Result<PeerMessage, PeerFrameError>, from peer: ProvenPeer, _ now: HostTime
  ) -> String? {
    switch message {
    case .success(let message):
      if case .refused(let refusal) = message { owner?.refused(self, refusal, nil, by: peer) }
      owner?.received(message, from: peer.node, at: now)
      return nil
    case .failure(let error): return "\(error)"
    }
  }

  /// Lets the batch stage decode a long frame. `now`: when it arrived.
  private func open(
    _ frame: UnsafeRawBufferPointer, of peer: ProvenPeer, _ now: HostTime, _ openers: NIOThreadPool
  ) {
    guard let loop = channel?.eventLoop else { return }
    isOpening = true
    opener.copy(frame)
    let connection = NIOLoopBound(self, eventLoop: loop)
    openers.submit { [opener] state in
      guard case .active = state else { return }
      let message = opener.decodeCopy()
      loop.execute { connection.value.opened(message, from: peer, now) }
    }
  }

  private func opened(
    _ message: Result<PeerMessage, PeerFrameError>, from peer: ProvenPeer, _ now: HostTime
  ) {
    isOpening = false
    guard !isClosing else { return }
    if let problem = deliver(message, from: peer, now) { return fail(problem) }
    readFrames(clock.now())
    owner?.readComplete()
  }
}

/// Decodes frames, and verifies the batches in them.
///
/// `@unchecked Sendable`: a connection uses it on its loop, and not while the batch stage has it.
private final class FrameOpener: @unchecked Sendable {
  private var opener = BatchOpener()
  /// The frame for the batch stage. Its memory is used again.
  private var copied: [UInt8] = []

  func decode(_ frame: UnsafeRawBufferPointer) -> Result<PeerMessage, PeerFrameError> {
    do throws(PeerFrameError) {
      return .success(try PeerFrame.decode(frame.bytes, opener: &opener))
    } catch {
      return .failure(error)
    }
  }

  func copy(_ frame: UnsafeRawBufferPointer) {
    copied.removeAll(keepingCapacity: true)
    copied.append(contentsOf: frame)
  }

  /// Decodes the copied frame, and checks the records in it.
  func decodeCopy() -> Result<PeerMessage, PeerFrameError> {
    let message = copied.withUnsafeBytes { decode($0) }
    switch message {
    case .success(.append(_, let batches)): batches.forEach { $0.checkRecords() }
    case .success(.forward(var events)):
      events.checkRecords()
      return .success(.forward(events))
    default: break
    }
    return message
  }
}

extension PeerConnection {
  /// Maximum time between two connections that count as opened by both nodes at once, nanoseconds.
  private static let crossingNanosecondsMax: Int64 = 1_000_000_000

  /// Whether both nodes opened a connection at the same time, and `new` is the one to close. Both
  /// close the one that the node with the higher number opened. `isLower`: this node is the other.
  func crosses(_ new: PeerConnection, isLower: Bool) -> Bool {
    isDialled == isLower && new.isDialled != isLower
      && new.createdMonotonicNanoseconds - createdMonotonicNanoseconds < Self.crossingNanosecondsMax
  }
}
