package import Bytes

/// The deterministic ledger: double entry over 128-bit balances; each transaction id is applied
/// once.
///
/// The outcome of every event is a pure function of the events before it. The same batches give the
/// same ``digest`` on every node. The ledger may hold gigabytes, so it cannot be copied: store it
/// in a `~Copyable` struct or a final class, and pass it on by `consuming`. After
/// ``apply(firstSequence:count:records:batchHash:outcomes:)`` fails midway, all further calls fail:
/// rebuild the ledger from the log.
package struct LedgerState: ~Copyable, Sendable {
  /// Highest event number: a transaction entry has 55 bits for it.
  package static let sequenceMax = EventSequence(1 << 55 - 1)
  /// How many events before it is applied an event's memory is requested: early enough for the
  /// memory to answer, late enough for the first-level cache to keep it.
  static let lookahead = 16

  var transactions: TransactionTable
  /// The transactions that are no longer in ``transactions``.
  var old = OldTransactions()
  /// The entries of the old ids in the current or last batch.
  var pastAnswers: [TransactionEntry] = []
  /// The log with the details of old transactions; nil if all stay in memory.
  var past: (any TransactionHistory)?
  /// Approximate number of transactions to keep in memory.
  var heldCount = LedgerState.heldCountDefault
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
  var bitmap = AppliedBitmap()
  /// Per currency code: 1 + the exponent of its first payment; 0 if there was none.
  var exponents: FlatStorage<UInt8>
  private(set) var isBroken = false
  /// The cluster's members and policy, as set by the events so far.
  package internal(set) var cluster = ClusterFacts()
  /// Changes to ``cluster`` by the current batch. They take effect from the next batch on.
  private var changes: [(offset: Int, event: any EventContent)] = []
  /// The decoded events of the current or last batch.
  var group = FlatStorage<DecodedEvent>(capacity: 64)
  /// Their outcomes.
  private var settled = FlatStorage<Outcome>(capacity: 64)

  /// Collects the search keys of payments.
  var collector = SearchKeyCollector()
  /// Account numbers of the payment that moved money last.
  private var moved = (sender: 0, receiver: 0)

  /// Deliberate faults for the simulator; empty everywhere else.
  let canary: LedgerCanary

  /// Number of events by outcome.
  package internal(set) var counts = LedgerCounts()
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
    accounts = AccountTable(seed: seed ^ HashMixer.multiplier2)
    exponents = FlatStorage(repeating: 0, count: Currency.codeCount)
  }

  /// A ledger with the accounts, outcomes and transactions of another one, see ``image()``.
  init(imageOf other: borrowing LedgerState) {
    precondition(!other.isBroken)
    canary = other.canary
    transactions = TransactionTable(sharing: other.transactions)
    old = other.old.image()
    accounts = other.accounts.copy()
    bitmap = other.bitmap
    exponents = other.exponents.copy()
    cluster = other.cluster
    counts = other.counts
    lastSequence = other.lastSequence
    digest = other.digest
  }

  /// Number of accounts. A name with two currencies counts twice.
  package var accountCount: Int { accounts.count }

  /// Applies one batch and appends one outcome per event to `outcomes`.
  ///
  /// `records` are the batch's uncompressed records. `batchHash` is the hash that covers them.
  package mutating func apply(
    firstSequence: EventSequence, count: UInt64, records: borrowing RawSpan,
    batchHash: Digest256, outcomes: inout [Outcome]
  ) throws(LedgerError) {
    try prepare(firstSequence: firstSequence, count: count, records: records)
    applyPrepared(records: records, batchHash: batchHash, outcomes: &outcomes)
  }

  /// Decodes a batch and checks everything that could prevent applying it; changes nothing in the
  /// ledger. After ``LedgerError/pastUnreadable(segment:)`` and ``LedgerError/mustReadFiles`` the
  /// call may be repeated. `readsFiles`: whether the calling thread may wait for files.
  package mutating func prepare(
    firstSequence: EventSequence, count: UInt64, records: borrowing RawSpan,
    readsFiles: Bool = true
  ) throws(LedgerError) {
    guard !isBroken else { throw .broken }
    guard !old.isDamaged else { throw .idFileUnreadable }
    guard firstSequence == lastSequence.next else {
      throw .sequenceGap(expected: lastSequence.next, found: firstSequence)
    }
    guard count <= Self.sequenceMax.rawValue - lastSequence.rawValue else {
      throw .sequenceBeyondLimit(firstSequence)
    }
    // Reset at the end: after an error, a partly decoded batch must not be used.
    isBroken = true
    try gather(records, firstSequence.rawValue, count: count)
    do throws(LedgerError) { try resolveOld(in: records, readsFiles: readsFiles) } catch {
      // Nothing has changed yet: the same batch can be applied later.
      changes.removeAll()
      isBroken = false
      throw error
    }
  }

  /// Applies the batch that ``prepare(firstSequence:count:records:)`` has just decoded.
  package mutating func applyPrepared(
    records: borrowing RawSpan, batchHash: Digest256, outcomes: inout [Outcome]
  ) {
    precondition(isBroken, "call prepare() before applyPrepared()")
    let firstSequence = lastSequence.next
    let count = UInt64(group.count)
    var accumulator = OutcomeAccumulator()
    settled.removeAll()
    // Nothing is added to the group meanwhile, so its events stay in their place.
    let events = group.start
    prefetchPlaces(0, 2 * Self.lookahead)
    prefetchAccounts(0, Self.lookahead)
    for first in stride(from: 0, to: group.count, by: Self.lookahead) {
      prefetchPlaces(first + 2 * Self.lookahead, Self.lookahead)
      prefetchAccounts(first + Self.lookahead, Self.lookahead)
      for index in first..<min(first + Self.lookahead, group.count) {
        let sequence = EventSequence(firstSequence.rawValue + UInt64(index))
        settle(events + index, sequence, in: records, &accumulator)
      }
    }
    if collector.isCollecting {
      collector.endBatch(group.elements, from: firstSequence, in: records)
    }
    settled.withElements { outcomes.append(contentsOf: $0) }
    for change in changes {
      change.event.change(
        &cluster, at: EventSequence(firstSequence.rawValue + UInt64(change.offset)))
    }
    changes.removeAll()
    lastSequence = EventSequence(lastSequence.rawValue + count)
    digest = accumulator.digest(
      after: digest, batchHash: batchHash, firstSequence: firstSequence, count: count)
    isBroken = false
    age(group.count)
  }

  /// Decodes the events of a batch into ``group``. Throws unless there are exactly `count` records.
  private mutating func gather(
    _ records: borrowing RawSpan, _ first: UInt64, count: UInt64
  ) throws(LedgerError) {
    group.removeAll()
    var cursor = RecordCursor(records)
    while true {
      let sequence = EventSequence(first &+ UInt64(group.count))
      let record: Record?
      do { record = try cursor.next(in: records) } catch {
        throw .damagedRecord(sequence: sequence, error: error)
      }
      guard let record else { break }
      guard UInt64(group.count) < count else {
        throw .countMismatch(expected: count, found: count + 1)
      }
      // Most events are usual payments.
      if record.kindNumber == EventKind.payment.rawValue,
        let payment = UsualPayment(record.body, in: records)
      {
        group.append(gathered(payment, in: records))
        continue
      }
      guard let kind = record.kind else {
        throw .unknownKind(record.kindNumber, sequence: sequence)
      }
      do { group.append(try gathered(record, kind, in: records)) } catch {
        throw .damagedRecord(sequence: sequence, error: error)
      }
    }
    guard UInt64(group.count) == count else {
      throw .countMismatch(expected: count, found: UInt64(group.count))
    }
  }

  /// Decodes one event and computes everything that does not depend on earlier events.
  @inline(never)
  private mutating func gathered(
    _ record: Record, _ kind: EventKind, in records: borrowing RawSpan
  ) throws(DecodeError) -> DecodedEvent {
    guard kind.isTransfer else {
      let event = try record.content(in: records)
      if kind.type.changesCluster { changes.append((group.count, event)) }
      return .noted
    }
    let transfer = try TransferView(record, in: records)
    let key = TransactionKey(transfer, in: records)
    let currency = transfer.currency
    return DecodedEvent(
      position: transactions.position(key), fingerprint: transfer.fingerprint(in: records),
      amount: transfer.amountMinorUnits, key: key, isTransfer: true, currency: currency,
      id: RecordRange(transfer.idText),
      sender: accounts.name(transfer.sender, in: records, currency),
      receiver: accounts.name(transfer.receiver, in: records, currency))
  }

  @inline(__always)
  private func gathered(
    _ payment: UsualPayment, in records: borrowing RawSpan
  ) -> DecodedEvent {
    let key = TransactionKey(high: payment.idHigh, low: payment.idLow, isText: false)
    let currency = payment.currency
    return DecodedEvent(
      position: transactions.position(key),
      fingerprint: HashMixer.fingerprint(
        amount: payment.amount, currency: currency, texts: payment.texts, in: records),
      amount: payment.amount, key: key, isTransfer: true, currency: currency,
      sender: accounts.name(payment.sender, payment.senderWords, currency),
      receiver: accounts.name(payment.receiver, payment.receiverWords, currency))
  }

  /// Requests the places of transactions and accounts in the hash tables, for `count` events from
  /// `first` on.
  ///
  /// Why many at once: the processor waits for the translation of an address, often to a page that
  /// is not in the TLB, but it translates several at the same time. (`mutating` only because
  /// otherwise the compiler copies the whole ledger's variables for the call.)
  private mutating func prefetchPlaces(_ first: Int, _ count: Int) {
    let last = min(first + count, group.count)
    guard first < last else { return }
    for index in first..<last { transactions.prefetch(group[index].position) }
    guard accounts.isLarge else { return }
    for index in first..<last {
      accounts.prefetchPlace(group[index].sender.hash)
      accounts.prefetchPlace(group[index].receiver.hash)
    }
  }

  /// Requests the accounts of `count` events from `first` on, after ``prefetchPlaces(_:_:)``.
  private mutating func prefetchAccounts(_ first: Int, _ count: Int) {
    let last = min(first + count, group.count)
    guard first < last, accounts.isLarge else { return }
    for index in first..<last {
      accounts.prefetchAccount(group[index].sender.hash)
      accounts.prefetchAccount(group[index].receiver.hash)
    }
  }

  @inline(__always)
  private mutating func settle(
    _ event: UnsafePointer<DecodedEvent>, _ sequence: EventSequence, in records: borrowing RawSpan,
    _ accumulator: inout OutcomeAccumulator
  ) {
    var sender: Int128 = 0
    var receiver: Int128 = 0
    let outcome =
      event.pointee.isTransfer
      ? settleTransfer(event, sequence, in: records, &sender, &receiver) : Outcome(.noted)
    let isApplied = outcome.code == .applied
    if isApplied {
      accumulator.mix(appliedWithSender: sender, receiver: receiver)
    } else {
      accumulator.mix(outcome)
    }
    bitmap.append(isApplied)
    counts.note(outcome.code)
    settled.append(outcome)
    if collector.isCollecting, event.pointee.isTransfer {
      collect(event, sequence, in: records, isMoved: isApplied)
    }
  }

  /// Records the keys of a payment's names. If it moved money, its account numbers are known: each
  /// account's name is then noted only once per stretch of events, and hashed only once.
  @inline(__always)
  private mutating func collect(
    _ payment: UnsafePointer<DecodedEvent>, _ sequence: EventSequence,
    in records: borrowing RawSpan, isMoved: Bool
  ) {
    let event = collector.begin(sequence)
    guard isMoved else {
      collector.noteName(collector.hash(payment.pointee.sender.range, in: records), event)
      collector.noteName(collector.hash(payment.pointee.receiver.range, in: records), event)
      return
    }
    noteName(of: moved.sender, payment.pointee.sender, in: records, event)
    noteName(of: moved.receiver, payment.pointee.receiver, in: records, event)
  }

  @inline(__always)
  private mutating func noteName(
    of account: Int, _ name: AccountName, in records: borrowing RawSpan, _ event: UInt32
  ) {
    let key = accounts.nameKey(account, in: collector.collection) {
      collector.hash(name.range, in: records)
    }
    collector.noteName(key, event, if: accounts.mark(account, collector.mark))
  }

  @inline(__always)
  private mutating func settleTransfer(
    _ payment: UnsafePointer<DecodedEvent>, _ sequence: EventSequence,
    in records: borrowing RawSpan,
    _ senderBalance: inout Int128, _ receiverBalance: inout Int128
  ) -> Outcome {
    let location = transactions.locate(payment.pointee.key, at: payment.pointee.position)
    let answer = payment.pointee.answer
    let earlier = answer > 0 ? pastAnswers[Int(answer) - 1] : location.entry
    guard earlier.isEmpty else {
      if canary.contains(.appliesAgain) {
        return Outcome(move(payment, in: records, &senderBalance, &receiverBalance))
      }
      return earlier.fingerprint == payment.pointee.fingerprint
        ? Outcome(.duplicate, originalCode: earlier.code, original: earlier.sequence)
        : Outcome(.idReused, originalCode: .idReused, original: earlier.sequence)
    }
    let code = move(payment, in: records, &senderBalance, &receiverBalance)
    transactions.insert(
      TransactionEntry(
        key: payment.pointee.key, fingerprint: payment.pointee.fingerprint, sequence: sequence,
        code: code),
      at: location)
    return Outcome(code)
  }

  /// Debits the sender and credits the receiver; changes no balance if the payment is rejected.
  @inline(__always)
  private mutating func move(
    _ payment: UnsafePointer<DecodedEvent>, in records: borrowing RawSpan,
    _ senderBalance: inout Int128, _ receiverBalance: inout Int128
  ) -> OutcomeCode {
    // Equal names have equal hashes, so the names themselves are rarely compared.
    guard
      payment.pointee.sender.hash != payment.pointee.receiver.hash
        || !records.hasEqual(payment.pointee.sender.range, payment.pointee.receiver.range)
    else { return .sameAccount }
    let currency = payment.pointee.currency
    let exponentMark = UInt8(truncatingIfNeeded: currency.exponent + 1)
    let fixed = exponents[currency.codeIndex]
    guard fixed == 0 || fixed == exponentMark else { return .exponentMismatch }
    if cluster.hasAccountRules {
      if let refusal = refusal(of: payment.pointee, in: records) { return refusal }
    }
    guard
      let sender = accounts.findOrOpen(payment.pointee.sender, in: records, currency),
      let receiver = accounts.findOrOpen(payment.pointee.receiver, in: records, currency)
    else { return .accountsFull }
    let amount = Int128(payment.pointee.amount)
    let (debited, isTooLow) = accounts.balance(sender).subtractingReportingOverflow(amount)
    let (credited, isTooHigh) = accounts.balance(receiver).addingReportingOverflow(amount)
    guard !isTooLow, !isTooHigh else { return .balanceOverflow }
    if fixed == 0 { exponents[currency.codeIndex] = exponentMark }
    accounts.setBalance(sender, debited)
    accounts.setBalance(receiver, credited)
    senderBalance = debited
    receiverBalance = credited
    moved = (sender, receiver)
    return .applied
  }

  /// The reason why the cluster's policy rejects a payment; nil if it allows it.
  private mutating func refusal(
    of payment: DecodedEvent, in records: borrowing RawSpan
  ) -> OutcomeCode? {
    let sender = accounts.find(payment.sender, in: records, payment.currency)
    if cluster.policy[.accountsOpen] == 0 {
      guard sender != nil,
        accounts.find(payment.receiver, in: records, payment.currency) != nil
      else { return .unknownAccount }
    }
    if cluster.policy[.overdraft] == 0 {
      guard let sender, accounts.balance(sender) >= Int128(payment.amount) else {
        return .insufficientFunds
      }
    }
    return nil
  }
}
