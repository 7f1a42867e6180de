import LedgerRecords
import Bytes
import HybridTime
import PlainText
package import Replica

/// Kinds of operator requests. Each has its own path and body.
package enum OperatorAction: Hashable, CaseIterable {
  /// `POST /v1/members`.
  case members
  /// `POST /v1/leader`.
  case leader
  /// `POST` or `PUT /v1/policy`.
  case policy
  /// `POST /v1/access`.
  case access
  /// `POST /v1/cluster/finalize`.
  case finalize
}

/// Parses the body of an operator's request. It has no side effects, and its input is bounded.
///
/// Unknown fields are errors: a misspelt field must not silently cause another change.
package struct OperatorBody {
  /// JSON limits. An address has at most 64 bytes; longer strings are read so that the error can
  /// name the field.
  static let limits = JSONLimits(depthMax: 2, stringByteCountMax: 512, numberByteCountMax: 32)

  /// Names and values in the order of the body. Numbers are kept as digits, strings are decoded. A
  /// list is one field for each element.
  private var fields: [(name: String, value: String)] = []
  /// The names in the body, also of empty lists.
  private var names: Set<String> = []

  /// Parses `bytes` as a request of this kind. `requester`: the principal who sent it; nil for a
  /// client without authentication.
  package static func request(
    _ action: OperatorAction, _ bytes: borrowing RawSpan, from requester: String? = nil
  ) throws(HTTPProblem) -> OperatorRequest {
    switch action {
    case .members:
      let body = try OperatorBody(bytes, known: ["action", "id", "peer", "client", "with"])
      return try body.memberRequest()
    case .leader:
      let body = try OperatorBody(bytes, known: ["to"])
      return .transferLeadership(to: try body.nodeIfGiven("to"))
    case .policy:
      let body = try OperatorBody(bytes, known: ["key", "value"])
      return try body.policyRequest()
    case .access:
      let body = try OperatorBody(
        bytes, known: ["action", "principal", "rules", "id", "secret_sha256", "expires"],
        lists: ["rules"])
      return .changeAccess(try body.accessAction(), requester: requester ?? "")
    case .finalize: return try OperatorBody(bytes, known: ["level"]).levelRequest()
    }
  }

  /// Throws unless the body is an object without members.
  static func requireEmpty(_ bytes: borrowing RawSpan) throws(HTTPProblem) {
    _ = try OperatorBody(bytes, known: [])
  }

  private func levelRequest() throws(HTTPProblem) -> OperatorRequest {
    guard let text = self["level"] else { return .raiseLevel(to: nil) }
    guard let level = UInt16(text), level > 0 else {
      throw Self.invalid("level", "must be a feature level, 1 to \(UInt16.max)")
    }
    return .raiseLevel(to: Int64(level))
  }

  private func accessAction() throws(HTTPProblem) -> AccessAction {
    let action = try text("action")
    let allowed: [String: [String]] = [
      "set": ["principal", "rules"], "add_key": ["principal", "id", "secret_sha256", "expires"],
      "remove_key": ["id"],
    ]
    for name in names.sorted() where name != "action" && !(allowed[action]?.contains(name) ?? true)
    {
      throw Self.invalid(name, "does not belong to the action \(action); omit it")
    }
    switch action {
    case "set":
      guard names.contains("rules") else {
        throw HTTPProblem(
          400, "field_missing",
          "Field rules is missing; an empty list removes the principal and its keys",
          field: "rules")
      }
      var rules: Set<AccessRule> = []
      for text in fields.filter({ $0.name == "rules" }).map(\.value) {
        guard let rule = AccessRule(text: text) else {
          let names = AccessRole.allCases.map { $0.hasScope ? "\($0.name)[=PREFIX]" : $0.name }
          throw Self.invalid(
            "rules", "must be a list of \(names.joined(separator: ", ")); not \(text.prefix(64))")
        }
        guard !rule.prefix.contains(UInt8(ascii: "*")) else {
          throw Self.invalid(
            "rules",
            "must have no * in a prefix, which is not a pattern: pay=shop covers shop and every "
              + "account below shop/")
        }
        rules.insert(rule)
      }
      guard rules.count <= AccessAction.ruleCountMax else {
        throw Self.invalid("rules", "must have at most \(AccessAction.ruleCountMax) elements")
      }
      return .setRules(principal: try principal(), rules.sorted())
    case "add_key":
      guard let hash = Digest256(hexadecimal: try text("secret_sha256")) else {
        throw Self.invalid("secret_sha256", "must be 64 hexadecimal digits")
      }
      return .addKey(
        APIKey(
          id: try keyID(), principal: try principal(), secretHash: hash,
          expiresNanoseconds: try expiry()))
    case "remove_key": return .removeKey(try keyID())
    default: throw Self.invalid("action", "must be set, add_key or remove_key")
    }
  }

  private func principal() throws(HTTPProblem) -> String {
    let name = try text("principal")
    guard AccessAction.isPrincipal(name) else {
      throw Self.invalid(
        "principal", "must be 1 to \(ClusterMember.addressByteCountMax) visible ASCII characters")
    }
    return name
  }

  private func keyID() throws(HTTPProblem) -> UInt64 {
    let digits = try text("id")
    guard digits.utf8.count == 16, [UInt8](hexadecimal: digits) != nil,
      let id = UInt64(digits, radix: 16)
    else { throw Self.invalid("id", "must be 16 hexadecimal digits") }
    return id
  }

  private func expiry() throws(HTTPProblem) -> Int64? {
    guard let text = self["expires"] else { return nil }
    guard let time = try? TimeText.nanoseconds(Array(text.utf8)), time > 0 else {
      throw Self.invalid("expires", "must be a time, like 2027-01-31T00:00:00Z")
    }
    return time
  }

  private func memberRequest() throws(HTTPProblem) -> OperatorRequest {
    let action = try text("action")
    let isAdding = action == "add"
    let isReplacing = action == "replace"
    for name in ["peer", "client"] where !isAdding && self[name] != nil {
      throw Self.invalid(name, "belongs to the action add only; omit it")
    }
    if !isReplacing && self["with"] != nil {
      throw Self.invalid("with", "belongs to the action replace only; omit it")
    }
    switch action {
    case "add": return .addLearner(try member())
    case "promote": return .promote(try node("id"))
    case "demote": return .demote(try node("id"))
    case "remove": return .remove(try node("id"))
    case "replace": return .replace(try node("id"), with: try node("with"))
    case "rotate_key": return .rotateKey(try node("id"), publicKey: [])
    default:
      throw Self.invalid("action", "must be add, promote, demote, remove, replace or rotate_key")
    }
  }

  private func member() throws(HTTPProblem) -> ClusterMember {
    let peer = try text("peer")
    let client = self["client"] ?? ""
    for (name, address) in [("peer", peer), ("client", client)] where !address.isEmpty {
      guard HostPort(address) != nil else { throw Self.invalid(name, "must be host:port") }
    }
    guard !peer.isEmpty else { throw Self.invalid("peer", "must be host:port") }
    let member = ClusterMember(id: try node("id"), peerAddress: peer, clientAddress: client)
    guard member.isWellFormed else {
      throw Self.invalid(
        "peer",
        "and client must be at most \(ClusterMember.addressByteCountMax) visible ASCII characters"
      )
    }
    return member
  }

  private func policyRequest() throws(HTTPProblem) -> OperatorRequest {
    let name = try text("key")
    if name == BookZone.ruleName {
      guard let zone = BookZone.ofHost(try text("value")) else {
        throw HTTPProblem(
          400, OperatorRefusal.valueInvalid.name,
          "\(name) must be a zone of this host's tzdata, such as Europe/Berlin", field: "value")
      }
      return .setZone(zone)
    }
    guard let key = PolicyKey(name: name) else {
      let names = (PolicyKey.allCases.map(\.name) + [BookZone.ruleName]).joined(separator: ", ")
      throw HTTPProblem(
        404, "policy_unknown", "There is no rule \(name.prefix(64)); there are \(names)",
        field: "key")
    }
    guard key != .featureLevel else {
      throw HTTPProblem(
        400, OperatorRefusal.valueInvalid.name,
        "\(key.name) cannot be set; syncpay cluster finalize raises it", field: "value")
    }
    guard let value = key.value(try text("value")) else {
      throw HTTPProblem(
        400, OperatorRefusal.valueInvalid.name, "\(key.name) must be \(key.valuesText)",
        field: "value")
    }
    return .setPolicy(key, to: value)
  }

  // MARK: Fields

  subscript(_ name: String) -> String? { fields.first { $0.name == name }?.value }

  private func text(_ name: String) throws(HTTPProblem) -> String {
    guard let value = self[name] else {
      throw HTTPProblem(
        400, "field_missing", "Field \(name) is missing; add it to the request", field: name)
    }
    return value
  }

  private func node(_ name: String) throws(HTTPProblem) -> NodeID {
    guard let number = UInt16(try text(name)), (1...NodeID.countMax).contains(number) else {
      throw Self.invalid(name, "must be a node's number, 1 to \(NodeID.countMax)")
    }
    return NodeID(number)
  }

  private func nodeIfGiven(_ name: String) throws(HTTPProblem) -> NodeID? {
    self[name] == nil ? nil : try node(name)
  }

  static func invalid(_ name: String, _ what: String) -> HTTPProblem {
    HTTPProblem(400, "field_invalid", "Field \(name) \(what)", field: name)
  }
}

extension OperatorBody {
  /// Reads a JSON object. Each member must have a name in `known` and a string or number as its
  /// value, and may appear once.
  init(
    _ bytes: borrowing RawSpan, known: [String], lists: [String] = [], booleans: [String] = []
  ) throws(HTTPProblem) {
    var scanner = JSONScanner(bytes, limits: Self.limits)
    let body = try Self.value(&scanner, bytes, field: nil)
    guard case .object = body else { throw .operatorBodyNotObject(body.noun) }
    while let name = try Self.member(&scanner, bytes) {
      guard known.contains(name) else {
        throw HTTPProblem(
          400, "field_unknown",
          "There is no field \(name.prefix(64)); there are "
            + (known.isEmpty ? "none" : known.joined(separator: ", ")),
          field: String(name.prefix(64)))
      }
      guard names.insert(name).inserted else {
        throw HTTPProblem(
          400, "json_duplicate_key", "Field \(name) is specified twice; specify it once",
          field: name)
      }
      switch try Self.value(&scanner, bytes, field: name) {
      case .boolean(let value) where booleans.contains(name): fields.append((name, "\(value)"))
      case _ where booleans.contains(name): throw Self.invalid(name, "must be true or false")
      case .string(let text): fields.append((name, text.text(in: bytes)))
      case .number(let number):
        fields.append((name, OperationFields.whole(number.text(in: bytes))))
      case .array where lists.contains(name):
        while try Self.hasElement(&scanner, bytes) {
          guard case .string(let text) = try Self.value(&scanner, bytes, field: name) else {
            throw Self.invalid(name, "must be a list of strings")
          }
          fields.append((name, text.text(in: bytes)))
        }
      case .object, .array, .boolean, .null:
        throw Self.invalid(name, "must be a string or a number")
      }
    }
    do { try scanner.finish(in: bytes) } catch { throw HTTPProblem(error, field: nil) }
  }

  private static func value(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan, field: String?
  ) throws(HTTPProblem) -> JSONValue {
    do { return try scanner.value(in: bytes) } catch { throw HTTPProblem(error, field: field) }
  }

  private static func hasElement(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(HTTPProblem) -> Bool {
    do { return try scanner.element(in: bytes) } catch { throw HTTPProblem(error, field: nil) }
  }

  private static func member(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(HTTPProblem) -> String? {
    do { return try scanner.member(in: bytes)?.text(in: bytes) } catch {
      throw HTTPProblem(error, field: nil)
    }
  }
}

extension PolicyKey {
  /// Allowed values, as text for error messages.
  var valuesText: String {
    valueNames?.joined(separator: " or ")
      ?? "a whole number from \(range.lowerBound) to \(range.upperBound)"
  }
}
