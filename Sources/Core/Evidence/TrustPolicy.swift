import Bytes

/// A checkpoint with enough valid signatures for a trust policy.
package struct TrustedCheckpoint: Hashable, Sendable {
  /// The signed checkpoint.
  package let checkpoint: Checkpoint
  /// The witnesses that have signed, by their names in the policy, with the time in seconds since
  /// 1970; in the policy's order.
  package let witnesses: [(name: String, time: UInt64)]

  /// Compares all fields.
  package static func == (left: Self, right: Self) -> Bool {
    left.checkpoint == right.checkpoint
      && left.witnesses.map(\.name) == right.witnesses.map(\.name)
      && left.witnesses.map(\.time) == right.witnesses.map(\.time)
  }

  /// Hashes only the checkpoint.
  package func hash(into hasher: inout Hasher) { hasher.combine(checkpoint) }
}

/// The keys that must sign a checkpoint before it is trusted (C2SP tlog-policy).
package struct TrustPolicy: Hashable, Sendable {
  /// Most bytes of a policy file.
  package static let byteCountMax = 64 << 10
  /// Most names of logs, witnesses and groups together.
  package static let nameCountMax = 1024
  private static let noneName = Name("none")

  /// The meaning of a name in the policy.
  enum Member: Hashable, Sendable {
    case witness(NoteKey)
    /// A witness with a type of key that is not verified here, such as ML-DSA. It never counts.
    case unverifiable(key: String)
    case group(threshold: Int, members: [Name])
  }

  /// A name, compared byte for byte: texts that are only canonically equivalent are different
  /// names.
  struct Name: Hashable, Sendable {
    let bytes: [UInt8]

    init(_ text: some StringProtocol) { bytes = Array(text.utf8) }

    var text: String { String(decoding: bytes, as: UTF8.self) }
  }

  private var logs: [NoteKey] = []
  private var members: [Name: Member] = [:]
  /// The names of witnesses and groups, in the file's order.
  private var names: [Name] = []
  /// The witness or group that must have signed; nil if none is required.
  private var quorum: Name?
  /// The sequence of the members event that the policy was made from, read from the comment `#
  /// members N`; nil if the file has no such comment. Changes of members before this event do not
  /// affect the policy.
  package private(set) var membersEvent: UInt64?

  /// A policy for one log. Each key of `logs` may sign as the log; `threshold` of the witnesses
  /// must sign. `membersEvent` is the event that names these members.
  package init(
    logs: [NoteKey], witnesses: [(name: String, key: NoteKey)], threshold: Int,
    membersEvent: UInt64? = nil
  ) {
    self.membersEvent = membersEvent
    precondition(
      (1...witnesses.count).contains(threshold), "the threshold exceeds the number of witnesses")
    self.logs = logs
    for witness in witnesses { add(Name(witness.name), .witness(witness.key)) }
    add(Self.groupName, .group(threshold: threshold, members: names))
    quorum = Self.groupName
  }

  private static let groupName = Name("members")

  /// Parses a policy file.
  package init(parsing text: String) throws(EvidenceError) {
    guard text.utf8.count <= Self.byteCountMax else { throw .malformedPolicy(line: 0) }
    var hasQuorum = false
    var usedNames: Set<Name> = []
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    for (position, line) in lines.enumerated() {
      let words = line.split { $0 == " " || $0 == "\t" }.map { String($0) }
      guard let first = words.first, !first.hasPrefix("#") else {
        if words.count == 3, words[0] == "#", words[1] == "members", membersEvent == nil {
          membersEvent = DecimalLine.number(words[2])
        }
        continue
      }
      do throws(PolicyProblem) {
        guard line.utf8.allSatisfy({ $0 == 0x09 || ($0 >= 0x20 && $0 != 0x7f) }) else {
          throw PolicyProblem()
        }
        switch first {
        case "log": try addLog(words)
        case "witness": try addWitness(words)
        case "group": try addGroup(words, &usedNames)
        case "quorum":
          guard !hasQuorum, words.count == 2 else { throw PolicyProblem() }
          hasQuorum = true
          let name = Name(words[1])
          guard name == Self.noneName || members[name] != nil else { throw PolicyProblem() }
          quorum = name == Self.noneName ? nil : name
        default: throw PolicyProblem()
        }
        guard members.count + logs.count <= Self.nameCountMax else { throw PolicyProblem() }
      } catch {
        throw .malformedPolicy(line: position + 1)
      }
    }
    guard hasQuorum else { throw .malformedPolicy(line: lines.count) }
  }

  /// An invalid line.
  private struct PolicyProblem: Error {}

  private mutating func addLog(_ words: [String]) throws(PolicyProblem) {
    guard (2...3).contains(words.count), let key = try? NoteKey(parsing: words[1]),
      !logs.contains(where: { $0.publicKey == key.publicKey })
    else { throw PolicyProblem() }
    logs.append(key)
  }

  private mutating func addWitness(_ words: [String]) throws(PolicyProblem) {
    guard (3...4).contains(words.count), isFree(words[1]) else { throw PolicyProblem() }
    if NoteKey.isOfOtherType(words[2]) { return add(Name(words[1]), .unverifiable(key: words[2])) }
    guard let key = try? NoteKey(parsing: words[2]), key.kind == .cosignature else {
      throw PolicyProblem()
    }
    for case .witness(let other) in members.values where other.publicKey == key.publicKey {
      throw PolicyProblem()
    }
    add(Name(words[1]), .witness(key))
  }

  private mutating func addGroup(
    _ words: [String], _ usedNames: inout Set<Name>
  ) throws(PolicyProblem) {
    guard words.count >= 4, isFree(words[1]) else { throw PolicyProblem() }
    let listed = words[3...].map { Name($0) }
    for name in listed {
      guard members[name] != nil, usedNames.insert(name).inserted else { throw PolicyProblem() }
    }
    let threshold: Int
    switch words[2] {
    case "all": threshold = listed.count
    case "any": threshold = 1
    default:
      guard let number = DecimalLine.number(words[2]), number >= 1, number <= listed.count else {
        throw PolicyProblem()
      }
      threshold = Int(number)
    }
    add(Name(words[1]), .group(threshold: threshold, members: listed))
  }

  private mutating func add(_ name: Name, _ member: Member) {
    members[name] = member
    names.append(name)
  }

  /// The witnesses, in the file's order.
  package var witnesses: [(name: String, key: NoteKey)] {
    names.compactMap { name in
      if case .witness(let key)? = members[name] { (name.text, key) } else { nil }
    }
  }

  private func isFree(_ text: String) -> Bool {
    Name(text) != Self.noneName && members[Name(text)] == nil
  }

  /// The policy as the text of a file.
  package var description: String {
    var lines = membersEvent.map { ["# members \($0)"] } ?? []
    lines += logs.map { "log \($0.description)" }
    for name in names {
      switch members[name] {
      case .witness(let key): lines.append("witness \(name.text) \(key.description)")
      case .unverifiable(let key): lines.append("witness \(name.text) \(key)")
      case .group(let threshold, let listed):
        lines.append(
          "group \(name.text) \(threshold) " + listed.map(\.text).joined(separator: " "))
      case nil: break
      }
    }
    lines.append("quorum \((quorum ?? Self.noneName).text)")
    return lines.map { $0 + "\n" }.joined()
  }

  /// Whether the policy applies to the log with this origin. A policy without log keys applies to
  /// every log.
  package func names(_ origin: String) -> Bool {
    logs.isEmpty || logs.contains { $0.name == origin }
  }

  /// Verifies that a trusted log key and enough witnesses have signed the checkpoint.
  package func verify(_ note: SignedNote) throws(EvidenceError) -> TrustedCheckpoint {
    let checkpoint = try Checkpoint(parsing: note.text)
    var isLogs = logs.isEmpty
    for log in logs where log.name == checkpoint.origin {
      if try log.time(ofSignatureUnder: note) != nil { isLogs = true }
    }
    guard names(checkpoint.origin) else { throw .otherLog(origin: checkpoint.origin) }
    guard isLogs else { throw .untrustedLog(origin: checkpoint.origin) }
    var witnesses: [(name: String, time: UInt64)] = []
    var present: Set<Name> = []
    for name in names {
      guard case .witness(let key)? = members[name] else { continue }
      let underAll = try key.time(ofSignatureUnder: note)
      let underPlain = try key.time(ofSignatureUnder: note.plain)
      guard let time = underAll ?? underPlain else { continue }
      witnesses.append((name.text, time))
      present.insert(name)
    }
    if let quorum, !hasWitnessed(quorum, present) {
      let others = names.filter { if case .unverifiable? = members[$0] { true } else { false } }
      throw hasWitnessed(quorum, present.union(others)) ? .unverifiableWitness : .tooFewSignatures
    }
    return TrustedCheckpoint(checkpoint: checkpoint, witnesses: witnesses)
  }

  /// Whether the signatures in `present` satisfy the name. The recursion ends, because a group can
  /// contain only names defined before it.
  private func hasWitnessed(_ name: Name, _ present: Set<Name>) -> Bool {
    switch members[name] {
    case .witness, .unverifiable: present.contains(name)
    case .group(let threshold, let listed):
      listed.count { hasWitnessed($0, present) } >= threshold
    case nil: false
    }
  }
}

extension TrustPolicy {
  /// This policy, and also what `earlier` requires of witnesses that are not replaced by it.
  /// The replaced witnesses count as present in the earlier quorum.
  package func keepingQuorum(of earlier: TrustPolicy, isReplaced: (NoteKey) -> Bool) -> TrustPolicy
  {
    var result = self
    func add(_ name: Name, _ member: Member) -> Name {
      var free = name
      while result.members[free] != nil { free = Name(free.text + "'") }
      result.add(free, member)
      return free
    }
    /// Copies a requirement; nil if the replaced witnesses satisfy it.
    func copy(_ name: Name) -> Name? {
      guard let member = earlier.members[name] else { return nil }
      if case .witness(let key) = member, isReplaced(key) { return nil }
      guard case .group(let threshold, let listed) = member else { return add(name, member) }
      let rest = listed.compactMap(copy)
      let missing = threshold - (listed.count - rest.count)
      return missing > 0 ? add(name, .group(threshold: missing, members: rest)) : nil
    }
    guard let kept = earlier.quorum.flatMap(copy) else { return self }
    let all = [quorum, kept].compactMap(\.self)
    let both = add(Name("all"), .group(threshold: all.count, members: all))
    result.quorum = both
    return result
  }
}
