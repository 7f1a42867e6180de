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

  @Test func `the longest wait includes clients that still wait, and is reset when it is read`() {
    let load = SteadyLoad()
    let start = ContinuousClock.now
    load.acknowledged(by: 0, at: start)
    load.acknowledged(by: 1, at: start)
    load.acknowledged(by: 0, at: start + .seconds(3))
    load.acknowledged(by: 0, at: start + .seconds(4))
    #expect(load.takePauseMax(at: start + .seconds(2)) == .seconds(3))
    load.acknowledged(by: 1, at: start + .seconds(4))
    #expect(load.takePauseMax(at: start + .seconds(5)) == .seconds(4))
    #expect(load.takePauseMax(at: start + .seconds(5)) == .seconds(1))
    #expect(load.count == 5)
    load.acknowledged(count: 1)
    load.stop()
    #expect(load.count == 6 && load.isOver)
  }
}
