@testable import Audit
import Bytes
import ClockAudit
import Evidence
import HostFiles
import Reports
import SegmentLog
import Testing

private func open(
  _ directories: [String], isInUse: @escaping (String) -> Bool = { _ in false }
) throws -> AgreedLog<PosixFileSystem> {
  try AgreedLog(directories, in: PosixFileSystem(), isInUse: isInUse)
}

/// Which batches are called committed, and why not more (Raft §5.4, figure 8).
@Suite struct CommittedTests {
  let cluster = KilledCluster()

  private func shown(
    _ log: AgreedLog<PosixFileSystem>, _ change: (inout LedgerOptions) -> Void = { _ in }
  ) throws -> String {
    var options = LedgerOptions()
    change(&options)
    let transcript = Transcript()
    _ = try log.writeLedger(options, to: transcript.writer)
    return transcript.text
  }

  @Test func `a payment that was acknowledged before all nodes were killed is in the ledger`()
    throws
  {
    let log = try TestLog.begun().payment(1, commit: 2)
    let all = try [1, 2, 3].map { try cluster.write($0, log, term: 1) }
    let audit = try open(all)
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .majority)
    #expect(audit.finding.reason == nil && audit.pending() == nil)
    let text = try shown(audit) { $0.account = Array("b".utf8) }
    #expect(text.contains("Balance: 1.00 USD") && !text.contains("Pending"))
  }

  @Test func `two of three directories are enough, one is not`() throws {
    let log = try TestLog.begun().payment(1, commit: 2)
    for node in [1, 2, 3] as [UInt16] { try cluster.write(node, log, term: 1) }
    #expect(try open([cluster.data(1), cluster.data(3)]).committed == LogIndex(3))
    let alone = try open([cluster.data(2)])
    #expect(alone.committed == LogIndex(2) && alone.finding.rule == .laterBatch)
    #expect(
      alone.finding.reason
        == PendingReason(
          majority: .heldByTooFew(held: 1, voters: 3),
          election: .votersMissing(given: 1, voters: 3)))
  }

  @Test func `a directory given twice and its copy count once`() throws {
    let log = try TestLog.begun().payment(1, commit: 2)
    let own = try cluster.write(1, log, term: 1)
    let copy = try cluster.write(1, log, HardState(term: Term(1)), to: "copy")
    let audit = try open([own, own, copy])
    #expect(audit.committed == LogIndex(2))
    #expect(audit.finding.reason?.majority == .heldByTooFew(held: 1, voters: 3))
  }

  @Test func `presence on a majority is not enough if a holder knows a later term`() throws {
    // Raft figure 8: the third node may become leader in that term, without the batch.
    let log = try TestLog.begun()
    try cluster.write(1, log.payment(1, commit: 2), term: 1)
    try cluster.write(2, log.payment(1, commit: 2), term: 2)
    let two = try open([cluster.data(1), cluster.data(2)])
    #expect(two.committed == LogIndex(2))
    let shortfall = MajorityShortfall.laterTermKnown(
      cluster.data(2), known: Term(2), batch: Term(1))
    #expect(
      two.finding.reason
        == PendingReason(majority: shortfall, election: .votersMissing(given: 2, voters: 3)))
    try cluster.write(3, log.empty(2, commit: 2), term: 2)
    let all = try open([1, 2, 3].map { cluster.data($0) })
    #expect(all.committed == LogIndex(2))
  }

  @Test func `what every log that can win an election holds is committed`() throws {
    let log = try TestLog.begun()
    try cluster.write(1, log.payment(1, commit: 2), term: 2)
    try cluster.write(2, log.payment(1, commit: 2), term: 2)
    try cluster.write(3, log, term: 2)
    let all = [1, 2, 3].map { cluster.data($0) }
    let audit = try open(all)
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .everyWinner)
    // A running node may hold batches in memory, and send them, that are in no file.
    let running = try open(all) { $0 == cluster.data(3) }
    #expect(running.committed == LogIndex(2))
    #expect(running.finding.reason?.election == .running(cluster.data(3)))
  }

  /// The third node led term 1, and has a damaged batch among those that nobody else received.
  @Test(arguments: [1, 2, 3])
  func `a damaged log that contradicts the committed one does not prevent a proof`(
    laterCount: Int
  ) throws {
    let common = try TestLog.begun()
    let log = try common.empty(2, commit: 2).empty(2, commit: 3).payment(2, commit: 4)
    var lost = try common.payment(1, "damaged", commit: 2)
    for number in 0..<laterCount { lost = try lost.payment(1, "lost-\(number)", commit: 2) }
    try cluster.write(1, log, term: 4)
    try cluster.write(2, log, term: 4)
    try cluster.write(3, lost, term: 4)
    try cluster.damage(3, after: common)
    let all = [1, 2, 3].map { cluster.data($0) }
    let audit = try open(all)
    #expect(audit.committed == LogIndex(5) && audit.finding.rule == .everyWinner)
    // If only the first node has the payment, the second can win with the third's vote.
    var shorter = common
    for commit in 2...3 as ClosedRange<UInt64> { shorter = try shorter.empty(2, commit: commit) }
    let second = try cluster.write(2, shorter, HardState(term: Term(4)), to: "shorter")
    let other = try open([all[0], second, all[2]])
    #expect(other.committed == LogIndex(4) && other.finding.reason?.election == .winnerWithout)
  }

  @Test func `a damaged change of members in a contradicted log does not prevent a proof`() throws {
    let common = try TestLog.begun()
    let log = try common.empty(2, commit: 2).empty(2, commit: 3).payment(2, commit: 4)
      .members(2, [1, 2, 3], commit: 4)
    var lost = common
    for number in 3...5 { lost = try lost.payment(1, "lost-\(number)", commit: 2) }
    try cluster.write(1, log, term: 4)
    try cluster.write(2, log, term: 4)
    try cluster.write(3, lost.members(1, [3], commit: 2).empty(1, commit: 2), term: 4)
    try cluster.damage(3, after: lost)
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(6) && audit.finding.rule == .everyWinner)
  }

  @Test func `a change of members that is damaged in one log is read from another`() throws {
    let common = try TestLog.begun()
    let log = try common.members(1, [1, 2, 3], commit: 2).payment(1, commit: 2)
    for node in [1, 2, 3] as [UInt16] { try cluster.write(node, log, term: 2) }
    try cluster.damage(3, after: common)
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(4) && audit.finding.rule == .everyWinner)
  }

  @Test func `a change of members that only a damaged log has does not prevent a proof`() throws {
    let common = try TestLog.begun()
    let log = try common.payment(1, commit: 2)
    try cluster.write(1, log, term: 2)
    try cluster.write(2, log, term: 2)
    try cluster.write(3, log.members(1, [1, 2, 3], commit: 2), term: 2)
    try cluster.damage(3, after: common)
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .everyWinner)
  }

  @Test func `a voter with an empty log counts as given`() throws {
    let log = try TestLog.begun().payment(1, commit: 2)
    try cluster.write(1, log, term: 2)
    try cluster.write(2, log, term: 2)
    try cluster.write(3, TestLog(), term: 2)
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .everyWinner)
  }

  @Test func `while the voters change, both majorities must hold it`() throws {
    let log = try TestLog.begun().members(1, [3, 4, 5], outgoing: [1, 2, 3], commit: 2)
      .payment(1, commit: 2)
    for node in [1, 2, 3] as [UInt16] { try cluster.write(node, log, term: 1) }
    let old = try open([1, 2, 3].map { cluster.data($0) })
    #expect(old.committed == LogIndex(2))
    #expect(old.finding.reason?.majority == .heldByTooFew(held: 3, voters: 5))
    try cluster.write(4, log, term: 1)
    #expect(try open([1, 2, 3, 4].map { cluster.data($0) }).committed == LogIndex(4))
    #expect(try open([2, 3, 4].map { cluster.data($0) }).committed == LogIndex(4))
  }

  @Test func `a node that may have lost batches is no candidate, voter or holder`() throws {
    let log = try TestLog.begun()
    let longer = try log.payment(1, commit: 2)
    try cluster.write(1, longer, HardState(term: Term(1), isTailSuspect: true))
    try cluster.write(2, longer, term: 1)
    try cluster.write(3, log, term: 1)
    let two = try open([cluster.data(1), cluster.data(2)])
    #expect(two.committed == LogIndex(2))
    #expect(two.finding.reason?.majority == .holderSuspect(cluster.data(1)))
    // The second node can win with the third's vote, but the third cannot win.
    let all = try open([1, 2, 3].map { cluster.data($0) })
    #expect(all.committed == LogIndex(3) && all.finding.rule == .everyWinner)
  }

  @Test func `the most recent log is not the base if its node cannot win`() throws {
    let log = try TestLog.begun()
    try cluster.write(
      1, log.payment(2, "lost", commit: 2), HardState(term: Term(3), isTailSuspect: true))
    try cluster.write(2, log.payment(1, "kept", commit: 2), term: 3)
    try cluster.write(3, log.payment(1, "kept", commit: 2), term: 3)
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .everyWinner)
    let text = try shown(audit) {
      $0.account = Array("b".utf8)
    }
    #expect(text.contains("kept") && !text.contains("lost"))
  }

  @Test func `a directory without its hard state does not count as a holder`() throws {
    let log = try TestLog.begun().payment(1, commit: 2)
    try cluster.write(1, log, term: 1)
    try cluster.write(2, log, nil)
    let both = [cluster.data(1), cluster.data(2)]
    let reason = try #require(try open(both).finding.reason)
    #expect(reason.majority == .hardStateMissing(cluster.data(2)))
    #expect(
      reason.sentence.contains("it does not count as one of the 3 voters"), "\(reason.sentence)")
    let path = cluster.data(2) + "/hardstate"
    let file = try PosixFileSystem().open(path, .create)
    try file.write([UInt8](repeating: 7, count: 512).span.bytes, at: 0)
    let audit = try open(both)
    #expect(audit.committed == LogIndex(2))
    #expect(audit.finding.reason?.majority == .hardStateUnreadable(cluster.data(2)))
  }

  @Test func `a log without members is reported as one without voters`() throws {
    let log = try TestLog().empty(1).payment(1, commit: 1)
    for node in [1, 2, 3] as [UInt16] { try cluster.write(node, log, term: 1) }
    let audit = try open([1, 2, 3].map { cluster.data($0) })
    #expect(audit.committed == LogIndex(1))
    #expect(
      audit.finding.reason == PendingReason(majority: .configurationUnknown, election: nil))
  }

  @Test func `batches that a hard state names as committed are committed`() throws {
    let log = try TestLog.begun().payment(1, commit: 2)
    let known = try cluster.write(
      1, log, HardState(term: Term(1), knownDurable: LogIndex(3)))
    let audit = try open([known])
    #expect(audit.committed == LogIndex(3) && audit.finding.rule == .hardState)
    // A leader of a later term may have replaced the batch after the log was read, and committed
    // another.
    let later = try cluster.write(
      1, log, HardState(term: Term(9), knownDurable: LogIndex(3)), to: "later")
    #expect(try open([later]).committed == LogIndex(2))
  }

  @Test func `batches that a signed checkpoint covers are committed`() throws {
    let signed = try SignedCluster(batches: 12)
    #expect(try openLog([signed.cluster.data(1)]).committed == LogIndex(11))
    let note = try signed.note(signed.checkpoint(at: 12))
    try signed.write(note.description, "node1/evidence/12\(LogCheckpoint.fileSuffix)")
    // No policy says whose signatures count.
    #expect(try openLog([signed.cluster.data(1)]).committed == LogIndex(11))
    try signed.write(signed.policy.description, "node1/evidence/policy")
    let audit = try openLog([signed.cluster.data(1)])
    #expect(audit.committed == LogIndex(12) && audit.finding.rule == .checkpoint)
  }

  @Test func `two clusters' directories are refused with their names`() throws {
    let log = try TestLog.begun()
    let one = try cluster.write(1, log, term: 1)
    let other = try cluster.write(
      2, log, HardState(term: Term(1)), cluster: "another")
    do {
      _ = try open([one, other])
      Issue.record("opening them did not fail")
    } catch AuditError.severalClusters(let places) {
      #expect(places.count == 2 && places[0].contains(one) && places[1].contains(other))
    }
  }

  @Test func `two different committed histories are a fault`() throws {
    let log = try TestLog.begun()
    let one = try cluster.write(
      1, log.payment(1, "one"), HardState(term: Term(1), knownDurable: LogIndex(3)))
    let other = try cluster.write(2, log.payment(2, "other"), term: 2)
    do {
      _ = try open([one, other])
      Issue.record("opening them did not fail")
    } catch AuditError.contradicted(let index, let certain, let newer) {
      #expect(index == LogIndex(3) && certain == one && newer == other)
    }
  }
}

/// What reports say about committed and pending batches.
@Suite struct PendingTests {
  let cluster = KilledCluster()

  private func text(
    _ write: (BufferedOutput) throws -> Void
  ) throws -> String {
    let transcript = Transcript()
    try write(transcript.writer)
    return transcript.text
  }

  private func log() throws -> AgreedLog<PosixFileSystem> {
    if (try? PosixFileSystem().list(cluster.data(1))) == nil {
      try cluster.write(1, TestLog.begun().payment(1, commit: 2), term: 1)
    }
    return try open([cluster.data(1)])
  }

  private let line =
    "Pending: 1 batch (1 payment) after index 2 is not proven committed, and"
  private let json =
    #""committed":{"index":2,"by":"later_batch"},"pending":{"batches":1,"events":1,"payments":1,"#
    + #""unread_from":null,"first_index":3,"last_index":3,"reason":{"majority":"held_by_too_few","#
    + #""election":"voters_missing","#

  @Test func `a pending hold counts too`() throws {
    try cluster.write(1, TestLog.begun().hold(1, commit: 2), term: 1)
    let pending = try #require(try log().pending(of: Array("a".utf8)))
    #expect(pending.line(isShown: false).hasPrefix("Pending: 1 batch (1 operation)"))
    #expect(pending.paymentCount == 0 && pending.concerningCount == 1)
  }

  @Test func `an account with only pending payments is not called unknown`() throws {
    var options = LedgerOptions()
    options.account = Array("a".utf8)
    let shown = try text { _ = try log().writeLedger(options, to: $0) }
    #expect(!shown.contains("in no payment"))
    #expect(
      shown.contains(
        "No posting of account 'a' is proven committed; of the pending payments 1 concerns it."
      ))
    #expect(
      shown.contains(
        line
          + " omitted: it is stored on only 1 of 3 voters, so it may not be committed;"
          + " 1 of 3 voters' directories were given.")
    )
    options.account = Array("nobody".utf8)
    let unknown = try text { _ = try log().writeLedger(options, to: $0) }
    #expect(
      unknown.contains("Account 'nobody' is in no payment of this log.") && unknown.contains(line))
  }

  @Test(arguments: [ReportFormat.table, .json])
  func `every report says what is pending and why`(format: ReportFormat) throws {
    let expected = format == .json ? json : line
    var options = LedgerOptions()
    options.format = format
    #expect(try text { _ = try log().writeLedger(options, to: $0) }.contains(expected))
    options.account = Array("a".utf8)
    #expect(try text { _ = try log().writeLedger(options, to: $0) }.contains(expected))
    #expect(
      try text { try log().report(log().replaySummary()).write(format, to: $0) }
        .contains(expected))
    var timeline = TimelineOptions()
    timeline.format = format
    if format == .json {
      let plain = try text { _ = try log().writeTimeline(timeline, to: $0) }
      #expect(
        plain.contains(#""committed":false,"pending_reason":"it is stored on only 1 of 3 voters"#))
      #expect(!plain.contains(expected), "only one line per event")
    }
    timeline.showsProvenance = true
    #expect(try text { _ = try log().writeTimeline(timeline, to: $0) }.contains(expected))
    #expect(try text { try log().skew(SkewOptions()).write(format, to: $0) }.contains(expected))
    let found = try text {
      try SearchReport(
        cluster.data(1), for: .account(Array("a".utf8)), limit: 9, newestFirst: false,
        in: PosixFileSystem()
      ).write(format, to: $0)
    }
    #expect(found.contains(expected))
    #expect(found.contains(format == .json ? #""committed":false"# : ", pending"))
  }
}
