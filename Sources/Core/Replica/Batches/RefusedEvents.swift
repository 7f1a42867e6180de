import Bytes
import DequeModule
import HybridTime

/// The stamps of events that this leader refused. Their clients were told that the payment was not
/// made, so a late copy of the same frame must be refused too.
///
/// HAZARD: above the limit the oldest stamps are forgotten. If a copy arrives after that, the event
/// is logged and the payment is applied although its client was told that it was not. It is still
/// applied only once.
struct RefusedEvents {
  /// Most stamps that are remembered.
  private static let countMax = 16_384

  private var reasons: [Stamp: ForwardRefusalReason] = [:]
  private var order: Deque<Stamp> = []
  /// The greatest hybrid time among the refused events of each node.
  private var latest: [NodeID: HybridTimestamp] = [:]

  /// Whether one of a node's events with these times may have been refused.
  func mayContain(_ times: EventTimes, of node: NodeID) -> Bool {
    latest[node].map { times.hybridMin <= $0 } ?? false
  }

  /// Why the event with this stamp was refused; nil if it was not.
  subscript(stamp: Stamp) -> ForwardRefusalReason? { reasons[stamp] }

  /// The refusals of those events that were refused: one for each run of successive hybrid times.
  func refusals(of stamps: some Sequence<Stamp>) -> [ForwardRefusal] {
    var refusals: [ForwardRefusal] = []
    for stamp in stamps {
      guard let reason = reasons[stamp] else { continue }
      var first = stamp.hybrid
      if let run = refusals.last, run.reason == reason, first.distance(after: run.last) == 1 {
        first = refusals.removeLast().first
      }
      refusals.append(ForwardRefusal(first: first, last: stamp.hybrid, reason: reason))
    }
    return refusals
  }

  mutating func insert(_ stamp: Stamp, _ reason: ForwardRefusalReason) {
    guard reasons.updateValue(reason, forKey: stamp) == nil else { return }
    latest[stamp.node] = max(latest[stamp.node] ?? .zero, stamp.hybrid)
    order.append(stamp)
    if order.count > Self.countMax { reasons[order.removeFirst()] = nil }
  }
}
