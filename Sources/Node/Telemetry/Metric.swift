/// The definition of a metric. `syncpayd --metrics` lists them.
package struct Metric: Hashable, Sendable {
  /// The type of a metric (Prometheus, "Metric types").
  package enum Kind: String, Sendable {
    /// Only increases, until the process ends.
    case counter
    /// Can increase and decrease.
    case gauge
    /// Counts observations by range, and sums them.
    case histogram
  }

  /// One label of a metric.
  package struct Label: Hashable, Sendable {
    /// Its name.
    package let name: String
    /// A short description of its values.
    package let values: String
    /// Most different values.
    package let countMax: Int

    /// A label from its fields.
    package init(_ name: String, _ values: String, atMost countMax: Int) {
      self.name = name
      self.values = values
      self.countMax = countMax
    }
  }

  /// `syncpay_`, words, the unit, and `_total` for a counter.
  package let name: String
  /// The type of the metric.
  package let kind: Kind
  /// The base unit; empty for a count.
  package let unit: String
  /// A description: one sentence without a full stop.
  package let help: String
  /// The metric's labels.
  package let labels: [Label]

  /// A metric from its fields; `name` excludes the prefix `syncpay_`.
  package init(
    _ kind: Kind, _ name: String, unit: String = "", _ help: String, labels: [Label] = [],
    prefix: String = "syncpay_"
  ) {
    self.name = prefix + name
    self.kind = kind
    self.unit = unit
    self.help = help
    self.labels = labels
  }

  /// Most series: the product of the numbers of values of all labels.
  package var seriesCountMax: Int { labels.reduce(1) { $0 * $1.countMax } }
}

/// The value of a metric for one combination of its labels.
package struct Sample: Hashable, Sendable {
  /// The value itself; its form depends on the metric's type.
  package enum Value: Hashable, Sendable {
    /// The value of a counter or gauge.
    case number(Double)
    /// The value of a histogram.
    case distribution(Distribution)

    /// The sum of both values. Precondition: both have the same form.
    package func adding(_ other: Value) -> Value {
      switch (self, other) {
      case (.number(let one), .number(let two)): return .number(one + two)
      case (.distribution(var one), .distribution(let two)):
        one.merge(two)
        return .distribution(one)
      case (.number, .distribution), (.distribution, .number):
        preconditionFailure("cannot add a number and a distribution")
      }
    }
  }

  /// The label values, in the order of the metric's labels.
  package var labels: [String]
  /// The measured value.
  package var value: Value

  /// A sample from its value.
  package init(_ value: Value, labels: [String] = []) {
    self.labels = labels
    self.value = value
  }

  /// A sample of a counter or gauge.
  package init(_ number: some BinaryInteger, labels: [String] = []) {
    self.init(.number(Double(number)), labels: labels)
  }

  /// A sample of a counter or gauge.
  package init(_ number: Double, labels: [String] = []) {
    self.init(.number(number), labels: labels)
  }
}

/// A metric with all its samples at one time.
package struct MetricFamily: Hashable, Sendable {
  /// The metric's definition.
  package var metric: Metric
  /// One sample per combination of labels that has occurred.
  package var samples: [Sample]

  /// A family from its fields.
  package init(_ metric: Metric, _ samples: [Sample]) {
    self.metric = metric
    self.samples = samples
  }
}
