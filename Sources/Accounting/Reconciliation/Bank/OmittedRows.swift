import PaymentFiles
import PlainText

/// Counts the rows of the files that are not compared with the ledger, by reason.
struct OmittedRows {
  var counts: [Omission: Int] = [:]
  private var firstPlaces: [Omission: String] = [:]

  init(_ statements: [ReadStatement]) {
    for statement in statements {
      var all: [Omission: [Int]] = statement.omitted
      all[.pending] = statement.entries.filter { !$0.isBooked }.map(\.line)
      for (reason, lines) in all where !lines.isEmpty {
        counts[reason, default: 0] += lines.count
        firstPlaces[reason] = firstPlaces[reason] ?? "\(statement.file), line \(lines[0])"
      }
    }
  }

  var notes: [String] {
    Omission.allCases.compactMap { reason in
      guard let count = counts[reason], count > 0 else { return nil }
      return "\(reason.subject) are not compared: \(ReportText.grouped(count))."
        + (firstPlaces[reason].map { " The first is in \($0)." } ?? "")
    }
  }

  func write(to json: inout JSONWriter) {
    json.key("left_out")
    json.object { json in
      for reason in Omission.allCases {
        json.key(utf8: Array(reason.rawValue.utf8))
        json.integer(counts[reason] ?? 0)
      }
    }
  }
}

extension Omission {
  fileprivate var subject: String {
    switch self {
    case .balance: "Rows with a balance"
    case .total: "Rows with a total"
    case .pending: "Entries that are pending at the bank"
    case .investment: "Investment transactions"
    case .noAmount: "Rows without an amount"
    case .stated: "Rows that you chose to skip"
    case .otherAccount: "Entries of other accounts or currencies"
    case .otherPeriod: "Entries outside the period"
    case .repeated: "Further copies of entries"
    case .announced: "Entries that only a notification has"
    }
  }
}
