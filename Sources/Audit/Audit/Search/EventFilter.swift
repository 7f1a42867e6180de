package import Books
package import Bytes
import HybridTime
package import LedgerRecords

/// The conditions by which `timeline` and `find` choose events. All must be met.
package struct EventFilter: Sendable {
  package var id: TransactionID?
  /// Who sent an operation, or asked for a change of the cluster.
  package var principal: String?
  /// The node that received the event.
  package var node: NodeID?
  /// The conditions that a node's search has too. They need a replay.
  package var operations = OperationFilter()

  package init() {}

  /// Whether an event's record meets the conditions other than ``operations``.
  package func matches(_ record: Record, in records: borrowing RawSpan) -> Bool {
    if let node, (try? record.stamp(in: records))?.node != node { return false }
    guard id != nil || principal != nil else { return true }
    guard let client = try? ClientRecord(record, in: records) else {
      return id == nil && (try? record.content(in: records))?.requester == principal
    }
    return id.map { client.has($0, in: records) } ?? true
      && (principal == nil || client.principal(in: records) == principal)
  }
}
