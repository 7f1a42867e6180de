package import PlainText

/// The request that makes an operation again. It has the operation's id and its fingerprint, so a
/// node takes it and the sender's own request for the same operation.
package struct OperationRequest: JSONRepresentable, Sendable {
  /// The member with the amounts that the legs with balancing are to take, and null for the other
  /// legs. It is for `syncpay resend`, which does not send it.
  package static let expectedName: StaticString = "expected_amounts"

  private let operation: ClientOperation
  private var expected: [String?] = []

  package init(_ operation: ClientOperation) { self.operation = operation }

  /// Also states what balancing took when the operation made these entries.
  package init(_ operation: ClientOperation, expecting entries: [NamedEntry]) {
    self.operation = operation
    expected = operation.members.enumerated().map { place, member in
      guard let transfer = member.transfer, transfer.balancing != nil else { return nil }
      let entry: Entry? = entries.lazy.map(\.entry).first { $0.step?.member ?? 0 == place }
      return Amount.text(minorUnits: entry?.statedUnits ?? 0, currency: transfer.sender.currency)
    }
  }

  package func write(to json: inout JSONWriter) {
    json.object { json in
      json.member("type", operation.typeName)
      json.member("transaction_id", utf8: operation.id.bytes)
      operation.content.write(to: &json, .request)
      json.member("value_date", operation.valueDate?.description)
      guard expected.contains(where: { $0 != nil }) else { return }
      json.key(Self.expectedName)
      json.beginArray()
      for amount in expected {
        if let amount { json.string(amount) } else { json.null() }
      }
      json.endArray()
    }
  }
}
