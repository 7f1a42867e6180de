import Bytes
import Dispatch
import Synchronization

/// Prepares the elements of a log in groups, some of them ahead of the caller.
///
/// `@unchecked Sendable`: only the running ``fill()`` calls `prepare`, and there is at most one.
package final class PreparedAhead<Files: LogFileSystem, Element: Sendable>: @unchecked Sendable {
  private struct Ready {
    var groups: [[Element]] = []
    var isFilling = false
    /// Whether no further group follows those that are ready.
    var isAtEnd = false
  }

  /// Number of groups that another thread may prepare ahead.
  private static var aheadGroupCount: Int { 4 }
  /// Most elements of a group. More small ones would leave the processor's cache before their turn.
  private static var groupCountMax: Int { 1024 }
  /// Number of groups that may be ready.
  private var readyCountMax: Int { files.aheadByteCount > 0 ? Self.aheadGroupCount : 1 }

  private let files: Files
  /// Fewest elements of a group.
  private let groupCountMin: Int
  private let prepare: () -> (element: Element, byteCount: Int)?
  private let ready = Mutex(Ready())
  /// Signalled after each group.
  private let news = DispatchSemaphore(value: 0)

  /// `prepare` returns the next element with the bytes of its records, or nil after the last one.
  /// It runs on another thread if the file system has one, and must not use anything that the
  /// caller uses meanwhile.
  ///
  /// `burstCount`: `prepare` does the work for so many elements in one call. About as many may be
  /// ready, however large they are, so that the caller has work during that call.
  package init(
    in files: Files, burstCount: Int = 1,
    _ prepare: @escaping () -> (element: Element, byteCount: Int)?
  ) {
    self.files = files
    groupCountMin = files.aheadByteCount > 0 ? burstCount / Self.aheadGroupCount : 1
    self.prepare = prepare
  }

  /// Calls `body` with each element in order, until it returns false. Call it once.
  package func forEach<E: Error>(_ body: (Element) throws(E) -> Bool) throws(E) {
    var wait = {}
    defer {
      ready.withLock { $0.isAtEnd = true }
      wait()
    }
    while true {
      let (group, isOver, isDue) = ready.withLock { ready in
        let group = ready.groups.isEmpty ? nil : ready.groups.removeFirst()
        let isDue =
          !ready.isFilling && !ready.isAtEnd && ready.groups.count <= readyCountMax / 2
        if isDue { ready.isFilling = true }
        return (group, ready.isAtEnd && !ready.isFilling, isDue)
      }
      if isDue {
        wait()
        wait = files.beside(fill)
      }
      if let group {
        for element in group {
          guard try body(element) else { return }
        }
      } else if isOver {
        return
      } else {
        news.wait()
      }
    }
  }

  /// Prepares groups until enough are ready.
  private func fill() {
    var isFilling = true
    while isFilling {
      let (group, isLast) = nextGroup()
      isFilling = ready.withLock { ready in
        if !group.isEmpty { ready.groups.append(group) }
        ready.isAtEnd = ready.isAtEnd || isLast
        ready.isFilling = !ready.isAtEnd && ready.groups.count < readyCountMax
        return ready.isFilling
      }
      news.signal()
    }
  }

  /// At least one element, until they are enough in number and bytes; fewer only at the end.
  private func nextGroup() -> (group: [Element], isLast: Bool) {
    var group: [Element] = []
    var byteCount = 0
    repeat {
      guard let (element, added) = prepare() else { return (group, true) }
      group.append(element)
      byteCount += added
    } while byteCount < files.aheadByteCount && group.count < Self.groupCountMax
      || group.count < groupCountMin
    return (group, false)
  }
}
