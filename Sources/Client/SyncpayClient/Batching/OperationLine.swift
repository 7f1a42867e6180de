import LedgerRecords

/// An operation as it is sent in a batch request.
struct OperationLine: Sendable {
  let id: String
  let type: String
  let json: String

  init(_ operation: LedgerOperation) {
    id = operation.id
    type = operation.body["type"]?.text ?? ""
    json = operation.body.description
  }

  static func request(_ list: [OperationLine], query: String = "") -> NodeRequest {
    let body = "[" + list.map(\.json).joined(separator: ",") + "]"
    return NodeRequest(method: "POST", path: "/v1/operations" + query, body: Array(body.utf8))
  }

  /// Returns the responses about operations, or nil unless all can be read, and are about exactly
  /// these.
  static func items<Value>(
    _ outcome: Result<Answer, NoAnswer>, about list: [OperationLine],
    _ read: (JSONDocument, OperationLine) -> Value?
  ) -> [Result<Value, ClientError>]? {
    guard case .success(let answer) = outcome, answer.isSuccess,
      let elements = answer.body?.elements, elements.count == list.count
    else { return nil }
    let items = zip(elements, list).compactMap { item, line -> Result<Value, ClientError>? in
      let named = item["transaction_id"]?.text
      guard let status = item["http_status"]?.integer else {
        return named == line.id ? read(item, line).map { .success($0) } : nil
      }
      // A refusal need not repeat an id that is not valid.
      let isValid = (try? TransactionID(validating: line.id)) != nil
      return !isValid || named == line.id || named == nil && status == 400
        ? .failure(ClientError(item, status: status)) : nil
    }
    return items.count == list.count ? items : nil
  }
}

extension OutcomeClassifier {
  /// Notes a node's response about an operation. Returns what it means, or nil if the operation
  /// must be sent again.
  mutating func outcome(_ item: LedgerClient.Outcome, of id: String) -> LedgerClient.Outcome? {
    if case .success(let event) = item, !event.isApplied { return .failure(.rejected(event)) }
    guard case .failure(.refused(let status, let code, let message)) = item else { return item }
    return switch note(status: status, code: code) {
    case .retry: nil
    case .rejected, .refused: item
    case .inDoubt: .failure(.inDoubt(transactionID: id, cause: "\(message) (\(code))"))
    }
  }
}
