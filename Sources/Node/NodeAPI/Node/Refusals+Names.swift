import Replica

extension PaymentObstacle {
  /// The stable name, in snake case.
  package var name: String {
    switch self {
    case .stopping: "stopping"
    case .notMember: "not_a_member"
    case .contradicted: "contradicted"
    case .outdated: "outdated"
    case .diskShort: "disk_full"
    case .partStalled(let part): "\(part)_stalled"
    case .clockUnfit: "clock_unfit"
    case .clockAhead: "clock_ahead"
    case .logAhead: "log_ahead"
    case .clockSettling: "clock_settling"
    case .overloaded: "overloaded"
    case .noLeader: "no_leader"
    case .catchingUp: "catching_up"
    case .stalled: "stalled"
    case .behind: "behind"
    case .slowLink: "slow_link"
    case .notUpgraded: "cluster_not_upgraded"
    case .leaderRefuses(.clockAhead): "leader_refuses_clock"
    case .leaderRefuses(.diskFull): "leader_disk_full"
    case .leaderRefuses(.malformed): "leader_refuses_records"
    case .leaderRefuses(.late): "late"
    }
  }
}

extension SubmissionRefusal {
  /// The stable name, in snake case.
  package var name: String {
    switch self {
    case .unavailable(let obstacle): obstacle.name
    case .inDoubt, .unconfirmed: "in_doubt"
    case .idReused: "id_reused"
    }
  }
}
