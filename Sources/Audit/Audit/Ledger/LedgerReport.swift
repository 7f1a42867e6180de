import LedgerRecords
import Books
package import Bytes
import HybridTime
import Ledger
package import Reports
import SegmentLog

/// The moment for which a ledger is requested.
package enum LedgerMoment: Hashable, Sendable {
  /// The end of the log.
  case end
  /// Payments made at or before this time, nanoseconds since 1970, as far as their stamps prove it.
  case time(Int64)
  /// Events up to and including this one.
  case sequence(EventSequence)
}

/// Options of a ledger report.
package struct LedgerOptions: Sendable {
  /// The moment of the balances.
  package var moment = LedgerMoment.end
  /// If set, only this account, with all its postings. UTF-8.
  package var account: [UInt8]?
  /// The output format.
  package var format = ReportFormat.table
  /// Whether to include batches that are not certainly committed.
  package var includesUncommitted = false

  /// All balances at the end of the log, as a table.
  package init() {}
}

extension AgreedLog {
  /// Writes balances and totals, and for a single account its postings, from the segments alone.
  ///
  /// Returns whether the balances of every currency sum to zero. Throws if the requested event is
  /// not in the log, and the errors of a replay.
  package func writeLedger(
    _ options: LedgerOptions, to writer: BufferedOutput
  ) throws(AuditError) -> Bool {
    if case .sequence(let asked) = options.moment, asked > lastSequence {
      try requireEnd()
      throw .beyondLastEvent(asked: asked, last: lastSequence)
    }
    var statement = AccountStatement(options, writer)
    let limit = options.includesUncommitted ? lastIndex : committed
    var past = BalancesAtTime(options.moment, account: options.account)
    if case .time = options.moment {
      past.model = try timeModel(through: limit)
    } else if options.account != nil {
      past.model = TimeModel(steps: try eraSteps(through: limit))
    }
    let isPast = options.moment != .end
    let needsEntries = isPast || options.account != nil
    let whole = try replay(through: limit, listing: needsEntries ? .all : .none) {
      header, records, outcomes, ledger throws(AuditError) in
      guard needsEntries else { return .proceed }
      statement.blank.widen(for: ledger.currencyList)
      var events = AppliedEvents(records, outcomes)
      while let event = events.next(in: records, of: ledger) {
        try take(event, of: header, records, ledger, options.account, &past, &statement)
      }
      if case .sequence(let last) = options.moment, header.lastSequence >= last { return .stop }
      return .proceed
    }
    if case .sequence = options.moment {} else { try requireEnd() }
    let sheet = sheet(options, past, whole)
    if options.account == nil {
      try sheet.write(options.format, to: writer)
    } else {
      try writing { () throws(OutputError) in
        try statement.end(sheet)
        try writer.flush()
      }
    }
    return sheet.isBalanced
  }

  /// Adds the entries of an event to the balances and the statement. For the end of the log the
  /// ledger already has the balances, so only the steps of `account` are read.
  private func take(
    _ event: AppliedEvent, of header: BatchHeader, _ records: borrowing RawSpan,
    _ ledger: borrowing LedgerState, _ account: [UInt8]?, _ past: inout BalancesAtTime,
    _ statement: inout AccountStatement
  ) throws(AuditError) {
    let stamp = event.stamp(in: records)
    let moment: PaymentMoment = past.model.moment(of: stamp, batchStamp: header.stamp)
    past.see(stamp, moment, isAppliedPayment: event.movesMoney)
    guard event.hasEntries else { return }
    if event.movesMoney { past.see(moment) }
    let certainty = past.certainty(moment, event.sequence)
    guard certainty != .after else {
      if account != nil, event.record.hasValueDate(in: records),
        !ledger.entries(of: event, concerning: account).isEmpty
      {
        statement.hasDates = true
      }
      return
    }
    let entries = ledger.entries(of: event, concerning: past.moment == .end ? account : nil)
    guard !entries.isEmpty else { return }
    past.takeUncertain(entries, certainty)
    let id = event.client(in: records)?.id(in: records).bytes
    // Only the lines of the account show fields of the operation.
    let isShown: Bool = account.map { name in entries.contains { $0.concerns(name) } } ?? false
    let operation: ClientOperation? = isShown ? event.operation(in: records) : nil
    for named in entries {
      if named.entry.step != nil { past.takeHeld(after: named.entry, of: named.account) }
      guard named.entry.type.movesMoney, let id else { continue }
      let posting = BookEntry(named, of: operation, id: id, stamp: stamp, moment)
      past.take(posting, certainty)
      guard named.account.name == account else { continue }
      let balance = past.accounts[named.account]?.certain ?? 0
      try writing { () throws(OutputError) in
        try statement.take(posting, certainty, balance: balance)
      }
    }
  }

  private func sheet(
    _ options: LedgerOptions, _ past: BalancesAtTime, _ whole: borrowing ReplayedLedger
  ) -> BalanceSheet {
    let isEnd = options.moment == .end
    let rows =
      isEnd
      ? whole.state.balances().map { balance in
        let key = AccountKey(name: balance.name, currency: balance.currency)
        let sums = whole.state.state(of: key)?.sums ?? AccountSums()
        return BalanceSheet.Row(
          key: key,
          range: AccountRange(certain: sums.balance, heldIn: sums.heldIn, heldOut: sums.heldOut))
      } : past.sorted.map { BalanceSheet.Row(key: $0.key, range: $0.range) }
    let statement = statement(isPendingShown: options.includesUncommitted, of: options.account)
    let absence = options.account.flatMap { account -> String? in
      guard !rows.contains(where: { $0.key.name == account }) else { return nil }
      let limit = options.includesUncommitted ? lastIndex : committed
      return (reasonForAbsence(of: account, through: limit, past.moment) ?? statement.absence)
        .sentence(account)
    }
    return BalanceSheet(
      rows: rows, account: options.account, past: past,
      paymentCount: isEnd ? whole.state.movementCount : past.certainCount,
      lastIndex: whole.index, lastSequence: whole.state.lastSequence,
      statement: statement,
      isWhole: options.includesUncommitted || tailCount == 0,
      provenance: provenance(through: whole.index, ledgerDigest: whole.state.digest),
      absence: absence)
  }

  /// Why no posting of `account` counts at `moment`, from another pass over the log up to `limit`.
  /// Nil if no operation there names the account.
  private func reasonForAbsence(
    of account: [UInt8], through limit: LogIndex, _ moment: LedgerMoment
  ) -> AccountAbsence? {
    var namedCount: UInt64 = 0
    var first: (sequence: EventSequence, time: Int64)?
    do throws(AuditError) {
      _ = try replay(through: limit, listing: .all) { _, records, outcomes, ledger in
        var events = AppliedEvents(records, outcomes)
        while let event = events.next(in: records, of: ledger) {
          if event.client(in: records)?.concerns(account, in: records) == true { namedCount += 1 }
          let entries = ledger.entries(of: event, concerning: account)
          guard entries.contains(where: \.entry.type.movesMoney) else { continue }
          first = (event.sequence, event.stamp(in: records).correctedNanoseconds)
          return .stop
        }
        return .proceed
      }
    } catch {
      return namedCount == 0 ? .unread : .notApplied(namedCount)
    }
    if let first {
      let text =
        switch moment {
        case .end: "the end"
        case .time(let time): TimeText.exact(time)
        case .sequence(let sequence): "event \(sequence.rawValue)"
        }
      return .later(than: text, first: first.sequence, time: first.time)
    }
    return namedCount > 0 ? .notApplied(namedCount) : nil
  }
}
