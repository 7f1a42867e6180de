import Bytes
import HybridTime
import Ledger
import LedgerRecords
package import PlainText
package import Reports

extension LogDifference.Loss {
  /// What the new history has instead, for people.
  fileprivate var instead: String {
    guard let new else { return "missing" }
    let money: String = new.sums.text
    // The text of an operation leaves out some of its fields.
    let contents: String =
      new.text == old.text ? "with another reference, metadata or date" : new.text
    return (kind == .otherContents ? contents + ", " : "") + new.outcome.code.name
      + (money.isEmpty ? "" : ", " + money) + " (event \(new.sequence.rawValue))"
  }

  fileprivate var json: JSONMembers {
    let event: JSONMembers = [
      "sequence": old.sequence, "time": TimeText.exact(old.stamp.correctedNanoseconds),
      "text": old.text, "possibly_acknowledged": isPending,
    ]
    guard let operation = old.operation else { return event }
    let instead: JSONMembers? = new.map {
      [
        "sequence": $0.sequence, "text": $0.text, "outcome": $0.outcome.code.name,
        "amounts": $0.sums.json,
      ]
    }
    return event + [
      "transaction_id": operation.id.text, "type": operation.typeName,
      "principal": operation.principal, "outcome": old.outcome.code.name, "amounts": old.sums.json,
      "difference": kind?.rawValue, "new": instead,
    ]
  }
}

extension LogDifference: Report {
  package var title: (heading: String, kind: String) {
    ("What was lost", "comparison of histories")
  }

  /// The sums of the listed operations in each history.
  private var sums: (old: [Currency: MoneySums], new: [Currency: MoneySums]) {
    operations.reduce(into: ([:], [:])) { sums, loss in
      sums.0.add(loss.old.sums)
      sums.1.add(loss.new?.sums ?? [:])
    }
  }

  private var summary: [String] {
    var lines: [String] = [
      commonTime.map {
        "The last common event is \(common.rawValue). Both histories are the same up to "
          + "\(ReportText.time($0))."
      } ?? "The histories have no event in common."
    ]
    if repeatedCount > 0 {
      lines.append(
        "Sent again with the same result: \(ReportText.count(repeatedCount, "operation")).")
    }
    guard !isEmpty else { return lines + ["Nothing was lost."] }
    let missingCount: Int = operations.count { $0.new == nil }
    lines.append(
      "Lost: \(ReportText.count(missingCount, "operation")) and "
        + "\(ReportText.count(changes.count, "change")) of rules, permissions or keys. Decided "
        + "differently: \(ReportText.count(operations.count - missingCount, "operation")).")
    for (name, sums) in [("old", sums.old), ("new", sums.new)] where !sums.text.isEmpty {
      lines.append("Their sums in the \(name) history: \(sums.text).")
    }
    if case let count = (operations + changes).count(where: \.isPending), count > 0 {
      lines.append(
        "Possibly acknowledged, because the old log does not prove them committed: "
          + "\(ReportText.grouped(count)).")
    }
    return lines
  }

  package var sections: [ReportSection] {
    let losses: [Loss] = (operations + changes).sorted { $0.old.sequence < $1.old.sequence }
    let table = ReportTable(
      [
        ("sequence", .right), ("time", .left), ("event", .left), ("principal", .left),
        ("outcome", .left), ("money", .left), ("in the new history", .left), ("remark", .left),
      ],
      losses.map { loss in
        let old: LoggedEvent = loss.old
        return [
          .number(old.sequence.rawValue), .time(old.stamp.correctedNanoseconds), .text(old.text),
          .text(old.operation?.principal ?? ""), .text(old.outcome.code.name), .text(old.sums.text),
          .text(loss.instead), loss.isPending ? "possibly acknowledged" : "",
        ]
      })
    return [
      ReportSection(role: .verdict(isEmpty ? .good : .wrong), sentences: summary),
      ReportSection(role: isEmpty ? .facts : .plain, table: table),
      ReportSection(
        heading: "The old history",
        sentences: statements.old.lines + provenances.old.lines.dropFirst()),
      ReportSection(
        heading: "The new history", sentences: statements.new.lines + provenances.new.lines),
    ]
  }

  package var json: JSONMembers {
    func history(
      _ statement: CommittedStatement, _ provenance: Provenance, _ sums: [Currency: MoneySums]
    )
      -> JSONMembers
    {
      ["amounts": sums.json] + statement.json + ["provenance": provenance]
    }
    return [
      "lost": !isEmpty, "summary": summary, "last_common_sequence": common,
      "last_common_time": commonTime.map(TimeText.exact), "sent_again": repeatedCount,
      "operations": operations.map(\.json), "changes": changes.map(\.json),
      "old": history(statements.old, provenances.old, sums.old),
      "new": history(statements.new, provenances.new, sums.new),
    ]
  }
}
