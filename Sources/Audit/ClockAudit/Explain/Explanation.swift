package import Audit
import Bytes
import HybridTime
import Ledger
package import LedgerRecords
import SegmentLog

/// What happened to the operation with one id, and what went on around it.
package struct Explanation: Sendable {
  /// How another event relates to the operation.
  enum Relation: String, Sendable {
    /// A later request with the same id.
    case retry
    /// A hold or a payment that the operation refers to, directly or through another one.
    case original
    /// An operation that refers to it, or to one of those.
    case related
    case expiry
  }

  /// The most related events and refusals that are listed.
  static let listedCountMax: Int = 1000
  /// How far before and after the operation elections and clocks are reported, in nanoseconds.
  static let nearNanoseconds: Int64 = 60_000_000_000

  let id: TransactionID
  /// The request that decided the operation; nil if the log has none.
  fileprivate(set) var decided: (event: LoggedEvent, moment: PaymentMoment)?
  fileprivate(set) var related: [(event: LoggedEvent, relation: Relation)] = []
  /// The number of further related events and refusals.
  fileprivate(set) var omittedCount: Int = 0
  /// The refusals of requests with the id, from the nodes' journals.
  fileprivate(set) var refusals: [NodeEvent] = []
  fileprivate(set) var journalCount: Int = 0
  /// The first batch of each new term nearby.
  fileprivate(set) var elections: [(stamp: Stamp, term: Term)] = []
  fileprivate(set) var episodes: [ClockEpisode] = []
  /// Sentences about steps and contradictions that concern its time.
  fileprivate(set) var timeNotes: [String] = []
  let statement: CommittedStatement
  let provenance: Provenance
}

extension AgreedLog {
  /// Collects what the logs and journals say about the operation with an id.
  package func explain(_ id: TransactionID) throws(AuditError) -> Explanation {
    try requireBeginning()
    try requireEnd()
    var made = Explanation(
      id: id, statement: statement(isPendingShown: true), provenance: provenance(through: lastIndex)
    )
    readRefusals(into: &made)
    guard let first = try firstRequests(of: [id], through: lastIndex).first else { return made }
    var originals: Set<TransactionID> = []
    var open: Set<TransactionID> = first.operation.referencedIDs
    // Each pass reads the log again. An annotation of a refund of a capture of a hold needs three.
    for _ in 0..<4 where !open.isEmpty {
      originals.formUnion(open)
      open = Set(
        try firstRequests(of: open, through: first.index).flatMap(\.operation.referencedIDs)
      )
      .subtracting(originals)
    }
    try readFamily(of: originals.subtracting([id]), into: &made)
    if let event = made.decided?.event { try readSurroundings(of: event, into: &made) }
    return made
  }

  private func firstRequests(
    of ids: Set<TransactionID>, through limit: LogIndex
  ) throws(AuditError) -> [(operation: ClientOperation, index: LogIndex)] {
    var open: Set<TransactionID> = ids
    var found: [(operation: ClientOperation, index: LogIndex)] = []
    try forEachBatch(through: limit) { header, records in
      var cursor = RecordCursor(records)
      while let record = try? cursor.next(in: records) {
        guard let client = try? ClientRecord(record, in: records),
          open.remove(client.id(in: records)) != nil
        else { continue }
        found.append((client.operation(in: records), header.index))
      }
      return open.isEmpty ? .stop : .proceed
    }
    return found
  }

  /// Replays the log for the operation, its originals, and all that refers to one of them.
  private func readFamily(
    of originals: Set<TransactionID>, into made: inout Explanation
  ) throws(AuditError) {
    var ids: Set<TransactionID> = originals.union([made.id])
    var sequences: Set<EventSequence> = []
    func relation(of event: AppliedEvent, _ records: borrowing RawSpan, to target: TransactionID)
      -> Explanation.Relation?
    {
      guard let client = event.client(in: records) else {
        return event.expiredHold(in: records).flatMap {
          sequences.contains($0.sequence) ? .expiry : nil
        }
      }
      let id: TransactionID = client.id(in: records)
      if id == target { return .retry }
      guard event.outcome.original == .zero else { return nil }
      if originals.contains(id) { return .original }
      let refers: Bool =
        !event.record.isPayment
        && !client.operation(in: records).referencedIDs.isDisjoint(with: ids)
      return refers ? .related : nil
    }
    _ = try replay(through: lastIndex, listing: .all) { header, records, outcomes, ledger in
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        guard let relation = relation(of: event, records, to: made.id) else { continue }
        let isDecision: Bool = relation == .retry && made.decided == nil
        guard isDecision || made.related.count < Explanation.listedCountMax else {
          made.omittedCount += 1
          continue
        }
        let logged = LoggedEvent(event, of: header, records, ledger)
        if let id = logged.operation?.id { ids.insert(id) }
        sequences.insert(event.sequence)
        if isDecision {
          made.decided = (logged, PaymentMoment(logged.stamp, batchStamp: header.stamp))
        } else {
          made.related.append((logged, relation))
        }
      }
      return .proceed
    }
  }

  /// Reads the elections and the clocks near an event, and what the log proves about its time.
  private func readSurroundings(
    of event: LoggedEvent, into made: inout Explanation
  ) throws(AuditError) {
    let closed: Int64 = event.batchStamp.correctedNanoseconds
    let near: ClosedRange<Int64> = (closed...closed).widened(by: Explanation.nearNanoseconds)
    let found: ClosedRange<LogIndex> =
      batches(during: near.lowerBound..<near.upperBound, through: lastIndex)?
      .hull(event.index...event.index) ?? event.index...event.index
    let model: TimeModel = try timeModel(from: found.lowerBound, through: lastIndex)
    var term: Term = base.place(found.lowerBound.previous)?.term ?? .zero
    var finders: [NodeID: EpisodeFinder] = [:]
    try forEachBatch(from: found.lowerBound, through: found.upperBound) { header, records in
      defer { term = header.term }
      guard header.stamp.hybrid.era == event.batchStamp.hybrid.era else { return .proceed }
      // The first leader of a log has replaced none.
      if header.term > term, term > .zero { made.elections.append((header.stamp, header.term)) }
      guard !model.steps.contains(where: { $0.discredits(header.stamp) }) else { return .proceed }
      var cursor = RecordCursor(records)
      while let record = try? cursor.next(in: records), let stamp = try? record.stamp(in: records) {
        finders[stamp.node, default: EpisodeFinder()].take(
          SkewSample(stamp, sequence: .zero, isPayment: record.isFromClient))
      }
      return .proceed
    }
    made.episodes = finders.sorted { $0.key < $1.key }.flatMap(\.value.episodes)
    let moment: PaymentMoment = model.moment(of: event.stamp, batchStamp: event.batchStamp)
    made.decided = (event, moment)
    made.timeNotes =
      model.steps.filter {
        $0.events.contains(event.sequence) || near.contains($0.stamp.correctedNanoseconds)
      }
      .map(\.sentence) + model.contradictions.filter { $0.times.overlaps(near) }.sentences
  }

  private func readRefusals(into made: inout Explanation) {
    let readers: [JournalReader<Files>] = journalReaders()
    made.journalCount = readers.count
    for reader in readers {
      while reader.nextBatch({ _, records in
        var cursor = RecordCursor(records)
        while let record = try? cursor.next(in: records) {
          guard record.kind == .nodeEvent, let event = try? NodeEvent(record.body, in: records),
            event.topic == .paymentRefused, event.id == made.id
          else { continue }
          if made.refusals.count < Explanation.listedCountMax {
            made.refusals.append(event)
          } else {
            made.omittedCount += 1
          }
        }
      }) {}
      for sentence in reader.notes { note(sentence) }
    }
    made.refusals.sort { $0.stamp.correctedNanoseconds < $1.stamp.correctedNanoseconds }
  }
}

extension ClientOperation {
  /// The ids of the operations that it or its legs refer to.
  fileprivate var referencedIDs: Set<TransactionID> {
    Set(members.flatMap(\.references).map(\.id)).subtracting([id])
  }
}
