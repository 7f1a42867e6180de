package import Bytes
package import SegmentLog

/// A position in a node's files at which something is wrong.
package struct LogFault: Hashable, Sendable {
  /// Path of the file.
  package let path: String
  /// Offset in the file, in bytes.
  package let offset: UInt64
  /// The batch index expected at this position.
  package let index: LogIndex
  /// What is wrong, as a clause.
  package let reason: String
  /// Whether the file is intact up to this position and only its continuation is missing.
  package let isCut: Bool

  /// File, offset, index and reason.
  package var sentence: String {
    "\(path) at offset \(offset), index \(index.rawValue): \(reason)"
  }

  package init(path: String, offset: UInt64, index: LogIndex, reason: String, isCut: Bool = false) {
    self.isCut = isCut
    self.path = path
    self.offset = offset
    self.index = index
    self.reason = reason
  }

  /// The fault that a log error in `directory` describes; nil for an error that is not damage.
  init?(_ error: LogError, directory: String) {
    if case .file(let error) = error, let damage = error.damage {
      self.init(
        path: error.path, offset: 0, index: damage.segment.firstIndex, reason: damage.reason)
      return
    }
    guard case .damaged(let segment, let offset, let index, let reason, _) = error,
      !reason.isOfNewerVersion
    else {
      return nil
    }
    self.init(
      path: "\(directory)/\(segment.fileName)", offset: offset, index: index,
      reason: reason.sentence)
  }
}

extension AuditError {
  /// Converts an error of a read-only log into an audit error.
  package init(_ error: LogError, directory: String) {
    if case .file(let error) = error {
      self = .file(error)
    } else if let newer = error.newerVersion(in: directory) {
      self = .otherVersion(newer)
    } else if let fault = LogFault(error, directory: directory) {
      self = .unreadable(index: fault.index, places: [fault.sentence])
    } else if case .missingSegment(let expected, _) = error {
      self = .unreadable(index: expected, places: ["\(directory): \(error.sentence)"])
    } else {
      self = .unreadable(index: .zero, places: ["\(directory): \(error.sentence)"])
    }
  }
}
