import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import Ledger
import Raft
import Replica
import SegmentLog

/// At least one peer frame of every kind and form.
enum PeerFrameSeeds {
  /// Kinds of the frames that contain batches (`PeerProtocol.md`).
  static let kindAppend: UInt8 = 6
  static let kindBatches: UInt8 = 21

  static var all: [[UInt8]] {
    greetings + messages.map(PeerFrameFuzzing.encoded) + storedBatches
  }

  private static var greetings: [[UInt8]] {
    let greeting = PeerGreeting(
      cluster: Samples.cluster, node: NodeID(2), recipient: NodeID(1),
      identity: PeerIdentity(
        directoryID: 77, start: 3, publicKey: [UInt8](repeating: 5, count: 32)),
      session: 8, members: EventSequence(4), nonce: [UInt8](repeating: 6, count: 32))
    let frames: [GreetingFrame] = [
      .greeting(greeting), .proof([UInt8](repeating: 9, count: 64)), .succession(Array("a".utf8)),
      .refusal(
        .oldCopy,
        SignedGreetings(
          transcript: [UInt8](repeating: 3, count: 200), firstByteCount: 90, isDialler: true,
          signature: [UInt8](repeating: 4, count: 64))), .refusal(.notAMember, nil), .admitted,
    ]
    return frames.map { frame in
      var writer = ByteWriter()
      PeerFrame.encode(frame, into: &writer)
      return Array(writer.bytes.dropFirst(4))
    }
  }

  private static let request = BatchesRequest(
    first: LogIndex(5), last: LogIndex(6), lastHash: batches[1].header.hash)

  private static let entry = EntryID(index: LogIndex(4), term: Term(2))

  private static var batches: [Batch] {
    Samples.batches(
      [(Samples.records(Array(Samples.events[..<2])), 2), ([], 0)], startsSegment: false, from: 5)
  }

  private static var messages: [PeerMessage] {
    consensus + requests + [
      .append(
        AppendRequest(
          term: Term(3), previous: entry, commit: LogIndex(3),
          entryTerms: batches.map(\.header.term)), batches: batches),
      .append(
        AppendRequest(term: Term(3), previous: entry, commit: LogIndex(3), entryTerms: []),
        batches: []),
      .forward(
        ForwardedEvents(
          term: Term(3), count: 2, records: Samples.records(Array(Samples.events[1..<3])),
          mayRepeat: true)),
      .forwardRefused(
        ForwardRefusal(
          first: Samples.stamp(1).hybrid, last: Samples.stamp(2).hybrid, reason: .clockAhead)),
      .clockRequest(nonce: 77),
      .clockResponse(
        PeerClockAnswer(
          nonce: 77, receiveNanoseconds: 1, transmitNanoseconds: 2,
          claim: PeerClockClaim(
            correctionNanoseconds: -1, boundNanoseconds: 3, status: .synchronized,
            reference: .external, isDirect: true))),
      .digest(index: LogIndex(12), batches[0].header.hash),
      .batchesRequest(request),
      .batchesRequest(BatchesRequest(first: LogIndex(5), last: LogIndex(9))),
      .batchesRequest(BatchesRequest(first: LogIndex(5), last: LogIndex(9), committedIn: Term(2))),
      .batches(BatchesAnswer(request, committed: batches)),
      .batches(BatchesAnswer(request, proven: batches)),
      .batches(BatchesAnswer(request, problem: .lost, end: nil)),
      .batches(BatchesAnswer(request, problem: .absent, end: entry)),
      .refused(.otherDirectory),
      .checkpoint(
        SignedCheckpoint(note: "log\n1\nroot\n\n— a AAAAAAE=\n")),
      .history(PeerHistory()),
      .resultsRequest(ResultsPart(of: EventSequence(3)...EventSequence(9), number: 1)),
      .results(ResultsPart(of: EventSequence(3)...EventSequence(9), number: 1), [1, 2]),
      .signedByRecipient(SignedCheckpoint(note: "log\n")), .succession(Array("steps\n".utf8)),
    ]
  }

  private static var consensus: [PeerMessage] {
    let hints: [AppendHint.Cause] = [
      .conflict(term: Term(1), first: LogIndex(2)), .logEnd(last: entry),
    ]
    let outcomes: [AppendResponse.Outcome] =
      [.accepted(match: LogIndex(9))]
      + hints.map { .rejected(hint: AppendHint(previous: LogIndex(4), cause: $0)) }
    return outcomes.map { .raft(.appendResponse(AppendResponse(term: Term(3), outcome: $0))) } + [
      .raft(.preVoteRequest(term: Term(7), last: entry)),
      .raft(.preVoteResponse(term: Term(7), granted: true)),
      .raft(.voteRequest(term: Term(7), last: entry, transfer: true)),
      .raft(.voteResponse(term: Term(7), granted: false)),
      .raft(.heartbeatRequest(term: Term(3), commit: LogIndex(2), round: 8)),
      .raft(.heartbeatResponse(term: Term(3), round: 8)),
      .raft(.timeoutNow(term: Term(3))),
      .raft(.readRequest(term: Term(3), context: 8)),
      .raft(.readResponse(term: Term(3), context: 8, index: LogIndex(12))),
    ]
  }

  private static var requests: [PeerMessage] {
    let member = ClusterMember(
      id: NodeID(4), peerAddress: "10.0.0.4:6001", clientAddress: "[::1]:5001", directoryID: 99)
    let requests: [OperatorRequest] = [
      .addLearner(member), .promote(NodeID(4)), .demote(NodeID(3)), .remove(NodeID(1023)),
      .replace(NodeID(3), with: NodeID(4)), .transferLeadership(to: nil),
      .transferLeadership(to: NodeID(2)), .setPolicy(.segmentBytes, to: 1 << 20), .setZone(.sample),
      .rotateKey(NodeID(3), publicKey: [UInt8](repeating: 6, count: 32)),
      .changeAccess(
        .setRules(principal: "shop", [AccessRule(.pay, prefix: Array("shop/".utf8))]),
        requester: "alice"),
      .raiseLevel(to: nil), .raiseLevel(to: 3),
    ]
    return requests.map { .operatorRequest(context: 7, $0) } + [
      .operatorRequest(context: 7, .setPolicy(.overdraft, to: 1), by: "alice"),
      .operatorResponse(context: 7, .done(LogIndex(9))),
      .operatorResponse(context: 7, .refused(.behind)),
      .operatorResponse(
        context: 7, .notUpgraded(LevelShortfall(needed: 3, member: NodeID(2), announced: 2))),
    ]
  }

  /// The frames that contain batches, with uncompressed records that can be mutated freely.
  private static var storedBatches: [[UInt8]] {
    [kindAppend, kindBatches].map { kind in
      var writer = ByteWriter()
      writer.integer(kind)
      if kind == kindAppend {
        for field in [3, 4, 2, 3] as [UInt64] { writer.integer(field) }
      } else {
        writer.integer(request.first.rawValue)
        writer.integer(request.last.rawValue)
        writer.integer(UInt8(0))
      }
      writer.integer(UInt32(batches.count))
      for batch in batches {
        let bytes = Samples.stored(batch)
        writer.integer(UInt32(bytes.count))
        writer.append(contentsOf: bytes)
      }
      return writer.bytes
    }
  }
}
