package import Bytes
import Evidence
import PlainText
import SegmentLog

/// The verdict of a verification, worst first. A verdict never claims more than was checked.
package enum VerifyVerdict: String, Sendable, CaseIterable {
  /// Something is damaged, or a signature or another node contradicts it.
  case fault
  /// A newer version wrote a file or a record. What follows it was not checked.
  case newerVersion = "newer_version"
  /// The existing part is whole, but a later part that is signed or known to be committed is
  /// missing.
  case cut
  /// Something could not be read.
  case unreadable
  /// The logs belong to several clusters, or a checkpoint belongs to another log.
  case otherLog = "other_log"
  /// The trust policy names members before a change, and no signed changes lead to the later
  /// members.
  case policyOutOfDate = "policy_out_of_date"
  /// A trust policy was given, but no checkpoint that it trusts covers the logs.
  case notSignedEnough = "not_signed_enough"
  /// No trust policy was given. All hashes are consistent, but no signature was checked.
  case signaturesNotChecked = "signatures_not_checked"
  /// Everything is correct, but the signatures were checked with keys that were found beside the
  /// logs. Whoever can change the logs can also replace these keys.
  case keysNotGiven = "keys_not_given"
  /// Everything was checked and is correct, and the user gave the trust policy.
  case intact
}

extension VerifyReport {
  /// Checkpoints of other clusters' logs.
  package var foreign: [FoundCheckpoint] {
    var seen: Set<String> = []
    return nodes.flatMap { $0.log?.foreign ?? [] }.filter { seen.insert($0.path).inserted }
  }

  /// The clusters of the logs, in the order of the directories.
  package var clusters: [ClusterID] {
    var clusters: [ClusterID] = []
    for case let cluster? in nodes.map({ $0.log?.cluster }) where !clusters.contains(cluster) {
      clusters.append(cluster)
    }
    return clusters
  }

  /// The trusted checkpoint with the highest index that the logs match. It covers everything before
  /// it.
  package var covering: FoundCheckpoint? {
    guard checkpoints.policy != nil else { return nil }
    return nodes.flatMap { $0.log?.confirmed ?? [] }.filter { $0.rejection == nil }
      .max { $0.checkpoint.index < $1.checkpoint.index }
  }

  /// Untrusted checkpoints after the last covered batch, except those that wait for a witness.
  private var uncovered: [FoundCheckpoint] {
    guard checkpoints.policy != nil else { return [] }
    let through = covering?.checkpoint.index ?? .zero
    let all = checkpoints.found + [since].compactMap { $0 }
    return all.filter {
      $0.rejection != nil && $0.checkpoint.index > through
        && clusters.contains($0.checkpoint.cluster)
        && (through == .zero || !checkpoints.awaitsWitness($0))
    }
  }

  /// Whether the policy was given by the user, not found beside the logs.
  private var isPolicyGiven: Bool {
    checkpoints.policy != nil && checkpoints.policyFoundAt == nil
  }

  /// Whether the policy, given or found, names none of these logs.
  private var isPolicyForeign: Bool {
    guard let policy = checkpoints.policy, !clusters.isEmpty else { return false }
    return !clusters.contains { policy.names(LogCheckpoint.origin(of: $0)) }
  }

  /// Whether the logs contain no batch to check.
  private var isEmpty: Bool { nodes.allSatisfy { $0.log?.lastIndex == .zero } }

  /// The verdict.
  package var verdict: VerifyVerdict {
    let isDamaged =
      nodes.contains { $0.fault.map { !$0.isCut } ?? false }
      || divergences.contains { $0.kind == .fault }
      || !equivocations.isEmpty || !checkpoints.damaged.isEmpty
    if isDamaged { return .fault }
    if nodes.contains(where: \.hasNewer) || checkpoints.hasNewer { return .newerVersion }
    if nodes.contains(where: { $0.fault != nil }) || !unreached.isEmpty { return .cut }
    if hasFailure || isEmpty { return .unreadable }
    if clusters.count > 1 || !foreign.isEmpty || isPolicyForeign
      || nodes.contains(where: \.hasForeignJournal)
    {
      return .otherLog
    }
    if isPolicyGiven {
      let uncovered = uncovered
      if uncovered.contains(where: { $0.rejection == .outOfDate }) { return .policyOutOfDate }
      if covering == nil || !uncovered.isEmpty { return .notSignedEnough }
    }
    // The checkpoint given with `--since` does not match the log, and has no trusted signature.
    if let since, nodes.contains(where: { $0.log?.unsignedContradictions.contains(since) ?? false })
    {
      return .notSignedEnough
    }
    guard covering != nil else { return .signaturesNotChecked }
    return isPolicyGiven ? .intact : .keysNotGiven
  }

  /// The exit status for the verdict.
  package var status: AuditStatus {
    switch verdict {
    case .fault: .fault
    case .newerVersion: .newerVersion
    case .cut: .cut
    case .unreadable: .unreadable
    case .otherLog: .otherLog
    case .policyOutOfDate: .policyOutOfDate
    case .notSignedEnough: .notSignedEnough
    case .signaturesNotChecked, .keysNotGiven:
      requiresSignatures ? .signaturesNotChecked : .intact
    case .intact: .intact
    }
  }

  /// The verdict as a sentence that says what was checked and what was not.
  package var sentence: String {
    let agreement = nodes.count - twins.count > 1 ? ", and all nodes agree" : ""
    let isPartial: Bool = since != nil && nodes.contains { $0.log?.ledgerDigest == nil }
    let unchecked: [String] = isPartial ? ["no ledger was rebuilt, because of --since"] : []
    let ends = (lags + unchecked).map { "; \($0)" }.joined()
    switch verdict {
    case .fault: return "Not intact: \(findings)\(ends)."
    case .cut: return "Cut: \(findings)\(ends)."
    case .unreadable, .newerVersion: return unreadableSentence
    case .otherLog: return otherLogSentence
    case .policyOutOfDate:
      return
        "Policy out of date: hashes are consistent\(agreement), but signatures of members that "
        + "joined after the policy was made could not be checked\(coverage ?? "")\(ends)."
    case .notSignedEnough:
      return "Not signed enough: hashes are consistent\(agreement), but "
        + (covering == nil
          ? "no checkpoint that the policy trusts covers them"
            + (uncovered.contains(where: checkpoints.awaitsWitness)
              ? ": specify one that a required witness has cosigned with --checkpoint" : "")
          : "the checkpoints after batch \(covering?.checkpoint.index.rawValue ?? 0) have too few "
            + "signatures that the policy trusts") + "\(ends)."
    case .signaturesNotChecked:
      return checkpoints.policy == nil
        ? "Hashes are consistent\(agreement)\(ends); signatures were not checked: specify "
          + "a trust policy with --policy."
        : "Hashes are consistent\(agreement)\(ends); signatures were not checked: no checkpoint "
          + "that the policy beside the logs trusts covers them."
    case .keysNotGiven:
      return
        "Consistent\(agreement)\(coverage ?? "")\(ends). The keys were found beside the "
        + "logs, where others could replace them: specify your own trust policy with "
        + "--policy."
    case .intact:
      return "Intact\(agreement)\(coverage ?? "")\(ends)."
    }
  }

  private var unreadableSentence: String {
    guard hasFailure else { return "Nothing was checked: these logs contain no batch." }
    var reasons = nodes.flatMap(\.failures) + checkpoints.problems
    reasons = reasons.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
    if nodes.contains(where: { $0.log?.lastIndex ?? .zero > .zero }) {
      return "What could be read is intact, but not everything could be read: "
        + "\(reasons.joined(separator: "; "))."
    }
    // The table names the directory, so the sentence need not if there is only one.
    let own = nodes.count == 1 ? "\(nodes[0].label): " : ""
    if reasons.count == 1, reasons[0].hasPrefix(own) { reasons[0].removeFirst(own.count) }
    return "Nothing was checked: \(reasons.joined(separator: "; "))."
  }

  private var otherLogSentence: String {
    if clusters.count > 1 {
      return
        "These are logs of several clusters: "
        + "\(clusters.map(\.description).joined(separator: ", "))."
    }
    if let node = nodes.first(where: \.hasForeignJournal) {
      return "The journal of \(node.label) belongs to another cluster."
    }
    return isPolicyForeign
      ? "The trust policy\(checkpoints.policyFoundAt.map { " in \($0)" } ?? "") is for another log."
      : "A checkpoint belongs to another log: specify checkpoints of this cluster."
  }

  /// How far the logs are signed, and by whom; nil if no trusted checkpoint covers them.
  private var coverage: String? {
    guard let covering else { return nil }
    let last = lastIndex(of: covering.checkpoint.cluster)
    let index = covering.checkpoint.index
    let after = last.rawValue - min(index, last).rawValue
    return ", signed up to batch \(index.rawValue) by \(covering.signers.joined(separator: ", "))"
      + (after == 0
        ? ""
        : " (\(ReportText.grouped(after)) \(after == 1 ? "batch" : "batches") after it not signed "
          + "yet)")
  }

  /// Directories that are copies of another given one. They do not count as agreement between
  /// nodes.
  var twins: [(label: String, other: String)] {
    nodes.indices.compactMap { place in
      let node = nodes[place]
      let other = nodes[..<place].first {
        $0.directoryID != nil && $0.directoryID != 0 && $0.directoryID == node.directoryID
      }
      return other.map { (node.label, $0.label) }
    }
  }

  /// Clauses about copies, about logs that are empty or shorter than the others of their cluster,
  /// and about logs whose last bytes are not valid. Faults are not repeated here.
  package var lags: [String] {
    twins.map { "\($0.label) is the same node's directory as \($0.other)" }
      + nodes.flatMap { node -> [String] in
        guard let log = node.log, log.failure == nil, log.fault == nil else { return [] }
        if log.lastIndex == .zero { return ["\(node.label): its log is empty"] }
        let behind = lastIndex(of: log.cluster).rawValue - log.lastIndex.rawValue
        let end = log.invalidEnd.map { end in
          "the last \(ReportText.count(end.byteCount, "byte")) of \(node.label) "
            + "\(end.byteCount == 1 ? "is" : "are") not valid: \(InvalidEnd.doubt)"
        }
        return [
          behind == 0
            ? nil
            : "\(node.label) ends at index \(log.lastIndex.rawValue), "
              + "\(ReportText.grouped(behind)) before the end of the longest log", end,
        ].compactMap(\.self)
      }
  }

  /// The last batch of the longest log of a cluster.
  func lastIndex(of cluster: ClusterID?) -> LogIndex {
    nodes.compactMap(\.log).filter { $0.cluster == cluster }.map(\.lastIndex).max() ?? .zero
  }

  /// Why signatures do not count, one clause each.
  package var signatureNotes: [String] {
    var notes: [String] = []
    for found in uncovered {
      guard let rejection = found.rejection else { continue }
      notes.append(
        "\(found.path) (index \(found.checkpoint.index.rawValue)): \(rejection.sentence)")
    }
    var seen: Set<String> = []
    for node in nodes {
      for found in node.log?.unsignedContradictions ?? [] where seen.insert(found.path).inserted {
        notes.append(
          "\(found.path) does not match the log of \(node.label), but has no trusted signature")
      }
    }
    for found in foreign {
      notes.append("\(found.path) belongs to another log: \(found.checkpoint.checkpoint.origin)")
    }
    return notes
  }
}
