import LedgerRecords
package import Bytes

/// Collects the search keys of payments while they are applied. This is cheaper than decoding the
/// payments a second time.
struct SearchKeyCollector: ~Copyable {
  /// Whether collection is active.
  private(set) var isCollecting = false
  var keys = LookupKeys(SipHash(keyOf: .zero))
  /// The event that has number 0 in the collected keys.
  private var first: UInt64 = 0
  /// The stretch of the last recorded event. See ``LookupKeys/nameStretchShift``.
  private var stretch: UInt64 = 0
  /// The mark of all accounts already recorded in this stretch; a new value for each stretch.
  private(set) var mark: UInt32 = 0
  /// Number of this collection.
  private(set) var collection: UInt32 = 0
  /// Numbers of keys in the last collection. The next one has about as many, and need not grow.
  private var lastCounts = (ids: 0, names: 0)
  /// Keys of the current batch. Appending to ``keys`` one by one would cost more than hashing.
  private var hashes = FlatStorage<UInt64>()
  private var events = FlatStorage<UInt32>()
  /// The second halves of the batch's ids, while ``hashes`` has the first ones.
  private var halves = FlatStorage<UInt64>()

  mutating func start(from first: EventSequence, under hash: SipHash, expectedCount: Int) {
    isCollecting = true
    collection += 1
    keys = LookupKeys(hash)
    let idCount = expectedCount > 0 ? expectedCount : lastCounts.ids * 9 / 8
    keys.ids.reserveCapacity(idCount)
    keys.idEvents.reserveCapacity(idCount)
    keys.names.reserveCapacity(lastCounts.names * 9 / 8)
    keys.nameEvents.reserveCapacity(lastCounts.names * 9 / 8)
    self.first = first.rawValue
    stretch = Self.stretch(first)
    mark += 1
  }

  mutating func stop() -> LookupKeys? {
    guard isCollecting else { return nil }
    isCollecting = false
    let collected = keys
    lastCounts = (keys.ids.count, keys.names.count)
    keys = LookupKeys(SipHash(keyOf: .zero))
    return collected
  }

  /// The event's number in the run. Begins a new mark if the event is in a new stretch.
  @inline(__always)
  mutating func begin(_ sequence: EventSequence) -> UInt32 {
    let stretch = Self.stretch(sequence)
    if stretch != self.stretch {
      self.stretch = stretch
      mark += 1
    }
    return number(sequence)
  }

  @inline(__always)
  func hash(_ text: Range<Int>, in records: borrowing RawSpan) -> UInt64 {
    keys.hash.hash(text, in: records)
  }

  /// Makes room for the names of so many further payments.
  mutating func reserve(paymentCount: Int) {
    hashes.grow(toHold: hashes.count + 2 * paymentCount)
    events.grow(toHold: events.count + 2 * paymentCount)
  }

  /// Notes the key of a name in the current batch. Precondition: there is room for it.
  @inline(__always)
  mutating func noteName(_ hash: UInt64, _ event: UInt32, if isNew: Bool = true) {
    hashes.appendWithinCapacity(hash, if: isNew)
    events.appendWithinCapacity(event, if: isNew)
  }

  /// Adds the names that were noted, and the ids of the batch's events, to ``keys``.
  mutating func endBatch(
    _ batch: UnsafeBufferPointer<DecodedEvent>, from sequence: EventSequence,
    in records: borrowing RawSpan
  ) {
    hashes.move(to: &keys.names)
    events.move(to: &keys.nameEvents)
    let first = number(sequence)
    var hasTexts = false
    halves.removeAll()
    halves.grow(toHold: batch.count)
    hashes.grow(toHold: batch.count)
    events.grow(toHold: batch.count)
    for index in batch.indices where batch[index].hasID {
      let key = batch[index].key
      hashes.appendWithinCapacity(key.high.byteSwapped)
      halves.appendWithinCapacity(key.low.byteSwapped)
      events.appendWithinCapacity(first &+ UInt32(truncatingIfNeeded: index))
      hasTexts = hasTexts || key.isText
    }
    keys.hash.hash(UnsafeMutableBufferPointer(mutating: hashes.elements), halves.elements)
    if hasTexts {
      for place in 0..<events.count {
        let payment = batch[Int(events[place] &- first)]
        guard payment.key.isText else { continue }
        hashes[place] = hash(payment.id.range, in: records)
      }
    }
    hashes.move(to: &keys.ids)
    events.move(to: &keys.idEvents)
  }

  @inline(__always)
  func number(_ sequence: EventSequence) -> UInt32 {
    UInt32(truncatingIfNeeded: sequence.rawValue &- first)
  }

  @inline(__always)
  private static func stretch(_ sequence: EventSequence) -> UInt64 {
    (sequence.rawValue &- 1) >> LookupKeys.nameStretchShift
  }
}

extension LedgerState {
  /// Notes the keys of the names in some events of the current batch. An account whose number is
  /// known is noted only once for each stretch of events, and its name is hashed only once.
  @inline(never)
  mutating func collectNames(_ range: Range<Int>, in records: borrowing RawSpan) {
    collector.reserve(paymentCount: range.count)
    let first = lastSequence.next.rawValue
    for index in range {
      let event = collector.begin(EventSequence(first &+ UInt64(truncatingIfNeeded: index)))
      if let (sender, receiver) = decoded[index].parties.numbers {
        noteName(of: sender, event)
        noteName(of: receiver, event)
      } else if decoded[index].isEnveloped {
        noteNames(of: operations[Int(decoded[index].amount)], in: records, event)
      } else if decoded[index].hasID {
        noteNames(at: decoded[index].parties.namesIndex, in: records, event)
      }
    }
  }

  @inline(__always)
  private mutating func noteName(of account: Int, _ event: UInt32) {
    let key = accounts.nameKey(account, in: collector.collection, under: collector.keys.hash)
    collector.noteName(key, event, if: accounts.mark(account, collector.mark))
  }

  @inline(never)
  private mutating func noteNames(
    of operation: DecodedOperation, in records: borrowing RawSpan, _ event: UInt32
  ) {
    collector.reserve(paymentCount: operation.steps.count + Self.roundEventCount)
    for place in operation.steps {
      if let (sender, receiver) = decodedSteps[place].parties.numbers {
        noteName(of: sender, event)
        noteName(of: receiver, event)
      } else {
        let hash: SipHash = collector.keys.hash
        hash.names(of: decodedSteps[place].stated, in: records) { collector.noteName($0, event) }
      }
    }
  }

  @inline(never)
  private mutating func noteNames(at index: Int, in records: borrowing RawSpan, _ event: UInt32) {
    collector.noteName(collector.hash(names[index].sender.range, in: records), event)
    collector.noteName(collector.hash(names[index].receiver.range, in: records), event)
  }

  /// Starts to collect the search keys of applied payments. Events are numbered from `first`: the
  /// next event or, with ``collectKeys(of:from:)``, an earlier one. `expectedCount`: the number of
  /// payments, if it is known.
  package mutating func collectKeys(
    from first: EventSequence, under hash: SipHash, expectedCount: Int = 0
  ) {
    collector.start(from: first, under: hash, expectedCount: expectedCount)
  }

  /// Collects the keys of records that were already applied; the first of them is event `sequence`.
  ///
  /// Does nothing if collection is not active.
  package mutating func collectKeys(
    of records: borrowing RawSpan, from sequence: EventSequence
  ) throws(LedgerError) {
    guard collector.isCollecting else { return }
    guard collector.keys.appendPayments(of: records, from: collector.number(sequence)) else {
      throw .damagedRecord(sequence: sequence, error: .invalidField("record", offset: 0))
    }
  }

  /// Returns the keys collected since ``collectKeys(from:under:)`` and ends the collection; nil if
  /// it was not active.
  package mutating func takeKeys() -> LookupKeys? { collector.stop() }
}

extension LookupKeys {
  /// Adds the keys of the payments in `records`, whose first record is event `event`. False if the
  /// records cannot be decoded.
  package mutating func appendPayments(
    of records: borrowing RawSpan, from event: UInt32
  ) -> Bool {
    var cursor = RecordCursor(records)
    var event = event
    do throws(DecodeError) {
      while let record = try cursor.next(in: records) {
        if record.kind == .payment {
          let transfer = try TransferView(record, in: records)
          noteID(hash.id(of: transfer, in: records), event: event)
          noteName(transfer.sender, in: records, event: event)
          noteName(transfer.receiver, in: records, event: event)
        } else if let kind = record.kind, kind.isFromClient {
          let hash: SipHash = hash
          let view: OperationView = try OperationView(kind, body: record.body, in: records) {
            hash.names(of: $0, in: records) { noteName($0, event: event) }
          }
          noteID(
            view.idText.isEmpty
              ? hash.hash(bigEndian: view.idHigh, view.idLow)
              : hash.hash(view.idText.range, in: records), event: event)
        }
        event &+= 1
      }
      return true
    } catch {
      return false
    }
  }

  @inline(__always)
  mutating func noteName(_ name: Range<Int>, in records: borrowing RawSpan, event: UInt32) {
    noteName(hash.hash(name, in: records), event: event)
  }
}

extension SipHash {
  /// Gives `take` the hash of each name under which a segment's index has a step.
  @inline(__always)
  fileprivate func names(
    of step: OperationStep, in records: borrowing RawSpan, _ take: (UInt64) -> Void
  ) {
    guard step.original.isEmpty else {
      let name: [UInt8] = ClientOperation.unnamedAccounts
      return take(hash(name.indices, in: name.span.bytes))
    }
    if !step.sender.isEmpty { take(hash(step.sender.range, in: records)) }
    if !step.receiver.isEmpty { take(hash(step.receiver.range, in: records)) }
  }

  /// The hash of a transfer's transaction id.
  @inline(__always)
  func id(of transfer: borrowing TransferView, in records: borrowing RawSpan) -> UInt64 {
    transfer.idText.isEmpty
      ? hash(bigEndian: transfer.idHigh, transfer.idLow) : hash(transfer.idText, in: records)
  }
}

extension TransactionID {
  /// The bytes that a log index hashes to find this id: 16 bytes for a compact id, as in its
  /// record; else the text.
  package var indexedBytes: [UInt8] {
    switch form {
    case .text(let text): return text
    case .compact(let high, let low):
      var writer = ByteWriter(capacity: 16)
      writer.integer(high.byteSwapped)
      writer.integer(low.byteSwapped)
      return writer.bytes
    }
  }
}

extension RecordKeys {
  /// Collects the keys of the payments in a batch's records.
  package static let payments = RecordKeys { records, event, keys in
    keys.appendPayments(of: records, from: event)
  }
}
