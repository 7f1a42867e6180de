/// The behaviour of an object when its operations run one at a time.
package protocol SequentialSpecification: Sendable {
  /// The complete state of the object.
  associatedtype State: Hashable
  /// A request together with its answer.
  associatedtype Call
  /// The state before the first operation.
  static var initial: State { get }
  /// Returns the possible states after a call. The result is empty if the object could not have
  /// given that answer in `state`. With `hasAnswered` false the answer is unknown, and the call has
  /// taken effect.
  static func step(_ state: State, _ call: Call, hasAnswered: Bool) -> [State]
}

/// A call with the time span in which it took effect: from its invocation to its answer, both
/// included. A call without an answer has no end and may never have taken effect.
package struct TimedCall<Call> {
  /// The request and its answer.
  package let call: Call
  /// When the call was sent, virtual nanoseconds.
  package let invoked: Int64
  /// When the answer was given, virtual nanoseconds; nil if there was none.
  package let answered: Int64?

  /// Creates a call with its time span.
  package init(_ call: Call, invoked: Int64, answered: Int64?) {
    self.call = call
    self.invoked = invoked
    self.answered = answered
  }
}

/// Checks whether concurrent calls can be put into one order that respects time and the
/// specification.
///
/// Algorithm: the search of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
/// Lowe's cache of visited configurations ("Testing for linearizability", 2017). A configuration is
/// the set of calls already ordered and the resulting state. The cost is exponential in the number
/// of overlapping calls.
package enum Linearizability<Specification: SequentialSpecification> {
  private struct Configuration: Hashable {
    /// One bit per call, set if the call is already ordered.
    var ordered: [UInt64]
    let state: Specification.State

    func contains(_ position: Int) -> Bool {
      ordered[position / 64] & (1 << UInt64(position % 64)) != 0
    }

    func adding(_ position: Int, _ state: Specification.State) -> Configuration {
      var next = Configuration(ordered: ordered, state: state)
      next.ordered[position / 64] |= 1 << UInt64(position % 64)
      return next
    }
  }

  /// Whether such an order exists.
  package static func holds(_ calls: [TimedCall<Specification.Call>]) -> Bool {
    let sorted = calls.sorted { $0.invoked < $1.invoked }
    let start = Configuration(
      ordered: [UInt64](repeating: 0, count: sorted.count / 64 + 1), state: Specification.initial)
    var seen: Set<Configuration> = [start]
    var open = [start]
    while let configuration = open.popLast() {
      var isComplete = true
      var nextAnswer = Int64.max
      for (position, call) in sorted.enumerated() where !configuration.contains(position) {
        guard let answered = call.answered else { continue }
        isComplete = false
        nextAnswer = min(nextAnswer, answered)
      }
      if isComplete { return true }
      // The next call must have been invoked before the earliest remaining answer.
      for (position, call) in sorted.enumerated() {
        if call.invoked > nextAnswer { break }
        guard !configuration.contains(position) else { continue }
        let states = Specification.step(
          configuration.state, call.call, hasAnswered: call.answered != nil)
        for state in states {
          let next = configuration.adding(position, state)
          if seen.insert(next).inserted { open.append(next) }
        }
      }
    }
    return false
  }
}
