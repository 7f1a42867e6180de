package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger
package import PlainText
package import SegmentLog

extension AgreedLog {
  /// Returns what the batches up to `limit` prove about the times of their events. It reads them
  /// once, and does not replay them.
  package func timeModel(through limit: LogIndex) throws(AuditError) -> TimeModel {
    var members: MembershipChange?
    if let index = lastMemberChange(before: limit.next) {
      members = try withBatch(index) { _, records in MembershipChange(firstOf: records) }
    }
    return try timeModel(of: [.zero...limit], steps: try eraSteps(through: limit), members: members)
  }

  /// Returns what some ascending ranges of batches prove.
  package func timeModel(
    of parts: [ClosedRange<LogIndex>], steps: [EraStep], members: MembershipChange?
  ) throws(AuditError) -> TimeModel {
    let voters: [NodeID] = members.map { $0.voters + $0.outgoing } ?? []
    var model = TimeModel(steps: steps)
    // It counts only if no operation has a time that a source proves.
    var ownClock: TimeModel? =
      voters.count == 1 ? TimeModel(loneNode: voters[0], steps: steps) : nil
    for part in parts {
      try forEachStampedBatch(from: part.lowerBound, through: part.upperBound) { header, stamps in
        model.take(batch: header.stamp, operations: stamps)
        if stamps.contains(where: { $0.provesTime || header.stamp.provesTime }) { ownClock = nil }
        ownClock?.take(batch: header.stamp, operations: stamps)
      }
    }
    return ownClock ?? model
  }

  /// Calls `body` with each batch and the timestamps of its operations. Operations that were sent
  /// together have one.
  package func forEachStampedBatch(
    from first: LogIndex = .zero, through limit: LogIndex, _ body: (BatchHeader, [Stamp]) -> Void
  ) throws(AuditError) {
    try forEachBatch(from: first, through: limit) { header, records throws(AuditError) in
      let runs: [StampRun] = try decoding(header.index) { () throws(DecodeError) in
        try StampRun.all(in: records)
      }
      body(header, runs.map(\.first))
      return .proceed
    }
  }

  /// Returns the corrected time that lies so many nanoseconds before the log's last batch.
  package func time(beforeEnd nanoseconds: Int64) throws(AuditError) -> Int64 {
    try withBatch(lastIndex) { header, _ in header.stamp.correctedNanoseconds.minus(nanoseconds) }
  }

  /// Returns the steps of the log's time up to a batch. It reads only a few headers.
  package func eraSteps(through limit: LogIndex) throws(AuditError) -> [EraStep] {
    guard limit >= base.firstIndex else { return [] }
    let end: EventSequence = base.place(limit.next)?.firstSequence ?? lastSequence.next
    guard end > base.firstSequence else { return [] }
    return try EraStep.all(in: base.firstSequence...EventSequence(end.rawValue - 1)) {
      sequence throws(AuditError) in
      let index: LogIndex = base.index(containing: sequence) ?? limit
      if let header = header(at: index) { return StampedEvents(header.context) }
      return try withBatch(index) { header, _ in StampedEvents(header.context) }
    }
  }
}

extension TimeModel {
  /// What a reader must know about the times in a report that uses this model.
  package var sentences: [String] {
    var sentences: [String] = steps.map(\.sentence)
    if let loneNode {
      sentences.append(
        "Node \(loneNode.rawValue) is the only voter and had no time source, so the times are "
          + "those of its own clock. Their difference from true time is not known.")
    }
    return sentences + contradictions.sentences
  }
}

extension [TimeModel.Contradiction] {
  /// One sentence about all of them; none if there are none.
  package var sentences: [String] {
    guard let first else { return [] }
    let times: ClosedRange<Int64> = reduce(first.times) { $0.hull($1.times) }
    let size: Int64 = map(\.nanoseconds).max() ?? 0
    let whose: String =
      allSatisfy { $0.node == first.node } ? first.node.map { " of node \($0.rawValue)" } ?? "" : ""
    return [
      "The order of the log contradicts timestamps\(whose) between "
        + "\(ReportText.time(times.lowerBound)) and \(ReportText.time(times.upperBound)), by up to "
        + "\(ReportText.duration(size))."
    ]
  }
}

extension EraStep {
  /// The step and its consequence, as two sentences.
  package var sentence: String {
    "At \(ReportText.time(time)) a clock step set the log's time back by "
      + "\(ReportText.duration(nanoseconds)), and began era \(stamp.hybrid.era). The timestamps of "
      + "events \(events.lowerBound.rawValue) to \(events.upperBound.rawValue) may be that much "
      + "too late, or more."
  }
}

extension ClosedRange<Int64> {
  /// The earliest time of a discredited timestamp's interval, or nil if it has none.
  package var start: Int64? { lowerBound == .min ? nil : lowerBound }

  /// Says when an event with this interval was received.
  package var receivedWords: String {
    "received " + (start.map { "between \(ReportText.time($0)) and " } ?? "by ")
      + ReportText.time(upperBound)
  }

  /// What a row says about a discredited timestamp with this interval.
  package var discreditedRemark: String { "time discredited: \(receivedWords)" }

  /// Writes the member `discredited` of a row.
  package func writeDiscredited(to json: inout JSONWriter) {
    json.key("discredited")
    json.object {
      $0.member("earliest", start.map(TimeText.exact))
      $0.member("latest", TimeText.exact(upperBound))
    }
  }
}

extension ReportText {
  /// A time with milliseconds, for a sentence.
  package static func time(_ nanoseconds: Int64) -> String {
    TimeText.text(nanoseconds: nanoseconds, decimals: 3)
  }
}
