import Audit
import Bytes
import Evidence
import Ledger
import PlainText

/// A payment proved by a receipt: it is in the log that the trusted nodes have signed. That does
/// not prove that the ledger applied it: the log also has rejected payments.
///
/// Verification needs only the receipt and the public keys of the nodes:
/// `GET /v1/payments/{id}/receipt` and `GET /v1/trust-policy`, saved at a time when the nodes were
/// trusted.
public struct VerifiedReceipt: Sendable {
  /// The sequence number of the payment's event in the log.
  public let sequence: UInt64
  /// A sentence that describes the payment.
  public let sentence: String
  /// The transaction id; nil if no client sent the event.
  public let transactionID: String?
  /// The nodes whose signatures count, by their names in the policy.
  public let signers: [String]

  /// Verifies a receipt. Throws if the receipt does not prove its event. A byte order mark and
  /// other line ends, as mail and Windows leave them, do not matter.
  public init(receipt: String, policy: String) throws(SyncpayError) {
    let receipt = SavedText.lines(Array(receipt.utf8)) ?? receipt
    let policy = SavedText.lines(Array(policy.utf8)) ?? policy
    let report: ReceiptReport
    do throws(EvidenceError) {
      report = try ReceiptReport(receipt, under: try TrustPolicy(parsing: policy))
    } catch {
      throw SyncpayError(description: error.sentence)
    }
    sequence = report.sequence.rawValue
    sentence = report.event.content.text
    transactionID = report.event.operation?.id.text
    signers = report.witnesses.map(\.name)
  }
}
