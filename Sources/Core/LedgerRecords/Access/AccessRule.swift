public import Bytes

/// What a principal may do. The raw value is the number in the log.
public enum AccessRole: UInt8, Sendable, CaseIterable, Comparable {
  /// Make payments from accounts in the rule's scope.
  case pay = 1
  /// Read balances.
  case readBalances = 2
  /// Read payments, and prove that they are in the log.
  case readEvents = 3
  /// Read the signed evidence, and all segments of the log.
  case audit = 4
  /// Copy the log's segments.
  case backup = 5
  /// Read the state of a node and its settings, and transfer leadership.
  case operate = 6
  /// Change the cluster's members.
  case member = 7
  /// Change the rules that all nodes follow.
  case policy = 8
  /// Change what principals may do, and their API keys.
  case access = 9
  /// Open and change accounts in the rule's scope; without a prefix also define currencies.
  case accounts = 10
  /// Capture and void the holds whose receiver is in the rule's scope.
  case capture = 11
  /// Force the postings that other roles allow.
  case force = 12
  /// Annotate the operations whose senders are all in the rule's scope.
  case annotate = 13
  /// Open accounts in the rule's scope, with an explicit floor of 0 or more.
  case open = 14
  /// Read a node's metrics.
  case metrics = 15

  /// Orders by number.
  public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

  /// The role's name in commands and answers.
  public var name: String {
    switch self {
    case .pay: "pay"
    case .readBalances: "read:balance"
    case .readEvents: "read:events"
    case .audit: "audit"
    case .backup: "backup"
    case .operate: "operate"
    case .member: "member"
    case .policy: "policy"
    case .access: "access"
    case .accounts: "accounts"
    case .capture: "capture"
    case .force: "force"
    case .annotate: "annotate"
    case .open: "open"
    case .metrics: "metrics"
    }
  }

  /// Whether a rule with this role may be limited to accounts with a prefix.
  public var hasScope: Bool {
    switch self {
    case .pay, .readBalances, .readEvents, .accounts, .capture, .annotate, .open: true
    case .audit, .backup, .operate, .member, .policy, .access, .force, .metrics: false
    }
  }

  /// The role with this name, or nil if there is none.
  public init?(name: String) {
    guard let role = Self.allCases.first(where: { $0.name == name }) else { return nil }
    self = role
  }
}

/// One permission of a principal: a role, for the accounts that its prefix covers.
public struct AccessRule: Hashable, Sendable, Comparable {
  /// Most bytes of a prefix.
  public static let prefixByteCountMax = 96

  /// What the principal may do.
  public var role: AccessRole
  /// The first whole parts of the accounts' names, UTF-8; empty for all accounts.
  public var prefix: [UInt8]

  /// A rule from its parts.
  public init(_ role: AccessRole, prefix: [UInt8] = []) {
    self.role = role
    self.prefix = prefix
  }

  /// Orders by role, then by the bytes of the prefix.
  public static func < (left: Self, right: Self) -> Bool {
    left.role == right.role
      ? left.prefix.lexicographicallyPrecedes(right.prefix) : left.role < right.role
  }

  /// Parses `role` or `role=prefix`; nil if it is not valid.
  public init?(text: String) {
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    guard let role = AccessRole(name: String(parts[0])) else { return nil }
    self.init(role, prefix: parts.count > 1 ? Array(parts[1].utf8) : [])
    guard isWellFormed, parts.count == 1 || !prefix.isEmpty else { return nil }
  }

  /// `role`, or `role=prefix`.
  public var text: String {
    prefix.isEmpty ? role.name : "\(role.name)=\(String(decoding: prefix, as: UTF8.self))"
  }

  /// Whether the prefix is allowed for the role, short enough, and could begin an account's name.
  public var isWellFormed: Bool {
    guard !prefix.isEmpty else { return true }
    // White space at the end of a prefix may be inside of a name.
    let name = prefix + [UInt8(ascii: "x")]
    return role.hasScope && prefix.count <= Self.prefixByteCountMax
      && (try? NameText.accountName(name)) == name
  }
}

/// A prefix matches whole parts of a name: `tenants/1` covers that account and `tenants/1/till`,
/// but not `tenants/10`. `tenants/1/` covers only the accounts below.
extension AccessRule {
  /// Returns whether a rule's prefix covers the account with this name.
  package static func covers(_ prefix: [UInt8], _ name: some Collection<UInt8>) -> Bool {
    guard name.starts(with: prefix) else { return false }
    return isBranch(prefix) || name.dropFirst(prefix.count).first ?? slash == slash
  }

  /// Returns the names that a rule's prefix covers.
  package static func ranges(of prefix: [UInt8]) -> [NameRange] {
    isBranch(prefix)
      ? [NameRange(prefix: prefix)]
      : [NameRange(name: prefix), NameRange(prefix: prefix + [slash])]
  }

  private static var slash: UInt8 { UInt8(ascii: "/") }

  private static func isBranch(_ prefix: [UInt8]) -> Bool { prefix.last ?? slash == slash }
}

/// A key with which a client proves that it acts for a principal.
public struct APIKey: Hashable, Sendable {
  /// The public part of the key. It identifies the key in commands, answers and log files.
  public var id: UInt64
  /// The principal that the client acts for.
  public var principal: String
  /// SHA-256 of the secret part. The secret itself is never sent to a node before its first use,
  /// and never stored.
  public var secretHash: Digest256
  /// When the key expires, nanoseconds since 1970; nil if it does not.
  public var expiresNanoseconds: Int64?

  /// The id as 16 hexadecimal digits.
  public static func text(ofID id: UInt64) -> String {
    let digits = String(id, radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
  }

  /// A key from its parts.
  public init(
    id: UInt64, principal: String, secretHash: Digest256, expiresNanoseconds: Int64? = nil
  ) {
    self.id = id
    self.principal = principal
    self.secretHash = secretHash
    self.expiresNanoseconds = expiresNanoseconds
  }
}
