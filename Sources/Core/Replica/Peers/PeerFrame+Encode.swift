import LedgerRecords
package import Bytes
import ClockSync
import HybridTime
import Raft
import SegmentLog

extension PeerFrame {
  /// Appends a message as one frame, including the length field.
  package static func encode(_ message: PeerMessage, into writer: inout ByteWriter) {
    switch message {
    case .raft(let raft): encode(raft, into: &writer)
    case .append(let request, let batches): encode(request, batches, into: &writer)
    case .forward(let events):
      frame(.forward, into: &writer) { writer in
        writer.integer(events.term.rawValue)
        writer.integer(UInt8(events.mayRepeat ? 1 : 0))
        writer.integer(UInt32(events.count))
        writer.append(contentsOf: events.records)
      }
    case .forwardRefused(let refusal):
      frame(.forwardRefused, into: &writer) { writer in
        writer.integer(refusal.reason.rawValue)
        encode(refusal.first, into: &writer)
        encode(refusal.last, into: &writer)
      }
    case .operatorRequest(let context, let request, let principal):
      frame(.operatorRequest, into: &writer) { writer in
        writer.integer(context)
        request.encode(into: &writer)
        Requester.encode(principal, into: &writer)
      }
    case .operatorResponse(let context, let result):
      frame(.operatorResponse, into: &writer) { writer in
        writer.integer(context)
        result.encode(into: &writer)
      }
    case .digest(let index, let digest):
      frame(.digest, into: &writer) { writer in
        writer.integer(index.rawValue)
        encode(digest, into: &writer)
      }
    case .batchesRequest(let request):
      frame(.batchesRequest, into: &writer) { writer in
        writer.integer(request.first.rawValue)
        writer.integer(request.last.rawValue)
        encode(request.lastHash ?? .zero, into: &writer)
        if let term = request.committedIn { writer.integer(term.rawValue) }
      }
    case .refused(let refusal):
      encode(GreetingFrame.refusal(refusal, nil), into: &writer)
    case .succession(let text): encode(GreetingFrame.succession(text), into: &writer)
    case .signedByRecipient(let checkpoint):
      frame(.signedByRecipient, into: &writer) { writer in
        writer.integer(UInt16(checkpoint.note.utf8.count))
        writer.append(contentsOf: checkpoint.note.utf8)
      }
    case .checkpoint(let checkpoint):
      frame(.checkpoint, into: &writer) { writer in
        writer.integer(UInt16(checkpoint.note.utf8.count))
        writer.append(contentsOf: checkpoint.note.utf8)
      }
    case .batches(let answer): encode(answer, into: &writer)
    case .resultsRequest(let part): frame(.resultsRequest, into: &writer) { part.encode(into: &$0) }
    case .results(let part, let bytes):
      frame(.results, into: &writer) { writer in
        part.encode(into: &writer)
        writer.append(contentsOf: bytes)
      }
    case .history(let history): frame(.history, into: &writer) { history.encode(into: &$0) }
    case .clockRequest(let nonce): frame(.clockRequest, into: &writer) { $0.integer(nonce) }
    case .clockResponse(let answer):
      frame(.clockResponse, into: &writer) { answer.encode(into: &$0) }
    }
  }

  private static func encode(_ message: RaftMessage, into writer: inout ByteWriter) {
    switch message {
    case .preVoteRequest(let term, let last):
      frame(.preVoteRequest, into: &writer) { writer in
        writer.integer(term.rawValue)
        encode(last, into: &writer)
      }
    case .preVoteResponse(let term, let granted):
      frame(.preVoteResponse, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(UInt8(granted ? 1 : 0))
      }
    case .voteRequest(let term, let last, let transfer):
      frame(.voteRequest, into: &writer) { writer in
        writer.integer(term.rawValue)
        encode(last, into: &writer)
        writer.integer(UInt8(transfer ? 1 : 0))
      }
    case .voteResponse(let term, let granted):
      frame(.voteResponse, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(UInt8(granted ? 1 : 0))
      }
    case .appendRequest(let request): encode(request, [], into: &writer)
    case .appendResponse(let response): encode(response, into: &writer)
    case .heartbeatRequest(let term, let commit, let round):
      frame(.heartbeatRequest, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(commit.rawValue)
        writer.integer(round)
      }
    case .heartbeatResponse(let term, let round, let promisedTicks):
      frame(.heartbeatResponse, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(round)
        writer.integer(UInt32(clamping: promisedTicks))
      }
    case .timeoutNow(let term):
      frame(.timeoutNow, into: &writer) { $0.integer(term.rawValue) }
    case .readRequest(let term, let context):
      frame(.readRequest, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(context)
      }
    case .readResponse(let term, let context, let index):
      frame(.readResponse, into: &writer) { writer in
        writer.integer(term.rawValue)
        writer.integer(context)
        writer.integer(index.rawValue)
      }
    }
  }

  private static func encode(
    _ request: AppendRequest, _ batches: [Batch], into writer: inout ByteWriter
  ) {
    precondition(request.entryTerms.count == batches.count, "each entry needs a batch")
    precondition(batches.count <= entryCountMax)
    frame(.append, into: &writer) { writer in
      writer.integer(request.term.rawValue)
      encode(request.previous, into: &writer)
      writer.integer(request.commit.rawValue)
      encode(batches, into: &writer)
    }
  }

  private static func encode(_ batches: [Batch], into writer: inout ByteWriter) {
    writer.integer(UInt32(batches.count))
    for batch in batches {
      writer.integer(UInt32(batch.bytes.count))
      writer.append(contentsOf: batch.bytes)
    }
  }

  private static func encode(_ answer: BatchesAnswer, into writer: inout ByteWriter) {
    precondition(answer.batches.count <= entryCountMax)
    frame(.batches, into: &writer) { writer in
      writer.integer(answer.range.lowerBound.rawValue)
      writer.integer(answer.range.upperBound.rawValue)
      writer.integer(answer.problem?.rawValue ?? (answer.areCommitted ? committedForm : 0))
      guard answer.problem != nil else { return encode(answer.batches, into: &writer) }
      writer.integer(UInt8(answer.end == nil ? 0 : 1))
      if let end = answer.end { encode(end, into: &writer) }
    }
  }

  private static func encode(_ response: AppendResponse, into writer: inout ByteWriter) {
    frame(.appendResponse, into: &writer) { writer in
      writer.integer(response.term.rawValue)
      switch response.outcome {
      case .accepted(let match):
        writer.integer(UInt8(0))
        writer.integer(match.rawValue)
      case .rejected(let hint):
        encode(hint, into: &writer)
      }
    }
  }

  private static func encode(_ hint: AppendHint, into writer: inout ByteWriter) {
    switch hint.cause {
    case .conflict(let term, let first):
      writer.integer(UInt8(1))
      writer.integer(hint.previous.rawValue)
      writer.integer(term.rawValue)
      writer.integer(first.rawValue)
    case .logEnd(let last):
      writer.integer(UInt8(2))
      writer.integer(hint.previous.rawValue)
      encode(last, into: &writer)
    }
  }

  private static func encode(_ digest: Digest256, into writer: inout ByteWriter) {
    digest.withBytes { writer.append(contentsOf: [UInt8]($0)) }
  }

  private static func encode(_ entry: EntryID, into writer: inout ByteWriter) {
    writer.integer(entry.index.rawValue)
    writer.integer(entry.term.rawValue)
  }

  private static func encode(_ time: HybridTimestamp, into writer: inout ByteWriter) {
    writer.integer(time.wallNanoseconds)
    writer.integer(time.logical)
    writer.integer(time.era)
  }
}
