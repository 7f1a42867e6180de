import Bytes
import Dispatch
package import SegmentLog
import Synchronization

/// Handles items in order on another thread, while the caller makes the next ones.
package final class HandledBehind<Item: Sendable> {
  private final class Queue: Sendable {
    struct Items {
      var waiting: [Item] = []
      var isHandling = false
    }

    let items = Mutex(Items())
    /// Signalled after each item.
    let news = DispatchSemaphore(value: 0)
    private let handle: @Sendable (Item) -> Void

    init(_ handle: @escaping @Sendable (Item) -> Void) { self.handle = handle }

    /// Handles the items until none waits.
    func run() {
      while let item = next() {
        handle(item)
        news.signal()
      }
    }

    private func next() -> Item? {
      items.withLock { items in
        items.isHandling = !items.waiting.isEmpty
        return items.isHandling ? items.waiting.removeFirst() : nil
      }
    }
  }

  /// Number of items that may wait.
  private static var waitingCountMax: Int { 4 }

  private let beside: (@escaping @Sendable () -> Void) -> @Sendable () -> Void
  private let queue: Queue
  /// Waits for the end of the last thread.
  private var wait: @Sendable () -> Void = {}

  /// `handle` runs on another thread if `files` has one.
  package init(in files: some LogFileSystem, _ handle: @escaping @Sendable (Item) -> Void) {
    beside = files.beside
    queue = Queue(handle)
  }

  deinit { wait() }

  /// Hands over the next item. If too many wait, waits first.
  package func add(_ item: Item) {
    while queue.items.withLock({ $0.waiting.count }) >= Self.waitingCountMax { queue.news.wait() }
    let isDue = queue.items.withLock { items in
      defer { items.isHandling = true }
      items.waiting.append(item)
      return !items.isHandling
    }
    guard isDue else { return }
    wait()
    wait = beside(queue.run)
  }

  /// Waits until all items are handled.
  package func finish() {
    wait()
    wait = {}
  }
}
