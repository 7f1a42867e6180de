import LedgerRecords
package import Audit
package import Bytes
package import HybridTime
package import Ledger
import SegmentLog

/// How far time determines the order of neighbouring payments in the log.
package struct PairCertainty: Hashable, Sendable {
  /// The first was certainly earlier: the intervals do not touch.
  package var ordered = 0
  /// The second was certainly earlier: the log has the opposite order.
  package var reversed = 0
  /// Neither, but both are from one node, whose hybrid clock orders them.
  package var causal = 0
  /// The intervals touch, or refer to different clocks.
  package var undecidable = 0

  /// All counts are zero.
  package init() {}
}

/// A payment that belongs to a pair in the wrong order.
package struct AffectedPayment: Hashable, Sendable {
  /// The event's sequence number.
  package let sequence: EventSequence
  /// The transaction id.
  package let id: String
  /// The complete stamp.
  package let stamp: Stamp
}

/// What the stamps of a log say about the nodes' clocks.
package struct SkewReport: Sendable {
  /// One entry per node, ordered by node number.
  package let nodes: [NodeSkew]
  /// Number of payments in the log, including the other operations (``SkewSubject``).
  package let paymentCount: Int
  /// The corrected times of the events that count; nil for the whole log.
  let period: Range<Int64>?
  /// See ``SkewScope/uncovered``.
  let uncovered: (first: Int64, last: Int64)?
  /// The steps that concern the report, and the timestamps that the order of the log contradicts.
  let steps: [EraStep]
  let contradictions: [TimeModel.Contradiction]
  /// See ``StampReader/discreditedCount``.
  let discreditedCount: Int
  /// When system clocks were certainly wrong, in order of time.
  let episodes: [ClockEpisode]
  /// Numbers of events by outcome, in the ledger rebuilt from the log. Nil for a period, whose
  /// report reads no earlier segment.
  package let outcomes: LedgerCounts?
  /// Number of payments that the system clocks which are proven wrong put in another order than
  /// corrected time does.
  package let wronglyMovedCount: Int
  /// Number of operations that are no payments outside groups.
  package let otherOperationCount: UInt64
  /// Order of payments by raw clocks, compared with the log's order.
  package let rawAgainstLog: Disorder
  /// Order of payments by corrected time, compared with the log's order.
  package let correctedAgainstLog: Disorder
  /// Order of payments by hybrid time, compared with the log's order.
  package let hybridAgainstLog: Disorder
  /// Order of payments by raw clocks, compared with the order by corrected time.
  package let rawAgainstCorrected: Disorder
  /// Certainty of the order of neighbouring payments.
  package let pairs: PairCertainty
  /// Certainty of the order of all pairs of payments.
  package let allPairs: AllPairs
  /// What cause and effect say about the clocks, using the journals.
  package let causality: CausalityReport
  /// Steps, pauses, gaps and every other change of the nodes' synchronization.
  package let syncLog: SyncLog
  /// Bounds of the payments as stamped, and narrowed in retrospect; nil without payments.
  package let bounds: PaymentBounds?
  /// Number of answers of time servers in the journals, used for the narrowing.
  package let answerCount: Int
  /// The unreadable parts of the journals, one sentence each.
  package let unreadJournals: [String]
  /// How the stamps compare with the clocks of outside witnesses.
  let witnesses: [WitnessClocks.Witness]
  /// The given checkpoints that have no witness's cosignature of this log.
  package let unusedCheckpoints: [String]
  /// The software and files that the report was made from.
  package let provenance: Provenance
  /// Nodes whose bound is contradicted by time servers' answers in their journals, with the largest
  /// excess in nanoseconds.
  let contradictedAnswers: [(node: NodeID, beyond: Int64)]
  /// Comparison of the payments' bounds with a tolerance; nil if none was requested.
  package let tolerance: ToleranceReport?
  /// The effect of injected clock errors; nil if none were requested.
  package let whatIf: WhatIfReport?
  /// The effect of another order on the ledger; nil if not requested.
  package let effects: OrderEffects?
  /// How far the log is committed, and what follows.
  let statement: CommittedStatement
  /// The corrected times at which the parts of the log's time begin, nanoseconds since 1970.
  let partStarts: [Int64]
  /// What each node's stamps say, ordered by node number.
  let clocks: [NodeClock]
  /// The corrected times of the earliest and the latest payment; nil without payments.
  let times: ClosedRange<Int64>?
  /// For plots: late payments by their place in the log.
  let late: [LateCounts]
  /// For plots: the time of the first batch of each term, and its leader.
  let leaders: [(time: Int64, node: NodeID)]
  /// For plots.
  let outages: [Outage]
  /// For plots: some payments, and how many others time cannot order relative to them.
  let overlaps: [(time: Int64, count: Int)]
  /// For plots: payments where most intervals touch, ordered by time; empty if none do.
  let densest: [SkewSample]
  /// The first payments in the log that the raw clocks put in another order.
  package let affected: [AffectedPayment]
  /// The report on plain payments, if it was made. It is an array because the type is recursive.
  fileprivate var secondPass: [SkewReport] = []

  /// The report on plain payments alone. It needs ``SkewOptions/measuresPlainPayments``.
  var plainPayments: SkewReport { secondPass.first ?? self }

  /// Whether the log covers the whole period. Otherwise a violation may be in the missing part.
  package var coversPeriod: Bool { uncovered == nil }

  /// What the text calls the counted events.
  var subject: SkewSubject { otherOperationCount > 0 ? .operation : .payment }
}

extension AgreedLog {
  /// Measures the clocks from the log's stamps. Stamps that do not fit into memory are kept in
  /// temporary files, 64 bytes for each event and as many again while they are sorted.
  package func skew(_ options: SkewOptions) throws(AuditError) -> SkewReport {
    var report: SkewReport = try skew(of: .operation, options)
    if options.measuresPlainPayments, report.otherOperationCount > 0 {
      report.secondPass = [try skew(of: .payment, options)]
    }
    return report
  }

  private func skew(
    of subject: SkewSubject, _ options: SkewOptions
  ) throws(AuditError) -> SkewReport {
    try requireBeginning()
    try requireEnd()
    let limit = options.includesUncommitted ? lastIndex : committed
    let scope: SkewScope = try scope(of: options, through: limit)
    let starts: [Int64] = scope.partStarts
    let journals = readJournals(during: scope.journalPeriod, byteCountMax: options.heldByteCountMax)
    let reader = StampReader(
      subject, in: scope,
      CausalityPass(
        journals, partStarts: starts, listed: options.affectedLimit, voters: scope.voters),
      files)
    let heldByteCount = journals.reduce(0) { $0 + $1.byteCount }
    var outside: WitnessClocks = try witnessClocks(options)
    let outcomes: LedgerCounts? = try read(subject, in: scope, besides: heldByteCount) {
      header, records throws(AuditError) in
      try reader.take(header, records)
      outside.compare(header, records, among: scope.selection)
      return .proceed
    }
    var stamps = try reader.finish()
    var causality = stamps.causality
    let known = Dictionary(
      uniqueKeysWithValues: journals.map { ($0.node, $0.knownMoments(options.limits)) })
    meter.begin(total: stamps.sortedByteCount, isEstimated: true, verb: "the log is read; sorted")
    let clocks = try nodeClocks(&stamps, known.mapValues(\.moments), journals, scope, options)
    try requireNodes(options.whatIf.map(\.node), seen: clocks.map(\.node), through: limit)
    let payments = PaymentOrders(clocks: clocks, files: TemporaryFiles(files, meter: meter))
    let applied = try clocks.map { clock throws(AuditError) -> KnownPayments? in
      guard let journal = journals.first(where: { $0.node == clock.node }) else { return nil }
      return try KnownPayments(journal, first: scope.first, batchCounts: stamps.paymentCounts)
    }
    let found = try OrderFindings(stamps, payments, applied, options.affectedLimit, in: files)
    let start: Int64 = stamps.times?.lowerBound ?? 0
    let steps: [EraStep] = scope.selection.steps
    // The clock of a sandbox jumps on request, and nothing shows whether it was running meanwhile.
    let outages: [Outage] =
      isSandbox ? [] : Outage.all(clocks, journals, steps, isWhole: unreadJournals.isEmpty)
    let movedCount: Int = try payments.wronglyMovedCount()
    return SkewReport(
      nodes: clocks.map(\.skew), paymentCount: stamps.paymentCount, period: scope.period,
      uncovered: scope.uncovered, steps: reader.model.steps.filter { touches($0, scope) },
      contradictions: reader.model.contradictions, discreditedCount: reader.discreditedCount,
      episodes: subject == .operation ? try episodes(of: clocks, movedCount, options, scope) : [],
      outcomes: outcomes,
      wronglyMovedCount: movedCount, otherOperationCount: reader.otherCount,
      rawAgainstLog: found.raw.disorder, correctedAgainstLog: found.corrected.disorder,
      hybridAgainstLog: found.hybrid.disorder, rawAgainstCorrected: found.rawAgainstCorrected,
      pairs: stamps.pairs, allPairs: found.pairs, causality: causality.finish(),
      syncLog: SyncLog(clocks.map(\.syncLog)), bounds: found.bounds,
      answerCount: known.values.reduce(0) { $0 + $1.count },
      unreadJournals: unreadJournals, witnesses: outside.witnesses,
      unusedCheckpoints: options.checkpointPaths.filter { !outside.usedPaths.contains($0) },
      provenance: provenance(through: limit),
      contradictedAnswers: contradictions(known.mapValues(\.moments), in: scope),
      tolerance: options.tolerance.map { ToleranceReport($0, of: clocks) },
      whatIf: options.whatIf.isEmpty
        ? nil : try WhatIfReport(options.whatIf, payments, start: start, seed: options.seed),
      effects: subject == .operation ? try effects(options, in: scope, start: start) : nil,
      statement: statement(isPendingShown: options.includesUncommitted), partStarts: starts,
      clocks: clocks, times: stamps.times, late: stamps.late + [stamps.lateCounts],
      leaders: stamps.leaders.map { (steps.limited($0.time, at: $0.sequence), $0.node) },
      outages: outages.filter { scope.overlaps($0.times) },
      overlaps: found.overlaps, densest: found.densest,
      affected: try self.payments(found.affected, stamps.paymentCounts, subject, scope))
  }

  /// Throws if the log has no timestamp of one of the nodes. `seen` are those of the report's
  /// period, so the rest of the log is read only for another node.
  private func requireNodes(
    _ nodes: [NodeID], seen: [NodeID], through limit: LogIndex
  ) throws(AuditError) {
    var known = Set(seen)
    guard !known.isSuperset(of: nodes) else { return }
    try forEachBatch(through: limit) { _, records in
      var cursor = RecordCursor(records)
      while let stamp = try? cursor.next(in: records)?.stamp(in: records) {
        known.insert(stamp.node)
      }
      return known.isSuperset(of: nodes) ? .stop : .proceed
    }
    guard let unknown = nodes.first(where: { !known.contains($0) }) else { return }
    throw .unknownNode(unknown, known: known.sorted())
  }

  /// Whether a step, or an event that it discredits, lies among the batches of the scope.
  private func touches(_ step: EraStep, _ scope: SkewScope) -> Bool {
    guard scope.first <= scope.last, let first = base.place(scope.first) else { return false }
    let end: EventSequence = base.place(scope.last.next)?.firstSequence ?? lastSequence.next
    return step.events.lowerBound < end && step.events.upperBound.next >= first.firstSequence
  }

  private func episodes(
    of clocks: [NodeClock], _ movedCount: Int, _ options: SkewOptions, _ scope: SkewScope
  ) throws(AuditError) -> [ClockEpisode] {
    var episodes: [ClockEpisode] = clocks.flatMap(\.episodes).sorted {
      ($0.times.lowerBound, $0.node) < ($1.times.lowerBound, $1.node)
    }
    try addCosts(to: &episodes, movedCount: movedCount, options, in: scope)
    return episodes
  }

  /// Reads the batches of the report, and returns the outcomes of payments. Only the report on all
  /// operations of the whole log needs these, and rebuilds the ledger for them.
  private func read(
    _ subject: SkewSubject, in scope: SkewScope, besides byteCount: Int,
    _ visit: (BatchHeader, borrowing RawSpan) throws(AuditError) -> VisitAction
  ) throws(AuditError) -> LedgerCounts? {
    guard subject == .operation, scope.period == nil else {
      try forEachBatch(from: scope.first, through: scope.last, visit)
      return nil
    }
    let ledger = try replay(through: scope.last, besides: byteCount) {
      header, records, _ throws(AuditError) in try visit(header, records)
    }
    return ledger.state.counts
  }

  private func witnessClocks(_ options: SkewOptions) throws(AuditError) -> WitnessClocks {
    // A given file that is no checkpoint is an error.
    for path in options.checkpointPaths {
      _ = try SignedCheckpoints.read(path, under: nil, in: files)
    }
    let directories: [String] = surveys.map(\.source.data)
    let checkpoints: SignedCheckpoints = try SignedCheckpoints(
      beside: directories, and: options.checkpointPaths, policyPath: options.policyPath, in: files)
    return WitnessClocks(
      checkpoints, beside: directories, allowance: options.witnessAllowance, in: files
    ) { base.place($0)?.hash }
  }

  /// Summarizes the stamps of each node, beside each other.
  private func nodeClocks(
    _ stamps: inout StampPass, _ known: [NodeID: [KnownMoment]], _ journals: [NodeJournal],
    _ scope: SkewScope, _ options: SkewOptions
  ) throws(AuditError) -> [NodeClock] {
    let temporary = TemporaryFiles(files, meter: meter)
    var passes: [NodeClockPass] = []
    for number in 0...Int(NodeID.countMax) {
      guard let own = try stamps.stamps(of: number, in: temporary) else { continue }
      let (moments, drift) = (known[NodeID(UInt16(number))] ?? [], stamps.drifts[number])
      let steps: [UInt32: Int64] =
        journals.first { $0.node.rawValue == number }?.anchors.hostSteps ?? [:]
      let log: SyncLog = SyncLog(
        hostSteps: steps, predecessors: stamps.predecessors, options.limits)
      passes.append(
        NodeClockPass(
          own, known: moments, in: scope, reportedDrift: drift, syncLog: log, options,
          temporary))
    }
    return try together(passes, in: files) { $0.result() }.compactMap(\.self)
  }

  /// Reads payments by their places among the payments of the log, ascending. `counts`: for each
  /// batch from the first on, the number of payments up to its end.
  private func payments(
    _ places: [Int], _ counts: SpilledArray<Int>, _ subject: SkewSubject, _ scope: SkewScope
  ) throws(AuditError) -> [AffectedPayment] {
    var found: [AffectedPayment] = []
    var reader = counts.reader()
    var (index, first) = (scope.first, 0)
    while found.count < places.count, let end = try reader.next() {
      defer { (index, first) = (index.next, end) }
      guard places[found.count] < end else { continue }
      try withBatch(index) { header, records throws(AuditError) in
        try decoding(index) { () throws(DecodeError) in
          var cursor = RecordCursor(records)
          var sequence = header.firstSequence
          var place = first
          while let record = try cursor.next(in: records), found.count < places.count {
            defer { sequence = sequence.next }
            guard subject.includes(record),
              scope.selection.contains(try record.stamp(in: records), at: sequence)
            else { continue }
            if place == places[found.count], let view = try ClientRecord(record, in: records) {
              found.append(
                AffectedPayment(
                  sequence: sequence, id: view.id(in: records).text, stamp: view.stamp))
            }
            place += 1
          }
        }
      }
    }
    return found
  }
}

/// Nodes with a known moment outside of the bound they had then, ordered by node number.
private func contradictions(
  _ known: [NodeID: [KnownMoment]], in scope: SkewScope
) -> [(node: NodeID, beyond: Int64)] {
  known.compactMap { node, moments in
    let beyond =
      moments.lazy.filter { scope.selection.contains($0.corrected) }.map(\.beyondBound).max() ?? 0
    return beyond > 0 ? (node, beyond) : nil
  }.sorted { $0.node < $1.node }
}

extension StampPass {
  /// About how many bytes the report writes to temporary files and reads from them after this pass.
  /// It is not known in advance how many readings the medians need.
  fileprivate var sortedByteCount: UInt64 {
    // Each step reads the stamps of 64 bytes. It writes what it sorts, and reads that again.
    func step(sorting byteCount: Int = 0) -> Int { MemoryLayout<SkewSample>.stride + 2 * byteCount }
    let clocks = 4 * step()
    let bounds = 2 * step(sorting: 4)
    let pairs = step(sorting: 48)
    let rawAgainstCorrected = step(sorting: 40)
    let againstLog =
      (raw.isInOrder ? 0 : step(sorting: 16)) + (corrected.isInOrder ? 0 : step(sorting: 16))
      + (hybrid.isInOrder ? 0 : step(sorting: 24))
    return UInt64(paymentCount * (clocks + bounds + pairs + rawAgainstCorrected + againstLog))
  }
}
