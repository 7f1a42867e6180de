/// The content that an endpoint accepts as a request's body.
package enum BodyContent: Hashable, Sendable {
  case json
  /// One JSON value in each line (NDJSON).
  case jsonLines
  /// See ``Ledger/PackedPayments``.
  case packedPayments

  /// The forms of many payments in one request.
  static let payments: [BodyContent] = [.json, .jsonLines, .packedPayments]

  /// The media type.
  var mediaType: String {
    switch self {
    case .json: "application/json"
    case .jsonLines: "application/x-ndjson"
    case .packedPayments: "application/vnd.syncpay.batch"
    }
  }

  /// Whether a value of the field Content-Type names this content.
  package func isNamed(by value: String) -> Bool { MediaTypeText.names(value, mediaType) }
}
