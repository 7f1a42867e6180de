public import Bytes
public import HybridTime

/// An event of the replicated log as a value. Hot loops read records in place instead
/// (``TransferView``).
public enum LogEvent: Hashable, Sendable {
  /// Moves money from one account to another.
  case payment(Payment)
  /// The state of a node's clock synchronization.
  case clockReport(ClockReport)
  /// A node has no earlier event in flight.
  case beacon(Beacon)
  /// A new configuration of the cluster's members.
  case membership(MembershipChange)
  /// A new value of a cluster-wide rule.
  case policy(PolicyChange)
  /// An operator requested a leadership transfer.
  case leadership(LeadershipTransfer)
  /// A change of what clients may do.
  case access(AccessChange)
  /// An operation that is not a plain payment.
  case operation(ClientOperation, Stamp)
  /// A hold's time is over.
  case expiry(HoldExpiry)
  /// A new zone of the books.
  case zone(ZoneChange)
  /// An operator has accepted a log that may lack acknowledged events.
  case restoreMark(RestoreMark)

  /// The event as the protocol that all kinds share.
  package var content: any EventContent {
    switch self {
    case .payment(let event): event
    case .clockReport(let event): event
    case .beacon(let event): event
    case .membership(let event): event
    case .policy(let event): event
    case .leadership(let event): event
    case .access(let event): event
    case .expiry(let event): event
    case .zone(let event): event
    case .restoreMark(let event): event
    case .operation(let operation, let stamp): operation.event(stamp: stamp)
    }
  }

  /// What a client asked for; nil if no client sent the event.
  package var operation: ClientOperation? {
    if case .payment(let payment) = self { return ClientOperation(payment.draft) }
    if case .operation(let operation, _) = self { return operation }
    return nil
  }

  /// The node that accepted or wrote the event, and when.
  public var stamp: Stamp { content.stamp }

  /// Appends the event's record in its one canonical encoding.
  public func encode(into writer: inout ByteWriter) { content.encode(into: &writer) }

  /// Reads one record. Rejects every encoding that ``encode(into:)`` does not produce, and the
  /// kinds that belong in journals only.
  public init(_ record: Record, in records: borrowing RawSpan) throws(DecodeError) {
    let body = record.body
    if let kind = record.kind, kind.operationType != nil {
      let view = try OperationView(kind, body: body, in: records)
      self = .operation(ClientOperation(view, in: records), view.stamp)
      return
    }
    switch record.kind {
    case .payment: self = .payment(try Payment(body, in: records))
    case .clockReport: self = .clockReport(try ClockReport(body, in: records))
    case .beacon: self = .beacon(try Beacon(body, in: records))
    case .membership: self = .membership(try MembershipChange(body, in: records))
    case .policy: self = .policy(try PolicyChange(body, in: records))
    case .leadership: self = .leadership(try LeadershipTransfer(body, in: records))
    case .access: self = .access(try AccessChange(body, in: records))
    case .expiry: self = .expiry(try HoldExpiry(body, in: records))
    case .zone: self = .zone(try ZoneChange(body, in: records))
    case .restoreMark: self = .restoreMark(try RestoreMark(body, in: records))
    case .clockMeasurement, .logProgress, .nodeEvent, .openAccount, .changeAccount, .defineCurrency,
      .detailedPayment, .hold, .capture, .void, .refund, .group, .check, .closePeriod, .adjustHold,
      .annotate, nil:
      throw .invalidField("record.kind", offset: body.lowerBound - 1)
    }
  }
}
