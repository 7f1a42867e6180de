package import PlainText

/// The request that makes an operation again. It has the operation's id and its fingerprint, so a
/// node takes it and the sender's own request for the same operation.
package struct OperationRequest: JSONRepresentable, Sendable {
  private let operation: ClientOperation

  package init(_ operation: ClientOperation) { self.operation = operation }

  package func write(to json: inout JSONWriter) {
    json.object { json in
      json.member("type", operation.typeName)
      json.member("transaction_id", utf8: operation.id.bytes)
      operation.content.write(to: &json, .request)
      json.member("value_date", operation.valueDate?.description)
    }
  }
}
