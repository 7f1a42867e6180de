import HybridTime
import PlainText

/// An axis of a plot, with the positions of values and ticks.
package struct PlotAxis: Sendable {
  /// How values are distributed along the axis.
  package enum Scale: Sendable {
    /// Linear.
    case linear
    /// By decimal logarithm. Values must be positive.
    case logarithmic
    /// Clock time in UTC. Values are seconds after `start`, which is in nanoseconds since 1970.
    case time(start: Int64)
  }

  /// The quantity shown, with its unit.
  package let title: String
  /// How values are distributed along the axis.
  package let scale: Scale
  /// Ends and ticks; defaults until ``fitted(to:includesZero:)`` has set them.
  private(set) var low = 0.0
  private(set) var high = 1.0
  private(set) var ticks: [Double] = [0, 1]

  /// Creates an axis that is not yet fitted to values.
  package init(_ title: String, _ scale: Scale = .linear) {
    self.title = title
    self.scale = scale
  }

  /// The same axis, fitted to these values. `includesZero`: extend the axis to 0.
  func fitted(to values: [Double], includesZero: Bool = false) -> PlotAxis {
    var axis = self
    let finite = values.filter { $0.isFinite && (!isLogarithmic || $0 > 0) }
    guard let least = finite.min(), let most = finite.max() else { return axis }
    switch scale {
    case .linear:
      axis.fitLinear(includesZero ? min(0, least) : least, includesZero ? max(0, most) : most)
    case .logarithmic: axis.fitLogarithmic(least, most)
    case .time(let start): axis.fitTime(least, most, start: start)
    }
    return axis
  }

  private var isLogarithmic: Bool { if case .logarithmic = scale { true } else { false } }

  private mutating func fitLinear(_ least: Double, _ most: Double) {
    let span = most > least ? most - least : max(abs(most), 1)
    var step = 1.0
    while step * 10 <= span { step *= 10 }
    while step > span { step /= 10 }
    step *= [0.2, 0.5, 1, 2].first { span / (step * $0) <= 6 } ?? 2
    low = (least / step).rounded(.down) * step
    high = max((most / step).rounded(.up) * step, low + step)
    ticks = (0...Int(((high - low) / step).rounded())).map {
      ((low / step).rounded() + Double($0)) * step
    }
  }

  /// Steps between ticks that people count in, seconds.
  private static let timeSteps: [Double] = [
    0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600,
    900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400,
  ]

  private mutating func fitTime(_ least: Double, _ most: Double, start: Int64) {
    let span = max(most - least, 0.001)
    var step = Self.timeSteps.first { span / $0 <= 7 } ?? 86_400
    while span / step > 7 { step *= 2 }
    (low, high) = (least, least + span)
    // Seconds after midnight, so that ticks are round times of the day.
    let midnight = Double(start % 86_400_000_000_000) * 1e-9
    let first = ((least + midnight) / step).rounded(.up)
    ticks = (0..<9).map { (first + Double($0)) * step - midnight }.filter { $0 <= high }
  }

  /// The text of a tick.
  func label(_ tick: Double) -> String {
    guard case .time(let start) = scale else { return PlotText.number(tick) }
    let time = TimeText.text(
      nanoseconds: start &+ Int64((tick * 1e9).rounded()), decimals: high - low < 7 ? 3 : 0)
    return String(time.dropFirst(11).dropLast())
  }

  private mutating func fitLogarithmic(_ least: Double, _ most: Double) {
    var tick = 1.0
    while tick > least { tick /= 10 }
    while tick * 10 <= least { tick *= 10 }
    low = tick
    ticks = [tick]
    while tick < most || ticks.count < 2 {
      tick *= 10
      ticks.append(tick)
    }
    high = tick
  }

  /// The position of a value: 0 at the low end, 1 at the high end. Nil for a value that cannot be
  /// shown.
  func position(of value: Double) -> Double? {
    guard value.isFinite else { return nil }
    switch scale {
    case .linear, .time: return (value - low) / (high - low)
    case .logarithmic:
      return value > 0
        ? (PlotText.log10(value) - PlotText.log10(low))
          / (PlotText.log10(high) - PlotText.log10(low)) : nil
    }
  }
}

/// Formats numbers and text for SVG, independent of the locale.
enum PlotText {
  /// A coordinate, rounded to a tenth of a pixel.
  static func coordinate(_ value: Double) -> String {
    let tenths = Int64((min(max(value, -1e6), 1e6) * 10).rounded())
    let sign = tenths < 0 ? "-" : ""
    return "\(sign)\(tenths.magnitude / 10).\(tenths.magnitude % 10)"
  }

  /// A value with about three digits: 0.05, 1.5, 250, 12k, 4M.
  static func number(_ value: Double) -> String {
    let size = value.magnitude
    if size == 0 { return "0" }
    if size >= 1e12 || size < 1e-4 {
      let power: Int = Int((log10(size) + 1e-9).rounded(.down))
      let unit: Double = (0..<abs(power)).reduce(1) { product, _ in product * 10 }
      return digits(power < 0 ? value * unit : value / unit) + "e\(power)"
    }
    for (unit, suffix) in [(1e9, "G"), (1e6, "M"), (1e4, "k")] as [(Double, String)]
    where size >= unit {
      return digits(value / (suffix == "k" ? 1e3 : unit)) + suffix
    }
    return digits(value)
  }

  private static func digits(_ value: Double) -> String {
    let decimals =
      value.magnitude >= 100 ? 0 : value.magnitude >= 10 ? 1 : value.magnitude >= 0.1 ? 2 : 4
    let scale = (0..<decimals).reduce(1.0) { product, _ in product * 10 }
    var text = ReportText.decimal(Int64((value * scale).rounded()), decimals: decimals)
    if text.contains(".") {
      while text.hasSuffix("0") { text.removeLast() }
      if text.hasSuffix(".") { text.removeLast() }
    }
    return text
  }

  /// The decimal logarithm, precise enough for a plot.
  static func log10(_ value: Double) -> Double {
    // value = significand × 2^exponent, 1 ≤ significand < 2: an artanh series in (s − 1) / (s + 1)
    // ≤ 1/3.
    let ratio = (value.significand - 1) / (value.significand + 1)
    let square = ratio * ratio
    var (sum, power) = (0.0, ratio)
    for term in stride(from: 1.0, through: 25, by: 2) {
      sum += power / term
      power *= square
    }
    let ln2 = 0.693_147_180_559_945_3
    return (Double(value.exponent) * ln2 + 2 * sum) / 2.302_585_092_994_045_7
  }
}
