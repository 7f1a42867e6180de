import LedgerRecords
import Bytes

/// Deciding the outcomes of a batch's events.
extension LedgerState {
  /// Applies new plain payments between accounts that allow them, as nearly all events are. Stops
  /// at the first event that is anything else, and returns its index.
  ///
  /// It has the same effect as ``settle(_:in:_:_:)`` on each, in fewer instructions. It rejects
  /// nothing: ``PendingOperation`` has the rules and their order.
  @inline(never)
  mutating func settleUsual(_ range: Range<Int>, _ accumulator: inout OutcomeAccumulator) -> Int {
    // Nothing is decoded meanwhile, so the events stay in their place.
    let end = decoded.start + range.upperBound
    var event = decoded.start + range.lowerBound
    var sequence = EventSequence(lastSequence.next.rawValue + UInt64(range.lowerBound))
    let needsFunds = cluster.needsFunds
    let separates: Bool = cluster.separatesUnopened
    let ignoresCeilings = canary.contains(.ignoresCeilings)
    let prefetchEnd =
      decoded.start + (accounts.isLarge ? max(decoded.count - 2 * Self.prefetchDistance, 0) : 0)
    while event < end, let (sender, receiver) = event.pointee.parties.numbers,
      event.pointee.answer == 0
    {
      if event < prefetchEnd { prefetchAccounts(after: event) }
      let amount = event.pointee.amount
      let location = transactions.locate(event.pointee.key, at: event.pointee.position)
      let isApart: Bool = separates && accounts.accounts[sender].terms.isUnopened
      guard location.entry.isEmpty,
        isApart == (separates && accounts.accounts[receiver].terms.isUnopened),
        !isApart || !event.pointee.hasPrincipal, accounts.accounts[sender].terms.status == .open,
        accounts.accounts[receiver].terms.status == .open,
        !accounts.accounts[sender].terms.hasAllowance,
        accounts.terms(sender).floorAllows(
          Int128(amount), from: accounts.sums(sender), needsFunds: needsFunds && !isApart),
        accounts.terms(receiver).ceilingAllows(Int128(amount), to: accounts.sums(receiver))
          || ignoresCeilings
      else { break }
      let debited = post(.debit, amount, to: sender, sequence)
      let credited = post(.credit, amount, to: receiver, sequence)
      accumulator.mix(appliedWithSender: debited, receiver: credited)
      results.recentPayments.add(sender: sender, receiver: receiver, at: sequence)
      transactions.insert(
        TransactionEntry(
          key: event.pointee.key, fingerprint: event.pointee.fingerprint, sequence: sequence,
          code: .applied),
        at: location)
      event += 1
      sequence = EventSequence(sequence.rawValue &+ 1)
    }
    let count = decoded.start.distance(to: event) - range.lowerBound
    counts.note(.applied, count: UInt64(count))
    operationCounts[.payment, .applied] += UInt64(count)
    return range.lowerBound + count
  }

  /// How many events ahead an account's memory is prefetched.
  private static var prefetchDistance: Int { 6 }

  /// Prefetches the accounts of later events. An account's write position is prefetched even
  /// earlier, because the address of its next entry depends on it. Prefetching a whole round at
  /// once would fail, since a processor drops requests beyond a few dozen. Precondition: twice
  /// ``prefetchDistance`` events follow.
  @inline(__always)
  private mutating func prefetchAccounts(after event: UnsafePointer<DecodedEvent>) {
    // The earlier prefetch for this id has often been dropped among the other requests.
    transactions.prefetch(event[Self.prefetchDistance].position)
    if let (sender, receiver) = event[Self.prefetchDistance].parties.numbers {
      accounts.prefetch(sender)
      accounts.prefetch(receiver)
      if results.isKept {
        results.rows.prefetchEnd(key: sender + 1)
        results.rows.prefetchEnd(key: receiver + 1)
      }
    }
    if results.isKept, let (sender, receiver) = event[2 * Self.prefetchDistance].parties.numbers {
      results.rows.tails.prefetch(sender + 1)
      results.rows.tails.prefetch(receiver + 1)
    }
  }

  /// Prefetches what the steps after an operation's own will read: first their accounts, and for
  /// nearer ones the names and rows to which those lead.
  private mutating func prefetchSteps(of operation: Int) {
    for place in operations[operation].steps {
      let near: Int = place + Self.prefetchDistance / 2
      let far: Int = place + Self.prefetchDistance
      guard far < decodedSteps.count else { return }
      if decodedSteps[far].originalSequence > .zero {
        let member: Int? = decodedSteps[far].stated.originalMember.map { Int($0) }
        decodedSteps[far].originalParties = steps.parties(
          inMemoryOf: StepID(decodedSteps[far].originalSequence, member: member))
      }
      forEachLikelyAccount(ofStep: far) { number in
        accounts.prefetchWithHeld(number)
        if results.isKept { results.rows.tails.prefetch(number + 1) }
      }
      forEachLikelyAccount(ofStep: near) { number in
        accounts.prefetchName(of: number)
        if results.isKept { results.rows.prefetchEnd(key: number + 1) }
      }
    }
  }

  @inline(__always)
  private func forEachLikelyAccount(ofStep place: Int, _ body: (Int) -> Void) {
    guard
      let (sender, receiver) = decodedSteps[place].parties.numbers
        ?? decodedSteps[place].originalParties.numbers
    else { return }
    body(sender)
    body(receiver)
  }

  /// Makes an entry, and returns the new balance.
  @inline(__always)
  private mutating func post(
    _ side: EntrySide, _ minorUnits: Int64, to account: Int, _ sequence: EventSequence
  ) -> Int128 {
    var sums = accounts.sums(account)
    sums.post(side, Int128(minorUnits))
    accounts.set(sums, of: account)
    if listing == .all
      || results.isKept && !results.rows.addShort(side, minorUnits, at: sequence, key: account + 1)
    {
      emitLast(side, minorUnits, of: account, sequence)
    }
    return sums.balance
  }

  /// Emits the entry of a payment that an account's sums have just taken.
  @inline(never)
  private mutating func emitLast(
    _ side: EntrySide, _ minorUnits: Int64, of account: Int, _ sequence: EventSequence
  ) {
    let sums = accounts.sums(account)
    emit(
      Entry(sums: sums, sequence: sequence, minorUnits: Int128(minorUnits), side: side), of: account
    )
  }

  /// Passes an entry to the segment's results and to the batch's list, if they are kept.
  @inline(__always)
  mutating func emit(_ entry: Entry, of account: Int) {
    if results.isKept { results.rows.add(entry, key: account + 1) }
    if listing == .all || listing == .stepped && entry.step != nil {
      entries.append((account, entry))
    }
  }

  /// Applies any event of the batch.
  @inline(never)
  mutating func settle(
    _ index: Int, in records: borrowing RawSpan, _ pending: inout PendingOperation,
    _ accumulator: inout OutcomeAccumulator
  ) -> Outcome {
    let event = decoded[index]
    var outcome = Outcome(.noted)
    var isPayment = false
    if event.hasID || event.isExpiry {
      pending.reset(for: EventSequence(lastSequence.next.rawValue + UInt64(index)))
    }
    if event.hasID {
      let kind = event.isEnveloped ? operations[Int(event.amount)].kind : .payment
      outcome = decide(index, kind, in: records, &pending, &accumulator)
      operationCounts[kind, outcome.code] += 1
      isPayment = kind.isPayment
    } else if event.isExpiry, pending.expire(expiries[Int(event.amount)].hold, in: &self) {
      commit(pending)
      accumulator.mix(pending, of: .expiry, in: self)
      outcome = Outcome(moved: pending.entry(.debit, at: 0).statedUnits)
    }
    if outcome.code != .applied { accumulator.mix(outcome) }
    counts.note(isPayment ? outcome.code : .noted)
    return outcome
  }

  /// Applies an operation, unless its id is known.
  private mutating func decide(
    _ index: Int, _ kind: EventKind, in records: borrowing RawSpan,
    _ pending: inout PendingOperation,
    _ accumulator: inout OutcomeAccumulator
  ) -> Outcome {
    let event = decoded[index]
    let sequence = pending.sequence
    if event.isEnveloped, accounts.isLarge { prefetchSteps(of: Int(event.amount)) }
    let location = transactions.locate(event.key, at: event.position)
    let earlier = event.answer > 0 ? pastAnswers[Int(event.answer) - 1] : location.entry
    guard earlier.isEmpty || canary.contains(.appliesAgain) else {
      noteUse(of: earlier, at: sequence)
      let isSame = earlier.fingerprint == event.fingerprint
      addLeaf(Rejection(isSame ? .duplicate : .idReused), pending, at: index, in: records)
      return isSame
        ? Outcome(.duplicate, originalCode: earlier.code, original: earlier.sequence)
        : Outcome(.idReused, originalCode: .idReused, original: earlier.sequence)
    }
    var outcome = Outcome(.applied)
    do throws(Rejection) {
      try pending.apply(event, from: records, in: &self)
      if kind == .payment {
        let step: EntryStep = pending.posted[0].step
        accumulator.mix(
          appliedWithSender: accounts.balance(step.sender),
          receiver: accounts.balance(step.receiver))
        if let allowances = accounts.allowances(step.sender) { accumulator.mix(allowances) }
      } else {
        accumulator.mix(pending, of: kind, in: self)
        if pending.posted.count > 0 {
          outcome = Outcome(moved: pending.entry(.debit, at: 0).statedUnits)
        }
      }
    } catch {
      pending.undo(in: &self)
      outcome = Outcome(error)
      if results.isKept { results.add(error, at: sequence) }
      addLeaf(error, pending, at: index, in: records)
    }
    if notesUse { noteUse(of: pending) }
    if earlier.isEmpty {
      transactions.insert(
        TransactionEntry(
          key: event.key, fingerprint: event.fingerprint, sequence: sequence, code: outcome.code),
        at: location)
    }
    // This comes after recording the id, because it may add further keys.
    if outcome.code == .applied {
      commit(pending)
      if kind == .annotate { cluster.lastAnnotation = sequence }
      if event.isEnveloped, let day = operations[Int(event.amount)].valueDate,
        pending.posted.elements.contains(where: \.step.type.movesMoney)
      {
        cluster.bookings?.note(valueDate: day, at: sequence)
      }
      if results.isKept, event.isEnveloped { results.addApplied(pending) }
      if kind == .payment, !event.isEnveloped {
        let step: EntryStep = pending.posted[0].step
        results.recentPayments.add(sender: step.sender, receiver: step.receiver, at: sequence)
      }
      if event.isEnveloped { addLeaf(Rejection(.applied), pending, at: index, in: records) }
    }
    return outcome
  }

  /// Returns what an event of the batch asks for, if it is a payment outside a group.
  func payment(of event: DecodedEvent, in records: borrowing RawSpan) -> PaymentOperation? {
    if event.isEnveloped {
      let operation = operations[Int(event.amount)]
      guard operation.kind == .detailedPayment else { return nil }
      return PaymentOperation(decodedSteps[operation.steps.lowerBound].stated, in: records)
    }
    let keys =
      if let (sender, receiver) = event.parties.numbers {
        (sender: accounts.key(sender), receiver: accounts.key(receiver))
      } else {
        names[event.parties.namesIndex].keys(in: records)
      }
    return PaymentOperation(
      sender: keys.sender, receiver: keys.receiver, minorUnits: Int128(event.amount))
  }
}
