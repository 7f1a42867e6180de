/// A rule that all nodes follow. A change takes effect at the same event on every node.
public enum PolicyKey: UInt16, CaseIterable, Sendable, Comparable {
  /// Most bytes of a segment: a batch that would exceed it begins a new segment.
  case segmentBytes = 1
  /// LZ4 compression level of new batches: 0 is the fast mode, 3 to 12 are high compression.
  case compressionLevel = 2
  /// Least distance between two log positions that a node keeps in memory for lookups, bytes of the
  /// file.
  case indexBytes = 3
  /// Days after which a sealed segment may be moved to an archive; 0 means never.
  case archiveAfterDays = 4
  /// Days for which an archived segment is kept; 0 means without limit.
  case retainDays = 5
  /// Treatment of payments while the ingress node's clock is unfit: 0 marks them, 1 refuses them.
  case clockPolicy = 6
  /// A clock is unfit if its error bound is above this, microseconds; 0 means no limit.
  case clockToleranceMicroseconds = 7
  /// Whether a payment may create accounts that do not exist: 0 no, 1 yes, 2 safe. With the last,
  /// accounts that were never opened trade only with each other, and only without credentials.
  case accountsOpen = 8
  /// Whether a payment may make the sender's balance negative: 0 no, 1 yes.
  case overdraft = 9
  /// The era of hybrid time: how often it was set back. Each change increases it by 1.
  case clockEra = 10
  /// The features that all nodes know (``FeatureLevel``). It never decreases.
  case featureLevel = 11
  /// Most holds that may be open at once. Each takes memory.
  case openHoldsMax = 12
  /// For so many seconds after a single payment without an id, an equal one counts as its retry; 0
  /// turns that off.
  case duplicateWindowSeconds = 13

  /// Orders by number.
  public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

  /// The rule's name in commands and answers.
  public var name: String {
    switch self {
    case .segmentBytes: "segment.bytes"
    case .compressionLevel: "compression.level"
    case .indexBytes: "index.bytes"
    case .archiveAfterDays: "archive.after_days"
    case .retainDays: "retain.days"
    case .clockPolicy: "clock.policy"
    case .clockToleranceMicroseconds: "clock.tolerance_us"
    case .accountsOpen: "accounts.open"
    case .overdraft: "accounts.overdraft"
    case .clockEra: "clock.era"
    case .featureLevel: "cluster.feature_level"
    case .openHoldsMax: "holds.open_max"
    case .duplicateWindowSeconds: "payment.duplicate_window_seconds"
    }
  }

  /// The allowed values.
  public var range: ClosedRange<Int64> {
    switch self {
    case .segmentBytes: 4096...1 << 30
    case .compressionLevel: 0...12
    case .indexBytes: 4096...64 << 20
    case .archiveAfterDays, .retainDays: 0...36_500
    case .clockPolicy, .overdraft: 0...1
    case .accountsOpen: 0...2
    case .clockToleranceMicroseconds: 0...3_600_000_000
    case .clockEra: 0...1_000_000
    case .featureLevel: 1...FeatureLevel.current
    case .openHoldsMax: 0...1_000_000_000
    case .duplicateWindowSeconds: 0...86_400
    }
  }

  /// Names of the values, indexed by value; nil if the values are plain numbers.
  public var valueNames: [String]? {
    switch self {
    case .clockPolicy: ["mark", "refuse"]
    case .accountsOpen: ["no", "yes", "safe"]
    case .overdraft: ["no", "yes"]
    case .segmentBytes, .compressionLevel, .indexBytes, .archiveAfterDays, .retainDays,
      .clockToleranceMicroseconds, .clockEra, .featureLevel, .openHoldsMax, .duplicateWindowSeconds:
      nil
    }
  }

  /// A value as operators write it: its name if it has one, else the number.
  public func text(of value: Int64) -> String {
    if let valueNames, valueNames.indices.contains(Int(value)) { return valueNames[Int(value)] }
    return "\(value)"
  }

  /// Parses a value as operators write it; nil if it is not valid for this key.
  public func value(_ text: String) -> Int64? {
    if let position = valueNames?.firstIndex(of: text) { return Int64(position) }
    guard valueNames == nil, let value = Int64(text), range.contains(value) else { return nil }
    return value
  }

  /// The key with this name, or nil if there is none.
  public init?(name: String) {
    guard let key = Self.allCases.first(where: { $0.name == name }) else { return nil }
    self = key
  }
}

/// The current values of the rules that all nodes follow.
public struct ClusterPolicy: Hashable, Sendable {
  /// The values that events have set, by the numbers of their keys. All other rules have their
  /// defaults. The ledger reads some for each hold, where a dictionary would cost too much.
  private var values = [Int64?](
    repeating: nil, count: Int(PolicyKey.allCases.max()?.rawValue ?? 0) + 1)

  /// The rule `books.zone`; nil if no event has set it.
  package internal(set) var zoneName: String?

  /// The defaults.
  public init() {}

  /// The rule's current value.
  public subscript(key: PolicyKey) -> Int64 { values[Int(key.rawValue)] ?? Self.defaults(key) }

  /// Whether an event has set the rule.
  public func isSet(_ key: PolicyKey) -> Bool { values[Int(key.rawValue)] != nil }

  /// Sets a rule. Precondition: the value is within the key's range.
  public mutating func set(_ key: PolicyKey, to value: Int64) {
    precondition(key.range.contains(value), "a policy value must be checked before it is set")
    values[Int(key.rawValue)] = value
  }

  private static func defaults(_ key: PolicyKey) -> Int64 {
    switch key {
    case .segmentBytes: 64 << 20
    case .compressionLevel: 0
    case .indexBytes: 32 << 10
    case .archiveAfterDays, .retainDays, .duplicateWindowSeconds: 0
    case .clockPolicy, .clockToleranceMicroseconds, .clockEra: 0
    case .accountsOpen, .overdraft, .featureLevel: 1
    case .openHoldsMax: 10_000_000
    }
  }
}
