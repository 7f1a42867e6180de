import LedgerRecords

/// An operation as it is sent in a batch request.
package struct OperationLine: Sendable {
  package let id: String
  /// The operation's type. It is empty in a line that was given as bytes.
  let type: String
  package let json: [UInt8]

  /// Creates a line from a JSON object that has this id.
  package init(id: String, json: [UInt8]) {
    self.id = id
    self.json = json
    type = ""
  }

  /// Creates a line from an operation with its type and its id.
  package init(_ body: JSONDocument) {
    id = body["transaction_id"]?.text ?? ""
    type = body["type"]?.text ?? ""
    json = Array(body.description.utf8)
  }

  static func request(_ list: [OperationLine], _ options: BatchOptions) -> NodeRequest {
    var body: [UInt8] = [UInt8(ascii: "[")]
    body.reserveCapacity(list.reduce(2) { $0 + $1.json.count + 1 })
    for line in list {
      if body.count > 1 { body.append(UInt8(ascii: ",")) }
      body += line.json
    }
    body.append(UInt8(ascii: "]"))
    let query: [(String, String?)] = [
      ("dry_run", options.isDry ? "true" : nil), ("entries", options.hasEntries ? nil : "false"),
    ]
    var request = NodeRequest(
      method: "POST", path: NodeRequest.get("/v1/operations", query).path, body: body)
    request.reading = .bytes
    return request
  }

  /// Returns the responses about operations, or nil unless all can be read, and are about exactly
  /// these.
  static func items<Value>(
    _ outcome: Result<Answer, NoAnswer>, about list: [OperationLine],
    _ read: (BatchItem, OperationLine) -> Value?
  ) -> [(item: BatchItem, result: Result<Value, ClientError>)]? {
    guard case .success(let answer) = outcome, answer.isSuccess,
      let all = try? BatchItem.all(in: answer.bytes), all.count == list.count
    else { return nil }
    let items: [(BatchItem, Result<Value, ClientError>)] = zip(all, list).compactMap { item, line in
      guard let status = item.errorStatus else {
        return item.id == line.id ? read(item, line).map { (item, .success($0)) } : nil
      }
      // A refusal need not repeat an id that is not valid.
      let isValid = (try? TransactionID(validating: line.id)) != nil
      return !isValid || item.id == line.id || item.id == nil && status == 400
        ? (item, .failure(ClientError(item.document, status: status))) : nil
    }
    return items.count == list.count ? items : nil
  }
}

/// What a batch request asks for.
package struct BatchOptions: Sendable {
  /// Whether the operations are only tried, and nothing is logged.
  let isDry: Bool
  /// Whether the response has whole operations. It is then ten times as long.
  let hasEntries: Bool

  package init(isDry: Bool = false, hasEntries: Bool) {
    self.isDry = isDry
    self.hasEntries = hasEntries
  }
}

extension OutcomeClassifier {
  /// Notes a node's response about an operation. Returns what it means, or nil if the operation
  /// must be sent again.
  mutating func outcome<Value>(_ result: Result<Value, ClientError>, of id: String)
    -> Result<Value, ClientError>?
  {
    guard case .failure(.refused(let status, let code, let message)) = result else { return result }
    return switch note(status: status, code: code) {
    case .retry: nil
    case .refused: result
    case .inDoubt: .failure(.inDoubt(transactionID: id, cause: "\(message) (\(code))"))
    }
  }
}

extension LedgerEvent {
  /// The result of a call that gets this response.
  var outcome: LedgerClient.Outcome { isApplied ? .success(self) : .failure(.rejected(self)) }
}
