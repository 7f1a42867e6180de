import LedgerRecords
import Bytes
import Foundation
import HostFiles
import HybridTime
import SegmentLog
import Testing

@testable import Audit
@testable import Reports

/// A time relative to ``TestCluster/start``.
private func at(_ milliseconds: Int64) -> Int64 { TestCluster.start + milliseconds * 1_000_000 }

/// A log of one node in which the test chooses the stamp of every payment and batch.
private struct StampedLog {
  /// A stamp at true time in milliseconds, with a bound in milliseconds.
  struct Mark {
    var milliseconds: Int64
    var bound: Int64 = 1
    var status = ClockStatus.synchronized
    var reference = ClockReference.external

    var stamp: Stamp {
      Stamp(
        ClockReading(
          rawNanoseconds: at(milliseconds), correctionNanoseconds: 0,
          boundNanoseconds: bound * 1_000_000, epoch: 1, status: status, reference: reference),
        of: NodeID(1))
    }
  }

  struct Paid {
    var id: String
    var from = "a"
    var to = "b"
    var cents: Int64 = 100
    var currency = "USD"
    var mark: Mark
  }

  var cluster = TestCluster(nodeCount: 1, clocks: [TestClock(offset: 0, correction: 0)])

  /// Rules that allow the largest possible amounts.
  private let rules = PaymentRules(amountUnitsMax: PaymentRules.unitsMaxMax) ?? PaymentRules()

  /// Appends a batch that was closed at the given stamp.
  mutating func batch(_ closed: Mark, _ payments: [Paid]) throws {
    var writer = ByteWriter()
    for paid in payments {
      let currency = try Currency(iso4217: paid.currency)
      let draft = try PaymentDraft(
        validating: PaymentRequest(
          amount: Amount.formatted(minorUnits: Int128(paid.cents), exponent: currency.exponent),
          sender: Array(paid.from.utf8), receiver: Array(paid.to.utf8),
          currency: Array(paid.currency.utf8), transactionID: Array(paid.id.utf8)),
        rules: rules, makeID: { fatalError("has an id") })
      LogEvent.payment(Payment(draft: draft, stamp: paid.mark.stamp)).encode(into: &writer)
    }
    let stamps = payments.map(\.mark.stamp)
    let previous = cluster.batches.last?.header
    let fields = BatchFields(
      startsSegment: cluster.batches.isEmpty, index: previous?.index.next ?? LogIndex(1),
      term: Term(1), firstSequence: previous?.lastSequence.next ?? EventSequence(1),
      count: payments.count, commit: previous?.index ?? .zero, stamp: closed.stamp,
      correctedMin: stamps.map(\.correctedNanoseconds).min() ?? 0,
      correctedMax: stamps.map(\.correctedNanoseconds).max() ?? 0,
      hybridMax: stamps.map(\.hybrid).max() ?? .zero, previousHash: previous?.hash ?? .zero)
    var builder = BatchBuilder()
    cluster.batches.append(try builder.build(fields, records: writer.bytes))
  }

  /// The ledger as a JSON object, or as the lines of a statement.
  func json(
    _ moment: LedgerMoment, account: String? = nil, committedOnly: Bool = false
  ) throws -> [[String: Any]] {
    try text(moment, account: account, committedOnly: committedOnly, .json).split(separator: "\n")
      .map {
        try #require(
          try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any], "\($0)")
      }
  }

  func text(
    _ moment: LedgerMoment, account: String? = nil, committedOnly: Bool = false,
    _ format: ReportFormat = .table
  ) throws -> String {
    var options = LedgerOptions()
    options.moment = moment
    options.includesUncommitted = !committedOnly
    options.format = format
    options.account = account.map { Array($0.utf8) }
    let transcript = Transcript()
    _ = try openLog([cluster.data(1)]).writeLedger(options, to: transcript.writer)
    return transcript.text
  }

  func write() throws { try cluster.write(1, cluster.batches, seals: false) }
}

extension [String: Any] {
  fileprivate func object(_ key: String) -> [String: Any] { self[key] as? [String: Any] ?? [:] }
  fileprivate func list(_ key: String) -> [[String: Any]] { self[key] as? [[String: Any]] ?? [] }
  fileprivate func number(_ key: String) -> Double? { (self[key] as? NSNumber)?.doubleValue }
}

@Suite struct LedgerRangeTests {
  private typealias Mark = StampedLog.Mark
  private typealias Paid = StampedLog.Paid

  private func account(_ ledger: [String: Any], _ name: String) throws -> [Double?] {
    let row = try #require(ledger.list("accounts").first { $0["account"] as? String == name })
    return ["least", "balance", "greatest"].map { row.number($0) }
  }

  /// a pays b 1.00 at 10 ± 1 ms, b pays a 5.00 at 20 ± 4, a pays c 7.00 at 22 ± 4.
  private func plain(_ status: ClockStatus = .synchronized) throws -> StampedLog {
    var log = StampedLog()
    try log.batch(Mark(milliseconds: 11), [Paid(id: "first", mark: Mark(milliseconds: 10))])
    try log.batch(
      Mark(milliseconds: 30),
      [
        Paid(
          id: "back", from: "b", to: "a", cents: 500,
          mark: Mark(milliseconds: 20, bound: 4, status: status)),
        Paid(
          id: "on", from: "a", to: "c", cents: 700,
          mark: Mark(milliseconds: 22, bound: 4, status: status)),
      ])
    try log.write()
    return log
  }

  @Test(arguments: [ClockStatus.synchronized, .holdover])
  func `payments astride the time count only in least and greatest`(
    status: ClockStatus
  ) throws {
    let log = try plain(status)
    let ledger = try log.json(.time(at(21)))[0]
    #expect(try account(ledger, "a") == [-8, -1, 4])
    #expect(try account(ledger, "b") == [-4, 1, 1])
    #expect(try account(ledger, "c") == [0, 0, 7])
    let astride = ledger.object("astride")
    #expect(astride.number("count") == 2 && ledger.number("payment_count") == 1)
    let payments = astride.list("payments")
    #expect(payments.map { $0["transaction_id"] as? String } == ["back", "on"])
    #expect(payments.map { $0.number("sequence") } == [2, 3])
    #expect(payments[0]["earliest"] as? String == TimeText.text(nanoseconds: at(16), decimals: 9))
    #expect(payments[0]["latest"] as? String == TimeText.text(nanoseconds: at(24), decimals: 9))
    #expect(payments[0]["status"] as? String == status.name)
    #expect(payments[0]["sender"] as? String == "b" && payments[0]["receiver"] as? String == "a")
    #expect(payments[0].number("amount") == 5)
    #expect(ledger["balanced"] as? Bool == true)
    #expect(ledger.object("undatable").number("count") == 0)
    let text = try log.text(.time(at(21)))
    #expect(text.contains("2 payments too close to 2026-"), "\(text)")
    #expect(text.contains("back") && text.contains("1 payment certainly made by then"), "\(text)")
  }

  /// Both ends belong to the interval: true time may be there.
  @Test func `the ends of an interval are exact to the nanosecond`() throws {
    let log = try plain()
    for (time, counts) in [
      (at(16) - 1, [1, 0]), (at(16), [1, 1]), (at(18) - 1, [1, 1]), (at(18), [1, 2]),
      (at(24) - 1, [1, 2]), (at(24), [2, 1]), (at(26) - 1, [2, 1]), (at(26), [3, 0]),
    ] as [(Int64, [Double])] {
      let ledger = try log.json(.time(time))[0]
      let found = [ledger.number("payment_count"), ledger.object("astride").number("count")]
      #expect(found == counts, "\(time - TestCluster.start)")
    }
  }

  @Test(arguments: [ClockStatus.unsynchronized, .disrupted])
  func `an unproven stamp has its batch's latest time and no earliest time`(
    status: ClockStatus
  ) throws {
    var log = StampedLog()
    // Its own stamp is an hour earlier, which proves nothing.
    try log.batch(
      Mark(milliseconds: 50, bound: 2),
      [
        Paid(
          id: "blind",
          mark: Mark(milliseconds: -3_600_000, status: status, reference: .local)),
        Paid(id: "known", from: "c", mark: Mark(milliseconds: 40)),
      ])
    try log.write()
    let before = try log.json(.time(at(51)))[0]
    #expect(before.number("payment_count") == 1)
    let blind = try #require(before.object("astride").list("payments").first)
    #expect(blind["transaction_id"] as? String == "blind" && blind["earliest"] is NSNull)
    #expect(blind["latest"] as? String == TimeText.text(nanoseconds: at(52), decimals: 9))
    #expect(blind["latest_by"] as? String == "batch_stamp")
    #expect(try account(before, "a") == [-1, 0, 0])
    // Even long before the batch: there is no proof that the payment was not made by then.
    let early = try log.json(.time(at(-10_000_000)))[0]
    #expect(early.object("astride").number("count") == 1)
    let after = try log.json(.time(at(52)))[0]
    #expect(after.number("payment_count") == 2 && after.object("astride").number("count") == 0)
  }

  @Test func `a payment without any synchronized stamp is always listed separately`() throws {
    var log = StampedLog()
    let blind = Mark(milliseconds: 10, status: .unsynchronized, reference: .local)
    try log.batch(
      Mark(milliseconds: 12, status: .unsynchronized, reference: .local),
      [Paid(id: "blind", cents: 300, mark: blind), Paid(id: "seen", mark: Mark(milliseconds: 11))])
    try log.batch(Mark(milliseconds: 99), [Paid(id: "late", mark: Mark(milliseconds: 98))])
    try log.write()
    for time in [at(5), at(50), at(10_000_000)] {
      let ledger = try log.json(.time(time))[0]
      let apart = ledger.object("undatable")
      #expect(apart.number("count") == 1 && ledger.object("astride").number("count") == 0)
      #expect(apart.list("payments").first?["transaction_id"] as? String == "blind")
      #expect(apart.list("payments").first?["latest"] is NSNull)
    }
    let ledger = try log.json(.time(at(50)))[0]
    #expect(try account(ledger, "a") == [-1, -1, -1], "it must not be in a balance or a range")
    let row = try #require(ledger.list("accounts").first { $0["account"] as? String == "a" })
    #expect(row.number("least_with_undatable") == -4 && row.number("greatest_with_undatable") == -1)
    let text = try log.text(.time(at(50)))
    #expect(text.contains("1 payment of unknown time"), "\(text)")
    // For the end of the log no time is needed.
    let end = try log.json(.end)[0]
    #expect(end.number("payment_count") == 3 && end["undatable"] == nil)
  }

  @Test func `a statement marks uncertain payments, and shows least and greatest`() throws {
    let log = try plain()
    let lines = try log.json(.time(at(21)), account: "a")
    #expect(lines.count == 4)
    let kinds = lines.dropLast().map { $0["certainty"] as? String }
    #expect(kinds == ["certain", "astride", "astride"])
    #expect(lines[0].number("balance") == -1 && lines[1]["balance"] is NSNull)
    let end = lines[3]
    let balance = try #require(end.list("balances").first)
    #expect(
      ["least", "balance", "greatest"].map { balance.number($0) } == [-8, -1, 4])
    #expect(end.number("posting_count") == 3 && end.object("astride").number("count") == 2)
    let text = try log.text(.time(at(21)), account: "a")
    #expect(
      text.contains("MAY BE BEFORE OR AFTER") && text.contains("Balance: -1.00 USD"), "\(text)")
    #expect(text.contains("at least -8.00, at most 4.00 USD"), "\(text)")
    // Payments of other accounts are not listed for this account.
    let other = try log.json(.time(at(21)), account: "c")
    #expect(other.count == 2 && other[1].object("astride").number("count") == 1)
  }

  @Test func `an account without postings at the moment is told from an unknown one`() throws {
    let log = try plain()
    let first = "; the first is event 1 at \(TimeText.exact(at(10)))."
    for (moment, name) in [
      (LedgerMoment.time(at(5)), TimeText.exact(at(5))), (.sequence(.zero), "event 0"),
    ] {
      let sentence = "Account 'a' has no postings up to \(name)\(first)"
      let text = try log.text(moment, account: "a")
      #expect(text.contains(sentence), "\(text)")
      let end = try #require(try log.json(moment, account: "a").last)
      #expect(end["absence"] as? String == sentence)
      let unknown = try log.text(moment, account: "zzz")
      #expect(unknown.contains("Account 'zzz' is in no payment of this log."), "\(unknown)")
    }
    #expect(try log.json(.end, account: "a").last?["absence"] is NSNull)
  }

  @Test func `a statement in CSV has exact fields, and its balance beside the currency`() throws {
    let log = try plain()
    let lines = try log.text(.time(at(21)), account: "a", .csv).split(separator: "\r\n")
    #expect(
      lines[0]
        == "time,sequence,amount,currency,balance,other_party,transaction_id,certainty,earliest,"
        + "latest,latest_by,value_date,force")
    #expect(
      lines[1]
        == "\(TimeText.exact(at(10))),1,-1.00,USD,-1.00,b,first,certain,\(TimeText.exact(at(9))),"
        + "\(TimeText.exact(at(11))),stamp,,")
    #expect(lines[2].contains(",2,5.00,USD,,b,back,astride,"))
    let balances = try log.text(.sequence(EventSequence(1)), .csv).split(separator: "\r\n")
    #expect(
      balances == ["account,balance,currency,as_of", "a,-1.00,USD,event 1", "b,1.00,USD,event 1"])
  }

  @Test func `a comparison by cluster time is reported as such`()
    throws
  {
    for (reference, isCluster) in [(ClockReference.external, false), (.cluster, true)] {
      var log = StampedLog()
      let mark = Mark(milliseconds: 10, reference: reference)
      try log.batch(mark, [Paid(id: "p", mark: mark)])
      try log.write()
      let ledger = try log.json(.time(at(50)))[0]
      #expect(ledger.object("at")["by_cluster_time"] as? Bool == isCluster)
      #expect(try log.text(.time(at(50))).contains("by cluster time") == isCluster)
    }
  }

  @Test func `a time before the log or after its end is reported`() throws {
    let log = try plain()
    for (time, position, words) in [
      (at(-1000), "before_first_event", "before the log's first event"),
      (at(8), "before_first_event", "before the log's first event"),
      (at(9), "within", ""), (at(26), "within", ""),
      (
        at(26) + 1, "after_last_event", "ends at \(TimeText.text(nanoseconds: at(26), decimals: 9))"
      ),
    ] {
      let found = try log.json(.time(time))[0].object("at")
      #expect(found["position"] as? String == position)
      #expect(found["time"] as? String == TimeText.text(nanoseconds: time, decimals: 9))
      #expect(words.isEmpty || (found["sentence"] as? String ?? "").contains(words))
      #expect((found["sentence"] == nil) == words.isEmpty)
      for text in [try log.text(.time(time)), try log.text(.time(time), account: "a")] {
        #expect(words.isEmpty || text.contains(words), "\(text)")
      }
      let end = try #require(try log.json(.time(time), account: "a").last)
      #expect(end.object("at")["position"] as? String == position)
    }
    let committed = try log.json(.time(at(100)), committedOnly: true)[0].object("at")
    #expect((committed["sentence"] as? String ?? "").contains("certainly committed part"))
  }

  @Test func `an event beyond the end is refused, and event 0 is before the first`() throws {
    let log = try plain()
    do throws(AuditError) {
      var options = LedgerOptions()
      options.moment = .sequence(EventSequence(4))
      _ = try AgreedLog([log.cluster.data(1)], in: PosixFileSystem())
        .writeLedger(options, to: Transcript().writer)
      Issue.record("event 4 was accepted")
    } catch {
      #expect(error.description == "There is no event 4: the log ends at event 3.")
    }
    let zero = try log.json(.sequence(.zero))[0]
    #expect(zero.object("at")["position"] as? String == "before_first_event")
    #expect(zero.number("payment_count") == 0 && zero.list("accounts").isEmpty)
    let last = try log.json(.sequence(EventSequence(3)))[0]
    #expect(
      last.number("payment_count") == 3 && last.object("at")["position"] as? String == "within")
    #expect(try log.json(.end)[0].object("at")["position"] as? String == "end")
    // The event is in the log, but not certainly committed.
    let tail = try log.json(.sequence(EventSequence(3)), committedOnly: true)[0]
    #expect(tail.object("at")["position"] as? String == "after_committed")
    #expect(tail["as_of"] as? String == "event 1")
  }

  @Test func `ranges do not overflow for the largest amounts and a forged bound`() throws {
    var log = StampedLog()
    let mark = Mark(milliseconds: 20, bound: 9_000_000_000)
    // The largest possible payment, so often that the sum exceeds 64 bits.
    let most = PaymentRules.unitsMaxMax * 100
    try log.batch(
      Mark(milliseconds: 30),
      (0..<300).map { Paid(id: "p\($0)", cents: most, mark: mark) })
    try log.write()
    let text = try log.text(.time(at(25)), .json)
    let sum = Amount.text(
      minorUnits: Int128(most) * 300, currency: try Currency(iso4217: "USD"))
    #expect(text.contains(#""least":-\#(sum),"greatest":0.00"#), "\(text.prefix(600))")
    #expect(text.contains(#""astride":{"count":300"#))
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func `any choice of the astride payments stays within least and greatest`(seed: UInt64)
    throws
  {
    var random = SeededGenerator(seed: seed)
    var log = StampedLog()
    let names = ["a", "b", "c"]
    var paid: [Paid] = []
    for number in 0..<24 {
      let from = Int.random(in: 0..<3, using: &random)
      let mark = Mark(
        milliseconds: Int64.random(in: 0...40, using: &random),
        bound: Int64.random(in: 0...9, using: &random))
      paid.append(
        Paid(
          id: "p\(number)", from: names[from], to: names[(from + 1) % 3],
          cents: Int64.random(in: 1...999, using: &random), mark: mark))
    }
    try log.batch(Mark(milliseconds: 60), paid)
    try log.write()
    let time = at(20)
    let ledger = try log.json(.time(time))[0]
    let touching = paid.filter {
      let stamp = $0.mark.stamp
      return stamp.earliestNanoseconds <= time && stamp.latestNanoseconds > time
    }
    #expect(ledger.object("astride").number("count") == Double(touching.count))
    for name in names {
      func effect(_ payment: Paid) -> Int64 {
        payment.from == name ? -payment.cents : payment.to == name ? payment.cents : 0
      }
      let certain = paid.filter { $0.mark.stamp.latestNanoseconds <= time }.map(effect)
        .reduce(0, +)
      let effects = touching.map(effect)
      let expected = [
        certain + effects.filter { $0 < 0 }.reduce(0, +), certain,
        certain + effects.filter { $0 > 0 }.reduce(0, +),
      ]
      let found = try account(ledger, name).map { Int64((($0 ?? .nan) * 100).rounded()) }
      #expect(found == expected, "seed \(seed), \(name)")
    }
  }
}
