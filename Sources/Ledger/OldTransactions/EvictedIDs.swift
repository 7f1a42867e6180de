/// An upper limit of the compact ids that a ledger no longer holds in memory.
///
/// Generated ids begin with their time, so new ones are above the limit. They are recognized as new
/// without a filter or a file, however long the history is.
///
/// HAZARD: one id with a time in the future, or with random bits there, raises the limit for all.
/// Ids below it are then looked up like text ids: slower, never wrong.
struct EvictedIDs: BitwiseCopyable, Sendable {
  /// The greatest upper half of an evicted compact id.
  private(set) var highMax: UInt64 = 0

  @inline(__always)
  mutating func insert(_ key: TransactionKey) {
    if !key.isText { highMax = max(highMax, key.high) }
  }

  /// False if the key was certainly not evicted.
  @inline(__always)
  func mayContain(_ key: TransactionKey) -> Bool { key.isText || key.high <= highMax }
}
