import CommandKit
import FoundationEssentials
import Testing

@testable import syncpay_bench

@Suite struct `Failover figures` {
  @Test func `stored bytes include the files of all subdirectories`() throws {
    let scratch = try ScratchDirectory()
    defer { scratch.remove() }
    try FileManager.default.createDirectory(
      atPath: scratch.path + "/log/old", withIntermediateDirectories: true)
    try Files.write(String(repeating: "x", count: 1_000), to: scratch.path + "/state")
    try Files.write(String(repeating: "x", count: 234), to: scratch.path + "/log/old/segment")
    #expect(Files.byteCount(under: scratch.path) == 1_234)
    #expect(Files.byteCount(under: scratch.path + "/nothing") == 0)
  }

  @Test func `the nearest rank is one of the measured values`() {
    let values = (1...20).map(Double.init)
    #expect(nearestRank(90, of: values.reversed()) == 18)
    #expect(nearestRank(100, of: values) == 20)
    #expect(nearestRank(1, of: values) == 1)
    #expect(nearestRank(90, of: [7]) == 7)
  }
}
