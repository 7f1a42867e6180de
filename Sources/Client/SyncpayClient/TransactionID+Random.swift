import Glibc
package import LedgerRecords

extension TransactionID {
  /// A new id in the form of a ULID. The client creates it, so that the payment can be sent again
  /// after a lost answer.
  package static func random() -> TransactionID {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return TransactionID(
      unixMilliseconds: UInt64(max(0, time.tv_sec)) * 1000 + UInt64(time.tv_nsec) / 1_000_000,
      randomHigh: .random(in: 0 ... .max), randomLow: .random(in: 0 ... .max))
  }
}
