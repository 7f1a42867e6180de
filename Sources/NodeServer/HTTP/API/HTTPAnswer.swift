import JSONText

/// An answer, independent of the HTTP library. Tests compare these values.
struct HTTPAnswer: Hashable {
  /// The status code.
  var status: Int
  /// JSON, text or binary content.
  var body: [UInt8]
  /// Value of `Content-Type`.
  var contentType = "application/json"
  /// Value of `Retry-After`, seconds.
  var retryAfterSeconds: Int?
  /// Value of `Allow` in a 405 answer.
  var allow: String?
  /// Whether the body repeats the answer to an earlier, identical payment: `Idempotency-Hit: true`.
  var isIdempotencyHit = false
  /// Value of `Location`.
  var location: String?
  /// Whether it is a file of the console.
  var isPage = false
  /// Whether the server closes the connection after the answer.
  var closes = false
  /// What follows the body; nil if that is complete.
  var stream: AnswerStream?

  init(_ status: Int, _ body: [UInt8]) {
    self.status = status
    self.body = body
  }

  /// A JSON answer.
  init(_ status: Int, _ members: JSONMembers) { self.init(status, members.bytes) }

  /// A text answer, used for evidence.
  init(text: String) {
    self.init(200, Array(text.utf8))
    contentType = "text/plain; charset=utf-8"
  }

  /// A binary answer, used for segment files.
  init(bytes: [UInt8]) {
    self.init(200, bytes)
    contentType = "application/octet-stream"
  }

  /// Server-sent events. The connection serves no further request.
  init(events first: [UInt8], _ stream: EventStream) {
    self.init(200, first)
    (contentType, self.stream, closes) = (RequestHeaders.eventsType, .events(stream), true)
  }

  init(_ problem: HTTPProblem) {
    status = problem.status
    body = problem.body
    retryAfterSeconds = problem.retryAfterSeconds
    allow = problem.allow
    closes = problem.closes
  }
}

/// The rest of an answer whose length is not known when it begins.
enum AnswerStream: Hashable, Sendable {
  case events(EventStream)
  case list(ListAnswer)
}
