package import Ledger
import LedgerRecords
package import Bytes
import Evidence
import HybridTime
package import PlainText
package import SegmentLog
import Trust

/// Compares the timestamps of a log with the clocks of outside witnesses.
///
/// A cosignature carries the witness's time, and the events under it existed by then. That shows
/// clocks that are fast even if all nodes agree. It cannot show slow ones, because a checkpoint may
/// be cosigned at any later time.
package struct WitnessClocks: Sendable {
  /// How far a witness's clock may be behind true time by default, in nanoseconds.
  package static let allowanceDefault: Int64 = 60_000_000_000

  /// The result for one witness.
  package struct Witness: Sendable {
    let name: String
    let allowance: Int64
    /// Whether a key of the trust policy confirms the witness's cosignatures.
    let isVerified: Bool
    /// The witness's checkpoints, each with the latest time at which it can have been cosigned.
    fileprivate var cosigned: [(checkpoint: LogCheckpoint, latest: Int64)] = []
    /// The number of events whose timestamps are certainly later than a cosignature that covers
    /// them.
    package fileprivate(set) var lateCount: Int = 0
    /// The nodes that made these timestamps.
    package fileprivate(set) var lateNodes: Set<NodeID> = []
    /// The event whose timestamp is furthest ahead of its cosignature, with that distance in
    /// nanoseconds.
    fileprivate var worst: (sequence: EventSequence, node: NodeID, excess: Int64)?

    fileprivate func limit(of index: LogIndex) -> Int64 {
      cosigned.lazy.filter { $0.checkpoint.index >= index }.map(\.latest).min() ?? .max
    }
  }

  package private(set) var witnesses: [Witness] = []
  /// The files that have a cosignature of this log.
  package private(set) var usedPaths: Set<String> = []

  /// Collects the cosignatures under `checkpoints`, and those that the nodes in `directories` have
  /// kept. `hash` returns the log's hash at a batch: checkpoints of another history prove nothing.
  package init(
    _ checkpoints: SignedCheckpoints, and other: FoundCheckpoint? = nil,
    beside directories: [String], allowance: Int64, in files: some LogFileSystem,
    hash: (LogIndex) -> Digest256?
  ) {
    var notes: [(path: String, note: SignedNote)] =
      (checkpoints.found + [other].compactMap(\.self)).map { ($0.path, $0.note) }
    for path in directories.map({ "\($0)/evidence/\(WitnessedCheckpoints.fileName)" }) {
      let text: String = (try? SignedCheckpoints.text(path, in: files)) ?? ""
      notes += WitnessedCheckpoints.notes(in: text).map { (path, $0) }
    }
    let keys: [NoteKey] = checkpoints.trust?.witnesses.map(\.key) ?? []
    for (path, note) in notes {
      guard let checkpoint = try? LogCheckpoint(note) else { continue }
      let nodes: String = LogCheckpoint.origin(of: checkpoint.cluster) + "/node"
      // Once the policy names a witness, unknown keys are ignored (C2SP signed-note).
      let needsKey: Bool = keys.contains { !$0.name.hasPrefix(nodes) }
      // A time after 2242 is in another unit than seconds.
      for (name, seconds, isVerified) in note.cosignatures(keys, where: { !$0.hasPrefix(nodes) })
      where hash(checkpoint.index) == checkpoint.hash && (isVerified || !needsKey)
        && seconds < 1 << 33
      {
        let place: Int =
          witnesses.firstIndex { $0.name == name && $0.isVerified == isVerified } ?? witnesses.count
        if place == witnesses.count {
          witnesses.append(Witness(name: name, allowance: allowance, isVerified: isVerified))
        }
        // The time is rounded down to a second.
        let latest: Int128 = (Int128(seconds) + 1) * 1_000_000_000 + Int128(allowance)
        witnesses[place].cosigned.append((checkpoint, Int64(clamping: latest)))
        usedPaths.insert(path)
      }
    }
  }

  /// Compares the timestamps of one batch, or those of them whose corrected times are in a period.
  package mutating func compare(
    _ header: BatchHeader, _ records: borrowing RawSpan,
    among selection: TimeSelection = .init()
  ) {
    for place in witnesses.indices {
      let limit: Int64 = witnesses[place].limit(of: header.index)
      guard header.correctedMax > limit else { continue }
      var cursor = RecordCursor(records)
      var sequence = header.firstSequence
      while let stamp = try? cursor.next(in: records)?.stamp(in: records) {
        defer { sequence = sequence.next }
        guard stamp.earliestNanoseconds > limit,
          selection.contains(stamp, at: sequence)
        else { continue }
        witnesses[place].lateCount += 1
        witnesses[place].lateNodes.insert(stamp.node)
        let excess: Int64 = stamp.earliestNanoseconds - limit
        if excess > witnesses[place].worst?.excess ?? 0 {
          witnesses[place].worst = (sequence, stamp.node, excess)
        }
      }
    }
  }

  /// Compares the timestamps of a verified log. It reads only segments that can have a late
  /// timestamp.
  mutating func compare(_ log: LogVerification) {
    var records: [UInt8] = []
    for segment in log.segments {
      let latest: Int64 = segment.footer?.totals.correctedMax ?? log.times?.upperBound ?? .max
      guard witnesses.contains(where: { $0.limit(of: segment.id.firstIndex) < latest }) else {
        continue
      }
      var batches = SegmentIterator(segment)
      while let header = try? batches.next(into: &records) { compare(header, records.span.bytes) }
      segment.bytes.putAside()
    }
  }
}

extension WitnessClocks.Witness: JSONObject {
  private var through: EventSequence { cosigned.map(\.checkpoint.lastSequence).max() ?? .zero }

  package var sentence: String {
    let limits: String =
      "allowing \(ReportText.duration(allowance)) for the witness's clock."
      + (isVerified
        ? "" : " Its signature was not checked, because no trust policy contains its key.")
    guard let worst else {
      return "No timestamp up to event \(through.rawValue) is later than the cosignature of the "
        + "witness \(name), \(limits)"
    }
    return "The witness \(name) cosigned \(ReportText.count(lateCount, "event")) before the "
      + "time of their timestamps: the nodes' clocks were fast, or its own was slow. Node "
      + "\(worst.node.rawValue)'s timestamp of event \(worst.sequence.rawValue) is too late "
      + "by at least \(ReportText.duration(worst.excess)), \(limits)"
  }

  package var json: JSONMembers {
    [
      "witness": name, "signature_checked": isVerified, "through_sequence": through,
      "allowance_ns": allowance, "late_events": lateCount, "late_by_at_least_ns": worst?.excess,
      "sentence": sentence,
    ]
  }
}
