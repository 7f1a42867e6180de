import LedgerRecords
import Audit
import Bytes
import HostFiles
import HybridTime
import Ledger
@_exported public import Receipts
import SegmentLog

/// A payment in a log, with its outcome.
public struct LoggedPayment: Hashable, Sendable {
  /// The sequence number of its event in the log, from 1.
  public let sequence: UInt64
  /// The transaction id.
  public let id: String
  /// The account that pays.
  public let sender: String
  /// The account that is paid.
  public let receiver: String
  /// The amount in the currency's minor unit: cents for USD. Of an applied payment with
  /// balancing it is what moved, which may be 0.
  public let minorUnits: Int128
  /// The currency's code.
  public let currency: String
  /// Decimals of the currency's minor unit: 2 for USD, 0 for JPY.
  public let currencyDecimals: Int
  /// `applied`, `duplicate`, or the code of a rejection.
  public let outcome: String
  /// Number of the node that received it.
  public let node: UInt16
  /// When the node received it, by its corrected clock: nanoseconds since 1970.
  public let nanoseconds: Int64
  /// Error bound of ``nanoseconds``: the largest possible difference from true time, nanoseconds.
  public let boundNanoseconds: Int64
  /// Whether the payment is certainly committed: a majority of the nodes has it on disk.
  public let isCommitted: Bool

  /// `payment`, `capture` or `refund`.
  public internal(set) var type = StepType.payment.name
  /// The position in its group of the member that made it, from 0; nil outside a group.
  public internal(set) var member: Int?

  /// Whether money moved.
  public var isApplied: Bool { outcome == OutcomeCode.applied.name }
}

/// The payments in the data directories of one or more nodes, in copies of them, or in a backup.
///
/// Every byte read is checked against its hash. The nodes may be running. Nothing is changed. If a
/// batch is damaged in one directory, it is read from another.
public struct PaymentLog {
  private let log: AgreedLog<PosixFileSystem>

  /// Opens the logs in `directories`. All of them must belong to one cluster.
  public init(directories: [String]) throws(SyncpayError) {
    log = try translated { () throws(AuditError) in
      try AgreedLog(directories, in: PosixFileSystem(), isInUse: DirectoryLock.isHeld)
    }
  }

  /// Calls `body` with each payment in log order, until it returns false. Captures, refunds and
  /// members of groups count as payments if they were applied. The memory used does not
  /// grow with the number of payments, except for the ledger that decides their outcomes.
  public func forEachPayment(_ body: (LoggedPayment) -> Bool) throws(SyncpayError) {
    try translated { () throws(AuditError) in
      let committed = log.committed
      _ = try log.replay(through: log.lastIndex, listing: .stepped) {
        header, records, outcomes, ledger in
        var events = AppliedEvents(records, outcomes)
        while let event = events.next(in: records, of: ledger) {
          guard event.record.isPayment || event.movesMoney, let client = event.client(in: records)
          else { continue }
          func passes(_ draft: PaymentDraft, _ step: EntryStep?) -> Bool {
            var logged = LoggedPayment(
              Payment(draft: draft, stamp: client.stamp), event.outcome,
              sequence: event.sequence.rawValue, isCommitted: header.index <= committed)
            if let step { (logged.type, logged.member) = (step.type.name, step.member) }
            return body(logged)
          }
          if let draft = client.payment(moved: event.outcome.movedMinorUnits, in: records) {
            guard passes(draft, nil) else { return .stop }
            continue
          }
          let operation = client.operation(in: records)
          for step in ledger.movements(of: event)
          where !passes(operation.payment(of: step), step.entry.step) {
            return .stop
          }
        }
        return .proceed
      }
    }
  }
}

extension LoggedPayment {
  init(_ payment: Payment, _ outcome: Outcome, sequence: UInt64, isCommitted: Bool) {
    let (draft, stamp) = (payment.draft, payment.stamp)
    self.sequence = sequence
    id = draft.id.text
    sender = String(decoding: draft.sender, as: UTF8.self)
    receiver = String(decoding: draft.receiver, as: UTF8.self)
    minorUnits = draft.amountMinorUnits
    (currency, currencyDecimals) = (draft.currency.code, draft.currency.exponent)
    self.outcome = outcome.code.name
    node = stamp.node.rawValue
    nanoseconds = stamp.correctedNanoseconds
    boundNanoseconds = stamp.reading.boundNanoseconds
    self.isCommitted = isCommitted
  }
}

/// Runs a part of an audit and converts its error into a ``SyncpayError``.
func translated<T>(_ body: () throws(AuditError) -> T) throws(SyncpayError) -> T {
  do throws(AuditError) { return try body() } catch {
    throw SyncpayError(description: error.description)
  }
}
