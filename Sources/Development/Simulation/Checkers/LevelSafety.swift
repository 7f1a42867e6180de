import Evidence
import LedgerRecords
import Bytes
import Replica
import SegmentLog

/// Checks feature levels, with its own account of what needs which:
///
/// - No log holds a record above the level that it has at that batch, and its level never falls.
/// - No node stores a level that it does not know.
/// - A log gets the base level before any other event, or a higher one that no connected member
///   lacks. After that the level is raised only on request, and only while every member is
///   connected to the leader and has announced it.
/// - A checkpoint has the line of a level exactly if the log has that level at its batch.
struct LevelSafety {
  /// The feature that only the current version of a simulated node knows.
  static let trial = FeatureSet.Trial(line: "trial", level: FeatureLevel.current) {
    (try? TransferView($0, in: $1))?.currency == trialCurrency
  }
  /// The currency whose payments need the level of the invented feature.
  static let trialCurrency = (try? Currency(iso4217: "CHF")) ?? .usd

  /// The log's level after each batch, by the batch's hash.
  private var levels: [Digest256: Int64] = [.zero: FeatureLevel.first]
  /// The highest level that a client or an operator has needed so far.
  private var requested = FeatureLevel.first
  /// The highest level in any log so far, committed or not.
  private(set) var highestLogged = FeatureLevel.first

  /// Records that a request which needs this level has reached a node.
  mutating func request(_ level: Int64) { requested = max(requested, level) }

  /// Checks a batch that a node appends to its log. Returns the old and the new level if the batch
  /// is new and raises it.
  mutating func appends(_ batch: Batch, at host: SimulatedHost) throws(Violation)
    -> (from: Int64, to: Int64)?
  {
    let place = "node \(host.id.rawValue), batch \(batch.index.rawValue)"
    guard let before = levels[batch.header.previousHash] else {
      throw Violation("batches follow known ones", place)
    }
    let after = batch.raisedLevel ?? before
    guard Self.needed(by: batch) <= before, after >= before else {
      throw Violation("a log holds only what its level allows", "\(place), level \(before)")
    }
    guard after <= host.level else {
      throw Violation("a node stores only what it knows", "\(place), level \(after)")
    }
    highestLogged = max(highestLogged, after)
    let isNew = levels.updateValue(after, forKey: batch.header.hash) == nil
    return isNew && after > before ? (before, after) : nil
  }

  /// Checks that the node of `host` may raise the level, as the leader of these members.
  func raises(
    from before: Int64, to level: Int64, at host: SimulatedHost, members: [NodeID]
  ) throws(Violation) {
    let action = "node \(host.id.rawValue) raises the level to \(level)"
    let isFirst: Bool = before == FeatureLevel.first
    guard level <= requested || isFirst else {
      throw Violation("only a request or a new cluster raises the level", action)
    }
    for member in members
    where member != host.id && host.peerLevels[member] ?? (isFirst ? level : 0) < level {
      throw Violation(
        "all members have a new level",
        "\(action), but node \(member.rawValue) "
          + (host.peerLevels[member].map { "has level \($0)" } ?? "is not connected"))
    }
  }

  /// Checks the lines of a signed checkpoint.
  func holds(_ checkpoint: LogCheckpoint) throws(Violation) {
    let level = levels[checkpoint.hash] ?? FeatureLevel.first
    let expected =
      (level >= FeatureLevel.outcomes ? ["outcomes"] : [])
      + (level >= Self.trial.level ? [Self.trial.line] : [])
    guard checkpoint.otherLines.map({ String($0.prefix { $0 != " " }) }) != expected else { return }
    throw Violation(
      "a checkpoint's text follows from the log's level",
      "batch \(checkpoint.index.rawValue) of level \(level) has \(checkpoint.otherLines)")
  }

  private static func needed(by batch: Batch) -> Int64 {
    let records = batch.records
    let span = records.span.bytes
    var cursor = RecordCursor(span)
    var needed = FeatureLevel.first
    while let record = try? cursor.next(in: span) {
      if batch.raisedLevel == nil { needed = max(needed, FeatureLevel.base) }
      if record.kind == .policy, let change = try? PolicyChange(record.body, in: span),
        change.key == .accountsOpen
      {
        needed = max(needed, change.featureLevel)
      }
      if trial.isNeededBy(record, span) { needed = trial.level }
    }
    return needed
  }
}
