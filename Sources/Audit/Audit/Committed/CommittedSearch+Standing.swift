import LedgerRecords
import Bytes
import SegmentLog

extension CommittedSearch {
  /// Whether a node votes after its next start, and with which log. It asks what the node itself
  /// asks: its hard state, and then the repair of its log.
  mutating func standing(of node: NodeEvidence) -> NodeEvidence.Standing {
    guard case .state(let state, _, let cluster) = node.hardState else { return .unclear }
    let survey = node.survey
    switch state.standing(lastTerm: survey.places.last?.term ?? .zero, hasLostBatches: false) {
    case .abstains: return .abstains
    case .belongsToOtherLog: return .unclear
    case .votes: break
    }
    let last = survey.isEmpty ? LogIndex.zero : survey.lastIndex
    if survey.fault == nil, survey.isEmpty || node.wholeThrough == last,
      state.knownDurable <= last
    {
      return .votes
    }
    do throws(LogError) {
      let isAtEnd = isAtEnd(node)
      let found =
        isAtEnd
        ? try LogRepair.inspectEnd(
          files, directory: survey.source.log, clusterID: cluster,
          knownDurable: state.knownDurable)
        : try LogRepair.inspect(
          files, directory: survey.source.log, clusterID: cluster,
          recovery: RecoveryOptions(knownDurable: state.knownDurable))
      guard let repair = found else { return state.knownDurable > .zero ? .abstains : .votes }
      if repair.isTailSuspect { return .abstains }
      if repair.stretches.isEmpty { return isAtEnd ? .votes : .unclear }
      return try repaired(node, repair)
    } catch {
      return .unclear
    }
  }

  /// Whether all damaged or incomplete parts lie in the last file.
  private func isAtEnd(_ node: NodeEvidence) -> Bool {
    let survey = node.survey
    guard let last = survey.segments.last else { return survey.fileCount == 1 }
    if let fault = survey.fault {
      return survey.isTornTail || (last.successor == nil && fault.path.hasSuffix(last.id.fileName))
    }
    guard let next = survey.place(node.wholeThrough.next) else { return true }
    return next.segment == survey.segments.count - 1
  }

  /// The logs that a node may have after other nodes have supplied its missing batches. If none of
  /// the given nodes has a missing batch, the node may keep or drop the batches after it.
  private mutating func repaired(
    _ node: NodeEvidence, _ repair: borrowing LogRepair<Files>
  ) throws(LogError) -> NodeEvidence.Standing {
    let last = max(repair.lastWhole ?? .zero, node.survey.isEmpty ? .zero : node.wholeThrough)
    guard let member = node.member, let end = try batch(last, of: node, repair) else {
      return .unclear
    }
    let recency = ElectionRule.Recency(term: end.entry.term, index: last)
    // A repair drops batches that committed ones contradict, and maybe the batches around them. So
    // the node may vote for any candidate. That costs no proof: it has acknowledged no batch after
    // the committed ones.
    let contradicted = NodeEvidence.Standing.repaired([
      ElectionRule.Log(
        member: member, recency: recency, floor: ElectionRule.Recency(term: .zero, index: .zero))
    ])
    if try contradictsCommitted(node, repair, last: last) { return contradicted }
    guard last > committed else {
      // The node gets the rest of the committed part from the other nodes.
      return .repaired([ElectionRule.Log(member: member, recency: recency, floor: recency)])
    }
    // Backwards, because each batch names the hash of the previous one.
    var entries: [ElectionRule.Entry] = []
    var configurations: [VoterConfiguration] = []
    var wanted: Digest256? = end.entry.hash
    var (index, isOpenEnded) = (last, false)
    while index > committed {
      if let found = try batch(index, of: node, repair) ?? elsewhere(index, wanted) {
        guard wanted == nil || wanted == found.entry.hash else { return .unclear }
        if found.changesMembers {
          guard let change = found.change else { return .unclear }
          configurations.append(VoterConfiguration(change, at: index))
        }
        entries.append(found.entry)
        wanted = found.previousHash
      } else {
        // No given node has this batch, so the node may drop the batches after it. The missing
        // batch may be a membership change.
        guard !nodes.contains(where: { $0.survey.memberChanges.contains(index) }) else {
          return .unclear
        }
        (entries, configurations, wanted, isOpenEnded) = ([], [], nil, true)
      }
      index = index.previous
    }
    guard wanted == nil || wanted == committedHash else { return contradicted }
    entries.reverse()
    configurations.reverse()
    let whole = ElectionRule.Log(
      member: member, recency: recency, entries: entries, configurations: configurations,
      isOpenEnded: isOpenEnded)
    guard isOpenEnded else { return .repaired([whole]) }
    let kept = ElectionRule.Recency(
      term: entries.last?.term ?? committedTerm,
      index: LogIndex(committed.rawValue + UInt64(entries.count)))
    return .repaired([
      whole,
      ElectionRule.Log(
        member: member, recency: kept, entries: entries, configurations: configurations),
    ])
  }

  /// Whether a node's whole batches show that its log differs from the committed one. `last`: the
  /// last of them.
  private mutating func contradictsCommitted(
    _ node: NodeEvidence, _ repair: borrowing LogRepair<Files>, last: LogIndex
  ) throws(LogError) -> Bool {
    if let next = try batch(committed.next, of: node, repair), let previous = next.previousHash {
      return previous != committedHash
    }
    // Hashes are chained, so the last whole batch in the committed part decides.
    var index = min(last, committed)
    while let place = log.place(index) {
      if let found = try batch(index, of: node, repair) { return found.entry.hash != place.hash }
      index = index.previous
    }
    return false
  }

  /// A batch as the election rule needs it, and the hash of the previous batch. `change` is nil if
  /// the batch changes no members, or if it is whole in no log.
  private typealias ChainedEntry = (
    entry: ElectionRule.Entry, previousHash: Digest256?, changesMembers: Bool,
    change: MembershipChange?
  )

  /// A whole batch of a node's log; nil if it is damaged or missing.
  private mutating func batch(
    _ index: LogIndex, of node: NodeEvidence, _ repair: borrowing LogRepair<Files>
  ) throws(LogError) -> ChainedEntry? {
    if index <= node.wholeThrough, let found = entry(index, of: node.survey) { return found }
    guard let batch = try repair.batch(at: index) else { return nil }
    let header = batch.header
    let records = batch.records
    return (
      ElectionRule.Entry(term: batch.term, hash: header.hash), header.previousHash,
      header.changesMembers,
      // The leader's last batches may be in its own log only, after the damaged part.
      header.changesMembers ? MembershipChange(firstOf: records.span.bytes) : nil
    )
  }

  /// The batch with the hash `wanted`, from any node that has it whole.
  private mutating func elsewhere(_ index: LogIndex, _ wanted: Digest256?) -> ChainedEntry? {
    guard let wanted else { return nil }
    for node in nodes where index <= node.wholeThrough {
      if node.survey.place(index)?.hash == wanted { return entry(index, of: node.survey) }
    }
    return nil
  }

  private mutating func entry(_ index: LogIndex, of survey: LogSurvey) -> ChainedEntry? {
    guard let place = survey.place(index) else { return nil }
    let changesMembers = survey.memberChanges.contains(index)
    return (
      ElectionRule.Entry(term: place.term, hash: place.hash),
      index == LogIndex(1) ? .zero : survey.place(index.previous)?.hash,
      changesMembers, changesMembers ? change(at: index, of: survey) : nil
    )
  }
}
