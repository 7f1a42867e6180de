import NIOCore
import NodeAPI

/// A request, from its header to the end of its body and of its response. It is a class, because
/// each copy of its facts would retain a dozen references.
final class HTTPExchange {
  enum Step {
    /// The client is identified before its body is read.
    case admission
    /// The body is read.
    case body
    /// The body is discarded, and the problem is the answer. The client receives it only if its
    /// body is read.
    case refusal(HTTPProblem)
    /// The node works on the answer, or the client has no room for all of it yet.
    case answer
    /// The answer is written. What is left of the request is discarded.
    case rest
  }

  var facts: RequestFacts
  var step: Step = .body
  let start: NIODeadline = .now()
  /// The party that sent it; nil until that is known.
  var party: RequestParty?
  var body: ByteBuffer = ByteBuffer()
  /// Whether the request was read to its end.
  var isRead: Bool = false
  /// Whether it counts in the limit of long requests.
  var isLong: Bool = false
  /// The number of bytes of its body that were discarded.
  var skippedByteCount: Int = 0

  init(_ facts: RequestFacts) { self.facts = facts }

  /// Removes and returns the body.
  func takeBody() -> ByteBuffer { exchange(&body, with: ByteBuffer()) }
}
