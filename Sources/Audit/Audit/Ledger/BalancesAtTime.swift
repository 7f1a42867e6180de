import LedgerRecords
import Books
import Bytes
import HybridTime
package import Ledger
package import PlainText
import Reports
import SegmentLog

/// The possible effect on one balance of payments that may or may not count, in minor units.
struct PossibleChange: Hashable, Sendable {
  /// Sum of the debits. Invariant: not above zero.
  private(set) var negative: Int128 = 0
  /// Sum of the credits. Invariant: not below zero.
  private(set) var positive: Int128 = 0

  /// Adds a posting. Cannot overflow: 2^64 postings of 64 bits fit.
  mutating func take(_ amount: Int128) {
    if amount < 0 { negative += amount } else { positive += amount }
  }
}

/// One account's balance at a point in time. It is a range if payments may lie on either side of
/// that time.
struct AccountRange: Hashable, Sendable {
  /// From the payments that certainly count, in minor units.
  var certain: Int128 = 0
  /// From the operations astride the time. Each one counts or not, independently of the others.
  var astride = PossibleChange()
  /// From the payments whose time no stamp proves.
  var undatable = PossibleChange()
  /// What open holds have reserved for the account, and of its money. Zero at a time: a hold and
  /// its end may lie on either side of that independently.
  var heldIn: Int128 = 0
  var heldOut: Int128 = 0

  var hasHeld: Bool { heldIn != 0 || heldOut != 0 }
  /// The smallest possible balance, without the undatable payments.
  var least: Int128 { certain + astride.negative }
  /// The largest possible balance, without the undatable payments.
  var greatest: Int128 { certain + astride.positive }
  /// The smallest possible balance, whatever the times of the undatable payments are.
  var leastWithUndatable: Int128 { least + undatable.negative }
  /// The largest possible balance, whatever the times of the undatable payments are.
  var greatestWithUndatable: Int128 { greatest + undatable.positive }
}

/// Uncertain payments in the log's order. All are counted, the first ``listedMax`` are kept.
struct UncertainPayments: Sendable {
  /// Maximum number of payments that are kept and listed. The sums include all others too.
  static let listedMax = 10_000

  private(set) var count: UInt64 = 0
  private(set) var listed: [BookEntry] = []

  mutating func take(_ payment: BookEntry) {
    count += 1
    if listed.count < Self.listedMax { listed.append(payment) }
  }
}

/// Balances at a moment, from the payments that the whole log applied.
///
/// The whole log is replayed to decide which payments were applied. So a retry never counts instead
/// of its original.
struct BalancesAtTime: Sendable {
  let moment: LedgerMoment
  var model = TimeModel()
  private(set) var accounts: [AccountKey: AccountRange] = [:]
  private(set) var span = LogSpan()
  /// Number of payments that certainly count.
  private(set) var certainCount: UInt64 = 0
  /// Payments astride the time.
  private(set) var astride = UncertainPayments()
  /// Payments whose time no stamp proves.
  private(set) var undatable = UncertainPayments()
  /// Whether any payment was compared with the requested time by cluster time.
  private(set) var isByClusterTime = false
  /// If set, only this account's payments are listed. UTF-8.
  private let account: [UInt8]?

  init(_ moment: LedgerMoment, account: [UInt8]?) {
    self.moment = moment
    self.account = account
  }

  /// Whether a payment was made before or after the moment.
  func certainty(_ payment: PaymentMoment, _ sequence: EventSequence) -> MomentCertainty {
    switch moment {
    case .end: .certain
    case .time(let time): payment.certainty(at: time)
    case .sequence(let last): sequence <= last ? .certain : .after
    }
  }

  /// Adds an event's stamp to the log's time span.
  mutating func see(_ stamp: Stamp, _ moment: PaymentMoment, isAppliedPayment: Bool) {
    span.take(stamp, moment, isAppliedPayment: isAppliedPayment)
  }

  /// Records whether the payment's time is cluster time.
  mutating func see(_ payment: PaymentMoment) {
    if payment.reference == .cluster { isByClusterTime = true }
  }

  /// Adds an entry that the whole log made. A payment is counted with its debit.
  mutating func take(_ entry: BookEntry, _ certainty: MomentCertainty) {
    let key = entry.account
    let isListed =
      entry.side == .debit
      && (account == nil || account == key.name || account == entry.otherAccount)
    switch certainty {
    case .certain:
      accounts[key, default: AccountRange()].certain += entry.change
      if entry.side == .debit { certainCount += 1 }
    case .astride: if isListed { astride.take(entry) }
    case .undatable: if isListed { undatable.take(entry) }
    case .after: break
    }
  }

  /// Widens the ranges by the entries of one operation. It is atomic, so only its net effect on
  /// each account can count.
  mutating func takeUncertain(_ entries: [NamedEntry], _ certainty: MomentCertainty) {
    guard certainty == .astride || certainty == .undatable else { return }
    let changes = entries.lazy.filter(\.entry.type.movesMoney).map { ($0.account, $0.entry.change) }
    for (key, change) in Dictionary(changes, uniquingKeysWith: +) {
      if certainty == .astride {
        accounts[key, default: AccountRange()].astride.take(change)
      } else {
        accounts[key, default: AccountRange()].undatable.take(change)
      }
    }
  }

  /// Takes the held sums after an entry of any type, if the moment is an event that is not before
  /// it.
  mutating func takeHeld(after entry: Entry, of key: AccountKey) {
    guard case .sequence(let last) = moment, entry.sequence <= last else { return }
    accounts[key, default: AccountRange()].heldIn = entry.sums.heldIn
    accounts[key, default: AccountRange()].heldOut = entry.sums.heldOut
  }

  /// The accounts, ordered by name, then by currency.
  var sorted: [(key: AccountKey, range: AccountRange)] {
    accounts.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 }
  }
}

// MARK: - Text

extension UncertainPayments {
  /// The payments as a table; nil if there are none.
  func section(_ title: String) -> ReportSection? {
    guard count > 0 else { return nil }
    var table = ReportTable(
      [
        ("sequence", .right), ("transaction", .left), ("no earlier than", .left),
        ("no later than", .left), ("amount", .right), ("", .left), ("sender → receiver", .left),
        ("clock", .left),
      ], listed.map(\.row))
    table.omittedCount = count - UInt64(listed.count)
    table.moreHint = "--format json lists up to \(ReportText.grouped(Self.listedMax))"
    return ReportSection(sentences: [title], table: table, isLong: true)
  }
}

extension BookEntry {
  /// The sender's entry as a row about its payment.
  fileprivate var row: [ReportCell] {
    let earliest: ReportCell = time.earliest.map { .time($0) } ?? "not known"
    let latest: ReportCell = time.latest.map { .latestTime($0) } ?? "not known"
    let reading: ClockReading = proof.stamp.reading
    return [
      .number(sequence.rawValue), .text(text(.transactionID)), earliest, latest,
      .money(-change, account.currency), .text(account.currency.code),
      "\(ReportText.safe(account.name)) → \(ReportText.safe(otherAccount))",
      "\(reading.status.name), \(reading.reference.name)",
    ]
  }

  /// The sources of its time.
  var proof: (stamp: Stamp, moment: PaymentMoment) {
    guard let timing else { preconditionFailure("the audit reads its entries from the log") }
    return timing
  }
}

extension BalancesAtTime {
  /// The payments that may lie on either side of the requested time.
  var uncertainSections: [ReportSection] {
    guard case .time(let time) = moment else { return [] }
    let text = TimeText.exact(time)
    let sections = [
      astride.section(
        "\(ReportText.count(astride.count, "payment")) too close to \(text): given the "
          + "clocks' error bounds, each may have been made before or after that time. The "
          + "balances exclude them. The columns 'least' and 'greatest' show the lowest and "
          + "highest possible balance."
      ),
      undatable.section(
        "\(ReportText.count(undatable.count, "payment")) of unknown time, because neither "
          + "the payment nor its batch has a synchronized timestamp. The balances and the "
          + "columns 'least' and 'greatest' exclude them."),
    ].compactMap { $0 }
    let cluster: String =
      "Payments were compared by cluster time, on which the nodes agree. Its difference from "
      + "true time is not known."
    let sentences: [String] = (isByClusterTime ? [cluster] : []) + model.sentences
    return sections + (sentences.isEmpty ? [] : [ReportSection(sentences: sentences)])
  }

  /// The JSON members for uncertain payments.
  var uncertainMembers: JSONMembers {
    guard case .time = moment else { return [:] }
    return ["astride": astride, "undatable": undatable]
  }

  /// The requested moment, and its position relative to the log.
  func momentMembers(_ position: LedgerPosition, isWhole: Bool) -> JSONMembers {
    let asked: JSONMembers =
      switch moment {
      case .end: [:]
      case .time(let time):
        [
          "time": TimeText.exact(time), "time_ns": time, "by_cluster_time": isByClusterTime,
          "by_own_clock": model.loneNode != nil, "time_notes": model.sentences,
        ]
      case .sequence(let sequence): ["sequence": sequence]
      }
    return asked + ["position": position.name]
      + (position.sentence(isWhole: isWhole).map { ["sentence": $0] } ?? [:])
  }
}

// MARK: - JSON

extension UncertainPayments: JSONObject {
  var json: JSONMembers { ["count": count, "payments": listed.map(\.paymentMembers)] }
}

extension AccountRange {
  /// The JSON members of a balance. `isTime`: include its range.
  func members(_ currency: Currency, isTime: Bool) -> JSONMembers {
    func money(_ minorUnits: Int128) -> ExactNumber {
      ExactNumber(minorUnits, decimals: currency.exponent)
    }
    let balance: JSONMembers = ["balance": money(certain)]
    guard isTime else { return balance + ["held_in": money(heldIn), "held_out": money(heldOut)] }
    return balance
      + [
        "least": money(least), "greatest": money(greatest),
        "least_with_undatable": money(leastWithUndatable),
        "greatest_with_undatable": money(greatestWithUndatable),
      ]
  }
}

extension BookEntry {
  /// The sender's entry as the JSON members of its payment.
  fileprivate var paymentMembers: JSONMembers {
    let (stamp, moment) = proof
    let payment: JSONMembers = [
      "sequence": sequence, "transaction_id": ReceivedText(transactionID ?? []),
      "sender": ReceivedText(account.name), "receiver": ReceivedText(otherAccount),
      "amount": ExactNumber(-change, decimals: account.currency.exponent),
      "currency": account.currency.code,
    ]
    return payment + moment.json
      + [
        "status": stamp.reading.status.name, "reference": stamp.reading.reference.name,
        "node": stamp.node,
      ]
  }
}

extension PaymentMoment {
  /// The JSON members of the interval.
  package var json: JSONMembers {
    [
      "earliest": earliest.map(TimeText.exact), "latest": latest.map(TimeText.exact),
      "latest_by": proof.rawValue,
    ]
  }
}
