import PlainText

/// An answer, independent of the HTTP library. Tests compare these values.
package struct HTTPAnswer: Hashable {
  /// The status code.
  package var status: Int
  /// JSON, text or binary content.
  package var body: [UInt8]
  /// The rest of a long body, in the pieces in which it was made. Joining them would take time.
  package var pieces: [[UInt8]] = []
  /// Value of `Content-Type`.
  package var contentType = "application/json"
  /// Value of `Retry-After`, seconds.
  package var retryAfterSeconds: Int?
  /// Value of `Allow` in a 405 answer.
  package var allow: String?
  /// Whether the body repeats the answer to an earlier, identical payment: `Idempotency-Hit: true`.
  package var isIdempotencyHit = false
  /// Value of `Location`.
  package var location: String?
  /// Whether it is a file of the console.
  package var isPage = false
  /// Whether the server closes the connection after the answer.
  package var closes = false
  /// What follows the body; nil if that is complete.
  package var stream: ResponseStream?
  /// The server keeps this until the client has taken the body.
  package var unsent: UnsentBytes?

  init(_ status: Int, _ body: [UInt8]) {
    self.status = status
    self.body = body
  }

  /// A JSON answer.
  init(_ status: Int, _ members: JSONMembers) { self.init(status, members.bytes) }

  /// A text answer, used for evidence.
  package init(text: String) {
    self.init(200, Array(text.utf8))
    contentType = "text/plain; charset=utf-8"
  }

  /// Server-sent events. The connection serves no further request.
  init(events first: [UInt8], _ stream: EventStream) {
    self.init(200, first)
    (contentType, self.stream, closes) = (RequestHeaders.eventsType, .events(stream), true)
  }

  package init(_ problem: HTTPProblem) {
    status = problem.status
    body = problem.body
    retryAfterSeconds = problem.retryAfterSeconds
    allow = problem.allow
    closes = problem.closes
  }
}

/// The rest of an answer whose length is not known when it begins.
package enum ResponseStream: Hashable, Sendable {
  case events(EventStream)
  case list(BatchResponse)
}
