package import Bytes

/// A file that proves that an event is in the log, for readers who trust some keys (C2SP
/// tlog-proof).
package struct ProofFile: Hashable, Sendable {
  /// Most bytes of a file, with extra data, path and checkpoint.
  package static let byteCountMax = 256 << 10
  private static let head = "c2sp.org/tlog-proof@v1"
  private static let extraHead = "extra "
  private static let indexHead = "index "
  private static let outcomeHead = "— syncpay/outcome "
  /// In the place of a key's id.
  private static let outcomeMark = Array("out1".utf8)

  /// Extra data, which the proof itself does not cover; here the event's record.
  package let extra: [UInt8]
  /// The leaf's position, from 0.
  package let index: UInt64
  /// The audit path, from the leaf's sibling upwards.
  package let path: [Digest256]
  /// The signed checkpoint.
  package let checkpoint: SignedNote
  /// What the ledger did with the event. It is the last line of the signatures, with a name that no
  /// key has, so that other verifiers pass over it.
  package var outcome: OutcomeProof?

  /// A file from its parts.
  package init(extra: [UInt8], index: UInt64, path: [Digest256], checkpoint: SignedNote) {
    self.extra = extra
    self.index = index
    self.path = path
    self.checkpoint = checkpoint
  }

  /// Parses a file's text.
  package init(parsing text: String) throws(EvidenceError) {
    try EvidenceError.refuseNewer(text, than: Self.head)
    guard text.utf8.count <= Self.byteCountMax, text.hasPrefix(Self.head + "\n"),
      let blank = text.firstRange(of: "\n\n")
    else { throw .malformedProof }
    var note = text[blank.upperBound...]
    // With the largest group, this line alone is longer than a note may be.
    if let start = note.firstRange(of: "\n" + Self.outcomeHead) {
      guard let end = note[start.upperBound...].firstIndex(of: "\n"),
        note.index(after: end) == note.endIndex,
        let bytes = [UInt8](base64: String(note[start.upperBound..<end])),
        bytes.starts(with: Self.outcomeMark)
      else { throw .malformedProof }
      outcome = try OutcomeProof(decoding: Array(bytes.dropFirst(Self.outcomeMark.count)))
      note.removeSubrange(start.lowerBound..<end)
    }
    checkpoint = try SignedNote(parsing: String(note))
    var lines = text[..<blank.lowerBound].split(
      separator: "\n", omittingEmptySubsequences: false)[...]
    lines.removeFirst()
    if let line = lines.first, line.hasPrefix(Self.extraHead) {
      guard let bytes = [UInt8](base64: String(line.dropFirst(Self.extraHead.count))),
        !bytes.isEmpty
      else { throw .malformedProof }
      extra = bytes
      lines.removeFirst()
    } else {
      extra = []
    }
    guard let line = lines.popFirst(), line.hasPrefix(Self.indexHead),
      let index = DecimalLine.number(line.dropFirst(Self.indexHead.count)),
      lines.count <= MerkleProofs.hashCountMax
    else { throw .malformedProof }
    self.index = index
    let path = lines.compactMap { Digest256(base64: $0) }
    guard path.count == lines.count else { throw .malformedProof }
    self.path = path
  }

  /// The file's text.
  package var description: String {
    var lines = [Self.head]
    if !extra.isEmpty { lines.append(Self.extraHead + extra.base64) }
    lines.append("\(Self.indexHead)\(index)")
    lines += path.map(\.bytes.base64)
    let last = outcome.map { Self.outcomeHead + (Self.outcomeMark + $0.bytes).base64 + "\n" }
    return lines.map { $0 + "\n" }.joined() + "\n" + checkpoint.description + (last ?? "")
  }

  /// Verifies that a trusted log has `leaf` (an event's record) at ``index``. Returns the verified
  /// checkpoint.
  package func verify(
    leaf: borrowing RawSpan, under policy: TrustPolicy
  ) throws(EvidenceError) -> TrustedCheckpoint {
    let trusted = try policy.verify(checkpoint)
    try requireIncluded(leaf: leaf, under: trusted)
    return trusted
  }

  /// Verifies that the log of an already verified checkpoint has `leaf` at ``index``.
  package func requireIncluded(
    leaf: borrowing RawSpan, under trusted: TrustedCheckpoint
  ) throws(EvidenceError) {
    guard
      MerkleProofs.isIncluded(
        MerkleHash.leaf(leaf), at: index, size: trusted.checkpoint.size,
        root: trusted.checkpoint.root, path: path)
    else { throw .notIncluded }
  }
}
