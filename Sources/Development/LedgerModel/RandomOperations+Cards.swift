package import LedgerRecords
package import Bytes

extension RandomOperations {
  /// Turns some parts of an operation into those of a card program: it forces postings, adjusts
  /// holds instead of ending them, and blocks spending instead of freezing.
  package static func forCards(
    _ content: any OperationContent, _ payment: PaymentDraft, using random: inout SeededGenerator
  ) -> any OperationContent {
    if content is GroupOperation {
      guard content.members.count <= 4 else { return content }
      return GroupOperation(content.members.map { forCards($0, payment, using: &random) })
    }
    let roll: Int = .random(in: 0..<12, using: &random)
    let units: Int128 = payment.amountMinorUnits * .random(in: 0...4, using: &random) / 2 + 1
    let amount: DecimalAmount = DecimalAmount(
      minorUnits: min(units, Amount.minorUnitsMax), decimals: payment.currency.exponent)
    if roll >= 8, let hold = content.references.first, !hold.mayBePayment {
      return AdjustHold(
        hold.name, amount: roll == 8 ? nil : amount,
        timeoutSeconds: roll < 10 ? .random(in: 1...3, using: &random) : nil)
    }
    switch content {
    case var capture as CaptureOperation where roll < 3:
      (capture.isForced, capture.amount) = (true, roll == 0 ? capture.amount : amount)
      return capture
    case var refund as RefundOperation where roll < 3:
      refund.isForced = true
      return refund
    case var paid as PaymentOperation where roll == 0 && paid.balancing == nil:
      paid.isForced = true
      return paid
    case var change as ChangeAccount where roll < 6 && change.status == .frozen:
      change.status = .receiveOnly
      return change
    default: return content
    }
  }
}
