import Bytes
import NIOCore
import Raft
import Replica
import SegmentLog

/// Encodes messages for peers. A leader usually sends the same batches to all followers; their
/// sockets then share one buffer.
struct SharedFrames {
  private var last: (request: AppendRequest, batches: [Batch], frame: ByteBuffer)?

  /// The frame of a message.
  mutating func frame(_ message: PeerMessage) -> ByteBuffer {
    guard case .append(let request, let batches) = message else { return ByteBuffer(message) }
    if let last, last.request == request, last.batches.elementsEqual(batches, by: ===) {
      return last.frame
    }
    let frame = ByteBuffer(message)
    last = (request, batches, frame)
    return frame
  }
}

extension ByteBuffer {
  /// The frame of a message.
  init(_ message: PeerMessage) {
    var writer = ByteWriter(capacity: 256)
    PeerFrame.encode(message, into: &writer)
    self.init(bytes: writer.bytes)
  }
}
