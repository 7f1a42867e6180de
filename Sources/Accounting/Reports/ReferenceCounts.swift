package import HybridTime
import PlainText

/// Number of events by the reference of their error bounds.
package struct ReferenceCounts: Hashable, Sendable {
  private var counts: [UInt64] = Array(repeating: 0, count: ClockReference.allCases.count)

  /// No events.
  package init() {}

  package mutating func add(_ reference: ClockReference) { counts[Int(reference.rawValue)] += 1 }

  private subscript(_ reference: ClockReference) -> UInt64 { counts[Int(reference.rawValue)] }

  /// What the bounds say about true time; nil without events.
  package var sentence: String? {
    let total = counts.reduce(0, +)
    guard total > 0 else { return nil }
    if let only = ClockReference.allCases.first(where: { self[$0] == total }) {
      return "Error bounds are relative to \(only.explanation)."
    }
    let parts = ClockReference.allCases.filter { self[$0] > 0 }.map {
      "\(ReportText.count(self[$0], "event")): \($0.explanation)"
    }
    return "Error bounds are relative to different references. \(parts.joined(separator: "; "))."
  }
}

extension ClockReference {
  /// The reference, and whether it was compared with true time.
  package var explanation: String {
    switch self {
    case .local: "the node's own clock, which was not compared with any other"
    case .cluster:
      "cluster time (the median of the nodes' clocks), which was not compared with true time"
    case .external: "true time, according to time servers"
    }
  }
}
