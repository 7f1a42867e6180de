import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Synchronization
import Testing

/// New ids that begin with their time need no filter and no file.
@Suite struct AscendingIDTests {
  /// Applies payments in batches of 20. Both ledgers must give the same outcomes.
  private func apply(
    _ drafts: [PaymentDraft], to ledger: inout LedgerState, and forgetting: inout LedgerState,
    _ past: Past
  ) throws {
    for first in stride(from: 0, to: drafts.count, by: 20) {
      let bytes = records(Array(drafts[first..<first + 20]))
      past.state.withLock { $0.add(ledger.lastSequence.next, bytes, count: 20) }
      let outcomes = try ledger.applied(bytes, 20)
      #expect(try forgetting.applied(bytes, 20) == outcomes)
      past.state.withLock { $0.searchable = ledger.lastSequence }
    }
  }

  @Test(arguments: TimedForm.allCases)
  func `ids from the future do not spoil those that ascend`(_ form: TimedForm) throws {
    let past = Past()
    let ids = IDFilesInMemory()
    var ledger = LedgerState(seed: 9)
    var forgetting = LedgerState(seed: 9)
    forgetting.keep(onlyNewest: 50)
    let isKept = ledger.keep(newest: 50, past: past, ids: ids, filterByteCountMax: 0)
    let now = UInt64(stamp().correctedNanoseconds / 1_000_000)
    let times = [now + 60_000, now + 86_400_000, 1 << 48 - 1] + (now - 2000..<now)
    let drafts = try times.map { try draft(form.id(at: $0), "1.00", "a", "b") }
    let applied = Array(drafts[..<1000])
    let fresh = Array(drafts[1000...])
    try apply(applied, to: &ledger, and: &forgetting, past)
    var loaded = try LedgerState(pieces: ledger.image().pieces())
    let isLoaded = loaded.keep(newest: 50, past: past, ids: ids, filterByteCountMax: 0)
    #expect(isKept && isLoaded)
    for files in [ledger.oldTransactions, loaded.oldTransactions] {
      #expect(files?.mayHaveMany(of: SubmittedRecords(fresh)) == false)
      #expect(fresh.allSatisfy { files?.search(for: $0.id) == nil })
    }
    for (number, draft) in applied.enumerated() {
      let expected = TransactionLookup.applied(EventSequence(UInt64(number + 1)))
      #expect(try [ledger.lookup(draft.id), loaded.lookup(draft.id)] == [expected, expected])
    }
    for old in applied[..<5] {
      #expect(throws: LedgerError.mustReadFiles) { try forgetting.apply([old]) }
    }
  }

  /// A list is searched for in advance if it has more old ids than the filter suspects by mistake.
  @Test func `ids that ascend with time are known to be new without a filter`() throws {
    let past = Past()
    let ids = IDFilesInMemory()
    var ledger = LedgerState(seed: 9)
    var forgetting = LedgerState(seed: 9)
    forgetting.keep(onlyNewest: 50)
    let isKept = ledger.keep(newest: 50, past: past, ids: ids)
    let drafts = try (0..<3000).map {
      try draft(TransactionID(high: UInt64($0 / 3), low: UInt64($0)).text, "1.00", "a", "b")
    }
    try apply(Array(drafts[..<2000]), to: &ledger, and: &forgetting, past)
    let old = ledger.oldTransactions
    let files = try #require(old)
    let texts = try (0..<1000).map { try draft("new-\($0)", "1.00", "a", "b") }
    #expect(!files.mayHaveMany(of: SubmittedRecords(texts)))
    let fresh = Array(drafts[2001...])
    let mixed = Array(drafts[2001...] + drafts[..<1])
    #expect(!files.mayHaveMany(of: SubmittedRecords(fresh)))
    #expect(files.mayHaveMany(of: SubmittedRecords(mixed)))
    var loaded = try LedgerState(pieces: ledger.image().pieces())
    let isLoaded = loaded.keep(newest: 50, past: past, ids: ids, filterByteCountMax: 0)
    #expect(isKept && isLoaded && forgetting.recentTransactionCount == 50)
    let unfiltered = loaded.oldTransactions
    #expect(unfiltered?.mayHaveMany(of: SubmittedRecords(fresh)) == false)
    #expect(unfiltered?.mayHaveMany(of: SubmittedRecords(mixed)) == true)
    if case .search = loaded.recallLookup(drafts[2001].id) { Issue.record("a new id is searched") }
    for (number, draft) in drafts[..<2000].enumerated() {
      #expect(try loaded.lookup(draft.id) == .applied(EventSequence(UInt64(number) + 1)))
      do throws(LedgerError) {
        let outcomes = try forgetting.applied(records([draft]), 1)
        #expect(number >= 1950 && outcomes[0].code == .duplicate)
      } catch {
        #expect(number < 1950 && error == .mustReadFiles)
      }
    }
  }
}
