import CHost
import Glibc

/// Thread priorities and parallel work.
package enum HostThread {
  private static let niceness: Int32 = 10
  /// Time slice of long work: far longer than any step that a payment waits for.
  private static let longSliceNanoseconds: UInt64 = 20_000_000

  /// Lowers the priority of the calling thread (setpriority(2); on Linux it applies to this thread
  /// only). If the system refuses, nothing changes.
  package static func giveWay() {
    // Id 0 is the calling thread.
    _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, niceness)
  }

  /// Marks the calling thread as one with long work that no payment waits for (sched(7),
  /// `SCHED_BATCH`): a thread that wakes up usually runs before it. Unlike after ``giveWay()`` it
  /// keeps its share of a busy processor, so it suits work whose delay costs memory. If the system
  /// refuses, nothing changes.
  package static func beginLongWork() { chost_schedule_as_batch(longSliceNanoseconds) }

  /// Processor time that the calling thread has used, nanoseconds.
  package static var processorNanoseconds: Int64 {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
  }

  /// Starts work on another thread, and returns a function that waits for its end. If there is only
  /// one core, if the system cannot create a thread, or if `isAlone`, the work is done before this
  /// returns.
  package static func beside(
    _ work: @escaping @Sendable () -> Void, isAlone: Bool = false
  ) -> @Sendable () -> Void {
    joined(isAlone || HostProcessors.count < 2 ? nil : thread(work), orElse: work)
  }

  /// Starts long work on another thread (``beginLongWork()``), and returns a function that waits
  /// for its end. If the system cannot create a thread, the work is done before this returns.
  package static func inBackground(
    _ work: @escaping @Sendable () -> Void
  ) -> @Sendable () -> Void {
    let started = thread {
      beginLongWork()
      work()
    }
    return joined(started, orElse: work)
  }

  private static func joined(_ started: pthread_t?, orElse work: () -> Void) -> @Sendable () -> Void
  {
    guard let started else {
      work()
      return {}
    }
    return { pthread_join(started, nil) }
  }

  /// Starts work that nobody waits for. If the system cannot create a thread, the work is done
  /// before this returns.
  package static func detached(_ work: @escaping @Sendable () -> Void) {
    if let thread = thread(work) { pthread_detach(thread) } else { work() }
  }

  /// Starts a thread. The caller must join or detach it. Nil if the system cannot create it.
  private static func thread(_ body: @escaping @Sendable () -> Void) -> pthread_t? {
    let context = Unmanaged.passRetained(ThreadBody(body))
    var thread = pthread_t()
    let result = pthread_create(
      &thread, nil,
      { context in
        guard let context else { return nil }
        Unmanaged<ThreadBody>.fromOpaque(context).takeRetainedValue().body()
        return nil
      }, context.toOpaque())
    guard result == 0 else {
      context.release()
      return nil
    }
    return thread
  }
}

private final class ThreadBody: Sendable {
  let body: @Sendable () -> Void

  init(_ body: @escaping @Sendable () -> Void) { self.body = body }
}
