import PlainText

/// One named value of a report; units are in the name.
struct Field: Sendable {
  /// What a field can hold.
  enum Value: Sendable {
    case text(String)
    case count(Int)
    case real(Double, decimals: Int)
    case flag(Bool)
  }

  let name: String
  let value: Value

  init(_ name: String, _ value: Value) {
    self.name = name
    self.value = value
  }

  static func text(_ name: String, _ text: String) -> Field { Field(name, .text(text)) }
  static func count(_ name: String, _ count: some BinaryInteger) -> Field {
    Field(name, .count(Int(clamping: count)))
  }
  static func real(_ name: String, _ value: Double, decimals: Int = 0) -> Field {
    Field(name, .real(value, decimals: decimals))
  }
  static func flag(_ name: String, _ flag: Bool) -> Field { Field(name, .flag(flag)) }
}

/// The result of one benchmark.
struct BenchSection: Sendable {
  let name: String
  /// The requested settings.
  var settings: [Field] = []
  /// One row per case; rows of one section have the same names.
  var results: [[Field]] = []
  /// Figures of all cases together.
  var totals: [Field] = []
  /// What the figures should reach on two cores. A miss is not a failure: times depend on the
  /// machine.
  var limits: [Field] = []
  /// What a reader must know to interpret the figures.
  var notes: [String] = []
  /// The failures found, one sentence each.
  var failures: [String] = []
}

/// Everything that one run prints.
struct BenchReport: Sendable {
  let context: RunContext
  let sections: [BenchSection]
}

// MARK: - JSON

extension BenchReport {
  /// One JSON object on one line.
  var json: String {
    let members = ["machine": context.machine.json] + context.run.json + ["benchmarks": sections]
    return String(decoding: members.bytes, as: UTF8.self)
  }
}

extension BenchSection: JSONObject {
  var json: JSONMembers {
    [
      "name": name, "settings": settings.json, "results": results.map(\.json),
      "totals": totals.json,
      "limits": limits.json, "notes": notes, "failures": failures,
    ]
  }
}

extension [Field] {
  fileprivate var json: JSONMembers {
    JSONMembers(
      map { field in
        switch field.value {
        case .text(let text): (field.name, text)
        case .count(let count): (field.name, count)
        case .flag(let flag): (field.name, flag)
        case .real(let value, let decimals):
          (field.name, ExactNumber(scaled(value, decimals: decimals), decimals: decimals))
        }
      })
  }
}

/// `value` × 10^`decimals`, rounded; 0 if it is not a number.
func scaled(_ value: Double, decimals: Int) -> Int128 {
  let power = (0..<decimals).reduce(1.0) { product, _ in product * 10 }
  let scaled = (value * power).rounded()
  return scaled.isFinite && scaled.magnitude < 1e30 ? Int128(scaled) : 0
}
