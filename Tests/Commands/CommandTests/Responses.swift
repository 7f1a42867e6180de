import ClusterKit

@testable import SyncpayClient

func member(_ name: String, id: Int = 1, key: String? = nil) -> MemberResponse {
  MemberResponse(
    id: id, name: name, role: "voter", health: "healthy", peer: nil, client: nil, publicKey: key,
    matchIndex: nil, lagBatches: nil, featureLevel: nil)
}

func seconds(_ value: Double) -> Seconds? { try? Seconds(reading: .number("\(value)")) }

func clock(_ sources: [TimeSourceResponse] = []) throws -> ClockResponse {
  let zero = try Seconds(reading: .number("0"))
  return ClockResponse(
    status: "synchronized", reference: "cluster", correction: zero, bound: zero, driftPpb: 0,
    epoch: 1, boundGrowthPpb: nil, steps: nil, pauses: nil, residual: nil, voidAfter: nil,
    sources: sources)
}

/// The report of a follower that has the key `key`.
func report(_ name: String, key: String, leader: String? = "node1", refusal: String? = nil) throws
  -> NodeReport
{
  let status = StatusResponse(
    nodeID: name, cluster: "syncpay", role: "follower", leader: leader, isLeader: false,
    sandbox: nil, term: 1, commitIndex: 1, appliedIndex: 1, movementCount: 0, featureLevel: 1,
    paymentsRefused: refusal.map { RefusalResponse(code: $0, reason: $0) },
    timeOffset: try clock().bound, clock: try clock(), peerHealth: [:],
    members: [member(name, key: key)], policy: [:], stampsRefused: [])
  var report = NodeReport(address: NodeAddress(url: "http://\(name):1"))
  report.status = WithJSON(value: status, json: .null)
  return report
}
