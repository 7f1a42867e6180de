/// Required consistency of a read.
package enum ReadConsistency: String, Hashable, Sendable {
  /// The node answers at once with what it has applied. This may be older than another node's
  /// answer.
  case local
  /// The answer includes everything that was acknowledged anywhere before the request arrived. The
  /// node asks the leader, and waits until it has applied as much.
  case linearizable

  /// Name of the query parameter.
  static let parameter = "consistency"
}

extension QueryText {
  /// The value of the parameter `consistency`, or `usual` if it is absent.
  func consistency(default usual: ReadConsistency = .linearizable) throws(HTTPProblem)
    -> ReadConsistency
  {
    try value(ReadConsistency.parameter, mustBe: "local or linearizable", ReadConsistency.init)
      ?? usual
  }
}
