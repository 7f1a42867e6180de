import LedgerRecords
import Bytes
package import Evidence
import HybridTime
package import PlainText
package import Receipts
package import Reports
package import SegmentLog
package import Trust

/// What a receipt proves.
package struct ReceiptReport: Sendable {
  /// The event and its outcome.
  package let proven: ProvenEvent
  /// One sentence for each witness that has cosigned the event before the time of its stamp.
  package let warnings: [String]
  /// The files that were used for the check; nil if no files were given.
  package private(set) var provenance: Provenance?

  /// Verifies the receipt in a file, without any log: the event is in the log that the trusted keys
  /// have signed. Throws if the receipt does not prove that.
  package init(
    _ path: String, policyPath: String, successionPaths: [String] = [],
    in files: some LogFileSystem
  ) throws(AuditError) {
    let trust = try SignedCheckpoints.trust(policyPath, successionPaths, in: files)
    do throws(EvidenceError) {
      self = try Self(try SignedCheckpoints.text(path, in: files), under: trust)
    } catch {
      throw .evidence(path, error)
    }
    provenance = try Provenance(files: [path, policyPath] + successionPaths, in: files)
    provenance?.isSandbox = proven.checkpoint.cluster.isSandbox
  }

  /// Verifies the text of a receipt under a policy and signed membership changes.
  package init(_ text: String, under trust: MemberTrust) throws(EvidenceError) {
    let proof = try ProofFile(parsing: text)
    proven = try ProvenEvent(proof, under: try trust.verify(proof.checkpoint))
    warnings = Self.warnings(about: proven.event.stamp, proof.checkpoint, trust)
  }

  private static func warnings(about stamp: Stamp, _ note: SignedNote, _ trust: MemberTrust)
    -> [String]
  {
    note.cosignatures(trust.witnesses.map(\.key)) { _ in true }.compactMap {
      name, time, isVerified in
      // The time is rounded down to a second.
      let excess: Int128 = Int128(stamp.earliestNanoseconds) - (Int128(time) + 1) * 1_000_000_000
      guard excess > WitnessClocks.allowanceDefault else { return nil }
      return "Warning: the timestamp is at least \(ReportText.duration(Int64(clamping: excess)))"
        + " after \(ReportText.safe(Array(name.utf8))) signed it, so one of their clocks was wrong."
        + (isVerified ? "" : " The policy has no key to check that signature.")
    }
  }

  private var event: LogEvent { proven.event }
  private var outcome: OutcomeStatement? { proven.outcome }
  private var sequence: EventSequence { proven.sequence }
  private var checkpoint: LogCheckpoint { proven.checkpoint }

  private var lines: [String] {
    let (content, stamp) = (event.content, event.stamp)
    var lines = [
      (event.operation == nil ? "" : "request for ") + "\(type(of: content).name) \(content.text)",
      "received by node \(stamp.node.rawValue) at "
        + "\(TimeText.text(nanoseconds: stamp.correctedNanoseconds)) ± "
        + "\(ReportText.bound(stamp.reading.boundNanoseconds))"
        + (stamp.reading.status == .synchronized
          ? "" : ", clock \(stamp.reading.status.name)"),
      "The bound is relative to \(stamp.reading.reference.explanation).",
    ]
    for step in outcome?.steps ?? [] {
      lines.append(
        "applied: \(step.type.name) of \(step.amount) \(step.sender.currency.code) from "
          + "\(ReportText.safe(step.sender.name)) to \(ReportText.safe(step.receiver.name))")
    }
    lines.append(
      "It is event \(sequence.rawValue) of the "
        + "\(ReportText.grouped(checkpoint.lastSequence.rawValue)) up to batch "
        + "\(checkpoint.index.rawValue) of \(checkpoint.checkpoint.origin).")
    for witness in proven.witnesses {
      lines.append(
        "signed by \(witness.name) at "
          + TimeText.text(
            nanoseconds: Int64(clamping: min(witness.unixSeconds, 9_000_000_000)) * 1_000_000_000,
            decimals: 0))
    }
    return lines
  }
}

extension ReceiptReport: Report {
  package var title: (heading: String, kind: String) {
    ("Receipt", outcome == nil ? "proof of inclusion" : "proof of the outcome")
  }

  package var sections: [ReportSection] {
    [
      ReportSection(role: .summary, sentences: lines), ReportSection(role: .facts, table: facts),
      provenance?.section,
      ReportSection(
        role: .verdict(proven.isNotApplied ? .wrong : warnings.isEmpty ? .good : .unknown),
        sentences: warnings + [proven.verdict]),
    ].compactMap(\.self)
  }

  /// The proven facts as one row.
  private var facts: ReportTable {
    let stamp = event.stamp
    var cells: [(String, ReportCell)] = [
      ("proven", "true"), ("sequence", .number(sequence.rawValue)),
      ("kind", .text(type(of: event.content).name)),
    ]
    if let draft = event.operation?.payment() {
      cells += [
        ("transaction_id", .text(draft.id.text)), ("sender", .text(ReportText.safe(draft.sender))),
        ("receiver", .text(ReportText.safe(draft.receiver))),
        ("amount", .money(draft.amountMinorUnits, draft.currency)),
        ("currency", .text(draft.currency.code)),
      ]
    } else if let operation = event.operation {
      cells += [
        ("transaction_id", .text(operation.id.text)), ("request", .text(operation.content.text)),
      ]
    }
    cells += [
      ("node", .number(stamp.node.rawValue)), ("time", .time(stamp.correctedNanoseconds)),
      ("bound_ns", .number(stamp.reading.boundNanoseconds)),
      ("clock_status", .text(stamp.reading.status.name)),
      ("bound_reference", .text(stamp.reading.reference.name)),
      ("origin", .text(checkpoint.checkpoint.origin)),
      ("index", .number(checkpoint.index.rawValue)),
      ("size", .number(checkpoint.lastSequence.rawValue)),
      ("root", .text(checkpoint.root.bytes.base64)),
      ("witnesses", .text(proven.witnesses.map(\.name).joined(separator: " "))),
      ("outcome", .text(outcome?.decision.code.name ?? "")),
    ]
    return ReportTable(cells.map { ($0.0, .left) }, [cells.map(\.1)])
  }

  package var json: JSONMembers {
    ["proven": true, "proves": outcome == nil ? "inclusion" : "outcome", "sequence": sequence]
      + payment + (outcome?.json ?? [:])
      + [
        "checkpoint": [
          "origin": checkpoint.checkpoint.origin, "index": checkpoint.index,
          "size": checkpoint.lastSequence, "root": checkpoint.root.bytes.base64,
        ] as JSONMembers,
        "witnesses": proven.witnesses.map { witness -> JSONMembers in
          ["name": witness.name, "time": witness.unixSeconds]
        },
      ] + (warnings.isEmpty ? [:] : ["warnings": warnings])
      + (provenance.map { ["provenance": $0] } ?? [:])
  }

  /// The fields of a payment, or a description of another operation.
  private var payment: JSONMembers {
    guard let draft = event.operation?.payment() else {
      return event.operation.map {
        ["transaction_id": $0.id.text, "type": $0.typeName, "request": $0.content.text]
      } ?? [:]
    }
    let stamp = event.stamp
    let amount = Amount.formatted(
      minorUnits: draft.amountMinorUnits, exponent: draft.currency.exponent)
    return [
      "transaction_id": draft.id.text, "sender": ReceivedText(draft.sender),
      "receiver": ReceivedText(draft.receiver), "amount": ReceivedText(amount),
      "currency": draft.currency.code, "node": stamp.node,
      "corrected": String(stamp.correctedNanoseconds),
      "bound": String(stamp.reading.boundNanoseconds), "status": stamp.reading.status.name,
      "reference": stamp.reading.reference.name,
    ]
  }
}

extension OutcomeStatement {
  fileprivate var json: JSONMembers {
    ["outcome": decision.code.name] + (decision.member.map { ["member": $0] } ?? [:])
      + [
        "steps": steps.map { step -> JSONMembers in
          [
            "type": step.type.name, "sender": ReceivedText(step.sender.name),
            "receiver": ReceivedText(step.receiver.name), "amount": step.amount,
            "currency": step.sender.currency.code,
          ]
        }
      ]
  }
}
