import Bytes

/// What would happen to an operation if it were logged now.
package enum Rehearsal: Sendable {
  /// It would make these entries.
  case applied([NamedEntry])
  /// It would be rejected.
  case rejected(Rejection)
  /// The log has its id.
  case known(Precheck)
  /// It is the same as the operation at this place in its list.
  case repeats(Int)
  /// An earlier operation of its list has its id and other contents.
  case reusesID
  /// Only files say whether the log has its id. The operations after it were rehearsed without it.
  case search(OldTransactionSearch)
}

extension LedgerState {
  /// What operations would do if they were logged now, in order. Changes nothing, and reads no
  /// file. `known`: what the log says of their ids, if the caller has found that. `originals`: what
  /// ``originalSearches(for:)`` have found.
  package func rehearse(
    _ operations: [ClientOperation], known: [Precheck]? = nil,
    originals: [TransactionID: Original] = [:]
  ) -> [Rehearsal] {
    var overlay = Overlay()
    overlay.originals = originals
    var firsts: [TransactionID: Int] = [:]
    var steps: [Rehearsal] = []
    for (place, operation) in operations.enumerated() {
      let fingerprint = operation.fingerprint
      switch known.map({ .known($0[place]) })
        ?? recallPrecheck(operation.id, fingerprint: fingerprint)
      {
      case .search(let search): steps.append(.search(search))
      case .known(.new):
        if let first = firsts[operation.id] {
          steps.append(operations[first].fingerprint == fingerprint ? .repeats(first) : .reusesID)
          continue
        }
        firsts[operation.id] = place
        overlay.sequence = EventSequence(lastSequence.next.rawValue + UInt64(place))
        let entryCount = overlay.entries.count
        overlay.scope = operation.scope
        overlay.originals[operation.id] = Original(
          sequence: overlay.sequence, payment: operation.content as? PaymentOperation)
        for reference in operation.content.references where overlay.originals[reference.id] == nil {
          overlay.originals[reference.id] = recentSequence(ofApplied: reference.id).map {
            Original(sequence: $0)
          }
        }
        do throws(Rejection) {
          try operation.content.apply(to: &overlay, over: self)
          steps.append(.applied(overlay.namedEntries(from: entryCount)))
        } catch {
          overlay.originals[operation.id] = nil
          steps.append(.rejected(error))
        }
      case .known(let earlier): steps.append(.known(earlier))
      }
    }
    return steps
  }
}
