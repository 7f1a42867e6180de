package import LedgerRecords
package import Books
package import Bytes
import HybridTime
package import Ledger
import SegmentLog

/// What the index needs of a range of the log, whether the ledger has handed it over or it was read
/// from the files. An operation that moves money becomes a few values of a fixed size.
package struct IndexWindow: Sendable {
  /// A window also ends, even within a batch, when its operations can have made this many steps.
  private static let stepCountMax: Int = 65_536

  enum Outcome: Sendable { case retry, applied, rejected }

  /// An operation that a client has sent.
  struct Operation: Sendable {
    let sequence: EventSequence
    /// The operation's corrected time, in nanoseconds since 1970.
    let time: Int64
    let valueDate: Day?
    /// The operation's place in ``IndexWindow/batches``.
    let batch: Int
    /// The operation's parts of ``IndexWindow/hashes``, ``IndexWindow/legs`` and
    /// ``IndexWindow/steps``.
    var terms: Range<Int> = 0..<0
    var legs: Range<Int> = 0..<0
    var steps: Range<Int> = 0..<0
    /// The hashes of a group's own texts.
    var groupTexts: Range<Int> = 0..<0
    /// The group's total, if captures or refunds share it. Only their steps have its currency.
    var total: DecimalAmount?
    /// The results have no step for a plain payment, so this is taken from its record.
    var plain: (sender: RecordRange, receiver: RecordRange, currency: Currency, units: Int64)?
    var outcome: Outcome = .retry
  }

  /// A leg whose reference and metadata later operations inherit, or that inherits them from an
  /// earlier one.
  struct Leg: Sendable {
    enum Role: Sendable {
      case hold(texts: Range<Int>)
      /// `id` is a range of one of the ``IndexWindow/batches``.
      case reference(endsHold: Bool, id: RecordRange, member: UInt8?, batch: Int)
    }

    /// The key of the hold itself, or of the referenced hold or payment.
    let key: StepKey
    let role: Role

    var isReference: Bool { if case .reference = role { true } else { false } }
  }

  /// The records of each batch.
  private(set) var batches: [[UInt8]] = []
  private(set) var operations: [Operation] = []
  private(set) var legs: [Leg] = []
  /// The steps that the ledger made.
  private(set) var steps: [Posting] = []
  /// The operations that have a leg without entries, by their places in ``operations``.
  private(set) var decoded: [(place: Int, operation: ClientOperation)] = []
  /// For each of the ``indirectEvents``, the hashes of the terms that follow from its accounts.
  private(set) var indirectTerms: [EventSequence: [UInt64]] = [:]
  /// For each applied annotation, the event that it annotates.
  private(set) var annotatedEvents: [EventSequence: EventSequence] = [:]
  /// The zone that the window's last event sets. A window ends at each event that may change the
  /// calendar.
  package private(set) var zone: BookZone?
  /// The event before the window's first.
  package let start: EventSequence
  package private(set) var end: EventSequence
  /// The window ends at this event at the latest.
  private let limit: EventSequence
  /// The ``EventPosition/mark`` of ``end``.
  package var mark: UInt64 = 0
  private var hasher: TermHasher
  private var stepCount: Int = 0

  /// The hashes of the terms that the records themselves state.
  var hashes: [UInt64] { hasher.hashes }

  package init(after sequence: EventSequence, limit: EventSequence, terms: IndexedTerms) {
    precondition(sequence < limit, "a window may have an event")
    start = sequence
    end = sequence
    self.limit = limit
    hasher = TermHasher(terms)
  }

  /// Adds consecutive batches from the ledger, as far as the window takes them.
  package mutating func add(_ all: [DecodedBatch]) throws {
    var postings: [Posting] = []
    operations.reserveCapacity(all.reduce(0) { $0 + $1.outcomes.count })
    for batch in all {
      let known: Int = operations.count
      let first: EventSequence = batch.events.lowerBound
      let takesMore: Bool = try add(batch.records, from: first, decoded: batch)
      for place in known..<operations.count {
        let code = batch.outcomes[Int(operations[place].sequence.rawValue - first.rawValue)]
        let isRejected: Bool = code.isRejection && code != .idReused
        operations[place].outcome = code == .applied ? .applied : isRejected ? .rejected : .retry
      }
      mark = EventPosition.mark(of: batch.hash)
      postings += batch.postings
      guard takesMore else { break }
    }
    take(postings)
  }

  /// The event of the window's first operation.
  package var firstOperation: EventSequence? { operations.first?.sequence }

  /// The events of the window's plain payments.
  package var plainPayments: [EventSequence] {
    operations.compactMap { $0.plain == nil ? nil : $0.sequence }
  }

  /// The events that concern the accounts of another operation, in order: applied annotations, and
  /// rejected captures, voids, adjustments and refunds.
  package var indirectEvents: [EventSequence] {
    let rejected: [Operation] = operations.filter {
      $0.outcome == .rejected && $0.legs.contains { legs[$0].isReference }
    }
    let annotations: [Operation] = decoded.filter { $0.operation.content.annotation != nil }
      .map { operations[$0.place] }.filter { $0.outcome == .applied }
    return ((hasher.terms.isOn ? rejected : []) + annotations).map(\.sequence).sorted()
  }

  /// Takes one of the ``indirectEvents`` after its accounts have been found.
  package mutating func resolve(_ decided: DecidedOperation) {
    var hashes: Set<UInt64> = []
    decided.forEachTerm(Originals()) { if $0.isOfAccount { hashes.insert($0.indexed.hash) } }
    // Its sender may read it, although it may concern no account.
    if decided.rejection != nil, let principal = decided.operation.principal {
      hashes.insert(SearchTerm(.principal, principal.utf8).hash)
    }
    indirectTerms[decided.sequence] = hashes.sorted()
    annotatedEvents[decided.sequence] = decided.annotatedEvent
  }

  /// Whether the window adds anything to the store.
  package var hasChanges: Bool { zone != nil || operations.contains { $0.outcome != .retry } }

  /// Returns the name of the hold or the payment that a leg refers to.
  package func name(ofLeg place: Int) -> StepName {
    guard case .reference(_, let text, let member, let batch) = legs[place].role,
      case let records = batches[batch],
      let id = try? TransactionID(validating: records.span.bytes.extracting(text.range))
    else { preconditionFailure("the leg has a reference that was decoded") }
    return StepName(id, member: member.map { Int($0) })
  }

  /// Applies the window's change of the zone or its closing, if it ends with one.
  package func update(_ calendar: inout BookCalendar) {
    if let zone { calendar.zone = zone }
    if let (place, last) = decoded.last, operations[place].outcome == .applied {
      calendar.take(last, at: end, time: operations[place].time)
    }
  }

  /// Gives each operation that was read from the log its outcome and its steps. A retry has left
  /// nothing in the results. `paid` says whether each of the ``plainPayments`` was applied.
  package mutating func decide(
    paid: [Bool], steps: [Posting], _ outcomes: [(EventSequence, isApplied: Bool)]
  ) {
    take(steps)
    var next: Int = 0
    var paid = paid.makeIterator()
    for place in operations.indices {
      let sequence: EventSequence = operations[place].sequence
      while next < outcomes.count, outcomes[next].0 < sequence { next += 1 }
      if operations[place].plain == nil ? !operations[place].steps.isEmpty : paid.next() == true {
        operations[place].outcome = .applied
      } else if next < outcomes.count, outcomes[next].0 == sequence {
        operations[place].outcome = outcomes[next].isApplied ? .applied : .rejected
      }
    }
  }

  /// Gives each operation its steps. There may be more, of expiries and of events outside the
  /// window.
  private mutating func take(_ steps: [Posting]) {
    self.steps = steps
    var step: Int = 0
    for place in operations.indices {
      let sequence: EventSequence = operations[place].sequence
      while step < steps.count, steps[step].sequence < sequence { step += 1 }
      let start: Int = step
      while step < steps.count, steps[step].sequence == sequence { step += 1 }
      operations[place].steps = start..<step
    }
  }

  /// Adds the records of a batch that follow ``end``. Returns whether the window takes more.
  /// Without `decoded`, it decodes the operations itself.
  package mutating func add(
    _ records: [UInt8], from first: EventSequence, decoded: DecodedBatch? = nil
  ) throws -> Bool {
    batches.append(records)
    let bytes: RawSpan = records.span.bytes
    var cursor = RecordCursor(bytes)
    var sequence = first
    var known: IndexingIterator<[DecodedOperation]>? = decoded?.operations.makeIterator()
    var steps: [OperationStep] = decoded?.steps ?? []
    while let record = try cursor.next(in: bytes) {
      defer { sequence = sequence.next }
      let kind: EventKind? = record.kind
      let isEnveloped: Bool = kind != .payment && record.isFromClient
      let operation: DecodedOperation? = isEnveloped ? known?.next() : nil
      guard sequence > end else { continue }
      end = sequence
      if let operation {
        try add(operation, steps, body: record.body, in: bytes)
      } else if isEnveloped, let kind {
        steps.removeAll(keepingCapacity: true)
        let view = try OperationView(kind, body: record.body, in: bytes) { steps.append($0) }
        try add(DecodedOperation(view, steps: steps.indices), steps, body: record.body, in: bytes)
      } else if kind == .payment {
        add(try TransferView(record, in: bytes), in: bytes)
      } else if kind == .zone {
        zone = try ZoneChange(record.body, in: bytes).zone
      }
      guard kind != .zone, kind != .closePeriod, stepCount < Self.stepCountMax, end < limit else {
        return false
      }
    }
    return true
  }

  private mutating func add(_ payment: TransferView, in bytes: borrowing RawSpan) {
    let sender = RecordRange(payment.sender)
    let receiver = RecordRange(payment.receiver)
    let start: Int = hasher.count
    hasher.addType(.detailedPayment)
    hasher.addTransfer(
      sender, receiver, payment.currency, amount: Int128(payment.amountMinorUnits), in: bytes)
    _ = hasher.addTexts(RecordRange(payment.reference), RecordRange(), in: bytes)
    operations.append(
      Operation(
        sequence: end, time: payment.stamp.correctedNanoseconds, valueDate: nil,
        batch: batches.count - 1, terms: start..<hasher.count,
        plain: (sender, receiver, payment.currency, payment.amountMinorUnits)))
    stepCount += 1
  }

  private mutating func add(
    _ operation: DecodedOperation, _ steps: [OperationStep], body: Range<Int>,
    in bytes: borrowing RawSpan
  ) throws {
    let firstTerm: Int = hasher.count
    let firstLeg: Int = legs.count
    let batch: Int = batches.count - 1
    var isDecoded = false
    var total: DecimalAmount?
    for place in operation.steps {
      let step: OperationStep = steps[place]
      stepCount += step.countMax
      guard let type = step.action.moneyKind else {
        isDecoded = true
        continue
      }
      if step.isForced { hasher.addForce() }
      if operation.kind == .group { hasher.addType(type, isLeg: true) }
      let texts: Range<Int> = hasher.addTexts(step.reference, step.metadata, in: bytes)
      if step.original.isEmpty {
        let amount: Int128? =
          step.rest == nil ? step.exactUnits : step.total(in: bytes).minorUnits(of: step.currency)
        hasher.addTransfer(step.sender, step.receiver, step.currency, amount: amount, in: bytes)
        guard type == .hold else { continue }
        let key = StepKey(operation, member: step.member, in: bytes)
        legs.append(Leg(key: key, role: .hold(texts: texts)))
      } else {
        if step.rest != nil { total = step.total(in: bytes) }
        hasher.addOriginal(step.original, in: bytes)
        let member: UInt8? = step.originalMember
        legs.append(
          Leg(
            key: StepKey(id: step.original, member: member, in: bytes),
            role: .reference(
              endsHold: step.isFinal, id: step.original, member: member, batch: batch)))
      }
    }
    let texts: Range<Int> = hasher.addTexts(
      operation.groupReference, operation.groupMetadata, in: bytes)
    hasher.addType(operation.kind)
    if let day = operation.valueDate { hasher.add(day) }
    if isDecoded {
      let view = try OperationView(operation.kind, body: body, in: bytes)
      let whole = ClientOperation(view, in: bytes)
      decoded.append((operations.count, whole))
      hasher.add(whole)
    }
    operations.append(
      Operation(
        sequence: end, time: operation.time, valueDate: operation.valueDate, batch: batch,
        terms: firstTerm..<hasher.count, legs: firstLeg..<legs.count, groupTexts: texts,
        total: total))
  }
}

extension OperationStep.Action {
  /// The type of a leg that makes entries, or nil for the others.
  fileprivate var moneyKind: EventKind? {
    switch self {
    case .pay, .hold, .capture, .adjustHold, .void, .refund: kind
    case .openAccount, .changeAccount, .defineCurrency, .check, .closePeriod, .annotate: nil
    }
  }
}
