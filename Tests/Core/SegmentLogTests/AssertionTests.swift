import Testing

@testable import SegmentLog

#if SYNCPAY_QUICK || DEBUG
  /// The quick build optimizes this module, which would otherwise turn its assertions off.
  @Test func `assertions are checked in the build of the tests`() async {
    await #expect(processExitsWith: .failure) {
      var leader = SampleLeader()
      _ = Batch(header: leader.batch([1]).header, bytes: [], records: [], leaves: [])
    }
  }
#endif
