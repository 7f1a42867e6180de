/// Where a log's claims are, and how many threads replay segments from them.
package struct SpreadPlan {
  /// With fewer threads, the stages of ``VerificationPipeline`` are faster.
  private static let threadCountMin = 4
  /// Most bytes of segments that are replayed at once. A ledger takes about three times as many.
  private static let byteCountMax: UInt64 = 512 << 20

  /// The directory of the ``SegmentClaims``.
  let claims: String
  /// What the user has asked for; nil if nothing.
  let wantedCount: Int?
  let coreCount: Int

  /// The number of threads; 1 if the claims are better not used.
  func threadCount(segmentByteCountMax: UInt64) -> Int {
    let count = min(coreCount, Int(Self.byteCountMax / max(1, segmentByteCountMax)))
    return wantedCount ?? (count < Self.threadCountMin ? 1 : count)
  }
}
