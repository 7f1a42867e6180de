/// Why a node refuses payments. The refused clients receive it, and `/readyz`, `/health` and
/// `/status` report it.
package struct Unavailability: Hashable, Sendable {
  /// Stable code, snake case.
  package var code: String
  /// The reason as a clause: it begins in lower case and has no full stop.
  package var reason: String
  /// HTTP status of a refused payment (RFC 9110 §15).
  package var status = 503
  /// Time until the node accepts payments again, seconds; nil if unknown.
  package var retryAfterSeconds: Int?
  /// The same as a time in RFC 3339 §5.6; nil unless it is far in the future.
  package var until: String?
  /// Whether another node may accept the payment.
  package var isOnlyHere = true

  /// Creates a reason. `retryAfterSeconds`: nil if its end is unknown.
  package init(_ code: String, _ reason: String, retryAfterSeconds: Int? = nil) {
    self.code = code
    self.reason = reason
    self.retryAfterSeconds = retryAfterSeconds
  }

  /// The reason as a complete sentence.
  package var sentence: String { reason.prefix(1).uppercased() + reason.dropFirst() + "." }
}
