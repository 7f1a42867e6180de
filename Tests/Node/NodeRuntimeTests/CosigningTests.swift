import LedgerRecords
import Bytes
import Evidence
import HybridTime
import Raft
import Replica
import SegmentLog
import Testing
import Trust

@testable import NodeRuntime

private let clusterID = ClusterID(name: "cosigning")
private let three = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])

private func signer(_ node: UInt16, seed: UInt8? = nil) throws -> NodeSigner {
  let bytes = [UInt8](repeating: seed ?? UInt8(node), count: NoteSigner.seedByteCount)
  return try #require(NodeSigner(seed: bytes, node: NodeID(node), cluster: clusterID))
}

/// A node's keys from one-byte seeds.
private func ring(_ seeds: [UInt8], of node: UInt16) throws -> NodeKeyRing {
  try #require(
    NodeKeyRing(
      seeds: seeds.map { [UInt8](repeating: $0, count: NoteSigner.seedByteCount) },
      node: NodeID(node), cluster: clusterID))
}

private func checkpoint(
  _ index: UInt64, events: UInt64? = nil, members: MembersReference? = nil
) -> LogCheckpoint {
  LogCheckpoint(
    cluster: clusterID, index: LogIndex(index), hash: Digest256Hasher.digest([1].span.bytes),
    lastSequence: EventSequence(events ?? index * 3),
    root: Digest256Hasher.digest([2].span.bytes),
    ledgerDigest: Digest256Hasher.digest([3].span.bytes), members: members)
}

/// One node's cosigning state. Each call returns its effects.
private struct Desk {
  var cosigning: Cosigning

  init(_ node: UInt16, seed: UInt8? = nil, kept: SuccessionStep? = nil) throws {
    cosigning = Cosigning(
      node: NodeID(node), cluster: clusterID, keys: try ring([seed ?? UInt8(node)], of: node),
      kept: kept)
  }

  mutating func reach(
    _ index: UInt64, events: UInt64? = nil, endsSegment: Bool = false,
    _ membership: Membership = three, change: MembershipChange? = nil, at sequence: UInt64 = 0,
    after seconds: UInt64 = 0
  ) -> [CosigningEffect] {
    var effects: [CosigningEffect] = []
    let members = change.map { reference($0, sequence) }
    cosigning.reached(
      Cosigning.Reached(
        checkpoint: checkpoint(index, events: events, members: members), endsSegment: endsSegment,
        change: change, membership: membership, unixSeconds: 1_795_000_000 + seconds),
      into: &effects)
    return effects
  }

  /// Receives a checkpoint of a node that has proved a key: the one derived from its number, or
  /// from another seed.
  mutating func hear(
    _ message: SignedCheckpoint, from node: UInt16, seed: UInt8? = nil
  ) throws -> [CosigningEffect] {
    var effects: [CosigningEffect] = []
    cosigning.record(
      message, from: NodeID(node), publicKey: try signer(node, seed: seed).keys.publicKey,
      into: &effects)
    return effects
  }
}

private func reference(_ change: MembershipChange, _ sequence: UInt64) -> MembersReference {
  var writer = ByteWriter()
  change.encode(into: &writer)
  return MembersReference(
    sequence: EventSequence(sequence), record: writer.bytes.span.bytes)
}

/// A change of members. Each member has the key derived from its number.
private func change(
  _ voters: [UInt16], outgoing: [UInt16] = [], keyless: [UInt16] = []
) throws -> MembershipChange {
  let reading = ClockReading(
    rawNanoseconds: 1_000, correctionNanoseconds: 0, boundNanoseconds: 5, epoch: 1,
    status: .synchronized, reference: .cluster)
  return MembershipChange(
    stamp: Stamp(
      reading: reading, hybrid: HybridTimestamp(wallNanoseconds: 1_000, logical: 0),
      node: NodeID(1)),
    voters: voters.map { NodeID($0) }, outgoing: outgoing.map { NodeID($0) }, learners: [],
    members: try Set(voters + outgoing).sorted().map { id in
      ClusterMember(
        id: NodeID(id), peerAddress: "h\(id):1",
        publicKey: keyless.contains(id) ? [] : try signer(id).keys.publicKey)
    })
}

private func steps(_ effects: [CosigningEffect]) -> [SuccessionStep] {
  effects.compactMap { if case .succeeded(let step) = $0 { step } else { nil } }
}

private func sent(_ effects: [CosigningEffect]) throws -> SignedCheckpoint {
  try #require(
    effects.compactMap { if case .send(let message) = $0 { message } else { nil } }.first)
}

private func signed(_ effects: [CosigningEffect]) -> [CosignedCheckpoint] {
  effects.compactMap { if case .signed(let signed) = $0 { signed } else { nil } }
}

private func notes(_ effects: [CosigningEffect]) -> [CosigningNote] {
  effects.compactMap { if case .note(let note) = $0 { note } else { nil } }
}

@Suite struct CosigningTests {
  @Test func `a checkpoint is reported at a majority, and again for each further signer`() throws {
    var (one, two, other) = (try Desk(1), try Desk(2), try Desk(3))
    #expect(signed(one.reach(5)).isEmpty)
    let second = signed(try one.hear(try sent(two.reach(5)), from: 2))
    #expect(second.map(\.signers) == [[NodeID(1), NodeID(2)]])
    let third = signed(try one.hear(try sent(other.reach(5)), from: 3))
    #expect(third.map(\.signers) == [[NodeID(1), NodeID(2), NodeID(3)]])
    let policy = try #require(TrustPolicy(try change([1, 2, 3]), cluster: clusterID))
    let trusted = try policy.verify(try #require(third.first).note)
    #expect(trusted.checkpoint == checkpoint(5).checkpoint)
    #expect(trusted.witnesses.map(\.name) == ["node1", "node2", "node3"])
  }

  @Test func `a signature for a checkpoint that this node has not reached yet is kept`() throws {
    var (one, two) = (try Desk(1), try Desk(2))
    let early = try one.hear(try sent(two.reach(7)), from: 2)
    #expect(signed(early).isEmpty && notes(early).isEmpty)
    #expect(signed(one.reach(6)).isEmpty)
    #expect(signed(one.reach(7)).map(\.signers) == [[NodeID(1), NodeID(2)]])
  }

  @Test func `a repeated message has no effect`() throws {
    var (one, two) = (try Desk(1), try Desk(2))
    _ = one.reach(5)
    let message = try sent(two.reach(5))
    #expect(signed(try one.hear(message, from: 2)).count == 1)
    #expect(try one.hear(message, from: 2).isEmpty)
  }

  @Test func `a checkpoint that also ends a segment is signed once and reported twice`() throws {
    var one = try Desk(1)
    let alone = Membership(voters: [NodeID(1)])
    #expect(signed(one.reach(5, alone)).map(\.endsSegment) == [false])
    let again = one.reach(5, endsSegment: true, alone)
    #expect(signed(again).map(\.endsSegment) == [true])
    #expect(signed(again).first?.note.signatures.count == 2)
  }

  @Test func `a node that has signed a different log is reported with the proof`() throws {
    var (one, two) = (try Desk(1), try Desk(2))
    _ = one.reach(5)
    let effects = try one.hear(try sent(two.reach(5, events: 14)), from: 2)
    #expect(signed(effects).isEmpty)
    guard case .contradicted(NodeID(2), checkpoint(5, events: 14), let proof) = notes(effects).first
    else {
      Issue.record("\(notes(effects))")
      return
    }
    // The note is sufficient proof, because it has the signature of node 2's own key.
    #expect(try signer(2).keys.haveSigned(proof))
  }

  @Test func `signatures with another key or for another cluster are rejected`() throws {
    var (one, two) = (try Desk(1), try Desk(2))
    let message = try sent(two.reach(5))
    // Node 3 sends a note that node 2 signed.
    #expect(notes(try one.hear(message, from: 3)) == [.refused(NodeID(3))])
    // Node 2 uses a key that differs from the one it has proved.
    #expect(notes(try one.hear(message, from: 2, seed: 9)) == [.refused(NodeID(2))])
    let torn = SignedCheckpoint(note: String(message.note.dropLast(9)))
    var fresh = try Desk(1)
    #expect(notes(try fresh.hear(torn, from: 2)) == [.refused(NodeID(2))])
  }

  /// Swift's strings are equal if they are canonically equivalent. Signatures are over bytes.
  @Test func `a signature under an equal text of other bytes is rejected`() throws {
    var one = try Desk(1)
    _ = one.reach(5)
    let text = checkpoint(5).text
    let other = text.replacing("K", with: "\u{212A}")
    #expect(other == text && !other.utf8.elementsEqual(text.utf8))
    let seed = [UInt8](repeating: 2, count: NoteSigner.seedByteCount)
    let log = try #require(
      NoteSigner(name: LogCheckpoint.origin(of: clusterID), kind: .note, seed: seed))
    let witness = try #require(
      NoteSigner(
        name: LogCheckpoint.witnessName(of: 2, in: clusterID), kind: .cosignature, seed: seed))
    let note = SignedNote(
      text: other, signatures: [try log.sign(other), try witness.sign(other, time: 9)])
    let effects = try one.hear(SignedCheckpoint(note: note.description), from: 2)
    #expect(signed(effects).isEmpty && notes(effects) == [.refused(NodeID(2))])
  }

  @Test func `while the voters change, majorities of old and new voters are needed`() throws {
    var (one, two, other) = (try Desk(1), try Desk(2), try Desk(3))
    let joint = Membership(voters: [NodeID(1), NodeID(2)], outgoing: [NodeID(3)])
    #expect(signed(one.reach(5, joint)).isEmpty)
    #expect(signed(try one.hear(try sent(two.reach(5)), from: 2)).isEmpty)
    #expect(signed(try one.hear(try sent(other.reach(5)), from: 3)).count == 1)
  }

  @Test func `the members as of the checkpoint count, not later ones`() throws {
    var (one, two) = (try Desk(1), try Desk(2))
    let alone = Membership(voters: [NodeID(1)])
    let three = try change([1, 2, 3])
    #expect(signed(one.reach(5, alone, change: three, at: 1)).isEmpty)
    let done = signed(try one.hear(try sent(two.reach(5, change: three, at: 1)), from: 2))
    #expect(done.map(\.policy) == [TrustPolicy(three, cluster: clusterID, at: EventSequence(1))])
  }

  @Test func `a majority that has signed a different log halts the node`() throws {
    var (one, two, other) = (try Desk(1), try Desk(2), try Desk(3))
    _ = one.reach(5)
    func outvoted(_ effects: [CosigningEffect]) -> Int {
      effects.count { if case .outvoted = $0 { true } else { false } }
    }
    #expect(outvoted(try one.hear(try sent(two.reach(5, events: 14)), from: 2)) == 0)
    #expect(outvoted(try one.hear(try sent(other.reach(5, events: 14)), from: 3)) == 1)
  }
}

@Suite struct SuccessionTests {
  /// Makes nodes sign a checkpoint. Returns the steps that the first of them stores.
  private func sign(
    _ desks: inout [Desk], _ nodes: [UInt16], _ index: UInt64, _ change: MembershipChange,
    _ sequence: UInt64
  ) throws -> [SuccessionStep] {
    var kept: [SuccessionStep] = []
    let messages = try nodes.map { node in
      let effects = desks[Int(node) - 1].reach(index, change: change, at: sequence)
      if node == nodes.first { kept += steps(effects) }
      return try sent(effects)
    }
    for (node, message) in zip(nodes, messages).dropFirst() {
      kept += steps(try desks[Int(nodes[0]) - 1].hear(message, from: node))
    }
    return kept
  }

  @Test func `the first checkpoint of each change that the previous voters have signed is stored`()
    throws
  {
    var desks = try (1...4).map { try Desk(UInt16($0)) }
    let (first, joint, last) = (
      try change([1, 2, 3]), try change([1, 2, 4], outgoing: [1, 2, 3]), try change([1, 2, 4])
    )
    let one = try sign(&desks, [1, 2, 3], 5, first, 1)
    #expect(one.map(\.members.sequence) == [EventSequence(1)])
    #expect(try sign(&desks, [1, 2, 3], 6, first, 1).isEmpty, "once")
    let two = try sign(&desks, [1, 2, 4], 7, joint, 9)
    #expect(two.map(\.change) == [joint])
    let three = try sign(&desks, [1, 2, 4], 8, last, 10)
    // A verifier that trusts the first members is led to the last ones. The text form round-trips.
    let file = try SuccessionFile(parsing: SuccessionFile(one + two + three).description)
    #expect(file.steps == one + two + three)
    let policy = try #require(TrustPolicy(first, cluster: clusterID))
    let trust = MemberTrust(policy, steps: file.steps)
    #expect(trust.members == last)
  }

  @Test func `a member that joined late gets the earlier steps, but no false ones`() throws {
    var desks = try (1...6).map { try Desk(UInt16($0)) }
    let changes = [try change([1, 2, 3]), try change([2, 3, 4]), try change([3, 4, 5])]
    let all =
      try sign(&desks, [1, 2, 3], 5, changes[0], 1)
      + sign(&desks, [1, 2, 3, 4], 7, changes[1], 9)
      + sign(&desks, [3, 4, 5], 9, changes[2], 12)
    #expect(all.count == 3)
    let late = [all[2]]
    #expect(MemberTrust.steps(all, leadingTo: late, of: clusterID) == [all[1], all[0]])
    #expect(MemberTrust.steps(all.reversed(), leadingTo: late, of: clusterID) == [all[1], all[0]])
    // A step in the middle is missing because a file was lost.
    #expect(MemberTrust.steps(all, leadingTo: [all[0], all[2]], of: clusterID) == [all[1]])
    // Without the middle step the chain is broken: the voters of the first step have not signed the
    // last one.
    #expect(MemberTrust.steps([all[0]], leadingTo: late, of: clusterID).isEmpty)
    // No steps without a target, after the last stored step, or for another cluster.
    #expect(MemberTrust.steps(all, leadingTo: [], of: clusterID).isEmpty)
    #expect(MemberTrust.steps(all, leadingTo: [all[0]], of: clusterID).isEmpty)
    #expect(MemberTrust.steps(all, leadingTo: late, of: ClusterID(name: "other")).isEmpty)
    // A forged history: the voters that it names have signed the later step, but not this one.
    let lie = try change([3, 4, 5], outgoing: [6])
    let checkpoint = checkpoint(6, members: reference(lie, 8))
    var note = SignedNote(text: checkpoint.text)
    for signature in try signer(5).sign(checkpoint, unixSeconds: 5).signatures {
      note.add(signature)
    }
    let forged = try SuccessionStep(change: lie, note: note)
    #expect(MemberTrust.steps([forged], leadingTo: late, of: clusterID).isEmpty)
  }

  /// With two voters, every step needs the signatures of both.
  @Test func `a member changes its evidence key again and again, and old policies lead to it`()
    throws
  {
    var desks = try (1...2).map { try Desk(UInt16($0)) }
    var members = try change([1, 2])
    let policy = try #require(TrustPolicy(members, cluster: clusterID))
    var kept = try sign(&desks, [1, 2], 5, members, 1)
    var seeds: [UInt8] = [1]
    for round in 1...3 as ClosedRange<UInt64> {
      let (index, event) = (round * 10, round * 7)
      seeds.append(UInt8(100 + round))
      let more = try ring(seeds, of: 1)
      members.members[0].evidenceKey = more.newest
      // The log names the key, but this node has lost it.
      if round == 2 {
        let effects = desks[0].reach(index, change: members, at: event)
        #expect(notes(effects) == [.evidenceKeyMissing])
        let other = try sent(desks[1].reach(index, change: members, at: event))
        #expect(signed(try desks[0].hear(other, from: 2)).isEmpty)
      }
      desks[0].cosigning.setKeys(more)
      let steps = try sign(&desks, [1, 2], index + 1, members, event)
      #expect(steps.map(\.change) == [members])
      kept += steps
      // The stored step names the new key, so the older evidence keys are no longer needed.
      let rest = more.droppingKeys(before: more.newest)
      #expect(rest.newest == more.newest && rest.seeds.count == 2)
      seeds = [1, seeds[seeds.count - 1]]
      desks[0].cosigning.setKeys(rest)
      #expect(try sign(&desks, [1, 2], index + 2, members, event).isEmpty)
    }
    let trust = MemberTrust(policy, steps: kept)
    #expect(trust.members == members)
    // Only the newest key counts, not the one that identifies the node, nor an earlier one.
    let text = checkpoint(99, members: reference(members, 21))
    for (keys, isTrusted) in [(seeds, true), ([1], false), ([1, 102], false)] {
      var note = try ring(keys, of: 1).sign(
        text, with: [try ring(keys, of: 1).newest], unixSeconds: 5)
      for signature in try signer(2).sign(text, unixSeconds: 5).signatures { note.add(signature) }
      let isValid = (try? trust.verify(note)) != nil
      #expect(isValid == isTrusted, "\(keys)")
    }
  }

  @Test func `the newest steps that fit are sent`() throws {
    var desks = try (1...3).map { try Desk(UInt16($0)) }
    var all: [SuccessionStep] = []
    for number in 1...40 as ClosedRange<UInt64> {
      all += try sign(
        &desks, [1, 2, 3], number * 2, try change([1, 2, 3], keyless: number % 2 == 0 ? [1] : []),
        number)
    }
    let newest = SuccessionFile(newestOf: all, byteCountMax: 1 << 20)
    #expect(newest.steps == Array(all.suffix(SuccessionFile.newestCountMax)))
    let few = SuccessionFile(newestOf: all, byteCountMax: 5000)
    #expect(!few.steps.isEmpty && few.description.utf8.count < 5000)
    #expect(few.steps == Array(all.suffix(few.steps.count)))
    #expect(SuccessionFile(newestOf: all, byteCountMax: 10).steps.isEmpty)
  }

  @Test func `a change that the previous voters have not signed is not stored`() throws {
    var desks = try (1...5).map { try Desk(UInt16($0)) }
    let first = try change([1, 2, 3])
    let kept = try sign(&desks, [1, 2, 3], 5, first, 1)
    #expect(kept.count == 1)
    // A majority of the new voters has signed, but only one of the previous ones.
    let more = try change([1, 2, 3, 4, 5])
    #expect(try sign(&desks, [1, 4, 5], 6, more, 9).isEmpty)
    #expect(try sign(&desks, [1, 2, 5], 7, more, 9).map(\.change) == [more])
  }

  @Test func `without the keys of a majority nothing is stored`() throws {
    var desks = try (1...3).map { try Desk(UInt16($0)) }
    let keyless = try change([1, 2, 3], keyless: [2, 3])
    #expect(try sign(&desks, [1, 2, 3], 5, keyless, 1).isEmpty)
    #expect(try sign(&desks, [1, 2, 3], 6, try change([1, 2, 3], keyless: [3]), 2).count == 1)
  }

  @Test
  func `if too few previous voters remain, the succession starts anew and this is reported`()
    throws
  {
    var desks = try (1...3).map { try Desk(UInt16($0)) }
    _ = try sign(&desks, [1, 2], 5, try change([1, 2]), 1)
    let alone = try change([1])
    // Another node may have the missing steps, and has ten seconds to send them.
    #expect(notes(desks[0].reach(8, change: alone, at: 7)).isEmpty)
    var idle = desks[0]
    var effects = desks[0].reach(9, change: alone, at: 7, after: 10)
    #expect(notes(effects) == [.successionBroken([NodeID(1), NodeID(2)])])
    #expect(steps(effects).map(\.change) == [alone])
    // The same if no event follows.
    effects = []
    idle.cosigning.wait(until: 1_795_000_009, into: &effects)
    #expect(effects.isEmpty)
    idle.cosigning.wait(until: 1_795_000_010, into: &effects)
    #expect(notes(effects) == [.successionBroken([NodeID(1), NodeID(2)])])
    #expect(steps(effects).map(\.change) == [alone])
  }

  /// Two of three members change their keys while the third one is away.
  @Test func `a node that was away continues after the steps that the others have stored`() throws {
    var desks = try (1...3).map { try Desk(UInt16($0)) }
    var members = try change([1, 2, 3])
    let first = try sign(&desks, [1, 2, 3], 5, members, 1)
    _ = desks[2].reach(6, change: members, at: 1)
    for node in [1, 2] as [UInt16] {
      let message = try sent(desks[Int(node) - 1].reach(6, change: members, at: 1))
      _ = try desks[2].hear(message, from: node)
    }
    var later: [SuccessionStep] = []
    for node in [1, 2] as [UInt16] {
      let keys = try ring([UInt8(node), 100 + UInt8(node)], of: node)
      members.members[Int(node) - 1].evidenceKey = keys.newest
      desks[Int(node) - 1].cosigning.setKeys(keys)
      later += try sign(&desks, [1, 2], 10 * UInt64(node), members, 10 + UInt64(node))
    }
    #expect(later.count == 2)
    #expect(MemberTrust.steps(later, after: first[0], of: clusterID) == later)
    #expect(MemberTrust.steps([later[1]], after: later[0], of: clusterID) == [later[1]])
    #expect(MemberTrust.steps(first, after: later[0], of: clusterID).isEmpty)
    desks[2].cosigning.adopt(later[1])
    #expect(desks[2].cosigning.kept == later[1])
    #expect(notes(desks[2].reach(30, change: members, at: 12, after: 60)).isEmpty)
  }

  @Test func `superseded members, an unknown member and a forged step are not followed`() throws {
    var desks = try (1...7).map { try Desk(UInt16($0)) }
    let (first, second) = (try change([1, 2, 3]), try change([3, 4, 5], outgoing: [1, 2, 3]))
    let chain =
      try sign(&desks, [1, 2, 3, 4, 5], 5, first, 1) + sign(&desks, [1, 2, 3, 4, 5], 7, second, 9)
    let policy = try #require(TrustPolicy(first, cluster: clusterID))
    let trust = MemberTrust(policy, steps: chain)
    #expect(trust.members == second)
    func note(_ nodes: [UInt16], _ index: UInt64, _ members: MembersReference?) throws -> SignedNote
    {
      let checkpoint = checkpoint(index, members: members)
      var note = SignedNote(text: checkpoint.text)
      for node in nodes {
        for signature in try signer(node).sign(checkpoint, unixSeconds: 5).signatures {
          note.add(signature)
        }
      }
      return note
    }
    let (old, new) = (reference(first, 1), reference(second, 9))
    #expect(try trust.verify(note([4, 5], 20, new)).witnesses.map(\.name) == ["node4", "node5"])
    // Former members sign a later log without the change, or a log without any change of members.
    #expect(throws: EvidenceError.superseded) { try trust.verify(note([1, 2, 3], 20, old)) }
    #expect(throws: EvidenceError.superseded) { try trust.verify(note([1, 2, 3], 20, nil)) }
    // Their earlier signatures count.
    #expect(throws: Never.self) { try trust.verify(note([1, 2, 3], 6, old)) }
    // The same applies to a single signature: a former member cannot certify a later log, even
    // under an old policy.
    #expect(
      trust.witnesses(over: checkpoint(20, members: new)).map(\.name) == [
        "node3", "node4", "node5",
      ])
    #expect(trust.witnesses(over: checkpoint(20, members: old)).isEmpty)
    #expect(trust.witnesses(over: checkpoint(6, members: old)).map(\.name).contains("node1"))
    // Members that no known step names.
    let third = reference(try change([6, 7]), 30)
    #expect(throws: EvidenceError.outOfDate) { try trust.verify(note([6, 7], 40, third)) }
    // Without the steps, the old policy does not know the keys of nodes 4 and 5.
    #expect(throws: EvidenceError.outOfDate) {
      try MemberTrust(policy).verify(note([4, 5], 20, new))
    }
    // Too few trusted members have signed.
    #expect(throws: EvidenceError.tooFewSignatures) { try trust.verify(note([4], 20, new)) }
    // Two members of the old policy are not a majority of the members that the checkpoint names.
    #expect(throws: EvidenceError.self) { try trust.verify(note([1, 2], 20, new)) }
    // Steps to earlier members do not mislead a policy created from the later members.
    let later = try #require(
      TrustPolicy(change([4, 5, 6]), cluster: clusterID, at: EventSequence(9)))
    #expect(throws: Never.self) {
      try MemberTrust(later, steps: chain).verify(note([4, 5], 20, new))
    }
    #expect(try TrustPolicy(parsing: later.description) == later)
    // A step signed by members that were replaced earlier is ignored.
    let forged = try SuccessionStep(
      change: try change([6, 7]), note: note([1, 2, 3], 40, third))
    #expect(MemberTrust(policy, steps: chain + [forged]).members == second)
  }
}
