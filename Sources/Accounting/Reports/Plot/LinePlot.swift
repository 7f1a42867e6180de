import PlainText

/// One line, band or row of dots in a plot.
package struct PlotSeries: Sendable {
  /// How a series is drawn.
  package enum Style: Sendable {
    /// A solid line through the points.
    case line
    /// A dashed line through the points.
    case dashed
    /// One dot for each point.
    case dots
    /// The area between `y` and `y2` of the points.
    case band
  }

  /// The name in the legend; empty if the series is not in the legend.
  package var name: String
  /// The style in which it is drawn.
  package var style: Style
  /// Position in the plot's list of colours; wraps around.
  package var color: Int
  /// The points, by ascending x. `y2` is the other side of a band. A point whose `y` is not finite
  /// is a gap: nothing is drawn across it.
  package var points: [(x: Double, y: Double, y2: Double)]
  /// The width of a line, in pixels.
  fileprivate var width: Double = 1.5

  /// Creates a line or dots.
  package init(
    _ name: String, _ style: Style, color: Int, _ points: [(x: Double, y: Double)]
  ) {
    self.name = name
    self.style = style
    self.color = color
    self.points = points.map { ($0.x, $0.y, $0.y) }
  }

  /// Creates a band between two values.
  package init(
    band name: String, color: Int, _ points: [(x: Double, low: Double, high: Double)]
  ) {
    self.name = name
    style = .band
    self.color = color
    self.points = points.map { ($0.x, $0.low, $0.high) }
  }
}

extension [PlotSeries] {
  /// The same series, drawn so that none hides another where they coincide: bands come first, and
  /// each line is narrower than those of the colours before it.
  package var nested: [PlotSeries] {
    var lines: [PlotSeries] = filter { $0.style != .band }
    let colors: Set<Int> = Set(lines.map(\.color))
    for place in lines.indices {
      let aboveCount: Int = colors.count { $0 > lines[place].color }
      lines[place].width += Double(aboveCount) * (colors.count > 3 ? 1.5 : 2.2)
    }
    return filter { $0.style == .band } + lines
  }
}

/// A moment or a period on the horizontal axis, drawn behind the series over the whole height.
package struct PlotMark: Sendable {
  let label: String
  let range: ClosedRange<Double>

  package init(_ label: String, _ range: ClosedRange<Double>) {
    (self.label, self.range) = (label, range)
  }
}

/// A plot of series over two axes, as SVG 1.1 without scripts or embedded fonts.
package struct LinePlot: Sendable {
  /// Colours that people with colour blindness can distinguish (Okabe and Ito 2008), on a light and
  /// on a dark background.
  private static let colors: [(light: String, dark: String)] = [
    ("#0072b2", "#56b4e9"), ("#d55e00", "#ff8a4c"), ("#009e73", "#2fc79b"), ("#cc79a7", "#e8a6cb"),
    ("#e69f00", "#f0c040"), ("#56b4e9", "#a5d8f5"), ("#444444", "#bbbbbb"),
  ]
  private static let (left, right, top, bottom) = (72.0, 40.0, 66.0, 50.0)

  /// The heading above the plot.
  package var title: String
  /// What exactly is shown, in a sentence. Only on an HTML page; may be empty.
  package var note: String
  /// The horizontal axis, at the bottom.
  package var horizontal: PlotAxis
  /// The vertical axis, at the left.
  package var vertical: PlotAxis
  /// The series, drawn in this order.
  package var series: [PlotSeries]
  /// The marked moments and periods.
  package var marks: [PlotMark]
  /// Whether the vertical axis includes 0.
  package var includesZero: Bool
  /// Width and height, in pixels.
  package var size: (width: Double, height: Double)
  /// Whether title and legend are inside the picture.
  private var hasHeading = true

  /// Creates a plot. `size`: in pixels.
  package init(
    _ title: String, _ horizontal: PlotAxis, _ vertical: PlotAxis, includesZero: Bool = false,
    size: (width: Double, height: Double) = (880, 320), note: String = "", marks: [PlotMark] = [],
    _ series: [PlotSeries]
  ) {
    self.marks = marks
    self.title = title
    self.note = note
    self.horizontal = horizontal
    self.vertical = vertical
    self.includesZero = includesZero
    self.size = size
    self.series = series
  }

  /// The colours of a plot as a CSS element.
  package static var style: String { "<style>\(rules)</style>" }

  /// The colours of a plot as CSS; a dark page gets others. Lines have the classes `s0`, `s1` and
  /// so on, areas `f0`, `f1` and so on, in a picture and in the legend of an HTML page.
  static let rules: String = {
    func rules(_ color: KeyPath<(light: String, dark: String), String>) -> String {
      colors.enumerated().map { number, pair in
        let value = pair[keyPath: color]
        return ".s\(number){stroke:\(value);border-color:\(value)}"
          + ".f\(number){fill:\(value);background-color:\(value)}"
      }.joined()
    }
    return
      """
      .paper{fill:#fff}.ink{fill:#222}.axis{stroke:#444}.zero{stroke:#888}.grid{stroke:#e4e4e4}
      """ + rules(\.light)
        + "@media (prefers-color-scheme:dark){.paper{fill:#16181c}.ink{fill:#ddd}.axis{stroke:#aaa}"
        + ".zero{stroke:#777}.grid{stroke:#33363c}" + rules(\.dark) + "}"
  }()

  /// The plot as a complete SVG element, for a file.
  package var svg: String { picture(style: Self.style) }

  /// The plot as an HTML figure. Title, note and legend are text of the page, so that they wrap on
  /// a narrow screen. The page must contain ``rules``.
  var figure: String {
    var bare = self
    bare.hasHeading = false
    bare.size.height -= area.top - bare.area.top
    let note = note.isEmpty ? "" : " \(Escaping.markup(note))"
    let keys = named.map { series in
      let color = series.color % Self.colors.count
      let mark =
        switch series.style {
        case .line: "line s\(color)"
        case .dashed: "dashed s\(color)"
        case .dots: "dot f\(color)"
        case .band: "band f\(color)"
        }
      return "<span class=\"key\"><i class=\"\(mark)\"></i>\(Escaping.markup(series.name))</span>"
    }
    return "<figure>\n<figcaption><b>\(Escaping.markup(title))</b>\(note)"
      + (keys.isEmpty ? "" : "<br>\n\(keys.joined(separator: "\n"))")
      + "</figcaption>\n<div class=\"scroll\">\(bare.picture(style: ""))</div>\n</figure>\n"
  }

  /// The series in the legend: those with a name of which something is drawn.
  private var named: [PlotSeries] {
    series.filter { series in
      !series.name.isEmpty
        && series.points.contains { $0.x.isFinite && $0.y.isFinite && $0.y2.isFinite }
    }
  }

  private func picture(style: String) -> String {
    #"<svg xmlns="http://www.w3.org/2000/svg" width="\#(PlotText.coordinate(size.width))""#
      + #" height="\#(PlotText.coordinate(size.height))" viewBox="0 0"#
      + #" \#(PlotText.coordinate(size.width)) \#(PlotText.coordinate(size.height))" role="img""#
      + #" font-family="sans-serif" font-size="12">"#
      + #"<title>\#(Escaping.markup(title))</title>"#
      + style + #"<rect width="100%" height="100%" class="paper"/>"# + elements + "</svg>\n"
  }

  /// The plot's content, for a sheet with several plots.
  var elements: String {
    let x = horizontal.fitted(to: series.flatMap { $0.points.map(\.x) })
    let y = vertical.fitted(
      to: series.flatMap { $0.points.flatMap { [$0.y, $0.y2] } }, includesZero: includesZero)
    var lines = grid(x, y) + drawMarks(x) + series.map { draw($0, x, y) }
    if hasHeading { lines += [label(title, 12, 20, size: 14, weight: "bold")] + legend() }
    return lines.joined(separator: "\n")
  }

  private var area: (left: Double, right: Double, top: Double, bottom: Double) {
    let top: Double = (hasHeading ? Self.top : 12) + 13 * Double(markRowCount)
    return (Self.left, size.width - Self.right, top, size.height - Self.bottom)
  }

  private var markRowCount: Int { min(marks.count, 6) }

  /// The labels stand in rows above the plot. One that has no room remains as a tooltip.
  private func drawMarks(_ x: PlotAxis) -> [String] {
    var rowEnds: [Double] = Array(repeating: 0, count: markRowCount)
    return marks.sorted { $0.range.lowerBound < $1.range.lowerBound }.compactMap { mark in
      guard let from = x.position(of: mark.range.lowerBound), from <= 1,
        let to = x.position(of: mark.range.upperBound), to >= 0
      else { return nil }
      let (left, right) = (across(max(from, 0)), across(min(to, 1)))
      let box: [String] = [left, area.top, right - left, area.bottom - area.top]
        .map(PlotText.coordinate)
      var shape: String =
        from == to
        ? line(left, area.top, left, area.bottom, "axis", dashes: "2 3")
        : #"<rect x="\#(box[0])" y="\#(box[1])" width="\#(box[2])" height="\#(box[3])""#
          + #" class="ink" fill-opacity="0.1"/>"#
      let width: Double = Double(mark.label.count) * 6.4
      let start: Double = min(left, size.width - width)
      if let row = rowEnds.firstIndex(where: { $0 <= start }) {
        rowEnds[row] = start + width + 6
        shape += label(mark.label, start, area.top - 5 - 13 * Double(row), size: 11)
      }
      return "<g><title>\(Escaping.markup(mark.label))</title>\(shape)</g>"
    }
  }

  private func across(_ position: Double) -> Double {
    area.left + position * (area.right - area.left)
  }
  private func down(_ position: Double) -> Double {
    area.bottom - position * (area.bottom - area.top)
  }

  private func grid(_ x: PlotAxis, _ y: PlotAxis) -> [String] {
    var lines: [String] = []
    for tick in y.ticks {
      guard let position = y.position(of: tick) else { continue }
      let height = down(position)
      lines.append(line(area.left, height, area.right, height, tick == 0 ? "zero" : "grid"))
      lines.append(label(y.label(tick), area.left - 6, height + 4, anchor: "end"))
    }
    for tick in x.ticks {
      guard let position = x.position(of: tick) else { continue }
      lines.append(line(across(position), area.top, across(position), area.bottom, "grid"))
      lines.append(label(x.label(tick), across(position), area.bottom + 16, anchor: "middle"))
    }
    lines.append(line(area.left, area.bottom, area.right, area.bottom, "axis"))
    lines.append(line(area.left, area.top, area.left, area.bottom, "axis"))
    // On a page the title is at the left, where a narrow screen shows it without scrolling.
    lines.append(
      hasHeading
        ? label(x.title, (area.left + area.right) / 2, area.bottom + 36, anchor: "middle")
        : label(x.title, area.left, area.bottom + 36))
    let center = PlotText.coordinate((area.top + area.bottom) / 2)
    lines.append(
      #"<text transform="translate(16,\#(center)) rotate(-90)" text-anchor="middle" class="ink">"#
        + "\(Escaping.markup(y.title))</text>")
    return lines
  }

  /// The positions in pixels of the points between two gaps.
  private func runs(
    _ series: PlotSeries, _ x: PlotAxis, _ y: PlotAxis
  ) -> [[(x: String, y: String, y2: String)]] {
    var runs: [[(x: String, y: String, y2: String)]] = [[]]
    for point in series.points {
      guard let across = x.position(of: point.x), let one = y.position(of: point.y),
        let other = y.position(of: point.y2)
      else {
        runs.append([])
        continue
      }
      runs[runs.count - 1].append(
        (
          PlotText.coordinate(self.across(across)), PlotText.coordinate(down(one)),
          PlotText.coordinate(down(other))
        ))
    }
    return runs.filter { !$0.isEmpty }
  }

  private func draw(_ series: PlotSeries, _ x: PlotAxis, _ y: PlotAxis) -> String {
    let color = series.color % Self.colors.count
    let (width, radius) = (PlotText.coordinate(series.width), PlotText.coordinate(series.width + 1))
    func dot(_ point: (x: String, y: String, y2: String)) -> String {
      #"<circle cx="\#(point.x)" cy="\#(point.y)" r="\#(radius)" class="f\#(color)"/>"#
    }
    return runs(series, x, y).map { run in
      switch series.style {
      case .line, .dashed:
        // A line through one point would not be seen.
        guard run.count > 1 else { return dot(run[0]) }
        let dashes = series.style == .dashed ? #" stroke-dasharray="6 4""# : ""
        let points = run.map { $0.x + "," + $0.y }.joined(separator: " ")
        return
          #"<polyline fill="none" class="s\#(color)" stroke-width="\#(width)"\#(dashes)"#
          + #" points="\#(points)"/>"#
      case .dots: return run.map(dot).joined()
      case .band:
        let around = run.map { $0.x + "," + $0.y } + run.reversed().map { $0.x + "," + $0.y2 }
        return #"<polygon class="f\#(color)" fill-opacity="0.2" points=""#
          + around.joined(separator: " ") + #""/>"#
      }
    }.joined()
  }

  /// One entry for each named series, in two rows at most.
  private func legend() -> [String] {
    var (x, y) = (area.left, 37.0)
    var lines: [String] = []
    for series in named {
      let width = 34 + Double(series.name.count) * 6.6
      if x + width > area.right, x > area.left { (x, y) = (area.left, y + 15) }
      let color = series.color % Self.colors.count
      switch series.style {
      case .band, .dots:
        lines.append(
          #"<rect x="\#(PlotText.coordinate(x))" y="\#(PlotText.coordinate(y - 5))" width="14""#
            + #" height="10" class="f\#(color)""#
            + #" fill-opacity="\#(series.style == .band ? "0.3" : "1")"/>"#)
      case .line: lines.append(line(x, y, x + 14, y, "s\(color)", width: 2))
      case .dashed: lines.append(line(x, y, x + 14, y, "s\(color)", width: 2, dashes: "4 3"))
      }
      lines.append(label(series.name, x + 18, y + 4))
      x += width
    }
    return lines
  }

  private func line(
    _ x1: Double, _ y1: Double, _ x2: Double, _ y2: Double, _ style: String, width: Int = 1,
    dashes: String? = nil
  ) -> String {
    let (a, b) = (PlotText.coordinate(x1), PlotText.coordinate(y1))
    let (c, d) = (PlotText.coordinate(x2), PlotText.coordinate(y2))
    let dashed = dashes.map { #" stroke-dasharray="\#($0)""# } ?? ""
    return #"<line x1="\#(a)" y1="\#(b)" x2="\#(c)" y2="\#(d)" class="\#(style)""#
      + #" stroke-width="\#(width)"\#(dashed)/>"#
  }

  private func label(
    _ text: String, _ x: Double, _ y: Double, anchor: String = "start", size: Int = 12,
    weight: String = "normal"
  ) -> String {
    #"<text x="\#(PlotText.coordinate(x))" y="\#(PlotText.coordinate(y))" text-anchor="\#(anchor)""#
      + #" font-size="\#(size)" font-weight="\#(weight)" class="ink">"#
      + Escaping.markup(text) + "</text>"
  }
}

/// Several plots, one below the other, in one SVG picture.
package struct PlotSheet: Sendable {
  private let plots: [LinePlot]

  /// Creates a sheet from the plots, top to bottom.
  package init(_ plots: [LinePlot]) { self.plots = plots }

  /// The sheet as a complete SVG element.
  package var svg: String {
    let width = PlotText.coordinate(plots.map(\.size.width).max() ?? 0)
    let height = PlotText.coordinate(plots.reduce(0) { $0 + $1.size.height })
    var lines = [
      #"<svg xmlns="http://www.w3.org/2000/svg" width="\#(width)" height="\#(height)" viewBox="0 0"#
        + #" \#(width) \#(height)" font-family="sans-serif" font-size="12">"#,
      LinePlot.style, #"<rect width="100%" height="100%" class="paper"/>"#,
    ]
    var y = 0.0
    for plot in plots {
      lines.append(
        #"<g transform="translate(0,\#(PlotText.coordinate(y)))">"# + plot.elements + "</g>")
      y += plot.size.height
    }
    return (lines + ["</svg>", ""]).joined(separator: "\n")
  }
}
