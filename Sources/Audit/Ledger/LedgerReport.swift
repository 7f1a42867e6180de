package import Bytes
import HybridTime
import Ledger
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

/// The result of a ledger report.
package struct LedgerSummary: Hashable, Sendable {
  /// Number of accounts. A name with two currencies counts twice.
  package var accountCount = 0
  /// Number of applied payments that were certainly made by the requested moment.
  package var paymentCount: UInt64 = 0
  /// Number of payments that may have been made before or after the requested time.
  package var astrideCount: UInt64 = 0
  /// Number of payments whose time no stamp proves.
  package var undatableCount: UInt64 = 0
  /// Whether the balances of every currency sum to zero, as double entry requires.
  package var isBalanced = true

  /// An empty ledger.
  package init() {}
}

extension AgreedLog {
  /// Writes balances and totals, and for a single account its postings, from the segments alone.
  ///
  /// Throws if the requested event is not in the log, and the errors of a replay.
  package func writeLedger(
    _ options: LedgerOptions, to writer: BufferedOutput
  ) throws(AuditError) -> LedgerSummary {
    if case .sequence(let asked) = options.moment, asked > lastSequence {
      try requireEnd()
      throw .beyondLastEvent(asked: asked, last: lastSequence)
    }
    var statement = AccountStatement(options, writer)
    let limit = options.includesUncommitted ? lastIndex : committed
    var past = BalancesAtTime(options.moment, account: options.account)
    let isPast = options.moment != .end
    let needsEntries = isPast || options.account != nil
    let whole = try replay(through: limit, listsEntries: needsEntries) {
      header, records, _, ledger throws(AuditError) in
      guard needsEntries else { return .proceed }
      try take(header, records, ledger, of: options.account, &past, &statement)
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
    return sheet.summary
  }

  /// Adds the entries of a batch to the balances and the statement. For the end of the log the
  /// ledger already has the balances, so only the payments of `account` are read.
  private func take(
    _ header: BatchHeader, _ records: borrowing RawSpan, _ ledger: borrowing LedgerState,
    of account: [UInt8]?, _ past: inout BalancesAtTime, _ statement: inout AccountStatement
  ) throws(AuditError) {
    var cursor = RecordCursor(records)
    var rest = ledger.entries[...]
    for number in 0..<UInt64(header.count) {
      let sequence = EventSequence(header.firstSequence.rawValue + number)
      let next = try decoding(header.index) { () throws(DecodeError) in
        try cursor.next(in: records)
      }
      guard let record = next else { return }
      let stamp = try decoding(header.index) { () throws(DecodeError) in
        try record.stamp(in: records)
      }
      var made = rest.prefix { $0.entry.sequence == sequence }
      rest.removeFirst(made.count)
      if made.first?.entry.step != nil {
        for (number, entry) in made {
          past.takeHeld(after: entry, of: ledger.account(number: number))
        }
        made.removeAll { !$0.entry.type.movesMoney }
      }
      past.see(stamp, isAppliedPayment: !made.isEmpty)
      guard !made.isEmpty else { continue }
      let moment = PaymentMoment(stamp, batchStamp: header.stamp)
      past.see(moment)
      let certainty = past.certainty(moment, sequence)
      guard certainty != .after else { continue }
      let client = try decoding(header.index) { () throws(DecodeError) in
        try ClientRecord(record, in: records)
      }
      if let account, past.moment == .end, record.isPayment,
        client?.concerns(account, in: records) != true
      {
        continue
      }
      while let first = made.first?.entry {
        defer { made.removeFirst(2) }
        guard
          let draft = ledger.named(first).flatMap({ client?.operation(in: records).payment(of: $0) }
          )
            ?? client?.payment(moved: first.minorUnits, in: records)
        else { continue }
        let payment = UncertainPayment(
          sequence: sequence, draft: draft, stamp: stamp, moment: moment)
        past.take(payment, certainty)
        for (number, entry) in made.prefix(2) {
          let key = ledger.account(number: number)
          past.take(entry, of: key, certainty)
          guard key.name == account else { continue }
          let balance = past.accounts[key]?.certain ?? 0
          try writing { () throws(OutputError) in
            try statement.take(entry, of: payment, certainty, balance: balance)
          }
        }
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
  /// Nil if no payment there names the account.
  private func reasonForAbsence(
    of account: [UInt8], through limit: LogIndex, _ moment: LedgerMoment
  ) -> AccountAbsence? {
    var namedCount: UInt64 = 0
    var first: (sequence: EventSequence, time: Int64)?
    do throws(AuditError) {
      _ = try replay(through: limit) { header, records, outcomes throws(AuditError) in
        var cursor = RecordCursor(records)
        for (number, outcome) in outcomes.enumerated() {
          let view = try decoding(header.index) { () throws(DecodeError) -> ClientRecord? in
            guard let record = try cursor.next(in: records), record.isPayment else { return nil }
            return try ClientRecord(record, in: records)
          }
          guard let view, view.concerns(account, in: records) else { continue }
          namedCount += 1
          guard outcome.code == .applied else { continue }
          first = (
            EventSequence(header.firstSequence.rawValue + UInt64(number)),
            view.stamp.correctedNanoseconds
          )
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
