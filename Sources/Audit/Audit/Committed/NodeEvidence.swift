import Bytes
import SegmentLog

/// The evidence from one node's directory for the committed index.
struct NodeEvidence: Sendable {
  /// What the node does with its log after its next start.
  enum Standing: Sendable {
    /// It votes with its batches up to ``NodeEvidence/wholeThrough``.
    case votes
    /// It votes after the damaged batches are repaired, with one of these logs.
    case repaired([ElectionRule.Log])
    /// It abstains, because it may have lost batches it had acknowledged.
    case abstains
    /// The files do not determine it.
    case unclear
  }

  let survey: LogSurvey
  /// The hard state, read after the log.
  let hardState: HardStateReadResult
  /// Whether the part of the log that is not known to be committed is on stable storage.
  let isDurable: Bool
  /// The last index up to which all batches are whole, records included.
  var wholeThrough = LogIndex.zero
  /// The node's member number; nil if it is unknown.
  var member: NodeID?
  var standing = Standing.unclear

  /// Whether the node holds the batch whole.
  func holds(_ place: BatchPlace, at index: LogIndex) -> Bool {
    index <= wholeThrough && survey.place(index)?.hash == place.hash
  }

  /// Whether the log counts as it is, without a repair.
  var isSound: Bool {
    switch standing {
    case .votes: true
    case .repaired, .abstains, .unclear: false
    }
  }
}

extension LogSurvey {
  /// Reads and verifies the records of one batch; nil if they are not whole.
  func open(
    _ place: BatchPlace, with opener: inout BatchOpener, into records: inout [UInt8]
  ) -> BatchHeader? {
    let file: MappedBytes = segments[place.segment].bytes
    // The survey has checked the header. If a field has changed since, the hash will not match.
    let found = file.withBytes(needing: place.offset..<place.offset + BatchHeader.byteCount) {
      BatchHeader.decodeUnchecked(at: place.offset, in: $0)
    }
    guard let header = found, header.hash == place.hash else { return nil }
    let range = place.offset..<place.offset + header.batchByteCount
    return file.withBytes(needing: range) { span in
      let batch = span.extracting(droppingFirst: place.offset)
      do throws(BatchError) {
        try opener.openRecords(header, batch: batch, into: &records)
        return header
      } catch {
        return nil
      }
    }
  }

  /// The last index up to which all batches after `index` are whole, records included.
  func wholeThrough(
    after index: LogIndex, with opener: inout BatchOpener, into records: inout [UInt8]
  ) -> LogIndex {
    var whole = min(index, lastIndex)
    while let place = place(whole.next) {
      guard open(place, with: &opener, into: &records) != nil else { break }
      whole = whole.next
    }
    return whole
  }

  /// Syncs the files from the batch after `index` on, in case their node has not done so: batches
  /// that are only in memory would be lost in a power failure. Does not change the files. Returns
  /// false if a sync fails.
  func makeDurable(after index: LogIndex, in files: some LogFileSystem) -> Bool {
    guard let first = place(max(index.next, firstIndex)) else { return true }
    do throws(FileError) {
      for segment in segments[first.segment...] {
        try files.open("\(source.log)/\(segment.id.fileName)", .read).sync()
      }
      try files.syncDirectory(source.log)
      return true
    } catch {
      return false
    }
  }

  /// Whether the log's files are unchanged since they were read.
  func isUnchanged(in files: some LogFileSystem) -> Bool {
    guard let ids = try? SegmentScanner(files, directory: source.log).segments(),
      ids.count == fileCount
    else { return false }
    guard let last = ids.last else { return true }
    let size = try? files.open("\(source.log)/\(last.fileName)", .read).size()
    return size == lastFileByteCount
  }
}
