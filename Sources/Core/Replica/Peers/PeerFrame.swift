package import Bytes
import HybridTime
import Raft
package import SegmentLog

/// Why a frame from a peer could not be decoded. The node closes the connection and takes no other
/// action.
package enum PeerFrameError: Error, Hashable, Sendable {
  /// The bytes are not one of the frames allowed before a peer is admitted.
  case notAGreeting
  /// The frame's kind does not exist in this version of the protocol.
  case unknownKind(UInt8)
  /// A field is truncated or has an invalid value.
  case malformed(DecodeError)
  /// There are bytes after the last field.
  case trailingBytes(count: Int)
  /// The frame has too many entries or batches, or their counts differ.
  case entryCountInvalid(Int)
  /// Verification of a batch failed.
  case batchInvalid(BatchError)
}

/// Encoding of the peer protocol's frames: `u32 length | u8 kind | payload`, all little-endian.
///
/// The length counts kind and payload. Before a peer is admitted, the frames are
/// ``GreetingFrame``s. <doc:PeerProtocol> describes every payload.
package enum PeerFrame {
  /// Most bytes in a frame that is read or written, without the length field.
  package static let byteCountMax = 8 << 20
  /// Most entries in one append frame.
  package static let entryCountMax = 1024

  /// Highest index allowed in a frame, so that arithmetic on indices cannot overflow.
  static let indexMax: UInt64 = 1 << 62
  /// The form of a `batches` frame with committed batches; 0 is the form with others.
  static let committedForm: UInt8 = 4
  static let helloMagic: UInt32 = 0x5950_5953  // "SYPY" in memory

  enum Kind: UInt8 {
    case greeting = 1
    case preVoteRequest, preVoteResponse, voteRequest, voteResponse
    case append, appendResponse, heartbeatRequest, heartbeatResponse, timeoutNow
    case forward, forwardRefused, clockRequest, clockResponse
    case readRequest, readResponse, operatorRequest, operatorResponse, digest
    case batchesRequest, batches, refusal, checkpoint, proof, succession, admitted
    case signedByRecipient, resultsRequest, results, history
  }

  static func frame(
    _ kind: Kind, into writer: inout ByteWriter, payload: (inout ByteWriter) -> Void
  ) {
    let start = writer.count
    writer.integer(UInt32(0))
    writer.integer(kind.rawValue)
    payload(&writer)
    let length = writer.count - start - MemoryLayout<UInt32>.size
    precondition(length <= byteCountMax, "the frame exceeds its limit")
    writer.patch(UInt32(length), at: start)
  }
}
