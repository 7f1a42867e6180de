import SyncpayClient

/// A payment as the client requests it. The client chooses the id, so the payment can be sent
/// again.
struct PaymentOrder: Sendable, Equatable {
  var id: String
  var sender: String
  var receiver: String
  /// The digits as typed, sent as a JSON number.
  var amount: String
  var currency: String?
  var reference: String?

  var body: JSONDocument {
    var body: JSONDocument = [
      "transaction_id": .string(id), "sender": .string(sender), "receiver": .string(receiver),
      "amount": .number(amount),
    ]
    if let currency { body = body.setting(["currency"], to: .string(currency)) }
    if let reference { body = body.setting(["reference"], to: .string(reference)) }
    return body
  }
}

extension Payer {
  /// Sends the payment, starting with the node at index `first`. Returns the result and the number
  /// of attempts.
  func pay(_ order: PaymentOrder, startingAt first: Int = 0) async -> (PaymentResult, tries: Int) {
    await send(.post("/payment", order.body), id: order.id, startingAt: first)
  }
}
