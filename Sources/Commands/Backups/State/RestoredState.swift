package import Evidence
import SyncpayClient
import CommandKit
import TerminalKit
import Audit
import Buckets
import Bytes
import HostFiles
package import LedgerRecords
import NodeRuntime
import SegmentLog
package import Trust

/// Where `restore --with-state` finds a state.
package enum RestoredState: SavedState {
  case directory(StateFolder)
  case bucket(BucketHistory)

  /// This many of a bucket's states are tried, the newest first.
  static let triedCountMax: Int = 3
  /// This many files are copied at once, so that hashing continues while one waits for the disk.
  private static let threadCount: Int = 4

  package func copy(to directory: String, for end: LogCheckpoint, under trust: MemberTrust) throws
    -> StateList
  {
    func copy(
      _ list: StateList, _ read: @escaping @Sendable (StateList.File, Int) throws -> [UInt8]
    ) throws -> StateList {
      try list.verify(for: end, under: trust)
      let target = StateFolder(path: directory)
      try target.prepare(for: list)
      _ = try inParallel(list.files.count, threadCount: Self.threadCount) { number in
        let file: StateList.File = list.files[number]
        guard !target.has(file) else { return }
        Terminal.progress("copying \(file.name)")
        for part in file.digests.indices {
          try target.write(read(file, part), to: file, part: part)
        }
      }
      try target.sync()
      return list
    }
    switch self {
    case .directory(let folder):
      return try copy(folder.list()) { file, part in
        let range: Range<Int> = file.range(ofPart: part)
        let bytes: [UInt8] = try PosixFileSystem().open("\(folder.path)/\(file.path)", .read)
          .read(at: UInt64(range.lowerBound), count: range.count)
        try file.check(bytes, part: part)
        return bytes
      }
    case .bucket(let history):
      do {
        return try Self.firstUsable(in: history, for: end) { list in
          try copy(list) { try history.folder.stateContent(of: $0.object(ofPart: $1)) }
        }
      } catch BucketError.unreachable(let sentence, _) {
        throw BackupProblem.unreachable(sentence)
      }
    }
  }

  private static func firstUsable(
    in history: BucketHistory, for end: LogCheckpoint, _ copy: (StateList) throws -> StateList
  ) throws -> StateList {
    var failure: (any Error)?
    for state in try history.states().filter({ $0.index <= end.index }).prefix(triedCountMax) {
      if let failure { Terminal.complain("warning: trying an earlier saved state: \(failure)") }
      do {
        return try copy(StateList(parsing: history.folder.stateContent(of: state.list)))
      } catch {
        if case BucketError.unreachable = error { throw error }
        failure = error
      }
    }
    throw failure ?? StateError("the backup has no saved state at or before the end of the log")
  }

  package func replay(_ list: StateList, in directory: String, to end: LogCheckpoint) throws
    -> ClusterFacts
  {
    Terminal.progress("replaying the log after event \(list.lastSequence.rawValue)")
    return try StateDirectory(PosixFileSystem(), path: directory)
      .replay(after: list, to: end, filterByteCountMax: (HostMemory.limit ?? 2 << 30) / 8)
  }
}
