import LedgerRecords
package import Bytes
import HybridTime
import SegmentLog

/// The offsets between two clocks that cause and effect allow, in nanoseconds.
///
/// If node a sends and node b receives, the offset b − a is at most the difference of the two
/// readings, whatever the delay was. Messages in both directions give an interval, as NTP's
/// exchange does (RFC 5905 §8), without any clock measurement.
package struct CausalInterval: Hashable, Sendable {
  /// Lower limit, from messages of the second node to the first; nil if there was none.
  package internal(set) var low: Int64?
  /// Upper limit, from messages of the first node to the second; nil if there was none.
  package internal(set) var high: Int64?

  /// Whether no single offset explains all messages: the clocks moved relative to each other within
  /// this part of the time.
  var isCrossed: Bool { (low ?? .min) > (high ?? .max) }

  /// Both limits in ascending order; nil unless there were messages in both directions.
  package var range: ClosedRange<Int64>? {
    guard let low, let high else { return nil }
    return min(low, high)...max(low, high)
  }

  fileprivate mutating func limit(high value: Int64) { high = min(high ?? .max, value) }
  fileprivate mutating func limit(low value: Int64) { low = max(low ?? .min, value) }

  /// Extends this interval to contain the other one.
  fileprivate mutating func span(_ other: CausalInterval) {
    guard let range = other.range else { return }
    low = min(low ?? .max, range.lowerBound)
    high = max(high ?? .min, range.upperBound)
  }
}

/// A message that, by the clocks of its two nodes and their bounds, was received before it was
/// sent.
package struct ImpossibleMessage: Hashable, Sendable {
  /// What was sent.
  package enum Kind: String, Hashable, Sendable {
    /// An event of the sender, which the receiver put into a batch as the leader.
    case sequenced
    /// A batch of the sender, the leader, which arrived in the receiver's log.
    case arrived
  }

  /// What was sent.
  package let kind: Kind
  /// The node that sent it.
  package let sender: NodeID
  /// The node that received it.
  package let receiver: NodeID
  /// Index of the batch.
  package let index: LogIndex
  /// The earliest time of sending by the sender's bound, nanoseconds since 1970.
  package let sentEarliest: Int64
  /// The latest time of receipt by the receiver's bound, nanoseconds since 1970.
  package let receivedLatest: Int64
}

/// What cause and effect say about the clocks of two nodes.
package struct CausalPair: Sendable {
  /// The node with the lower number.
  package let first: NodeID
  /// The node with the higher number.
  package let second: NodeID
  /// Number of messages from the first node to the second, and back.
  package internal(set) var messageCounts: (there: UInt64, back: UInt64) = (0, 0)
  /// Number of messages that were received before they were sent according to the raw clocks.
  package internal(set) var rawCount: UInt64 = 0
  /// The same by corrected time. Such an error may still lie within the bounds.
  package internal(set) var correctedCount: UInt64 = 0
  /// The same by corrected time and bounds: one of the two clocks was outside its bound.
  package internal(set) var impossibleCount: UInt64 = 0
  /// The largest amount by which one of these exceeds both bounds together, nanoseconds.
  package internal(set) var impossibleMax: Int64 = 0
  /// Second raw clock − first, for each part of the log's time.
  package internal(set) var rawByPart: [CausalInterval]
  /// Second corrected clock − first, for each part of the log's time.
  package internal(set) var correctedByPart: [CausalInterval]

  fileprivate init(_ first: NodeID, _ second: NodeID, partCount: Int) {
    self.first = first
    self.second = second
    rawByPart = Array(repeating: CausalInterval(), count: partCount)
    correctedByPart = rawByPart
  }

  /// Second raw clock − first over the whole time, from the smallest to the largest offset,
  /// assuming that it is constant within each part.
  package var raw: CausalInterval { Self.span(rawByPart) }
  /// Whether a constant offset of the raw clocks explains the messages of every part.
  package var isRawSteady: Bool { !rawByPart.contains(where: \.isCrossed) }
  /// Second corrected clock − first over the whole time, from the smallest to the largest offset.
  package var corrected: CausalInterval { Self.span(correctedByPart) }

  private static func span(_ parts: [CausalInterval]) -> CausalInterval {
    var whole = CausalInterval()
    for part in parts { whole.span(part) }
    return whole
  }

  fileprivate mutating func take(_ sent: ClockMoment, _ received: ClockMoment, part: Int) -> Bool {
    let isThere = sent.node == first.rawValue
    if isThere { messageCounts.there += 1 } else { messageCounts.back += 1 }
    let raw = received.raw &- sent.raw
    let corrected = received.corrected &- sent.corrected
    if raw < 0 { rawCount += 1 }
    if isThere {
      rawByPart[part].limit(high: raw)
      correctedByPart[part].limit(high: corrected)
    } else {
      rawByPart[part].limit(low: 0 &- raw)
      correctedByPart[part].limit(low: 0 &- corrected)
    }
    guard corrected < 0 else { return false }
    correctedCount += 1
    guard sent.isComparable(with: received), received.latest < sent.earliest else { return false }
    impossibleCount += 1
    impossibleMax = max(
      impossibleMax, Int64(clamping: Int128(sent.earliest) - Int128(received.latest)))
    return true
  }
}

/// What a log and its nodes' journals say about clocks by cause and effect alone. An event is
/// stamped before the leader puts it into a batch. A batch is closed before it arrives in a
/// follower's log. It is committed after a majority has it on stable storage.
package struct CausalityReport: Sendable {
  /// Nodes whose journals were read.
  package let journals: [NodeID]
  /// Pairs of nodes with messages between them, ordered by node numbers.
  package internal(set) var pairs: [CausalPair] = []
  /// Number of batches whose commit time was compared with the times at which their voters had them
  /// on stable storage.
  package internal(set) var commitCount: UInt64 = 0
  /// Number of batches that a leader considered committed before a majority can have had them on
  /// stable storage. In each case a clock was outside its bound.
  package internal(set) var earlyCommitCount: UInt64 = 0
  /// The first impossible messages.
  package internal(set) var impossible: [ImpossibleMessage] = []
  /// Nodes whose raw clock certainly differs from all others, while the others may agree.
  package internal(set) var rawOutliers: [NodeID] = []
  /// Nodes that take part in every impossible message.
  package internal(set) var suspects: [NodeID] = []
}

/// Reads a log and the journals once, and compares the two ends of every message.
struct CausalityPass: Sendable {
  private var journals: [NodeJournal]
  private let starts: [Int64]
  private let listed: Int
  private var report: CausalityReport
  private var pairs: [[CausalPair?]]
  private var voters: Set<NodeID> = []
  private var part = 0

  /// `starts`: the corrected times at which the parts of the log's time begin, nanoseconds since
  /// 1970, ascending; not empty.
  /// `voters`: those before the first batch that is taken.
  init(_ journals: [NodeJournal], partStarts starts: [Int64], listed: Int, voters: [NodeID] = []) {
    self.voters = Set(voters)
    self.journals = journals
    self.starts = starts
    self.listed = listed
    report = CausalityReport(journals: journals.map(\.node))
    pairs = []
  }

  /// Takes a change of the members.
  mutating func take(_ change: MembershipChange) { voters = Set(change.voters) }

  /// Takes the next batch of the log, with the stamps of its events.
  mutating func take(
    _ header: BatchHeader, _ change: MembershipChange?, _ events: ArraySlice<SkewSample>
  ) {
    let leader = ClockMoment(header.stamp)
    while part + 1 < starts.count, leader.corrected >= starts[part + 1] { part += 1 }
    var newest: [ClockMoment] = []
    if let change { take(change) }
    for event in events.lazy.map(\.moment) where event.node != leader.node {
      // Of one node's events in a batch, the one with the latest raw time gives the tightest limit.
      // It is not always the last event, because the clock may have been set back in between.
      if let place = newest.firstIndex(where: { $0.node == event.node }) {
        if event.raw > newest[place].raw { newest[place] = event }
      } else {
        newest.append(event)
      }
    }
    for event in newest { take(.sequenced, event, leader, header.index) }
    var durable: [NodeID: (at: ClockMoment, processFrom: ClockMoment)] = [:]
    for place in journals.indices {
      let marks = journals[place].marks(of: header.index)
      if journals[place].node.rawValue != leader.node, let arrived = marks.arrived {
        take(.arrived, leader, arrived.moment, header.index)
      }
      if let mark = marks.durable, let first = journals[place].processes[mark.process].first {
        durable[journals[place].node] = (mark.moment, first)
      }
    }
    check(durable, header)
  }

  private mutating func take(
    _ kind: ImpossibleMessage.Kind, _ sent: ClockMoment, _ received: ClockMoment, _ index: LogIndex
  ) {
    let (low, high) = (Int(min(sent.node, received.node)), Int(max(sent.node, received.node)))
    while pairs.count <= low { pairs.append([]) }
    while pairs[low].count <= high { pairs[low].append(nil) }
    if pairs[low][high] == nil {
      pairs[low][high] = CausalPair(
        NodeID(UInt16(low)), NodeID(UInt16(high)), partCount: starts.count)
    }
    guard pairs[low][high]?.take(sent, received, part: part) == true,
      report.impossible.count < listed
    else { return }
    report.impossible.append(
      ImpossibleMessage(
        kind: kind, sender: NodeID(sent.node), receiver: NodeID(received.node), index: index,
        sentEarliest: sent.earliest, receivedLatest: received.latest))
  }

  /// Compares a batch's commit time with the times at which its voters had it on stable storage.
  private mutating func check(
    _ durable: [NodeID: (at: ClockMoment, processFrom: ClockMoment)], _ header: BatchHeader
  ) {
    guard let place = journals.firstIndex(where: { $0.node == header.stamp.node }),
      let commit = journals[place].commitMoment(of: header.index), !voters.isEmpty
    else { return }
    // Voters without a journal here count as early. So do voters whose process started after the
    // commit: they may have had the batch before, lost it, and fetched it again.
    let late = voters.count { voter in
      guard let mark = durable[voter], mark.at.isComparable(with: commit) else { return false }
      return mark.at.earliest > commit.latest && mark.processFrom.latest < commit.earliest
    }
    report.commitCount += 1
    if late > voters.count - (voters.count / 2 + 1) { report.earlyCommitCount += 1 }
  }

  /// Completes and returns the report.
  mutating func finish() -> CausalityReport {
    report.pairs = pairs.flatMap { $0.compactMap(\.self) }
    nameOutliers()
    let wrong = report.pairs.filter { $0.impossibleCount > 0 }
    if let first = wrong.first {
      report.suspects = [first.first, first.second].filter { node in
        wrong.allSatisfy { $0.first == node || $0.second == node }
      }
    }
    return report
  }

  /// Finds each raw clock that certainly differs from all others, while the others may agree.
  private mutating func nameOutliers() {
    let known = report.pairs.filter { $0.raw.range != nil && $0.isRawSteady }
    let nodes = Set(known.flatMap { [$0.first, $0.second] }).sorted()
    guard nodes.count > 2 else { return }
    func difference(_ one: NodeID, _ other: NodeID) -> ClosedRange<Int64>? {
      for pair in known {
        guard let range = pair.raw.range else { continue }
        if pair.first == one, pair.second == other { return range }
        if pair.first == other, pair.second == one { return range.negated }
      }
      return nil
    }
    /// If two nodes exchanged no messages, they are compared through a third one.
    func isApart(_ one: NodeID, _ other: NodeID) -> Bool {
      if let range = difference(one, other) { return !range.contains(0) }
      return nodes.contains { third in
        guard let first = difference(third, one), let second = difference(third, other) else {
          return false
        }
        return !first.overlaps(second)
      }
    }
    report.rawOutliers = nodes.filter { node in
      let others = nodes.filter { $0 != node }
      return others.allSatisfy { isApart($0, node) }
        && !others.contains { one in others.contains { $0 != one && isApart(one, $0) } }
    }
  }
}

extension ClosedRange<Int64> {
  /// The negated range. A value that does not fit is limited to the largest number.
  fileprivate var negated: ClosedRange<Int64> {
    let (low, high) = (Swift.max(lowerBound, -.max), Swift.max(upperBound, -.max))
    return 0 &- high...0 &- low
  }
}
