import LedgerRecords
import Bytes
import Evidence
import HybridTime
import Ledger

/// Fuzzing of a batch's records with all event decoders and the ledger.
enum RecordFuzzing {
  /// Decodes the records unchanged, then again with corrected lengths.
  static func run(_ bytes: [UInt8]) {
    check(bytes)
    let fitted = withFittingLengths(bytes)
    if fitted != bytes { check(fitted) }
  }

  /// Checks a record that a node has made from a request: every reader must accept it.
  static func requireAccepted(_ record: [UInt8]) {
    var ledger = LedgerState(seed: 1)
    precondition(apply(record, 1, to: &ledger), "the ledger accepts the record of a request")
    check(record)
  }

  private static func check(_ bytes: [UInt8]) {
    let span = bytes.span.bytes
    var cursor = RecordCursor(span)
    var events: [any EventContent] = []
    var count = 0
    var isCanonical = true
    var end = 0
    while let record = try? cursor.next(in: span) {
      precondition(record.bytes.lowerBound == end, "records are contiguous")
      end = record.bytes.upperBound
      count += 1
      if let event = decode(record, bytes) { events.append(event) } else { isCanonical = false }
    }
    let isWalked = end == bytes.count
    var leaves = EventLeaves()
    var list: Digest256Hasher? = Digest256Hasher()
    let areLeaves = leaves.hash(span, count: count, into: &list)
    precondition(areLeaves == isWalked, "the tree has the same leaves as the cursor has records")
    var ledger = LedgerState(seed: 1)
    let isApplied = apply(bytes, count, to: &ledger)
    precondition(
      isApplied == (isWalked && isCanonical), "the ledger accepts exactly what the decoders accept")
    if isApplied { checkLedger(ledger, events) }
  }

  /// Decodes one record and checks that its encoding is unique.
  private static func decode(_ record: Record, _ bytes: [UInt8]) -> (any EventContent)? {
    let span = bytes.span.bytes
    guard let event = try? record.content(in: span) else { return nil }
    var writer = ByteWriter()
    event.encode(into: &writer)
    precondition(writer.bytes[...] == bytes[record.bytes], "an event has exactly one encoding")
    precondition(writer.count <= Record.byteCountMax, "a record is within its size limit")
    precondition(
      (try? record.stamp(in: span)) == event.stamp, "the stamp decoded alone is the event's stamp")
    precondition(
      ((try? LogEvent(record, in: span)) == nil) == (type(of: event).writer == .journal),
      "an event belongs either to the log or to a journal")
    if let view = try? ClientRecord(record, in: span) { checkID(view.id(in: span)) }
    return event
  }

  private static func checkID(_ id: TransactionID) {
    let text = id.bytes
    guard let again = try? TransactionID(validating: text.span.bytes) else {
      preconditionFailure("the text of an id is a valid id")
    }
    precondition(again == id, "the text of an id parses to the same id")
  }

  private static func apply(
    _ bytes: [UInt8], _ count: Int, to ledger: inout LedgerState
  ) -> Bool {
    var outcomes: [Outcome] = []
    do throws(LedgerError) {
      try ledger.apply(
        BatchContext(
          firstSequence: EventSequence(1), count: UInt64(count), hash: .zero,
          stamp: Samples.stamp(0)), records: bytes.span.bytes, outcomes: &outcomes)
    } catch {
      return false
    }
    precondition(outcomes.count == count, "every event has an outcome")
    return true
  }

  /// Checks that the cluster state derived from the events survives encoding in a snapshot.
  private static func checkLedger(_ ledger: borrowing LedgerState, _ events: [any EventContent]) {
    var facts = ClusterFacts()
    for (offset, event) in events.enumerated() {
      event.change(&facts, at: EventSequence(UInt64(offset) + 1))
    }
    // This one depends on the outcomes of closings.
    facts.closedThrough = ledger.cluster.closedThrough
    precondition(facts == ledger.cluster, "the ledger has the cluster state given by the events")
    var writer = ByteWriter()
    facts.encode(into: &writer)
    guard let again = try? ClusterFacts(decoding: writer.bytes.span.bytes) else {
      preconditionFailure("encoded cluster state can be decoded")
    }
    precondition(again == facts, "encoded cluster state decodes to the same value")
  }

  /// Replaces each record length that is impossible by the largest possible one.
  private static func withFittingLengths(_ bytes: [UInt8]) -> [UInt8] {
    var bytes = bytes
    var offset = 0
    while offset + 4 <= bytes.count {
      let room = min(bytes.count - offset, Record.byteCountMax) - 4
      var length = (0..<3).reduce(0) { $0 | Int(bytes[offset + $1]) << (8 * $1) }
      if length > room {
        length = room
        for place in 0..<3 {
          bytes[offset + place] = UInt8(truncatingIfNeeded: length >> (8 * place))
        }
      }
      offset += 4 + length
    }
    return bytes
  }
}

/// Records of every kind, alone and combined.
enum RecordSeeds {
  static var all: [[UInt8]] {
    let events = Samples.events
    let payments = Samples.records(Array(events[..<4]))
    return events.map { Samples.records([$0]) } + [
      Samples.records(events), payments + payments,
      payments + Samples.records([reused]),
    ]
  }

  /// A different payment with the id of the first sample.
  private static var reused: Payment {
    Payment(draft: Samples.draft(amount: "7"), stamp: Samples.stamp(3))
  }
}
