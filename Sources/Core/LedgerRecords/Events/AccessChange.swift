public import Bytes
public import HybridTime
package import PlainText

/// One change of what clients may do.
public enum AccessAction: Hashable, Sendable {
  /// Replaces all rules of a principal. Without rules, the principal and its API keys are removed.
  case setRules(principal: String, [AccessRule])
  /// Adds an API key.
  case addKey(APIKey)
  /// Removes the API key with this id.
  case removeKey(UInt64)

  /// Most rules of one principal.
  public static let ruleCountMax = 32

  /// Whether a text is valid as a principal's name: 1 to 300 visible ASCII characters.
  public static func isPrincipal(_ name: String) -> Bool {
    !name.isEmpty && ClusterMember.isText(name)
  }

  /// Whether it can be encoded: valid names, and sorted rules without repetitions.
  public var isWellFormed: Bool {
    switch self {
    case .setRules(let principal, let rules):
      Self.isPrincipal(principal) && rules.count <= Self.ruleCountMax
        && rules.allSatisfy(\.isWellFormed) && zip(rules, rules.dropFirst()).allSatisfy(<)
    case .addKey(let key):
      Self.isPrincipal(key.principal) && key.expiresNanoseconds ?? 1 > 0
    case .removeKey: true
    }
  }

  /// Appends the change. Precondition: it is well formed.
  public func encode(into writer: inout ByteWriter) {
    precondition(isWellFormed, "an access change must be checked before it is written")
    switch self {
    case .setRules(let principal, let rules):
      writer.integer(UInt8(1))
      ClusterMember.encode(principal, into: &writer)
      writer.integer(UInt8(rules.count))
      for rule in rules {
        writer.integer(rule.role.rawValue)
        writer.integer(UInt8(rule.prefix.count))
        writer.append(contentsOf: rule.prefix)
      }
    case .addKey(let key):
      writer.integer(UInt8(2))
      writer.integer(key.id)
      ClusterMember.encode(key.principal, into: &writer)
      writer.append(contentsOf: key.secretHash.bytes)
      writer.integer(key.expiresNanoseconds ?? 0)
    case .removeKey(let id):
      writer.integer(UInt8(3))
      writer.integer(id)
    }
  }

  /// Reads what ``encode(into:)`` wrote.
  public init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let start = reader.offset
    switch try reader.integer(UInt8.self, in: bytes) {
    case 1:
      let principal = try ClusterMember.text(from: &reader, in: bytes)
      var rules: [AccessRule] = []
      for _ in 0..<(try reader.integer(UInt8.self, in: bytes)) {
        let number = try reader.integer(UInt8.self, in: bytes)
        guard let role = AccessRole(rawValue: number) else {
          throw .invalidField("access.role", offset: reader.offset - 1)
        }
        let count = Int(try reader.integer(UInt8.self, in: bytes))
        rules.append(AccessRule(role, prefix: try reader.array(count, in: bytes)))
      }
      self = .setRules(principal: principal, rules)
    case 2:
      let id = try reader.integer(UInt64.self, in: bytes)
      let principal = try ClusterMember.text(from: &reader, in: bytes)
      let hash = try reader.array(Digest256.byteCount, in: bytes)
      let expires = try reader.integer(Int64.self, in: bytes)
      self = .addKey(
        APIKey(
          id: id, principal: principal, secretHash: Digest256(at: 0, in: hash.span.bytes),
          expiresNanoseconds: expires == 0 ? nil : expires))
    case 3: self = .removeKey(try reader.integer(UInt64.self, in: bytes))
    default: throw .invalidField("access.kind", offset: start)
    }
    guard isWellFormed else { throw .invalidField("access.action", offset: start) }
  }
}

extension AccessAction: FeatureGated {
  package var featureLevel: Int64 {
    guard case .setRules(_, let rules) = self, rules.contains(where: { $0.role == .metrics }) else {
      return FeatureLevel.base
    }
    return FeatureLevel.safeDefaults
  }
}

/// A change of what clients may do, valid from this event on.
///
/// | field | form |
/// | --- | --- |
/// | stamp | `Stamp`, of the leader |
/// | by | u8 length, visible ASCII: the principal who requested it; empty for a node's own host |
/// | action | u8: 1 set rules, 2 add an API key, 3 remove an API key |
/// | 1: principal, rules | u8 length and visible ASCII; u8 count, each u8 role, u8 length, prefix |
/// | 2: key | u64 id, u8 length and principal, SHA-256 of the secret, i64 expiry or 0 |
/// | 3: id | u64 |
public struct AccessChange: Hashable, Sendable {
  /// The leader that wrote it, and when.
  public var stamp: Stamp
  /// The principal who requested it; empty if the request came through an administration socket.
  public var requester: String
  /// The change.
  public var action: AccessAction

  /// A change from its parts.
  public init(stamp: Stamp, requester: String, action: AccessAction) {
    self.stamp = stamp
    self.requester = requester
    self.action = action
  }

  /// Appends the event's record. Precondition: the action is well formed.
  public func encode(into writer: inout ByteWriter) {
    writer.record(.access) { writer in
      stamp.encode(into: &writer)
      ClusterMember.encode(requester, into: &writer)
      action.encode(into: &writer)
    }
  }

  /// Reads the event's body, which must fill `body`.
  public init(_ body: Range<Int>, in bytes: borrowing RawSpan) throws(DecodeError) {
    var reader = ByteReader(body)
    stamp = try Stamp(from: &reader, in: bytes)
    let start = reader.offset
    requester = try ClusterMember.text(from: &reader, in: bytes)
    guard ClusterMember.isText(requester) else {
      throw .invalidField("access.by", offset: start)
    }
    action = try AccessAction(from: &reader, in: bytes)
    guard reader.isAtEnd else { throw .invalidField("access.end", offset: reader.offset) }
  }
}

extension AccessChange: EventContent {
  package static var kind: EventKind { .access }
  package static var name: String { "access" }
  package static var writer: EventWriter { .leader }
  package static var changesCluster: Bool { true }
  package var featureLevel: Int64 { action.featureLevel }

  package func change(_ cluster: inout ClusterFacts, at sequence: EventSequence) {
    cluster.changeAccess(action)
  }

  package var text: String { "(\(attributed(words)))" }

  package func write(to json: inout JSONWriter) { write(change: words, to: &json) }

  private var words: String {
    let change =
      switch action {
      case .setRules(let principal, let rules):
        rules.isEmpty
          ? "\(principal) has no permissions"
          : "\(principal) may \(rules.map(\.shown).joined(separator: ", "))"
      case .addKey(let key): "API key \(APIKey.text(ofID: key.id)) for \(key.principal)"
      case .removeKey(let id): "API key \(APIKey.text(ofID: id)) revoked"
      }
    return "access: \(change)"
  }

  package static func samples(_ stamp: Stamp) -> [AccessChange] {
    let key = APIKey(
      id: 0xfedc_ba98_7654_3210, principal: "shop", secretHash: .zero,
      expiresNanoseconds: 1_800_000_000_000_000_000)
    let actions: [AccessAction] = [
      .setRules(
        principal: "shop",
        [AccessRule(.pay, prefix: Array("shop/".utf8)), AccessRule(.readBalances)]),
      .setRules(principal: "shop", []), .addKey(key), .removeKey(7),
    ]
    return actions.map { AccessChange(stamp: stamp, requester: "alice", action: $0) }
  }
}

extension AccessRule {
  /// The rule for people, with its prefix in quotation marks.
  fileprivate var shown: String {
    prefix.isEmpty ? role.name : "\(role.name)='\(ReportText.safe(prefix))'"
  }
}
