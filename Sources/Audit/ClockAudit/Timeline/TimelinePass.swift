import LedgerRecords
import Audit
import Bytes
import HybridTime
import Ledger
import Reports
import SegmentLog

/// The events received by one node, or one journal. Not nested in the generic ``TimelinePass``,
/// where each access would look up its type.
private struct Source {
  var isJournal = false
  var reorderer: Reorderer<TimelineEntry<HeldEvent>>
  /// Corrected − raw time of its last event, nanoseconds.
  var correction: Int64 = 0
}

/// Splits the log by the receiving node, sorts each node's events by time, and merges them with the
/// nodes' journals.
///
/// A node without events delays the others by at most the window, because the leader's stamp on
/// each batch shows how far time has advanced.
struct TimelinePass<Files: LogFileSystem> {
  private typealias Entry = TimelineEntry<HeldEvent>

  /// Up to this limit, events that are certainly behind it are not held.
  private static var sortedLimitMax: Int { 10_000 }

  private let options: TimelineOptions
  let times: TimeSelection
  private var sources: [Source] = []
  /// For each node number the position in `sources`, or −1.
  private var sourceByNode = [Int16](repeating: -1, count: Int(NodeID.countMax) + 1)
  private var merge = KWayMerge<Entry>(sourceCount: 1)
  private var late: LateEntries<Entry> = LateEntries()
  private var retained = RetainedBatches()
  private var printer: TimelinePrinter
  /// The journals, with their positions in `sources`.
  private var journals: [(reader: JournalReader<Files>, place: Int)] = []
  private var eras = ContinuousHybridTime()
  /// The timestamp of the batch that is being read.
  private var batchStamp: Stamp?
  /// The cluster's members according to the log; empty until a batch names them.
  private var members: Set<NodeID> = []
  /// All nodes that a membership change of the log names, and the requested one if a journal has
  /// events of it.
  private var membersEver: Set<NodeID> = []
  var selection: TimelineRows
  /// Set while only the last rows are to be shown.
  private var last: LastRows?
  /// The number of the rows that wait for their turn, and the last event that has one.
  private var waiting: (rowCount: Int, through: EventSequence) = (0, .zero)
  /// Of the rows that were waiting when the last ones were shown, those that are too early.
  private var surplus: (rowCount: Int, through: EventSequence) = (0, .zero)
  /// The positions of the events that can be shown. One more than the limit, to know whether there
  /// are more.
  private var first: SmallestValues<Int64>?

  init(
    _ options: TimelineOptions, _ writer: BufferedOutput, steps: [EraStep],
    journals: [JournalReader<Files>] = [], pendingReason: String? = nil, groups: CertainOrder? = nil
  ) {
    self.options = options
    times = TimeSelection(options.period, steps: steps)
    selection = TimelineRows(options)
    last = options.last.map(LastRows.init)
    if options.order != .log, options.limit <= Self.sortedLimitMax {
      first = SmallestValues(countMax: options.limit + 1)
    }
    printer = TimelinePrinter(
      options, writer, steps: steps, pendingReason: pendingReason, groups: groups)
    for reader in journals {
      self.journals.append((reader, addSource(isJournal: true)))
    }
    // Source 0 of the merge is not a node. It represents the nodes that have not occurred yet. When
    // all members named in the log have occurred, it no longer delays the merge.
  }

  var summary: TimelineSummary {
    var summary = printer.summary
    summary.heldCountMax = max(merge.heldCountMax, sources.map(\.reorderer.heldCountMax).max() ?? 0)
    summary.knownNodeCount = knownNodes.count
    summary.concerningCount = selection.concerningCount
    return summary
  }

  /// The nodes that the log names as members or in stamps, ascending.
  var knownNodes: [NodeID] {
    let stamped = sourceByNode.indices.filter { sourceByNode[$0] >= 0 }.map { NodeID(UInt16($0)) }
    return membersEver.union(stamped).sorted()
  }

  /// The corrected time after which no event can be among the first rows any more; nil if that is
  /// not known yet.
  var firstRowsEnd: Int64? {
    options.order == .corrected && journals.isEmpty && eras.shift == 0 ? first?.limit : nil
  }

  /// The timestamps of the last rows so far; nil while there are fewer than were asked for.
  var lastStamps: [Stamp]? {
    guard let last, last.isFull else { return nil }
    return last.events.compactMap { event in
      let held: HeldEvent = event.entry.payload
      let records: [UInt8] = retained.batches[Int(held.slot)].records
      return try? held.record.stamp(in: records.span.bytes)
    }
  }

  mutating func begin() throws(AuditError) { try printer.begin() }

  /// Reads the next batch.
  mutating func take(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ outcomes: [Outcome], isCommitted: Bool,
    of ledger: borrowing LedgerState
  ) throws(AuditError) -> VisitAction {
    let slot = retained.retain(
      records, index: header.index, isCommitted: isCommitted, stamp: header.stamp)
    batchStamp = header.stamp
    // A pass that begins within the log has not seen the last change.
    let earlier: MembershipChange? = members.isEmpty ? ledger.cluster.membership : nil
    if let change = MembershipChange(firstOf: records) ?? earlier {
      members = Set(change.voters + change.outgoing + change.learners)
      membersEver.formUnion(members)
    }
    printer.widen(for: ledger.currencyList)
    var events = AppliedEvents(records, outcomes)
    while let event = events.next(in: records, of: ledger) {
      let rows = selection.rows(of: event, in: records, ledger)
      try take(event, records, slot, header.index, rows)
    }
    retained.release(slot)
    if options.order != .log { try advance(header) }
    return printer.isFull ? .stop : .proceed
  }

  private mutating func take(
    _ event: AppliedEvent, _ records: borrowing RawSpan, _ slot: Int32, _ index: LogIndex,
    _ rows: [EventRow]?
  ) throws(AuditError) {
    let (record, sequence, outcome) = (event.record, event.sequence, event.outcome)
    if record.kind == .beacon { try heed(record, records, index) }
    // The summary counts reordered operations as the skew report does, also those without a row.
    let isCounted: Bool =
      record.isFromClient && options.account == nil && !options.isCut && !options.isSelective
    guard rows != nil || isCounted || selection.isListed(event) && record.isFromClient else {
      return
    }
    let stamp = event.stamp(in: records)
    let time = stamp.time(options.order)
    let number = source(of: stamp.node)
    sources[number].correction = stamp.reading.correctionNanoseconds
    guard rows != nil || isCounted, times.contains(stamp, at: sequence, time: time),
      options.node.map({ $0 == stamp.node }) ?? true
    else { return }
    let position = position(of: stamp)
    if record.isFromClient, !options.isCut, options.order != .log {
      printer.countOrder(
        options.order == .corrected ? time : position,
        tie: options.order == .hlc ? stamp.hybrid.logical : 0)
    }
    guard let rows, first?.take(position) != false else { return }
    let held = HeldEvent(
      slot: slot, bodyStart: Int32(record.body.lowerBound),
      bodyEnd: Int32(record.body.upperBound), kindNumber: record.kindNumber,
      outcome: outcome.code.rawValue, firstRow: rows.isEmpty ? 0 : retained.add(rows, to: slot),
      rowCount: Int32(rows.count), isOperation: record.isFromClient)
    try hold(
      held, source: number,
      TimelineKey(
        timeNanoseconds: position, hybrid: stamp.hybrid, node: stamp.node, sequence: sequence))
  }

  /// Keeps an event until it is its turn. (Not inlined: the generic types used here would cost time
  /// for each event that is not kept, too.)
  @inline(never)
  private mutating func hold(
    _ event: HeldEvent, source number: Int, _ key: TimelineKey
  ) throws(AuditError) {
    let entry = Entry(key: key, payload: event)
    retained.use(event.slot)
    waiting = (waiting.rowCount + event.shownRowCount, key.sequence)
    if options.order == .log {
      try show(entry, nil)
    } else if let lateness = sources[number].reorderer.push(entry) {
      try place(entry, lateness)
    } else {
      try drain(number)
    }
  }

  /// Processes a beacon: the node has no earlier event in flight. A node's corrected and hybrid
  /// times never run back, so its later events cannot be earlier than the beacon. Its raw clock may
  /// run back.
  private mutating func heed(
    _ record: Record, _ records: borrowing RawSpan, _ index: LogIndex
  ) throws(AuditError) {
    guard options.order == .corrected || options.order == .hlc else { return }
    let stamp = try decoding(index) { () throws(DecodeError) in try record.stamp(in: records) }
    let number = source(of: stamp.node)
    sources[number].reorderer.advance(toNanoseconds: position(of: stamp))
    try drain(number)
    merge.advance(
      source: number + 1, toNanoseconds: sources[number].reorderer.watermarkNanoseconds)
  }

  /// The event's position in the requested order, nanoseconds.
  private mutating func position(of stamp: Stamp) -> Int64 {
    if options.order == .hlc || options.order == .corrected {
      let shift: Int64 = eras.position(stamp.hybrid) &- stamp.hybrid.wallNanoseconds
      return stamp.time(options.order) &+ shift
    }
    return printer.groups?.position(of: stamp, batchStamp: batchStamp ?? stamp)
      ?? stamp.time(options.order)
  }

  /// A time of a journal on the scale of ``position(of:)``. Journals contain no eras.
  private func journalPosition(_ time: Int64) -> Int64 {
    if options.order == .hlc || options.order == .corrected { return time &+ eras.shift }
    return printer.groups?.scaled(time, in: batchStamp?.hybrid.era ?? 0) ?? time
  }

  /// How far a journal has been read, on that scale.
  private func newest(_ reader: JournalReader<Files>) -> Int64 {
    let newest = reader.newestNanoseconds(options.order)
    return newest == .min ? newest : journalPosition(newest)
  }

  private mutating func source(of node: NodeID) -> Int {
    let known = Int(sourceByNode[Int(node.rawValue)])
    if known >= 0 { return known }
    sourceByNode[Int(node.rawValue)] = Int16(sources.count)
    return addSource(isJournal: false)
  }

  private mutating func addSource(isJournal: Bool) -> Int {
    sources.append(
      Source(
        isJournal: isJournal, reorderer: Reorderer(windowNanoseconds: options.windowNanoseconds)))
    // Events already shown cannot be moved, so the new source may not add earlier ones.
    merge.addSource()
    return sources.count - 1
  }

  /// Reads each journal until it reaches `time` or ends.
  private mutating func readJournals(toNanoseconds time: Int64) throws(AuditError) {
    for (reader, place) in journals {
      while newest(reader) < time, !reader.isAtEnd {
        try readBatch(reader, place)
      }
      try pass(reader, place)
    }
  }

  /// Reads the rest of the journals after the end of the log. Each one is read only when the merge
  /// waits for it.
  private mutating func readRestOfJournals() throws(AuditError) {
    for (reader, place) in journals { try pass(reader, place) }
    try showMerged()
    while !printer.isFull, let waiting = merge.waitingFor,
      let (reader, place) = journals.first(where: { $0.place + 1 == waiting })
    {
      try readBatch(reader, place)
      try pass(reader, place)
      try showMerged()
    }
  }

  private mutating func readBatch(
    _ reader: JournalReader<Files>, _ place: Int
  ) throws(AuditError) {
    var lates: [(Entry, Lateness)] = []
    _ = reader.nextBatch { header, records throws(AuditError) in
      try take(header, records, ofJournal: place, &lates)
    }
    for (entry, lateness) in lates { try self.place(entry, lateness) }
  }

  /// Moves the sorted events of a journal into the merge, and advances its watermark.
  private mutating func pass(
    _ reader: JournalReader<Files>, _ place: Int
  ) throws(AuditError) {
    if reader.isAtEnd {
      sources[place].reorderer.finish()
    } else {
      // Entries that are not shown advance the watermark too.
      let (behind, underflow) = newest(reader).subtractingReportingOverflow(
        options.windowNanoseconds)
      if !underflow { sources[place].reorderer.advance(toNanoseconds: behind) }
    }
    try drain(place)
    if reader.isAtEnd {
      merge.finish(source: place + 1)
    } else {
      merge.advance(
        source: place + 1, toNanoseconds: sources[place].reorderer.watermarkNanoseconds)
    }
  }

  private mutating func take(
    _ header: BatchHeader, _ records: borrowing RawSpan, ofJournal place: Int,
    _ lates: inout [(Entry, Lateness)]
  ) throws(AuditError) {
    let slot = retained.retain(records, index: header.index, isCommitted: true, stamp: nil)
    defer { retained.release(slot) }
    var cursor = RecordCursor(records)
    var sequence = header.firstSequence
    while let record = try decoding(
      header.index, { () throws(DecodeError) in try cursor.next(in: records) })
    {
      defer { sequence = sequence.next }
      guard selects(record, ofJournal: records) else { continue }
      let stamp = try decoding(header.index) { () throws(DecodeError) in
        try record.stamp(in: records)
      }
      if stamp.node == options.node { membersEver.insert(stamp.node) }
      let time = stamp.time(options.order)
      guard times.contains(time),
        options.node.map({ $0 == stamp.node }) ?? true
      else { continue }
      // The largest logical counter marks a journal's event, which no event of the log has. The
      // sequence numbers of a journal are unrelated to those of the log.
      let hybrid = HybridTimestamp(
        wallNanoseconds: stamp.hybrid.wallNanoseconds, logical: .max)
      let entry = Entry(
        key: TimelineKey(
          timeNanoseconds: journalPosition(time), hybrid: hybrid,
          node: stamp.node, sequence: sequence),
        payload: HeldEvent(
          slot: slot, bodyStart: Int32(record.body.lowerBound),
          bodyEnd: Int32(record.body.upperBound), kindNumber: record.kindNumber, outcome: 0))
      retained.use(slot)
      waiting.rowCount += 1
      if let lateness = sources[place].reorderer.push(entry) { lates.append((entry, lateness)) }
    }
  }

  /// Of the filters, an entry of a journal can only have an id.
  private func selects(_ record: Record, ofJournal records: borrowing RawSpan) -> Bool {
    guard options.account == nil else { return false }
    guard options.isSelective else { return record.kind == .nodeEvent || options.showsAll }
    guard record.kind == .nodeEvent, let id = options.filter.id else { return false }
    return (try? NodeEvent(record.body, in: records))?.id == id
  }

  /// Moves the sorted events of a source into the merge.
  private mutating func drain(_ number: Int) throws(AuditError) {
    while let entry = sources[number].reorderer.pop() {
      if let lateness = merge.push(entry, source: number + 1) { try place(entry, lateness) }
    }
  }

  /// Advances all sources to the time of the leader's stamp: events older than the window are not
  /// waited for.
  private mutating func advance(_ header: BatchHeader) throws(AuditError) {
    let position = position(of: header.stamp)
    try readJournals(toNanoseconds: position)
    for number in sources.indices where !sources[number].isJournal {
      let leader =
        options.order == .raw
        ? header.stamp.rawTime(correctionNanoseconds: sources[number].correction) : position
      let (behind, underflow) = leader.subtractingReportingOverflow(options.windowNanoseconds)
      if !underflow { sources[number].reorderer.advance(toNanoseconds: behind) }
      try drain(number)
      merge.advance(
        source: number + 1, toNanoseconds: sources[number].reorderer.watermarkNanoseconds)
    }
    let leader =
      options.order == .raw ? header.stamp.rawTime(correctionNanoseconds: 0) : position
    let isEverybodyMet =
      !members.isEmpty && members.allSatisfy { sourceByNode[Int($0.rawValue)] >= 0 }
    merge.advance(
      source: 0,
      toNanoseconds: isEverybodyMet
        ? leader : leader.subtractingReportingOverflow(options.windowNanoseconds).0)
    try showMerged()
  }

  /// Shows all events so far if the log has only one member. An idle single node writes no batch
  /// that would end the window.
  mutating func releaseIfAlone() throws(AuditError) {
    guard members.count == 1, let batchStamp, options.order != .log else { return }
    let end: Int64 = position(of: batchStamp)
    for number in sources.indices {
      sources[number].reorderer.advance(toNanoseconds: end)
      try drain(number)
      merge.advance(
        source: number + 1, toNanoseconds: sources[number].reorderer.watermarkNanoseconds)
    }
    merge.advance(source: 0, toNanoseconds: end)
    try showMerged()
  }

  private mutating func showMerged() throws(AuditError) {
    while !printer.isFull, let entry = merge.next() {
      while let earlier = late.next(before: entry) { try show(earlier, nil) }
      try show(entry, nil)
    }
  }

  /// Shows a late entry at once only if a later one has been shown.
  private mutating func place(_ entry: Entry, _ lateness: Lateness) throws(AuditError) {
    if !late.add(entry) { try show(entry, lateness) }
  }

  /// Shows all remaining events after the end of the log.
  mutating func finish() throws(AuditError) {
    try drainAll()
    try end()
  }

  /// Shows the last rows and the summary. Precondition: ``drainAll()`` was called.
  mutating func end() throws(AuditError) {
    try showLastRows()
    try printer.end(summary)
  }

  /// Puts the remaining events in order, after the end of the log.
  mutating func drainAll() throws(AuditError) {
    merge.finish(source: 0)
    for number in sources.indices where !sources[number].isJournal {
      sources[number].reorderer.finish()
      try drain(number)
      merge.finish(source: number + 1)
    }
    try readRestOfJournals()
    while let entry = late.next(before: nil) { try show(entry, nil) }
  }

  /// Shows the last rows so far. Those that still wait for their window count among them. From then
  /// on, the rows of all further events are shown.
  mutating func showLastRows() throws(AuditError) {
    guard let rows = last.take() else { return }
    surplus = (rows.surplusCount(with: waiting.rowCount), waiting.through)
    for event in rows.events { try print(event.entry, event.lateness) }
  }

  private mutating func show(
    _ entry: TimelineEntry<HeldEvent>, _ lateness: Lateness?
  ) throws(AuditError) {
    waiting.rowCount -= entry.payload.shownRowCount
    guard last != nil else { return try print(entry, lateness) }
    last?.append((entry, lateness))
    while let old = last?.popSurplus() { retained.release(old.entry.payload.slot) }
  }

  private mutating func print(
    _ given: TimelineEntry<HeldEvent>, _ lateness: Lateness?
  ) throws(AuditError) {
    var entry: TimelineEntry<HeldEvent> = given
    let slot = entry.payload.slot
    if surplus.rowCount > 0,
      entry.key.sequence <= surplus.through || retained.batches[Int(slot)].isJournal
    {
      let count: Int = min(surplus.rowCount, entry.payload.shownRowCount)
      surplus.rowCount -= count
      guard count < entry.payload.shownRowCount else { return retained.release(slot) }
      entry.payload.firstRow += Int32(count)
      entry.payload.rowCount -= Int32(count)
    }
    if !printer.isFull {
      try printer.show(entry, lateness, retained.batches[Int(slot)])
    }
    retained.release(slot)
  }
}

extension Stamp {
  /// The time that the order uses, nanoseconds.
  func time(_ order: TimelineOrder) -> Int64 {
    switch order {
    case .corrected, .log: correctedNanoseconds
    case .hlc: hybrid.wallNanoseconds
    case .earliest: earliestNanoseconds
    case .raw: reading.rawNanoseconds
    }
  }

  /// This stamp's time on a system clock whose correction is `correctionNanoseconds`.
  func rawTime(correctionNanoseconds: Int64) -> Int64 {
    correctedNanoseconds &- correctionNanoseconds
  }
}
