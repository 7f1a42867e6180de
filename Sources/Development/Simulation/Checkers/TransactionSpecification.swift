/// The behaviour of one transaction id as a sequential object. The first payment takes the id.
/// Later, the same payment is a duplicate, and a payment with other contents is refused.
package enum TransactionSpecification: SequentialSpecification {
  /// The answer to a call.
  package enum Answer: Hashable, Sendable {
    /// The payment took effect as this event.
    case applied(sequence: UInt64)
    /// The payment had already taken effect as this event.
    case duplicate(of: UInt64)
    /// The call had no effect.
    case refused
    /// The outcome is unknown.
    case none
  }

  /// One payment sent under the id.
  package struct Call: Hashable, Sendable {
    /// Identifies the contents: equal numbers mean equal contents.
    package let contents: Int
    /// The answer to the call.
    package let answer: Answer

    /// Creates a call.
    package init(contents: Int, answer: Answer) {
      self.contents = contents
      self.answer = answer
    }
  }

  /// The contents that took the id, and the sequence of the event once an answer has named it.
  package struct Taken: Hashable, Sendable {
    let contents: Int
    let sequence: UInt64?
  }

  /// The id is unused.
  package static var initial: Taken? { nil }

  /// Returns the possible states after one call.
  package static func step(_ state: Taken?, _ call: Call, hasAnswered: Bool) -> [Taken?] {
    guard hasAnswered else {
      return [state ?? Taken(contents: call.contents, sequence: nil)]
    }
    let isOurs = state.map { $0.contents == call.contents } ?? true
    switch call.answer {
    case .refused: return [state]
    case .none: return [state, state ?? Taken(contents: call.contents, sequence: nil)]
    case .applied(let sequence):
      // Calls that waited for the same pending payment all receive "applied" with the same
      // sequence.
      guard isOurs, state?.sequence == nil || state?.sequence == sequence else { return [] }
      return [Taken(contents: call.contents, sequence: sequence)]
    case .duplicate(let sequence):
      // The duplicate may repeat a payment whose answer was lost.
      guard let state, isOurs, state.sequence == nil || state.sequence == sequence else {
        return []
      }
      return [Taken(contents: call.contents, sequence: sequence)]
    }
  }
}
