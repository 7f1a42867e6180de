import Ledger
import LedgerRecords
import Books
import Bytes
import HybridTime

/// Deduplication by content: the rule `payment.duplicate_window_seconds`.
///
/// Corrected time is divided into windows of that length. A payment without an id gets one that
/// follows from its contents, its principal and the window, so the ledger's deduplication by id
/// does the work. Near the boundary of two windows, the first payment may have the other's id.
struct DuplicateWindow {
  let seconds: Int64

  /// Returns nil if the rule is off.
  init?(_ policy: ClusterPolicy) {
    seconds = policy[.duplicateWindowSeconds]
    guard seconds > 0 else { return nil }
  }

  var nanoseconds: Int64 { seconds * 1_000_000_000 }

  /// Returns the id of a payment in a window: the window's start, as in a ULID, and 80 bits of
  /// SHA-256.
  ///
  /// `ignored` is ``PaymentBody/ignoredContent(_:)``.
  ///
  /// HAZARD: nodes that derive different ids pay twice. A change needs a feature level.
  func id(
    of payment: ClientOperation, ignored: [UInt8] = [], inWindow number: Int64
  ) -> TransactionID {
    var anonymous = ClientOperation(
      id: TransactionID(high: 0, low: 0), payment.content.asRequested, principal: payment.principal)
    anonymous.valueDate = payment.valueDate
    var writer = ByteWriter()
    writer.signedVarint(seconds)
    writer.signedVarint(number)
    anonymous.encode(stamp: .unset, into: &writer)
    let bytes = writer.bytes + ignored
    let bits = Digest256Hasher.digest(bytes.span.bytes).bytes.prefix(10)
      .reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
    return TransactionID(
      unixMilliseconds: UInt64(max(number, 0) * seconds * 1000), randomHigh: UInt16(bits >> 64),
      randomLow: UInt64(truncatingIfNeeded: bits))
  }

  /// Explains the rejection of a payment without an id. Removing its cause would not help, because
  /// the next equal payment counts as a retry.
  func reason(for rejection: Rejection, of account: AccountKey?) -> String {
    rejection.cause(naming: account)
      + ". Equal payments without a transaction_id get this same result within the window of"
      + " \(seconds) seconds (payment.duplicate_window_seconds); to try again, give the payment"
      + " its own transaction_id"
  }
}

/// The id that a payment gets from its contents.
struct DerivedID {
  let id: TransactionID
  let window: DuplicateWindow
}

extension NodeResources {
  /// A payment without an id, and the contents of its request that the payment does not have.
  typealias AnonymousPayment = (payment: ClientOperation, ignored: [UInt8])

  /// Whether a single payment without an id gets one from its contents.
  var derivesIDs: Bool { DuplicateWindow(status.publishedPolicy()) != nil }

  /// Returns the id of a single payment by its contents. Returns nil if the rule is off, or if the
  /// request is invalid. `parse` returns nil if the client has given an id.
  func idByContent(
    _ parse: (PaymentRules) throws(HTTPProblem) -> AnonymousPayment?
  ) async throws(HTTPProblem) -> DerivedID? {
    guard let window = DuplicateWindow(status.publishedPolicy()) else { return nil }
    let parsed: AnonymousPayment?
    do {
      parsed = try await parsing { rules throws(HTTPProblem) in try parse(rules.withoutLimits) }
    } catch {
      // The caller reports a fault of the request with the node's own limits.
      guard error.status == 400, !error.isUnknownCurrency else { throw error }
      return nil
    }
    guard let (payment, ignored) = parsed else { return nil }
    let now = status.status().clock.correctedNanoseconds
    let number = now / window.nanoseconds
    // The clock of the node that took the first payment may be in the next window already.
    let neighbours = [number - 1, number + 1].map {
      window.id(of: payment, ignored: ignored, inWindow: $0)
    }
    for id in neighbours
    where (try? await ledger.lookup(id, .local, withRows: false))?.isPending == true {
      return DerivedID(id: id, window: window)
    }
    let known = try await prechecks(neighbours.map { ($0, payment.fingerprint) })
    for case (let id, .known(let sequence, _)) in zip(neighbours, known) {
      let first = try await readFiles(for: .shortRequest) { try $0.operation(at: sequence).time }
      if first >= now - window.nanoseconds { return DerivedID(id: id, window: window) }
    }
    return DerivedID(id: window.id(of: payment, ignored: ignored, inWindow: number), window: window)
  }
}
