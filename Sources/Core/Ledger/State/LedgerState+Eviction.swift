import LedgerRecords
import Bytes
import HybridTime

extension LedgerState {
  /// The ledger as it is now, to be written on another thread while this one goes on.
  ///
  /// Accounts are copied, 128 to 160 bytes and the name of each. Transactions and outcomes are
  /// shared. An image finds no transaction by its id, and no account by its name.
  package func image() -> LedgerState { LedgerState(imageOf: self) }

  /// Transactions that may be removed from memory per applied event, so that no batch has to wait.
  private static let evictedPerEvent = 4
  /// Default number of transactions to keep in memory: 2 Mi.
  package static let recentCountDefault = 2 << 20
  /// Default limit for the filters of old ids, bytes: enough for 300 million ids.
  package static let filterByteCountDefault = 512 << 20
  /// Most transactions in a new file of ids.
  private static let fileTransactionCountMax = 2 << 20

  /// From now on, keeps the newest `recentCount` transactions in memory. The ids of older ones are
  /// in the files of `storage`, their details in `past`. The filters of the files take at most
  /// `filterByteCountMax` bytes. `expectedCount`: how many ids the files will have, if known.
  ///
  /// With `log`, a ledger that already keeps results makes missing and damaged files again: see
  /// ``completeIDs()``. Otherwise this returns false if the ledger is from a snapshot and needs
  /// such files. Then it must not be used. Precondition: `past` is the log that this ledger is
  /// built from.
  package mutating func keep(
    newest recentCount: Int, past: any TransactionHistory, ids storage: any DerivedFileStorage,
    filterByteCountMax: Int = LedgerState.filterByteCountDefault, expectedCount: UInt64 = 0,
    log: RecordReader? = nil
  ) -> Bool {
    precondition(recentCount > 0)
    self.recentCount = recentCount
    self.past = past
    var repair: IDRepair?
    if let log, let kept = results.storage, evictsSteps {
      repair = IDRepair(log: log, ids: storage, results: kept, seed: transactions.seed)
      repair?.know(results.sealed)
    }
    return old.open(
      storage, seed: transactions.seed, last: lastSequence, filterByteCountMax: filterByteCountMax,
      expectedCount: expectedCount, repair: repair)
  }

  /// Makes the files of old ids again that were missing or damaged when they were opened. Call it
  /// before any look-up, once the log can be read. The first batch does it too.
  package mutating func completeIDs() throws(LedgerError) {
    do { try old.complete() } catch { throw LedgerError(error) }
  }

  /// From now on, keeps the newest `recentCount` transactions and forgets older ones. This is
  /// enough while all ids ascend with time (`EvictedIDs`), and takes little time and memory.
  ///
  /// A batch with an id that may be a forgotten one is refused with ``LedgerError/mustReadFiles``.
  /// The caller must then rebuild a ledger that keeps all ids. Do not look up ids in this one.
  /// Precondition: it is empty.
  package mutating func keep(onlyNewest recentCount: Int) {
    precondition(recentCount > 0 && lastSequence == .zero && past == nil)
    self.recentCount = recentCount
    forgets = true
  }

  /// From now on, reads the payments that are refunded from `past`. All ids stay in memory.
  package mutating func readOriginals(from past: any TransactionHistory) {
    (self.past, recentCount) = (past, Int(UInt32.max))
  }

  /// From now on, writes files of `count` ids, and waits for one when the next one is due. So the
  /// memory is bounded also with a slow disk. For reports: a node must not wait.
  package mutating func awaitFiles(of count: Int) {
    reportFileCount = count
    waitsForFiles = true
  }

  /// Bytes of a payment of the usual size in a log file, which is compressed.
  package static let eventByteCount: UInt64 = 40

  /// Like ``reserve(_:)`` for the events of a log file with a length of `byteCount`.
  package mutating func reserve(forFileOf byteCount: Int) {
    reserve(UInt64(byteCount) / Self.eventByteCount)
  }

  /// Most transactions that ``reserve(_:)`` makes room for, because the number of events may come
  /// from a log that nobody has checked yet.
  private static let reservedCountMax = 64 << 20

  /// Makes room for the transactions of about `eventCount` events, so that the ledger need not grow
  /// while it applies them. Does nothing if it has applied some already.
  package mutating func reserve(_ eventCount: UInt64) {
    // With room for twice as many, the slots of forgotten ones are freed less often.
    let usedCount =
      forgets ? 2 * recentCount : past == nil ? .max : recentCount + 2 * (reportFileCount ?? 0)
    let countMax = min(usedCount, Self.reservedCountMax)
    transactions.reserve(Int(min(eventCount, UInt64(countMax))))
  }

  /// The transactions that are no longer in memory; nil if there are none.
  package var oldTransactions: OldTransactionFiles? {
    guard let past, old.evictedThrough > .zero else { return nil }
    return old.now(
      in: past, seed: transactions.seed, onlyOldest: canary.contains(.searchesWrongFile))
  }

  /// Number of transactions kept completely in memory.
  package var recentTransactionCount: Int { transactions.count }

  /// Number of transactions whose ids are in files.
  package var oldTransactionCount: UInt64 { old.count }

  /// Whether the log has an operation of a client, applied or not.
  package var hasOperations: Bool { transactions.count > 0 || old.evictedThrough > .zero }

  /// Moves the oldest transactions to files, in small parts in proportion to `workCount` applied
  /// events and steps.
  mutating func age(_ workCount: Int) {
    let crowding = crowdingIDCount
    var excess = max(transactions.count - recentCount, crowding)
    guard excess > 0 else { return }
    if forgets { return evict(excess, through: lastSequence) }
    guard let past else { return }
    if waitsForFiles, crowding > 0 || excess > 2 * minimumForFile { old.awaitWriting() }
    if !old.continueWriting() { eventsToRest = minimumForFile }
    eventsToRest = max(0, eventsToRest - workCount)
    let (covered, countBefore) = (old.coveredThrough, transactions.count)
    evict(min(excess, workCount * Self.evictedPerEvent), through: covered)
    excess -= countBefore - transactions.count
    let least = crowding > 0 ? 1 : minimumForFile
    guard !old.isWriting, eventsToRest == 0, excess >= least else { return }
    let first = transactions.recent.count(through: covered)
    let last = min(
      transactions.recent.count(through: past.searchableThrough), excess,
      first + (reportFileCount ?? Self.fileTransactionCountMax))
    guard last - first >= least else { return }
    let end = transactions.recent.count(through: transactions.recent.entry(at: last - 1).sequence)
    old.write(transactions.recent, first..<end, seed: transactions.seed)
  }

  /// Removes about `countMax` of the oldest transactions from memory, none after event `last`. All
  /// entries of one event go together.
  private mutating func evict(_ countMax: Int, through last: EventSequence) {
    var left = countMax
    while true {
      let (oldest, end) = (transactions.recent.oldest, left > 0 ? last : old.evictedThrough)
      let evicted = oldest.prefix(max(left, 1)).prefix { $0.sequence <= end }
      guard let newest = evicted.last else { break }
      old.evictedThrough = newest.sequence
      left -= evicted.count
      transactions.removeOldest(evicted.count)
    }
  }

  /// Fewest transactions in a new file of ids.
  private var minimumForFile: Int { reportFileCount ?? max(16, recentCount / 4) }

  /// How far the time in an id may be ahead of its batch and still count as the present.
  private static let aheadMillisecondsMax: Int64 = 1000
  /// The ids in memory are noted in so many parts.
  private static let keptPartCount = 16

  /// Notes the times of the batch's ids, and fills ``suspects``.
  @inline(never)
  mutating func noteIDs(in records: borrowing RawSpan, at stamp: Stamp) {
    let milliseconds = stamp.correctedNanoseconds / 1_000_000 + Self.aheadMillisecondsMax
    let (present, evicted) = (UInt64(clamping: milliseconds) << 16, old.evictedIDs)
    var (ids, count) = (EvictedIDs(), 0)
    suspects.removeAll()
    suspects.grow(toHold: decoded.count + 1)
    for (index, event) in decoded.elements.enumerated() where event.hasID {
      let time: IDTime? = event.idTime(in: records)
      if let time { ids.insert(time, present: present) }
      count += 1
      suspects.appendWithinCapacity(UInt32(truncatingIfNeeded: index), if: evicted.mayContain(time))
    }
    noteFilterUse(by: suspects.count, of: count)
    old.note(ids, from: lastSequence.next, eventCount: recentCount / Self.keptPartCount)
  }

  /// Searches the files for all ids of the batch that may be old, before the ledger changes. If it
  /// must not read files (`readsFiles`), throws ``LedgerError/mustReadFiles`` instead.
  mutating func resolveOld(
    in records: borrowing RawSpan, readsFiles: Bool
  ) throws(LedgerError) {
    pastAnswers.removeAll(keepingCapacity: true)
    guard old.evictedThrough > .zero, !canary.contains(.forgetsOldIDs) else { return }
    var files: OldTransactionFiles?
    var place: Int?
    for number in 0..<suspects.count {
      if number.isMultiple(of: Self.lookahead) {
        // Several at a time, for the same reason as in `prefetchRound`.
        for next in suspects.elements[number...].prefix(Self.lookahead) {
          old.prefetch(decoded[Int(next)].position)
        }
      }
      let index = Int(suspects[number])
      guard old.filterContains(decoded[index].position) else { continue }
      let event = decoded[index]
      guard transactions.locate(event.key, at: event.position).entry.isEmpty else { continue }
      guard readsFiles, !forgets else { throw .mustReadFiles }
      let id =
        event.id.isEmpty
        ? TransactionID(high: event.key.high, low: event.key.low)
        : TransactionID(stored: event.id.range, in: records)
      if files == nil { files = oldTransactions }
      let entry: TransactionEntry?
      do throws(TransactionHistoryError) {
        entry = try files?.entry(of: id, event.key, at: event.position, near: &place)
      } catch {
        throw LedgerError(error)
      }
      guard let entry, !entry.isEmpty else { continue }
      pastAnswers.append(entry)
      decoded[index].answer = Int32(pastAnswers.count)
    }
  }

  /// Reports that a snapshot with this image is durable.
  package func wasSaved() { old.wasSaved(through: lastSequence) }
}

extension LedgerError {
  init(_ error: TransactionHistoryError) {
    self =
      switch error {
      case .segment(let first): .pastUnreadable(segment: first)
      case .idFile: .idFileUnreadable
      }
  }
}
