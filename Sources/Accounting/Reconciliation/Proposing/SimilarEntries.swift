import LedgerRecords
import PaymentFiles

/// Finds an entry of the ledger of which one at the bank may be an instalment, or from which it may
/// differ by a charge. No sum shows that, so it goes by names and sizes.
struct SimilarEntries {
  /// The maximum number of entries that are remembered for one name.
  private static let countMax: Int = 64
  /// A larger group of entries is a stream of small sales or the like, which nobody pays in parts.
  private static let streamCountMin: Int = 13

  private let reach: Int
  private let sizes: DatedAmounts
  private var table: KeyTable = KeyTable()
  /// The entries by counterparty and by reference, each with the maximum number of days until its
  /// instalments.
  private var named: [Int: [(whole: Dated, reach: Int)]] = [:]

  /// Indexes the ledger's entries, as ``UnmatchedEntries`` has classified them.
  init(open: [Dated], unknown: [Dated], _ result: Reconciliation) {
    reach = 2 * result.window
    let groups: [[Dated]] = (open + unknown).grouped { result.ledger[$0.place].group }
    sizes = DatedAmounts(groups.flatMap(Self.withoutStream))
    for (entries, days) in [(open, result.transit), (unknown, reach)] {
      for one in entries.reversed() {
        let entry: Movement = result.ledger[one.place]
        let name: String = entry.other.split(separator: "/").last.map(String.init) ?? ""
        let numbered: [String] = [entry.reference, entry.endToEndID].filter {
          $0.utf8.contains(where: \.isDigit)
        }
        for key in ([name] + numbered).compactMap({ table.add($0) })
        where named[key]?.count ?? 0 < Self.countMax {
          named[key, default: []].append((one, days))
        }
      }
    }
  }

  /// Removes streams of small, frequent entries, but keeps the unusually large entries among them.
  private static func withoutStream(_ group: [Dated]) -> [Dated] {
    guard group.count >= streamCountMin else { return group }
    let median: Int128 = group.map { abs($0.amount) }.sorted()[group.count / 2]
    return group.filter { abs($0.amount) > 3 * median }
  }

  func entry(like one: Dated, _ details: BankDetails) -> Dated? {
    let texts: [MatchText] = (details.party + details.searchedTexts).map(MatchText.init)
    let keys: [Int] = texts.flatMap(table.allKeys(of:))
    let size: Int128 = abs(one.amount)
    let range: ClosedRange<Int128> = (size / 2)...(20 * size)
    for (whole, days) in keys.flatMap({ named[$0] ?? [] }) where range.contains(abs(whole.amount)) {
      let distance: Int = abs(whole.day.number - one.day.number)
      if whole.amount.signum() == one.amount.signum(), distance <= days { return whole }
    }
    // A bank names no party for its own fees.
    let most: Int128 = details.namesOnePayment ? 5 * size : 5 * size / 2
    let least: Int128 = size - size / 10
    return sizes.sized(least...most, beside: one, within: reach)
  }
}
