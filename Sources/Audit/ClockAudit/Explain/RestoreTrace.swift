import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import PlainText
import SegmentLog

extension AgreedLog {
  /// Returns what restores may have done to an operation that the log lacks, as sentences. There
  /// are none if the log was never restored.
  func restoreNotes(about id: TransactionID) throws(AuditError) -> [String] {
    var marks = RestoreLineage()
    _ = try replay(parts: [lastIndex...lastIndex], listing: .none) { _, _, _, ledger in
      marks = ledger.cluster.restores
      return .proceed
    }
    let listed: String? = try leftOutNote(about: id)
    guard let header = index(containing: marks.sequence).flatMap(header(at:)) else {
      return listed.map { [$0] } ?? []
    }
    let restore: String =
      "The log was \(marks.count > 1 ? "last " : "")restored at "
      + "\(ReportText.time(header.stamp.correctedNanoseconds)) (event "
      + "\(marks.sequence.rawValue), \(marks.words))."
    let doubt: String =
      "The operation may have been applied before that, and lost. 'syncpay-audit diff' with the "
      + "directory of an old node shows whether it was."
    return [restore, listed ?? doubt]
  }

  /// Looks for an id in the lists that `syncpay restore --until` has written.
  private func leftOutNote(about id: TransactionID) throws(AuditError) -> String? {
    var quoted = JSONWriter()
    quoted.string(utf8: id.bytes)
    for path in surveys.map({ "\($0.source.data)/\(BackupLayout.leftOutName)" }) {
      var rest: [UInt8] = []
      var found: [String: String]?
      try filing { () throws(FileError) in
        guard try files.openIfPresent(path) != nil else { return }
        try files.forEachPiece(of: path) { piece, _ in
          let lines = (rest + piece).split(separator: 0x0a, omittingEmptySubsequences: false)
          rest = Array(lines.last ?? [])
          found = lines.dropLast().lazy.filter { $0.firstRange(of: quoted.bytes) != nil }
            .compactMap { try? firstMembers(of: Array($0)) }
            .first { $0["transaction_id"] == id.text }
          return found == nil
        }
      }
      guard let status = found?["status"], let sequence = found?["sequence"],
        let time = found?["time"]
      else { continue }
      return "A restore has left the operation out. Before that, it was \(status) as event "
        + "\(sequence) at \(time), according to \(path)."
    }
    return nil
  }
}

/// Returns the texts and numbers with which a JSON object begins.
private func firstMembers(of line: [UInt8]) throws(JSONError) -> [String: String] {
  let bytes: RawSpan = line.span.bytes
  var scanner = JSONScanner(bytes)
  var members: [String: String] = [:]
  guard case .object = try scanner.value(in: bytes) else { return members }
  while let name = try scanner.member(in: bytes)?.text(in: bytes) {
    let value = try scanner.value(in: bytes)
    if case .string(let string) = value {
      members[name] = string.text(in: bytes)
    } else if case .number(let number) = value {
      members[name] = String(decoding: number.text(in: bytes), as: UTF8.self)
    } else {
      break
    }
  }
  return members
}
