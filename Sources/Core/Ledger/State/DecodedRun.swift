package import Bytes
import HybridTime
import LedgerRecords

/// Small batches that were decoded ahead of their turn.
///
/// A batch with one payment would wait for memory several times in a row: for the slot of each
/// account, the account, its name, and the slot of the id. Across a run of batches, these requests
/// overlap as they do within a large batch.
struct DecodedRun: ~Copyable {
  /// The maximum length of a batch's records.
  static var recordsByteCountMax: Int { 8 << 10 }
  /// The maximum number of batches.
  static var countMax: Int { 256 }

  /// Positions in the four lists.
  struct Marks: BitwiseCopyable {
    var event: Int = 0
    var name: Int = 0
    var operation: Int = 0
    var step: Int = 0
  }

  struct Batch: BitwiseCopyable {
    let hash: (UInt64, UInt64, UInt64, UInt64)
    let firstSequence: UInt64
    let stepCountMax: Int
    let start, end: Marks
  }

  var batches = FlatStorage<Batch>()
  /// The parts of all batches. The indexes and ranges in them count from their own batch, and no
  /// account has been looked up yet.
  var events = FlatStorage<DecodedEvent>()
  var names = FlatStorage<PartyNames>()
  var operations = FlatStorage<DecodedOperation>()
  var steps = FlatStorage<DecodedStep>()
  /// The number of batches that have had their turn, and of those whose memory was requested.
  var passedCount: Int = 0
  var prefetchedCount: Int = 0

  var end: Marks {
    Marks(event: events.count, name: names.count, operation: operations.count, step: steps.count)
  }
}

/// Decoding across batches. It changes no result: other batches may be applied instead, and a fault
/// is reported when its batch is applied.
extension LedgerState {
  /// Forgets the batches of the last run.
  package mutating func beginRun() {
    run.batches.removeAll()
    run.events.removeAll()
    run.names.removeAll()
    run.operations.removeAll()
    run.steps.removeAll()
    run.passedCount = 0
    run.prefetchedCount = 0
  }

  /// Decodes a batch that will probably be applied soon, after those that were added before it. A
  /// large batch, and one that changes the cluster or expires holds, is left for its turn.
  package mutating func addToRun(
    first: EventSequence, count: Int, records: borrowing RawSpan, batchHash: Digest256
  ) {
    guard phase.isIdle, (1..<Self.roundEventCount).contains(count),
      records.byteCount <= DecodedRun.recordsByteCountMax, run.batches.count < DecodedRun.countMax
    else { return }
    decodedAhead = nil
    do throws(LedgerError) {
      try gather(records, first.rawValue, count: UInt64(count), findsAccounts: false)
    } catch { return }
    guard changes.isEmpty, expiries.isEmpty else { return }
    let start: DecodedRun.Marks = run.end
    run.events.append(contentsOf: decoded.elements)
    run.names.append(contentsOf: names.elements)
    run.operations.append(contentsOf: operations.elements)
    run.steps.append(contentsOf: decodedSteps.elements)
    run.batches.append(
      DecodedRun.Batch(
        hash: batchHash.words, firstSequence: first.rawValue, stepCountMax: stepCountMax,
        start: start, end: run.end))
  }

  /// Makes a batch of the run the decoded one. Returns false if the run does not have it.
  mutating func takeFromRun(_ batch: BatchContext, records: borrowing RawSpan) -> Bool {
    let first: UInt64 = batch.firstSequence.rawValue
    while run.passedCount < run.batches.count, run.batches[run.passedCount].firstSequence < first {
      run.passedCount += 1
    }
    guard run.passedCount < run.batches.count, case let known = run.batches[run.passedCount],
      known.hash == batch.hash.words, known.end.event - known.start.event == batch.count
    else { return false }
    if run.prefetchedCount <= run.passedCount { prefetchRun() }
    run.passedCount += 1
    forgetDecoded()
    let start: DecodedRun.Marks = known.start
    let end: DecodedRun.Marks = known.end
    decoded.append(contentsOf: run.events.elements(start.event..<end.event))
    names.append(contentsOf: run.names.elements(start.name..<end.name))
    operations.append(contentsOf: run.operations.elements(start.operation..<end.operation))
    decodedSteps.append(contentsOf: run.steps.elements(start.step..<end.step))
    stepCountMax = known.stepCountMax
    findAccounts(namedFrom: 0, in: records)
    return true
  }

  /// Requests the memory that the next round of events will need.
  @inline(never)
  private mutating func prefetchRun() {
    let start: DecodedRun.Marks = run.batches[run.passedCount].start
    var end: DecodedRun.Marks = start
    run.prefetchedCount = run.passedCount
    while run.prefetchedCount < run.batches.count, end.event - start.event < Self.roundEventCount {
      end = run.batches[run.prefetchedCount].end
      run.prefetchedCount += 1
    }
    let parties: UnsafeBufferPointer<PartyNames> = run.names.elements(start.name..<end.name)
    prefetchAccounts(named: parties)
    for event in run.events.elements(start.event..<end.event) {
      transactions.prefetch(event.position)
      if old.evictedThrough > .zero { old.prefetch(event.position) }
    }
    for step in run.steps.elements(start.step..<end.step) { transactions.prefetch(step.position) }
    guard accounts.isLarge else { return }
    forEachLikelyAccount(named: parties) { number in
      accounts.prefetch(number)
      if results.isKept { results.rows.tails.prefetch(number + 1) }
    }
    guard results.isKept else { return }
    results.rows.reserve(keyCount: accounts.count + 1)
    forEachLikelyAccount(named: parties) { results.rows.prefetchEnd(key: $0 + 1) }
  }

  @inline(__always)
  private func forEachLikelyAccount(
    named parties: UnsafeBufferPointer<PartyNames>, _ body: (Int) -> Void
  ) {
    for pair in parties {
      if let number = accounts.likely(pair.sender.hash) { body(number) }
      if let number = accounts.likely(pair.receiver.hash) { body(number) }
    }
  }
}

extension Digest256 {
  @inline(__always)
  fileprivate var words: (UInt64, UInt64, UInt64, UInt64) {
    withBytes { $0.loadUnaligned(as: (UInt64, UInt64, UInt64, UInt64).self) }
  }
}
