/// The set of features that a version knows. Each node announces its level to the others.
///
/// The log has a level too (``PolicyKey/featureLevel``), and holds nothing that needs a higher one.
/// A leader raises it only while all members run and have announced the new level. So nodes can be
/// upgraded one by one, and until the level is raised the earlier version can return.
///
/// | level | features |
/// | ---: | --- |
/// | 1 | payments, members, rules |
/// | 2 | principals, API keys |
/// | 3 | every node checks records against the log's level, and takes requests to raise it |
/// | 4 | addresses and principals of over 64 bytes; all operations but plain payments |
/// | 5 | checkpoints cover outcomes; nodes sign their plain form for witnesses |
/// | 6 | the `webhook-id` of an event names its history; wide amounts; conditions; dates |
/// | 7 | deduplication by content; the leg at fault in a group's refund; checked closings; cards |
/// | 8 | restore marks; spending limits; annotations; forced holds; expected totals; `open` |
/// | 9 | a total that legs share; several spending limits; hints in rejections |
public enum FeatureLevel {
  /// The level of this version.
  public static let current: Int64 = 9

  /// The level of a log in which no event has set one.
  package static let first: Int64 = 1
  /// The level that adds principals and API keys.
  package static let access: Int64 = 2
  /// The level that adds requests to raise the level, and version 12 of the peer protocol for them.
  package static let levelRequests: Int64 = 3
  /// The level that adds long addresses and principals, and the longer membership changes for them.
  package static let longTexts: Int64 = 4
  /// The level that adds all operations other than plain payments, with expiries, roles and rules.
  package static let accounts: Int64 = 4
  /// The level that adds the tree of outcomes to checkpoints, and signatures of their first three
  /// lines alone.
  package static let outcomes: Int64 = 5
  /// The level from which relays identify an event by its ``EventPosition`` instead of its
  /// sequence.
  package static let markedIDs: Int64 = 6
  /// The level that adds wide currencies, and amounts and limits from 2^63 on.
  package static let wide: Int64 = 6
  /// The level that adds checks, legs of amount 0, and references and metadata on captures, voids
  /// and refunds.
  package static let conditions: Int64 = 6
  /// The level that adds value dates, the time zone of the books, and period closings.
  package static let dates: Int64 = 6
  /// The level that adds the rule ``PolicyKey/duplicateWindowSeconds``.
  package static let duplicateWindow: Int64 = 7
  /// The level that adds ``Rejection/originalMember`` to results and snapshots.
  package static let originalMembers: Int64 = 7
  /// The level that adds ``ClosePeriod/unchangedSince``, and ``RecentBookings`` in snapshots and
  /// claims.
  package static let checkedClosings: Int64 = 7
  /// The level from which snapshots omit the list of the events that moved money.
  package static let boundedSnapshots: Int64 = 7
  /// The level that adds ``AdjustHold``, forced postings with their role, and the state
  /// `receive_only`.
  package static let cards: Int64 = 7
  /// The level that adds ``RestoreMark``, and the ``RestoreLineage`` in checkpoints, snapshots and
  /// claims.
  package static let restoreMarks: Int64 = 8
  /// The level that adds ``SpendingLimit``, and the ``EraStarts`` in snapshots and claims.
  package static let spendingLimits: Int64 = 8
  /// The level that adds ``Annotation`` and its role.
  package static let annotations: Int64 = 8
  /// The level that adds forced holds and adjustments, and ``AdjustHold/expected``.
  package static let cardAdvices: Int64 = 8
  /// The level that adds the role `open`.
  package static let openRole: Int64 = 8
  /// The level that adds the total of a group, and ``RestAmount``.
  package static let sharedTotals: Int64 = 9
  /// The level that adds lists of spending limits, the period `year`, `restore_released`, and the
  /// shares of holds in snapshots and claims.
  package static let severalLimits: Int64 = 9
  /// The level that adds ``Rejection/hints`` to results and snapshots.
  package static let rejectionHints: Int64 = 9

  /// The limits of addresses, names and principals, in ascending order, each with the level that
  /// allows it.
  private static let textLimits: [(byteCountMax: Int, level: Int64)] = [
    (ClusterMember.shortTextByteCountMax, first), (ClusterMember.addressByteCountMax, longTexts),
  ]

  /// Returns the level that an address, a name or a principal of this length needs. No level allows
  /// a text above all limits.
  package static func ofText(byteCount: Int) -> Int64 {
    textLimits.first { byteCount <= $0.byteCountMax }?.level ?? current + 1
  }

  /// Returns the level that something with these parts needs: the highest of theirs.
  package static func of(_ parts: some Sequence<some FeatureGated>) -> Int64 {
    parts.reduce(first) { max($0, $1.featureLevel) }
  }

  /// Returns the level that these addresses, names or principals need.
  package static func of(texts: String...) -> Int64 {
    ofText(byteCount: texts.map(\.utf8.count).max() ?? 0)
  }
}

/// Something that a node of an earlier version may refuse or compute differently: a kind, a role, a
/// rule, a record, a request, a line of a checkpoint.
///
/// A whole needs the highest level of its parts. Enums state their level in a `switch` without
/// `default`, so that a new case does not compile without one.
package protocol FeatureGated {
  /// The lowest level of the log at which it may be used.
  var featureLevel: Int64 { get }
}

extension PolicyKey: FeatureGated {
  package var featureLevel: Int64 {
    switch self {
    case .segmentBytes, .compressionLevel, .indexBytes, .archiveAfterDays, .retainDays,
      .clockPolicy, .clockToleranceMicroseconds, .accountsOpen, .overdraft, .clockEra,
      .featureLevel:
      FeatureLevel.first
    case .openHoldsMax: FeatureLevel.accounts
    case .duplicateWindowSeconds: FeatureLevel.duplicateWindow
    }
  }
}

extension AccessRole: FeatureGated {
  package var featureLevel: Int64 {
    switch self {
    case .pay, .readBalances, .readEvents, .audit, .backup, .operate, .member, .policy, .access:
      FeatureLevel.access
    case .accounts, .capture: FeatureLevel.accounts
    case .force: FeatureLevel.cards
    case .annotate: FeatureLevel.annotations
    case .open: FeatureLevel.openRole
    }
  }
}

extension AccessAction: FeatureGated {
  package var featureLevel: Int64 {
    let parts =
      switch self {
      case .setRules(let principal, let rules):
        max(FeatureLevel.of(texts: principal), FeatureLevel.of(rules.map(\.role)))
      case .addKey(let key): FeatureLevel.of(texts: key.principal)
      case .removeKey: FeatureLevel.first
      }
    return max(EventKind.access.featureLevel, parts)
  }
}

extension ClusterMember: FeatureGated {
  package var featureLevel: Int64 { FeatureLevel.of(texts: peerAddress, clientAddress, name) }
}

extension TransferView {
  /// Returns the lowest level of the log at which the payment may be logged.
  ///
  /// HAZARD: a payment in its usual form (``UsualPayment``) is never asked. That form must stay
  /// within the first level, or such a payment reaches a node that does not know it.
  package func featureLevel(in bytes: borrowing RawSpan) -> Int64 {
    FeatureLevel.ofText(byteCount: principal(in: bytes).count)
  }
}
