import Ledger
package import LedgerRecords
package import Bytes
package import Evidence
import SegmentLog

/// Proof of a change of members: the event's record, and a checkpoint that names the event and has
/// the signatures of the previous voters.
///
/// A step needs no proof of inclusion, because the checkpoint's `members` line holds the record's
/// hash.
package struct SuccessionStep: Hashable, Sendable {
  /// Most bytes of a step as text: the longest change of members in base 64, and a note.
  package static let byteCountMax = 2 * MembershipChange.byteCountMax + SignedNote.byteCountMax
  static let head = "syncpay-succession/v1"

  /// The record of the change of members, including its length field.
  package let record: [UInt8]
  /// The checkpoint with its signatures.
  package let note: SignedNote
  /// The decoded change of members.
  package let change: MembershipChange
  /// The parsed checkpoint.
  package let checkpoint: LogCheckpoint
  /// The sequence and hash of the members event.
  package let members: MembersReference

  /// A step from its parts. Errors: ``Evidence/EvidenceError/malformedSuccession`` if the
  /// checkpoint names another event, or if the record is not a change of members.
  package init(record: [UInt8], note: SignedNote) throws(EvidenceError) {
    let checkpoint = try LogCheckpoint(note)
    let span = record.span.bytes
    var cursor = RecordCursor(span)
    guard let members = checkpoint.members,
      members == MembersReference(sequence: members.sequence, record: span),
      let first = try? cursor.next(in: span), first.bytes == 0..<record.count
    else { throw .malformedSuccession }
    guard let change = MembershipChange(firstOf: span) else {
      let reason = RecordCursor.newerRecord(in: span, from: members.sequence)?.newerReason
      throw reason.map { .newerVersion($0) } ?? .malformedSuccession
    }
    self.record = record
    self.note = note
    self.change = change
    self.checkpoint = checkpoint
    self.members = members
  }

  /// A step from a checkpoint and the last change of members before it.
  package init(change: MembershipChange, note: SignedNote) throws(EvidenceError) {
    var writer = ByteWriter()
    change.encode(into: &writer)
    try self.init(record: writer.bytes, note: note)
  }

  /// The step as text: a header line, the record in base 64, an empty line, the note.
  package var description: String { "\(Self.head)\n\(record.base64)\n\n\(note.description)" }

  /// The name of this step's file: the event's sequence in twenty digits, and ``fileSuffix``.
  package var fileName: String { Self.fileName(of: members.sequence) }

  /// The name of the file for the step to event `sequence`.
  package static func fileName(of sequence: EventSequence) -> String {
    let digits = String(sequence.rawValue)
    return String(repeating: "0", count: 20 - digits.utf8.count) + digits + fileSuffix
  }

  /// The suffix of files that hold steps.
  package static let fileSuffix = ".members"
}

/// Several steps as one text. The concatenated files of single steps are such a text.
package struct SuccessionFile: Hashable, Sendable {
  /// Most bytes of a text.
  package static let byteCountMax = 16 << 20

  /// The steps, in the order of the text.
  package let steps: [SuccessionStep]

  /// Most steps in a text that one node sends to another.
  package static let newestCountMax = 32

  /// A text of these steps.
  package init(_ steps: [SuccessionStep]) { self.steps = steps }

  /// The newest steps, up to the current members: as many as fit into `byteCountMax` bytes of text,
  /// at most ``newestCountMax``.
  package init(newestOf steps: [SuccessionStep], byteCountMax: Int) {
    var newest: [SuccessionStep] = []
    var byteCount = 0
    for step in steps.suffix(Self.newestCountMax).reversed() {
      byteCount += step.description.utf8.count
      guard byteCount < byteCountMax else { break }
      newest.append(step)
    }
    self.steps = newest.reversed()
  }

  /// Parses a text with 1 to `countMax` steps.
  package init(parsing text: String, countMax: Int = 100_000) throws(EvidenceError) {
    try EvidenceError.refuseNewer(text, than: SuccessionStep.head)
    guard text.utf8.count <= Self.byteCountMax, text.hasPrefix(SuccessionStep.head + "\n"),
      text.hasSuffix("\n")
    else { throw .malformedSuccession }
    var steps: [SuccessionStep] = []
    var lines: [Substring] = []
    for line in text.dropLast().split(separator: "\n", omittingEmptySubsequences: false).dropFirst()
    {
      guard line == SuccessionStep.head else {
        lines.append(line)
        continue
      }
      guard steps.count < countMax else { throw .malformedSuccession }
      steps.append(try Self.step(lines))
      lines.removeAll()
    }
    steps.append(try Self.step(lines))
    self.steps = steps
  }

  private static func step(_ lines: [Substring]) throws(EvidenceError) -> SuccessionStep {
    guard lines.count > 2, lines[1].isEmpty, let record = [UInt8](base64: String(lines[0])) else {
      throw .malformedSuccession
    }
    let note = try SignedNote(parsing: lines[2...].map { $0 + "\n" }.joined())
    return try SuccessionStep(record: record, note: note)
  }

  /// The steps as text.
  package var description: String { steps.map(\.description).joined() }
}
