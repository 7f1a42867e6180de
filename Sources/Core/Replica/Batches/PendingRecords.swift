import LedgerRecords
import Bytes
import DequeModule
import HybridTime
import Raft

/// Records from clients of this node that this node's ledger has not applied yet.
///
/// They stay here, encoded, until this node's own ledger has applied them, so that they can be sent
/// again to a new leader. The transaction IDs make sending them again safe.
///
/// An applied event is found by its stamp: this node gives out each hybrid time once, in the order
/// of arrival.
struct PendingRecords {
  /// Records that a client sent together, and the submissions that wait for their results.
  struct Pending {
    /// For a payment that was sent alone, unless another one with its ID was pending then.
    let identity: SubmittedRecords.Identity?
    /// The stamp of the first record. Each further one has the next hybrid time.
    let stamp: Stamp
    /// The records, encoded as in the log.
    let records: [UInt8]
    /// Number of records.
    let count: Int
    /// Tokens of the waiting submissions. More than one if clients sent the same payment again.
    var tokens: [UInt64]
    /// The tick of their arrival.
    let takenTick: Int
    /// Whether the ledger knew none of them at their arrival.
    let isNew: Bool
    /// The tick at which they were last sent to a leader; nil if they were not sent. A payment that
    /// was never sent is not in the log.
    var sentTick: Int?
    /// How often they were sent to a leader.
    var sendCount = 0
    /// The result of each record, as far as known. Empty until some have one: as a rule all get
    /// theirs at once.
    var results: [SubmissionResult?] = []
    /// Number of records without a result.
    var openCount: Int
    /// Whether all outcomes so far are from batches that a matching leader has just committed.
    var isProved: Bool = true
    /// Those so far; nil if the client wants no entries.
    var decisions: [Decision]?

    /// The result of a record; nil if it is not known yet.
    func result(_ record: Int) -> SubmissionResult? { results.isEmpty ? nil : results[record] }
  }

  /// The place of one record.
  struct Place {
    /// Number of its submission in order of arrival.
    let number: Int
    /// Its position in the submission.
    let record: Int
  }

  private struct Slot {
    /// The hybrid time of the first record.
    let hybrid: HybridTimestamp
    let count: Int
    /// Nil when all records have a result.
    var pending: Pending?
  }

  /// In order of arrival, which is the order of their stamps. The first one is not finished.
  private var slots: Deque<Slot> = []
  /// Number of the first slot.
  private var firstNumber = 0
  /// Number of the first slot that may have to be sent to the leader.
  private var nextNumber = 0
  /// Payments that were sent alone, by ID.
  private var numbers: [TransactionID: Int] = [:]
  /// Number of records without a result.
  private(set) var count = 0
  /// Number of submissions with such records.
  private(set) var submissionCount = 0
  /// Number of those that want entries.
  private var wantingCount = 0
  /// Payments whose clients were answered "in doubt", with the term of that answer: a leader may
  /// have logged them, so they may still be applied.
  private(set) var doubts: [TransactionID: Term] = [:]
  /// ``doubts`` in order of age. Entries that ``doubts`` no longer has are dropped later.
  private var doubtsByAge: Deque<(id: TransactionID, term: Term)> = []

  /// Most entries of ``doubtsByAge``; the oldest are evicted.
  private static let doubtCountMax = 16_384

  /// Whether no record waits for its result.
  var isEmpty: Bool { slots.isEmpty }

  // MARK: Doubts

  /// Whether any client was answered "in doubt", and it is not known yet what became of it.
  var hasDoubts: Bool { !doubts.isEmpty }

  /// Whether an earlier request with this ID may still take effect.
  func isDoubtful(_ id: TransactionID) -> Bool { doubts[id] != nil }

  /// Records that a client was answered "in doubt".
  mutating func doubt(_ id: TransactionID, in term: Term) {
    guard doubts.updateValue(term, forKey: id) != term else { return }
    doubtsByAge.append((id, term))
    if doubtsByAge.count > Self.doubtCountMax { dropOldestDoubt() }
  }

  /// Ends the doubt about a payment that was applied.
  mutating func endDoubt(_ id: TransactionID) { doubts.removeValue(forKey: id) }

  /// Ends the doubts of earlier terms: an entry of `term` was applied, so everything that earlier
  /// leaders logged is applied or gone.
  mutating func endDoubts(before term: Term) {
    while let oldest = doubtsByAge.first, oldest.term < term { dropOldestDoubt() }
  }

  private mutating func dropOldestDoubt() {
    let oldest = doubtsByAge.removeFirst()
    // The client may have asked again in a later term.
    if doubts[oldest.id] == oldest.term { doubts.removeValue(forKey: oldest.id) }
  }

  // MARK: Submissions

  /// A payment that was sent alone and has no result yet.
  subscript(id: TransactionID) -> Pending? {
    numbers[id].flatMap { slots[$0 - firstNumber].pending }
  }

  /// Whether a record with this ID has no result yet, or was answered "in doubt".
  func lookup(_ id: TransactionID, alsoIn others: [[UInt8]]) -> PendingLookup {
    if numbers[id] != nil || isDoubtful(id) { return .known(true) }
    // As a rule all submissions are single payments, or there are few.
    guard submissionCount > numbers.count else { return PendingLookup(id, in: others) }
    return PendingLookup(
      id, in: others + slots.compactMap { $0.pending?.identity == nil ? $0.pending?.records : nil })
  }

  /// Adds records. Precondition: the stamp is later than all before. `stamped`: the records with
  /// that stamp. A single payment whose ID is already pending is kept like a list of one record.
  mutating func add(
    _ submission: Submission, stamp: Stamp, stamped: [UInt8], isNew: Bool, tick: Int
  ) {
    let records = submission.records
    let identity: SubmittedRecords.Identity? = records.identity.flatMap {
      numbers[$0.id] == nil ? $0 : nil
    }
    if let identity { numbers[identity.id] = firstNumber + slots.count }
    slots.append(
      Slot(
        hybrid: stamp.hybrid, count: records.count,
        pending: Pending(
          identity: identity, stamp: stamp, records: stamped,
          count: records.count, tokens: [submission.token], takenTick: tick,
          isNew: isNew, openCount: records.count,
          decisions: submission.wantsEntries ? [] : nil)))
    count += records.count
    if submission.wantsEntries { wantingCount += 1 }
    submissionCount += 1
  }

  /// Adds another waiting submission to a pending payment.
  mutating func join(_ id: TransactionID, token: UInt64) {
    guard let number = numbers[id] else { return }
    slots[number - firstNumber].pending?.tokens.append(token)
  }

  /// The record with this hybrid time; nil if it is not pending.
  func place(of hybrid: HybridTimestamp) -> Place? {
    let low = partition(slots.count) { slots[$0].hybrid <= hybrid }
    guard low > 0, let record = hybrid.distance(after: slots[low - 1].hybrid),
      record < slots[low - 1].count
    else { return nil }
    return Place(number: firstNumber + low - 1, record: record)
  }

  /// Number of records in the submission of `place`, from that place on.
  func recordCount(from place: Place) -> Int {
    slots[place.number - firstNumber].count - place.record
  }

  /// The hybrid times of the records whose clients want entries, ascending.
  var wantingEntries: [ClosedRange<HybridTimestamp>] {
    guard wantingCount > 0 else { return [] }
    return slots.compactMap {
      $0.pending?.decisions == nil ? nil : $0.hybrid...$0.hybrid.advanced(by: $0.count - 1)
    }
  }

  /// Keeps decisions for the answer to the submission of `place`.
  mutating func add(_ decisions: some Sequence<Decision>, at place: Place) {
    slots[place.number - firstNumber].pending?.decisions?.append(contentsOf: decisions)
  }

  /// Records that an outcome in the submission of `place` needs the leader's confirmation.
  mutating func requireConfirmation(at place: Place) {
    if place.number >= firstNumber { slots[place.number - firstNumber].pending?.isProved = false }
  }

  /// Records the results of consecutive records, the first of which is at `place`. Returns the
  /// submission with the results of all its records if they are known now, and removes it.
  mutating func settle(
    _ place: Place, _ results: ArraySlice<SubmissionResult>
  ) -> (pending: Pending, results: [SubmissionResult])? {
    let index = place.number - firstNumber
    guard index >= 0 else { return nil }
    if results.count == slots[index].count, slots[index].pending?.results.isEmpty == true {
      return remove(at: index).map { ($0, Array(results)) }
    }
    // The submission is taken out of its slot, so that its results are not copied.
    guard var pending = slots[index].pending.take() else { return nil }
    if pending.results.isEmpty { pending.results = Array(repeating: nil, count: pending.count) }
    for (offset, result) in results.enumerated()
    where pending.results[place.record + offset] == nil {
      pending.results[place.record + offset] = result
      pending.openCount -= 1
      count -= 1
    }
    let isDone = pending.openCount == 0
    slots[index].pending = pending
    return isDone ? remove(at: index).map { ($0, $0.results.compactMap { $0 }) } : nil
  }

  private mutating func remove(at index: Int) -> Pending? {
    guard let pending = slots[index].pending else { return nil }
    slots[index].pending = nil
    count -= pending.openCount
    submissionCount -= 1
    if pending.decisions != nil { wantingCount -= 1 }
    if let id = pending.identity?.id { numbers.removeValue(forKey: id) }
    while let first = slots.first, first.pending == nil {
      slots.removeFirst()
      firstNumber += 1
    }
    nextNumber = max(nextNumber, firstNumber)
    return pending
  }

  // MARK: Sending

  /// Whether there are records to send to the leader.
  var hasUnsent: Bool {
    mutating get {
      while nextNumber < firstNumber + slots.count, slots[nextNumber - firstNumber].pending == nil {
        nextNumber += 1
      }
      return nextNumber < firstNumber + slots.count
    }
  }

  /// Marks all records as unsent: the leader changed, the connection to it broke, or some seem
  /// lost.
  mutating func resendAll() { nextNumber = firstNumber }

  /// Whether the oldest records were sent at least `resendTicks` ago and are probably lost.
  func isOverdue(tick: Int, resendTicks: Int) -> Bool {
    guard nextNumber == firstNumber + slots.count, let sent = slots.first?.pending?.sentTick else {
      return false
    }
    return tick - sent >= resendTicks
  }

  /// Calls `give` with each unsent submission, in order, until it returns false. `give` sees it
  /// before this sending is recorded: `sentTick` is nil unless it was sent before.
  mutating func send(tick: Int, _ give: (Pending) -> Bool) {
    while hasUnsent {
      let index = nextNumber - firstNumber
      guard let pending = slots[index].pending, give(pending) else { return }
      slots[index].pending?.sentTick = tick
      slots[index].pending?.sendCount += 1
      nextNumber += 1
    }
  }

  // MARK: Giving up

  /// Removes and returns the submissions that arrived at least `ticksMax` ticks ago, oldest first.
  mutating func removeExpired(tick: Int, ticksMax: Int) -> [Pending] {
    var expired: [Pending] = []
    while let oldest = slots.first?.pending, tick - oldest.takenTick >= ticksMax {
      if let removed = remove(at: 0) { expired.append(removed) }
    }
    return expired
  }

  /// Removes and returns the submissions for which `condition` returns true, in order of arrival.
  mutating func removeAll(where condition: (Pending) -> Bool) -> [Pending] {
    var removed: [Pending] = []
    var number = firstNumber
    while number < firstNumber + slots.count {
      if let pending = slots[number - firstNumber].pending, condition(pending) {
        if let pending = remove(at: number - firstNumber) { removed.append(pending) }
      }
      number = max(number + 1, firstNumber)
    }
    return removed
  }

  /// The records without a result for which `condition` returns true for their submission.
  func places(where condition: (Pending) -> Bool) -> [Place] {
    slots.enumerated().flatMap { index, slot -> [Place] in
      guard let pending = slot.pending, condition(pending) else { return [] }
      return (0..<pending.count).filter { pending.result($0) == nil }
        .map { Place(number: firstNumber + index, record: $0) }
    }
  }

  /// The records with hybrid times from `first` through `last` that were sent to a leader, as one
  /// part for each submission. `mayBeLogged`: they were sent more than once, so another copy may be
  /// in the log; or the ledger was not asked, and may know them.
  func sent(
    from first: HybridTimestamp, through last: HybridTimestamp
  ) -> [(place: Place, count: Int, mayBeLogged: Bool)] {
    slots.enumerated().compactMap { index, slot in
      guard let pending = slot.pending, pending.sentTick != nil else { return nil }
      let start = partition(slot.count) { slot.hybrid.advanced(by: $0) < first }
      let end = partition(slot.count) { slot.hybrid.advanced(by: $0) <= last }
      guard start < end else { return nil }
      return (
        Place(number: firstNumber + index, record: start), end - start,
        pending.sendCount > 1 || !pending.isNew
      )
    }
  }

  /// The submission of a place; nil if all its records have results.
  func submission(of place: Place) -> Pending? {
    place.number < firstNumber ? nil : slots[place.number - firstNumber].pending
  }
}

extension PendingRecords.Pending {
  /// The IDs and fingerprints of the records, in order.
  var identities: [SubmittedRecords.Identity] {
    identity.map { [$0] } ?? ClientRecord.identities(in: records.span.bytes)
  }
}
