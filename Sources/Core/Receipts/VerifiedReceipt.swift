import LedgerRecords
import Bytes
import Evidence
import PlainText

/// Why a log or a receipt could not be read, as a message for people.
public struct SyncpayError: Error, CustomStringConvertible, Sendable {
  /// What is wrong, where, and what to do.
  public let description: String

  package init(description: String) { self.description = description }
}

/// An operation proved by a receipt: it is in the log that the trusted nodes have signed, with this
/// ``outcome``.
///
/// Verification needs only the receipt and the public keys of the nodes:
/// `GET /v1/payments/{id}/receipt` and `GET /v1/trust-policy`, saved at a time when the nodes were
/// trusted.
public struct VerifiedReceipt: Sendable {
  /// What an applied operation did to two accounts.
  public struct Step: Hashable, Sendable {
    /// `payment`, `hold`, `capture`, `void` or `refund`.
    public let type: String
    /// The account with the debit.
    public let sender: String
    /// The account with the credit.
    public let receiver: String
    /// What it moved, reserved or released, as a decimal number.
    public let amount: String
    /// The code of its currency.
    public let currency: String
  }

  /// `applied`, `duplicate`, or the code of the rejection. Nil if the receipt does not prove it: it
  /// is from before feature level 5, or no client sent the event.
  public let outcome: String?
  /// What the ledger did, if the outcome is `applied`.
  public let steps: [Step]
  /// The sequence number of the payment's event in the log.
  public let sequence: UInt64
  /// A sentence that describes the payment.
  public let sentence: String
  /// The transaction id; nil if no client sent the event.
  public let transactionID: String?
  /// The nodes whose signatures count, by their names in the policy.
  public let signers: [String]

  /// Verifies a receipt. Throws if the receipt does not prove its event, or proves that it was not
  /// applied. A byte order mark and other line ends, as mail and Windows leave them, do not matter.
  public init(receipt: String, policy: String) throws(SyncpayError) {
    try self.init(receipt: receipt, policy: policy, anyOutcome: false)
  }

  /// The same. With `anyOutcome`, a proven rejection is no error.
  public init(receipt: String, policy: String, anyOutcome: Bool) throws(SyncpayError) {
    let receipt = SavedText.lines(Array(receipt.utf8)) ?? receipt
    let policy = SavedText.lines(Array(policy.utf8)) ?? policy
    let report: ProvenEvent
    do throws(EvidenceError) {
      report = try ProvenEvent(receipt, under: try TrustPolicy(parsing: policy))
    } catch {
      throw SyncpayError(description: error.sentence)
    }
    guard anyOutcome || !report.isNotApplied else {
      throw SyncpayError(description: report.verdict)
    }
    outcome = report.outcome?.decision.code.name
    steps = (report.outcome?.steps ?? []).map {
      Step(
        type: $0.type.name, sender: String(decoding: $0.sender.name, as: UTF8.self),
        receiver: String(decoding: $0.receiver.name, as: UTF8.self), amount: $0.amount,
        currency: $0.sender.currency.code)
    }
    sequence = report.sequence.rawValue
    sentence = report.event.content.text
    transactionID = report.event.operation?.id.text
    signers = report.witnesses.map(\.name)
  }
}
