import LedgerRecords
import PaymentFiles
import SyncpayClient

/// Asks the cluster about the ids that a prefix is about to give.
///
/// They are numbered by line. If the prefix was used for the same table before a row was inserted,
/// payments that were made would get ids that are free.
struct IDCheck: Sendable {
  /// If this many of the first ids are unknown, the prefix is new.
  static let probeCount = 256

  let ledger: LedgerClient
  let prefix: String

  /// Returns whether the cluster has ids that the file would get. Throws if one is another
  /// payment's.
  func isInUse(by file: inout PaymentFile) async throws -> Bool {
    var isInUse = false
    var last = file.survey.greatestIDNumber
    var askedCount = 0
    try file.rewind()
    while isInUse || askedCount < Self.probeCount,
      case let part = try file.next(countMax: Self.probeCount), !part.isEmpty
    {
      // Also the numbers of lines without a valid payment: they may have had one. A node checks
      // only the id of a valid request, so the next row stands in for them.
      var wanted: [(payment: ReadPayment, isOwn: Bool)] = []
      for payment in part {
        guard let number = payment.idNumber, (try? payment.draft()) != nil else {
          continue
        }
        wanted += (last + 1..<number).prefix(Self.probeCount).map {
          (payment.with(id: Array("\(prefix)-\($0)".utf8)), false)
        }
        wanted.append((payment, true))
        last = number
        askedCount += 1
      }
      let found: [IDFinding] = try await ledger.findings(
        of: wanted.map(\.payment))
      for ((payment, isOwn), finding) in zip(wanted, found) where finding.isKnown {
        isInUse = true
        if isOwn, case .same = finding { continue }
        throw FileFault(
          "the prefix of --ids \(prefix) was used before: \(payment[.transactionID]) is another "
            + "payment than "
            + (isOwn ? "that in line \(payment.line)" : "any that would get this id")
            + ". If rows were inserted or removed, some would be paid twice. Add new rows to the"
            + " earlier .with-ids file, or pay only them, with another prefix.")
      }
    }
    return isInUse
  }
}
