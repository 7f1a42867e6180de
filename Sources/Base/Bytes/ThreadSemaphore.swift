#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// A counting semaphore for threads (sem_overview(7)).
package final class ThreadSemaphore: Sendable {
  // The system's functions synchronize the access to it.
  private nonisolated(unsafe) let value: UnsafeMutablePointer<sem_t>

  /// Creates a semaphore with the value 0.
  package init() {
    value = .allocate(capacity: 1)
    value.initialize(to: sem_t())
    let result = sem_init(value, 0, 0)
    precondition(result == 0)
  }

  deinit {
    sem_destroy(value)
    value.deallocate()
  }

  /// Waits until the value is greater than 0, and decreases it.
  package func wait() {
    // A signal can interrupt it.
    while sem_wait(value) != 0 {}
  }

  /// Increases the value. If threads wait, one of them continues.
  package func signal() { sem_post(value) }
}
