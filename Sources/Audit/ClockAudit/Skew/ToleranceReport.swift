package import Bytes
import PlainText

/// The maximum error of a business clock, as a regulation defines it.
package struct ClockTolerance: Hashable, Sendable {
  /// The name, for the command line and reports.
  package let name: String
  /// Maximum difference between a stamp and true time, nanoseconds.
  package let nanoseconds: Int64
  /// The tolerance in a sentence, after "within".
  let title: String

  /// Creates a custom tolerance. `title`: its name in a sentence; by default `name`.
  package init(name: String, nanoseconds: Int64, title: String? = nil) {
    self.name = name
    self.title = title ?? name
    self.nanoseconds = nanoseconds
  }

  /// The regulations by name: MiFID II RTS 25 for high-frequency trading (100 µs) and for other
  /// trading (1 ms), and FINRA's CAT (50 ms).
  package static let profiles = [
    ClockTolerance(name: "rts25-hft", nanoseconds: 100_000, title: "RTS 25's 100 µs"),
    ClockTolerance(name: "rts25", nanoseconds: 1_000_000, title: "RTS 25's 1 ms"),
    ClockTolerance(name: "cat", nanoseconds: 50_000_000, title: "CAT's 50 ms"),
  ]
}

/// Consecutive payments of one node that are outside of a tolerance for the same reason.
package struct ToleranceViolation: Hashable, Sendable {
  /// Why a payment is outside of the tolerance.
  package enum Reason: String, Hashable, Sendable {
    /// The bound does not refer to true time, because no time server was used.
    case untraceable = "no time server"
    /// The clock's own status was unsynchronized or disrupted.
    case unsynchronized = "not synchronized"
    /// The bound is larger than the tolerance.
    case tooWide = "bound too wide"
  }

  /// The node.
  package let node: NodeID
  /// Why the payments are outside of the tolerance.
  package let reason: Reason
  /// Corrected time of the first payment, nanoseconds since 1970.
  package let start: Int64
  /// Corrected time of the last payment, nanoseconds since 1970.
  package private(set) var end: Int64
  /// Sequence numbers of the first and the last payment.
  package private(set) var sequences: ClosedRange<UInt64>
  /// Number of payments.
  package private(set) var count: Int
  /// The largest bound among them, nanoseconds.
  package private(set) var boundMax: Int64

  init(_ sample: SkewSample, bound: Int64, _ reason: Reason) {
    node = NodeID(sample.node)
    self.reason = reason
    start = sample.corrected
    end = sample.corrected
    sequences = sample.sequence...sample.sequence
    count = 1
    boundMax = bound
  }

  mutating func take(_ sample: SkewSample, bound: Int64) {
    end = sample.corrected
    sequences =
      min(sequences.lowerBound, sample.sequence)...max(sequences.upperBound, sample.sequence)
    count += 1
    boundMax = max(boundMax, bound)
  }
}

extension ToleranceViolation.Reason {
  /// Why no payment is within the tolerance, if this is the reason for all of them.
  fileprivate var ofAll: String {
    switch self {
    case .untraceable: "no node had a time server"
    case .unsynchronized: "no node's clock was synchronized"
    case .tooWide: "all their error bounds are larger"
    }
  }

  /// The reason, after a number of payments.
  fileprivate var ofSome: String {
    switch self {
    case .untraceable: "by nodes without a time server"
    case .unsynchronized: "by clocks that were not synchronized"
    case .tooWide: "with a larger error bound"
    }
  }
}

/// Whether a log's payments were stamped within a tolerance.
package struct ToleranceReport: Sendable {
  /// The tolerance.
  package let tolerance: ClockTolerance
  /// Number of payments in the log.
  package private(set) var paymentCount = 0
  /// Number of payments within the tolerance by the bounds of their stamps.
  package private(set) var coveredCount = 0
  /// Number of payments within the tolerance by the bounds narrowed in retrospect.
  package private(set) var tightenedCount = 0
  /// Payments outside of the tolerance by the bounds of their stamps, ordered by time.
  package private(set) var violations: [ToleranceViolation] = []

  /// Whether the next payment of the node can belong to the last violation.
  private(set) var isOpen = false

  /// A report without payments.
  init(_ tolerance: ClockTolerance) { self.tolerance = tolerance }

  /// The report on the payments of all nodes.
  init(_ tolerance: ClockTolerance, of clocks: [NodeClock]) {
    self.init(tolerance)
    for own in clocks.compactMap(\.tolerance) { add(own) }
  }

  /// Adds the payments of another node.
  private mutating func add(_ other: ToleranceReport) {
    paymentCount += other.paymentCount
    coveredCount += other.coveredCount
    tightenedCount += other.tightenedCount
    violations = (violations + other.violations).sorted {
      ($0.start, $0.node) < ($1.start, $1.node)
    }
  }

  /// Takes the next payment of one node, in the order in which the node stamped them. `bound`: its
  /// narrowed bound, if that is known.
  mutating func take(_ sample: SkewSample, _ bound: NarrowedBound?) {
    paymentCount += 1
    if let bound, bound.isExternal, bound.reach <= tolerance.nanoseconds { tightenedCount += 1 }
    guard let reason = reason(sample) else {
      coveredCount += 1
      isOpen = false
      return
    }
    if isOpen, violations[violations.count - 1].reason == reason {
      violations[violations.count - 1].take(sample, bound: sample.bound)
    } else {
      violations.append(ToleranceViolation(sample, bound: sample.bound, reason))
      isOpen = true
    }
  }

  /// How many payments are proven within the tolerance, and why the others are not; nil if the log
  /// has no payment.
  func answer(_ subject: SkewSubject) -> String? {
    guard paymentCount > 0 else { return nil }
    let all = ReportText.count(paymentCount, subject.rawValue)
    let proven = "proven within \(tolerance.title)"
    let missing = Dictionary(grouping: violations, by: \.reason).mapValues {
      $0.reduce(0) { $0 + $1.count }
    }
    guard !missing.isEmpty else { return "All of \(all) are \(proven)." }
    if coveredCount == 0, missing.count == 1, let (reason, _) = missing.first {
      return "None of \(all) is \(proven): \(reason.ofAll)."
    }
    let reasons = [ToleranceViolation.Reason.untraceable, .unsynchronized, .tooWide].compactMap {
      reason in missing[reason].map { "\(ReportText.grouped($0)) \(reason.ofSome)" }
    }
    return "\(coveredCount == 0 ? "None" : ReportText.grouped(coveredCount)) of \(all) "
      + "\(coveredCount < 2 ? "is" : "are") \(proven). Not proven: "
      + "\(reasons.joined(separator: ", "))."
  }

  private func reason(_ sample: SkewSample) -> ToleranceViolation.Reason? {
    guard sample.isExternal else { return .untraceable }
    guard sample.isComparable else { return .unsynchronized }
    return sample.bound > tolerance.nanoseconds ? .tooWide : nil
  }
}
