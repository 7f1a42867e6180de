import LedgerRecords
import Bytes
import Evidence
import HybridTime
package import PlainText
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// JSON answers about the state of the node and its peers.
extension AnswerText {
  /// Answer to `GET /health`.
  func health(_ status: NodeStatus, _ consistency: ReadConsistency, hasCounts: Bool) -> JSONMembers
  {
    let counts: JSONMembers = [
      "transaction_count": status.transactionCount, "movement_count": status.movementCount,
    ]
    let state: JSONMembers = [
      "node_id": identity.name, "status": status.health.rawValue, "is_leader": status.isLeader,
      "timestamp": ExactNumber(secondsOf: status.clock.correctedNanoseconds, decimals: 6),
    ]
    let refusal: JSONMembers = ["payments_refused": status.unavailability]
    return state + (hasCounts ? counts : [:]) + refusal
      + (status.reasons.isEmpty ? [:] : ["reasons": status.reasons]) + members(consistency)
  }

  /// Answer to `GET /ping` and `/livez`, and to `/readyz` while the node accepts payments.
  func alive() -> JSONMembers { ["status": "ok", "node_id": identity.name] }

  /// Answer to `GET /status`.
  func status(_ status: NodeStatus, _ consistency: ReadConsistency) -> JSONMembers {
    let state: JSONMembers = [
      "node_id": identity.name, "cluster": identity.clusterName, "status": status.health.rawValue,
      "payments_refused": status.unavailability, "reasons": status.reasons,
      "is_leader": status.isLeader, "role": status.role.rawValue,
      "leader": status.leader.map(identity.name(of:)), "term": status.term,
      "commit_index": status.commitIndex, "applied_index": status.appliedIndex,
      "last_sequence": status.lastSequence, "transaction_count": status.transactionCount,
      "movement_count": status.movementCount,
      "ledger_digest": status.ledgerDigest,
      "ledger_time": [
        "era": status.ledgerTime.era, "wall": String(status.ledgerTime.wallNanoseconds),
      ] as JSONMembers,
      "uptime": ExactNumber(secondsOf: status.uptimeNanoseconds, decimals: 3),
      "time_offset": ExactNumber(secondsOf: status.clock.correctionNanoseconds, decimals: 9),
      "clock": ClockAnswer(status), "sandbox": identity.isSandbox,
    ]
    let others: JSONMembers = [
      "peer_health": byName(status.peers) { health(of: $0, status) },
      "pending_payments": status.pendingPayments,
      "replication_status": byName(status.peers, replication),
      "peer_tls": identity.peerProtection.rawValue, "members_index": status.membershipIndex,
      "feature_level": status.policy[.featureLevel], "members": memberList(status),
      "policy": JSONMembers(
        PolicyKey.allCases.filter(status.policy.isSet).map {
          ($0.name, $0.text(of: status.policy[$0]))
        }),
      "raft_faults": status.faults, "stamps_refused": refusedStamps(status.stampRefusals),
      "scrub": status.scrub, "disk": status.disk, "checkpoint": status.evidence.checkpoint,
      "keys": JSONMembers(
        status.evidence.keys.sorted { $0.key < $1.key }.map {
          (identity.name(of: $0.key), $0.value)
        }),
    ]
    return state + others + members(consistency)
  }

  /// The consistency of the answer, its last member.
  func members(_ consistency: ReadConsistency) -> JSONMembers {
    ["consistency": consistency.rawValue]
  }

  private func byName(
    _ peers: [PeerStatus], _ members: (PeerStatus) -> JSONMembers
  ) -> JSONMembers {
    JSONMembers(peers.map { (identity.name(of: $0.node), members($0)) })
  }

  /// Field names of the earlier system first, then the present ones.
  private func health(of peer: PeerStatus, _ status: NodeStatus) -> JSONMembers {
    let age = peer.lastSeenNanoseconds.map { status.clock.correctedNanoseconds - $0 }
    return [
      "healthy": peer.health == .healthy, "consecutive_failures": peer.failuresInARow,
      "last_check_ago": ExactNumber(secondsOf: age, decimals: 3),
      "response_time_ms": peer.delayNanoseconds.map {
        ExactNumber(Int128($0 / 1000), decimals: 3)
      },
      "status": peer.health.rawValue,
      "last_seen": ExactNumber(secondsOf: peer.lastSeenNanoseconds, decimals: 6),
      "clock_offset": ExactNumber(secondsOf: peer.clockOffsetNanoseconds, decimals: 9),
      "clock_offset_bound": ExactNumber(secondsOf: peer.clockOffsetBoundNanoseconds, decimals: 9),
    ]
  }

  /// Field names of the earlier system first, then the present ones.
  private func replication(_ peer: PeerStatus) -> JSONMembers {
    [
      "connected": peer.health == .healthy, "pending_count": peer.lagBatches ?? 0,
      "last_successful_replication": ExactNumber(
        secondsOf: peer.lastSeenNanoseconds, decimals: 6),
      "consecutive_failures": peer.failuresInARow,
      "success_rate": ExactNumber(Int128(125 * (peer.reach?.nonzeroBitCount ?? 0)), decimals: 3),
      "match_index": peer.matchIndex, "lag_batches": peer.lagBatches,
    ]
  }

  /// Refused stamps, by the node that made them.
  private func refusedStamps(_ refusals: [NodeID: ClockAheadCount]) -> [JSONMembers] {
    refusals.sorted { $0.key < $1.key }.map { node, refused in
      [
        "node": identity.name(of: node), "count": refused.count,
        "ahead_max": ExactNumber(secondsOf: refused.aheadNanosecondsMax, decimals: 9),
      ]
    }
  }
}

extension PeerStatus {
  /// Number of unanswered exchanges since the last answered one, 0 … 8.
  fileprivate var failuresInARow: Int { reach?.trailingZeroBitCount ?? 0 }
}

extension ExactNumber {
  /// Converts nanoseconds to seconds; nil for nil.
  init?(secondsOf nanoseconds: Int64?, decimals: Int) {
    guard let nanoseconds else { return nil }
    self.init(secondsOf: nanoseconds, decimals: decimals)
  }
}

// MARK: - Parts

extension Unavailability: JSONObject {
  package var json: JSONMembers { ["code": code, "reason": reason, "until": until] }
}

extension ScrubProgress: JSONObject {
  package var json: JSONMembers {
    [
      "passes": passCount, "segments_checked": checkedCount, "segments_mended": repairedCount,
      "segments_damaged": damaged.map(\.fileName),
    ]
  }
}

extension DiskRoom: JSONObject {
  package var json: JSONMembers {
    [
      "free_bytes": freeByteCount, "reserve_bytes": reserveByteCount, "is_short": isShort,
      "full_in_seconds": secondsLeft,
    ]
  }
}

/// Messages that no correct peer sends, counted by kind.
extension RaftFaults: JSONObject {
  package var json: JSONMembers {
    [
      "own_number": ownNumber, "malformed": malformed, "conflict_at_commit": conflictAtCommit,
      "second_leader": secondLeader, "beyond_log": beyondLog,
    ]
  }
}

extension LogCheckpoint: JSONObject {
  package var json: JSONMembers {
    ["index": index, "size": lastSequence, "root": root.bytes.base64]
  }
}

extension NodeKeys: JSONObject {
  package var json: JSONMembers {
    ["log": log.description, "witness": witness.description]
  }
}
