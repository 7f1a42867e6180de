import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

@Suite struct PeerFrameTests {
  private static let stamp = Stamp(
    reading: ClockReading(
      rawNanoseconds: 5, correctionNanoseconds: -3, boundNanoseconds: 9, epoch: 2,
      status: .holdover, reference: .cluster),
    hybrid: HybridTimestamp(wallNanoseconds: 2, logical: 1), node: NodeID(3))

  static func batch(_ index: UInt64, records: [UInt8], count: Int) throws -> Batch {
    var builder = BatchBuilder()
    return try builder.build(
      BatchFields(
        startsSegment: index == 1, index: LogIndex(index), term: Term(2),
        firstSequence: EventSequence(index), count: count, commit: .zero, stamp: stamp,
        correctedMin: 2, correctedMax: 2, hybridMax: stamp.hybrid, previousHash: .zero),
      records: records)
  }

  static func record(_ number: UInt64) -> [UInt8] {
    var writer = ByteWriter()
    draft(number).encode(stamp: stamp, into: &writer)
    return writer.bytes
  }

  static func messages() throws -> [PeerMessage] {
    let entry = EntryID(index: LogIndex(4), term: Term(2))
    let append = AppendRequest(
      term: Term(3), previous: entry, commit: LogIndex(3), entryTerms: [Term(2), Term(2)])
    let reading = stamp.hybrid
    return [
      .raft(.preVoteRequest(term: Term(7), last: entry)),
      .raft(.preVoteResponse(term: Term(7), granted: true)),
      .raft(.voteRequest(term: Term(7), last: entry, transfer: true)),
      .raft(.voteResponse(term: Term(7), granted: false)),
      .raft(.appendResponse(AppendResponse(term: Term(3), outcome: .accepted(match: LogIndex(9))))),
      .raft(
        .appendResponse(
          AppendResponse(
            term: Term(3),
            outcome: .rejected(
              hint: AppendHint(
                previous: LogIndex(4), cause: .conflict(term: Term(1), first: LogIndex(2))))))),
      .raft(
        .appendResponse(
          AppendResponse(
            term: Term(3),
            outcome: .rejected(
              hint: AppendHint(previous: LogIndex(4), cause: .logEnd(last: entry)))))),
      .raft(.heartbeatRequest(term: Term(3), commit: LogIndex(2), round: 8)),
      .raft(.heartbeatResponse(term: Term(3), round: 8, promisedTicks: 30)),
      .raft(.timeoutNow(term: Term(3))),
      .checkpoint(
        SignedCheckpoint(
          note: "syncpay/log\n7\nAAAA\n\n\u{2014} syncpay/log AAAA\n")),
      .refused(.notAMember),
      .history(PeerHistory()),
      .resultsRequest(ResultsPart(of: EventSequence(3)...EventSequence(9), number: 1)),
      .results(ResultsPart(of: EventSequence(3)...EventSequence(9), number: 1), [1, 2]),
      .signedByRecipient(SignedCheckpoint(note: "a\n")), .succession(Array("steps\n".utf8)),
      .append(
        append,
        batches: [
          try batch(5, records: record(1), count: 1), try batch(6, records: [], count: 0),
        ]),
      .forward(ForwardedEvents(term: Term(4), count: 1, records: record(2), mayRepeat: true)),
      .forwardRefused(ForwardRefusal(first: reading, last: reading, reason: .clockAhead)),
      .clockRequest(nonce: 77),
      .clockResponse(
        PeerClockAnswer(
          nonce: 77, receiveNanoseconds: 1, transmitNanoseconds: 2,
          claim: PeerClockClaim(
            correctionNanoseconds: -1, boundNanoseconds: 3, status: .synchronized,
            reference: .external, isDirect: true))),
    ]
  }

  @Test func `every message survives encoding and decoding`() throws {
    var opener = BatchOpener()
    for message in try Self.messages() {
      var first = ByteWriter()
      PeerFrame.encode(message, into: &first)
      let frame = Array(first.bytes.dropFirst(4))
      let length = first.bytes.withUnsafeBytes { $0.loadUnaligned(as: UInt32.self) }
      #expect(Int(length) == frame.count)
      let decoded = try PeerFrame.decode(frame.span.bytes, opener: &opener)
      var second = ByteWriter()
      PeerFrame.encode(decoded, into: &second)
      #expect(first.bytes == second.bytes)
    }
  }

  @Test func `the work of a frame is judged by its records, not by its compressed length`() throws {
    let records = Array(repeatElement(Self.record(1), count: 200).joined())
    let batches = try (5...6).map { try Self.batch($0, records: records, count: 200) }
    let request = AppendRequest(
      term: Term(3), previous: EntryID(index: LogIndex(4), term: Term(2)), commit: .zero,
      entryTerms: [Term(2), Term(2)])
    func hasRecords(above limit: Int, _ message: PeerMessage) -> Bool {
      var writer = ByteWriter()
      PeerFrame.encode(message, into: &writer)
      let frame = Array(writer.bytes.dropFirst(4))
      #expect(frame.count < records.count)
      return PeerFrame.hasRecords(above: limit, frame.span.bytes)
    }
    #expect(hasRecords(above: 2 * records.count - 1, .append(request, batches: batches)))
    #expect(!hasRecords(above: 2 * records.count, .append(request, batches: batches)))
    #expect(!hasRecords(above: 0, .raft(.heartbeatResponse(term: Term(3), round: 8))))
  }

  @Test func `small frames cannot make the receiver allocate much memory`()
    throws
  {
    // One record of kind 0.
    let length = UInt32(SegmentFormat.recordsByteCountMax - 4).littleEndian
    let records = withUnsafeBytes(of: length) { $0 + [UInt8](repeating: 0, count: Int(length)) }
    let batch = try Self.batch(1, records: records, count: 1)
    let batches = try [batch] + (2...40).map { try Self.batch($0, records: records, count: 1) }
    let request = AppendRequest(
      term: Term(3), previous: EntryID(index: .zero, term: .zero), commit: .zero,
      entryTerms: batches.map(\.header.term))
    var opener = BatchOpener()
    var whole = ByteWriter()
    PeerFrame.encode(.append(request, batches: batches), into: &whole)
    #expect(whole.count < 1 << 20)
    #expect(throws: PeerFrameError.entryCountInvalid(40)) {
      try PeerFrame.decode(Array(whole.bytes.dropFirst(4)).span.bytes, opener: &opener)
    }
    #expect(AppendParts.countInOneFrame(batches[...]) == 30)
    var part = request
    part.entryTerms.removeLast(10)
    var writer = ByteWriter()
    PeerFrame.encode(.append(part, batches: Array(batches.prefix(30))), into: &writer)
    _ = try PeerFrame.decode(Array(writer.bytes.dropFirst(4)).span.bytes, opener: &opener)
  }

  @Test func `a greeting cannot use up the start numbers`() throws {
    for (start, isTaken) in [
      (PeerIdentity.startMax, true), (PeerIdentity.startMax + 1, false), (.max, false),
    ] {
      let greeting = PeerGreeting(
        cluster: ClusterID(name: "a"), node: NodeID(2), recipient: NodeID(1),
        identity: PeerIdentity(directoryID: 7, start: start, publicKey: (0..<32).map { UInt8($0) }),
        session: 9, members: EventSequence(10), nonce: (0..<32).map { UInt8($0) })
      var writer = ByteWriter()
      PeerFrame.encode(.greeting(greeting), into: &writer)
      let decoded = try? PeerFrame.decodeGreeting(Array(writer.bytes.dropFirst(4)).span.bytes)
      #expect((decoded != nil) == isTaken)
    }
  }

  @Test func `greeting frames survive encoding, and other frames are refused`()
    throws
  {
    let greeting = PeerGreeting(
      cluster: ClusterID(name: "a"), node: NodeID(2), recipient: NodeID(1),
      identity: PeerIdentity(directoryID: 7, start: 8, publicKey: (0..<32).map { UInt8($0) }),
      session: 9, members: EventSequence(10), nonce: (0..<32).map { UInt8($0 + 100) })
    let signed = SignedGreetings(
      transcript: (0..<200).map { UInt8($0) }, firstByteCount: 90, isDialler: true,
      signature: (0..<64).map { UInt8($0) })
    let frames: [GreetingFrame] = [
      .greeting(greeting), .proof((0..<64).map { UInt8($0) }), .succession([1, 2, 3]),
      .refusal(.oldCopy, signed), .refusal(.notAMember, nil), .admitted,
    ]
    for frame in frames {
      var writer = ByteWriter()
      PeerFrame.encode(frame, into: &writer)
      let bytes = Array(writer.bytes.dropFirst(4))
      #expect(try PeerFrame.decodeGreeting(bytes.span.bytes) == frame)
      if case .succession = frame { continue }
      #expect(bytes.count <= PeerFrame.greetingByteCountMax)
      for end in 0..<bytes.count {
        if case .refusal = frame, end == 2 { continue }  // The proof in a refusal is optional.
        #expect(throws: PeerFrameError.self) {
          try PeerFrame.decodeGreeting(Array(bytes[..<end]).span.bytes)
        }
      }
    }
    // A later version may have more fields. Frames of admitted peers are not valid before
    // admission.
    var writer = ByteWriter()
    PeerFrame.encode(frames[0], into: &writer)
    let longer = Array(writer.bytes.dropFirst(4)) + [1, 2, 3]
    #expect(try PeerFrame.decodeGreeting(longer.span.bytes) == frames[0])
    writer = ByteWriter()
    PeerFrame.encode(.clockRequest(nonce: 1), into: &writer)
    let other = Array(writer.bytes.dropFirst(4))
    #expect(throws: PeerFrameError.notAGreeting) { try PeerFrame.decodeGreeting(other.span.bytes) }
  }

  @Test func `frames cut short or changed are refused and never trap`() throws {
    var opener = BatchOpener()
    let seed: UInt64 = .random(in: 0 ... .max)
    var generator = SeededGenerator(seed: seed)
    for message in try Self.messages() {
      var writer = ByteWriter()
      PeerFrame.encode(message, into: &writer)
      let frame = Array(writer.bytes.dropFirst(4))
      for end in 0..<frame.count {
        let cut = Array(frame[..<end])
        if case .forward = message, end > 6 { continue }  // Records are checked by the leader.
        if case .succession = message, end > 0 { continue }  // The recipient checks steps.
        if case .results = message, end > 20 { continue }  // And the whole file.
        #expect(throws: PeerFrameError.self, "seed \(seed)") {
          try PeerFrame.decode(cut.span.bytes, opener: &opener)
        }
      }
      for _ in 0..<300 {
        var changed = frame
        for _ in 0...Int.random(in: 0..<4, using: &generator) {
          changed[Int.random(in: 0..<changed.count, using: &generator)] = UInt8.random(
            in: 0 ... .max, using: &generator)
        }
        _ = try? PeerFrame.decode(changed.span.bytes, opener: &opener)
      }
    }
  }

  @Test func `forwarded records are checked one by one by the leader`() throws {
    let records = Self.record(1) + Self.record(2)
    let parsed = try ForwardedRecords(records: records, count: 2)
    #expect(parsed.records.count == 2)
    func summary(_ count: Int, _ records: [UInt8]) throws -> ForwardedSummary {
      try ForwardedSummary(
        ForwardedEvents(term: Term(1), count: count, records: records, mayRepeat: false))
    }
    let times = try summary(2, records).times
    let stamps = parsed.records.map(\.stamp.hybrid)
    #expect(times.hybridMin == stamps.min() && times.hybridMax == stamps.max())
    #expect(throws: DecodeError.self) { try ForwardedRecords(records: records, count: 3) }
    #expect(throws: DecodeError.self) { try summary(3, records) }
    for end in 1..<records.count where end != Self.record(1).count {
      let part = Array(records[..<end])
      #expect(throws: DecodeError.self) { try ForwardedRecords(records: part, count: 2) }
      #expect(throws: DecodeError.self) { try summary(2, part) }
    }
  }
}
