import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import SegmentLog

/// Consecutive operations of a log, with their results.
private struct Recording {
  var operations = RecordedOperations()
  var results = ReplayResults()
  /// The last event that fitted into memory; nil if all did.
  var stoppedAfter: EventSequence?
  let first: LogIndex
}

extension AgreedLog {
  /// The memory that the replays need for an ordinary event, in bytes.
  private static var eventByteCount: UInt64 { 1000 }

  /// Applies the log's operations in the order of another time, and compares the results with the
  /// log's. `start` is the time from which a supposed clock drifts.
  func effects(
    _ options: SkewOptions, in scope: SkewScope, start: Int64
  ) throws(AuditError) -> OrderEffects? {
    guard let order = options.effectsOf else { return nil }
    let batches: ClosedRange<LogIndex>? = try batchesToReplay(options, order, scope, start: start)
    let recording: Recording = try record(
      batches, counting: scope.period == nil ? nil : scope.selection, options)
    let errors: [Int64] = recording.operations.errors(
      of: options.whatIf, start: start, seed: options.seed)
    func reordered(_ permille: Int) throws(AuditError) -> Reordering {
      try reorder(recording, by: order) { Int128(errors[$0]) * Int128(permille) / 1000 }
    }
    var effects = OrderEffects(try reordered(1000), order: order, listed: options.affectedLimit)
    effects.stoppedAfter = recording.stoppedAfter
    for permille in options.whatIf.isEmpty ? [] : WhatIfReport.doses {
      let dose: OperationEffects =
        permille == 1000 ? effects.operations : OperationEffects(try reordered(permille), listed: 0)
      effects.doses.append((permille, dose))
    }
    return effects
  }

  /// Gives each episode what it would have cost to order by its wrong clock. `movedCount` is the
  /// number of operations that this moves. The costs need a replay of all earlier events, so a
  /// period after a long history gets them only together with the effects.
  func addCosts(
    to episodes: inout [ClockEpisode], movedCount: Int, _ options: SkewOptions, in scope: SkewScope
  ) throws(AuditError) {
    if scope.period != nil, options.effectsOf == nil, let first = base.place(scope.first),
      !fits(eventsBefore: first.firstSequence, options)
    {
      return
    }
    let busy: [Int] = episodes.indices.filter { episodes[$0].operationCount > 0 }
    for place in busy { episodes[place].cost = ClockEpisode.Cost() }
    guard movedCount > 0 || scope.period != nil,
      let from = busy.map({ episodes[$0].reach.lowerBound }).min(),
      let to = busy.map({ episodes[$0].reach.upperBound }).max()
    else { return }
    // A changed result can change later ones.
    let times: Range<Int64> = from..<max(to.plus(1), scope.period?.upperBound ?? .max)
    let recording: Recording = try record(
      batches(of: TimeSelection(times, steps: scope.selection.steps), through: scope.limit),
      counting: nil, options)
    let operations: RecordedOperations = recording.operations
    let known: [ClockEpisode] = episodes
    func episode(of stamp: Stamp) -> Int? { busy.first { known[$0].contains(stamp) } }
    let both: Reordering = try reorder(recording, by: .corrected) { index in
      let stamp: Stamp = operations.stamp(index)
      return episode(of: stamp) == nil ? 0 : -Int128(stamp.reading.correctionNanoseconds)
    }
    // Concurrent operations change places by corrected time too, which is no clock's fault.
    let usual: Reordering = try reorder(recording, by: .corrected) { _ in 0 }
    for index in both.positions.indices where both.change(of: index) != nil {
      let stamp: Stamp = operations.stamp(index)
      let time: Int64 = stamp.correctedNanoseconds
      guard both.change(of: index) != usual.change(of: index),
        let place = episode(of: stamp) ?? busy.last(where: { known[$0].reach.contains(time) })
          ?? busy.last(where: { known[$0].times.lowerBound <= time }),
        var cost = episodes[place].cost
      else { continue }
      cost.changedCount += 1
      both.addMoney(of: index, to: &cost.money)
      episodes[place].cost = cost
    }
    guard recording.stoppedAfter != nil else { return }
    for place in busy { episodes[place].cost?.isComplete = false }
  }

  /// The batches whose order matters for the scope's period. They begin with the log if memory
  /// allows, because any changed result can change later ones.
  private func batchesToReplay(
    _ options: SkewOptions, _ order: TimelineOrder, _ scope: SkewScope, start: Int64
  ) throws(AuditError) -> ClosedRange<LogIndex>? {
    guard scope.first <= scope.last else { return nil }
    guard let period = scope.period else { return scope.first...scope.last }
    let end: Int64 = try withBatch(scope.last) { header, _ in header.correctedMax }
    let supposed: Int64 = options.whatIf.map { $0.errorMax(after: end.minus(start)) }.max() ?? 0
    func span(_ stamp: Stamp) -> ClosedRange<Int64> {
      let one: Int64 = stamp.correctedNanoseconds
      let other: Int64 = stamp.time(order)
      return (min(one, other)...max(one, other)).widened(by: supposed)
    }
    // First where the period's operations move to, then all operations that they meet there.
    var reach: ClosedRange<Int64> = period.lowerBound...period.upperBound
    try forEachStampedBatch(from: scope.first, through: scope.last) { _, stamps in
      for stamp in stamps where period.contains(stamp.correctedNanoseconds) {
        reach = reach.hull(span(stamp))
      }
    }
    var found: ClosedRange<LogIndex> = scope.first...scope.last
    try forEachStampedBatch(through: scope.limit) { header, stamps in
      guard stamps.contains(where: { span($0).overlaps(reach) }) else { return }
      found = found.hull(header.index...header.index)
    }
    let next: EventSequence = try withBatch(found.upperBound) { header, _ in header.sequenceAfter }
    let first: LogIndex = fits(eventsBefore: next, options) ? base.firstIndex : found.lowerBound
    return first...found.upperBound
  }

  /// Whether the options' memory suffices to replay the log up to this event.
  private func fits(eventsBefore end: EventSequence, _ options: SkewOptions) -> Bool {
    end.rawValue <= UInt64(options.heldByteCountMax) / Self.eventByteCount
  }

  /// Replays the log, and keeps as many of these batches as fit into the options' memory.
  private func record(
    _ batches: ClosedRange<LogIndex>?, counting selection: TimeSelection?, _ options: SkewOptions
  ) throws(AuditError) -> Recording {
    var made = Recording(first: batches?.lowerBound ?? base.firstIndex)
    made.operations.selection = selection
    _ = try replay(through: batches?.upperBound ?? .zero, isPartial: true, listing: .all) {
      header, records, outcomes, ledger in
      guard header.index >= made.first else {
        made.results.skip(records, outcomes, ledger)
        if header.index.next == made.first {
          made.operations.begin(after: ledger)
          made.results.begin(after: ledger)
        }
        return .proceed
      }
      // Reserve memory for the results of two replays, the order, and the second replay's ledger.
      let byteCount: Int =
        made.operations.byteCount + 220 * made.operations.count + 100 * made.results.postingCount
        + 400 * made.results.accounts.keys.count
      guard byteCount <= options.heldByteCountMax || header.count == 0 else {
        made.stoppedAfter = EventSequence(header.firstSequence.rawValue - 1)
        return .stop
      }
      made.operations.append(header, records, ledger)
      made.results.append(records, outcomes, ledger)
      return .proceed
    }
    return made
  }

  private func reorder(
    _ recording: Recording, by order: TimelineOrder, error: (Int) -> Int128
  ) throws(AuditError) -> Reordering {
    func opening(_ history: ((any TransactionHistory)?) -> any TransactionHistory)
      throws(AuditError) -> LedgerState
    {
      guard recording.operations.before == .zero else {
        return try ledger(after: recording.first.previous) { history($0) }
      }
      var empty = LedgerState(seed: files.hashSeed)
      empty.readOriginals(from: history(nil))
      return empty
    }
    return try Reordering(
      recording.operations, recording.results, by: order, from: opening, error: error)
  }
}
