import Bytes
import Evidence
package import FormatOne
package import SegmentLog

/// The hard state and the signed checkpoints beside a log of format 1.
package struct OriginalEvidence {
  /// A node did not sync this file, so a crash can leave it empty or incomplete.
  package static let newestName = "newest.checkpoint"

  /// The hard state, or nil if the directory has none.
  package private(set) var hardState: FormatOneHardState?
  /// The checkpoints, with their signatures checked by the policy beside them.
  package let signed: SignedCheckpoints
  private let hardStatePath: String

  /// Reads the files in `directory`. Throws if one of them was changed.
  package init(in directory: String, _ files: some LogFileSystem) throws(UpgradeError) {
    let path = "\(directory)/\(UpgradeLayout.hardState)"
    hardStatePath = path
    do { signed = try SignedCheckpoints(beside: [directory], policyPath: nil, in: files) } catch {
      throw .audit(error)
    }
    if let problem = signed.damaged.first(where: { !$0.contains("/\(Self.newestName): ") }) {
      throw .evidence(problem)
    }
    for found in signed.found {
      guard let rejection = found.rejection, rejection.isDamage else { continue }
      throw .evidence("\(found.path): \(rejection.sentence)")
    }
    let bytes = try upgrading { () throws(FileError) -> [UInt8]? in
      guard try files.list(directory).contains(UpgradeLayout.hardState) else { return nil }
      return try files.open(path, .read).read(at: 0, count: FormatOneHardState.byteCountMax)
    }
    guard let bytes else { return }
    hardState = FormatOneHardState(file: bytes)
    if hardState == nil {
      throw .evidence("\(path): the file has no valid copy of the node's votes")
    }
  }

  /// Returns what the checkpoints state about `log`. Throws if the log ends before a batch that
  /// these files know to be committed.
  package func statements(about log: OriginalLog, at directory: String) throws(UpgradeError)
    -> [FormatOneStatement]
  {
    if let cluster = log.cluster, let hardState, hardState.cluster != cluster {
      throw .evidence("\(hardStatePath): it belongs to another cluster than the log")
    }
    var statements = signed.found.map { FormatOneStatement($0.checkpoint, path: $0.path) }
    // Such a node knows that it has lost the end of its log, and gets it from the others.
    if hardState?.state.isTailSuspect == true {
      statements.removeAll { $0.checkpoint.index > log.lastIndex }
    }
    let known =
      statements.map { ($0.checkpoint.index, $0.path) }
      + [(hardState?.state.knownDurable ?? .zero, hardStatePath)]
    for (index, path) in known where index > log.lastIndex {
      throw .fault(
        LogFault(
          path: directory, offset: 0, index: log.lastIndex.next,
          reason: "the log of format 1 ends at batch \(log.lastIndex.rawValue), and \(path) names "
            + "batch \(index.rawValue)", isCut: true))
    }
    return statements
  }
}
