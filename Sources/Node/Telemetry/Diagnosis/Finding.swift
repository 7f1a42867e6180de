package import PlainText

/// A problem or a warning that the operator should act on.
package struct Finding: Sendable {
  /// The area that a finding belongs to.
  package enum Check: CaseIterable, Sendable {
    case members, versions, disks, flushes, log, clocks, certificates, access, backups, rules, index
    case ids, links

    /// The section of the manual that helps with most findings of this check.
    var section: String {
      switch self {
      case .members: "Troubleshoot.md#lost-nodes"
      case .versions: "Upgrading.md#feature-levels"
      case .disks: "Troubleshoot.md#damaged-and-full-disks"
      case .flushes: "Troubleshoot.md#a-stalled-node"
      case .log: "Troubleshoot.md#logs-that-differ-or-lost-entries"
      case .clocks: "Troubleshoot.md#wrong-clocks"
      case .certificates: "Security.md#renew-certificates-or-replace-their-ca"
      case .access: "Security.md"
      case .backups: "Backups.md"
      case .rules: "Configuration.md#cluster-rules"
      case .index: "Troubleshoot.md#derived-files"
      case .ids: "Capacity.md#the-filter-of-ids"
      case .links: "Troubleshoot.md#a-broken-link"
      }
    }
  }

  /// The check that produced the finding.
  package let check: Check
  /// Whether payments or data are at risk now. Otherwise it is a warning.
  package let isProblem: Bool
  /// The affected node, or nil if the finding concerns the whole cluster.
  package let node: String?
  /// A description of what is wrong.
  package let text: String
  /// The advice for the operator.
  package let cure: String
  /// The page of the manual that helps, with the anchor of its section.
  package let section: String

  /// The severity, which is `problem` or `warning`.
  package var level: String { isProblem ? "problem" : "warning" }

  /// The finding as `GET /v1/findings` returns it.
  package var json: JSONMembers {
    [
      "check": "\(check)", "level": level, "node": node, "finding": text, "cure": cure,
      "section": section,
    ]
  }
}
