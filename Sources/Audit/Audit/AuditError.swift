import LedgerRecords
package import Bytes
package import Evidence
package import Ledger
package import Reports
package import SegmentLog

/// Why an audit report could not be made. ``description`` is the message for the user.
package enum AuditError: Error, Sendable, CustomStringConvertible {
  /// No directory was given.
  case noSources
  /// A file operation failed.
  case file(FileError)
  /// The directory has nothing in it.
  case emptyDirectory(String)
  /// The directory has files, but neither `log/` nor segments.
  case notALog(String)
  /// None of the directories holds a batch.
  case nothingLogged
  /// The most recent log does not begin at index 1, so no ledger can be rebuilt from it.
  case incomplete(first: LogIndex)
  /// The logs end at `last`, but the file at `by` names the later committed batch `known`.
  case cut(last: LogIndex, known: LogIndex, by: String)
  /// A batch is damaged in every copy that was given.
  case unreadable(index: LogIndex, places: [String])
  /// The ledger refused a batch: a node does not write such records.
  case ledger(index: LogIndex, LedgerError)
  /// A record cannot be read.
  case record(index: LogIndex, DecodeError)
  /// No batch has the index that was asked for.
  case beyondEnd(asked: LogIndex, last: LogIndex)
  /// No log has a batch any more that was read from it earlier.
  case replaced(LogIndex)
  /// No event has the number that was asked for.
  case beyondLastEvent(asked: EventSequence, last: EventSequence)
  /// The log names no node with the number that was asked for.
  case unknownNode(NodeID, known: [NodeID])
  /// A file in the archive is not sealed, or its content differs from the log's segment.
  case archiveDiffers(String)
  /// The archive directory is a node's data directory or lies inside one.
  case archiveIsNode(String)
  /// A segment in the middle of the log has no seal (footer).
  case notSealed(String)
  /// The directories belong to several clusters; each string names a directory and its cluster.
  case severalClusters([String])
  /// Two directories have no event in common, although their clusters have one name.
  case otherLedger(String, String)
  /// The directory that was given as the old history continues a restore of the other one.
  case swapped(restored: String, original: String)
  /// One node's log is certainly committed from this batch on, but the most recent log differs
  /// there or ends before it.
  case contradicted(index: LogIndex, certain: String, other: String)
  /// A file of evidence (checkpoint, policy, proof, ...) is malformed or was not accepted.
  case evidence(String, EvidenceError)
  /// Another version of syncpay wrote a directory or a part of its log.
  case otherVersion(OtherVersion)
  /// The checkpoint in this file has format 1, and the proof is about the converted log.
  case checkpointOfFormatOne(String)
  /// The report could not be written.
  case output(OutputError)

  /// What went wrong and what to do about it.
  package var description: String {
    if let version = otherVersion { return "\(version.sentence)." }
    return switch self {
    case .noSources: "Specify at least one node's data directory."
    case .file(let error): error.sentence
    case .emptyDirectory(let path):
      "\(path) is empty: specify a node's data directory (it has log/ inside) or a "
        + "directory of segments (*.lz4)."
    case .notALog(let path):
      "\(path) holds neither log/ nor segments (twenty digits and .lz4): specify a node's "
        + "data directory."
    case .replaced(let index):
      "No log has batch \(index.rawValue) any more, so the logs were restored or removed."
    case .nothingLogged: "The logs are empty: no batch has been written yet."
    case .incomplete(let first):
      "The log begins at index \(first.rawValue); ledgers can only be rebuilt from index "
        + "1. Specify a directory that has the segments before it too."
    case .cut(let last, let known, let path):
      "The logs end at batch \(last.rawValue), and \(path) names batch \(known.rawValue): "
        + "what was committed after batch \(last.rawValue) is missing. Specify another node's "
        + "directory too. 'ledger --at event:N' and 'replay --at-index N' show the part that "
        + "exists."
    case .unreadable(let index, let places):
      "Batch \(index.rawValue) is corrupted in every copy given "
        + "(\(places.joined(separator: "; "))). Specify another node's directory too, or run "
        + "verify."
    case .ledger(let index, let error):
      "The ledger refused batch \(index.rawValue): \(error.sentence)"
    case .record(let index, let error):
      "A record of batch \(index.rawValue) cannot be read: \(error.sentence)"
    case .beyondEnd(let asked, let last):
      "There is no batch \(asked.rawValue): the log ends at \(last.rawValue)."
    case .beyondLastEvent(let asked, let last):
      "There is no event \(asked.rawValue): the log ends at event \(last.rawValue)."
    case .unknownNode(let node, let known):
      "Node \(node.rawValue) is not in this log. Its nodes are: "
        + known.map { String($0.rawValue) }.joined(separator: ", ") + "."
    case .archiveDiffers(let path):
      "\(path) is incomplete or belongs to another log: remove it, or specify another archive."
    case .archiveIsNode(let path):
      "\(path) is a node's own directory: specify another directory for the archive."
    case .notSealed(let path):
      "\(path) is not sealed and is not in the archive: run verify, then start the node so "
        + "that it repairs the log."
    case .severalClusters(let places):
      "The directories are from several clusters (\(places.joined(separator: "; "))): "
        + "specify directories of one cluster."
    case .otherLedger(let one, let other):
      "\(one) and \(other) have no event in common, so they belong to different ledgers. One of "
        + "them was bootstrapped instead of restored."
    case .swapped(let restored, let original):
      "\(restored) has a restore mark that \(original) lacks, so it is the new history. Specify "
        + "the old one first."
    case .contradicted(let index, let certain, let other):
      "\(certain) records batch \(index.rawValue) as committed, but the more recent log of "
        + "\(other) does not contain it: the two logs are different histories. Run verify on "
        + "both."
    case .evidence(let path, let error): "\(path): \(error.sentence)."
    case .otherVersion(let version): "\(version.sentence)."
    case .checkpointOfFormatOne(let path):
      "\(path) names no members, like a checkpoint of format 1. `syncpay upgrade` changes every "
        + "Merkle root, so no proof leads from such a checkpoint to a later one. Check it against "
        + "the log: syncpay-audit verify DIR --checkpoint \(path)."
    case .output(.closed): "The reader of the output has closed it."
    case .output(.failed(let errno)): "The output could not be written (\(systemErrorText(errno)))."
    }
  }
}

extension AuditError {
  /// The data of another version that caused this error; nil if it has another cause.
  var otherVersion: OtherVersion? {
    func newer(_ index: LogIndex, _ reason: String?) -> OtherVersion? {
      reason.map { .newer(place: "batch \(index.rawValue)", reason: $0) }
    }
    if case .otherVersion(let version) = self { return version }
    if case .ledger(let index, let error) = self { return newer(index, error.newerReason) }
    if case .record(let index, let error) = self { return newer(index, error.newerReason) }
    guard case .evidence(let path, .newerVersion(let reason)) = self else { return nil }
    return .newer(place: path, reason: reason)
  }

  /// The exit status of a report that could not be made.
  package var status: AuditStatus {
    if otherVersion?.isNewer == true { return .newerVersion }
    return switch self {
    case .severalClusters, .otherLedger: .otherLog
    case .contradicted: .fault
    case .cut, .incomplete: .cut
    case .unknownNode, .swapped: .usage
    case .noSources, .file, .emptyDirectory, .notALog, .nothingLogged, .unreadable, .ledger,
      .record, .replaced,
      .beyondEnd, .beyondLastEvent, .archiveDiffers, .archiveIsNode, .notSealed, .evidence, .output,
      .otherVersion, .checkpointOfFormatOne:
      .unreadable
    }
  }
}

/// Runs a file operation and wraps its error.
package func filing<T>(_ body: () throws(FileError) -> T) throws(AuditError) -> T {
  do { return try body() } catch { throw .file(error) }
}

/// Runs an operation that writes output and wraps its error.
package func writing<T>(_ body: () throws(OutputError) -> T) throws(AuditError) -> T {
  do { return try body() } catch { throw .output(error) }
}

extension Report {
  /// Like `render`, with the errors of an audit.
  package func write(_ format: ReportFormat, to writer: BufferedOutput) throws(AuditError) {
    try writing { () throws(OutputError) in try render(format, to: writer) }
  }
}

/// Decodes records of the batch at `index` and wraps the error.
package func decoding<T>(
  _ index: LogIndex, _ body: () throws(DecodeError) -> T
) throws(AuditError) -> T {
  do { return try body() } catch { throw .record(index: index, error) }
}

extension FileError {
  /// What went wrong, as a sentence.
  package var sentence: String {
    switch (operation, errno) {
    case (.list, 2): "\(path): there is no such directory."
    case (.list, 20): "\(path) is a file: specify the node's data directory that holds it."
    case (.createDirectory, _), (.syncDirectory, _): "\(self)."
    default: "\(path): cannot \(operation.words) it: \(damage?.reason ?? systemErrorText(errno))."
    }
  }
}

extension DecodeError {
  /// What is wrong, as a clause after the record or batch it is about.
  package var sentence: String {
    switch self {
    case .truncated(let offset): "it ends too early, at byte \(offset) of the records"
    case .malformedVarint(let offset): "malformed number at byte \(offset) of the records"
    case .invalidField(let field, let offset):
      "field \(field) at byte \(offset) of the records has an invalid value"
    }
  }
}

extension LedgerError {
  /// What is wrong, as a clause after the batch it is about.
  package var sentence: String {
    switch self {
    case .sequenceGap(let expected, let found):
      "event \(expected.rawValue) is expected, but event \(found.rawValue) was found"
    case .sequenceBeyondLimit(let sequence): "event number \(sequence.rawValue) is over the limit"
    case .damagedRecord(let sequence, let error):
      "event \(sequence.rawValue): \(error.sentence)"
    case .unknownKind(let kind, let sequence):
      "event \(sequence.rawValue) is of kind \(kind), which a newer version wrote"
    case .countMismatch(let expected, let found):
      "it should hold \(expected) events but holds \(found) or more"
    case .pastUnreadable(let segment):
      "\(SegmentID(segment).fileName) cannot be searched for an old transaction id"
    case .mustReadFiles, .idFileUnreadable:
      "the files of old transaction ids cannot be read"
    case .broken: "an earlier batch failed"
    }
  }
}
