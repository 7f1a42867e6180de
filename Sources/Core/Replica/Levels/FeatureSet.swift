package import LedgerRecords

/// The features that a node knows. Only the simulator and tests use other values than the defaults.
package struct FeatureSet: Sendable {
  /// An invented feature, with which the simulator exercises the level checks for records and
  /// checkpoints independently of the real features.
  package struct Trial: Sendable {
    /// Whether a record needs the level.
    package let isNeededBy: @Sendable (Record, borrowing RawSpan) -> Bool
    /// A line that checkpoints contain from the feature's level on.
    package let line: String
    /// The level of the feature.
    package let level: Int64

    package init(
      line: String, level: Int64,
      isNeededBy: @escaping @Sendable (Record, borrowing RawSpan) -> Bool
    ) {
      self.isNeededBy = isNeededBy
      self.line = line
      self.level = level
    }
  }

  /// Deliberate faults, which the simulator injects to test its checkers.
  package enum Canary: Sendable {
    /// A member counts with the level that it last announced, also when it is down.
    case countsDownMembers
    /// Ingress nodes and leaders log clients' records whatever level they need.
    case logsAboveLevel
  }

  /// The highest level that the node knows. Invariant: at most ``Ledger/FeatureLevel/current``.
  package var level = FeatureLevel.current
  /// The invented feature, or nil outside the simulator and tests.
  package var trial: Trial?
  /// The injected fault, or nil outside the simulator.
  package var canary: Canary?

  /// Creates the features of this version.
  package init() {}

  /// The invented lines of checkpoints that this node knows.
  var checkpointLines: [CheckpointLine] {
    guard let trial, trial.level <= level else { return [] }
    return [CheckpointLine(text: trial.line, featureLevel: trial.level)]
  }

  /// Returns the level that records need on this node. `stated` is the level that they state
  /// themselves.
  func level(of records: [UInt8], stated: Int64) -> Int64 {
    guard let trial, trial.level > stated else { return stated }
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    while let record = try? cursor.next(in: span) {
      if trial.isNeededBy(record, span) { return trial.level }
    }
    return stated
  }
}

/// A line of a checkpoint's text that is signed only from a feature level on.
struct CheckpointLine: FeatureGated, Sendable {
  let text: String
  let featureLevel: Int64
}
