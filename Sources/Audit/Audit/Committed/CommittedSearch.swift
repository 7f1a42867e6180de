import Evidence
import LedgerRecords
import Bytes
import SegmentLog

/// Finds how far the logs of the given nodes are committed (Decisions/0001).
///
/// The reading order makes the result sound: first all logs are read, then the part not known to be
/// committed is synced to stable storage, and then the hard states are read.
struct CommittedSearch<Files: LogFileSystem>: ~Copyable {
  let files: Files
  let isInUse: (String) -> Bool
  private let canary: AuditCanary
  /// In the order of the given directories.
  private(set) var nodes: [NodeEvidence]
  /// The nodes' logs, each completed with batches of the other logs: see
  /// ``LogSurvey/completed(by:)``.
  let logs: [LogSurvey]
  /// Position of the most recent log by Raft's voting rule.
  private let base: Int
  private var opener = BatchOpener()
  private var records: [UInt8] = []
  private var changes: [Digest256: MembershipChange] = [:]
  var finding: CommittedFinding

  /// Runs the search. `surveys`: the logs in the directories. `logs`: the same logs, completed with
  /// each other's batches. `base`: position of the most recent log.
  static func run(
    _ surveys: [LogSurvey], _ logs: [LogSurvey], base: Int, in files: Files,
    isInUse: @escaping (String) -> Bool, canary: AuditCanary
  ) throws(AuditError) -> CommittedFinding {
    var finding = CommittedFinding(index: .zero, rule: .nothing, base: base)
    for log in logs where !log.isEmpty {
      try Self.take(log.commit, .laterBatch, of: log, logs[base], into: &finding)
    }
    // A journal is not replicated, so no rule about voters applies to it.
    guard let last = logs[base].places.last, last.term > .zero,
      finding.index < logs[base].lastIndex
    else { return finding }
    var search = CommittedSearch(surveys, logs, finding, in: files, isInUse, canary)
    try search.readHardStates()
    search.readCheckpoints()
    guard search.finding.index < logs[base].lastIndex else { return search.finding }
    search.attribute()
    search.countMajorities()
    guard search.finding.index < logs[base].lastIndex else { return search.finding }
    let election = search.askElections()
    guard search.finding.index < logs[search.finding.base].lastIndex else { return search.finding }
    search.finding.reason = PendingReason(majority: search.shortfall(), election: election)
    return search.finding
  }

  private init(
    _ surveys: [LogSurvey], _ logs: [LogSurvey], _ finding: CommittedFinding, in files: Files,
    _ isInUse: @escaping (String) -> Bool, _ canary: AuditCanary
  ) {
    self.files = files
    self.isInUse = isInUse
    self.canary = canary
    self.finding = finding
    self.logs = logs
    base = finding.base
    let durable = surveys.map { $0.makeDurable(after: finding.index, in: files) }
    nodes = zip(surveys, durable).map { survey, isDurable in
      NodeEvidence(
        survey: survey, hardState: HardState.read(files, directory: survey.source.data),
        isDurable: isDurable)
    }
  }

  /// The most recent log.
  var log: LogSurvey { logs[base] }
  /// The last batch proven committed so far.
  var committed: LogIndex { finding.index }
  var committedTerm: Term { log.place(committed)?.term ?? .zero }
  var committedHash: Digest256 { log.place(committed)?.hash ?? .zero }

  // MARK: - Evidence in files

  /// Takes over the commit index that one node knows for its own log. Throws if the most recent log
  /// differs there or ends before it.
  private static func take(
    _ known: LogIndex, _ rule: CommittedRule, of survey: LogSurvey, _ base: LogSurvey,
    into finding: inout CommittedFinding
  ) throws(AuditError) {
    let index = min(known, survey.lastIndex)
    guard index >= base.firstIndex, let own = survey.place(index) else { return }
    guard base.place(index)?.hash == own.hash else {
      let first = firstDivergence(survey, base) ?? base.lastIndex.next
      throw .contradicted(
        index: first, certain: survey.source.label, other: base.source.label)
    }
    guard index > finding.index else { return }
    (finding.index, finding.rule) = (index, rule)
  }

  /// The hard state is read after the log. The batch it names as committed may have replaced the
  /// one that was read. This is excluded if the hard state's term is not later than the log's last
  /// term: then the whole log comes from the leader of that term, which replaces nothing.
  private mutating func readHardStates() throws(AuditError) {
    for place in nodes.indices {
      guard case .state(let state, _, let cluster) = nodes[place].hardState,
        cluster == logs[place].cluster, let last = logs[place].places.last,
        state.term <= last.term
      else { continue }
      try Self.take(
        state.knownDurable, .hardState, of: logs[place], log, into: &finding)
    }
  }

  private mutating func readCheckpoints() {
    let directories = nodes.map(\.survey.source.data)
    var found = Self.trusted(
      try? SignedCheckpoints(beside: directories, policyPath: nil, in: files))
    for directory in directories {
      // A backup has its checkpoint and its policy beside the log.
      let policy = "\(directory)/\(BackupLayout.policyName)"
      guard (try? files.open(policy, .read)) != nil else { continue }
      found += Self.trusted(
        try? SignedCheckpoints(
          beside: [], and: ["\(directory)/\(BackupLayout.checkpointName)"], policyPath: policy,
          in: files))
    }
    let unmatched = found.filter { checkpoint in
      checkpoint.index > finding.index
        && log.place(checkpoint.index).map { $0.hash != checkpoint.hash } ?? false
    }
    var translations: [LogCheckpoint: LogCheckpoint] = [:]
    translations.translate(unmatched, by: log.source.log, in: files, meter: ProgressMeter())
    for checkpoint in found.map({ translations[$0] ?? $0 }) where checkpoint.index > finding.index {
      guard log.place(checkpoint.index)?.hash == checkpoint.hash else { continue }
      (finding.index, finding.rule) = (checkpoint.index, .checkpoint)
    }
  }

  private static func trusted(_ checkpoints: SignedCheckpoints?) -> [LogCheckpoint] {
    guard let checkpoints, checkpoints.policy != nil else { return [] }
    return checkpoints.found.filter { $0.rejection == nil }.map(\.checkpoint)
  }

  // MARK: - Members

  /// Determines for each directory its member, how far its batches are whole, and whether it votes.
  private mutating func attribute() {
    var directoryIDs: [NodeID: UInt64] = [:]
    let order = nodes.indices.sorted {
      nodes[$0].survey.recency < nodes[$1].survey.recency
    }
    for place in order where !nodes[place].survey.isEmpty {
      for index in nodes[place].survey.memberChanges {
        for member in change(at: index, of: nodes[place].survey)?.members ?? []
        where member.directoryID != 0 {
          directoryIDs[member.id] = member.directoryID
        }
      }
    }
    for place in nodes.indices {
      let survey = nodes[place].survey
      if case .state(let state, _, let cluster) = nodes[place].hardState, state.directoryID != 0,
        survey.cluster.map({ $0 == cluster }) ?? true
      {
        nodes[place].member = directoryIDs.filter { $0.value == state.directoryID }.keys.min {
          $0 < $1
        }
      }
      guard !survey.isEmpty else { continue }
      nodes[place].wholeThrough = survey.wholeThrough(
        after: finding.index, with: &opener, into: &records)
    }
    for place in nodes.indices { evaluate(place) }
  }

  private mutating func evaluate(_ place: Int) {
    let standing = standing(of: nodes[place])
    nodes[place].standing = standing
  }

  /// Evaluates the damaged logs again, because more batches are known to be committed by now.
  mutating func judgeDamaged() {
    for place in nodes.indices {
      switch nodes[place].standing {
      case .repaired, .unclear: evaluate(place)
      case .votes, .abstains: break
      }
    }
  }

  /// A membership change; nil if its batch is whole in no log.
  mutating func change(at index: LogIndex, of survey: LogSurvey) -> MembershipChange? {
    guard let wanted = survey.place(index) else { return nil }
    if let known = changes[wanted.hash] { return known }
    for other in [survey] + nodes.map(\.survey) {
      guard let place = other.place(index), place.hash == wanted.hash,
        other.open(place, with: &opener, into: &records) != nil
      else { continue }
      guard let change = MembershipChange(firstOf: records.span.bytes) else { return nil }
      changes[wanted.hash] = change
      return change
    }
    return nil
  }

  /// The voters at a batch of a log, according to the latest change up to it (Raft §6).
  mutating func configuration(
    at index: LogIndex, of survey: LogSurvey
  ) -> VoterConfiguration? {
    if let latest = survey.memberChanges.last(where: { $0 <= index }) {
      return change(at: latest, of: survey).map { VoterConfiguration($0, at: latest) }
    }
    guard survey.firstIndex == LogIndex(1), let first = survey.memberChanges.first else {
      return nil
    }
    return change(at: first, of: survey).map { VoterConfiguration(before: $0) }
  }

  // MARK: - Majorities

  /// Looks for the last batch that a majority holds, none of which knew a later term after its log
  /// had been read.
  private mutating func countMajorities() {
    var index = log.lastIndex
    while index > finding.index, let place = log.place(index) {
      guard let configuration = configuration(at: index, of: log) else { return }
      let isHeld = configuration.hasMajority { member in
        nodes.contains { $0.member == member && counts($0, place, at: index) }
      }
      if isHeld {
        (finding.index, finding.rule) = (index, .majority)
        return
      }
      index = index.previous
    }
  }

  private func counts(_ node: NodeEvidence, _ place: BatchPlace, at index: LogIndex) -> Bool {
    guard node.holds(place, at: index) else { return false }
    if canary.contains(.countsPresenceAlone) { return true }
    guard node.isSound, node.isDurable, let term = node.hardState.state?.term else { return false }
    return term <= place.term
  }

  /// Why the majority rule does not apply to the first pending batch.
  private mutating func shortfall() -> MajorityShortfall {
    let log = logs[finding.base]
    let index = finding.index.next
    guard let place = log.place(index), let configuration = configuration(at: index, of: log)
    else { return log.firstIndex > LogIndex(1) ? .beginningNotRead : .configurationUnknown }
    for node in nodes {
      switch node.hardState {
      case .missing: return .hardStateMissing(node.survey.source.label)
      case .unreadable: return .hardStateUnreadable(node.survey.source.label)
      case .state: break
      }
    }
    let holders = nodes.filter { $0.holds(place, at: index) }
    let isHeld = configuration.hasMajority { member in holders.contains { $0.member == member } }
    guard isHeld else {
      let strangers = holders.filter { $0.member == nil }.map(\.survey.source.label)
      guard strangers.isEmpty else { return .strangers(strangers) }
      let voters = configuration.everybody
      return .heldByTooFew(
        held: voters.count { voter in holders.contains { $0.member == voter } },
        voters: voters.count)
    }
    for node in holders {
      let label = node.survey.source.label
      if let term = node.hardState.state?.term, term > place.term {
        return .laterTermKnown(label, known: term, batch: place.term)
      }
      if !node.isSound { return .holderSuspect(label) }
      if !node.isDurable { return .holderNotDurable(label) }
    }
    return .configurationUnknown
  }
}
