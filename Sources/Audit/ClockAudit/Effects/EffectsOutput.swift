import LedgerRecords
import Audit
import Bytes
import PlainText
import Reports

extension MoneyEffects {
  /// Each sum with its name in JSON and in text.
  var parts: [(name: String, title: String, minorUnits: Int128)] {
    [
      ("moved_less", "not moved", movedLess), ("moved_more", "also moved", movedMore),
      ("held_less", "not reserved", heldLess), ("held_more", "also reserved", heldMore),
      ("on_another_day", "on another day", redated),
    ]
  }
}

extension [Currency: MoneyEffects] {
  var json: [JSONMembers] {
    sorted { $0.key < $1.key }.map { currency, sums in
      ["currency": currency.code]
        + JSONMembers(
          sums.parts.map { ($0.name, ExactNumber($0.minorUnits, decimals: currency.exponent)) })
    }
  }

  /// The sums as text, such as `10.00 USD not moved, 5.00 EUR also reserved`.
  var text: String {
    sorted { $0.key < $1.key }.flatMap { currency, sums in
      sums.parts.filter { $0.minorUnits != 0 }.map {
        "\(Amount.text(minorUnits: $0.minorUnits, currency: currency)) \(currency.code) \($0.title)"
      }
    }.joined(separator: ", ")
  }
}

extension ChangedOperation.Change {
  fileprivate var title: String {
    switch self {
    case .rejected, .accepted: rawValue
    case .amount, .date: "other \(rawValue)"
    }
  }
}

extension ChangedOperation: JSONObject {
  var json: JSONMembers {
    [
      "sequence": sequence, "transaction_id": id.text, "type": type, "change": change.rawValue,
      "outcome": outcomes.log.name, "outcome_in_that_order": outcomes.other.name,
      "date": dates.log, "date_in_that_order": dates.other, "amounts": money.json, "reason": reason,
    ]
  }
}

extension OperationEffects: JSONObject {
  var json: JSONMembers {
    [
      "moved": movedCount, "changed": changedCount, "rejected": counts[.rejected] ?? 0,
      "accepted": counts[.accepted] ?? 0, "amount_differs": counts[.amount] ?? 0,
      "date_differs": counts[.date] ?? 0, "final_balances_differ": finalBalanceCount,
      "expiries": expiryCounts.log, "expiries_in_that_order": expiryCounts.other,
      "amounts": money.json,
    ]
  }
}

extension OrderEffects {
  /// Returns the summary line about the effects.
  func sentence(_ whatIf: WhatIfReport?) -> String {
    let clocks: String = whatIf.map { " with \($0.clocksText)" } ?? ""
    let count: Int = operations.changedCount
    return "Effects: In order of \(order.rawValue) time\(clocks), "
      + "\(count == 0 ? "none" : ReportText.grouped(count)) of "
      + (stoppedAfter == nil ? "" : "the first ")
      + "\(ReportText.count(comparedCount, "operation")) would have had another result"
      + (operations.money.isEmpty ? "." : ": \(operations.money.text).")
  }

  func operationsJSON(_ whatIf: WhatIfReport?) -> JSONMembers {
    [
      "sentence": sentence(whatIf), "compared": comparedCount, "totals": operations,
      "affected": operations.affected,
      "doses": doses.map { ["permille": $0.permille, "totals": $0.effects] as JSONMembers },
    ]
  }

  var operationSections: [ReportSection] {
    operations.affected.isEmpty ? [totalSection] : [totalSection, changeSection]
  }

  private var totalSection: ReportSection {
    let changes: [ChangedOperation.Change] = ChangedOperation.Change.allCases
    var sentences: [String] = [
      "The ledger's rules are applied again to the operations in order of \(order.rawValue) time"
        + (doses.isEmpty ? "." : ", plus a fraction of the simulated error.")
    ]
    if case let (log, other) = operations.expiryCounts, log + other > 0 {
      sentences.append(
        "Expiries are recomputed from the leader's corrected time: "
          + "\(ReportText.grouped(other)) in that order, \(ReportText.grouped(log)) in the log.")
    }
    let columns: [(String, TextTable.Alignment)] =
      (["share of it", "reordered"] + changes.map(\.title) + ["other final balance"])
      .map { ($0, .right) } + [("money", .left)]
    let rows: [[ReportCell]] = (doses.isEmpty ? [(1000, operations)] : doses).map { share, dose in
      let counts: [Int] =
        [dose.movedCount] + changes.map { dose.counts[$0] ?? 0 } + [dose.finalBalanceCount]
      return [.decimal(Int128(share), decimals: 3)] + counts.map { .count($0) }
        + [.text(dose.money.text)]
    }
    let first: Int = doses.isEmpty ? 1 : 0
    return ReportSection(
      "What another order would have done to money", sentences, Array(columns[first...]),
      rows.map { Array($0[first...]) })
  }

  private var changeSection: ReportSection {
    ReportSection(
      "First \(operations.affected.count) of "
        + "\(ReportText.count(operations.changedCount, "operation")) with another result", [],
      [
        ("sequence", .right), ("transaction", .left), ("type", .left), ("in the log", .left),
        ("in that order", .left), ("what happens", .left), ("money", .left),
      ],
      operations.affected.map {
        [
          .number($0.sequence.rawValue), .text($0.id.text), .text($0.type),
          .text($0.outcomes.log.name), .text($0.outcomes.other.name), .text($0.reason),
          .text($0.money.text),
        ]
      })
  }

  /// Plots of the changed operations, and of the money in the first eight currencies, against the
  /// simulated clock error.
  var plots: [LinePlot] {
    func plot(
      _ title: String, _ unit: String, _ names: [String], _ values: (OperationEffects) -> [Double]
    ) -> LinePlot? {
      let series: [PlotSeries] = names.enumerated().map { color, name in
        PlotSeries(
          name, .line, color: color,
          doses.map { (Double($0.permille) / 1000, values($0.effects)[color]) })
      }.filter { $0.points.contains { $0.y != 0 } }
      guard !series.isEmpty else { return nil }
      return LinePlot(
        "What if: \(title)", PlotAxis("share of the error"), PlotAxis(unit), includesZero: true,
        note: "1 is the clock error given with --what-if.", series.nested)
    }
    let changes: [ChangedOperation.Change] = ChangedOperation.Change.allCases
    var plots: [LinePlot?] = [
      plot("operations with another result", "operations", changes.map(\.title)) { dose in
        changes.map { Double(dose.counts[$0] ?? 0) }
      }
    ]
    for currency in Set(doses.flatMap(\.effects.money.keys)).sorted().prefix(8) {
      let scale: Double = (0..<currency.exponent).reduce(1) { product, _ in product * 10 }
      plots.append(
        plot("money in \(currency.code)", currency.code, MoneyEffects().parts.map(\.title)) {
          ($0.money[currency] ?? MoneyEffects()).parts.map { Double($0.minorUnits) / scale }
        })
    }
    return plots.compactMap(\.self)
  }
}
