import LedgerRecords

/// The bodies of responses about nodes and their cluster.
extension APISchema {
  static var nodes: [(String, APISchema)] {
    let alive = object(
      "", ["node_id": nodeName, "status": word("", ["ok", "healthy", "degraded"])])
    let refusal = object("Why payments are refused", ["code": string(), "reason": string()]).orNull
    let paymentCount = integer("Applied payments outside groups")
    let movementCount = integer("Applied payments, captures and refunds, also in groups")
    let health = alive.adding(
      "A summary of the node's health. It has no counts if authentication is required",
      [
        "is_leader": boolean(), "timestamp": number(), "transaction_count?": paymentCount,
        "movement_count?": movementCount,
        "payments_refused": refusal, "reasons?": array(string()), "consistency": consistency,
      ])
    let status = alive.adding(
      "The node's complete state",
      [
        "cluster": string(), "sandbox?": boolean(), "payments_refused": refusal,
        "reasons": array(string()),
        "is_leader": boolean(), "role": word("", ["leader", "follower", "candidate"]),
        "leader": string().orNull, "term": integer(), "commit_index": integer(),
        "applied_index": integer(), "last_sequence": integer(), "transaction_count": paymentCount,
        "movement_count": movementCount,
        "ledger_digest": string(),
        "ledger_time": object("The log's hybrid time, as its era and its wall time in nanoseconds"),
        "uptime": number("Seconds"),
        "time_offset": number("Seconds"), "clock": clock,
        "peer_health": map(
          object("", ["status": string(), "healthy": boolean()]), StatusDescriptions.peers),
        "replication_status": object("By peer, like peer_health"),
        "pending_payments": integer("Payments that wait on this node for their outcome"),
        "peer_tls": string(), "members_index": integer(),
        "feature_level": integer(), "members": array(named("Node")), "policy": pairs,
        "raft_faults": map(integer(), StatusDescriptions.raftFaults),
        "stamps_refused": array(
          object(
            StatusDescriptions.refusedTimestamps,
            ["node": string(), "count": integer(), "ahead_max": number()])),
        "scrub": object(StatusDescriptions.scrub), "disk": object(StatusDescriptions.disk),
        "checkpoint": object("The newest signed checkpoint").orNull,
        "keys": map(pairs, "The public keys of each node"),
        "consistency": consistency,
      ])
    let metrics = object(
      "",
      [
        "node_id": nodeName, "timestamp": number(), "uptime_seconds": number(),
        "counters": object("By name"), "gauges": object("By name"), "histograms": object("By name"),
      ])
    let segment = object("", ["name": string(), "bytes": integer(), "sealed": boolean()])
    return [
      ("Alive", alive), ("Health", health), ("Status", status), ("Metrics", metrics),
      ("Segments", object("", ["segments": array(segment)])),
    ]
  }

  private static var clock: APISchema {
    let seconds: APISchema = number().orNull
    let source: APISchema = object(
      "",
      [
        "name": string(), "kind": string(), "verdict": string(), "reason": string(),
        "offset": seconds, "bound": seconds, "delay": seconds, "jitter": seconds, "age": seconds,
        "poll": seconds, "rate_ppb": integer().orNull, "reach": integer().orNull,
        "samples": integer(), "used": integer(), "last_failure": string().orNull,
      ])
    return object(
      StatusDescriptions.clock,
      [
        "status": string(), "reference": string(), "correction": number(), "bound": number(),
        "drift_ppb": integer(), "epoch": integer(), "bound_growth_ppb?": integer(),
        "residual?": number(), "void_after?": seconds, "steps?": integer(), "pauses?": integer(),
        "sources": array(source),
      ])
  }

  static var cluster: [(String, APISchema)] {
    let text = string().orNull
    let count = integer().orNull
    let leader = object(
      "",
      [
        "node_id": nodeName, "leader": text, "leader_id": count, "term": integer(),
        "consistency": consistency,
      ])
    let node = object(
      "A member of the cluster",
      [
        "id": integer(), "name": string(), "role": word("", ["voter", "learner", "outgoing"]),
        "peer": text, "client": text.described("The address at which clients reach the member"),
        "public_key": text,
        "evidence_key": text, "health": string(), "match_index": count, "lag_batches": count,
        "feature_level": count,
      ])
    let members = leader.adding(
      "",
      [
        "ledger?": text.described("Identifies the ledger; a client may send it as Syncpay-Ledger"),
        "cluster": string(), "public_key": text, "index": integer(), "changing": boolean(),
        "feature_level": integer(), "members": array(named("Node")),
      ])
    let rule = object("", ["key": string(), "value": text, "set": boolean(), "values": string()])
    let rules = object(
      "",
      [
        "node_id": nodeName, "applied_index": integer(), "policy": array(rule),
        "consistency": consistency,
      ])
    let access = object(
      "",
      [
        "node_id": nodeName,
        "principals": array(object("", ["principal": string(), "rules": array(string())])),
        "keys": array(object("", ["id": string(), "principal": string(), "expires": text])),
      ])
    let done = object(
      "A change that is committed and applied",
      [
        "status": word("", ["done"]), "index": integer(), "node_id": nodeName,
        "feature_level?": integer(),
      ])
    return [
      ("Leader", leader), ("Node", node), ("Members", members), ("Rules", rules),
      ("Access", access),
      ("Done", done),
    ]
  }
}
