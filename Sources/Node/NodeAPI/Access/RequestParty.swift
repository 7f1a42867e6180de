import LedgerRecords

/// Who sent a request, and the accounts that it may concern.
package struct RequestParty: Equatable, Sendable {
  /// The principal; nil if clients need no authentication, or for an administration socket.
  package var principal: String?
  /// Prefixes of the accounts that the principal's rules allow for the endpoint; nil for all
  /// accounts.
  var prefixes: [[UInt8]]?
  /// All rules of the principal.
  private var rules: [AccessRule] = []

  /// Whether the request came through an administration socket.
  var isLocal = false
  /// False if only the administration socket serves changes of the cluster.
  package var mayAdminister = true
  /// Whether the listener demands credentials, and the endpoint has not checked any.
  package var isStranger: Bool = false

  /// Everybody, with access to all accounts.
  package static let anyone = RequestParty()
  /// Whoever may use an administration socket.
  package static let local = RequestParty(isLocal: true)

  /// The party of a principal; nil if none of its rules has one of these roles.
  init?(_ principal: String, _ rules: [AccessRule], roles: [AccessRole]) {
    let prefixes = rules.filter { roles.contains($0.role) }.map(\.prefix)
    guard !prefixes.isEmpty else { return nil }
    (self.principal, self.rules) = (principal, rules)
    self.prefixes = prefixes.contains([]) ? nil : prefixes
  }

  private init(isLocal: Bool = false) { self.isLocal = isLocal }

  /// Throws unless the party may see and change the rights of clients. Without authentication,
  /// somebody could give himself rights that stay valid when it is turned on.
  func requireKnown() throws(HTTPProblem) {
    guard isLocal || principal != nil else {
      throw HTTPProblem(
        403, "administration_elsewhere",
        "Clients' permissions are set through a node's administration socket "
          + "(admin.socket), or by a principal with the role access")
    }
  }

  /// The party as far as it has a role; nil if it does not have it. `accounts` includes `open`.
  func with(_ role: AccessRole) -> RequestParty? {
    guard let principal else { return self }
    return RequestParty(principal, rules, roles: role == .open ? [.open, .accounts] : [role])
  }

  /// The party with all accounts whose members of a group it sees.
  var viewer: RequestParty {
    guard isLimited, let principal else { return self }
    return RequestParty(principal, rules, roles: [.readEvents, .readBalances, .pay]) ?? self
  }

  /// The prefixes of the accounts whose limits its dry runs check: those whose balances it may read
  /// or spend. Nil for all.
  var checkedPrefixes: [[UInt8]]? {
    principal.flatMap {
      RequestParty($0, rules, roles: [.readBalances, .pay]).map(\.prefixes) ?? []
    }
  }

  /// Throws unless the party has a right that an operation needs.
  func require(_ right: OperationRight) throws(HTTPProblem) {
    guard let party = with(right.role), right.account != nil || !party.isLimited else {
      let role: String = right.role == .open ? "accounts or open" : right.role.name
      let extent: String =
        right.account != nil
        ? " for the \(right.field)" : right == .force ? "" : " without a prefix"
      let hint: String =
        right.role == .accounts && rules.contains { $0.role == .open }
        ? ". The role open can only open accounts with an explicit floor of 0 or more" : ""
      throw HTTPProblem(
        403, "role_missing", "\(principal ?? "") needs the role \(role)\(extent)\(hint)",
        field: right.field)
    }
    try party.require(right.account, field: right.field)
  }

  /// The accounts whose holds and payments the party may refer to; nil for all. Throws if it has no
  /// role for that. `mayCapture`: the role `capture` is one. `isAdjustment`: it is, but does not
  /// help.
  func scope(mayCapture: Bool, isAdjustment: Bool) throws(HTTPProblem) -> OperationScope? {
    func prefixes(_ role: AccessRole) -> [[UInt8]] { with(role).map { $0.prefixes ?? [[]] } ?? [] }
    let scope = OperationScope(paying: prefixes(.pay), capturing: prefixes(.capture))
    guard !scope.paying.isEmpty || mayCapture && !scope.capturing.isEmpty else {
      throw HTTPProblem(
        403, "role_missing",
        "\(principal ?? "") needs the role pay" + (mayCapture && !isAdjustment ? " or capture" : "")
      )
    }
    return scope.paying == [[]] ? nil : scope
  }

  /// Returns the senders whose operations the party may annotate, or nil for all.
  func annotationScope() throws(HTTPProblem) -> OperationScope? {
    guard let party = with(.annotate) else {
      throw HTTPProblem(403, "role_missing", "\(principal ?? "") needs the role annotate")
    }
    return party.prefixes.map { OperationScope(paying: $0, capturing: []) }
  }

  /// The names in a range that the rules cover, as ranges that ascend and do not overlap.
  func ranges(within wanted: NameRange = .all) -> [NameRange] {
    guard let prefixes else { return [wanted] }
    return NameRange.merged(prefixes.flatMap(AccessRule.ranges).compactMap(wanted.intersection))
  }

  /// Whether the party may know only some accounts.
  var isLimited: Bool { prefixes != nil }

  /// Whether the rules cover an account.
  func covers(_ account: [UInt8]) -> Bool { covers(account.span.bytes) }

  /// Whether the rules cover an account, given by its name's bytes.
  func covers(_ account: borrowing RawSpan) -> Bool {
    account.withUnsafeBytes { name in prefixes?.contains { AccessRule.covers($0, name) } ?? true }
  }

  /// Throws unless the rules cover an account. `field`: the part of the request that names it.
  func require(_ account: [UInt8]?, field: String) throws(HTTPProblem) {
    guard let prefixes else { return }
    guard let account, covers(account) else {
      let allowed = prefixes.map { String(decoding: $0, as: UTF8.self) }.joined(separator: ", ")
      throw HTTPProblem(
        403, "account_not_allowed",
        "\(principal ?? "") may use only the accounts under \(allowed); name one in "
          + field,
        field: field)
    }
  }
}
