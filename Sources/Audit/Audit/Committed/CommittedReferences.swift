import LedgerRecords
package import Bytes
import Evidence
import SegmentLog

/// Committed batches that are named by files beside the logs. A log that ends before such a batch
/// has lost its end.
///
/// Checkpoints are read before the logs, so that a running node's log contains every batch they
/// name. In a copy of a data directory, evidence and journal were copied before the log, and the
/// hard state after it. The hard state may therefore name a batch that the copied log does not
/// have, so it counts only if the directory has neither checkpoint nor journal.
struct CommittedReferences: Sendable {
  /// A committed batch and the file that names it.
  struct Known: Sendable {
    let index: LogIndex
    let path: String
    /// The cluster that the file belongs to; nil if the file does not say.
    let cluster: ClusterID?
    /// True for a signed checkpoint, false for the node's own journal, snapshot or hard state.
    let isSigned: Bool
  }

  private var all: [Known] = []
  /// Batches named by checkpoints without any trusted signature.
  private(set) var untrusted: [Known] = []

  /// An empty set.
  init() {}

  /// Reads the signed checkpoints and journals beside the logs.
  init(beside sources: [LogSource], in files: some LogFileSystem) {
    for source in sources {
      addCheckpoints(source, files)
      if let journal = source.journal, let end = JournalEnd(journal, in: files) {
        all.append(
          Known(index: end.applied, path: journal, cluster: end.cluster, isSigned: false))
      }
    }
  }

  /// If a trust policy lies beside the checkpoints, a checkpoint counts only with a trusted
  /// signature or if the policy is out of date.
  private mutating func addCheckpoints(_ source: LogSource, _ files: some LogFileSystem) {
    let signed = SignedCheckpoints(newestBeside: source.data, in: files)
    for found in signed.found {
      let known = Known(
        index: found.checkpoint.index, path: found.path, cluster: found.checkpoint.cluster,
        isSigned: true)
      if signed.policy == nil || !found.signers.isEmpty || found.rejection == .outOfDate {
        all.append(known)
      } else {
        untrusted.append(known)
      }
    }
  }

  /// Adds what hard states and snapshots name, for directories without checkpoint and journal.
  mutating func addHardStates<Files: LogFileSystem>(_ sources: [LogSource], in files: Files) {
    for source in sources where source.journal == nil {
      guard !all.contains(where: { $0.path.hasPrefix("\(source.data)/") }) else { continue }
      let snapshots = "\(source.data)/snapshots"
      let last = ((try? files.list(snapshots)) ?? []).compactMap {
        NumberedFileName.index(of: $0, suffix: ".snapshot")
      }.max()
      if let last {
        all.append(Known(index: last, path: snapshots, cluster: nil, isSigned: false))
      }
      guard case .state(let state, _, let cluster) = HardState.read(files, directory: source.data)
      else { continue }
      all.append(
        Known(
          index: state.knownDurable, path: "\(source.data)/\(HardStateFile<Files>.fileName)",
          cluster: cluster, isSigned: false))
    }
  }

  /// The last known committed batch of one cluster, or of any if `cluster` is nil; nil if none is
  /// known. `isUnsigned`: ignore signed checkpoints.
  func last(of cluster: ClusterID? = nil, isUnsigned: Bool = false) -> Known? {
    all.filter {
      $0.index > .zero && (cluster == nil || $0.cluster == nil || $0.cluster == cluster)
        && !(isUnsigned && $0.isSigned)
    }
    .max { $0.index < $1.index }
  }

  /// Returns an error if `log` certainly lacks committed batches at its end, otherwise nil.
  /// `surveys`: the logs as they are in the files.
  func shortfall(of log: LogSurvey, _ surveys: [LogSurvey]) -> AuditError? {
    let due = log.lastIndex.next
    // Batches found after a damaged part say up to where the log was committed.
    let proven = surveys.flatMap(\.later).map(\.commit).max() ?? .zero
    let known = last(of: log.cluster)
    let faults = surveys.compactMap(\.fault)
    // A damaged batch that is whole in no copy may have been committed.
    let isLost =
      !surveys.isEmpty
      && surveys.allSatisfy { survey in
        !survey.isTornTail && survey.fault.map { $0.index == due && !$0.isCut } ?? false
      }
    guard isLost || max(proven, known?.index ?? .zero) >= due else { return nil }
    let here = faults.filter { $0.index == due }
    if let known, proven < due, here.allSatisfy(\.isCut) {
      return .cut(last: log.lastIndex, known: known.index, by: known.path)
    }
    return .unreadable(index: due, places: (here.isEmpty ? faults : here).map(\.sentence))
  }
}

/// A membership change by which one node made itself the only voter (`syncpayd
/// --force-new-cluster`).
package struct ForcedChange: Hashable, Sendable {
  /// The number of the event that holds the change.
  package let sequence: EventSequence
  /// The change and its consequence, as a sentence for the report.
  package let sentence: String
}

extension ForcedChange {
  /// Describes `change`, the event at `sequence`.
  init(_ change: MembershipChange, at sequence: EventSequence) {
    self.sequence = sequence
    sentence =
      "at event \(sequence.rawValue) node \(change.voters[0].rawValue) made itself the only voter "
      + "by force, without a majority of the previous voters: payments that only the other nodes "
      + "had acknowledged are missing before that event"
  }
}
