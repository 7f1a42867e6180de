package import Bytes
package import HybridTime

/// An event of a node's journal: an observation of that node. The replicated log holds none of
/// these.
package enum JournalEvent: Hashable, Sendable {
  /// One exchange with a clock source.
  case clockMeasurement(ClockMeasurement)
  /// When the node's batches arrived, became durable, committed and applied.
  case logProgress(LogProgress)
  /// Something that the node observed.
  case nodeEvent(NodeEvent)

  /// The event as the protocol that all kinds share.
  package var content: any EventContent {
    switch self {
    case .clockMeasurement(let event): event
    case .logProgress(let event): event
    case .nodeEvent(let event): event
    }
  }

  /// The observing node, and the time by its own clock.
  package var stamp: Stamp { content.stamp }

  /// Appends the event's records.
  package func encode(into writer: inout ByteWriter) { content.encode(into: &writer) }

  /// Reads one record; nil if its kind does not belong in journals.
  package init?(_ record: Record, in records: borrowing RawSpan) throws(DecodeError) {
    let body = record.body
    switch record.kind {
    case .clockMeasurement: self = .clockMeasurement(try ClockMeasurement(body, in: records))
    case .logProgress: self = .logProgress(try LogProgress(body, in: records))
    case .nodeEvent: self = .nodeEvent(try NodeEvent(body, in: records))
    case .payment, .openAccount, .changeAccount, .defineCurrency, .detailedPayment, .hold, .capture,
      .void, .refund, .group, .check, .zone, .closePeriod, .adjustHold, .expiry, .clockReport,
      .beacon, .membership, .policy, .leadership, .access, .restoreMark, .annotate, nil:
      return nil
    }
  }
}
