package import Bytes

/// The size and root of a log's Merkle tree, as a text to be signed (C2SP tlog-checkpoint).
package struct Checkpoint: Hashable, Sendable {
  /// The log's name.
  package let origin: String
  /// Number of events in the tree.
  package let size: UInt64
  /// The root of the tree over these events.
  package let root: Digest256
  /// Additional lines that are signed too.
  package let extensions: [String]

  /// A checkpoint from its parts.
  ///
  /// Precondition: `origin` and each extension are one nonempty line.
  package init(origin: String, size: UInt64, root: Digest256, extensions: [String] = []) {
    precondition(
      ([origin] + extensions).allSatisfy { !$0.isEmpty && !$0.contains("\n") },
      "origin and extensions of a checkpoint must be single nonempty lines")
    self.origin = origin
    self.size = size
    self.root = root
    self.extensions = extensions
  }

  /// Parses the text of a note.
  package init(parsing text: String) throws(EvidenceError) {
    guard text.hasSuffix("\n") else { throw .malformedCheckpoint }
    let lines = text.dropLast().split(separator: "\n", omittingEmptySubsequences: false)
    guard lines.count >= 3, lines.allSatisfy({ !$0.isEmpty }),
      let size = DecimalLine.number(lines[1]), let root = Digest256(base64: lines[2])
    else { throw .malformedCheckpoint }
    self.init(
      origin: String(lines[0]), size: size, root: root,
      extensions: lines.dropFirst(3).map { String($0) })
  }

  /// The text that is signed.
  package var text: String {
    ([origin, "\(size)", root.bytes.base64] + extensions).map { $0 + "\n" }.joined()
  }
}

/// Parsing of the decimal numbers in evidence files.
package enum DecimalLine {
  /// The value of ASCII digits without leading zeros; nil for any other text.
  package static func number(_ text: some StringProtocol) -> UInt64? {
    guard text.utf8.allSatisfy({ (0x30...0x39).contains($0) }),
      text.utf8.first != 0x30 || text.utf8.count == 1
    else { return nil }
    return UInt64(text)
  }
}

extension Digest256 {
  /// Decodes a digest from base 64; nil if the text is invalid.
  package init?(base64 text: some StringProtocol) {
    guard let bytes = [UInt8](base64: String(text)), bytes.count == Self.byteCount else {
      return nil
    }
    self.init(at: 0, in: bytes.span.bytes)
  }
}
