import LedgerRecords
package import Bytes

extension LedgerError {
  /// What shows that a newer version wrote the batch, as a clause, or nil if nothing does.
  package var newerReason: String? {
    if case .unknownKind(let kind, let sequence) = self {
      return "event \(sequence.rawValue) is of kind \(kind), which this version does not know"
    }
    guard case .damagedRecord(let sequence, let error) = self else { return nil }
    return error.newerReason.map { "event \(sequence.rawValue): \($0)" }
  }
}

extension RecordCursor {
  /// Returns the error of the first record that a newer version wrote, or nil if there is none.
  /// `first` is the sequence of the first record.
  package static func newerRecord(
    in records: borrowing RawSpan, from first: EventSequence
  ) -> LedgerError? {
    var cursor = RecordCursor(records)
    var sequence = first
    while let record = try? cursor.next(in: records) {
      do { _ = try record.content(in: records) } catch {
        if error.newerReason != nil { return .damagedRecord(sequence: sequence, error: error) }
      }
      sequence = sequence.next
    }
    return nil
  }
}
