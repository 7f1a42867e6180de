import Bytes
import HybridTime
import Ledger

/// Deduplication by content: the rule `payment.duplicate_window_seconds`.
///
/// Corrected time is divided into windows of that length. A payment without an id gets one that
/// follows from its contents, its principal and the window, so the ledger's deduplication by id
/// does the work. Near the boundary of two windows, the first payment may have the other's id.
struct DuplicateWindow {
  let seconds: Int64

  /// Nil if the rule is off.
  init?(_ policy: ClusterPolicy) {
    seconds = policy[.duplicateWindowSeconds]
    guard seconds > 0 else { return nil }
  }

  var nanoseconds: Int64 { seconds * 1_000_000_000 }

  /// The id of a payment in a window: the window's start, as in a ULID, and 80 bits of SHA-256.
  ///
  /// HAZARD: nodes that derive different ids pay twice. A change needs a feature level.
  func id(of payment: ClientOperation, inWindow number: Int64) -> TransactionID {
    var anonymous = ClientOperation(
      id: TransactionID(high: 0, low: 0), payment.content.asRequested, principal: payment.principal)
    anonymous.valueDate = payment.valueDate
    var writer = ByteWriter()
    writer.signedVarint(seconds)
    writer.signedVarint(number)
    anonymous.encode(stamp: .unset, into: &writer)
    let bytes = writer.bytes
    let bits = Digest256Hasher.digest(bytes.span.bytes).bytes.prefix(10)
      .reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
    return TransactionID(
      unixMilliseconds: UInt64(max(number, 0) * seconds * 1000), randomHigh: UInt16(bits >> 64),
      randomLow: UInt64(truncatingIfNeeded: bits))
  }
}

extension NodeResources {
  /// The id of a single payment by its contents. Nil if the rule is off, or if the request is
  /// invalid. `parse` returns nil if the client has given an id.
  func idByContent(
    _ parse: (PaymentRules) throws(HTTPProblem) -> ClientOperation?
  ) async throws(HTTPProblem) -> TransactionID? {
    guard let window = DuplicateWindow(status.publishedPolicy()) else { return nil }
    let parsed: ClientOperation?
    do {
      parsed = try await parsing { rules throws(HTTPProblem) in try parse(rules.withoutLimits) }
    } catch {
      // The caller reports a fault of the request with the node's own limits.
      guard error.status == 400, !error.isUnknownCurrency else { throw error }
      return nil
    }
    guard let payment = parsed else { return nil }
    let now = status.status().clock.correctedNanoseconds
    let number = now / window.nanoseconds
    // The clock of the node that took the first payment may be in the next window already.
    let neighbours = [number - 1, number + 1].map { window.id(of: payment, inWindow: $0) }
    for id in neighbours where (try? await ledger.lookup(id))?.isPending == true { return id }
    let known = try await prechecks(neighbours.map { ($0, payment.fingerprint) })
    for case (let id, .known(let sequence, _)) in zip(neighbours, known) {
      let first = try await readFiles(isLong: false) { try $0.operation(at: sequence).logged.stamp }
      if first.correctedNanoseconds >= now - window.nanoseconds { return id }
    }
    return window.id(of: payment, inWindow: number)
  }
}
