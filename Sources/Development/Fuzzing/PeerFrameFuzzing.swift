import Bytes
import Raft
import Replica
import SegmentLog

/// Fuzzing of peer frames. The input is a frame without its length prefix.
enum PeerFrameFuzzing {
  /// Decodes the frame unchanged, then again with corrected checksums and hashes in its batches.
  static func run(_ bytes: [UInt8]) {
    check(bytes)
    let repaired = withRepairedBatches(bytes)
    if repaired != bytes { check(repaired) }
  }

  private static func check(_ bytes: [UInt8]) {
    if let frame = try? PeerFrame.decodeGreeting(bytes.span.bytes) {
      var writer = ByteWriter()
      PeerFrame.encode(frame, into: &writer)
      let known = Array(writer.bytes.dropFirst(4))
      // The greeting of a later version may have additional bytes at its end, and that of the first
      // one lacks a field there. Other versions may have other fields.
      let isSupported =
        if case .greeting(let greeting) = frame {
          PeerGreeting.versions.overlaps(greeting.versions)
        } else { true }
      precondition(
        !isSupported || bytes.starts(with: known) || known.starts(with: bytes),
        "a greeting has exactly one encoding")
    }
    var opener = BatchOpener()
    guard let message = try? PeerFrame.decode(bytes.span.bytes, opener: &opener) else { return }
    precondition(encoded(message) == bytes, "a message has exactly one encoding")
    if case .append(let request, let batches) = message { checkParts(request, batches) }
  }

  /// The encoded message without its length prefix.
  static func encoded(_ message: PeerMessage) -> [UInt8] {
    var writer = ByteWriter()
    PeerFrame.encode(message, into: &writer)
    precondition(writer.count - 4 <= PeerFrame.byteCountMax, "a frame is within its size limit")
    return Array(writer.bytes.dropFirst(4))
  }

  /// Checks that the batches can be sent in parts, and that each part can be decoded.
  private static func checkParts(_ request: AppendRequest, _ batches: [Batch]) {
    var opener = BatchOpener()
    var hashes: [Digest256] = []
    var part: AppendRequest = request
    while hashes.count < batches.count {
      let rest: ArraySlice<Batch> = batches[hashes.count...]
      let first: [Batch] = Array(rest.prefix(AppendParts.countInOneFrame(rest)))
      part.entryTerms = first.map(\.header.term)
      let bytes = encoded(.append(part, batches: first))
      guard
        case .append(_, let read)? = try? PeerFrame.decode(bytes.span.bytes, opener: &opener),
        let last = read.last
      else { preconditionFailure("each part of an append request can be decoded") }
      hashes += read.map(\.header.hash)
      part.previous = EntryID(index: last.index, term: last.term)
    }
    precondition(hashes == batches.map(\.header.hash), "the parts contain all batches in order")
  }

  /// Corrects the batches in the two kinds of frames that contain batches.
  private static func withRepairedBatches(_ bytes: [UInt8]) -> [UInt8] {
    func index(at offset: Int) -> UInt64 {
      bytes.withUnsafeBytes {
        UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
      }
    }
    switch bytes.first {
    case PeerFrameSeeds.kindAppend where bytes.count > 37:
      return FormatRepair.batches(bytes, at: 37, after: index(at: 9))
    case PeerFrameSeeds.kindBatches where bytes.count > 14:
      return FormatRepair.batches(bytes, at: 14, after: index(at: 1) &- 1)
    default: return bytes
    }
  }
}
