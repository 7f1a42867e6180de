import ClockSync
import Testing

@testable import SyncpayClient
@testable import syncpay

/// The nodes' clock reports, computed from true raw offsets and from how much longer each path
/// takes than its return path.
private func views(
  offsets: [Double], error: Double = 0.000_1, extra: [Int: [Int: Double]] = [:]
) -> [NodeClockView] {
  offsets.indices.map { here in
    let corrected = 0.25
    var sources = [source("host", "host", offsets[here] - corrected, 0)]
    for there in offsets.indices where there != here {
      let wrong = extra[here]?[there] ?? 0
      sources.append(
        source("node\(there + 1)", "node", offsets[there] - corrected + wrong, error))
    }
    return NodeClockView(name: "node\(here + 1)", clock: try? clock(sources))
  }
}

private func source(_ name: String, _ kind: String, _ offset: Double, _ bound: Double)
  -> TimeSourceResponse
{
  TimeSourceResponse(
    name: name, kind: kind, verdict: "selected", reason: "", lastFailure: nil,
    offset: seconds(offset), bound: seconds(bound), delay: nil, jitter: nil, age: nil, poll: nil,
    ratePpb: nil, reach: nil, samples: 1, used: 1)
}

@Suite struct OffsetMatrixTests {
  @Test func `each cell is the column's raw clock less the row's`() throws {
    let matrix = OffsetMatrix(views(offsets: [0, 0.002, -0.003]))
    let measure = try #require(matrix.measures[1, 2])
    #expect(measure.offset == -5_000_000 && measure.error == 100_000)
    #expect(matrix.measures[0, 0] == nil)
  }

  @Test func `clocks that are close give no finding, and one far away is named`() {
    #expect(OffsetMatrix(views(offsets: [0, 0.000_2, -0.000_3])).findings.isEmpty)
    let one = OffsetMatrix(views(offsets: [0, 2, 0.000_4])).findings
    #expect(one.count == 1 && one[0].hasPrefix("node2 is the outlier"), "\(one)")
    #expect(one.first?.contains("+2.000 s") == true, "\(one)")
    // If two nodes differ, it is unknown which one is wrong.
    #expect(OffsetMatrix(views(offsets: [0, 2])).findings.isEmpty)
    // The same applies if no two nodes agree.
    #expect(OffsetMatrix(views(offsets: [0, 2, 5])).findings.isEmpty)
  }

  /// Huygens (NSDI 2018): around a loop, true offsets add up to zero.
  @Test func `an asymmetric path shows as a loop that does not close`() {
    // Each end measures half of the asymmetry as an offset, with opposite signs, and within its
    // error.
    let matrix = OffsetMatrix(
      views(
        offsets: [0, 0.000_1, 0.000_2], error: 0.001, extra: [0: [1: 0.000_8], 1: [0: -0.000_8]]))
    let findings = matrix.findings
    #expect(
      findings.count == 1
        && findings[0].hasPrefix("The offsets around the loop node1, node2, node3")
        && findings[0].contains("533.332 µs longer"), "\(findings)")
  }

  @Test func `two nodes that contradict each other are reported`() {
    let findings = OffsetMatrix(views(offsets: [0, 0], extra: [0: [1: 0.000_5]])).findings
    #expect(
      findings == [
        "node1 and node2 disagree about the offset between their clocks, by +500.000 µs."
      ])
  }

  @Test func `a node that is down is left out`() {
    var all = views(offsets: [0, 0.1, 0.2])
    all[1] = NodeClockView(name: "node2", clock: nil)
    #expect(OffsetMatrix(all).names == ["node1", "node3"])
    #expect(all[1].row.count == 12 && all[1].status == "unreachable")
  }

  @Test func `the unit of a time depends on its size`() {
    #expect(ClockUnits.time(seconds(0.0000123)) == "12.300 µs")
    #expect(ClockUnits.time(seconds(-0.5), signed: true) == "-500.000 ms")
    #expect(ClockUnits.time(seconds(2), signed: true) == "+2.000 s")
    #expect(ClockUnits.time(nil) == "-")
    #expect(ClockUnits.partsPerMillion(-1_234) == "-1.234 ppm")
  }
}
