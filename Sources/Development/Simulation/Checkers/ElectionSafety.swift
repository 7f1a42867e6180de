package import Bytes

/// Election safety: at most one node leads in a term (Raft figure 3), also across restarts and
/// restored state.
package struct ElectionSafety {
  private var leaders: [Term: NodeID] = [:]

  /// Starts without known leaders.
  package init() {}

  /// Checks a node that has become leader in a term.
  package mutating func leads(_ node: NodeID, in term: Term) throws(Violation) {
    if let other = leaders[term], other != node {
      throw Violation(
        "election safety",
        "nodes \(other.rawValue) and \(node.rawValue) both lead in term \(term.rawValue)")
    }
    leaders[term] = node
  }
}
