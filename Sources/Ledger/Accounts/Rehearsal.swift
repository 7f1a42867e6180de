import Bytes

/// What would happen to an operation if it were logged now.
package struct RehearsedOutcome: Sendable {
  /// What the log says of its id. An id of an earlier operation of the dry run, with other
  /// contents, is a conflict too. The other fields mean something only if the id is new.
  package let known: Precheck
  /// Nil if it would be applied.
  package fileprivate(set) var rejection: Rejection?
  /// The entries that it would make.
  package fileprivate(set) var entries: [NamedEntry] = []
  /// The names of the accounts whose limits were not checked, ascending.
  package fileprivate(set) var unchecked: [[UInt8]] = []
  /// Whether it repeats an earlier operation of the dry run.
  package fileprivate(set) var isRepetition = false
}

/// A dry run. It applies operations, by the ledger's own rules, to a copy of what they can touch.
/// So any thread can run it while the ledger goes on, however many steps it has.
package struct Rehearsal: ~Copyable, Sendable {
  private let plan: RehearsalPlan
  /// What the log says of the id of each operation.
  package let known: [Precheck]
  private var ledger: LedgerState
  private var overlay = Overlay()
  private var originals: [TransactionID: Original]
  /// The ids that several operations have, each with the first of them once that is decided.
  private var repeated: [TransactionID: (place: Int, outcome: RehearsedOutcome)?] = [:]
  /// The position of the next operation.
  private var place = 0

  /// Reads files. `checkedPrefixes`: of the accounts whose limits are checked; nil for all.
  package init(
    _ plan: RehearsalPlan, _ excerpt: LedgerExcerpt, checkedPrefixes: [[UInt8]]? = nil
  ) throws(TransactionHistoryError) {
    let known = try zip(excerpt.ids, plan.fingerprints).map {
      id, fingerprint throws(TransactionHistoryError) in
      switch id {
      case .known(let known): known
      case .search(let search): try search.precheck(fingerprint: fingerprint)
      }
    }
    ledger = try LedgerState(excerpt, stepsOf: plan.originals.values.map(\.sequence).sorted())
    self.plan = plan
    self.known = known
    originals = plan.originals
    overlay.checkedPrefixes = checkedPrefixes
    var seen: Set<TransactionID> = []
    for operation in plan.operations where !seen.insert(operation.id).inserted {
      repeated[operation.id] = .some(nil)
    }
  }

  /// Decides the next operation. Precondition: there is one.
  package mutating func next() -> RehearsedOutcome {
    defer { place += 1 }
    let operation = plan.operations[place]
    guard known[place] == .new else { return RehearsedOutcome(known: known[place]) }
    if let first = repeated[operation.id] ?? nil {
      guard plan.fingerprints[first.place] == plan.fingerprints[place] else {
        return RehearsedOutcome(known: .conflict(sequence(at: first.place)))
      }
      var outcome = first.outcome
      outcome.isRepetition = true
      return outcome
    }
    let outcome = apply(operation)
    if repeated[operation.id] != nil { repeated[operation.id] = (place, outcome) }
    return outcome
  }

  private func sequence(at place: Int) -> EventSequence {
    EventSequence(ledger.lastSequence.next.rawValue + UInt64(place))
  }

  private mutating func apply(_ operation: ClientOperation) -> RehearsedOutcome {
    overlay.reset(for: sequence(at: place))
    overlay.scope = operation.scope
    originals[operation.id] = Original(
      sequence: overlay.sequence, payment: operation.content as? PaymentOperation)
    for reference in operation.content.references {
      overlay.originals[reference.id] = originals[reference.id]
    }
    var outcome = RehearsedOutcome(known: .new)
    do throws(Rejection) {
      try operation.content.apply(to: &overlay, over: ledger)
      ledger.commit(overlay)
      ledger.movements.removeAll(keepingCapacity: true)
      outcome.entries = overlay.namedEntries
    } catch {
      originals[operation.id] = nil
      outcome.rejection = error
    }
    outcome.unchecked = Set(overlay.unchecked.map { overlay.slots[$0].key.name })
      .sorted { $0.lexicographicallyPrecedes($1) }
    return outcome
  }
}
