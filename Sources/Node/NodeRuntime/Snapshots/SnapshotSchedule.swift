package import Bytes
import Raft
package import Replica
import SegmentLog

/// Decides when a node takes a snapshot. Pure; called after each sealed segment.
///
/// A snapshot is due when a restart would have to replay ``eventsMin`` events, or as many for each
/// 32 MiB of the last snapshot. So neither the events to replay nor the bytes written for an event
/// grow with the length of the log.
package struct SnapshotSchedule: Hashable, Sendable {
  /// Bytes of a snapshot that are worth writing after ``eventsMin`` events.
  private static let stepByteCount: UInt64 = 32 << 20
  /// At a graceful stop, a snapshot is taken if the events since the last one are at least 1/10 of
  /// ``eventsMin``.
  package static let stopDivisor: UInt64 = 10

  /// Minimum number of events between two snapshots; 0 disables snapshots.
  package let eventsMin: UInt64
  /// The last event in the newest snapshot.
  private var lastSequence: EventSequence
  /// Its length; zero if it is from before the start.
  private var lastByteCount: UInt64 = 0
  /// Whether a snapshot is being built.
  private var isBuilding = false

  /// Creates a schedule that continues from the snapshot after `lastSequence`; zero without a
  /// snapshot.
  package init(eventsMin: UInt64, lastSequence: EventSequence) {
    self.eventsMin = eventsMin
    self.lastSequence = lastSequence
  }

  /// Reports a sealed and durable segment. Returns whether a snapshot must be made now.
  package mutating func sealed(_ seal: SegmentSeal) -> Bool {
    let events = seal.lastSequence.rawValue - min(lastSequence, seal.lastSequence).rawValue
    let stepCount = lastByteCount / Self.stepByteCount
    guard eventsMin > 0, !isBuilding, events / max(1, stepCount) >= eventsMin else { return false }
    isBuilding = true
    return true
  }

  /// Reports that a snapshot is damaged. Returns whether another one must be made now.
  package mutating func damaged() -> Bool {
    guard eventsMin > 0, !isBuilding else { return false }
    isBuilding = true
    return true
  }

  /// Reports that the node stops with the ledger after event `sequence`. Returns whether a snapshot
  /// would shorten the next start enough.
  package mutating func stopping(_ sequence: EventSequence) -> Bool {
    let events = sequence.rawValue - min(lastSequence, sequence).rawValue
    guard eventsMin > 0, !isBuilding, events > 0, events >= eventsMin / Self.stopDivisor else {
      return false
    }
    isBuilding = true
    return true
  }

  /// Reports the end of a snapshot; `nil` if nothing was written. After a failure, the next sealed
  /// segment can make another one due.
  package mutating func built(_ written: WrittenSnapshot?) {
    isBuilding = false
    guard let written else { return }
    lastSequence = max(lastSequence, written.lastSequence)
    lastByteCount = written.byteCount
  }
}
