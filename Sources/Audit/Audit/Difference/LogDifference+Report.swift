import Bytes
import HybridTime
import Ledger
import LedgerRecords
package import PlainText
package import Reports

extension LogDifference.Loss {
  /// What the new history has instead, for people.
  fileprivate var instead: String {
    guard let new else { return isSuperseded ? "missing, and changed again since" : "missing" }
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
      "difference": kind?.rawValue, "new": instead, "request": OperationRequest(operation),
      "day": day,
    ]
  }
}

extension LogDifference: Report {
  package var title: (heading: String, kind: String) {
    ("What was lost", "comparison of histories")
  }

  /// The sums of the listed operations in each history.
  private var sums: (old: [Currency: ExactAmounts], new: [Currency: ExactAmounts]) {
    operations.reduce(into: ([:], [:])) { sums, loss in
      sums.0.add(loss.old.sums)
      sums.1.add(loss.new?.sums ?? [:])
    }
  }

  private var summary: [String] {
    var lines: [String] = [
      "The last common event is \(common.rawValue). Both histories are the same up to "
        + "\(ReportText.time(commonTime))."
    ]
    if repeatedCount > 0 {
      lines.append(
        "Sent again with the same outcome and amounts: "
          + "\(ReportText.count(repeatedCount, "operation")).")
    }
    if !rejected.isEmpty {
      lines.append(
        "Rejected in the old history, and so no loss: "
          + "\(ReportText.count(rejected.count, "request")).")
    }
    if onlyNewCount > 0 {
      lines.append(
        "The comparison of states leaves out the effects of "
          + "\(ReportText.count(onlyNewCount, "event")) that only the new history has.")
    }
    guard !isEmpty else {
      return lines + [
        "Nothing was lost. Both histories lead to the same accounts, holds, figures of each day, "
          + "closings, rules and permissions."
      ]
    }
    if !states.isEmpty {
      lines.append("The states differ in \(ReportText.count(states.count, "value")).")
    }
    return operations.isEmpty && changes.isEmpty ? lines : lines + lossSummary
  }

  private var lossSummary: [String] {
    let missingCount: Int = operations.count { $0.new == nil }
    var lines: [String] = [
      "Lost: \(ReportText.count(missingCount, "operation")) and "
        + "\(ReportText.count(changes.count, "change")) of rules, permissions or keys. Decided "
        + "differently: \(ReportText.count(operations.count - missingCount, "operation"))."
    ]
    for (name, sums) in [("old", sums.old), ("new", sums.new)] where !sums.text.isEmpty {
      lines.append("Their sums in the \(name) history: \(sums.text).")
    }
    if case let count = operations.count(where: \.isSuperseded), count > 0 {
      lines.append(
        "Omitted by --resend, because the new history has changed the same property of the account "
          + "since: \(ReportText.count(count, "operation")).")
    }
    if changes.contains(where: \.old.addsKey) {
      lines.append("A lost API key cannot be created again, and stays listed. Issue a new key.")
    }
    if case let count = (operations + changes).count(where: \.isPending), count > 0 {
      lines.append(
        "Possibly acknowledged, because the old log does not prove them committed: "
          + "\(ReportText.grouped(count)).")
    }
    return lines
  }

  private func table(of losses: [Loss]) -> ReportTable {
    ReportTable(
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
  }

  /// The tables that follow the losses. Each is left out if it has no row.
  private var details: [ReportSection] {
    var sections: [ReportSection] = []
    if !states.isEmpty {
      let table = ReportTable(
        [("kind", .left), ("of", .left), ("property", .left), ("old", .left), ("new", .left)],
        states.map {
          [$0.kind.rawValue, $0.subject, $0.property, $0.old, $0.new].map(ReportCell.text)
        })
      sections.append(ReportSection(heading: "Differences of the states", table: table))
    }
    if case let redated = redated, !redated.isEmpty {
      let table = ReportTable(
        [("old day", .left), ("event", .left)],
        redated.map { [.text($0.day?.description ?? ""), .text($0.old.text)] })
      sections.append(
        ReportSection(
          heading: "Operations that would land on another day",
          sentences: ["They have no value date. Sent again now, they are booked on \(today)."],
          table: table))
    }
    guard !rejected.isEmpty else { return sections }
    return sections + [
      ReportSection(
        heading: "Rejected requests",
        sentences: ["Do not send these again, because they could now move money."],
        table: table(of: rejected))
    ]
  }

  package var sections: [ReportSection] {
    let losses: [Loss] = (operations + changes).sorted { $0.old.sequence < $1.old.sequence }
    return [
      ReportSection(role: .verdict(isEmpty ? .good : .wrong), sentences: summary),
      ReportSection(role: losses.isEmpty ? .facts : .plain, table: table(of: losses)),
    ] + details + [
      ReportSection(
        heading: "The old history",
        sentences: statements.old.lines + provenances.old.lines.dropFirst()),
      ReportSection(
        heading: "The new history", sentences: statements.new.lines + provenances.new.lines),
    ]
  }

  package var json: JSONMembers {
    func history(
      _ statement: CommittedStatement, _ provenance: Provenance, _ sums: [Currency: ExactAmounts]
    )
      -> JSONMembers
    {
      ["amounts": sums.json] + statement.json + ["provenance": provenance]
    }
    return [
      "lost": !isEmpty, "summary": summary, "last_common_sequence": common,
      "last_common_time": TimeText.exact(commonTime), "sent_again": repeatedCount,
      "operations": operations.map(\.json), "changes": changes.map(\.json),
      "rejected": rejected.map(\.json), "states": states, "only_new": onlyNewCount,
      "superseded": operations.filter(\.isSuperseded).compactMap { $0.old.operation?.id.text },
      "other_day": redated.compactMap { $0.old.operation?.id.text },
      "old": history(statements.old, provenances.old, sums.old),
      "new": history(statements.new, provenances.new, sums.new),
    ]
  }
}
