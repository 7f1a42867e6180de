import Bytes
import Dispatch
import HostFiles
import SegmentLog
import Synchronization
import Testing

/// Elements that another thread prepares ahead of their reader.
struct PreparedAheadTests {
  /// Elements of different sizes, some of which fill a group alone.
  private static func prepared(
    _ count: Int, in files: PosixFileSystem
  ) -> PreparedAhead<PosixFileSystem, Int> {
    var next = 0
    return PreparedAhead(in: files) {
      guard next < count else { return nil }
      defer { next += 1 }
      return (next, next.isMultiple(of: 7) ? 2 << 20 : 100_000)
    }
  }

  @Test(arguments: [0, 1, 2, 3000], [false, true])
  func `elements come in order`(count: Int, isAlone: Bool) {
    var found: [Int] = []
    Self.prepared(count, in: PosixFileSystem(isAlone: isAlone)).forEach { element in
      found.append(element)
      return true
    }
    #expect(found == Array(0..<count))
  }

  @Test func `a whole burst is prepared ahead, however large its elements are`() async throws {
    let preparedCount = Atomic(0)
    let mayRead = DispatchSemaphore(value: 0)
    let finish = HostThread.inBackground {
      PreparedAhead(in: PosixFileSystem(), burstCount: 16) {
        (preparedCount.add(1, ordering: .relaxed).newValue, 2 << 20)
      }.forEach { _ in
        mayRead.wait()
        return false
      }
    }
    for _ in 0..<6000 where preparedCount.load(ordering: .relaxed) < 16 {
      try await Task.sleep(for: .milliseconds(10))
    }
    mayRead.signal()
    finish()
    // The reader has one group of four.
    #expect((16...20).contains(preparedCount.load(ordering: .relaxed)))
  }

  @Test(arguments: [0, 1, 2999])
  func `a reader may stop early`(last: Int) {
    var found = -1
    Self.prepared(3000, in: PosixFileSystem()).forEach { element in
      found = element
      return element < last
    }
    #expect(found == last)
  }

  @Test func `an error of the reader ends it`() {
    struct Refused: Error {}
    #expect(throws: Refused.self) {
      try Self.prepared(3000, in: PosixFileSystem()).forEach { element throws(Refused) in
        if element == 1000 { throw Refused() }
        return true
      }
    }
  }
}
