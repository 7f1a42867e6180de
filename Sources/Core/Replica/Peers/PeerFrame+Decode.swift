import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import Raft
package import SegmentLog

extension PeerFrame {
  /// Decodes one message from a frame's bytes, without the length field. Verifies all batches, so
  /// the result may be stored and acknowledged.
  package static func decode(
    _ bytes: borrowing RawSpan, opener: inout BatchOpener
  ) throws(PeerFrameError) -> PeerMessage {
    var reader = ByteReader(bytes)
    do {
      let raw = try reader.integer(UInt8.self, in: bytes)
      guard let kind = Kind(rawValue: raw) else { throw PeerFrameError.unknownKind(raw) }
      let message = try decode(kind, &reader, bytes, &opener)
      guard reader.isAtEnd else {
        throw PeerFrameError.trailingBytes(count: reader.remaining)
      }
      return message
    } catch let error as PeerFrameError {
      throw error
    } catch let error as DecodeError {
      throw .malformed(error)
    } catch let error as BatchError {
      throw .batchInvalid(error)
    } catch {
      preconditionFailure("unexpected decoding error: \(error)")
    }
  }

  /// Whether decoding a frame may handle more than `byteCount` bytes of records. The length of the
  /// frame does not show it, because batches are compressed. Reads only their headers.
  package static func hasRecords(above byteCount: Int, _ bytes: borrowing RawSpan) -> Bool {
    var reader = ByteReader(bytes)
    do {
      let kind = Kind(rawValue: try reader.integer(UInt8.self, in: bytes))
      // Answers to repairs are rare.
      guard kind == .append else {
        return kind == .batches || (kind == .forward && bytes.byteCount > byteCount)
      }
      _ = try decodeAppendHead(&reader, bytes)
      var sum = 0
      while !reader.isAtEnd, sum <= byteCount {
        let batch = try reader.skip(Int(try reader.integer(UInt32.self, in: bytes)))
        sum += BatchHeader.statedRecordsByteCount(at: batch.lowerBound, in: bytes) ?? 0
      }
      return sum > byteCount
    } catch {
      return true
    }
  }

  private static func decode(
    _ kind: Kind, _ reader: inout ByteReader, _ bytes: borrowing RawSpan,
    _ opener: inout BatchOpener
  ) throws -> PeerMessage {
    switch kind {
    case .succession:
      guard bytes.byteCount <= successionByteCountMax else {
        throw DecodeError.invalidField("succession", offset: reader.offset)
      }
      return .succession(try reader.array(bytes.byteCount - reader.offset, in: bytes))
    case .greeting, .proof, .admitted:
      throw PeerFrameError.unknownKind(kind.rawValue)
    case .refusal:
      let start = reader.offset
      guard let refusal = PeerRefusal(rawValue: try reader.integer(UInt8.self, in: bytes)) else {
        throw DecodeError.invalidField("refusal.reason", offset: start)
      }
      return .refused(refusal)
    case .append: return try decodeAppend(&reader, bytes, &opener)
    case .forward: return .forward(try decodeForward(&reader, bytes))
    case .forwardRefused: return .forwardRefused(try decodeRefusal(&reader, bytes))
    case .operatorRequest:
      let context = try reader.integer(UInt64.self, in: bytes)
      return .operatorRequest(
        context: context, try OperatorRequest(from: &reader, in: bytes),
        by: try Requester.read(from: &reader, in: bytes))
    case .operatorResponse:
      let context = try reader.integer(UInt64.self, in: bytes)
      return .operatorResponse(
        context: context, try OperatorResult(from: &reader, in: bytes))
    case .digest:
      let index = LogIndex(try reader.integer(UInt64.self, in: bytes))
      return .digest(index: index, try decodeDigest(&reader, bytes))
    case .batchesRequest:
      var request = try decodeRequest(&reader, bytes)
      let hash = try decodeDigest(&reader, bytes)
      request.lastHash = hash == .zero ? nil : hash
      if reader.remaining > 0 {
        let start = reader.offset
        request.committedIn = Term(try reader.integer(UInt64.self, in: bytes))
        guard request.committedIn != .zero else {
          throw DecodeError.invalidField("request.committedIn", offset: start)
        }
      }
      return .batchesRequest(request)
    case .checkpoint: return .checkpoint(try decodeCheckpoint(&reader, bytes))
    case .signedByRecipient:
      return .signedByRecipient(try decodeCheckpoint(&reader, bytes))
    case .batches: return .batches(try decodeBatches(&reader, bytes, &opener))
    case .resultsRequest: return .resultsRequest(try ResultsPart(from: &reader, in: bytes))
    case .results:
      let part = try ResultsPart(from: &reader, in: bytes)
      return .results(
        part, try reader.array(min(reader.remaining, ResultsPart.byteCount), in: bytes))
    case .history: return .history(try PeerHistory(from: &reader, in: bytes))
    case .clockRequest:
      return .clockRequest(nonce: try reader.integer(UInt64.self, in: bytes))
    case .clockResponse:
      return .clockResponse(try PeerClockAnswer(from: &reader, in: bytes))
    case .preVoteRequest, .preVoteResponse, .voteRequest, .voteResponse, .appendResponse,
      .heartbeatRequest, .heartbeatResponse, .timeoutNow, .readRequest, .readResponse:
      return .raft(try decodeRaft(kind, &reader, bytes))
    }
  }

  private static func decodeCheckpoint(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> SignedCheckpoint {
    let start = reader.offset
    let count = Int(try reader.integer(UInt16.self, in: bytes))
    guard count <= SignedCheckpoint.noteByteCountMax,
      let note = String(validating: try reader.array(count, in: bytes), as: UTF8.self)
    else { throw DecodeError.invalidField("checkpoint.note", offset: start) }
    return SignedCheckpoint(note: note)
  }

  private static func decodeRaft(
    _ kind: Kind, _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> RaftMessage {
    let term = Term(try reader.integer(UInt64.self, in: bytes))
    switch kind {
    case .preVoteRequest:
      return .preVoteRequest(term: term, last: try decodeEntry(&reader, bytes))
    case .preVoteResponse:
      return .preVoteResponse(term: term, granted: try decodeFlag(&reader, bytes))
    case .voteRequest:
      let last = try decodeEntry(&reader, bytes)
      return .voteRequest(term: term, last: last, transfer: try decodeFlag(&reader, bytes))
    case .voteResponse:
      return .voteResponse(term: term, granted: try decodeFlag(&reader, bytes))
    case .appendResponse:
      return .appendResponse(try decodeAppendResponse(term, &reader, bytes))
    case .heartbeatRequest:
      let commit = LogIndex(try reader.integer(UInt64.self, in: bytes))
      return .heartbeatRequest(
        term: term, commit: commit, round: try reader.integer(UInt64.self, in: bytes))
    case .heartbeatResponse:
      let round = try reader.integer(UInt64.self, in: bytes)
      return .heartbeatResponse(
        term: term, round: round, promisedTicks: Int(try reader.integer(UInt32.self, in: bytes)))
    case .timeoutNow: return .timeoutNow(term: term)
    case .readRequest:
      return .readRequest(term: term, context: try reader.integer(UInt64.self, in: bytes))
    case .readResponse:
      let context = try reader.integer(UInt64.self, in: bytes)
      return .readResponse(
        term: term, context: context,
        index: LogIndex(try reader.integer(UInt64.self, in: bytes)))
    case .greeting, .proof, .succession, .admitted, .append, .forward, .forwardRefused,
      .clockRequest, .clockResponse, .operatorRequest, .operatorResponse, .digest, .batchesRequest,
      .batches, .refusal, .checkpoint, .signedByRecipient, .resultsRequest, .results, .history:
      preconditionFailure("not a consensus message: \(kind)")
    }
  }

  private static func decodeAppendResponse(
    _ term: Term, _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> AppendResponse {
    let start = reader.offset
    let form = try reader.integer(UInt8.self, in: bytes)
    let index = LogIndex(try reader.integer(UInt64.self, in: bytes))
    switch form {
    case 0: return AppendResponse(term: term, outcome: .accepted(match: index))
    case 1:
      let conflict = Term(try reader.integer(UInt64.self, in: bytes))
      let first = LogIndex(try reader.integer(UInt64.self, in: bytes))
      let hint = AppendHint(previous: index, cause: .conflict(term: conflict, first: first))
      return AppendResponse(term: term, outcome: .rejected(hint: hint))
    case 2:
      let last = try decodeEntry(&reader, bytes)
      return AppendResponse(
        term: term,
        outcome: .rejected(hint: AppendHint(previous: index, cause: .logEnd(last: last))))
    default: throw DecodeError.invalidField("appendResponse.form", offset: start)
    }
  }

  /// What precedes the `count` batches of an append.
  private static func decodeAppendHead(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> (term: Term, previous: EntryID, commit: LogIndex, count: Int) {
    let term = Term(try reader.integer(UInt64.self, in: bytes))
    let previous = try decodeEntry(&reader, bytes)
    let commit = LogIndex(try reader.integer(UInt64.self, in: bytes))
    return (term, previous, commit, Int(try reader.integer(UInt32.self, in: bytes)))
  }

  private static func decodeAppend(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan, _ opener: inout BatchOpener
  ) throws -> PeerMessage {
    let (term, previous, commit, count) = try decodeAppendHead(&reader, bytes)
    guard count <= entryCountMax, previous.index.rawValue <= indexMax else {
      throw PeerFrameError.entryCountInvalid(count)
    }
    let batches = try decodeBatches(count, after: previous.index, &reader, bytes, &opener)
    let request = AppendRequest(
      term: term, previous: previous, commit: commit, entryTerms: batches.map(\.header.term))
    return .append(request, batches: batches)
  }

  private static func decodeBatches(
    _ count: Int, after previous: LogIndex, _ reader: inout ByteReader, _ bytes: borrowing RawSpan,
    _ opener: inout BatchOpener
  ) throws -> [Batch] {
    var batches: [Batch] = []
    batches.reserveCapacity(count)
    var recordsByteCount = 0
    var ranges: [Range<Int>] = []
    for _ in 0..<count {
      ranges.append(try reader.skip(Int(try reader.integer(UInt32.self, in: bytes))))
    }
    // A node that catches up gets enough small batches to fill the lanes of the hash function.
    let small: [Batch] =
      count < 4
      ? []
      : opener.openSmall(ranges, of: bytes, recordsByteCountMax: AppendParts.recordsByteCountMax)
    for (offset, range) in ranges.enumerated() {
      let batch =
        offset < small.count
        ? small[offset] : try opener.open(bytes.extracting(range).withUnsafeBytes { Array($0) })
      recordsByteCount += batch.header.recordsByteCount
      guard batch.header.index.rawValue == previous.rawValue &+ UInt64(offset) &+ 1,
        recordsByteCount <= AppendParts.recordsByteCountMax
      else { throw PeerFrameError.entryCountInvalid(count) }
      batches.append(batch)
    }
    return batches
  }

  private static func decodeRequest(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> BatchesRequest {
    let start = reader.offset
    let first = LogIndex(try reader.integer(UInt64.self, in: bytes))
    let last = LogIndex(try reader.integer(UInt64.self, in: bytes))
    guard first > .zero, first <= last, last.rawValue <= indexMax else {
      throw DecodeError.invalidField("batches.range", offset: start)
    }
    return BatchesRequest(first: first, last: last)
  }

  private static func decodeDigest(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> Digest256 {
    Digest256(at: try reader.skip(Digest256.byteCount).lowerBound, in: bytes)
  }

  private static func decodeBatches(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan, _ opener: inout BatchOpener
  ) throws -> BatchesAnswer {
    let request = try decodeRequest(&reader, bytes)
    let start = reader.offset
    let form = try reader.integer(UInt8.self, in: bytes)
    guard form == 0 || form == committedForm else {
      guard let problem = BatchesProblem(rawValue: form) else {
        throw DecodeError.invalidField("batches.form", offset: start)
      }
      let end = try decodeFlag(&reader, bytes) ? try decodeEntry(&reader, bytes) : nil
      guard end?.index.rawValue ?? 0 <= indexMax, end?.term ?? .zero <= RaftNode.termMax else {
        throw DecodeError.invalidField("batches.end", offset: start)
      }
      return BatchesAnswer(request, problem: problem, end: end)
    }
    let count = Int(try reader.integer(UInt32.self, in: bytes))
    guard 1...entryCountMax ~= count, UInt64(count) <= request.last.rawValue else {
      throw PeerFrameError.entryCountInvalid(count)
    }
    let isCommitted = form == committedForm
    let previous =
      isCommitted ? request.first.previous : LogIndex(request.last.rawValue - UInt64(count))
    let batches = try decodeBatches(count, after: previous, &reader, bytes, &opener)
    return isCommitted
      ? BatchesAnswer(request, committed: batches) : BatchesAnswer(request, proven: batches)
  }

  private static func decodeForward(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> ForwardedEvents {
    let term = Term(try reader.integer(UInt64.self, in: bytes))
    let mayRepeat = try decodeFlag(&reader, bytes)
    let count = Int(try reader.integer(UInt32.self, in: bytes))
    let records = try reader.array(reader.remaining, in: bytes)
    guard count <= records.count else { throw PeerFrameError.entryCountInvalid(count) }
    return ForwardedEvents(term: term, count: count, records: records, mayRepeat: mayRepeat)
  }

  private static func decodeRefusal(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> ForwardRefusal {
    let start = reader.offset
    guard
      let reason = ForwardRefusalReason(rawValue: try reader.integer(UInt8.self, in: bytes))
    else { throw DecodeError.invalidField("refusal.reason", offset: start) }
    let first = try decodeTime(&reader, bytes)
    return ForwardRefusal(first: first, last: try decodeTime(&reader, bytes), reason: reason)
  }

  private static func decodeEntry(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> EntryID {
    let index = LogIndex(try reader.integer(UInt64.self, in: bytes))
    return EntryID(index: index, term: Term(try reader.integer(UInt64.self, in: bytes)))
  }

  private static func decodeTime(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> HybridTimestamp {
    let wall = try reader.integer(Int64.self, in: bytes)
    let logical = try reader.integer(UInt32.self, in: bytes)
    return HybridTimestamp(
      era: try reader.integer(UInt32.self, in: bytes), wallNanoseconds: wall, logical: logical)
  }

  private static func decodeFlag(
    _ reader: inout ByteReader, _ bytes: borrowing RawSpan
  ) throws -> Bool {
    let start = reader.offset
    let value = try reader.integer(UInt8.self, in: bytes)
    guard value < 2 else { throw DecodeError.invalidField("flag", offset: start) }
    return value == 1
  }
}
