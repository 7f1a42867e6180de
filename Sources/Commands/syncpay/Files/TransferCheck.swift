import SyncpayClient
import TerminalKit
import HybridTime
import LedgerRecords
import PaymentFiles

/// Asks the cluster about the ids of a pain.001 before anything is paid.
///
/// They come from its `MsgId`, and partly from the order of its payments. If a changed file has the
/// `MsgId` of a paid one, payments that were made may get free ids, and new ones used ids. Each
/// payment has a digest of its file, so an interrupted run differs from a changed file.
struct TransferCheck {
  /// The maximum number of ids beyond the file's own that are checked, for one stem and roughly for
  /// all stems together.
  private static let beyondCount = (each: 256, all: 65_536)

  private let ledger: LedgerClient
  /// The payments that were made in another form, by their place in the file.
  private(set) var decided: [Int: FileOutcome] = [:]
  /// The stems that the file has more than once, and how often.
  private var repeatedStemCounts: [String: Int] = [:]
  /// For each id stem under which an earlier file may have had more payments, a payment of this
  /// file that is still unpaid.
  private var open: [String: ReadPayment] = [:]
  private var isEarlierChecked = false
  private let allowsChanges: Bool
  /// Whether the cluster has one of the payments from this very file.
  private var isKnown = false
  /// For each debtor, the first payment whose id the cluster does not know.
  private var firstNew: [String: ReadPayment] = [:]
  /// The digests of earlier files with this `MsgId`.
  private var otherDigests: [String] = []

  /// Checks a file and rewinds it. Throws if it must not be paid.
  init(_ file: inout PaymentFile, allowsChanges: Bool, asking ledger: LedgerClient) async throws {
    self.allowsChanges = allowsChanges
    self.ledger = ledger
    var count = 0
    while case let part = try file.next(countMax: 4000), !part.isEmpty {
      try await check(part, after: count)
      count += part.count
    }
    let each = max(1, min(Self.beyondCount.each, Self.beyondCount.all / max(open.count, 1)))
    let beyond = open.flatMap { stem, payment in
      (1...each).map {
        payment.with(id: Array("\(stem)\(repeatedStemCounts[stem, default: 1] + $0)".utf8))
      }
    }
    if let found = try await known(beyond).min(by: { $0.line < $1.line }) {
      throw Self.fault(found, "had more payments with this EndToEndId, and this may be one of them")
    }
    if !allowsChanges, !isKnown { try await requireNewMessage() }
    try file.rewind()
  }

  /// Throws if a file with this `MsgId` was paid, but had other payments. If none of the ids is the
  /// same, only a search shows that, and a client without `read:events` cannot know it.
  private func requireNewMessage() async throws {
    if !firstNew.isEmpty { try await ledger.periods() }
    for payment in firstNew.values.sorted(by: { $0.line < $1.line }) {
      guard decided.isEmpty else { throw Self.changed(payment) }
      guard let message = payment.transfer?.messageID else { continue }
      var found = ledger.operations(
        metadata: [CreditTransfer.messageKey: message], account: NameText.trimmed(payment[.sender]),
        isApplied: true
      ).adding([("limit", "1")]).makeAsyncIterator()
      do {
        if try await found.next() != nil { throw Self.changed(payment) }
      } catch ClientError.refused(let status, _, _) where [400, 403].contains(status) {}
    }
  }

  private func known(_ payments: [ReadPayment]) async throws -> [ReadPayment] {
    let findings = try await ledger.findings(of: payments)
    return zip(payments, findings).filter(\.1.isKnown).map(\.0)
  }

  private mutating func check(_ part: [ReadPayment], after count: Int) async throws {
    var others = [Int]()
    var seconds = [String: ReadPayment]()
    var respelled = [[UInt8]: ReadPayment]()
    for (place, finding) in try await ledger.findings(of: part, hasMetadata: true)
      .enumerated()
    {
      guard let transfer = part[place].transfer else { continue }
      if transfer.place > 1 { repeatedStemCounts[transfer.stem] = transfer.place }
      if case .other = finding { others.append(place) }
      if case .same = finding { isKnown = true }
      guard !finding.isKnown else { continue }
      if firstNew[part[place][.sender]] == nil { firstNew[part[place][.sender]] = part[place] }
      for id in transfer.otherIDs { respelled[id] = part[place].with(id: id) }
      guard open[transfer.stem] == nil else { continue }
      if transfer.place > 1 || transfer.isUnnamed {
        open[transfer.stem] = part[place]
      } else {
        seconds[transfer.stem] = part[place].with(id: Array("\(transfer.stem)2".utf8))
      }
    }
    for payment in try await known(Array(seconds.values)) {
      open[payment.transfer?.stem ?? ""] = payment
    }
    if let found = try await known(Array(respelled.values)).min(by: { $0.line < $1.line }) {
      throw Self.fault(found, "had this payment, with the debtor's IBAN written in another way")
    }
    try await find(&others, in: part, after: count)
  }

  /// Finds the payments that were made in another form. Throws if an id is another payment's.
  private mutating func find(_ others: inout [Int], in part: [ReadPayment], after count: Int)
    async throws
  {
    var digests: [String?] = [nil] + otherDigests
    while !others.isEmpty, let digest = digests.popLast() {
      let forms = others.map { part[$0].with(fileDigest: digest) }
      let findings: [IDFinding] = try await ledger.findings(of: forms, hasMetadata: true)
      for case (let place, .same(let outcome)) in zip(others, findings) {
        decided[count + place] = outcome
      }
      others.removeAll { decided[count + $0] != nil }
      guard allowsChanges, digests.isEmpty, let place = others.first,
        let next = try await fileDigest(of: part[place]), !otherDigests.contains(next)
      else { continue }
      otherDigests.append(next)
      digests = [next]
    }
    // Also try the forms in which release 1.2.0 and feature levels below 4 record the payment.
    for isEarlier in [true, false] where !others.isEmpty {
      let forms = others.map { isEarlier ? part[$0].earlier : part[$0] }
      let findings: [IDFinding] = try await ledger.findings(of: forms)
      for case (let place, .same(let outcome)) in zip(others, findings) {
        decided[count + place] = outcome
        if !isEarlierChecked { try await requireNotOlder(part[place]) }
        isEarlierChecked = true
      }
      others.removeAll { decided[count + $0] != nil }
    }
    guard let place = others.first else { return }
    guard allowsChanges else { throw Self.changed(part[place]) }
    throw Self.fault(
      part[place],
      "had another payment or another date at this position, or this client lacks read:events")
  }

  /// Returns the digest of the file from which the payment with this id was made.
  private func fileDigest(of payment: ReadPayment) async throws -> String? {
    try await ledger.readableOperation(payment[.transactionID])?.metadata?[CreditTransfer.digestKey]
  }

  private static func changed(_ payment: ReadPayment) -> FileFault {
    FileFault(
      fault(payment, "was paid with other contents").message
        + " If no payment has got another EndToEndId, --allow-changed-message makes those that the"
        + " ledger lacks.")
  }

  /// Throws if an equal payment without metadata was made before this file requested it, because it
  /// must then be a different one.
  private func requireNotOlder(_ payment: ReadPayment) async throws {
    let record: LedgerEvent? = try await ledger.readableOperation(payment[.transactionID])
    guard let time = record?.correctedNanoseconds, let day = payment.transfer?.day else { return }
    // Use the time zone that is furthest ahead of UTC.
    let made = TimeText.text(nanoseconds: time + 14 * 3_600_000_000_000).prefix(10)
    if made < day { throw Self.fault(payment, "was paid before \(day)") }
  }

  private static func fault(_ payment: ReadPayment, _ finding: String) -> FileFault {
    FileFault(
      "line \(payment.line): an earlier file with the same MsgId \(finding). Some payments could be"
        + " made twice, and others not at all. Put only those that are still to be paid into a file"
        + " with a new MsgId.")
  }
}
