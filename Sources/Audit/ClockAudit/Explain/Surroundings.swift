import Audit
import Bytes
import HybridTime
import Ledger
import LedgerRecords
import PlainText
import SegmentLog

/// What went on within a minute of an event.
struct Surroundings: Sendable {
  /// How far before and after the event elections and clocks are reported, in nanoseconds.
  fileprivate static let nearNanoseconds: Int64 = 60_000_000_000
  /// If more events than this are near, only samples of them are read.
  fileprivate static let eventCountMax: UInt64 = 1 << 16
  /// The number of those samples, which lie at equal distances.
  fileprivate static let sampleCount: UInt64 = 256

  /// What the log proves about the event's time.
  let moment: PaymentMoment
  /// The first batch of each new term.
  let elections: [(stamp: Stamp, term: Term)]
  /// Sentences about steps, contradictions and wrong clocks.
  let clockNotes: [String]
  /// Says that the clocks were read from samples; nil if they were not.
  let samplingNote: String?
}

extension AgreedLog {
  /// Reads the elections and the clocks near an event, and what the log proves about its time.
  func surroundings(
    of event: LoggedEvent, members: MembershipChange?
  ) throws(AuditError) -> Surroundings {
    let hybrid: HybridTimestamp = event.batchStamp.hybrid
    let closed: Int64 = event.batchStamp.correctedNanoseconds
    let near: ClosedRange<Int64> = (closed...closed).widened(by: Surroundings.nearNanoseconds)
    func batch(at distance: Int64) -> LogIndex {
      firstBatch(era: hybrid.era, wallNanoseconds: hybrid.wallNanoseconds.plus(distance))
    }
    let first: LogIndex = min(batch(at: -Surroundings.nearNanoseconds), event.index)
    let last: LogIndex = max(batch(at: Surroundings.nearNanoseconds).previous, event.index)
    let parts: [ClosedRange<LogIndex>] = samples(of: first...last, near: event.sequence)
    // Later timestamps contradict the event's if they lie before it.
    let eraEnd: LogIndex = firstBatch { $0.stamp.hybrid.era > hybrid.era }.previous
    let behind: [ClosedRange<LogIndex>] =
      stretches(during: .min..<closed, from: last.next, through: eraEnd)
      .flatMap { samples(of: $0, near: nil) }
    let model: TimeModel = try timeModel(
      of: parts + behind, steps: try eraSteps(through: lastIndex), members: members)
    let steps: [EraStep] = model.steps.filter {
      $0.events.contains(event.sequence) || near.contains($0.stamp.correctedNanoseconds)
    }
    return Surroundings(
      moment: model.moment(of: event.stamp, batchStamp: event.batchStamp),
      elections: elections(in: first...last),
      clockNotes: try steps.map(\.sentence)
        + model.contradictions.filter { $0.times.overlaps(near) }.sentences
        + episodes(in: parts, model).map(\.finding),
      samplingNote: parts == [first...last]
        ? nil
        : "The clocks were read from samples of that time, so a short episode may be missing. "
          + "'skew' with --from and --to reads all of it.")
  }

  /// Returns all of the batches, or samples of them if they have too many events.
  private func samples(
    of batches: ClosedRange<LogIndex>, near event: EventSequence?
  ) -> [ClosedRange<LogIndex>] {
    guard let first = header(at: batches.lowerBound)?.firstSequence.rawValue,
      let end = header(at: batches.upperBound)?.sequenceAfter.rawValue,
      end > first + Surroundings.eventCountMax
    else { return [batches] }
    func part(from start: UInt64, count: UInt64) -> ClosedRange<LogIndex>? {
      guard let low = index(containing: EventSequence(start)),
        let high = index(containing: EventSequence(min(start + count, end) - 1))
      else { return nil }
      return low...max(low, high)
    }
    let half: UInt64 = Surroundings.eventCountMax / 2
    let distance: UInt64 = (end - first) / Surroundings.sampleCount
    let spread: [ClosedRange<LogIndex>?] = (0..<Surroundings.sampleCount).map {
      part(from: first + $0 * distance, count: half / Surroundings.sampleCount)
    }
    let around: ClosedRange<LogIndex>? = event.flatMap {
      part(from: max($0.rawValue, first + half / 2) - half / 2, count: half)
    }
    return (spread + [around]).compactMap(\.self).united
  }

  private func elections(in batches: ClosedRange<LogIndex>) -> [(stamp: Stamp, term: Term)] {
    var found: [(stamp: Stamp, term: Term)] = []
    // The first leader of a log has replaced none.
    var term: Term =
      (header(at: batches.lowerBound.previous) ?? header(at: batches.lowerBound))?.term ?? .zero
    while let next = header(at: firstBatch { $0.term > term }), next.index <= batches.upperBound {
      found.append((next.stamp, next.term))
      term = next.term
    }
    return found
  }

  private func episodes(
    in parts: [ClosedRange<LogIndex>], _ model: TimeModel
  ) throws(AuditError) -> [ClockEpisode] {
    var finders: [NodeID: EpisodeFinder] = [:]
    for part in parts {
      try forEachBatch(from: part.lowerBound, through: part.upperBound) { header, records in
        guard !model.steps.contains(where: { $0.discredits(header.stamp) }) else { return .proceed }
        var cursor = RecordCursor(records)
        while let record = try? cursor.next(in: records), let stamp = try? record.stamp(in: records)
        {
          finders[stamp.node, default: EpisodeFinder()].take(
            SkewSample(stamp, sequence: .zero, isPayment: record.isFromClient))
        }
        return .proceed
      }
    }
    return finders.sorted { $0.key < $1.key }.flatMap(\.value.episodes)
  }
}
