package import Bytes
package import Evidence
package import LedgerRecords

/// The event that a receipt proves to be in a signed log, with its outcome.
package struct ProvenEvent: Sendable {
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

  /// Verifies the text of a receipt under a trust policy.
  package init(_ text: String, under policy: TrustPolicy) throws(EvidenceError) {
    let proof = try ProofFile(parsing: text)
    let trusted: TrustedCheckpoint
    do { trusted = try policy.verify(proof.checkpoint) } catch {
      throw policy.cause(of: error, in: proof.checkpoint, known: policy.witnesses)
    }
    try self.init(proof, under: trusted)
  }

  /// Verifies a receipt whose checkpoint the caller has verified.
  package init(_ proof: ProofFile, under trusted: TrustedCheckpoint) throws(EvidenceError) {
    let leaf: [UInt8] = proof.extra
    try proof.requireIncluded(leaf: leaf.span.bytes, under: trusted)
    checkpoint = try LogCheckpoint(trusted.checkpoint)
    witnesses = trusted.witnesses.map { ($0.name, $0.time) }
    sequence = EventSequence(proof.index + 1)
    event = try Self.event(in: leaf)
    outcome = try Self.outcome(of: event, proof, trusted.checkpoint)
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
}
