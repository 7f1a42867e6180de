package import LedgerRecords
package import Bytes

/// The entries of an account, as of one moment of the ledger. Any thread can read it while the
/// ledger continues; that reads files.
///
/// Of the open segment it has only the rows for the positions that it was made for.
package struct AccountHistory: Sendable {
  /// `segment` is 0 for the open one. For `earlier`, see ``RowLookup/found(_:earlier:)``.
  private typealias Row = (entries: [Entry], segment: Int, earlier: SegmentLinks?)

  private let key: Int
  private let storage: any DerivedFileStorage
  private let sealed: [SealedResults]
  private let pageStarts: PageStarts
  private let openFiles: OpenResultsFiles
  private let links: SegmentLinks
  private let openRows: [(head: EntryRow, bytes: [UInt8])]
  /// The row that was read last.
  private var cachedRow: Row?

  fileprivate init?(_ results: borrowing LedgerResults, key: Int, at positions: [EntryPosition]) {
    guard let storage = results.storage else { return nil }
    self.key = key
    self.storage = storage
    sealed = results.sealed
    pageStarts = results.pageStarts
    openFiles = results.openFiles
    links = results.links(of: key)
    // An event that a sealed segment has needs no walk back through the open one.
    let last = sealed.last?.events.upperBound
    let open = positions.filter { position in
      guard case .sequence(let sequence) = position, let last else { return true }
      return sequence > last
    }
    openRows = results.chain(key).rows(for: open)
  }

  /// Returns the last entry at or before a position, or nil if there is none. Successive calls are
  /// fastest in descending order.
  package mutating func lastEntry(by position: EntryPosition) throws(DerivedFileProblem) -> Entry? {
    if !isCached(position) { cachedRow = try row(for: position) }
    guard let entries = cachedRow?.entries else { return nil }
    let count = partition(entries.count) { position.includes(entries[$0]) }
    return count > 0 ? entries[count - 1] : nil
  }

  /// Returns the entries that an event made, in order.
  package mutating func entries(of sequence: EventSequence) throws(DerivedFileProblem) -> [Entry] {
    var entries = [Entry]()
    var position = EntryPosition.sequence(sequence)
    while let entry = try lastEntry(by: position), entry.sequence == sequence {
      entries.append(entry)
      guard entry.step != nil, entry.number > 1 else { break }
      position = .number(entry.number - 1)
    }
    return entries.reversed()
  }

  /// Returns the entries of a range of events, in order. It takes whole rows at a time.
  fileprivate mutating func entries(
    in events: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> [ArraySlice<Entry>] {
    var rows = [ArraySlice<Entry>]()
    var position = EntryPosition.sequence(events.upperBound)
    while try lastEntry(by: position) != nil, let row = cachedRow?.entries {
      let start: Int = partition(row.count) { row[$0].sequence < events.lowerBound }
      rows.append(row[start..<max(start, partition(row.count) { position.includes(row[$0]) })])
      guard start == 0, row[0].number > 1 || row[0].sequence > events.lowerBound else { break }
      position =
        row[0].number > 1
        ? .number(row[0].number - 1) : .sequence(EventSequence(row[0].sequence.rawValue - 1))
    }
    return rows.reversed()
  }

  /// Returns the sums after an event.
  package mutating func sums(
    after sequence: EventSequence
  ) throws(DerivedFileProblem) -> AccountSums {
    try lastEntry(by: .sequence(sequence))?.sums ?? AccountSums()
  }

  /// Returns whether the position lies within the row that was read last.
  private func isCached(_ position: EntryPosition) -> Bool {
    guard let first = cachedRow?.entries.first, let last = cachedRow?.entries.last,
      position.includes(first)
    else { return false }
    // An event with steps may have further entries in the next row.
    return !position.includes(last) || position == .number(last.number)
      || position == .sequence(last.sequence) && last.step == nil
  }

  private func row(
    for position: EntryPosition
  ) throws(DerivedFileProblem) -> Row? {
    let openCount = partition(openRows.count) { openRows[$0].head.begins(by: position) }
    // The rows with rejections begin their numbers again in each segment.
    if openCount > 0, lastPossibleSegment(position) == nil {
      let bytes = openRows[openCount - 1].bytes
      return ((try? EntryRow.entries(bytes.span.bytes)) ?? [], 0, nil)
    }
    var links = links
    if let guess = lastPossibleSegment(position) {
      switch try lookup(guess, position) {
      case .found(let entries, let earlier): return (entries, guess, earlier)
      case .earlier(let earlier): links = earlier
      case .absent: break
      }
    }
    // Usually the entry is in the previous segment. Otherwise follow the skip list, taking the
    // longest link that still lands after the position.
    var best: Row?
    var level = 0
    var isFirst = true
    while level >= 0 {
      let segment = links[level]
      if segment <= best?.segment ?? 0 {
        level -= 1
        continue
      }
      switch try lookup(segment, position) {
      case .found(let entries, let earlier): best = (entries, segment, earlier)
      case .earlier(let earlier):
        links = earlier
        if isFirst { level = SegmentLinks.levelCount - 1 }
      case .absent: throw .damaged
      }
      isFirst = false
    }
    return best
  }

  /// Returns a segment after which no entry lies at or before the position, or nil if none is
  /// known.
  private func lastPossibleSegment(_ position: EntryPosition) -> Int? {
    if case .sequence(let sequence) = position {
      let count = partition(sealed.count) { sealed[$0].events.upperBound < sequence }
      return count < sealed.count ? count + 1 : nil
    }
    guard let (entries, segment, _) = cachedRow, segment > 0, let first = entries.first,
      !position.includes(first)
    else { return nil }
    return segment
  }

  private func lookup(
    _ segment: Int, _ position: EntryPosition
  ) throws(DerivedFileProblem) -> RowLookup {
    if let cachedRow, cachedRow.segment == segment, let earlier = cachedRow.earlier,
      let first = cachedRow.entries.first, !position.includes(first)
    {
      return .earlier(earlier)
    }
    return try sealed[segment - 1].row(key: key, at: position, in: storage, pageStarts, openFiles)
  }
}

/// The rejections and the steps of operations, as of one moment of the ledger. See
/// ``AccountHistory``.
package struct RejectionHistory: Sendable {
  fileprivate var history: AccountHistory

  /// Returns the rejection of an event, or nil if it was not rejected.
  package mutating func rejection(
    at sequence: EventSequence
  ) throws(DerivedFileProblem) -> Rejection? {
    guard let entry = try history.lastEntry(by: .sequence(sequence)), entry.sequence == sequence,
      entry.step == nil
    else { return nil }
    return Rejection(storedWord: Int64(clamping: entry.minorUnits)).flatMap {
      $0.code == .applied ? nil : $0
    }
  }

  /// Returns for each of these ascending events whether its operation was applied.
  package mutating func areApplied(_ sequences: [EventSequence], _ tree: OutcomeHistory)
    throws(DerivedFileProblem) -> [Bool]
  {
    var applied: [Bool] = try tree.areAppliedPlain(sequences)
    for (place, sequence) in sequences.enumerated().reversed() where !applied[place] {
      guard try history.lastEntry(by: .sequence(sequence))?.sequence == sequence else { continue }
      applied[place] = try rejection(at: sequence) == nil
    }
    return applied
  }

  /// Returns what was decided in a range of events, in order: each rejection, each expiry that took
  /// effect, and each applied operation but plain payments. See ``steps(at:)``.
  package mutating func decisions(
    in events: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> [(sequence: EventSequence, rejection: Rejection?, steps: [Entry])]
  {
    var found: [(sequence: EventSequence, rejection: Rejection?, steps: [Entry])] = []
    var last = events.upperBound
    while let entry = try history.lastEntry(by: .sequence(last)), events.contains(entry.sequence) {
      let sequence = entry.sequence
      found.append((sequence, try rejection(at: sequence), try steps(at: sequence)))
      last = EventSequence(sequence.rawValue - 1)
    }
    return found.reversed()
  }

  /// Returns the same as ``decisions(in:)`` in values of a fixed size: the postings, and the
  /// outcome of each event that has no steps.
  package mutating func stepsAndOutcomes(in events: ClosedRange<EventSequence>)
    throws(DerivedFileProblem) -> (steps: [Posting], outcomes: [(EventSequence, isApplied: Bool)])
  {
    let rows: [ArraySlice<Entry>] = try history.entries(in: events)
    var steps = [Posting]()
    var outcomes = [(EventSequence, isApplied: Bool)]()
    steps.reserveCapacity(rows.reduce(0) { $0 + $1.count })
    for row in rows {
      for entry in row {
        if let posting = Posting(entry) {
          steps.append(posting)
        } else {
          let code: OutcomeCode? = Rejection(storedWord: Int64(clamping: entry.minorUnits))?.code
          outcomes.append((entry.sequence, code ?? .applied == .applied))
        }
      }
    }
    return (steps, outcomes)
  }

  /// Returns the credit entry of each step of an event, in order. Their sums are meaningless, and a
  /// plain payment has no such entries.
  package mutating func steps(at sequence: EventSequence) throws(DerivedFileProblem) -> [Entry] {
    try history.entries(of: sequence).filter { $0.step != nil }
  }
}

/// When the operations of the log were made, as of one moment of the ledger. Any thread can read
/// it; that reads files.
package struct LedgerTimes: Sendable {
  fileprivate let storage: any DerivedFileStorage
  fileprivate let sealed: [SealedResults]
  fileprivate let open: [TimeStretch]
  fileprivate let voters: [NodeID]

  /// All events; nil if there are none.
  package var events: ClosedRange<EventSequence>? {
    (open.last?.events ?? sealed.last?.events).map { EventSequence(1)...$0.upperBound }
  }

  /// See ``TimeModel/loneNode``.
  package var loneNode: NodeID? {
    let hasProof: Bool =
      open.contains(where: \.hasProof) || sealed.contains { $0.facts.times.hasProof }
    return voters.count == 1 && !hasProof ? voters[0] : nil
  }

  /// Divides all events into ranges, each with whether its operations are certainly before or after
  /// `time`, or nil if they may differ.
  package func ranges(
    at time: Int64, by model: TimeModel
  ) throws(DerivedFileProblem) -> [(events: ClosedRange<EventSequence>, is: MomentCertainty?)] {
    var ranges: [(events: ClosedRange<EventSequence>, is: MomentCertainty?)] = []
    func take(_ stretch: TimeStretch) {
      let certainty = model.certainty(of: stretch, at: time)
      guard let last = ranges.last, last.is == certainty else {
        return ranges.append((stretch.events, certainty))
      }
      ranges[ranges.count - 1].events = last.events.lowerBound...stretch.events.upperBound
    }
    for segment in sealed {
      let isUniform = model.certainty(of: segment.facts.times, at: time) != nil
      for stretch in isUniform ? [segment.facts.times] : try segment.stretches(in: storage) {
        take(stretch)
      }
    }
    for stretch in open { take(stretch) }
    return ranges
  }

  /// Events that include all operations with a corrected time from `from` on and before `to`.
  /// Returns nil if there is no such operation.
  package func events(
    from: Int64?, to: Int64?
  ) throws(DerivedFileProblem) -> ClosedRange<EventSequence>? {
    func overlaps(_ stretch: TimeStretch) -> Bool {
      stretch.correctedMax >= from ?? .min && stretch.correctedMin < to ?? .max
    }
    var first = open.first(where: overlaps)?.events
    var last = open.last(where: overlaps)?.events
    if let segment = sealed.first(where: { overlaps($0.facts.times) }) {
      first = try segment.stretches(in: storage).first(where: overlaps)?.events ?? segment.events
    }
    if last == nil, let segment = sealed.last(where: { overlaps($0.facts.times) }) {
      last = try segment.stretches(in: storage).last(where: overlaps)?.events ?? segment.events
    }
    guard let first, let last else { return nil }
    return first.lowerBound...last.upperBound
  }
}

extension LedgerState {
  /// Returns the entries of an account, to be read at `positions`, which must be in ascending
  /// order. Returns nil if the account does not exist, or if this ledger keeps no results.
  package func history(of key: AccountKey, at positions: [EntryPosition]) -> AccountHistory? {
    guard let number = accounts.find(key.name, key.currency) else { return nil }
    return AccountHistory(results, key: number + 1, at: positions)
  }

  /// Returns the rejections, to be read at `sequences`, which must be in ascending order. Returns
  /// nil if this ledger keeps no results.
  package func rejections(at sequences: [EventSequence]) -> RejectionHistory? {
    AccountHistory(results, key: LedgerResults.rejectionsKey, at: sequences.map { .sequence($0) })
      .map(RejectionHistory.init)
  }

  /// The times of the operations, or nil if this ledger keeps no results.
  package var times: LedgerTimes? {
    results.storage.map {
      LedgerTimes(
        storage: $0, sealed: results.sealed, open: results.stretches,
        voters: cluster.membership.map { $0.voters + $0.outgoing } ?? [])
    }
  }
}
