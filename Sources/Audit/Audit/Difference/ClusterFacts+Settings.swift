import Bytes
import LedgerRecords

/// The names by which `diff` compares the settings of a cluster.
enum SettingName {
  static let members: String = "members"
  static let closedDays: String = "closed days"

  static func permissions(of principal: String) -> String { "permissions of \(principal)" }
  static func key(_ id: UInt64) -> String { "API key \(APIKey.text(ofID: id))" }
}

extension ClusterFacts {
  /// All that an operator has set, in words. The era is left out, because it only counts the clock
  /// steps of one history.
  var settings: [String: String] {
    var all: [String: String] = [BookZone.ruleName: zoneName]
    all[SettingName.closedDays] = closedThrough.map { "through \($0)" }
    all[SettingName.members] = membership.map { members in
      [("voters", members.voters), ("learners", members.learners)].filter { !$0.1.isEmpty }
        .map { name, nodes in ([name] + nodes.map { "\($0.rawValue)" }).joined(separator: " ") }
        .joined(separator: ", ")
    }
    for key in PolicyKey.allCases where key != .clockEra {
      all[key.name] = key.text(of: policy[key])
    }
    for (principal, rules) in access.rules {
      all[SettingName.permissions(of: principal)] = rules.map(\.text).joined(separator: " ")
    }
    for key in access.keys.values { all[SettingName.key(key.id)] = "valid for \(key.principal)" }
    return all
  }
}

extension LoggedEvent {
  /// Whether the event creates an API key.
  var addsKey: Bool {
    if case .access(let access)? = change, case .addKey = access.action { true } else { false }
  }

  /// The name of the setting that this change of the cluster sets.
  var subject: String {
    if case .policy(let policy)? = change { return policy.key.name }
    if case .zone? = change { return BookZone.ruleName }
    guard case .access(let access)? = change else { return SettingName.members }
    return switch access.action {
    case .setRules(let principal, _): SettingName.permissions(of: principal)
    case .addKey(let key): SettingName.key(key.id)
    case .removeKey(let id): SettingName.key(id)
    }
  }
}
