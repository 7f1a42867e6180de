import Foundation
import HostFiles
import Testing

/// Each test has a process of its own, because the settings of the allocator apply to all threads.
@Suite struct HostMemoryTests {
  /// Resident memory of this process that belongs to no file, bytes.
  private static func residentByteCount() throws -> Int {
    let text = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
    let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("RssAnon:") })
    return try #require(Int(line.filter(\.isNumber))) << 10
  }

  @Test func `the heap of another thread keeps little of the memory that was freed`() async {
    await #expect(processExitsWith: .success) {
      HostMemory.keepFreed()
      let before = try HostMemoryTests.residentByteCount()
      let end = HostThread.inBackground {
        // 48 MiB of batches, as in the cache of a node that replays its log.
        let batches = (0..<768).map { _ in [UInt8](repeating: 1, count: 64 << 10) }
        withExtendedLifetime(batches) {}
      }
      end()
      HostMemory.giveBack()
      #expect(try HostMemoryTests.residentByteCount() - before < 16 << 20)
    }
  }
}
