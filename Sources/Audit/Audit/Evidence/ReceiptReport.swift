package import LedgerRecords
package import Bytes
package import Evidence
import FormatOne
import HybridTime
package import PlainText
package import Ledger
package import Reports
package import SegmentLog
package import Trust

/// What a receipt proves.
package struct ReceiptReport: Sendable {
  /// The event's sequence number in the log.
  package let sequence: EventSequence
  /// The event.
  package let event: LogEvent
  /// What the ledger did with it; nil if no client sent it, or if the checkpoint covers no
  /// outcomes.
  package let outcome: OutcomeStatement?
  /// The checkpoint that the trusted keys have signed.
  package let checkpoint: LogCheckpoint
  /// The signers' names in the policy, and the time of each signature in seconds since 1970.
  package let witnesses: [(name: String, unixSeconds: UInt64)]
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
    provenance?.isSandbox = checkpoint.cluster.isSandbox
  }

  /// Verifies the text of a receipt under a trust policy alone.
  package init(_ text: String, under policy: TrustPolicy) throws(EvidenceError) {
    try self.init(text, under: MemberTrust(policy))
  }

  /// Verifies the text of a receipt under a policy and signed membership changes.
  package init(_ text: String, under trust: MemberTrust) throws(EvidenceError) {
    let proof = try ProofFile(parsing: text)
    let leaf = proof.extra
    let trusted = try trust.verify(proof.checkpoint)
    try proof.requireIncluded(leaf: leaf.span.bytes, under: trusted)
    checkpoint = try LogCheckpoint(trusted.checkpoint)
    witnesses = trusted.witnesses.map { ($0.name, $0.time) }
    sequence = EventSequence(proof.index + 1)
    event = try Self.event(in: leaf)
    outcome = try Self.outcome(of: event, proof, trusted.checkpoint)
    warnings = Self.warnings(about: event.stamp, proof.checkpoint, trust)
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

  /// The outcome of an event that is proven to be in the log.
  private static func outcome(
    of event: LogEvent, _ proof: ProofFile, _ checkpoint: Checkpoint
  ) throws(EvidenceError) -> OutcomeStatement? {
    guard let head = try OutcomeTreeHead(among: checkpoint.extensions), event.operation != nil
    else { return nil }
    guard let outcome = proof.outcome else { throw .outcomeUnproven }
    let record = proof.extra
    try outcome.verify(sequence: proof.index + 1, record: record.span.bytes, under: head)
    guard outcome.statement.isEmpty else {
      do { return try OutcomeStatement(decoding: outcome.statement) } catch {
        throw .newerVersion("its outcome is unknown")
      }
    }
    guard event.content is Payment, let draft = event.operation?.payment() else {
      throw .outcomeUnproven
    }
    let step = OutcomeStatement.Step(
      sender: AccountKey(name: draft.sender, currency: draft.currency),
      receiver: AccountKey(name: draft.receiver, currency: draft.currency),
      minorUnits: draft.amountMinorUnits)
    return OutcomeStatement(Rejection(.applied), steps: [step])
  }

  /// Whether the receipt proves that its request changed nothing.
  package var isNotApplied: Bool { outcome.map { $0.decision.code != .applied } ?? false }

  /// Decodes a proven record. No bytes are one whole record in both formats, so the length field
  /// shows which one the receipt has.
  private static func event(in leaf: [UInt8]) throws(EvidenceError) -> LogEvent {
    let isPresent = EventLeaf.range(at: 0, in: leaf.span.bytes) == 0..<leaf.count
    let bytes = isPresent ? leaf : FormatOneRecords.converted(leaf) ?? []
    let span = bytes.span.bytes
    var cursor = RecordCursor(span)
    guard let record = try? cursor.next(in: span), record.bytes == 0..<bytes.count,
      record.kind?.type.writer != .journal
    else { throw .malformedProof }
    do { return try LogEvent(record, in: span) } catch {
      throw error.newerReason.map { .newerVersion($0) } ?? .malformedProof
    }
  }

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
    for witness in witnesses {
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
        role: .verdict(isNotApplied ? .wrong : warnings.isEmpty ? .good : .unknown),
        sentences: warnings + [verdict]),
    ].compactMap(\.self)
  }

  /// What is proven, as a sentence.
  package var verdict: String {
    guard event.operation != nil else { return "Proven: this event is in the signed log." }
    guard let decision = outcome?.decision else {
      return "Proven: this request is in the signed log. Not proven: that the ledger applied it."
    }
    return switch decision.code {
    case .applied: "Proven: the ledger applied this request."
    case .duplicate: "Proven: this request repeated an earlier one, and changed nothing."
    default:
      "Proven: the ledger rejected this request (\(decision.code.name)"
        + (decision.member.map { ", member \($0)" } ?? "") + "). It changed nothing."
    }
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
      ("witnesses", .text(witnesses.map(\.name).joined(separator: " "))),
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
        "witnesses": witnesses.map { witness -> JSONMembers in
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
