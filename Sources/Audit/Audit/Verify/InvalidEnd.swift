package import Bytes
import PlainText
package import SegmentLog

/// Bytes after a log's last whole batch that are not a valid batch.
///
/// A node that is stopped while it writes leaves such bytes. A later change of the last batch looks
/// the same, unless a signed checkpoint or one of the node's own files names that batch as
/// committed.
package struct InvalidEnd: Hashable, Sendable {
  /// Path of the file.
  package let path: String
  /// Offset of the first of these bytes in the file.
  package let offset: UInt64
  /// Number of bytes up to the end of the file.
  package let byteCount: UInt64
  /// The batch index expected there.
  package let index: LogIndex
  /// Why the bytes are not a valid batch.
  package let reason: Damage

  /// The remark if nothing shows that the batch was committed.
  package var sentence: String {
    "\(path) at offset \(offset): the last \(ReportText.count(byteCount, "byte")) "
      + "\(byteCount == 1 ? "is" : "are") not a valid batch (\(reason.sentence)): \(Self.doubt)."
  }

  /// What the bytes can be, as a clause.
  static let doubt =
    "an interrupted write or a change, which cannot be told apart without signatures"

  /// The fault if `evidence` shows that the batch was committed: a clause that names the file.
  func fault(_ evidence: String) -> LogFault {
    LogFault(
      path: path, offset: offset, index: index, reason: "\(reason.sentence); \(evidence)",
      isCut: reason == .truncated)
  }

  /// Whether a fault is at this position.
  func isAt(_ fault: LogFault?) -> Bool { fault?.path == path && fault?.offset == offset }
}
