import LedgerRecords
import Bytes

/// Decoding a batch: everything that does not depend on the outcomes of its events.
extension LedgerState {
  /// Empties ``decoded`` and what belongs to it.
  @inline(__always)
  mutating func forgetDecoded() {
    decoded.removeAll()
    names.removeAll()
    if !changes.isEmpty { changes.removeAll() }
    operations.removeAll()
    decodedSteps.removeAll()
    stepCountMax = 0
    if !expiries.isEmpty { expiries.removeAll() }
  }

  /// Decodes the events of a batch into ``decoded``. Throws unless there are exactly `count`
  /// records. Without `findsAccounts`, all payments keep their ``names``.
  mutating func gather(
    _ records: borrowing RawSpan, _ first: UInt64, count: UInt64, findsAccounts: Bool = true
  ) throws(LedgerError) {
    forgetDecoded()
    // The last payment of a batch is only read quickly if some bytes follow it.
    padded.removeAll()
    if records.byteCount <= DecodedRun.recordsByteCountMax {
      padded.append(0..<records.byteCount, of: records)
      padded.append(UsualPayment.slackByteCount) { room in
        room.initializeMemory(as: UInt8.self, repeating: 0, count: UsualPayment.slackByteCount)
        return UsualPayment.slackByteCount
      }
    }
    let copy = UnsafeRawBufferPointer(padded.elements)
    var offset = 0
    while offset < records.byteCount {
      let firstNames = names.count
      // One more than `count` shows that there are too many.
      let end = Int(min(UInt64(decoded.count + Self.roundEventCount), count + 1))
      while true {
        if copy.isEmpty {
          gatherUsual(at: &offset, in: records, upTo: end)
        } else {
          gatherUsual(at: &offset, in: copy.bytes, upTo: end)
        }
        guard decoded.count < end, offset < records.byteCount else { break }
        try gatherAny(at: &offset, in: records, EventSequence(first &+ UInt64(decoded.count)))
      }
      guard UInt64(decoded.count) <= count else { break }
      guard findsAccounts else { continue }
      prefetchAccounts(named: names.elements(firstNames..<names.count))
      findAccounts(namedFrom: firstNames, in: records)
    }
    guard UInt64(decoded.count) == count else {
      throw .countMismatch(expected: count, found: UInt64(decoded.count))
    }
  }

  /// Decodes usual payments until another record follows, or ``decoded`` has `end` events.
  @inline(never)
  private mutating func gatherUsual(
    at offset: inout Int, in records: borrowing RawSpan, upTo end: Int
  ) {
    var next = offset
    decoded.grow(toHold: end)
    names.grow(toHold: names.count + end - decoded.count)
    while decoded.count < end, let payment = UsualPayment(at: next, in: records) {
      let currency = CurrencyMark(narrow: payment.currency)
      names.appendWithinCapacity(
        PartyNames(
          sender: accounts.hasher.name(payment.sender, payment.senderHead, in: records, currency),
          currency: currency,
          receiver: accounts.hasher.name(
            payment.receiver, payment.receiverHead, in: records, currency),
          owner: Int32(truncatingIfNeeded: decoded.count)))
      let key = payment.key(in: records)
      decoded.appendWithinCapacity(
        DecodedEvent(
          position: transactions.position(key), fingerprint: payment.fingerprint,
          amount: payment.amount, key: key, hasID: true, hasPrincipal: payment.hasPrincipal,
          id: RecordRange(payment.idText)))
      next = payment.end
    }
    offset = next
  }

  /// Decodes one record of any kind.
  @inline(never)
  private mutating func gatherAny(
    at offset: inout Int, in records: borrowing RawSpan, _ sequence: EventSequence
  ) throws(LedgerError) {
    var cursor = RecordCursor(records, from: offset)
    let record: Record?
    do { record = try cursor.next(in: records) } catch {
      throw .damagedRecord(sequence: sequence, error: error)
    }
    guard let record else { return }
    guard let kind = record.kind else { throw .unknownKind(record.kindNumber, sequence: sequence) }
    do { decoded.append(try gathered(record, kind, in: records)) } catch {
      throw .damagedRecord(sequence: sequence, error: error)
    }
    offset = cursor.offset
  }

  @inline(__always)
  private mutating func gathered(
    _ record: Record, _ kind: EventKind, in records: borrowing RawSpan
  ) throws(DecodeError) -> DecodedEvent {
    guard kind == .payment else {
      if kind.isFromClient { return try gatheredOperation(record, kind, in: records) }
      guard kind == .expiry else {
        let event = try record.content(in: records)
        if kind.type.changesCluster { changes.append((decoded.count, event)) }
        return .noted
      }
      expiries.append(try HoldExpiry(record.body, in: records))
      var decoded = DecodedEvent.noted
      decoded.amount = Int64(expiries.count - 1)
      return decoded
    }
    let transfer = try TransferView(record, in: records)
    let key = TransactionKey(transfer, in: records)
    let currency = CurrencyMark(narrow: transfer.currency)
    names.append(
      PartyNames(
        sender: accounts.hasher.name(transfer.sender, in: records, currency), currency: currency,
        receiver: accounts.hasher.name(transfer.receiver, in: records, currency),
        owner: Int32(truncatingIfNeeded: decoded.count)))
    return DecodedEvent(
      position: transactions.position(key), fingerprint: transfer.fingerprint(in: records),
      amount: transfer.amountMinorUnits, key: key, hasID: true,
      hasPrincipal: !transfer.principal(in: records).isEmpty, id: RecordRange(transfer.idText))
  }

  @inline(never)
  private mutating func gatheredOperation(
    _ record: Record, _ kind: EventKind, in records: borrowing RawSpan
  ) throws(DecodeError) -> DecodedEvent {
    let first = decodedSteps.count
    let view = try OperationView(kind, body: record.body, in: records) { gather($0, in: records) }
    operations.append(DecodedOperation(view, steps: first..<decodedSteps.count))
    let key =
      view.idText.isEmpty
      ? TransactionKey(high: view.idHigh, low: view.idLow, isText: false)
      : TransactionKey(text: records.extracting(view.idText.range))
    return DecodedEvent(
      position: transactions.position(key), fingerprint: view.fingerprint(in: records),
      amount: Int64(operations.count - 1), key: key, hasID: true, isEnveloped: true,
      hasPrincipal: !view.principal.isEmpty, id: view.idText)
  }

  private mutating func gather(_ stated: OperationStep, in records: borrowing RawSpan) {
    var step = DecodedStep(stated)
    if !stated.receiver.isEmpty {
      let currency = accounts.mark(of: stated.currency)
      names.append(
        PartyNames(
          sender: accounts.hasher.name(stated.sender.range, in: records, currency),
          currency: currency,
          receiver: accounts.hasher.name(stated.receiver.range, in: records, currency),
          owner: ~Int32(decodedSteps.count)))
    }
    if !stated.original.isEmpty {
      let id = stated.original.range
      step.original =
        TransactionID.compactBits(id, in: records).map {
          TransactionKey(high: $0.high, low: $0.low, isText: false)
        } ?? TransactionKey(text: records.extracting(id))
      step.position = transactions.position(step.original)
    }
    stepCountMax += stated.countMax
    decodedSteps.append(step)
  }

  /// Requests the memory that finding these accounts reads.
  @inline(never)
  mutating func prefetchAccounts(named round: UnsafeBufferPointer<PartyNames>) {
    guard accounts.isLarge else { return }
    for payment in round {
      accounts.prefetchPlace(payment.sender.hash)
      accounts.prefetchPlace(payment.receiver.hash)
    }
    for payment in round {
      accounts.prefetchAccount(payment.sender.hash)
      accounts.prefetchAccount(payment.receiver.hash)
    }
    for payment in round {
      accounts.prefetchName(payment.sender)
      accounts.prefetchName(payment.receiver)
    }
  }

  /// Replaces the ``names`` from `first` on by account numbers, where both accounts exist. An
  /// account is never removed, so no event of the batch can make a number wrong.
  @inline(never)
  mutating func findAccounts(namedFrom first: Int, in records: borrowing RawSpan) {
    let round = UnsafeBufferPointer(rebasing: names.elements[first...])
    var kept = first
    for index in round.indices {
      let owner = Int(round[index].owner)
      let parties: Parties
      if let sender = accounts.find(round[index].sender, in: records, round[index].currency),
        let receiver = accounts.find(round[index].receiver, in: records, round[index].currency),
        sender != receiver
      {
        parties = Parties(sender: sender, receiver: receiver)
      } else {
        parties = Parties(namesAt: kept)
        names[kept] = names[first + index]
        kept += 1
      }
      if owner >= 0 {
        decoded[owner].parties = parties
      } else {
        decodedSteps[~owner].parties = parties
      }
    }
    names.shrink(to: kept)
  }
}
