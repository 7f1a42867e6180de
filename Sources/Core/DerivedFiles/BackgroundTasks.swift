import SegmentLog
import Synchronization

/// Tasks on threads of their own.
final class BackgroundTasks: Sendable {
  private let tasks = Mutex<[Task]>([])

  /// A task, and a function that waits for its end.
  private struct Task {
    let isDone: DoneFlag
    let end: @Sendable () -> Void
  }

  private final class DoneFlag: Sendable {
    let value = Atomic(false)
  }

  /// Starts a task.
  func start(in files: some LogFileSystem, _ work: @escaping @Sendable () -> Void) {
    let isDone = DoneFlag()
    let end = files.inBackground {
      work()
      isDone.value.store(true, ordering: .releasing)
    }
    let ended = tasks.withLock { tasks in
      let ended = tasks.filter { $0.isDone.value.load(ordering: .acquiring) }
      tasks.removeAll { $0.isDone.value.load(ordering: .acquiring) }
      tasks.append(Task(isDone: isDone, end: end))
      return ended
    }
    // Their threads have nothing left to do.
    for task in ended { task.end() }
  }

  /// Waits for the end of all tasks.
  func finish() {
    let started = tasks.withLock { tasks in
      defer { tasks = [] }
      return tasks
    }
    for task in started { task.end() }
  }
}
