import Bytes
import SegmentLog

extension CommittedSearch {
  /// Extends the finding to the last batch that every future leader holds, and returns why the rule
  /// proves no more. Returns nil if the voters are unknown.
  mutating func askElections() -> ElectionShortfall? {
    guard let configuration = configuration(at: committed, of: log) else { return nil }
    judgeDamaged()
    let chosen = newest()
    var configurations = [configuration]
    for place in chosen {
      guard let later = laterConfigurations(nodes[place]) else { return nil }
      configurations += later
    }
    let voters = Set(configurations.flatMap(\.everybody))
    let present = Set(chosen.compactMap { nodes[$0].member }).intersection(voters)
    guard present.count == voters.count else {
      return .votersMissing(given: present.count, voters: voters.count)
    }
    var logs: [(node: Int, log: ElectionRule.Log)] = []
    for place in chosen where nodes[place].member.map({ voters.contains($0) }) ?? false {
      switch nodes[place].standing {
      case .abstains: continue
      case .unclear: return .unclear(nodes[place].survey.source.label)
      case .repaired(let found): for log in found { logs.append((place, log)) }
      case .votes:
        guard nodes[place].isDurable, let log = electionLog(nodes[place]) else {
          return .unclear(nodes[place].survey.source.label)
        }
        logs.append((place, log))
      }
    }
    var rule = ElectionRule(
      start: ElectionRule.Recency(term: committedTerm, index: committed),
      configuration: configuration, present: present, logs: logs.map(\.log))
    switch rule.decide() {
    case .missing(let missing):
      return .votersMissing(given: voters.count - missing.count, voters: voters.count)
    case .nobody: return .nobodyCanWin
    case .held(let count, let first):
      guard count > 0 else { return .winnerWithout }
      // Two rounds: if both find every node stopped and unchanged, there was a moment between them
      // at which no node ran.
      for place in chosen + chosen where !isAtRest(nodes[place]) {
        return .running(nodes[place].survey.source.label)
      }
      return adopt(
        LogIndex(committed.rawValue + UInt64(count)), logs[first].log.entries[count - 1].hash)
    }
  }

  /// Records that every future leader holds the batch with this hash. The base becomes a log that
  /// holds it.
  private mutating func adopt(_ index: LogIndex, _ hash: Digest256) -> ElectionShortfall {
    let holders = logs.indices.filter { logs[$0].place(index)?.hash == hash }
    let isHeldByBase = holders.contains(finding.base)
    guard
      let holder = isHeldByBase
        ? finding.base
        : holders.max(by: { logs[$0].recency < logs[$1].recency })
    else { return .unclear(log.source.label) }
    (finding.index, finding.rule, finding.base) = (index, .everyWinner, holder)
    return .winnerWithout
  }

  /// For each member, the position of the directory with the newest hard state. The other
  /// directories are older copies.
  private func newest() -> [Int] {
    var chosen: [NodeID: Int] = [:]
    for place in nodes.indices {
      guard let member = nodes[place].member else { continue }
      if let other = chosen[member], !isNewer(nodes[place], nodes[other]) { continue }
      chosen[member] = place
    }
    return chosen.values.sorted()
  }

  private func isNewer(_ node: NodeEvidence, _ other: NodeEvidence) -> Bool {
    let (own, others) = (node.hardState.counter ?? 0, other.hardState.counter ?? 0)
    return own == others ? node.survey.recency > other.survey.recency : own > others
  }

  /// The voter configurations in a log after the committed batches; nil if one cannot be read.
  private mutating func laterConfigurations(_ node: NodeEvidence) -> [VoterConfiguration]? {
    var configurations: [VoterConfiguration] = []
    for index in node.survey.memberChanges where index > committed && index <= node.wholeThrough {
      guard let configuration = configuration(at: index, of: node.survey) else { return nil }
      configurations.append(configuration)
    }
    return configurations
  }

  /// A node's log after the committed batches, as stored in its files.
  private mutating func electionLog(_ node: NodeEvidence) -> ElectionRule.Log? {
    guard let member = node.member, let configurations = laterConfigurations(node) else {
      return nil
    }
    let end = node.wholeThrough
    let recency = ElectionRule.Recency(
      term: node.survey.place(end)?.term ?? .zero, index: end)
    let holdsCommitted =
      committed == .zero || node.survey.place(committed)?.hash == committedHash
    guard end >= committed, holdsCommitted else {
      return ElectionRule.Log(
        member: member, recency: recency, floor: floor(node.survey) ?? recency)
    }
    var entries: [ElectionRule.Entry] = []
    var index = committed.next
    while index <= end, let place = node.survey.place(index) {
      entries.append(ElectionRule.Entry(term: place.term, hash: place.hash))
      index = index.next
    }
    return ElectionRule.Log(
      member: member, recency: recency, entries: entries, configurations: configurations)
  }

  /// The least recent log that the node can end up with when committed batches replace its own
  /// differing ones.
  private func floor(_ survey: LogSurvey) -> ElectionRule.Recency? {
    guard let first = firstDivergence(survey, log), let place = log.place(first) else { return nil }
    return ElectionRule.Recency(term: place.term, index: first)
  }

  /// Whether a node is stopped and its directory is unchanged since it was read. Every start of a
  /// node writes its hard state, so a start in between is visible.
  private func isAtRest(_ node: NodeEvidence) -> Bool {
    let directory = node.survey.source.data
    return !isInUse(directory) && node.survey.isUnchanged(in: files)
      && HardState.read(files, directory: directory) == node.hardState
  }
}
