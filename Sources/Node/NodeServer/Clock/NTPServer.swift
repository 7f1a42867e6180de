import ClockSync
import HybridTime
import Logging
import NIOCore
import NIOPosix
import NodeAPI

/// Answers NTP requests over UDP with this node's corrected time (RFC 5905 §9.2, mode 3 to mode 4).
///
/// The clock's error bound is sent as root dispersion, so a client includes it in its root
/// distance. A node that follows no time server reports that it is not synchronized, because
/// cluster time is agreed on and need not be true time. An answer is never longer than its request,
/// so the server cannot be used for amplification.
///
/// `@unchecked Sendable`: everything after `init` happens on `loop`.
final class NTPServer: @unchecked Sendable {
  private let loop: any EventLoop
  private let address: HostPort
  private let reading: @Sendable () -> ServedTime
  private let referenceID: UInt32
  private var channel: (any Channel)?

  /// The time data for one answer.
  struct ServedTime: Sendable {
    /// The current clock reading.
    var reading: ClockReading
    /// NTP stratum, valid if the node follows time servers.
    var stratum: UInt8
    /// Corrected time of the last clock estimate, nanoseconds since 1970.
    var estimatedNanoseconds: Int64
    /// The leap second that the node's sources announce.
    var leap = NTPPacket.Leap.none
  }

  init(
    loop: any EventLoop, address: HostPort, directoryID: UInt64,
    reading: @escaping @Sendable () -> ServedTime
  ) {
    referenceID = NodeReferenceID.of(directoryID: directoryID)
    self.loop = loop
    self.address = address
    self.reading = reading
  }

  /// Binds the UDP socket.
  func start() -> EventLoopFuture<Void> {
    DatagramBootstrap(group: loop)
      .channelOption(.socketOption(.so_reuseaddr), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(Responder(self.referenceID, self.reading))
        }
      }
      .bind(host: address.host, port: address.port)
      .hop(to: loop)
      .map { self.channel = $0 }
  }

  func close() { channel?.close(promise: nil) }

  private final class Responder: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundOut = AddressedEnvelope<ByteBuffer>
    private let reading: @Sendable () -> ServedTime
    private let referenceID: UInt32

    init(_ referenceID: UInt32, _ reading: @escaping @Sendable () -> ServedTime) {
      (self.referenceID, self.reading) = (referenceID, reading)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let received = reading()
      let envelope = unwrapInboundIn(data)
      guard envelope.data.readableBytes >= NTPPacket.byteCount,
        let request = try? NTPPacket(
          datagram: Array(envelope.data.readableBytesView.prefix(NTPPacket.byteCount)))
      else { return }
      let state = state(received)
      guard
        let answer = NTPPacket.makeServerResponse(
          to: request, receiveNanoseconds: received.reading.correctedNanoseconds,
          transmitNanoseconds: reading().reading.correctedNanoseconds, state: state)
      else { return }
      let buffer = context.channel.allocator.buffer(bytes: answer.datagram)
      context.writeAndFlush(
        wrapOutboundOut(AddressedEnvelope(remoteAddress: envelope.remoteAddress, data: buffer)),
        promise: nil)
    }

    /// Ignored: an answer to a port that the client has closed causes an error here.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {}

    private func state(_ time: ServedTime) -> NTPPacket.ServerState {
      let isTrue =
        time.reading.reference == .external
        && (time.reading.status == .synchronized || time.reading.status == .holdover)
      return NTPPacket.ServerState(
        leap: isTrue ? time.leap : .unsynchronized, stratum: isTrue ? time.stratum : 16,
        rootDelayNanoseconds: 0, rootDispersionNanoseconds: time.reading.boundNanoseconds,
        referenceID: referenceID, referenceTimeNanoseconds: time.estimatedNanoseconds)
    }
  }
}
