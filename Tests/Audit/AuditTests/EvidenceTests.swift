import LedgerRecords
import BuildInfo
import Audit
import Bytes
import Evidence
import HostFiles
import Receipts
import Reports
import SegmentLog
import Testing
import Trust

@Suite struct EvidenceTests {
  @Test func `every event of a log has a proof under every checkpoint after it`() throws {
    let signed = try SignedCluster(events: BuildMode.current == .release ? 30 : 5)
    for index in [1, 8, 9, 25, 40] {
      let checkpoint = try signed.checkpoint(at: index)
      let size = checkpoint.lastSequence.rawValue
      var tree = MerkleFrontier.empty
      for sequence in 1...size {
        let proof = try signed.prover.inclusion(of: EventSequence(sequence), size: size)
        let leaf = MerkleHash.leaf(proof.record.span.bytes)
        tree.append(leaf)
        #expect(
          MerkleProofs.isIncluded(
            leaf, at: sequence - 1, size: size, root: checkpoint.root, path: proof.path))
      }
      #expect(tree.root == checkpoint.root, "the tree built from the single events")
    }
    #expect(throws: LogError.self) {
      try signed.prover.inclusion(of: EventSequence(1), size: 40 * 30 + 1000)
    }
  }

  @Test func `a receipt contains the payment and its signers`() throws {
    let signed = try SignedCluster()
    let text = try signed.receipt(700, at: 40).description
    let report = try ProvenEvent(text, under: signed.policy)
    guard case .payment(let payment) = report.event else {
      Issue.record("\(report.event)")
      return
    }
    #expect(payment.draft.id == signed.cluster.payments[699].id)
    #expect(report.sequence == EventSequence(700))
    #expect(report.witnesses.map(\.name) == ["node1", "node2", "node3"])
  }

  @Test func `a receipt in CSV is one record with the facts`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    let report = try ReceiptReport(
      try signed.receipt(23, at: 10).description, under: MemberTrust(signed.policy))
    let transcript = Transcript()
    try report.write(.csv, to: transcript.writer)
    let lines = transcript.text.split(separator: "\r\n")
    #expect(lines.count == 2 && lines[0].hasPrefix("proven,sequence,kind,transaction_id,"))
    let id = signed.cluster.payments[22].id.text
    #expect(lines.last?.hasPrefix("true,23,payment,\(id),") == true, "\(lines)")
  }

  @Test func `no changed byte makes a receipt prove something else`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    let text = try signed.receipt(23, at: 10, by: [1, 2]).description
    let whole = try ProvenEvent(text, under: signed.policy)
    for place in text.utf8.indices {
      for bit in [UInt8(1), 0x20] {
        var bytes = Array(text.utf8)
        bytes[text.utf8.distance(from: text.utf8.startIndex, to: place)] ^= bit
        let changed = String(decoding: bytes, as: UTF8.self)
        guard let report = try? ProvenEvent(changed, under: signed.policy) else { continue }
        // The change may destroy a signature that is not needed. What is proven stays the same.
        #expect(report.event == whole.event && report.sequence == whole.sequence, "\(changed)")
        #expect(report.checkpoint == whole.checkpoint, "\(changed)")
      }
    }
  }

  @Test func `a receipt with a changed proof does not say that the event is not in the log`()
    throws
  {
    let signed = try SignedCluster(batches: 10, events: 5)
    let receipt = try signed.receipt(23, at: 10)
    let other = try signed.receipt(24, at: 10)
    let mixed = ProofFile(
      extra: receipt.extra, index: receipt.index, path: other.path, checkpoint: receipt.checkpoint)
    let error = #expect(throws: EvidenceError.self) {
      try ProvenEvent(mixed.description, under: signed.policy)
    }
    let sentence = error.map { AuditError.evidence("receipt.txt", $0).description } ?? ""
    #expect(sentence.hasPrefix("receipt.txt: this receipt does not prove it: "), "\(sentence)")
  }

  @Test func `a receipt with too few trusted signatures proves nothing`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    #expect(throws: EvidenceError.tooFewSignatures) {
      try ProvenEvent(try signed.receipt(3, at: 10, by: [2]).description, under: signed.policy)
    }
    let others = TrustPolicy(
      logs: [try NodeTestKeys(9).log.key], witnesses: [("node9", try NodeTestKeys(9).witness.key)],
      threshold: 1)
    #expect(throws: EvidenceError.untrustedLog(origin: LogCheckpoint.origin(of: SignedCluster.id)))
    {
      try ProvenEvent(try signed.receipt(3, at: 10).description, under: others)
    }
  }

  @Test func `any checkpoint is consistent with any later one`() throws {
    let signed = try SignedCluster()
    for (first, last) in [(1, 1), (1, 40), (8, 9), (13, 29), (39, 40)] {
      let (old, new) = (try signed.checkpoint(at: first), try signed.checkpoint(at: last))
      let file = ConsistencyFile(
        oldSize: old.lastSequence.rawValue,
        path: try signed.prover.consistency(
          from: old.lastSequence.rawValue, to: new.lastSequence.rawValue),
        checkpoint: try signed.note(new))
      let read = try ConsistencyFile(parsing: file.description)
      #expect(read == file)
      let both = try read.verify(since: try signed.note(old), under: signed.policy)
      #expect(both.new.checkpoint == new.checkpoint)
      guard first != last else { continue }
      // The error names the file that caused it.
      let proof = try signed.write(file.description, "proof\(first)")
      let unsigned = try signed.write(try signed.note(old, by: [1]).description, "old\(first)")
      let error = #expect(throws: AuditError.self) {
        try ConsistencyReport(
          from: unsigned, proofPath: proof,
          policyPath: "\(signed.cluster.directory.path)/policy.txt", in: PosixFileSystem())
      }
      #expect(
        error?.description.hasPrefix(unsigned) == true && error?.proofStatus == .notSignedEnough)
      var other = old.checkpoint
      other = Checkpoint(origin: other.origin, size: other.size, root: .zero)
      var forged = SignedNote(text: other.text)
      for keys in signed.keys {
        forged.add(try keys.log.sign(forged.text))
        forged.add(try keys.witness.sign(forged.text, time: 5))
      }
      #expect(throws: EvidenceError.notConsistent) {
        try read.verify(since: forged, under: signed.policy)
      }
    }
  }
}

@Suite struct CheckpointVerificationTests {
  @Test func `checkpoints beside a log and given ones are compared with it`() throws {
    let signed = try SignedCluster()
    try signed.write(
      try signed.note(signed.checkpoint(at: 24)).description,
      "node1/evidence/\(LogCheckpoint.fileName(at: LogIndex(24)))")
    let kept = try signed.write(
      try signed.note(signed.checkpoint(at: 31), by: [1, 3]).description, "kept.checkpoint")
    let report = try signed.verify(signed.options([kept]), [1, 2])
    #expect(!report.hasFault && !report.hasFailure)
    #expect(report.nodes[0].log?.confirmed.map(\.checkpoint.index.rawValue) == [24, 31])
    #expect(
      report.nodes[0].log?.confirmed.map(\.signers) == [
        ["node1", "node2", "node3"], ["node1", "node3"],
      ])
    #expect(report.nodes[1].log?.confirmed.map(\.checkpoint.index.rawValue) == [31])
    #expect(report.checkpoints.policyFoundAt == nil)
  }

  @Test func `a completely rewritten log is found by an older checkpoint`() throws {
    let signed = try SignedCluster()
    let kept = try signed.write(
      try signed.note(signed.checkpoint(at: 24)).description, "kept.checkpoint")
    // Another history that is intact by itself: other payments, with new hashes and footers.
    var other = TestCluster(clocks: TestCluster.plainClocks, seed: 2)
    try other.build(batchCount: 40, eventsPerBatch: 30)
    try other.writeAll()
    let report = try VerifyReport(
      [other.data(1)], signed.options([kept]), in: PosixFileSystem(), meter: ProgressMeter())
    #expect(report.hasFault)
    let fault = try #require(report.nodes[0].fault)
    #expect(fault.index == LogIndex(24) && fault.reason.contains("chain hash"))
    #expect(try !verify([other.data(1)]).hasFault)
  }

  @Test func `a log that was cut before a signed batch is found`() throws {
    let signed = try SignedCluster()
    let kept = try signed.write(
      try signed.note(signed.checkpoint(at: 40)).description, "kept.checkpoint")
    try PosixFileSystem().remove(signed.cluster.segment(1, first: 33))
    let report = try signed.verify(signed.options([kept]))
    #expect(report.nodes[0].fault?.reason.contains("ends before") == true)
    #expect(report.nodes[0].fault?.index == LogIndex(33))
    #expect(report.verdict == .cut)
  }

  @Test func `a node behind a signed batch is no fault if another has the batch`() throws {
    let signed = try SignedCluster()
    let kept = try signed.write(
      try signed.note(signed.checkpoint(at: 40)).description, "kept.checkpoint")
    try PosixFileSystem().remove(signed.cluster.segment(1, first: 33))
    let both = try signed.verify(signed.options([kept]), [1, 2])
    #expect(!both.hasFault)
    #expect(both.nodes[0].log?.unreached.map(\.path) == [kept])
    try PosixFileSystem().remove(signed.cluster.segment(2, first: 33))
    let neither = try signed.verify(signed.options([kept]), [1, 2])
    #expect(neither.verdict == .cut && neither.status.rawValue == 3)
    #expect(neither.hasFault && neither.unreached.map(\.path) == [kept])
    let transcript = Transcript()
    try neither.write(.table, to: transcript.writer)
    #expect(transcript.text.contains("CUT: all logs end before"))
  }

  @Test func `each part of a checkpoint is compared`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    let right = try signed.checkpoint(at: 12)
    let one = Digest256Hasher.digest([7].span.bytes)
    func change(
      hash: Digest256? = nil, events: UInt64? = nil, root: Digest256? = nil,
      ledger: Digest256? = nil
    ) -> LogCheckpoint {
      LogCheckpoint(
        cluster: SignedCluster.id, index: right.index, hash: hash ?? right.hash,
        lastSequence: EventSequence(events ?? right.lastSequence.rawValue),
        root: root ?? right.root, ledgerDigest: ledger ?? right.ledgerDigest)
    }
    let cases = [
      (change(hash: one), "chain hash"), (change(events: 59), "number of events"),
      (change(root: one), "Merkle tree"), (change(ledger: one), "ledger digest differs"),
    ]
    for (place, (wrong, word)) in cases.enumerated() {
      let path = try signed.write(try signed.note(wrong).description, "\(place).checkpoint")
      let fault = try signed.verify(signed.options([path])).nodes[0].fault
      #expect(fault?.reason.contains(word) == true, "\(word): \(fault?.reason ?? "–")")
    }
  }

  /// A log that ends before a checkpoint is cut, no matter how the checkpoint is given.
  @Test func `reading from a checkpoint that the log ends before finds a cut`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    let path = try signed.write(
      try signed.note(signed.checkpoint(at: 18)).description, "a.checkpoint")
    try PosixFileSystem().remove(signed.cluster.segment(1, first: 17))
    #expect(try signed.verify(signed.options([path])).verdict == .cut)
    #expect(try signed.verify(signed.options(since: path)).verdict == .cut)
  }

  @Test func `a node that has signed two histories is named`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    let right = try signed.checkpoint(at: 12)
    let other = LogCheckpoint(
      cluster: SignedCluster.id, index: right.index, hash: right.hash,
      lastSequence: right.lastSequence,
      root: .zero, ledgerDigest: right.ledgerDigest)
    let first = try signed.write(try signed.note(right).description, "a.checkpoint")
    let second = try signed.write(try signed.note(other, by: [2]).description, "b.checkpoint")
    let report = try signed.verify(signed.options([first, second]))
    #expect(report.hasFault)
    #expect(report.equivocations.map(\.name) == ["node2"])
    let transcript = Transcript()
    try report.write(.table, to: transcript.writer)
    #expect(transcript.text.contains("differ at index 12"))
  }

  /// A later checkpoint that the log matches covers all earlier batches.
  @Test func `a node that has signed two histories at other batches is named too`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    let right = try signed.checkpoint(at: 8)
    let other = LogCheckpoint(
      cluster: SignedCluster.id, index: right.index, hash: .zero, lastSequence: right.lastSequence,
      root: .zero, ledgerDigest: right.ledgerDigest)
    let first = try signed.write(try signed.note(other, by: [2]).description, "a.checkpoint")
    func named(_ index: Int) throws -> [String] {
      let later = try signed.write(
        try signed.note(signed.checkpoint(at: index)).description, "\(index).checkpoint")
      let report = try signed.verify(signed.options([first, later]), [1, 2])
      #expect(report.verdict == .fault)
      return report.equivocations.map(\.name)
    }
    #expect(try named(12) == ["node2"])
    // Before the first difference, the signed batches may be common to both histories.
    #expect(try named(5) == [])
  }

  @Test func `too few signatures are not damage, and have their own status`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    let few = try signed.write(
      try signed.note(signed.checkpoint(at: 5), by: [3]).description, "few.checkpoint")
    let report = try signed.verify(signed.options([few]))
    #expect(report.nodes[0].fault == nil && !report.hasFault)
    #expect(report.verdict == .notSignedEnough && report.status.rawValue == 4)
    #expect(report.signatureNotes.contains { $0.contains("fewer trusted nodes") })
    // A later checkpoint with enough signatures covers it.
    let enough = try signed.write(
      try signed.note(signed.checkpoint(at: 9), by: [1, 3]).description, "enough.checkpoint")
    let both = try signed.verify(signed.options([few, enough]))
    #expect(both.verdict == .intact && both.covering?.path == enough)
    #expect(both.sentence.contains("signed up to batch 9 by node1, node3 (1 batch after it"))
    // An earlier one does not.
    let early = try signed.write(
      try signed.note(signed.checkpoint(at: 3)).description, "early.checkpoint")
    #expect(try signed.verify(signed.options([few, early])).verdict == .notSignedEnough)
    // A valid signature under a checkpoint of another log is worse.
    let right = try signed.checkpoint(at: 5)
    let other = LogCheckpoint(
      cluster: right.cluster, index: right.index, hash: right.hash,
      lastSequence: right.lastSequence, root: .zero, ledgerDigest: right.ledgerDigest)
    let lie = try signed.write(try signed.note(other, by: [3]).description, "lie.checkpoint")
    #expect(try signed.verify(signed.options([lie])).verdict == .fault)
    let unsigned = SignedNote(
      text: other.text,
      signatures: [SignedNote.Signature(name: "stranger", keyID: 7, bytes: [1, 2, 3])])
    let rumour = try signed.write(unsigned.description, "rumour.checkpoint")
    let heard = try signed.verify(signed.options([rumour]))
    #expect(heard.verdict == .notSignedEnough, "it has no trusted signature")
    #expect(heard.signatureNotes.contains { $0.contains("has no trusted signature") })
    let rubbish = try signed.write("no note", "rubbish.checkpoint")
    #expect(try signed.verify(signed.options([rubbish])).hasFailure)
  }

  @Test func `a policy found beside the logs is not the auditor's own`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    try signed.write(signed.policy.description, "node1/evidence/policy")
    try signed.write(
      try signed.note(signed.checkpoint(at: 10)).description, "node1/evidence/10.checkpoint")
    var options = signed.options()
    options.requiresSignatures = true
    let own = try signed.verify(options)
    #expect(own.verdict == .intact && own.status == .intact && own.sentence.hasPrefix("Intact, "))
    options.policyPath = nil
    let found = try signed.verify(options)
    #expect(found.verdict == .keysNotGiven && found.status == .signaturesNotChecked)
    #expect(found.sentence.hasPrefix("Consistent, signed up to batch 10 by node1, node2, node3."))
    #expect(found.sentence.contains("--policy"))
    options.requiresSignatures = false
    #expect(try signed.verify(options).status == .intact)
  }

  @Test func `unsigned logs are not called signed, unchecked ones not intact`()
    throws
  {
    let signed = try SignedCluster(batches: 10, events: 5)
    // With a policy and without any checkpoint.
    let bare = try signed.verify(signed.options(), [1, 2, 3])
    #expect(bare.verdict == .notSignedEnough && bare.status.rawValue == 4)
    // Also if every log was cut in half: hashes alone cannot show that.
    for node in 1...3 { try PosixFileSystem().remove(signed.cluster.segment(node, first: 9)) }
    #expect(try signed.verify(signed.options(), [1, 2, 3]).verdict == .notSignedEnough)
    // Without a policy the hashes are consistent, and the last line says what was not checked.
    var options = VerifyOptions()
    let unchecked = try signed.verify(options, [1, 2, 3])
    #expect(unchecked.verdict == .signaturesNotChecked && unchecked.status == .intact)
    #expect(unchecked.sentence.hasPrefix("Hashes are consistent, and all nodes agree"))
    #expect(unchecked.sentence.contains("signatures were not checked"))
    options.requiresSignatures = true
    #expect(try signed.verify(options, [1, 2, 3]).status.rawValue == 6)
  }

  @Test func `logs that end early or are empty are named`() throws {
    let signed = try SignedCluster(batches: 20, events: 5)
    try PosixFileSystem().remove(signed.cluster.segment(2, first: 17))
    for first: UInt64 in [1, 9, 17] {
      try PosixFileSystem().remove(signed.cluster.segment(3, first: first))
    }
    let report = try signed.verify(VerifyOptions(), [1, 2, 3])
    #expect(
      report.lags.contains(
        "\(signed.cluster.data(2)) ends at index 16, 4 before the end of the longest log"))
    #expect(report.lags.contains("\(signed.cluster.data(3)): its log is empty"))
    let transcript = Transcript()
    try report.write(.table, to: transcript.writer)
    for lag in report.lags { #expect(transcript.text.contains(lag)) }
  }

  @Test func `another log's checkpoint is not a fault, nor are logs of two clusters`()
    throws
  {
    let signed = try SignedCluster(batches: 10, events: 5)
    let right = try signed.checkpoint(at: 5)
    let foreign = LogCheckpoint(
      cluster: ClusterID(name: "elsewhere"), index: right.index, hash: right.hash,
      lastSequence: right.lastSequence, root: right.root, ledgerDigest: right.ledgerDigest)
    let path = try signed.write(try signed.note(foreign).description, "foreign.checkpoint")
    let report = try signed.verify(signed.options([path]))
    #expect(report.verdict == .otherLog && report.status.rawValue == 7 && !report.hasFault)
    #expect(report.signatureNotes.contains { $0.contains("belongs to another log") })
  }

  @Test func `any damaged byte in the evidence beside a log is found`() throws {
    let signed = try SignedCluster(batches: 10, events: 5)
    let note = try signed.note(signed.checkpoint(at: 5), by: [1, 2])
    let text = note.description
    let name = "node1/evidence/\(LogCheckpoint.fileName(at: LogIndex(5)))"
    for position in 0..<text.utf8.count {
      var bytes = Array(text.utf8)
      bytes[position] ^= 1
      let path = "\(signed.cluster.directory.path)/\(name)"
      try PosixFileSystem().createDirectory("\(signed.cluster.data(1))/evidence")
      try? PosixFileSystem().remove(path)
      let file = try PosixFileSystem().open(path, .create)
      try file.write(bytes.span.bytes, at: 0)
      let verdict = try signed.verify(signed.options()).verdict
      // The change may destroy the key name of a signature that is not needed. A change of the
      // signed text is always found.
      let isText = position < note.text.utf8.count
      #expect(
        [.fault, .notSignedEnough, .otherLog].contains(verdict)
          || (!isText && verdict == .intact),
        "byte \(position): \(verdict)")
    }
  }

  @Test func `verification from a checkpoint on reads and proves only later segments`() throws {
    let signed = try SignedCluster()
    let since = try signed.write(
      try signed.note(signed.checkpoint(at: 29)).description, "since.checkpoint")
    // The earlier segments were verified before. Damage there is not searched for.
    func damage(_ path: String) throws { try setByte(path, 3000, try fileBytes(path)[3000] ^ 1) }
    try damage(signed.cluster.segment(1, first: 9))
    let report = try signed.verify(signed.options(since: since))
    #expect(!report.hasFault && !report.hasFailure)
    let log = try #require(report.nodes[0].log)
    #expect(log.firstIndex == LogIndex(25) && log.lastIndex == LogIndex(40))
    #expect(log.confirmed.map(\.checkpoint.index.rawValue) == [29])
    #expect(try signed.verify(signed.options()).hasFault)

    try damage(signed.cluster.segment(1, first: 33))
    #expect(try signed.verify(signed.options(since: since)).hasFault)
  }

  @Test func `a checkpoint of another history is not trusted as a start`() throws {
    let signed = try SignedCluster()
    let right = try signed.checkpoint(at: 29)
    let wrong = LogCheckpoint(
      cluster: SignedCluster.id, index: right.index, hash: right.hash,
      lastSequence: right.lastSequence,
      root: .zero, ledgerDigest: right.ledgerDigest)
    let since = try signed.write(try signed.note(wrong).description, "since.checkpoint")
    let fault = try signed.verify(signed.options(since: since)).nodes[0].fault
    #expect(fault?.index == LogIndex(29))
  }

  @Test func `many threads find the same as one thread`() throws {
    let signed = try SignedCluster()
    var random = SeededGenerator(seed: 7)
    for _ in 0..<30 {
      let first = UInt64(Int.random(in: 0..<5, using: &random) * 8 + 1)
      let path = signed.cluster.segment(1, first: first)
      let whole = try fileBytes(path)
      let place = Int.random(in: 0..<whole.count, using: &random)
      try setByte(path, place, whole[place] ^ 0x55)
      let one = try VerifyReport(
        signed.cluster.all, VerifyOptions(), in: PosixFileSystem(isAlone: true),
        meter: ProgressMeter()
      ).nodes[0]
      let many = try signed.verify(VerifyOptions()).nodes[0]
      #expect(one.fault == many.fault, "byte \(place) of segment \(first), seed 7")
      #expect(one.log?.lastIndex == many.log?.lastIndex)
      try setByte(path, place, whole[place])
    }
  }
}
