import Bytes
import HybridTime
import Ledger
import PlainText
import Reports

/// The plots of a skew report.
struct SkewPlots {
  private let report: SkewReport
  private let start: Int64

  init(_ report: SkewReport) {
    self.report = report
    start = report.partStarts.first ?? 0
  }

  /// All plots for which the report has data.
  var all: [LinePlot] {
    [offsetPlot, boundPlot, causalityPlot, inversionPlot, overlapPlot, intervalPlot].compactMap {
      $0
    } + dosePlots + (report.effects?.plots ?? [])
  }

  /// Clock time, with the day in its title.
  private var time: PlotAxis {
    let day = TimeText.text(nanoseconds: start, decimals: 0).prefix(10)
    return PlotAxis("UTC, \(day)", .time(start: start))
  }

  /// The outages, the intervals of discredited timestamps, and the elections after the first.
  private var marks: [PlotMark] {
    func mark(_ label: String, _ from: Int64, _ to: Int64) -> PlotMark {
      let ends: [Double] = [from, to].map { (Double($0) - Double(start)) * 1e-9 }
      return PlotMark(label, ends[0]...ends[1])
    }
    return report.outages.map {
      mark("outage of node \($0.node.rawValue)", $0.times.lowerBound, $0.times.upperBound)
    }
      + report.steps.map { step in
        let from: Int64 = max(step.lastRight?.correctedNanoseconds ?? start, start)
        return mark("discredited timestamps", min(from, step.time), step.time)
      }
      + report.leaders.dropFirst().prefix(Outage.countMax).map {
        mark("election of node \($0.node.rawValue)", $0.time, $0.time)
      }
  }

  /// The samples in order, and nil at each gap, where no line is drawn: the node had an outage, or
  /// its clock began another epoch.
  private func runs<T>(_ values: [T], _ sample: (T) -> SkewSample) -> [T?] {
    var result: [T?] = []
    for (position, value) in values.enumerated() {
      if position > 0 {
        let before = sample(values[position - 1])
        let isOutage: Bool = report.outages.contains {
          $0.node.rawValue == before.node && before.corrected < $0.times.upperBound
            && $0.times.lowerBound < sample(value).corrected
        }
        if isOutage || before.epoch != sample(value).epoch { result.append(nil) }
      }
      result.append(value)
    }
    return result
  }

  /// Seconds since the first stamp.
  private func x(_ sample: SkewSample) -> Double {
    Double(sample.time(after: report.steps) &- start) * 1e-9
  }

  private var offsetPlot: LinePlot {
    let gap = (Double.nan, Double.nan, Double.nan)
    let banded = report.clocks.firstIndex(where: \.isComparable)
    let series = report.clocks.enumerated().flatMap { color, node -> [PlotSeries] in
      let samples = runs(node.shown.map(\.sample)) { $0 }
      return [
        PlotSeries(
          band: color == banded ? "band: error bound" : "", color: color,
          samples.map { sample in
            // The bound of an unsynchronized clock is not a measurement, so it gets no band.
            guard let sample, sample.isComparable else { return gap }
            return (
              x(sample), Double(sample.offset &- sample.bound) * 1e-6,
              Double(sample.offset &+ sample.bound) * 1e-6
            )
          }),
        PlotSeries(
          "node \(node.node.rawValue)", .line, color: color,
          samples.map { sample in
            sample.map { (x($0), Double($0.offset) * 1e-6) } ?? (.nan, .nan)
          }),
      ]
    }
    return LinePlot(
      "How far each node's system clock was ahead", time, PlotAxis("milliseconds"),
      note: "System clock − corrected time. Corrected time is accurate to within the error bound.",
      marks: marks, series.nested)
  }

  private var boundPlot: LinePlot {
    // Where nothing was narrowed, the dashed line would lie under the other one.
    let narrowed = report.clocks.indices.filter { report.clocks[$0].isNarrowed }
    let series = report.clocks.enumerated().flatMap { color, node -> [PlotSeries] in
      let both = runs(node.shown) { $0.sample }
      return [
        PlotSeries(
          "node \(node.node.rawValue)", .line, color: color,
          both.map { pair in
            pair.map { (x($0.sample), Double(max($0.sample.bound, 1)) * 1e-3) } ?? (.nan, .nan)
          })
      ]
        + (narrowed.contains(color)
          ? [
            PlotSeries(
              color == narrowed[0] ? "dashed: narrowed by later measurements" : "", .dashed,
              color: color,
              both.map { pair in
                pair.map { (x($0.sample), Double(max($0.narrowed, 1)) * 1e-3) } ?? (.nan, .nan)
              })
          ] : [])
    }
    return LinePlot(
      "Error bound of each node's timestamps", time, PlotAxis("microseconds", .logarithmic),
      marks: marks, series.nested)
  }

  /// The range that cause and effect leave for the difference of the corrected clocks. Within the
  /// bounds, it must contain zero.
  private var causalityPlot: LinePlot? {
    let series = report.causality.pairs.enumerated().compactMap { color, pair -> PlotSeries? in
      let points = zip(report.partStarts, pair.correctedByPart).compactMap { start, interval in
        interval.range.map {
          (
            Double(start &- self.start) * 1e-9, Double($0.lowerBound) * 1e-3,
            Double($0.upperBound) * 1e-3
          )
        }
      }
      guard points.count > 1 else { return nil }
      return PlotSeries(
        band: "node \(pair.second.rawValue) − node \(pair.first.rawValue)", color: color, points)
    }
    guard !series.isEmpty else { return nil }
    return LinePlot(
      "Possible difference between the corrected clocks, according to their messages", time,
      PlotAxis("microseconds"),
      note: "A message is sent before it is received, so each difference lies inside its band.",
      marks: marks, series)
  }

  private var subject: SkewSubject { report.subject }

  /// For each position in the log, how many payments so far follow a payment with a later time.
  private var inversionPlot: LinePlot? {
    guard report.paymentCount > 1 else { return nil }
    func line(_ name: String, _ color: Int, _ count: (LateCounts) -> Int) -> PlotSeries {
      PlotSeries(
        name, .line, color: color,
        report.late.map { (Double($0.paymentCount), Double(count($0))) })
    }
    return LinePlot(
      "\(subject.title) that follow one with a later time in the log",
      PlotAxis("\(subject.plural) read"), PlotAxis("late \(subject.plural)"), includesZero: true,
      note: "Counts only the second \(subject.rawValue) of each pair that is out of order: this "
        + "can be fewer than the \(subject.plural) affected in the table.",
      [
        line("by raw clocks", 1, \.raw), line("by corrected time", 0, \.corrected),
        line("by hybrid time", 2, \.hybrid),
      ].sorted { $0.color < $1.color }.nested)
  }

  private var overlapPlot: LinePlot? {
    // Time orders all payments: there is nothing to show.
    guard report.overlaps.contains(where: { $0.count > 0 }) else { return nil }
    return LinePlot(
      "\(subject.title) whose order the timestamps cannot determine", time,
      PlotAxis(subject.plural), includesZero: true,
      note: "For each \(subject.rawValue), the number of others whose times are the same within "
        + "the error bounds.", marks: marks,
      [
        PlotSeries(
          "", .dots, color: 0,
          report.overlaps.map { (Double($0.time &- start) * 1e-9, Double($0.count)) })
      ])
  }

  /// Single intervals, one below the other, where most of them touch.
  private var intervalPlot: LinePlot? {
    let shown = report.densest
    guard shown.count > 1, let zero = shown.first?.corrected else { return nil }
    let nodes = report.clocks.map(\.node.rawValue)
    let series = nodes.enumerated().flatMap { color, node -> [PlotSeries] in
      let own = shown.enumerated().filter { $0.element.node == node }
      return own.enumerated().map { place, entry in
        let (row, moment) = (Double(entry.offset), entry.element.moment)
        return PlotSeries(
          place == 0 ? "node \(node)" : "", .line, color: color,
          [
            (Double(moment.earliest &- zero) * 1e-3, row),
            (Double(moment.latest &- zero) * 1e-3, row),
          ])
      } + [
        PlotSeries(
          "", .dots, color: color,
          own.map { (Double($0.element.corrected &- zero) * 1e-3, Double($0.offset)) })
      ]
    }
    return LinePlot(
      "When \(shown.count) \(subject.plural) were made", PlotAxis("microseconds"),
      PlotAxis(subject.rawValue), size: (880, 420),
      note: "The timestamp (dot) and its error bound (line), where most \(subject.plural) "
        + "overlap. Times are after the first of them.", series)
  }

  private var dosePlots: [LinePlot] {
    guard let whatIf = report.whatIf else { return [] }
    return [
      LinePlot(
        "What if: pairs of \(subject.plural) out of order", PlotAxis("share of the error"),
        PlotAxis("pairs"), includesZero: true, note: "1 is the clock error given with --what-if.",
        [
          PlotSeries(
            "", .line, color: 1,
            whatIf.doses.map {
              (Double($0.permille) / 1000, Double($0.disorder.invertedPairCount))
            }),
          PlotSeries(
            "", .dots, color: 1,
            whatIf.doses.map {
              (Double($0.permille) / 1000, Double($0.disorder.invertedPairCount))
            }),
        ])
    ]
  }
}
