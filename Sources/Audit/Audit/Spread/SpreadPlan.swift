/// Where a log's claims are, and how many threads replay segments from them.
package struct SpreadPlan {
  /// With fewer threads, the stages of ``VerificationPipeline`` are faster.
  private static let threadCountMin = 4
  /// The maximum number of bytes of segments that are replayed at once. A ledger takes about three
  /// times as many.
  private static let byteCountMax: UInt64 = 512 << 20

  /// The directory of the ``SegmentClaims``.
  let claims: String
  /// The number of threads that the user has requested, or nil for the default.
  let wantedCount: Int?
  let coreCount: Int

  /// Returns the number of threads; 1 if the claims are better not used.
  func threadCount(segmentByteCountMax: UInt64) -> Int {
    let count = min(coreCount, Int(Self.byteCountMax / max(1, segmentByteCountMax)))
    return wantedCount ?? (count < Self.threadCountMin ? 1 : count)
  }
}
