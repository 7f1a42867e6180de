import Audit
package import Bytes
import HybridTime

/// A clock error to simulate on a recorded log.
package struct InjectedSkew: Hashable, Sendable {
  /// The node whose clock is wrong.
  package var node: NodeID
  /// Constant error, nanoseconds.
  package var offset: Int64 = 0
  /// Additional error that grows from the log's start on, parts per billion.
  package var drift: Int64 = 0
  /// Standard deviation of an additional, normally distributed error, nanoseconds.
  package var jitter: Int64 = 0

  /// Creates a value without any error.
  package init(node: NodeID) { self.node = node }

  /// Parses `node2=+250ms,drift=40ppm,jitter=2ms`. Drift and jitter are optional. Nil if the text
  /// is invalid.
  package init?(_ text: String) {
    let parts = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    guard let first = parts.first, let mark = first.firstIndex(of: "=") else { return nil }
    var name = first[..<mark]
    if name.hasPrefix("node") { name = name.dropFirst(4) }
    guard name.allSatisfy(\.isNumber), let number = UInt16(name), number > 0,
      number <= NodeID.countMax
    else { return nil }
    node = NodeID(number)
    var names: Set<String> = []
    for (place, part) in parts.enumerated() {
      guard let mark = part.firstIndex(of: "=") else { return nil }
      let key = place == 0 ? "offset" : String(part[..<mark])
      let value = String(part[part.index(after: mark)...])
      guard names.insert(key).inserted, take(key, value) else { return nil }
    }
  }

  /// The error in nanoseconds, so many nanoseconds after the log's start.
  fileprivate func error(after span: Int64, using random: inout SeededGenerator) -> Int128 {
    Int128(offset) + Int128(span) * Int128(drift) / 1_000_000_000
      + (jitter > 0 ? Int128(random.normal() * Double(jitter)) : 0)
  }

  /// The largest error within `span` nanoseconds at twice the requested strength.
  func errorMax(after span: Int64) -> Int64 {
    let drifted: Int128 = abs(Int128(span) * Int128(drift)) / 1_000_000_000
    return Int64(clamping: 2 * (abs(Int128(offset)) + drifted + 6 * Int128(jitter)))
  }

  private mutating func take(_ key: String, _ value: String) -> Bool {
    switch key {
    case "offset":
      guard let found = DurationText.nanoseconds(value) else { return false }
      offset = found
    case "jitter":
      guard let found = DurationText.nanoseconds(value), found >= 0 else { return false }
      jitter = found
    case "drift":
      guard value.hasSuffix("ppm"), let rate = DurationText.thousandths(String(value.dropLast(3)))
      else { return false }
      drift = rate
    default: return false
    }
    return true
  }
}

/// The disorder that a share of the injected error causes.
package struct WhatIfDose: Sendable {
  /// The share in thousandths: 1000 is the requested error.
  package let permille: Int
  /// Order of payments by the wrong clocks, compared with their order by corrected time.
  package let disorder: Disorder
}

/// The effect that wrong clocks would have had on the order of a recorded log.
package struct WhatIfReport: Sendable {
  /// The shares that are measured, in thousandths: from none to twice the requested error.
  static let doses = [0, 62, 125, 250, 500, 750, 1000, 1500, 2000]

  /// The requested errors.
  package let skews: [InjectedSkew]
  /// The results, by ascending share.
  package let doses: [WhatIfDose]
  /// Seed of the jitter.
  package let seed: UInt64

  /// The disorder at the full requested error.
  package var asked: Disorder {
    doses.first { $0.permille == 1000 }?.disorder ?? Disorder()
  }

  /// `start`: the corrected time of the first payment, nanoseconds since 1970.
  init(
    _ skews: [InjectedSkew], _ payments: PaymentOrders, start: Int64, seed: UInt64
  ) throws(AuditError) {
    self.skews = skews
    self.seed = seed
    var wrong = [InjectedSkew?](repeating: nil, count: Int(NodeID.countMax) + 1)
    for skew in skews { wrong[Int(skew.node.rawValue)] = skew }
    var doses: [WhatIfDose] = []
    for permille in Self.doses {
      // The jitter is the same at every share, only scaled.
      var random = SeededGenerator(seed: seed)
      let disorder = try payments.compareWithCorrected { sample in
        guard let skew = wrong[Int(sample.node)] else { return sample.corrected }
        let error = skew.error(after: sample.corrected &- start, using: &random)
        return Int64(clamping: Int128(sample.corrected) + error * Int128(permille) / 1000)
      }
      doses.append(WhatIfDose(permille: permille, disorder: disorder))
    }
    self.doses = doses
  }
}

extension RecordedOperations {
  /// The supposed error of each operation, nanoseconds. The jitter is drawn in the order in which
  /// ``WhatIfReport`` draws it, so that both describe the same clocks.
  func errors(of skews: [InjectedSkew], start: Int64, seed: UInt64) -> [Int64] {
    var errors: [Int64] = Array(repeating: 0, count: count)
    var random: SeededGenerator = SeededGenerator(seed: seed)
    for skew in skews.sorted(by: { $0.node < $1.node }) {
      let own: [(HybridTimestamp, Int)] = (0..<count).compactMap { index in
        let stamp: Stamp = stamp(index)
        return stamp.node == skew.node ? (stamp.hybrid, index) : nil
      }
      for (_, index) in own.sorted(by: <) {
        let span: Int64 = stamp(index).correctedNanoseconds &- start
        errors[index] = Int64(clamping: skew.error(after: span, using: &random))
      }
    }
    return errors
  }
}

extension SeededGenerator {
  /// An approximately standard normal value: the sum of twelve uniform values minus six.
  fileprivate mutating func normal() -> Double {
    (0..<12).reduce(-6.0) { sum, _ in sum + Double.random(in: 0..<1, using: &self) }
  }
}

/// Parses durations as people write them.
package enum DurationText {
  private static let units: [(suffix: String, nanoseconds: Int64)] = [
    ("ns", 1), ("us", 1_000), ("µs", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000),
  ]

  /// Parses `100us`, `+250ms`, `-1.5s` to nanoseconds. Nil if the text is invalid or the value is
  /// not below 2^53 ns.
  package static func nanoseconds(_ text: String) -> Int64? {
    for (suffix, unit) in units where text.hasSuffix(suffix) {
      guard let number = thousandths(String(text.dropLast(suffix.count))) else { continue }
      let (product, isTooLarge) = number.multipliedReportingOverflow(by: unit)
      guard !isTooLarge, product.magnitude / 1000 < 1 << 53 else { return nil }
      return product / 1000
    }
    return nil
  }

  /// Parses a positive duration that may also be in minutes, hours or days, such as `15m` or
  /// `1.5h`.
  package static func span(_ text: String) -> Int64? {
    let seconds: [(suffix: String, count: Int64)] = [
      ("m", 60), ("min", 60), ("h", 3600), ("d", 86_400),
    ]
    guard let (suffix, count) = seconds.first(where: { text.hasSuffix($0.suffix) }) else {
      return nanoseconds(text).flatMap { $0 > 0 ? $0 : nil }
    }
    guard let number = thousandths(String(text.dropLast(suffix.count))), number > 0 else {
      return nil
    }
    return Int64(exactly: Int128(number) * Int128(count) * 1_000_000)
  }

  /// Parses a decimal number with up to three decimals, and returns it times 1000.
  static func thousandths(_ text: String) -> Int64? {
    var digits = text[...]
    let isNegative = digits.hasPrefix("-")
    if isNegative || digits.hasPrefix("+") { digits = digits.dropFirst() }
    let parts = digits.split(separator: ".", omittingEmptySubsequences: false)
    guard (1...2).contains(parts.count), !parts[0].isEmpty, parts[0].count <= 15,
      parts.allSatisfy({ $0.allSatisfy { $0.isASCII && $0.isNumber } })
    else { return nil }
    let places = parts.count == 2 ? parts[1] : ""
    guard parts.count == 1 || (1...3).contains(places.count), let whole = Int64(parts[0]),
      let rest = Int64(places + String(repeating: "0", count: 3 - places.count))
    else { return nil }
    return (whole * 1000 + rest) * (isNegative ? -1 : 1)
  }
}
