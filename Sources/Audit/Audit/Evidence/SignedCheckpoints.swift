import LedgerRecords
package import Bytes
package import Evidence
import PlainText
package import SegmentLog
package import Trust

/// A signed checkpoint found in a file.
package struct FoundCheckpoint: Hashable, Sendable {
  /// The file.
  package let path: String
  /// The signed note.
  package let note: SignedNote
  /// The checkpoint that the note contains. For one of format 1 that a converted log has proved:
  /// the checkpoint of that log at the same batch.
  package let checkpoint: LogCheckpoint
  /// The names of the valid signers that count for this checkpoint: those in the policy, and the
  /// members that signed changes lead to.
  package let signers: [String]
  /// Why it is not trusted; nil if it is, or if there is no policy.
  package let rejection: EvidenceError?
}

extension FoundCheckpoint {
  /// The same checkpoint in terms of the converted log, if it has a translation.
  func translated(by translations: [LogCheckpoint: LogCheckpoint]) -> FoundCheckpoint {
    FoundCheckpoint(
      path: path, note: note, checkpoint: translations[checkpoint] ?? checkpoint, signers: signers,
      rejection: rejection)
  }

  /// The same checkpoint, for the case that members were set by force before it. Too few signatures
  /// then mean that the policy is out of date.
  fileprivate var withoutReach: FoundCheckpoint {
    let isUntrusted = if case .untrustedLog? = rejection { true } else { false }
    guard isUntrusted || rejection == .tooFewSignatures else { return self }
    return FoundCheckpoint(
      path: path, note: note, checkpoint: checkpoint, signers: signers, rejection: .outOfDate)
  }
}

/// The signed checkpoints that were found, and the policy they are evaluated under.
package struct SignedCheckpoints: Sendable {
  /// Maximum size of a checkpoint, a policy or a receipt, in bytes. UTF-16 doubles it.
  private static let fileByteCountMax = 2 * ProofFile.byteCountMax

  /// The trust policy; nil if none was given and none lies beside the logs.
  package private(set) var policy: TrustPolicy?
  /// The path of a policy that was found beside a log instead of given. Such a policy proves less:
  /// whoever can change the log can change the policy too.
  package private(set) var policyFoundAt: String?
  /// The trusted keys by the policy and the signed membership changes; nil without a policy.
  package private(set) var trust: MemberTrust?
  /// The signed membership changes that were found.
  package private(set) var steps: [SuccessionStep] = []
  /// All checkpoints that were found.
  package private(set) var found: [FoundCheckpoint] = []
  /// Given files that are not checkpoints, one message each.
  package private(set) var problems: [String] = []
  /// Evidence files beside logs that are malformed, one message each.
  package private(set) var damaged: [String] = []
  /// Whether one of ``problems`` is a file of a newer version beside a log.
  package private(set) var hasNewer = false
  /// Checkpoints of format 1 that a converted log has proved, each with that log's checkpoint at
  /// the same batch. ``evaluate(_:)`` applies them.
  var translations: [LogCheckpoint: LogCheckpoint] = [:]
  /// Policies found beside logs, with their paths.
  private var candidates: [(path: String, policy: TrustPolicy)] = []
  private var notes: [(path: String, note: SignedNote)] = []

  /// Reads the checkpoints and signed membership changes beside the logs (in data directories and
  /// backups) and those in `paths` and `successionPaths`. Evaluates them under the policy in
  /// `policyPath`, or else under one that lies beside a log.
  package init(
    beside directories: [String], and paths: [String] = [], successionPaths: [String] = [],
    policyPath: String?, in files: some LogFileSystem
  ) throws(AuditError) {
    if let policyPath { policy = try Self.policy(policyPath, in: files) }
    for path in successionPaths { steps += try Self.succession(path, in: files) }
    for path in paths { read(path, isGiven: true, files) }
    for directory in directories {
      try filing { () throws(FileError) in
        let names = try EvidenceFiles(beside: directory, in: files)
        try files.requireAccess(names.paths)
        gather(names, files)
      }
      if policy != nil { gatherWitnessed(beside: directory, files) }
    }
    evaluate([:])
  }

  /// Reads only the newest checkpoints, and all signed membership changes, beside one log.
  /// Evaluates them under the policy beside it. ``LogSource`` has checked the access to the files.
  init(newestBeside directory: String, in files: some LogFileSystem) {
    guard var names = try? EvidenceFiles(beside: directory, in: files) else { return }
    names.keepNewest()
    gather(names, files)
    evaluate([:])
  }

  private mutating func gather(_ names: EvidenceFiles, _ files: some LogFileSystem) {
    for path in names.policies {
      if let policy = try? TrustPolicy(parsing: Self.text(path, in: files)) {
        candidates.append((path, policy))
      } else {
        damaged.append("\(path): it is not a trust policy")
      }
    }
    for path in names.successions {
      do throws(EvidenceError) {
        let file = try SuccessionFile(parsing: Self.text(path, in: files, succession: true))
        steps += file.steps
        notes += file.steps.map { (path, $0.note) }
      } catch .newerVersion(let reason) {
        problems.append(OtherVersion.newer(place: path, reason: reason).sentence)
        hasNewer = true
      } catch {
        damaged.append("\(path): \(EvidenceError.malformedSuccession.sentence)")
      }
    }
    for path in names.checkpoints { read(path, isGiven: false, files) }
  }

  /// Adds the checkpoints that a node has kept with the cosignatures of witnesses, if the policy
  /// names such a witness.
  private mutating func gatherWitnessed(beside directory: String, _ files: some LogFileSystem) {
    let path: String = "\(directory)/evidence/\(WitnessedCheckpoints.fileName)"
    for note in WitnessedCheckpoints.notes(in: (try? Self.text(path, in: files)) ?? "") {
      guard let checkpoint = try? LogCheckpoint(note),
        policy?.witnesses.contains(where: { !checkpoint.isOfNode($0.key) }) == true
      else { continue }
      notes.append((path, note))
    }
  }

  /// Whether a majority of the nodes has signed a checkpoint, so that it lacks only the
  /// cosignatures of outside witnesses. These come later, and only for some checkpoints.
  func awaitsWitness(_ found: FoundCheckpoint) -> Bool {
    guard found.rejection == .tooFewSignatures, let all = trust?.witnesses(over: found.checkpoint)
    else { return false }
    let nodes: [String] = all.filter { found.checkpoint.isOfNode($0.key) }.map(\.name)
    return nodes.count < all.count && nodes.count(where: found.signers.contains) * 2 > nodes.count
  }

  private mutating func read(_ path: String, isGiven: Bool, _ files: some LogFileSystem) {
    do throws(EvidenceError) {
      let note = try SignedNote(parsing: try Self.text(path, in: files))
      _ = try LogCheckpoint(note)
      notes.append((path, note))
    } catch {
      let problem = "\(path): \(error.sentence)"
      if isGiven { problems.append(problem) } else { damaged.append(problem) }
    }
  }

  /// Evaluates all checkpoints, using the membership changes in the logs: a change and a checkpoint
  /// that names it form a signed step. Of several policies beside logs, the one that trusts the
  /// latest checkpoint applies.
  package mutating func evaluate(_ records: [MembersReference: [UInt8]]) {
    var steps = steps
    for (_, note) in notes {
      guard let members = (try? LogCheckpoint(note))?.members, let record = records[members],
        let step = try? SuccessionStep(record: record, note: note)
      else { continue }
      steps.append(step)
    }
    let forced = records.compactMap { reference, record in
      MembershipChange(firstOf: record.span.bytes)?.isForced == true ? reference.sequence : nil
    }
    guard policyFoundAt != nil || policy == nil else {
      return evaluate(by: policy.map { MemberTrust($0, steps: steps) }, foundAt: nil, forced)
    }
    var best: (trust: MemberTrust, path: String, signed: LogIndex)?
    for candidate in candidates {
      let trust = MemberTrust(candidate.policy, steps: steps)
      let signed =
        notes.compactMap { note in
          (try? trust.verify(note.note)).flatMap { try? LogCheckpoint($0.checkpoint) }?.index
        }.max() ?? .zero
      if best.map({ $0.signed < signed }) ?? true { best = (trust, candidate.path, signed) }
    }
    evaluate(by: best?.trust, foundAt: best?.path, forced)
  }

  /// `forced`: the events at which one node made itself the only voter. Signed changes cannot lead
  /// past them.
  private mutating func evaluate(
    by trust: MemberTrust?, foundAt path: String?, _ forced: [EventSequence]
  ) {
    self.trust = trust
    policy = trust?.policy
    policyFoundAt = path
    found = notes.compactMap { path, note in
      guard let found = try? Self.evaluate(note, path, trust) else { return nil }
      let known = trust?.steps.last?.members.sequence.rawValue ?? policy?.membersEvent ?? 0
      let isForced = forced.contains {
        $0.rawValue > known && $0 <= found.checkpoint.members?.sequence ?? .zero
      }
      return (isForced ? found.withoutReach : found).translated(by: translations)
    }
  }

  /// The checkpoints beside one node's log, and the given ones.
  func of(_ directory: String, and paths: [String]) -> [FoundCheckpoint] {
    found.filter { $0.path.hasPrefix("\(directory)/") || paths.contains($0.path) }
  }

  /// The indices of the batches that the checkpoints cover.
  var indices: Set<LogIndex> { Set(found.map(\.checkpoint.index)) }

  /// Reads a policy file.
  package static func policy(
    _ path: String, in files: some LogFileSystem
  ) throws(AuditError) -> TrustPolicy {
    do throws(EvidenceError) {
      return try TrustPolicy(parsing: try text(path, in: files))
    } catch {
      throw .evidence(path, error)
    }
  }

  /// Reads signed membership changes: from a file, or all that lie beside the log of a data
  /// directory or a backup.
  package static func succession(
    _ path: String, in files: some LogFileSystem
  ) throws(AuditError) -> [SuccessionStep] {
    let names = try filing { () throws(FileError) in
      try EvidenceFiles(beside: LogSource.withoutTrailingSlashes(path), in: files).successions
    }
    var steps: [SuccessionStep] = []
    for path in names.isEmpty ? [path] : names {
      do throws(EvidenceError) {
        let text = try text(path, in: files, succession: true)
        steps += try SuccessionFile(parsing: text).steps
      } catch {
        throw .evidence(path, error)
      }
    }
    return steps
  }

  /// The trust that starts with the policy in a file and follows the signed membership changes in
  /// other files.
  package static func trust(
    _ policyPath: String, _ successionPaths: [String], in files: some LogFileSystem
  ) throws(AuditError) -> MemberTrust {
    let policy = try policy(policyPath, in: files)
    var steps: [SuccessionStep] = []
    for path in successionPaths { steps += try succession(path, in: files) }
    return MemberTrust(policy, steps: steps)
  }

  /// Reads a checkpoint file and evaluates it.
  package static func read(
    _ path: String, under trust: MemberTrust?, in files: some LogFileSystem
  ) throws(AuditError) -> FoundCheckpoint {
    do throws(EvidenceError) {
      return try evaluate(SignedNote(parsing: try text(path, in: files)), path, trust)
    } catch {
      throw .evidence(path, error)
    }
  }

  /// Reads an evidence file as it was signed, before mail or an editor changed its encoding or its
  /// line ends. Throws `unreadable` if it cannot be read or is not text.
  static func text(
    _ path: String, in files: some LogFileSystem, succession: Bool = false
  ) throws(EvidenceError) -> String {
    let limit = succession ? SuccessionFile.byteCountMax : fileByteCountMax
    guard let file = try? files.open(path, .read),
      let bytes = try? file.read(at: 0, count: limit),
      let text = SavedText.lines(bytes)
    else { throw .unreadable }
    return text
  }

  private static func evaluate(
    _ note: SignedNote, _ path: String, _ trust: MemberTrust?
  ) throws(EvidenceError) -> FoundCheckpoint {
    let checkpoint = try LogCheckpoint(note)
    var signers: [String] = []
    for (name, key) in trust?.witnesses(over: checkpoint) ?? []
    where (try? key.time(ofSignatureUnder: note)) ?? nil != nil {
      signers.append(name)
    }
    var rejection: EvidenceError?
    if let trust {
      do throws(EvidenceError) { _ = try trust.verify(note) } catch { rejection = error }
    }
    return FoundCheckpoint(
      path: path, note: note, checkpoint: checkpoint, signers: signers, rejection: rejection)
  }
}

/// A node that has signed two different histories. The two files together prove it.
package struct Equivocation: Hashable, Sendable {
  /// The name of the node's key.
  package let name: String
  /// The first batch for which both histories were signed.
  package let index: LogIndex
  /// The paths of the two signed checkpoints.
  package let paths: [String]

  /// The key, the two files and the index, as a sentence.
  package var sentence: String {
    "\(name) equivocates: it has signed both \(paths[0]) and \(paths[1]), whose logs differ at "
      + "index \(index.rawValue)"
  }
}

extension SignedCheckpoints {
  /// Every key that has signed two different texts for one batch of one log.
  package var equivocations: [Equivocation] {
    var found: [Equivocation] = []
    for name in Set(self.found.flatMap(\.signers)).sorted() {
      var known: [LogIndex: [FoundCheckpoint]] = [:]
      let signed = self.found.filter { $0.signers.contains(name) }
        .sorted { ($0.checkpoint.index, $0.path) < ($1.checkpoint.index, $1.path) }
      for next in signed {
        let others = known[next.checkpoint.index] ?? []
        // Only one of two checkpoints names members if the log was converted between them.
        if let other = others.first(where: {
          $0.checkpoint != next.checkpoint && $0.checkpoint.cluster == next.checkpoint.cluster
            && ($0.checkpoint.members == nil) == (next.checkpoint.members == nil)
        }) {
          found.append(
            Equivocation(
              name: name, index: next.checkpoint.index, paths: [other.path, next.path]))
          break
        }
        known[next.checkpoint.index, default: []].append(next)
      }
    }
    return found
  }
}

extension LogCheckpoint {
  /// Whether a key is that of a node of this cluster, and not of an outside witness.
  func isOfNode(_ key: NoteKey) -> Bool { key.name.hasPrefix(Self.origin(of: cluster) + "/node") }
}
