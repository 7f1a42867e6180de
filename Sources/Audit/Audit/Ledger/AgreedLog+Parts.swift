package import Bytes
package import Ledger
import DerivedFiles
package import SegmentLog

/// Receives a batch with its outcomes, and the ledger that lists its entries.
package typealias BatchVisitor = (
  BatchHeader, borrowing RawSpan, [Outcome], borrowing LedgerState
) throws(AuditError) -> VisitAction

/// The outcomes of some batches, without a replay of all that comes before them.
extension AgreedLog {
  /// A replay of more events than this is worth the time to make a filter of the old ids.
  private static var unfilteredEventCountMax: UInt64 { 20_000 }

  /// Whether the log is skimmed, and has claims or a snapshot.
  package var hasDerivedFiles: Bool {
    isSkimmed
      && (surveys.contains { !claimsNames(of: $0.source).isEmpty } || !usableSnapshots.isEmpty)
  }

  /// Calls `visit` with each batch of some ascending ranges, as a replay of the whole log would.
  /// Returns the ledger's digest after the last one, if it is known.
  ///
  /// A skimmed log uses the claims of a backup, or a node's snapshot and results, and notes that in
  /// its provenance. Where these are missing or damaged, the log is replayed from its beginning.
  package func replay(
    parts: [ClosedRange<LogIndex>], listing: EntryListing, _ visit: BatchVisitor
  ) throws(AuditError) -> Digest256? {
    try requireBeginning()
    guard let last = parts.last?.upperBound else { return nil }
    var wanted = WantedBatches(parts)
    if isSkimmed, base.place(last)?.segment != 0 {
      for source in surveys.map(\.source) {
        if let digest = try replay(&wanted, fromClaimsOf: source, listing, visit) { return digest }
      }
      for (source, position) in usableSnapshots {
        let digest: Digest256? = try replay(&wanted, from: position, of: source, listing, visit)
        if wanted.next == nil { return digest }
      }
    }
    return try replay(through: last, isPartial: true, listing: listing) {
      header, records, outcomes, ledger throws(AuditError) in
      try wanted.visit(header, records, outcomes, ledger, with: visit)
    }.state.digest
  }

  /// Applies the batches from `first` to `last`, and visits the wanted ones. Returns false if the
  /// ledger lacks something that it needs.
  private func advance(
    _ ledger: inout ReplayedLedger, from first: LogIndex, through last: LogIndex,
    _ wanted: inout WantedBatches, _ visit: BatchVisitor
  ) throws(AuditError) -> Bool {
    var outcomes: [Outcome] = []
    var isWhole: Bool = true
    try forEachBatch(from: first, through: last) {
      ledger.state.decodeAhead($0)
    } _: { header, records throws(AuditError) in
      isWhole = (try? ledger.apply(header, records, &outcomes)) != nil
      guard isWhole else { return .stop }
      return try wanted.visit(header, records, outcomes, ledger.state, with: visit)
    }
    return isWhole
  }

  // MARK: Claims

  private func claimsNames(of source: LogSource) -> [SegmentID: [String]] {
    SegmentClaims.bySegment((try? files.list(source.claims)) ?? [])
  }

  /// Returns the last digest, or nil if a segment has no usable claims.
  private func replay(
    _ wanted: inout WantedBatches, fromClaimsOf source: LogSource, _ listing: EntryListing,
    _ visit: BatchVisitor
  ) throws(AuditError) -> Digest256? {
    let names: [SegmentID: [String]] = claimsNames(of: source)
    var digest: Digest256?
    while let next = wanted.next {
      guard let number = base.place(next)?.segment, !names.isEmpty else { return nil }
      let segment: ScannedSegment = base.segments[number]
      let last: LogIndex = wanted.last(before: segment.successor?.firstIndex)
      let path: String? = names[segment.id]?.last.map { "\(source.claims)/\($0)" }
      guard var ledger = ledger(before: number, claimsPath: path, through: last) else { return nil }
      ledger.state.listing = listing
      ledger.state.reserve(forFileOf: segment.bytes.byteCount)
      if number > 0, let path { noteDerived(from: path) }
      guard try advance(&ledger, from: segment.id.firstIndex, through: last, &wanted, visit) else {
        return nil
      }
      digest = ledger.state.digest
    }
    return digest
  }

  /// Returns a ledger that can apply the batches of a segment up to `last`. It is nil if the claims
  /// are damaged, end earlier, or follow another history than the footer before them.
  private func ledger(
    before segment: Int, claimsPath: String?, through last: LogIndex
  ) -> ReplayedLedger? {
    let before: Digest256? =
      segment == 0 ? .zero : base.segments[segment - 1].footer?.evidence.ledgerAfter
    do {
      let claims = try SegmentClaims(at: segment == 0 ? nil : claimsPath, in: files)
      let bytes: [UInt8] = claims.ledger
      let state = try LedgerState(claims: bytes.span.bytes, seed: files.hashSeed)
      guard claims.lastIndex >= last, state.digest == before else { return nil }
      return ReplayedLedger(state)
    } catch {
      return nil
    }
  }

  // MARK: Snapshots

  /// The snapshots that belong to this history, the newest first.
  private var usableSnapshots: [(source: LogSource, position: SnapshotPosition)] {
    surveys.flatMap { survey in
      (snapshots?.positions(in: survey.source.data) ?? []).map { (survey.source, $0) }
    }
    .filter { base.place($0.1.index)?.hash == $0.1.hash }.sorted { $0.1.index > $1.1.index }
  }

  /// Reads the batches up to a snapshot from the node's results, and replays those after it. It
  /// ends early if a file is missing or damaged.
  private func replay(
    _ wanted: inout WantedBatches, from position: SnapshotPosition, of source: LogSource,
    _ listing: EntryListing, _ visit: BatchVisitor
  ) throws(AuditError) -> Digest256? {
    let last: LogIndex = wanted.last(before: nil)
    guard var state = snapshots?.ledger(at: position, in: source.data) else { return nil }
    let end: UInt64 = (base.place(last.next)?.firstSequence ?? lastSequence).rawValue
    let isLong: Bool = end > state.lastSequence.rawValue + Self.unfilteredEventCountMax
    guard
      state.keepResults(
        in: ReadOnlyDerivedFiles(files, .results, dataDirectory: source.data), isRestored: true),
      state.keep(
        newest: Int(UInt32.max), past: SealedTransactions(base, copies: []),
        ids: ReadOnlyDerivedFiles(files, .ids, dataDirectory: source.data),
        filterByteCountMax: isLong ? LedgerState.filterByteCountDefault : 0)
    else { return nil }
    state.listing = listing
    var isWhole: Bool = true
    while isWhole, let part = wanted.nextPart, part.lowerBound <= position.index {
      try forEachBatch(from: part.lowerBound, through: min(part.upperBound, position.index)) {
        header, records throws(AuditError) in
        var outcomes: [Outcome] = []
        isWhole = (try? state.recall(header.context, records: records, outcomes: &outcomes)) != nil
        guard isWhole else { return .stop }
        noteDerived(from: position.path)
        noteDerived(from: "\(source.data)/\(DerivedFileKind.results.rawValue)")
        return try wanted.visit(header, records, outcomes, state, with: visit)
      }
    }
    guard isWhole, wanted.next != nil || wanted.reached == position.index else { return nil }
    var ledger = ReplayedLedger(state)
    isWhole = try advance(&ledger, from: position.index.next, through: last, &wanted) {
      header, records, outcomes, ledger throws(AuditError) in
      noteDerived(from: position.path)
      return try visit(header, records, outcomes, ledger)
    }
    return isWhole ? ledger.state.digest : nil
  }
}

/// The batches that are still to be visited.
private struct WantedBatches {
  /// Invariant: ascending, without overlaps.
  private var parts: ArraySlice<ClosedRange<LogIndex>>

  init(_ parts: [ClosedRange<LogIndex>]) { self.parts = parts[...] }

  /// The last batch that was visited.
  private(set) var reached: LogIndex = .zero

  var nextPart: ClosedRange<LogIndex>? { parts.first }
  var next: LogIndex? { parts.first?.lowerBound }

  /// The last one, or the last one before a batch.
  func last(before end: LogIndex?) -> LogIndex {
    guard let end else { return parts.last?.upperBound ?? .zero }
    return min(parts.prefix { $0.lowerBound < end }.last?.upperBound ?? .zero, end.previous)
  }

  /// Visits a batch if it is the next one. Returns whether any is still wanted.
  mutating func visit(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ outcomes: [Outcome],
    _ ledger: borrowing LedgerState, with body: BatchVisitor
  ) throws(AuditError) -> VisitAction {
    guard let part = parts.first else { return .stop }
    guard part.lowerBound == header.index else { return .proceed }
    reached = header.index
    if try body(header, records, outcomes, ledger) == .stop {
      parts = []
    } else if part.upperBound == reached {
      parts.removeFirst()
    } else {
      parts[parts.startIndex] = reached.next...part.upperBound
    }
    return parts.isEmpty ? .stop : .proceed
  }
}

extension [ClosedRange<LogIndex>] {
  /// The same batches in ascending ranges that neither overlap nor touch.
  package var united: [ClosedRange<LogIndex>] {
    sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { united, next in
      guard let last = united.last, next.lowerBound <= last.upperBound.next else {
        return united.append(next)
      }
      united[united.count - 1] = last.hull(next)
    }
  }
}
