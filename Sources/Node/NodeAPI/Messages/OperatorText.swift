import LedgerRecords
import Bytes
import HybridTime
import PlainText
import NodeRuntime

/// JSON answers for operators: members, leader, rules.
extension AnswerText {
  /// Answer to `GET /v1/members`.
  func members(_ status: NodeStatus, _ consistency: ReadConsistency, ledger: String?) -> JSONMembers
  {
    leadership(status)
      + [
        "cluster": identity.clusterName, "ledger": ledger,
        "public_key": status.evidence.publicKeys[identity.id]?.base64,
        "index": status.membershipIndex, "changing": status.isChangingMembers,
        "feature_level": status.policy[.featureLevel], "members": memberList(status),
      ] + members(consistency)
  }

  /// Answer to `GET /v1/leader`.
  func leader(_ status: NodeStatus, _ consistency: ReadConsistency) -> JSONMembers {
    leadership(status) + members(consistency)
  }

  /// Answer to `GET /v1/policy`.
  func policy(_ status: NodeStatus, _ consistency: ReadConsistency) -> JSONMembers {
    let rules = PolicyKey.allCases.map { key -> JSONMembers in
      [
        "key": key.name, "value": effective(key, status.policy).map(key.text(of:)),
        "set": status.policy.isSet(key), "values": key.valuesText,
      ]
    }
    let zone: JSONMembers = [
      "key": BookZone.ruleName, "value": status.policy.zoneName ?? BookZone.utc.name,
      "set": status.policy.zoneName != nil, "values": "an IANA time zone name",
    ]
    return [
      "node_id": identity.name, "applied_index": status.appliedIndex, "policy": rules + [zone],
    ]
      + members(consistency)
  }

  /// Answer to `GET /v1/access`.
  func access(_ table: AccessTable) -> JSONMembers {
    let principals = table.rules.sorted { $0.key < $1.key }.map { name, rules -> JSONMembers in
      ["principal": name, "rules": rules.map(\.text)]
    }
    let keys = table.keys.values.sorted { ($0.principal, $0.id) < ($1.principal, $1.id) }
      .map { key -> JSONMembers in
        [
          "id": APIKey.text(ofID: key.id), "principal": key.principal,
          "expires": key.expiresNanoseconds.map { TimeText.text(nanoseconds: $0, decimals: 0) },
        ]
      }
    return ["node_id": identity.name, "principals": principals, "keys": keys]
  }

  /// Answer to a completed operator request. `index`: log index as of which it is applied.
  func done(_ index: LogIndex) -> JSONMembers {
    ["status": "done", "index": index, "node_id": identity.name]
  }

  /// Answer to `POST /v1/cluster/finalize`.
  func finalized(_ index: LogIndex, _ status: NodeStatus) -> JSONMembers {
    done(index) + ["feature_level": status.policy[.featureLevel]]
  }

  /// The list of members, also used by `GET /status`.
  func memberList(_ status: NodeStatus) -> [JSONMembers] {
    status.members.map { member in
      [
        "id": member.id, "name": identity.name(of: member.id), "role": member.role.rawValue,
        "peer": member.peerAddress, "client": member.clientAddress,
        "public_key": status.evidence.publicKeys[member.id]?.base64,
        "evidence_key": status.evidence.keys[member.id]?.publicKey.base64,
        "health": member.health.rawValue, "match_index": member.matchIndex,
        "lag_batches": member.lagBatches, "feature_level": member.featureLevel,
      ]
    }
  }

  private func leadership(_ status: NodeStatus) -> JSONMembers {
    [
      "node_id": identity.name, "leader": status.leader.map(identity.name(of:)),
      "leader_id": status.leader, "term": status.term,
    ]
  }

  /// The current value of a rule; nil if it is not set and each leader uses its own setting.
  private func effective(_ key: PolicyKey, _ policy: ClusterPolicy) -> Int64? {
    switch key {
    case .segmentBytes, .compressionLevel: policy.isSet(key) ? policy[key] : nil
    case .indexBytes, .archiveAfterDays, .retainDays, .clockPolicy, .clockToleranceMicroseconds,
      .accountsOpen, .overdraft, .clockEra, .featureLevel, .openHoldsMax, .duplicateWindowSeconds:
      policy[key]
    }
  }
}
