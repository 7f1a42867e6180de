package import Books
package import Bytes
import HybridTime
package import Ledger
import SegmentLog

/// Where a replay for the books has ended.
package struct BooksEnd {
  /// The ledger's digest.
  package let digest: Digest256
  /// The corrected time of the last batch, nanoseconds since 1970.
  package let time: Int64
  /// The currencies of the accounts with the name that was asked for.
  package let currencies: [Currency]
}

extension AgreedLog {
  /// Replays the log up to `limit`. `visit` gets the entries in order, each with its batch: all, or
  /// those of the accounts with one name.
  package func forEachEntry(
    through limit: LogIndex, of name: [UInt8]? = nil,
    _ visit: (BookEntry, LogIndex) -> VisitAction
  ) throws(AuditError) -> BooksEnd {
    var time: Int64 = 0
    let ledger = try replay(through: limit, listsEntries: true) {
      header, records, _, ledger throws(AuditError) in
      time = header.stamp.correctedNanoseconds
      var (cursor, next) = (RecordCursor(records), header.firstSequence.rawValue)
      var event: (operation: ClientOperation?, stamp: Stamp, expired: StepID?)?
      // A step makes two entries: the sender's, then the receiver's.
      for place in stride(from: 0, to: ledger.entries.count - 1, by: 2) {
        let pair = ledger.entries[place...place + 1]
        let keys = pair.map { ledger.account(number: $0.account) }
        guard name == nil || keys.contains(where: { $0.name == name }) else { continue }
        let sequence = pair[place].entry.sequence.rawValue
        try decoding(header.index) { () throws(DecodeError) in
          while next <= sequence, let record = try cursor.next(in: records) {
            next += 1
            guard next > sequence else { continue }
            let operation = try ClientRecord(record, in: records)?.operation(in: records)
            let expiry = operation == nil ? try record.content(in: records) as? HoldExpiry : nil
            event = (operation, try record.stamp(in: records), expiry?.hold)
          }
        }
        guard let (operation, stamp, expired) = event else { continue }
        let moment = PaymentMoment(stamp, batchStamp: header.stamp)
        for (key, made) in zip(keys, pair) where name == nil || key.name == name {
          let named = NamedEntry(made.entry, sender: keys[0], receiver: keys[1])
          let entry = BookEntry(
            named, of: operation, expired: expired, corrected: stamp.correctedNanoseconds, moment)
          if case .stop = visit(entry, header.index) { return .stop }
        }
      }
      return .proceed
    }
    var currencies: [Currency] = []
    if let name { currencies = ledger.state.currencies(of: name) }
    return BooksEnd(digest: ledger.state.digest, time: time, currencies: currencies)
  }

  /// The last event that is certainly committed.
  package var committedSequence: UInt64 {
    base.place(committed.next).map { $0.firstSequence.rawValue - 1 } ?? lastSequence.rawValue
  }

  /// The hash of a batch, which covers all before it; nil if the log does not have it.
  package func hash(at index: LogIndex) -> Digest256? { base.place(index)?.hash }
}
