import SyncpayKit

/// The amount that an account has received in one currency, in minor units, according to the files
/// of one or more nodes.
func received(by account: String, in currency: String, from directories: [String]) throws -> Int128
{
  let log = try PaymentLog(directories: directories)
  var total: Int128 = 0
  try log.forEachPayment { payment in
    if payment.isApplied, payment.receiver == account, payment.currency == currency {
      total += payment.minorUnits
    }
    return true
  }
  return total
}

/// A sentence that states what a receipt proves.
func sentence(of receipt: String, policy: String) throws -> String {
  let verified = try VerifiedReceipt(receipt: receipt, policy: policy)
  return "\(verified.sentence), event \(verified.sequence), signed by "
    + verified.signers.joined(separator: ", ")
}
