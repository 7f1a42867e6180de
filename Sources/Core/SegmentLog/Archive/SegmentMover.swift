import Bytes
import Synchronization

/// A sealed segment that was moved to the archive.
package struct MovedSegment: Hashable, Sendable {
  /// The segment's id.
  package let segment: SegmentID
  /// The file's present path.
  package let path: String
}

/// Moves old sealed segments to an archive: another directory, usually on another disk.
///
/// In the log's directory a symbolic link replaces the file, so every reader still finds the
/// segment. The original is replaced only after its copy is durable and was compared with it byte
/// by byte. Segments are only moved, never deleted.
///
/// No file in the archive is replaced. If a segment's name is taken by other content, as after a
/// restore from an older backup, this and all later segments go to `history-2` in the archive, then
/// to `history-3`.
///
/// HAZARD: if the archive is not mounted, its segments are missing from the log. A running node
/// fetches those that a reader needs from the other nodes, and moves no more. A stopped node does
/// not start, because the whole archive may not fit on the log's disk.
package final class SegmentMover<FS: LogFileSystem>: Sendable {
  /// Subdirectory of the archive for segments whose retention time has passed.
  package static var expiredName: String { "expired" }
  private static var partialSuffix: String { ".partial" }
  private static var historyPrefix: String { "history-" }
  private static var linkSuffix: String { ".link" }

  private let fileSystem: FS
  private let log: String
  private let archive: String
  /// The newest corrected time in each segment whose footer was read.
  private let newestTimes = Mutex<[SegmentID: Int64]>([:])

  /// Creates a mover from the log in `log` to `archive`, an absolute path.
  package init(_ fileSystem: FS, log: String, archive: String) {
    self.fileSystem = fileSystem
    self.log = log
    self.archive = archive
  }

  /// Moves the sealed segments whose newest event is older than `time` to the archive. Moves those
  /// older than `expiry` to its subdirectory ``expiredName``; nil moves none there.
  ///
  /// Both times are corrected times in nanoseconds since 1970. The last two segments stay, because
  /// the writer has them open. Moves at most `countMax` segments. Reads each footer once only.
  package func move(before time: Int64, expiry: Int64?, countMax: Int = .max) throws(LogError)
    -> [MovedSegment]
  {
    let (fileSystem, log) = (fileSystem, log)
    let ids = try files { () throws(FileError) in
      try fileSystem.list(log).compactMap { SegmentID(fileName: $0) }.sorted()
    }
    // New files would be hidden when the archive is mounted again.
    guard !fileSystem.isArchiveAbsent(of: log) else { return [] }
    var moved: [MovedSegment] = []
    var history = 1
    for id in ids.dropLast(2) where moved.count < countMax {
      let from = try files { () throws(FileError) in
        try fileSystem.linkTarget("\(log)/\(id.fileName)")
      }
      if let from { history = self.history(of: from) }
      if from != nil, expiry == nil { continue }
      guard let newest = try newestTime(in: id), newest < time else { continue }
      let isExpired = newest < expiry ?? .min
      guard from != path(id, history, isExpired: isExpired) else { continue }
      while try isTaken(id, history) { history += 1 }
      let target = path(id, history, isExpired: isExpired)
      guard from != target else { continue }
      try move(id, to: target, from: from)
      moved.append(MovedSegment(segment: id, path: target))
    }
    return moved
  }

  private func path(_ id: SegmentID, _ history: Int, isExpired: Bool) -> String {
    archive + (history == 1 ? "" : "/\(Self.historyPrefix)\(history)")
      + (isExpired ? "/\(Self.expiredName)" : "") + "/\(id.fileName)"
  }

  /// The number of the history to which a link leads.
  private func history(of target: String) -> Int {
    let prefix = "\(archive)/\(Self.historyPrefix)"
    guard target.hasPrefix(prefix) else { return 1 }
    return UInt16(target.dropFirst(prefix.count).prefix { $0 != "/" }).map(Int.init) ?? 1
  }

  /// Whether this history has other content under the segment's name.
  private func isTaken(_ id: SegmentID, _ history: Int) throws(LogError) -> Bool {
    for isExpired in [false, true] {
      let path = path(id, history, isExpired: isExpired)
      if try exists(path), try !isSame("\(log)/\(id.fileName)", path) { return true }
    }
    return false
  }

  private func exists(_ path: String) throws(LogError) -> Bool {
    let fileSystem = fileSystem
    return try files { () throws(FileError) in try fileSystem.openIfPresent(path) } != nil
  }

  /// Nil if the segment is not sealed.
  private func newestTime(in id: SegmentID) throws(LogError) -> Int64? {
    if let known = newestTimes.withLock({ $0[id] }) { return known }
    let (fileSystem, path) = (fileSystem, "\(log)/\(id.fileName)")
    let newest = try files { () throws(FileError) in
      try FooterInFile(try fileSystem.open(path, .read))?.footer.totals.correctedMax
    }
    newestTimes.withLock { $0[id] = newest }
    return newest
  }

  private func move(_ id: SegmentID, to target: String, from old: String?) throws(LogError) {
    let (fileSystem, log) = (fileSystem, log)
    let place = "\(log)/\(id.fileName)"
    try copy(place, to: target)
    try files { () throws(FileError) in
      let link = place + Self.linkSuffix
      // An interrupted move may have left it. If it stays, the next step fails.
      try? fileSystem.remove(link)
      try fileSystem.link(link, to: target)
      try fileSystem.rename(link, to: place)
      try fileSystem.syncDirectory(log)
      // The link points to the new file now, so the old archive file is no longer used.
      if let old, old != target { try fileSystem.remove(old) }
    }
  }

  private func copy(_ path: String, to target: String) throws(LogError) {
    let fileSystem = fileSystem
    let slash = target.lastIndex(of: "/") ?? target.startIndex
    let directory = String(target[..<slash])
    let partial = target + Self.partialSuffix
    // An interrupted move, or another node that shares the archive, may have made the copy.
    if try !exists(target) {
      try files { () throws(FileError) in
        try fileSystem.createDirectory(directory)
        try? fileSystem.remove(partial)
        try fileSystem.copy(path, to: partial)
      }
      // EIO: the archive's disk did not return what was written to it.
      guard try isSame(path, partial) else {
        throw .file(FileError(operation: .read, path: target, errno: 5))
      }
      try files { () throws(FileError) in try fileSystem.rename(partial, to: target) }
    }
    try files { () throws(FileError) in try fileSystem.syncDirectory(directory) }
  }

  private func isSame(_ left: String, _ right: String) throws(LogError) -> Bool {
    let fileSystem = fileSystem
    return try files { () throws(FileError) in
      let (first, second) = (
        try fileSystem.open(left, .read), try fileSystem.open(right, .read)
      )
      var isSame = try first.size() == second.size()
      try fileSystem.forEachPiece(of: left) { piece, offset throws(FileError) in
        if isSame { isSame = try second.read(at: offset, count: piece.count) == piece }
        return isSame
      }
      return isSame
    }
  }
}

extension LogFileSystem {
  /// Whether a segment is a link into an archive that is out of reach. If its directory has other
  /// segments, the archive is there, and this file is lost.
  package func isOutOfReach(_ path: String) -> Bool {
    guard let target = try? linkTarget(path), (try? self.open(path, .read)) == nil,
      let slash = target.lastIndex(of: "/")
    else { return false }
    let names = (try? list(String(target[..<slash]))) ?? []
    return !names.contains { SegmentID(fileName: $0) != nil }
  }

  /// Whether the oldest or the newest archived segment of a log is out of reach.
  package func isArchiveAbsent(of log: String) -> Bool {
    let paths = ((try? list(log)) ?? []).filter { SegmentID(fileName: $0) != nil }.map {
      "\(log)/\($0)"
    }
    let isLink = { (path: String) in (try? linkTarget(path)) != nil }
    guard let oldest = paths.first(where: isLink), let newest = paths.last(where: isLink) else {
      return false
    }
    return isOutOfReach(oldest) || isOutOfReach(newest)
  }
}
