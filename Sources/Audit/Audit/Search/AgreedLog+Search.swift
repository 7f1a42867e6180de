import LedgerRecords
import Books
package import Bytes
import HybridTime
import Ledger
import Reports
import SegmentLog

extension AgreedLog {
  /// Calls `visit` with the sequence of each matching operation up to a batch, in any order.
  package func forEachOperation(
    matching filter: EventFilter, through last: LogIndex, _ visit: @escaping (EventSequence) -> Void
  ) throws(AuditError) {
    let rest: [FoundEvent] = try operations(
      matching: filter, limit: .max, newestFirst: false, through: last, instead: visit)
    for event in rest { visit(event.sequence) }
  }

  /// Returns the first or last `limit` matching operations up to a batch. It replays the log, and
  /// remembers the operations whose searched reference or metadata later ones can inherit. Those
  /// that match at once are passed to `instead`, if it is given.
  func operations(
    matching wanted: EventFilter, limit: Int, newestFirst: Bool, through last: LogIndex,
    instead: ((EventSequence) -> Void)? = nil
  ) throws(AuditError) -> [FoundEvent] {
    let filter: OperationFilter = wanted.operations
    let texts = Set(filter.clauses.joined().filter(\.isText))
    let times = TimeSelection(filter.period, steps: try eraSteps(through: lastIndex))
    // Changes of the cluster have a principal, and nothing else that a search can ask for.
    let wantsChanges: Bool = wanted.principal != nil && filter.clauses.isEmpty
    var found = [FoundEvent]()
    var originals = Originals()
    // Whether these operations match depends on the accounts of the operations that they refer to.
    var undecided: [(decided: DecidedOperation, event: FoundEvent)] = []
    var relaxed: OperationFilter = filter
    relaxed.clauses.removeAll { $0.contains(where: \.isOfAccount) }
    var annotations = try AnnotationSearch(filter, in: self)
    // The record of a balancing payment has only its maximum, so its amount needs its entries.
    let hasAmount: Bool = filter.clauses.joined().contains { $0.kind == .amount }
    let end = try replay(through: last, listing: hasAmount ? .all : .stepped) {
      header, records, outcomes, ledger in
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        guard event.outcome.original == .zero, event.record.isFromClient || wantsChanges,
          let place = place(of: header)
        else { continue }
        let isInPeriod: Bool = times.contains(event.stamp(in: records), at: event.sequence)
        guard let operation = event.operation(in: records) else {
          guard isInPeriod, wanted.matches(event.record, in: records) else { continue }
          found.append(FoundEvent(event, at: place, records, ledger, times.steps))
          continue
        }
        var decided = DecidedOperation(
          operation, sequence: event.sequence, outcome: .init(event.outcome.rejection),
          entries: ledger.entries(of: event))
        var hasText = false
        if decided.outcome == .applied, !texts.isEmpty {
          decided.forEachTerm(originals) { hasText = hasText || texts.contains($0) }
        }
        if hasText { originals.add([operation]) }
        annotations.take(&decided, isInPeriod: isInPeriod, originals) {
          FoundEvent(event, at: place, records, ledger, times.steps)
        }
        guard isInPeriod, wanted.matches(event.record, in: records) else { continue }
        let isMatch: Bool = filter.matches(decided, originals)
        guard isMatch || !decided.attemptedNames.isEmpty && relaxed.matches(decided, originals)
        else { continue }
        if isMatch, let instead {
          instead(event.sequence)
        } else if isMatch {
          found.append(FoundEvent(event, at: place, records, ledger, times.steps))
        } else {
          undecided.append((decided, FoundEvent(event, at: place, records, ledger, times.steps)))
        }
      }
      if newestFirst, found.count / 2 > limit {
        found.removeFirst(found.count - limit)
        undecided.removeAll { $0.event.sequence < found[0].sequence }
      }
      return !newestFirst && found.count >= limit && !annotations.isWaiting ? .stop : .proceed
    }
    if newestFirst || found.count < limit { try requireEnd() }
    found += try decide(undecided, end.state) { filter.matches($0, originals) }
    found += annotations.found.filter { $0.matches(wanted) }
    found.sort { newestFirst ? $0.sequence > $1.sequence : $0.sequence < $1.sequence }
    return Array(found.prefix(limit))
  }

  private func place(of header: BatchHeader) -> (index: LogIndex, segment: SegmentID)? {
    base.place(header.index).map { (header.index, base.segments[$0.segment].id) }
  }

  /// Returns the events that match once they have the accounts of what they refer to.
  private func decide(
    _ undecided: [(decided: DecidedOperation, event: FoundEvent)], _ ledger: borrowing LedgerState,
    matches: (DecidedOperation) -> Bool
  ) throws(AuditError) -> [FoundEvent] {
    let referenced: Originals = try originals(
      through: undecided.last?.event.sequence ?? .zero,
      named: { _ in undecided.flatMap(\.decided.attemptedNames) })
    let raised = ledger.cluster.raisedToLevel8
    return undecided.compactMap { given, event in
      var decided: DecidedOperation = given
      decided.takeAttempts(from: referenced, raisedToLevel8: raised)
      return matches(decided) ? event : nil
    }
  }

  /// Replays the log up to the last of some events, and gives them their outcomes and steps. The
  /// record of an expiry names no account, so only a replay finds those of `account`. They are
  /// appended. With `isCut`, no events after the given ones are wanted.
  func replayed(_ given: [FoundEvent], addingExpiriesOf account: [UInt8]?, isCut: Bool)
    throws(AuditError) -> [FoundEvent]
  {
    let places = Dictionary(zip(given.map(\.sequence), given.indices)) { $1 }
    var found = given
    var reader = EventRowReader()
    let last: LogIndex = given.map(\.index).max() ?? .zero
    _ = try replay(through: account == nil || isCut ? last : lastIndex, listing: .stepped) {
      header, records, outcomes, ledger in
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        let row = reader.row(of: event, in: records, ledger)
        if event.record.kind == .expiry, let place = place(of: header),
          let account, row.steps.contains(where: { $0.concerns(account) })
        {
          var expiry = FoundEvent(event, at: place, records, ledger, [])
          expiry.row = row
          found.append(expiry)
        }
        guard let place = places[event.sequence] else { continue }
        found[place].row = row
        found[place].outcome = event.outcome.code
      }
      return .proceed
    }
    return found
  }
}

extension SegmentSearch {
  /// Returns the account that was searched, if expiries of its holds may belong among the found
  /// events. `lacksOlder` means that the search has not reached its earliest operations.
  func accountWithExpiries(_ subject: SearchSubject, _ found: [FoundEvent], lacksOlder: Bool)
    -> [UInt8]?
  {
    guard case .account(let name) = subject, let last = found.last else { return nil }
    if found.contains(where: \.canExpire) { return name }
    guard lacksOlder else { return nil }
    var search: SegmentSearch = self
    return (try? search.find(.expiry(from: last.sequence), limit: 1))?.isEmpty == true ? nil : name
  }
}

extension FoundEvent {
  /// Takes the event that `ledger` has just applied.
  fileprivate init(
    _ event: AppliedEvent, at place: (index: LogIndex, segment: SegmentID),
    _ records: borrowing RawSpan, _ ledger: borrowing LedgerState, _ steps: [EraStep]
  ) {
    let stamp: Stamp = event.stamp(in: records)
    self.init(
      sequence: event.sequence, index: place.index, segment: place.segment, stamp: stamp,
      record: records.extracting(event.record.bytes).withUnsafeBytes { [UInt8]($0) },
      outcome: event.outcome.code, row: EventRow(event, ledger),
      discredited: steps.interval(of: stamp, at: event.sequence))
  }

  fileprivate func matches(_ filter: EventFilter) -> Bool {
    let bytes: [UInt8] = record
    guard let first = try? Record(firstOf: bytes.span.bytes) else { return false }
    return filter.matches(first, in: bytes.span.bytes)
  }

  fileprivate var canExpire: Bool {
    let bytes: [UInt8] = record
    let operation: ClientOperation? = try? Record(firstOf: bytes.span.bytes)
      .detailedOperation(in: bytes.span.bytes)
    return operation?.members.contains { $0.newTimeoutSeconds != nil } ?? false
  }

  /// Whether the event's record alone would mislead: it has a limit instead of its amount, or is an
  /// expiry.
  var needsReplay: Bool {
    let bytes = record
    guard let first = try? Record(firstOf: bytes.span.bytes) else { return false }
    let operation = try? first.detailedOperation(in: bytes.span.bytes)
    return first.kind == .expiry || operation?.content.isBalancing == true
  }
}
