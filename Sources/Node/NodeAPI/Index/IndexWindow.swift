import Books
import Bytes
import HybridTime
import Ledger
import SegmentLog

/// What the index needs of a range of the log. The records are read in place, and an operation that
/// moves money becomes a few values of a fixed size.
struct IndexWindow: Sendable {
  /// Bytes of the log in a window, compressed.
  private static let byteCount: Int = 256 << 10
  /// A window also ends, even within a batch, when its operations can have made so many steps.
  private static let stepCountMax: Int = 65_536

  enum Outcome: Sendable { case retry, applied, rejected }

  /// The record of a client.
  struct Operation: Sendable {
    let sequence: EventSequence
    /// Its corrected time, in nanoseconds since 1970.
    let time: Int64
    let valueDate: Day?
    /// Its place in ``IndexWindow/batches``.
    let batch: Int
    /// Its parts of ``IndexWindow/hashes``, ``IndexWindow/legs`` and ``IndexWindow/steps``.
    var terms: Range<Int> = 0..<0
    var legs: Range<Int> = 0..<0
    var steps: Range<Int> = 0..<0
    /// The hashes of a group's own texts.
    var groupTexts: Range<Int> = 0..<0
    /// The results have no step for a plain payment, so this is taken from its record.
    var plain: (sender: RecordRange, receiver: RecordRange, currency: Currency, units: Int64)?
    var outcome: Outcome = .retry
  }

  /// A leg that gives its texts to later ones, or takes those of an earlier one.
  struct Leg: Sendable {
    enum Role: Sendable {
      case hold(texts: Range<Int>)
      case reference(endsHold: Bool)
    }

    /// The name of the hold itself, or of the referenced hold or payment.
    let name: StepName
    let role: Role
  }

  /// The records of each batch.
  private(set) var batches: [[UInt8]] = []
  private(set) var operations: [Operation] = []
  private(set) var legs: [Leg] = []
  /// The credit of each step that the ledger made.
  private(set) var steps: [Entry] = []
  /// The operations that have a leg without entries, by their places in ``operations``.
  private(set) var decoded: [(place: Int, operation: ClientOperation)] = []
  /// The zone that its last event sets. A window ends at each event that may change the calendar.
  private(set) var zone: BookZone?
  private(set) var end: EventSequence
  /// The ``EventPosition/mark`` of ``end``.
  private(set) var mark: UInt64 = 0
  private var hasher: TermHasher
  private var stepCount: Int = 0

  /// The hashes of the terms that the records themselves state.
  var hashes: [UInt64] { hasher.hashes }

  init(after sequence: EventSequence, terms: IndexedTerms) {
    (end, hasher) = (sequence, TermHasher(terms))
  }

  /// Reads the window that follows an event. It is empty if the log's files have nothing more.
  static func read(
    after: EventSequence, through last: AppliedEnd, terms: IndexedTerms,
    from node: some FeedResource
  ) async throws(ReadProblem) -> IndexWindow {
    var window: IndexWindow = try await node.readFiles(isLong: true) { _ in
      var window: IndexWindow = IndexWindow(after: after, terms: terms)
      for batch in try node.batches(from: after.next, through: last, byteCount: byteCount)
      where batch.header.count > 0 {
        window.mark = EventPosition.mark(of: batch.header.hash)
        guard try window.add(batch.records, from: batch.header.firstSequence) else { break }
      }
      return window
    }
    guard let first = window.operations.first?.sequence else { return window }
    let (end, plain) = (
      window.end, window.operations.compactMap { $0.plain == nil ? nil : $0.sequence }
    )
    let sequences: [EventSequence] = (first.rawValue...end.rawValue).map { EventSequence($0) }
    let (tree, history) = try await node.withLedger(isLong: sequences.count > 2048) { ledger in
      (ledger.outcomeHistory, ledger.rejections(at: sequences))
    }
    let (paid, results) = try await node.readFiles(isLong: true) { _ in
      var history: RejectionHistory? = history
      return (
        try tree?.areAppliedPlain(plain) ?? [], try history?.stepsAndOutcomes(in: first...end)
      )
    }
    window.steps = results?.steps ?? []
    window.decide(paid: paid, results?.outcomes ?? [])
    return window
  }

  /// Gives each operation its outcome and its steps. A retry has left nothing in the results.
  /// `paid`: whether each plain payment was applied.
  private mutating func decide(paid: [Bool], _ outcomes: [(EventSequence, isApplied: Bool)]) {
    var (step, next, paid) = (0, 0, paid.makeIterator())
    for place in operations.indices {
      let sequence: EventSequence = operations[place].sequence
      while step < steps.count, steps[step].sequence < sequence { step += 1 }
      let start: Int = step
      while step < steps.count, steps[step].sequence == sequence { step += 1 }
      while next < outcomes.count, outcomes[next].0 < sequence { next += 1 }
      operations[place].steps = start..<step
      if operations[place].plain == nil ? step > start : paid.next() == true {
        operations[place].outcome = .applied
      } else if next < outcomes.count, outcomes[next].0 == sequence {
        operations[place].outcome = outcomes[next].isApplied ? .applied : .rejected
      }
    }
  }

  /// Adds the records of a batch that follow ``end``. Returns whether the window takes more.
  mutating func add(_ records: [UInt8], from first: EventSequence) throws -> Bool {
    batches.append(records)
    let bytes: RawSpan = records.span.bytes
    var (cursor, sequence) = (RecordCursor(bytes), first)
    while let record = try cursor.next(in: bytes) {
      defer { sequence = sequence.next }
      guard sequence > end else { continue }
      end = sequence
      guard let kind = record.kind else { continue }
      if kind == .payment {
        add(try TransferView(record, in: bytes), in: bytes)
      } else if kind.isFromClient {
        try add(kind, body: record.body, in: bytes)
      } else if kind == .zone {
        zone = try ZoneChange(record.body, in: bytes).zone
      }
      guard kind != .zone, kind != .closePeriod, stepCount < Self.stepCountMax else { return false }
    }
    return true
  }

  private mutating func add(_ payment: TransferView, in bytes: borrowing RawSpan) {
    let (sender, receiver) = (RecordRange(payment.sender), RecordRange(payment.receiver))
    let start: Int = hasher.count
    hasher.addType(.detailedPayment)
    hasher.addAccounts(sender, receiver, payment.currency, in: bytes)
    _ = hasher.addTexts(RecordRange(payment.reference), RecordRange(), in: bytes)
    operations.append(
      Operation(
        sequence: end, time: payment.stamp.correctedNanoseconds, valueDate: nil,
        batch: batches.count - 1, terms: start..<hasher.count,
        plain: (sender, receiver, payment.currency, payment.amountMinorUnits)))
    stepCount += 1
  }

  private mutating func add(_ kind: EventKind, body: Range<Int>, in bytes: borrowing RawSpan) throws
  {
    let (firstTerm, firstLeg) = (hasher.count, legs.count)
    var (holds, isDecoded) = ([(member: UInt8?, texts: Range<Int>)](), false)
    let view: OperationView = try OperationView(kind, body: body, in: bytes) { step in
      stepCount += step.countMax
      guard let type = step.action.moneyKind else { return isDecoded = true }
      if step.isForced { hasher.addForce() }
      if kind == .group { hasher.addType(type, isLeg: true) }
      let texts: Range<Int> = hasher.addTexts(step.reference, step.metadata, in: bytes)
      if step.original.isEmpty {
        hasher.addAccounts(step.sender, step.receiver, step.currency, in: bytes)
        if type == .hold { holds.append((step.member, texts)) }
      } else {
        hasher.addOriginal(step.original, in: bytes)
        legs.append(Leg(name: StepName(step, in: bytes), role: .reference(endsHold: step.isFinal)))
      }
    }
    for (member, texts) in holds {
      let name: StepName = StepName(view.id(in: bytes), member: member.map { Int($0) })
      legs.insert(Leg(name: name, role: .hold(texts: texts)), at: firstLeg)
    }
    let texts = hasher.addTexts(view.groupTexts.reference, view.groupTexts.metadata, in: bytes)
    hasher.addType(kind)
    if let day = view.valueDate { hasher.add(day) }
    if isDecoded {
      let operation: ClientOperation = ClientOperation(view, in: bytes)
      decoded.append((operations.count, operation))
      hasher.add(operation)
    }
    operations.append(
      Operation(
        sequence: end, time: view.stamp.correctedNanoseconds, valueDate: view.valueDate,
        batch: batches.count - 1, terms: firstTerm..<hasher.count, legs: firstLeg..<legs.count,
        groupTexts: texts))
  }
}

extension OperationStep.Action {
  /// The type of a leg that makes entries; nil for the others.
  fileprivate var moneyKind: EventKind? {
    switch self {
    case .pay: .detailedPayment
    case .hold: .hold
    case .capture: .capture
    case .adjustHold: .adjustHold
    case .void: .void
    case .refund: .refund
    case .openAccount, .changeAccount, .defineCurrency, .check, .closePeriod: nil
    }
  }
}
