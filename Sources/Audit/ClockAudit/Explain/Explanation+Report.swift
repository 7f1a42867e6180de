import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
package import PlainText
package import Reports

extension Explanation: Report {
  package var title: (heading: String, kind: String) { ("Operation \(id.text)", "explanation") }

  private func isCommitted(_ event: LoggedEvent) -> Bool { event.index <= statement.finding.index }

  private var summary: [String] {
    guard let (event, moment) = decided else {
      let absence: String = "The log has no operation with the id \(id.text)"
      guard restoreNotes.isEmpty else { return ["\(absence)."] + restoreNotes }
      return ["\(absence), so it was not applied up to its end."]
    }
    let stamp: Stamp = event.stamp
    let reading: ClockReading = stamp.reading
    let sender: String = event.operation?.principal ?? "A client without a principal"
    let reason: String =
      event.outcome.rejection.map {
        ($0.member.map { " in leg \($0), counted from 0" } ?? "")
          + ": \($0.reason(naming: cause?.account))"
      } ?? ""
    var lines: [String] = [event.text] + (event.operation.map(Self.texts) ?? [])
    lines += [
      "Outcome: \(event.outcome.code.name)\(reason)\(reason.hasSuffix(".") ? "" : ".") It is event "
        + "\(event.sequence.rawValue), and \(isCommitted(event) ? "committed" : "pending")."
    ]
    if let cause { lines.append(cause.sentence) }
    lines += [
      "\(sender) sent it through node \(stamp.node.rawValue).",
      "Corrected time: \(TimeText.text(nanoseconds: stamp.correctedNanoseconds)) ± "
        + "\(ReportText.bound(reading.boundNanoseconds)) (\(reading.status.name), "
        + "\(reading.reference.name)).",
      "System clock: \(TimeText.text(nanoseconds: reading.rawNanoseconds)), corrected by "
        + "\(ReportText.duration(reading.correctionNanoseconds, signed: true)).",
    ]
    if let times = moment.discredited {
      return lines + ["A clock step has discredited that timestamp. It was \(times.receivedWords)."]
    }
    guard moment.proof != .stamp else { return lines }
    let limits: [String] = [
      moment.earliest.map { "not before \(ReportText.time($0))" },
      moment.latest.map { "by \(ReportText.time($0))" },
    ].compactMap(\.self)
    lines.append(
      moment.proof == .ownClock
        ? "No time source has checked that clock."
        : "That timestamp proves nothing."
          + (limits.isEmpty ? "" : " It was received \(limits.joined(separator: ", and "))."))
    return lines
  }

  /// The references and the metadata of an operation and of its legs.
  private static func texts(of operation: ClientOperation) -> [String] {
    let legs: [(owner: String, content: any OperationContent)] =
      operation.isGroup ? operation.members.enumerated().map { (" of leg \($0)", $1) } : []
    return ([("", operation.content)] + legs).flatMap { owner, content in
      [
        content.reference.map { "Reference\(owner): \(ReportText.safe($0))" },
        content.metadata.map { "Metadata\(owner): \($0.words)" },
      ].compactMap(\.self)
    }
  }

  /// What went on within a minute of the operation.
  private var nearby: [String] {
    let leaders: [String] = elections.map {
      "Node \($0.stamp.node.rawValue) became the leader of term \($0.term.rawValue) at "
        + "\(ReportText.time($0.stamp.correctedNanoseconds))."
    }
    let found: [String] = leaders + clockNotes
    let none: String = "There was no election, and no clock is known to have been wrong."
    return (found.isEmpty ? [none] : found) + (surroundings?.samplingNote.map { [$0] } ?? [])
  }

  private var elections: [(stamp: Stamp, term: Term)] { surroundings?.elections ?? [] }
  private var clockNotes: [String] { surroundings?.clockNotes ?? [] }

  package var sections: [ReportSection] {
    var sections: [ReportSection] = [
      ReportSection(role: .summary, sentences: summary),
      ReportSection(role: .facts, table: eventTable(facts)),
    ]
    if let entries = decided?.event.entries, !entries.isEmpty {
      sections.append(
        ReportSection(
          "Entries", [],
          [
            ("account", .left), ("type", .left), ("amount", .right), ("balance after", .right),
            ("currency", .left),
          ],
          entries.map { one in
            let currency: Currency = one.account.currency
            return [
              .text(ReportText.safe(one.account.name)), .text(one.entry.type.name),
              .money(one.shownUnits, currency), .money(one.entry.sums.balance, currency),
              .text(currency.code),
            ]
          }))
    }
    if !related.isEmpty {
      sections.append(
        ReportSection(
          heading: "Related events",
          table: eventTable(related.map { ($0.event, $0.relation.rawValue) })))
    }
    sections.append(refusalSection)
    if decided != nil { sections.append(ReportSection("Within a minute", nearby)) }
    let omitted: [String] =
      omittedCount == 0 ? [] : ["\(ReportText.count(omittedCount, "further event")) not listed."]
    return sections + [ReportSection(sentences: omitted + statement.lines), provenance.section]
  }

  /// The operation among its related events.
  private var facts: [(event: LoggedEvent, relation: String)] {
    ((decided.map { [($0.event, "operation")] } ?? [])
      + related.map { ($0.event, $0.relation.rawValue) })
      .sorted { $0.0.sequence < $1.0.sequence }
  }

  private func eventTable(_ events: [(event: LoggedEvent, relation: String)]) -> ReportTable {
    ReportTable(
      [
        ("time", .left), ("sequence", .right), ("node", .right), ("principal", .left),
        ("relation", .left), ("event", .left), ("outcome", .left), ("money", .left),
      ],
      events.map { event, relation in
        [
          .time(event.stamp.correctedNanoseconds), .number(event.sequence.rawValue),
          .number(event.stamp.node.rawValue), .text(event.operation?.principal ?? ""),
          .text(relation),
          .text(event.text),
          .text(event.outcome.code.name + (isCommitted(event) ? "" : ", pending")),
          .text(event.sums.text),
        ]
      })
  }

  private var refusalSection: ReportSection {
    let read: String =
      journalCount == 0
      ? "Not checked: no journal was given."
      : "\(ReportText.count(refusals.count, "refusal")) in "
        + "\(ReportText.count(journalCount, "journal")). "
        + "The journals do not have requests that were invalid, or that lacked credentials or a "
        + "permission, and they do not name the ids of a refused batch request."
    return ReportSection(
      "Refusals", [read], [("time", .left), ("node", .right), ("reason", .left)],
      refusals.map {
        [
          .time($0.stamp.correctedNanoseconds), .number($0.stamp.node.rawValue),
          .text(ReportText.safe(Array($0.word.utf8))),
        ]
      })
  }

  private func members(_ event: LoggedEvent) -> JSONMembers {
    [
      "sequence": event.sequence, "index": event.index, "committed": isCommitted(event),
      "transaction_id": event.operation?.id.text, "type": event.operation?.typeName ?? "expiry",
      "principal": event.operation?.principal, "text": event.text,
      "outcome": event.outcome.code.name,
      "request": event.operation.map(OperationRequest.init),
      "member": event.outcome.rejection?.member,
      "reason": event.outcome.rejection?.reason, "stamp": StampMembers(event.stamp),
      "entries": event.entries.map { one -> JSONMembers in
        let decimals = one.account.currency.exponent
        return [
          "account": ReceivedText(one.account.name), "currency": one.account.currency.code,
          "type": one.entry.type.name, "amount": ExactNumber(one.shownUnits, decimals: decimals),
          "balance": ExactNumber(one.entry.sums.balance, decimals: decimals),
        ]
      },
    ]
  }

  package var json: JSONMembers {
    let interval: JSONMembers? = decided?.moment.json
    let found: JSONMembers = [
      "transaction_id": id.text, "summary": summary, "operation": decided.map { members($0.event) },
      "received": interval, "rejected_for": cause,
      "related": related.map {
        ["relation": $0.relation.rawValue, "event": members($0.event)] as JSONMembers
      },
      "refusals": refusals.map {
        [
          "time": TimeText.exact($0.stamp.correctedNanoseconds), "node": $0.stamp.node,
          "reason": $0.word,
        ] as JSONMembers
      },
      "journals_read": journalCount, "omitted": omittedCount,
      "elections": elections.map {
        [
          "time": TimeText.exact($0.stamp.correctedNanoseconds), "leader": $0.stamp.node,
          "term": $0.term,
        ] as JSONMembers
      },
      "clocks": clockNotes + (surroundings?.samplingNote.map { [$0] } ?? []),
    ]
    return found + statement.json + ["provenance": provenance]
  }
}

extension NamedEntry {
  /// The change of the balance, or for a hold the signed change of what it reserves.
  fileprivate var shownUnits: Int128 {
    guard !entry.type.movesMoney, let held = entry.step?.heldChange else { return entry.change }
    return entry.side == .credit ? held : -held
  }
}
