package import Audit
import Bytes
import HybridTime
import Ledger
package import LedgerRecords
import Reports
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

  let id: TransactionID
  /// The request that decided the operation; nil if the log has none.
  fileprivate(set) var decided: (event: LoggedEvent, moment: PaymentMoment)?
  fileprivate(set) var related: [(event: LoggedEvent, relation: Relation)] = []
  /// The number of further related events and refusals.
  fileprivate(set) var omittedCount: Int = 0
  /// The refusals of requests with the id, from the nodes' journals.
  fileprivate(set) var refusals: [NodeEvent] = []
  fileprivate(set) var journalCount: Int = 0
  /// Nil if the log has no such operation.
  fileprivate(set) var surroundings: Surroundings?
  /// Nil unless the operation was rejected because of an account.
  fileprivate(set) var cause: RejectionCause?
  /// What restores may have done to an operation that the log lacks.
  fileprivate(set) var restoreNotes: [String] = []
  let statement: CommittedStatement
  fileprivate(set) var provenance: Provenance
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
    if let first = try firstRequests(of: [id], through: lastIndex).first {
      var originals: Set<TransactionID> = []
      var start: LogIndex = first.index
      var open: Set<TransactionID> = first.operation.referencedIDs
      // An annotation of a refund of a capture of a hold needs three rounds.
      for _ in 0..<4 where !open.isEmpty {
        originals.formUnion(open)
        let found = try firstRequests(of: open, through: first.index)
        start = min(start, found.first?.index ?? start)
        open = Set(found.flatMap(\.operation.referencedIDs)).subtracting(originals)
      }
      // A request that refers to an operation may have overtaken it.
      if let hybrid = header(at: start)?.stamp.hybrid {
        let before: Int64 = hybrid.wallNanoseconds.minus(TimeModel.flightNanosecondsMax)
        start = min(start, firstBatch(era: hybrid.era, wallNanoseconds: before))
      }
      let parts: [ClosedRange<LogIndex>] = try batches(about: originals.union([id]), from: start)
      let members: MembershipChange? = try readFamily(
        of: originals.subtracting([id]), in: parts, into: &made)
      if let event = made.decided?.event {
        let found: Surroundings = try surroundings(of: event, members: members)
        made.surroundings = found
        made.decided = (event, found.moment)
        made.cause = try cause(ofRejected: event, related: made.related.map(\.event))
      }
    } else {
      made.restoreNotes = try restoreNotes(about: id)
    }
    made.provenance = provenance(through: lastIndex)
    return made
  }

  private func firstRequests(
    of ids: Set<TransactionID>, through limit: LogIndex
  ) throws(AuditError) -> [(operation: ClientOperation, index: LogIndex)] {
    var open: Set<TransactionID> = ids
    var found: [(operation: ClientOperation, index: LogIndex)] = []
    for part in stretches(of: ids.map { .id($0.indexedBytes) }) where !open.isEmpty {
      try forEachBatch(from: part.lowerBound, through: min(part.upperBound, limit)) {
        header, records in
        var cursor = RecordCursor(records)
        while let record = try? cursor.next(in: records) {
          guard let client = try? ClientRecord(record, in: records),
            open.remove(client.id(in: records)) != nil
          else { continue }
          found.append((client.operation(in: records), header.index))
        }
        return open.isEmpty ? .stop : .proceed
      }
    }
    return found
  }

  /// Returns the batches with a request that has one of the ids, that refers to such a request, or
  /// that ends its hold. It does not look at outcomes, so some of them may be unrelated.
  private func batches(
    about given: Set<TransactionID>, from start: LogIndex
  ) throws(AuditError) -> [ClosedRange<LogIndex>] {
    var ids: Set<TransactionID> = given
    var sequences: Set<EventSequence> = []
    var found: [ClosedRange<LogIndex>] = []
    var canExpire: Bool = false
    var next: LogIndex = start
    func take(_ header: BatchHeader, _ records: borrowing RawSpan) {
      var cursor = RecordCursor(records)
      var sequence: EventSequence = header.firstSequence
      while let record = try? cursor.next(in: records) {
        defer { sequence = sequence.next }
        if let client = try? ClientRecord(record, in: records) {
          let isNamed: Bool = given.contains(client.id(in: records))
          guard isNamed || !record.isPayment else { continue }
          let operation: ClientOperation = client.operation(in: records)
          guard isNamed || !operation.referencedIDs.isDisjoint(with: ids) else { continue }
          ids.insert(operation.id)
          sequences.insert(sequence)
          canExpire = canExpire || operation.members.contains { $0.newTimeoutSeconds != nil }
        } else {
          guard record.kind == .expiry, let expiry = try? HoldExpiry(record.body, in: records),
            sequences.contains(expiry.hold.sequence)
          else { continue }
        }
        found.append(header.index...header.index)
      }
      next = header.index.next
    }
    let subjects: [LookupSubject] =
      given.map { .id($0.indexedBytes) } + [.account(ClientOperation.unnamedAccounts)]
    for part in stretches(of: subjects) where !canExpire && part.upperBound >= next {
      try forEachBatch(from: max(part.lowerBound, next), through: part.upperBound) {
        take($0, $1)
        return .proceed
      }
    }
    // No index has the expiries.
    try forEachBatch(from: next, through: canExpire ? lastIndex : .zero) {
      take($0, $1)
      return .proceed
    }
    return found.united
  }

  /// Reads the outcomes of the operation, its originals, and all that refers to one of them.
  /// Returns the cluster's members.
  private func readFamily(
    of originals: Set<TransactionID>, in parts: [ClosedRange<LogIndex>],
    into made: inout Explanation
  ) throws(AuditError) -> MembershipChange? {
    var members: MembershipChange?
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
    _ = try replay(parts: parts, listing: .all) { header, records, outcomes, ledger in
      members = ledger.cluster.membership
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
    return members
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
