/// The kind of a record, by its number in the log. A reader that finds an unknown number must stop:
/// a newer version wrote it.
///
/// All other properties of a kind belong to its type: see ``EventContent``.
public enum EventKind: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// Moves money from one account to another (``Payment``).
  case payment = 1
  /// The state of a node's clock synchronization (``ClockReport``).
  case clockReport = 2
  /// A node has no earlier event in flight (``Beacon``).
  case beacon = 3
  /// Opens an account (``OpenAccount``).
  case openAccount = 4
  /// A new configuration of the cluster's members (``MembershipChange``).
  case membership = 5
  /// A new value of a cluster-wide rule (``PolicyChange``).
  case policy = 6
  /// An operator requested a leadership transfer (``LeadershipTransfer``).
  case leadership = 7
  /// One exchange with a clock source (``ClockMeasurement``); in journals only.
  case clockMeasurement = 8
  /// When a node's batches arrived and became durable, committed and applied (``LogProgress``); in
  /// journals only.
  case logProgress = 9
  /// Something that a node observed (``NodeEvent``); in journals only.
  case nodeEvent = 10
  /// A change of what clients may do (``AccessChange``).
  case access = 11
  /// Changes an account (``ChangeAccount``).
  case changeAccount = 12
  /// Adds a currency (``DefineCurrency``).
  case defineCurrency = 13
  /// A payment with balancing or metadata (``PaymentOperation``).
  case detailedPayment = 14
  /// Reserves money (``HoldOperation``).
  case hold = 15
  /// Moves money that a hold has reserved (``CaptureOperation``).
  case capture = 16
  /// Releases what a hold has reserved (``VoidOperation``).
  case void = 17
  /// Moves money back (``RefundOperation``).
  case refund = 18
  /// Operations that take effect together or not at all (``GroupOperation``).
  case group = 19
  /// A hold's time is over (``HoldExpiry``).
  case expiry = 20
  /// A condition (``CheckOperation``); only as a member of a group.
  case check = 21
  /// A new zone of the books (``ZoneChange``).
  case zone = 22
  /// Closes days (``ClosePeriod``).
  case closePeriod = 23
  /// Changes the amount or the timeout of a hold (``AdjustHold``).
  case adjustHold = 24
  /// An operator has accepted a log that may lack acknowledged events (``RestoreMark``).
  case restoreMark = 25
  /// Adds metadata to an earlier operation (``Annotation``).
  case annotate = 26

  /// The type that holds an event of this kind.
  package var type: any EventContent.Type {
    switch self {
    case .payment: Payment.self
    case .clockReport: ClockReport.self
    case .beacon: Beacon.self
    case .membership: MembershipChange.self
    case .policy: PolicyChange.self
    case .leadership: LeadershipTransfer.self
    case .clockMeasurement: ClockMeasurement.self
    case .logProgress: LogProgress.self
    case .nodeEvent: NodeEvent.self
    case .access: AccessChange.self
    case .openAccount: OperationEvent<OpenAccount>.self
    case .changeAccount: OperationEvent<ChangeAccount>.self
    case .defineCurrency: OperationEvent<DefineCurrency>.self
    case .detailedPayment: OperationEvent<PaymentOperation>.self
    case .hold: OperationEvent<HoldOperation>.self
    case .capture: OperationEvent<CaptureOperation>.self
    case .void: OperationEvent<VoidOperation>.self
    case .refund: OperationEvent<RefundOperation>.self
    case .group: OperationEvent<GroupOperation>.self
    case .expiry: HoldExpiry.self
    case .check: OperationEvent<CheckOperation>.self
    case .zone: ZoneChange.self
    case .closePeriod: OperationEvent<ClosePeriod>.self
    case .adjustHold: OperationEvent<AdjustHold>.self
    case .restoreMark: RestoreMark.self
    case .annotate: OperationEvent<Annotation>.self
    }
  }

  /// The type of operation in records of this kind; nil if they have no envelope
  /// (``ClientOperation``).
  package var operationType: (any OperationContent.Type)? { type.operationType }

  /// Whether a record may have this kind. Otherwise only a member of a group may.
  @inlinable package var standsAlone: Bool { self != .check }

  /// Whether an operation of this kind may have a value date.
  package var isDatable: Bool { self == .detailedPayment || movesMoneyInSteps }

  /// All types of whole operations.
  package static let operationTypes = allCases.filter(\.standsAlone).compactMap(\.operationType)

  /// Whether clients send events of this kind. Their records have flags and a transaction id.
  @inlinable public var isFromClient: Bool {
    switch self {
    case .payment, .openAccount, .changeAccount, .defineCurrency, .detailedPayment, .hold, .capture,
      .void, .refund, .group, .check, .closePeriod, .adjustHold, .annotate:
      true
    case .clockReport, .beacon, .membership, .policy, .leadership, .clockMeasurement, .logProgress,
      .nodeEvent, .access, .expiry, .zone, .restoreMark:
      false
    }
  }

  /// Whether events of this kind ask to move money from one account to another.
  @inlinable public var isPayment: Bool { self == .payment || self == .detailedPayment }

  /// Whether events of this kind may move money in steps that only the ledger knows.
  @inlinable public var movesMoneyInSteps: Bool {
    self == .capture || self == .refund || self == .group
  }
}

/// Who writes the events of a kind.
package enum EventWriter: Sendable {
  /// The node that received the client's request; it forwards the event to the leader.
  case client
  /// Any node, about itself; it forwards the event to the leader.
  case node
  /// Only the leader, as a batch of its own.
  case leader
  /// Any node, into its own journal; never into the replicated log.
  case journal
}
