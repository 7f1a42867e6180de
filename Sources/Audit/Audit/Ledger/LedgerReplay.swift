package import Bytes
package import Ledger
import DerivedFiles
package import SegmentLog

/// A ledger rebuilt from segments, with the position of its last batch.
package struct ReplayedLedger: ~Copyable {
  /// The ledger. It may have forgotten old transaction ids: do not look them up.
  package var state: LedgerState
  /// Index of the last batch applied; zero if there is none.
  package var index = LogIndex.zero
  /// The term of that batch.
  package var term = Term.zero
  /// The hash of that batch. It covers every batch before it.
  package var hash = Digest256.zero
  /// Uncompressed length of all records, in bytes.
  package var recordsByteCount: UInt64 = 0

  init(_ state: consuming LedgerState) { self.state = state }

  /// Applies the next batch, and replaces `outcomes` by those of its events.
  mutating func apply(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ outcomes: inout [Outcome]
  ) throws(AuditError) {
    outcomes.removeAll(keepingCapacity: true)
    do throws(LedgerError) {
      try state.apply(
        header.context, records: records, outcomes: &outcomes)
    } catch {
      throw .ledger(index: header.index, error)
    }
    (index, term, hash) = (header.index, header.term, header.hash)
    recordsByteCount += UInt64(header.recordsByteCount)
  }
}

extension AgreedLog {
  /// Applies the batches up to `limit` to an empty ledger, as a node does in recovery.
  ///
  /// `visit` receives each batch with the outcomes of its events. `isPartial`: it may stop early.
  /// `besides`: bytes of memory that it holds.
  package func replay(
    through limit: LogIndex, isPartial: Bool = false, besides byteCount: Int = 0,
    _ visit: (BatchHeader, borrowing RawSpan, [Outcome]) throws(AuditError) -> VisitAction = {
      _, _, _ in .proceed
    }
  ) throws(AuditError) -> ReplayedLedger {
    try replay(through: limit, isPartial: isPartial, besides: byteCount, listing: .none) {
      header, records, outcomes, _ throws(AuditError) in try visit(header, records, outcomes)
    }
  }

  /// The ledger after a batch, to which other batches than the log's may be applied. `history` gets
  /// the log's transactions, and returns what the ledger reads earlier ones from.
  package func ledger(
    after index: LogIndex, history: (any TransactionHistory) -> any TransactionHistory
  ) throws(AuditError) -> LedgerState {
    try requireBeginning()
    let past: SealedTransactions = SealedTransactions(
      base, copies: logs.filter { $0.source != base.source })
    var ledger: ReplayedLedger = ReplayedLedger(
      LedgerState(for: base.lastSequence.rawValue, of: history(past), in: files, isPartial: true))
    var outcomes: [Outcome] = []
    try forEachBatch(through: index) {
      ledger.state.decodeAhead($0)
    } _: { header, records throws(AuditError) in
      try ledger.apply(header, records, &outcomes)
      return .proceed
    }
    return ledger.state
  }

  /// Like ``replay(through:isPartial:besides:_:)``, and `visit` also receives the ledger after the
  /// batch. `AppliedEvents` reads both.
  package func replay(
    through limit: LogIndex, isPartial: Bool = false, besides byteCount: Int = 0,
    listing: EntryListing,
    _ visit: (BatchHeader, borrowing RawSpan, [Outcome], borrowing LedgerState) throws(AuditError)
      -> VisitAction
  ) throws(AuditError) -> ReplayedLedger {
    try requireBeginning()
    let eventCount = base.lastSequence.rawValue
    var ledger = ReplayedLedger(
      LedgerState(for: eventCount, recentIDCount: recentIDCount, in: files))
    var outcomes: [Outcome] = []
    var visited = LogIndex.zero
    let repairedBefore = repairedCount
    while true {
      ledger.state.listing = listing
      do throws(AuditError) {
        try forEachBatch(through: limit) {
          ledger.state.decodeAhead($0)
        } _: { header, records throws(AuditError) in
          try ledger.apply(header, records, &outcomes)
          guard header.index > visited else { return .proceed }
          visited = header.index
          return try visit(header, records, outcomes, ledger.state)
        }
        break
      } catch {
        guard case .ledger(_, .mustReadFiles) = error else { throw error }
      }
      // Once more from the beginning, with all ids.
      repairedCount = repairedBefore
      let past = SealedTransactions(base, copies: logs.filter { $0.source != base.source })
      ledger = ReplayedLedger(
        LedgerState(for: eventCount, of: past, in: files, isPartial: isPartial, besides: byteCount))
    }
    return ledger
  }
}
