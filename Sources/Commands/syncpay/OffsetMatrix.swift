import SyncpayClient
import ClockSync
import PlainText

/// The offsets between the nodes' raw clocks, as each node measures them, and the conclusions.
struct OffsetMatrix {
  let names: [String]
  private(set) var measures: ClockMatrix

  init(_ clocks: [NodeClockView]) {
    let reachable = clocks.filter(\.isReachable)
    names = reachable.map(\.name)
    measures = ClockMatrix(count: names.count)
    for (row, clock) in reachable.enumerated() {
      // Offsets are relative to corrected time. The difference of two offsets is that of the raw
      // clocks.
      guard
        let own = clock.sources.first(where: { $0.kind == "host" })?.offset?.nanoseconds
      else { continue }
      for (column, other) in reachable.enumerated() {
        guard
          let source = clock.sources.first(where: {
            $0.kind == "node" && $0.name == other.name
          }), let offset = source.offset?.nanoseconds,
          let error = source.bound?.nanoseconds
        else { continue }
        measures[row, column] = ClockMatrix.Measure(
          offset: offset.subtractingReportingOverflow(own).partialValue, error: abs(error),
          noise: abs(source.jitter?.nanoseconds ?? 0))
      }
    }
  }

  private static func time(_ nanoseconds: Int64, signed: Bool = false) -> String {
    ReportText.duration(nanoseconds, signed: signed)
  }

  var table: TextTable {
    var table = TextTable([.init("")] + names.map { .init($0, .right) })
    for (row, name) in names.enumerated() {
      table.add(
        [name]
          + names.indices.map { column in
            guard row != column else { return "-" }
            guard let measure = measures[row, column] else { return "?" }
            return Self.time(measure.offset, signed: true) + " ± " + ReportText.bound(measure.error)
          })
    }
    return table
  }

  /// Findings as sentences: the outlier, loops that do not close, and contradictory measurements.
  var findings: [String] {
    measures.outliers.map {
      "\(names[$0.position]) is the outlier: all other nodes agree that its clock is off by"
        + " \(Self.time($0.offset, signed: true))."
    }
      + measures.contradictions.map {
        "\(names[$0.first]) and \(names[$0.second]) disagree about the offset between "
          + "their clocks, by "
          + Self.time($0.sum, signed: true) + "."
      }
      + measures.openLoops.map { loop in
        "The offsets around the loop "
          + "\(loop.positions.map { names[$0] }.joined(separator: ", ")) add up to "
          + "\(Self.time(loop.sum, signed: true)) instead of zero. No clock can cause this: at "
          + "least one network path takes \(Self.time(loop.asymmetryMin)) longer in one "
          + "direction than in the other."
      }
  }
}
