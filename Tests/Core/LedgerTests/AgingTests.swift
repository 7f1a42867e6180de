import LedgerRecords
import Bytes
import Dispatch
import HybridTime
import Ledger
import Synchronization
import Testing

/// A ledger that evicts old transactions gives the same results as one that keeps them all.
@Suite struct AgingTests {
  /// Random payments: new ones, early and late retries, reused ids, text ids, rejected ones.
  private func stream(_ count: Int, _ random: inout SeededGenerator) throws -> [PaymentDraft] {
    var drafts = try randomDrafts(count, accounts: 6, using: &random)
    for position in drafts.indices where position > 20 && Int.random(in: 0..<4, using: &random) == 0
    {
      let old = drafts[Int.random(in: 0..<position, using: &random)]
      drafts[position] = old
      if Int.random(in: 0..<3, using: &random) == 0 {
        drafts[position] = try draft(old.id.text, "7.25", "account 1", "someone else")
      }
    }
    return drafts
  }

  private func expectSame(
    _ exact: borrowing LedgerState, _ aging: borrowing LedgerState, _ drafts: [PaymentDraft],
    _ seed: UInt64
  ) throws {
    #expect(exact.digest == aging.digest && exact.counts == aging.counts, "seed \(seed)")
    for draft in drafts {
      let isSame =
        try exact.lookup(draft.id) == aging.lookup(draft.id)
        && exact.precheck(draft) == aging.precheck(draft)
      if !isSame { Issue.record("seed \(seed): \(draft.id.text) differs") }
    }
    #expect(try aging.lookup(TransactionID(high: 1, low: seed)) == .unknown)
  }

  @Test(arguments: [1, 7, 100])
  func `outcomes and answers equal those of a ledger without eviction`(heldCount: Int) throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let past = Past()
    var exact = LedgerState(seed: 1)
    var aging = LedgerState(seed: 2)
    let ids = IDFilesInMemory()
    let isKept = aging.keep(newest: heldCount, past: past, ids: ids)
    #expect(isKept)
    let drafts = try stream(4000, &random)
    var (next, failures) = (0, 0)
    while next < drafts.count {
      let end = min(next + Int.random(in: 1...60, using: &random), drafts.count)
      var bytes = records(Array(drafts[next..<end]))
      var count = end - next
      // Overdraft is sometimes forbidden, so that many payments are rejected.
      if Int.random(in: 0..<8, using: &random) == 0 {
        let change = PolicyChange(
          stamp: stamp(), key: .overdraft, value: Int64.random(in: 0...1, using: &random))
        bytes += records([.policy(change)])
        count += 1
      }
      let first = exact.lastSequence.next
      let expected = try exact.apply(bytes: bytes, count: count)
      let before = aging.digest
      let fails = Int.random(in: 0..<4, using: &random) == 0
      past.state.withLock { $0.isFailing = fails }
      var outcomes: [Outcome]?
      do throws(LedgerError) { outcomes = try aging.applied(bytes, count) } catch {
        #expect(error == .pastUnreadable(segment: LogIndex(7)))
        #expect(aging.digest == before && aging.lastSequence.next == first)
        failures += 1
      }
      past.state.withLock { $0.isFailing = false }
      if outcomes == nil { outcomes = try aging.applied(bytes, count) }
      #expect(outcomes == expected, "seed \(seed)")
      past.state.withLock { state in
        state.add(first, bytes, count: count)
        // The last segment is never searchable, and earlier ones may be sealed late.
        if Int.random(in: 0..<3, using: &random) == 0 {
          state.searchable = EventSequence(first.rawValue - 1)
        }
      }
      if Int.random(in: 0..<15, using: &random) == 0 {
        aging = try LedgerState(pieces: aging.pieces())
        let isKept = aging.keep(newest: heldCount, past: past, ids: ids)
        #expect(isKept, "seed \(seed)")
      }
      next = end
    }
    try expectSame(exact, aging, drafts, seed)
    #expect(aging.oldTransactionCount > 1000 && aging.recentTransactionCount < 1200)
    let (questions, hits) = past.state.withLock { ($0.questionCount, $0.hitCount) }
    #expect(hits > 300 && questions - hits - failures < 5)
    #expect(failures > 5 && exact.counts.rejected > 100 && exact.counts.applied > 500)
  }

  /// An image is written while its ledger goes on. A ledger that is loaded from it must give the
  /// outcomes that the log gives.
  @Test(arguments: [1, 40, 400])
  func `an image stays as it was while its ledger goes on`(heldCount: Int) throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let past = Past()
    let ids = IDFilesInMemory()
    var ledger = LedgerState(seed: 2)
    let isKept = ledger.keep(newest: heldCount, past: past, ids: ids)
    #expect(isKept)
    let drafts = try stream(3000, &random)
    var batches: [(records: [UInt8], count: Int, outcomes: [Outcome])] = []
    var written: [(pieces: [[UInt8]], digest: Digest256, next: Int)] = []
    while batches.count < 100 {
      let part = Array(drafts[batches.count * 30..<(batches.count + 1) * 30])
      let bytes = records(part)
      let first = ledger.lastSequence.next
      batches.append((bytes, 30, try ledger.apply(bytes: bytes, count: 30)))
      past.state.withLock { state in
        state.add(first, bytes, count: 30)
        state.searchable = ledger.lastSequence
      }
      guard batches.count < 80, batches.count.isMultiple(of: 3) else { continue }
      let image = ledger.image()
      let (pieces, digest, next) = (image.pieces(), ledger.digest, batches.count)
      for position in 0..<Int.random(in: 0...5, using: &random) {
        let part = Array(drafts[(next + position) * 30..<(next + position + 1) * 30])
        let bytes = records(part)
        let first = ledger.lastSequence.next
        batches.append((bytes, 30, try ledger.apply(bytes: bytes, count: 30)))
        past.state.withLock { $0.add(first, bytes, count: 30) }
      }
      #expect(image.pieces() == pieces, "seed \(seed)")
      written.append((pieces, digest, next))
    }
    #expect(written.count > 5 && ledger.oldTransactionCount > 500, "seed \(seed)")
    for (pieces, digest, next) in written {
      var loaded = try LedgerState(pieces: pieces)
      #expect(loaded.digest == digest, "seed \(seed)")
      let isKept = loaded.keep(newest: heldCount, past: past, ids: ids.copy())
      #expect(isKept, "seed \(seed)")
      for batch in batches[next...] {
        let outcomes = try loaded.apply(bytes: batch.records, count: batch.count)
        #expect(outcomes == batch.outcomes, "seed \(seed)")
      }
      #expect(loaded.digest == ledger.digest, "seed \(seed)")
    }
  }

  /// Lists of payments that a client sends again, in which some are new.
  @Test func `payments of a list that the log has are found before they are logged`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: seed)
    let isKept = ledger.keep(newest: 50, past: past, ids: ids)
    #expect(isKept && ledger.oldTransactions == nil)
    let drafts = try stream(3000, &random)
    for first in stride(from: 0, to: drafts.count, by: 30) {
      let bytes = records(Array(drafts[first..<first + 30]))
      past.state.withLock { $0.add(ledger.lastSequence.next, bytes, count: 30) }
      _ = try ledger.apply(bytes: bytes, count: 30)
      past.state.withLock { $0.searchable = ledger.lastSequence }
    }
    let old = ledger.oldTransactions
    let files = try #require(old)
    for share in [0, 1, 50, 100] {
      let list = try (0..<400).map { number in
        Int.random(in: 0..<100, using: &random) < share
          ? drafts[Int.random(in: 0..<2500, using: &random)]
          : try draft("new-\(share)-\(number)", "1.00", "a", "b")
      }
      let submission = SubmittedRecords(list)
      // One in a hundred is about the limit, so either answer is right.
      if share > 1 { #expect(files.mayHaveMany(of: submission), "seed \(seed)") }
      let found =
        try files.search(for: submission.identities[..<150])
        + files.search(for: submission.identities[150...])
      let expected = try list.enumerated().compactMap { place, draft in
        let known = try ledger.precheck(draft)
        return known == .new ? nil : KnownPayment(place: place, known: known)
      }
      #expect(found.map(\.place) == expected.map(\.place), "seed \(seed)")
      #expect(found.map(\.known) == expected.map(\.known), "seed \(seed)")
      let rest = submission.without(found.map(\.place))
      let places = Set(found.map(\.place))
      let left = list.indices.filter { !places.contains($0) }.map { list[$0] }
      #expect(rest == SubmittedRecords(left), "seed \(seed)")
    }
  }

  @Test func `a new id causes no search of the log`() throws {
    var random = SeededGenerator(seed: 3)
    let past = Past()
    var ledger = LedgerState(seed: 9)
    let isKept = ledger.keep(newest: 500, past: past, ids: IDFilesInMemory())
    #expect(isKept)
    for _ in 0..<200 {
      let drafts = try (0..<100).map { _ in
        try draft(
          TransactionID(high: random.next(), low: random.next()).text, "1.00", "a", "b")
      }
      _ = try ledger.apply(drafts)
      past.state.withLock { $0.searchable = ledger.lastSequence }
    }
    #expect(ledger.oldTransactionCount > 18_000 && ledger.recentTransactionCount < 1200)
    #expect(past.state.withLock { $0.questionCount } == 0)
  }

  @Test func `a ledger whose files are missing or damaged is not used`() throws {
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 10, past: past, ids: ids)
    #expect(isKept)
    for number in 0..<60 {
      _ = try ledger.apply(
        (0..<4).map { position in try draft("p-\(number)-\(position)", "1.00", "a", "b") })
      past.state.withLock { $0.searchable = ledger.lastSequence }
    }
    let pieces = ledger.pieces()
    func isUsable(_ ids: IDFilesInMemory) throws -> Bool {
      var loaded = try LedgerState(pieces: pieces)
      return loaded.keep(newest: 10, past: past, ids: ids)
    }
    #expect(try isUsable(ids.copy()))
    #expect(try !isUsable(IDFilesInMemory()))
    for range in ids.ranges() where range.upperBound.rawValue < 180 {
      let copy = ids.copy()
      copy.remove(range)
      #expect(try !isUsable(copy))
      let damaged = ids.copy()
      damaged.change(range) { bytes in bytes[bytes.count - 90] ^= 1 }
      #expect(try !isUsable(damaged))
    }
    var other = LedgerState(seed: 5)
    let isOtherKept = other.keep(newest: 10, past: past, ids: ids)
    #expect(isOtherKept && ids.ranges().isEmpty)
  }

  @Test func `a damaged page is noticed, and its file is removed`() throws {
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 10, past: past, ids: ids)
    #expect(isKept)
    for number in 0..<60 {
      _ = try ledger.apply([try draft("p-\(number)", "1.00", "a", "b")])
      past.state.withLock { $0.searchable = ledger.lastSequence }
    }
    let range = try #require(ids.ranges().first)
    ids.change(range) { $0[3] ^= 1 }
    let id = try TransactionID(validating: "p-0")
    #expect(throws: TransactionHistoryError.idFile(.damaged)) { try ledger.lookup(id) }
    #expect(!ids.ranges().contains(range))
  }

  /// Without an end, every later merge or filter would fail, and the ledger's memory would grow.
  @Test func `damage that only a merge or a new filter meets stops the ledger`() throws {
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 10, past: past, ids: ids)
    #expect(isKept)
    var damaged: [ClosedRange<EventSequence>] = []
    // Ids that ascend with time are never searched for.
    let error = #expect(throws: LedgerError.self) {
      for number in 1...1000 {
        let id = TransactionID(high: UInt64(number) << 16, low: 1)
        _ = try ledger.apply([try draft(id.text, "1.00", "a", "b")])
        past.state.withLock { $0.searchable = ledger.lastSequence }
        guard number == 100 else { continue }
        damaged = ids.ranges()
        for range in damaged { ids.change(range) { $0[3] ^= 1 } }
      }
    }
    #expect(error == .idFileUnreadable && !damaged.isEmpty)
    #expect(!ids.ranges().contains(where: damaged.contains))
  }

  /// Many ids in large files, which are merged several times, with and without a snapshot between
  /// them.
  @Test(arguments: [0, 40_000])
  func `every old id is found in large files, and hardly any new one is searched for`(
    savedCount: Int
  ) throws {
    let seed = UInt64(savedCount + 1)
    var random = SeededGenerator(seed: seed)
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: seed)
    let isKept = ledger.keep(newest: 4000, past: past, ids: ids)
    #expect(isKept)
    var sample: [(id: TransactionID, lookup: TransactionLookup)] = []
    var all: [TransactionID] = []
    for number in 0..<400 {
      let drafts = try (0..<250).map { _ in
        try draft(TransactionID(high: random.next(), low: random.next()).text, "1.00", "a", "b")
      }
      let (first, bytes) = (ledger.lastSequence.next, records(drafts))
      _ = try ledger.apply(bytes: bytes, count: drafts.count)
      past.state.withLock { state in
        state.add(first, bytes, count: drafts.count)
        state.searchable = ledger.lastSequence
      }
      all += drafts.map(\.id)
      for draft in [drafts[0], drafts[128]] {
        sample.append((draft.id, try ledger.lookup(draft.id)))
      }
      if savedCount == (number + 1) * 250 { ids.saved(through: ledger.lastSequence) }
    }
    #expect(past.state.withLock { $0.questionCount } == 0, "seed \(seed)")
    #expect(ledger.oldTransactionCount > 90_000 && ids.ranges().count <= 11)
    var pageCounts: [Int] = []
    for (id, lookup) in sample {
      let before = ids.readCount
      let found = try ledger.lookup(id)
      #expect(found == lookup, "seed \(seed): \(id.text)")
      pageCounts.append(ids.readCount - before)
    }
    // With the read of the log, these are 4 as a rule.
    #expect(pageCounts.sorted()[sample.count / 2] <= 3, "seed \(seed): \(ids.ranges())")
    #expect(pageCounts.allSatisfy { $0 < 16 }, "seed \(seed): \(ids.ranges())")
    var searchCount = 0
    for _ in 0..<20_000 {
      let id = TransactionID(high: random.next(), low: random.next())
      if case .search = ledger.recallLookup(id) { searchCount += 1 }
      #expect(try ledger.lookup(id) == .unknown, "seed \(seed)")
    }
    #expect(searchCount < 20_000 / 25, "seed \(seed)")
    // A start makes the filter anew, in two halves.
    var started = try LedgerState(pieces: ledger.pieces())
    _ = started.keep(newest: 4000, past: past, ids: ids)
    let lost = all.count {
      if case .known(.unknown) = started.recallLookup($0) { true } else { false }
    }
    #expect(lost == 0, "seed \(seed)")
    for (bits, percent) in [(8, 4), (4, 18), (2, 43), (1, 66)] {
      var small = try LedgerState(pieces: ledger.pieces())
      let byteCount = Int(ledger.oldTransactionCount) * bits / 8
      _ = small.keep(newest: 4000, past: past, ids: ids, filterByteCountMax: byteCount)
      func isSuspected(_ id: TransactionID) -> Bool {
        if case .known(.unknown) = small.recallLookup(id) { false } else { true }
      }
      let new = (0..<10_000).map { _ in TransactionID(high: random.next(), low: random.next()) }
      let (falseCount, hasAll) = (new.count(where: isSuspected), all.allSatisfy(isSuspected))
      #expect(falseCount < 100 * percent && hasAll, "seed \(seed), \(bits) bits")
    }
    // All ids of the files are searched for in their pages if there is no room for filters.
    var loaded = try LedgerState(pieces: ledger.pieces())
    let isLoadedKept = loaded.keep(newest: 4000, past: past, ids: ids, filterByteCountMax: 10)
    #expect(isLoadedKept)
    for (id, lookup) in sample.prefix(200) { #expect(try loaded.lookup(id) == lookup) }
    guard case .search = loaded.recallLookup(TransactionID(high: 1, low: 2)) else {
      Issue.record("a ledger without a filter must search for every id")
      return
    }
  }

  @Test func `payments go on if no file can be written, and it is tried again`() throws {
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 20, past: past, ids: ids)
    #expect(isKept)
    ids.fail(3)
    for number in 0..<200 {
      _ = try ledger.apply([try draft("p-\(number)", "1.00", "a", "b")])
      past.state.withLock { $0.searchable = ledger.lastSequence }
      if number == 50 { #expect(ledger.recentTransactionCount == 51 && ids.failureCount > 0) }
    }
    #expect(ids.failureCount == 3 && ledger.recentTransactionCount < 60)
  }

  /// Applies payments with the given numbers, one at a time. Returns the most that were in memory.
  @discardableResult
  private func pay(_ numbers: Range<Int>, _ ledger: inout LedgerState, _ past: Past) throws -> Int {
    var heldCountMax = 0
    for number in numbers {
      _ = try ledger.apply([try draft("p-\(number)", "1.00", "a", "b")])
      past.state.withLock { $0.searchable = ledger.lastSequence }
      heldCountMax = max(heldCountMax, ledger.recentTransactionCount)
    }
    return heldCountMax
  }

  @Test func `files stay few on a disk with little room, and become few again after none`() throws {
    let (past, ids) = (Past(), IDFilesInMemory())
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 20, past: past, ids: ids)
    ids.freeByteCount = 1 << 20
    try pay(0..<1000, &ledger, past)
    #expect(isKept && ids.ranges().count <= 11)
    ids.freeByteCount = 0
    try pay(1000..<1300, &ledger, past)
    #expect(ids.ranges().count > 20)
    ids.freeByteCount = 1 << 40
    try pay(1300..<1400, &ledger, past)
    #expect(ids.ranges().count <= 11)
  }

  @Test func `a replay waits for a slow disk instead of using more memory`() throws {
    let ids = IDFilesInMemory { work in
      DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(50), execute: work)
    }
    let past = Past()
    var ledger = LedgerState(seed: 4)
    let isKept = ledger.keep(newest: 20, past: past, ids: ids)
    ledger.waitsForFiles = true
    let heldCountMax = try pay(0..<300, &ledger, past)
    #expect(isKept && heldCountMax <= 60)
  }
}

extension LedgerState {
  mutating func applied(
    _ bytes: [UInt8], _ count: Int
  ) throws(LedgerError) -> [Outcome] {
    var outcomes: [Outcome] = []
    try apply(
      firstSequence: lastSequence.next, count: UInt64(count), records: bytes.span.bytes,
      batchHash: Digest256Hasher.digest(bytes.span.bytes), outcomes: &outcomes)
    return outcomes
  }
}
