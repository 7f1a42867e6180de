package import Bytes
package import HybridTime
// Whoever uses the ledger also uses its records.
package import LedgerRecords

/// The deterministic ledger: double entry over 128-bit balances; each transaction id is applied
/// once.
///
/// The outcome of every event is a pure function of the events before it. The same batches give the
/// same ``digest`` on every node. The ledger may hold gigabytes, so it cannot be copied: store it
/// in a `~Copyable` struct or a final class, and pass it on by `consuming`. After
/// ``apply(_:records:outcomes:)`` fails midway, all further calls fail: rebuild the ledger from the
/// log.
package struct LedgerState: ~Copyable, Sendable {
  /// Highest event number: a transaction entry has 55 bits for it.
  package static let sequenceMax = EventSequence(1 << 55 - 1)
  /// How many ids before its turn an id's memory is requested, in a snapshot or a filter: early
  /// enough for the memory to answer, late enough for the first-level cache to keep it.
  static let lookahead = 16
  /// Number of events that go through each step together. What a step has read is still in the
  /// first-level cache for the next one.
  static let roundEventCount = 32

  /// Where the ledger is between two batches.
  enum Phase {
    /// The next batch may be prepared.
    case idle
    /// This batch is decoded and checked, and must be applied next.
    case prepared(BatchContext)
    /// A batch could not be decoded. The ledger must be rebuilt from the log.
    case broken

    var isIdle: Bool { if case .idle = self { true } else { false } }
  }

  /// With a field of this type, the compiler passes a ledger only by its address. Otherwise it
  /// copies all fields for a call, and takes seconds to check each function that borrows a ledger.
  private let staysInMemory: (any Sendable)? = nil
  var transactions: TransactionTable
  /// The transactions that are no longer in ``transactions``.
  var old = OldTransactions()
  /// The entries of the old ids in the current or last batch.
  var pastAnswers: [TransactionEntry] = []
  /// The log with the details of old transactions; nil if all stay in memory.
  var past: (any TransactionHistory)?
  /// Approximate number of transactions to keep in memory.
  var recentCount = LedgerState.recentCountDefault
  /// Whether older ones are forgotten: see ``keep(onlyNewest:)``.
  var forgets = false
  /// In a report: number of transactions in a new file of ids. Nil in a node.
  var reportFileCount: Int?
  /// Whether applying waits if files of ids are not written fast enough. That bounds the memory.
  /// It must be false while clients wait for payments.
  package var waitsForFiles = false
  /// Events until a file of old ids is written again after a failure.
  var eventsToRest = 0
  var accounts: AccountTable
  /// Sums up the ids for a ``StateComparison``; nil if there is none.
  var tally: IDTally?
  /// Numbers of recent ids, and of those among them that were not new by their time.
  var recentIDs: (count: Int, unorderedCount: Int) = (0, 0)
  var steps = StepTable()
  /// Whether ended steps leave ``steps`` when their results and keys are in files.
  var evictsSteps = false
  /// Number of holds that have ended since this ledger was created or loaded, by ``HoldState``.
  var endedHoldCounts = [UInt64](repeating: 0, count: HoldState.allCases.count)
  /// Number of applied operations with a forced step, since the ledger was created or loaded.
  package internal(set) var forcedCount: UInt64 = 0
  /// The time of the current or last batch.
  var batchTime = BatchTime()
  /// Of the current batch: its earliest corrected time, and the number of movements before it.
  var batchStart: (time: Int64, movementCount: UInt64)?
  /// The originals of the current or last batch that were read from files.
  var originals: [TransactionKey: Original] = [:]
  /// The expiries of the current or last batch.
  var expiries: [HoldExpiry] = []
  /// The entries and rejections of all events.
  var results = LedgerResults()
  /// What the open segment has used of the ledger before it; nil if that is not noted.
  var used: UsedFacts?
  /// Whether ``used`` is not nil, cached for the loop over steps.
  var notesUse: Bool = false
  /// Nil unless this ledger was made from claims.
  var claimed: ClaimedPayments?
  /// What it then lacks.
  var hidden = HiddenFacts()
  /// The currencies whose decimals their first account or their definition has fixed.
  package internal(set) var currencyList = CurrencyList()
  /// By currency, all that was ever moved or held in it, without the amounts that are narrow.
  var turnovers: [Currency: Int128] = [:]
  private(set) var phase = Phase.idle
  /// The cluster's members and policy, as set by the events so far.
  package internal(set) var cluster = ClusterFacts()
  /// Changes to ``cluster`` by the current or last batch. They take effect after their batch.
  var changes: [(offset: Int, event: any EventContent)] = []
  /// The decoded events of the current or last batch.
  var decoded = FlatStorage<DecodedEvent>(capacity: 64)
  /// The account names of those payments among them that have no account numbers.
  var names = FlatStorage<PartyNames>(capacity: 64)
  /// The indexes of those among them whose ids are not new by their time.
  var suspects = FlatStorage<UInt32>(capacity: 64)
  /// The operations among them that have an envelope.
  var operations = FlatStorage<DecodedOperation>()
  /// Their steps.
  var decodedSteps = FlatStorage<DecodedStep>()
  /// Most steps with entries that these can make.
  package internal(set) var stepCountMax = 0
  /// Memory for the next batch's operations.
  private var sparePending: PendingOperation? = PendingOperation()
  /// The hash of the batch in ``decoded``, if that was decoded ahead and has not been used since.
  var decodedAhead: Digest256?
  /// The small batches that were decoded ahead.
  var run = DecodedRun()
  /// A copy of the records of a small batch, with ``UsualPayment/slackByteCount`` further bytes.
  var padded = FlatStorage<UInt8>()

  /// Gets the applied batches of a ledger that keeps results, if it is set.
  package var queue: DecodedBatchQueue?

  /// Collects the search keys of payments.
  var collector = SearchKeyCollector()

  /// Deliberate faults for the simulator; empty everywhere else.
  let canary: LedgerCanary

  /// Number of events by outcome.
  package internal(set) var counts = LedgerCounts()
  /// Number of operations since this ledger was created or loaded.
  var operationCounts = OperationCounts()
  /// Which entries ``entries`` gets.
  package var listing = EntryListing.none
  /// The entries that the last batch made, in order, each with the number of its account.
  package internal(set) var entries: [(account: Int, entry: Entry)] = []
  /// The last event of the batch that ``entries`` belong to, if that is not the last batch.
  var recalledThrough: EventSequence?
  /// The last event applied; zero before the first.
  package internal(set) var lastSequence = EventSequence.zero
  /// Running digest of all batches, their outcomes and the resulting balances.
  package internal(set) var digest = Digest256.zero

  /// An empty ledger.
  ///
  /// `seed` determines positions in the hash tables and affects no result. If clients choose names
  /// and ids, use a random seed, so that no client can force collisions.
  package init(seed: UInt64, canary: LedgerCanary = []) {
    self.canary = canary
    transactions = TransactionTable(seed: seed)
    accounts = AccountTable(NameHasher(seed: seed))
  }

  /// A ledger with the accounts, outcomes and transactions of another one, see ``image()``.
  init(imageOf other: borrowing LedgerState) {
    precondition(other.phase.isIdle)
    canary = other.canary
    transactions = TransactionTable(sharing: other.transactions)
    old = other.old.image()
    accounts = other.accounts.copy()
    steps = other.steps.image()
    results = other.results.copy()
    (currencyList, turnovers) = (other.currencyList, other.turnovers)
    cluster = other.cluster
    counts = other.counts
    lastSequence = other.lastSequence
    digest = other.digest
  }

  /// The currencies of ``currencyList``, ascending.
  package var currencies: [Currency] { currencyList.all }

  /// Number of accounts. A name with two currencies counts twice.
  package var accountCount: Int { accounts.count }

  /// Applies one batch and appends one outcome per event to `outcomes`.
  ///
  /// `records` are the batch's uncompressed records.
  package mutating func apply(
    _ batch: BatchContext, records: borrowing RawSpan, outcomes: inout [Outcome]
  ) throws(LedgerError) {
    try prepare(batch, records: records)
    applyPrepared(records: records, outcomes: &outcomes)
    if steps.spill?.isUnreadable == true {
      phase = .broken
      throw .idFileUnreadable
    }
    if tally != nil { tallyIDs(of: batch, records, outcomes.suffix(decoded.count)) }
  }

  /// Decodes a batch that will probably be the next one, so that applying it takes less time. It
  /// changes no result: any other batch may follow instead, and a fault in this one is reported
  /// when it is applied.
  package mutating func decodeAhead(
    count: UInt64, records: borrowing RawSpan, batchHash: Digest256
  ) {
    guard phase.isIdle else { return }
    let isDecoded = (try? gather(records, lastSequence.next.rawValue, count: count)) != nil
    decodedAhead = isDecoded ? batchHash : nil
  }

  /// Decodes a batch and checks everything that could prevent applying it; changes nothing in the
  /// ledger. After ``LedgerError/pastUnreadable(segment:)`` and ``LedgerError/mustReadFiles`` the
  /// call may be repeated. `stepsLeft`: nil if the calling thread may take long. Otherwise it
  /// waits for no file, and the batch's operations may make at most so many steps.
  package mutating func prepare(
    _ batch: BatchContext, records: borrowing RawSpan, stepsLeft: Int? = nil
  ) throws(LedgerError) {
    guard phase.isIdle else { throw .broken }
    guard !old.isDamaged else { throw .idFileUnreadable }
    if old.isIncomplete { try completeIDs() }
    guard batch.firstSequence == lastSequence.next else {
      throw .sequenceGap(expected: lastSequence.next, found: batch.firstSequence)
    }
    guard batch.count <= Self.sequenceMax.rawValue - lastSequence.rawValue else {
      throw .sequenceBeyondLimit(batch.firstSequence)
    }
    if decodedAhead.take() != batch.hash, !takeFromRun(batch, records: records) {
      do { try gather(records, batch.firstSequence.rawValue, count: batch.count) } catch {
        phase = .broken
        throw error
      }
    }
    guard stepCountMax <= stepsLeft ?? .max else { throw .mustReadFiles }
    let readsFiles = stepsLeft == nil
    noteIDs(in: records, at: batch.stamp)
    // If this fails, the same batch can be applied later: its ids may be noted twice.
    try resolveOld(in: records, readsFiles: readsFiles)
    try resolveOriginals(in: records, readsFiles: readsFiles)
    try noteUse(in: records)
    phase = .prepared(batch)
  }

  /// Applies the batch that `prepare` has just decoded.
  package mutating func applyPrepared(records: borrowing RawSpan, outcomes: inout [Outcome]) {
    guard case .prepared(let batch) = phase else {
      preconditionFailure("call prepare() before applyPrepared()")
    }
    let (firstSequence, count) = (batch.firstSequence, batch.count)
    if results.isKept {
      if batch.startsSegment {
        if waitsForFiles { results.finishWriting() }
        endSegment()
      }
      results.noteTimes(of: batch, records, expiries)
      results.rows.reserve(keyCount: accounts.count + 1)
      beginPostings()
    }
    beginBatch()
    takeTime(of: batch.stamp)
    batchStart = (batch.correctedMin, movementCount)
    var accumulator = OutcomeAccumulator()
    let offset = outcomes.count
    outcomes.append(contentsOf: repeatElement(Outcome(.applied), count: decoded.count))
    prefetchRound(from: 0)
    let usualCount: Int =
      decoded.count < Self.roundEventCount ? settleUsual(0..<decoded.count, &accumulator) : 0
    if usualCount < decoded.count {
      settleRounds(from: usualCount, in: records, &accumulator, &outcomes)
    } else if collector.isCollecting {
      collectNames(0..<usualCount, in: records)
    }
    results.outcomes.hashPending(isKept: results.isKept)
    keepStatedPayments(outcomes[offset...], in: records)
    if collector.isCollecting {
      collector.endBatch(decoded.elements, from: firstSequence, in: records)
    }
    cluster.bookings = bookings(through: EventSequence(lastSequence.rawValue + count))
    batchStart = nil
    for change in changes {
      change.event.change(
        &cluster, at: EventSequence(firstSequence.rawValue + UInt64(change.offset)))
    }
    lastSequence = EventSequence(lastSequence.rawValue + count)
    digest = accumulator.digest(
      after: digest, batchHash: batch.hash, firstSequence: firstSequence, count: count)
    phase = .idle
    steps.tidy()
    steps.spillOldest()
    let workCount = decoded.count - operations.count + stepCountMax
    age(workCount)
    ageSteps(workCount)
  }

  /// Applies the decoded events from `start` on, which lies in the first round. The last
  /// `outcomes` are those of the batch.
  @inline(never)
  private mutating func settleRounds(
    from start: Int, in records: borrowing RawSpan, _ accumulator: inout OutcomeAccumulator,
    _ outcomes: inout [Outcome]
  ) {
    var pending: PendingOperation = sparePending.take() ?? PendingOperation()
    let offset: Int = outcomes.count - decoded.count
    for first in stride(from: 0, to: decoded.count, by: Self.roundEventCount) {
      let end = min(first + Self.roundEventCount, decoded.count)
      prefetchRound(from: end)
      var index = max(first, start)
      while index < end {
        if decoded[index].parties.numbers != nil { index = settleUsual(index..<end, &accumulator) }
        guard index < end else { break }
        outcomes[offset + index] = settle(index, in: records, &pending, &accumulator)
        index += 1
      }
      if collector.isCollecting { collectNames(first..<end, in: records) }
    }
    sparePending = consume pending
  }

  /// The recent bookings, with those of the current batch up to its latest event.
  func bookings(through sequence: EventSequence) -> RecentBookings? {
    var bookings: RecentBookings? = cluster.bookings
    if let batchStart, movementCount != batchStart.movementCount {
      bookings?.note(time: batchStart.time, at: sequence)
    }
    return bookings
  }

  /// Forgets what the last batch made.
  mutating func beginBatch() {
    results.outcomes.beginBatch()
    recalledThrough = nil
    entries.removeAll(keepingCapacity: true)
  }

  /// Requests the places of the ids of the round of events from `first` on.
  ///
  /// Why many at once: the processor waits for the translation of an address, often to a page that
  /// is not in the TLB, but it translates several at the same time. (`mutating` only because
  /// otherwise the compiler copies the whole ledger's variables for the call.)
  private mutating func prefetchRound(from first: Int) {
    let events = UnsafeBufferPointer(
      rebasing: decoded.elements[first...].prefix(Self.roundEventCount))
    for event in events { transactions.prefetch(event.position) }
    transactions.prefetchInsertions(after: Self.roundEventCount)
  }
}
