import Glibc
import HostFiles
import Testing

@Suite struct HostThreadTests {
  /// `SCHED_BATCH` of sched(7).
  private static let batchPolicy: Int32 = 3

  @Test(.enabled(if: sched_getscheduler(0) == SCHED_OTHER, "the tests run under another policy"))
  func `long work changes the policy of its own thread, and keeps the niceness`() async {
    await #expect(processExitsWith: .success) {
      let niceness: @Sendable () -> Int32 = {
        getpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0)
      }
      HostThread.giveWay()
      let before = niceness()
      let end = PosixFileSystem().inBackground {
        precondition(sched_getscheduler(0) == HostThreadTests.batchPolicy && niceness() == before)
      }
      end()
      #expect(sched_getscheduler(0) == SCHED_OTHER)
    }
  }
}
