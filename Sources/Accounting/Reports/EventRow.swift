package import Bytes
package import PlainText
package import LedgerRecords

/// One row of `timeline` or `find`: an event or a part of it, with what the ledger did. The record
/// itself is passed in when the row is written, so that rows which wait for their turn stay small.
package struct EventRow: Sendable {
  package enum Part: Sendable {
    case whole
    /// A step that moved money. It is shown as a payment.
    case movement
    /// The leg of a group at this position, which moved no money.
    case member(Int)
    /// The expiry of the hold with this id.
    case expiry(of: TransactionID)
  }

  package var part: Part
  /// The credit of each step. It is empty for a payment outside a group, and if the log was not
  /// replayed.
  package var steps: [NamedEntry]
  /// The minor units that a payment moved, if its record may not state them.
  package var moved: Int128?

  /// Creates a row. With the defaults, it shows the event as its record states it.
  package init(_ part: Part = .whole, steps: [NamedEntry] = [], moved: Int128? = nil) {
    self.part = part
    self.steps = steps
    self.moved = moved
  }

  /// The step of a movement, or nil for other rows.
  package var movement: NamedEntry? { if case .movement = part { steps.first } else { nil } }

  /// The row's position in a group, or nil if it is a whole operation.
  package var member: Int? {
    if case .member(let place) = part { place } else { movement?.entry.step?.member }
  }

  /// Returns the part of an operation that the row shows.
  package func content(of operation: ClientOperation) -> any OperationContent {
    member.map { operation.members[$0] } ?? operation.content
  }

  /// Returns a row for each movement, and with `showsAll` for each other leg of a group, in order.
  package func divided(_ operation: ClientOperation, showsAll: Bool) -> [EventRow] {
    let byMember = Dictionary(grouping: steps) { $0.entry.step?.member ?? 0 }
    return operation.members.indices.flatMap { place -> [EventRow] in
      let own = byMember[place] ?? []
      if own.first?.entry.type.movesMoney == true {
        return own.map { EventRow(.movement, steps: [$0]) }
      }
      return showsAll ? [EventRow(.member(place), steps: own)] : []
    }
  }

  /// Writes `kind` and the other JSON members.
  package func write(
    _ record: Record, in records: borrowing RawSpan, to json: inout JSONWriter
  ) throws(DecodeError) {
    guard let operation = try record.detailedOperation(in: records) else {
      try record.write(to: &json, in: records)
      guard case .expiry(let id) = part else { return }
      json.member("transaction_id", utf8: id.bytes)
      json.member("hold", utf8: id.bytes)
      return json.members(ofSteps: steps, as: .number)
    }
    let (content, shown) = (
      content(of: operation), ShownFields(.number, moved: moved, steps: steps)
    )
    json.member("kind", movement == nil ? type(of: content).name : Payment.name)
    if case .whole = part { return operation.write(to: &json, shown) }
    json.member("transaction_id", utf8: operation.id.bytes)
    if let original = content.references.first {
      // In the operation's own JSON, `member` is a position in the referenced group.
      json.members(ofSteps: steps, as: .number)
      json.member(original.mayBePayment ? "payment" : "hold", utf8: original.id.bytes)
      json.member("original_member", original.name.member)
      json.member("timeout_seconds", content.newTimeoutSeconds)
      (content as? AdjustHold)?.expected?.write(to: &json, shown)
      json.member(isForced: content.isForced)
      json.member("reference", utf8: content.reference)
      content.metadata?.write(to: &json)
    } else {
      content.write(to: &json, shown)
    }
    if content.reference == nil { json.member("reference", utf8: operation.content.reference) }
    if content.metadata == nil, !steps.isEmpty { operation.content.metadata?.write(to: &json) }
    json.member("value_date", operation.valueDate?.description)
    json.member("principal", operation.principal)
    json.member("operation_type", movement?.entry.type.name)
    json.member("member", member)
  }
}

extension Record {
  /// Returns the row's operation, unless it is a plain payment or no client sent it.
  package func detailedOperation(in records: borrowing RawSpan) throws(DecodeError)
    -> ClientOperation?
  {
    kind == .payment ? nil : try ClientRecord(self, in: records)?.operation(in: records)
  }
}

extension OperationContent {
  /// The timeout that the operation gives a hold.
  package var newTimeoutSeconds: UInt32? {
    (self as? HoldOperation)?.timeoutSeconds ?? (self as? AdjustHold)?.timeoutSeconds
  }

  /// Whether the operation's record has only the limit of an amount, which the ledger has chosen.
  package var isBalancing: Bool {
    total != nil || members.contains { $0.transfer?.balancing != nil }
  }
}
