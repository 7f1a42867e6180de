package import Bytes
package import ClockSync
package import HybridTime
package import Raft
package import SegmentLog

/// A message between two nodes that have admitted each other (``PeerGreeting``).
package enum PeerMessage: Sendable {
  /// A consensus message without entries.
  case raft(RaftMessage)
  /// An append request with its batches: one for each term in `request.entryTerms`.
  case append(AppendRequest, batches: [Batch])
  /// Events for the leader's log, which clients sent to the sender or the sender itself created.
  case forward(ForwardedEvents)
  /// The leader refuses these events; the sender must answer its clients.
  case forwardRefused(ForwardRefusal)
  /// An operator's request that the sender passes on to the leader. `context` is the sender's ID
  /// for it, and `by` is its principal or empty.
  case operatorRequest(context: UInt64, OperatorRequest, by: String = "")
  /// The leader's answer to an operator's request.
  case operatorResponse(context: UInt64, OperatorResult)
  /// The digest of the sender's ledger after it applied the batch at `index`.
  case digest(index: LogIndex, Digest256)
  /// The sender no longer communicates with the recipient and closes the connection.
  case refused(PeerRefusal)
  /// A request of a damaged node for batches.
  case batchesRequest(BatchesRequest)
  /// The answer to a request for batches.
  case batches(BatchesAnswer)
  /// Asks for the recipient's time (clock synchronization).
  case clockRequest(nonce: UInt64)
  /// The answer to a clock request.
  case clockResponse(PeerClockAnswer)
  /// A checkpoint of the sender's log with the sender's signature.
  case checkpoint(SignedCheckpoint)
  /// The newest checkpoint known to the sender that the recipient has signed, with the recipient's
  /// signatures only. If the recipient's log ends before it, the recipient runs on an old copy of
  /// its data directory.
  case signedByRecipient(SignedCheckpoint)
  /// The signed changes of members that the sender keeps, as text.
  case succession([UInt8])
  /// A request for a part of a file of results.
  case resultsRequest(ResultsPart)
  /// The bytes of that part. They are fewer at the end of the file, and none without the file.
  case results(ResultsPart, [UInt8])
  /// The sender's restore marks, and whether it owes one.
  case history(PeerHistory)
}

/// A part of the file with the results of a segment. The file is the same on all nodes.
package struct ResultsPart: Hashable, Sendable {
  /// Bytes of a part.
  package static let byteCount = 256 << 10

  /// The segment's events.
  package let events: ClosedRange<EventSequence>
  /// The position of the part in the file, from 0.
  package let number: UInt32

  /// The part at a position.
  package init(of events: ClosedRange<EventSequence>, number: UInt32) {
    (self.events, self.number) = (events, number)
  }

  /// Its first byte in the file.
  package var offset: UInt64 { UInt64(number) * UInt64(Self.byteCount) }

  func encode(into writer: inout ByteWriter) {
    writer.integer(events.lowerBound.rawValue)
    writer.integer(events.upperBound.rawValue)
    writer.integer(number)
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let first = EventSequence(try reader.integer(UInt64.self, in: bytes))
    let last = EventSequence(try reader.integer(UInt64.self, in: bytes))
    guard first <= last else { throw .invalidField("results.events", offset: reader.offset) }
    self.init(of: first...last, number: try reader.integer(UInt32.self, in: bytes))
  }
}

/// A checkpoint with a node's signatures, as sent to the other nodes.
package struct SignedCheckpoint: Hashable, Sendable {
  /// Most bytes of the note.
  package static let noteByteCountMax = 4096

  /// The checkpoint, signed with the key that the sender has proved (C2SP signed-note).
  package let note: String

  /// A message with this note.
  ///
  /// Precondition: the note has at most ``noteByteCountMax`` bytes.
  package init(note: String) {
    precondition(note.utf8.count <= Self.noteByteCountMax, "the note exceeds its limit")
    self.note = note
  }
}

/// Encoded event records that a node sends to the leader.
package struct ForwardedEvents: Hashable, Sendable {
  /// The term in which the receiver is the leader. Later it drops the events: it may have refused
  /// another copy of them, and told so, before it was restarted.
  package var term: Term
  /// Number of records.
  package var count: Int
  /// The records as in the log, one after the other.
  package var records: [UInt8]
  /// Whether some records may have been sent before. The leader then checks whether they are
  /// already in its ledger.
  package var mayRepeat: Bool
  /// What a check of the records has shown; nil if there was none, or if it has failed.
  private(set) var summary: ForwardedSummary?

  /// Checks the records now, so that the replica need not do it.
  package mutating func checkRecords() { summary = try? ForwardedSummary(self) }

  /// Events with these fields. `records` must contain exactly `count` records.
  package init(term: Term, count: Int, records: [UInt8], mayRepeat: Bool) {
    self.term = term
    self.count = count
    self.records = records
    self.mayRepeat = mayRepeat
  }
}

/// Why a leader refused forwarded events.
package enum ForwardRefusalReason: UInt8, Sendable {
  /// The sender's hybrid time is ahead of the leader's clock by more than the limit.
  case clockAhead = 1
  /// A record is not canonical or needs a higher feature level, which is a bug in the sender.
  case malformed = 2
  /// The leader's disk is short of free space.
  case diskFull = 3
  /// The log says already that no event as old as these follows
  /// (``SegmentLog/BatchFields/closed``). Their clients must send them again, so that they get new
  /// stamps.
  case late = 4
}

/// Forwarded payments that the leader refused, as a range of hybrid times. If it refused a frame
/// with clock reports only, the range is the time of one of them.
package struct ForwardRefusal: Hashable, Sendable {
  /// The lowest hybrid time of the refused payments.
  package var first: HybridTimestamp
  /// The highest hybrid time of the refused payments.
  package var last: HybridTimestamp
  /// The reason for the refusal.
  package var reason: ForwardRefusalReason

  /// A refusal of the events with hybrid times from `first` through `last`.
  package init(first: HybridTimestamp, last: HybridTimestamp, reason: ForwardRefusalReason) {
    self.first = first
    self.last = last
    self.reason = reason
  }
}
