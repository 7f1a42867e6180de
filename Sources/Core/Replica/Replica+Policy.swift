import LedgerRecords
import HybridTime
import SegmentLog

/// Where the replica uses the cluster's policy (``ClusterPolicy``).
extension Replica {
  private var policy: ClusterPolicy { state.cluster.policy }

  /// Most bytes in a segment. A batch that would exceed the limit starts a new one. Each leader
  /// uses its own setting until the cluster's policy sets the value.
  var segmentByteCountMax: Int {
    policy.isSet(.segmentBytes)
      ? Int(policy[.segmentBytes]) : configuration.segmentByteCountMax
  }

  /// Whether a payment may be stamped with this clock reading.
  func isClockFit(_ reading: ClockReading) -> Bool {
    guard policy[.clockPolicy] == 1 else { return true }
    switch reading.status {
    case .synchronized, .holdover: break
    case .unsynchronized, .disrupted: return false
    }
    let tolerance = policy[.clockToleranceMicroseconds]
    return tolerance == 0 || reading.boundNanoseconds / 1000 <= tolerance
  }

  /// After batches were applied: uses the compression level and the interval of index positions
  /// that the cluster's policy sets.
  mutating func followPolicy(into effects: inout [ReplicaEffect]) {
    if policy.isSet(.indexBytes), indexByteCount != Int(policy[.indexBytes]) {
      indexByteCount = Int(policy[.indexBytes])
      effects.append(.store(.indexInterval(byteCount: indexByteCount)))
    }
    if policy.isSet(.compressionLevel) {
      sequencer.setCompressionLevel(Int(policy[.compressionLevel]))
    }
  }
}
