import Bytes

/// What each principal may do, and the API keys. It follows from the access changes in the log.
package struct AccessTable: Hashable, Sendable {
  /// Most principals, and most API keys.
  package static let countMax = 1000
  /// Most bytes of the encoded table. It is one item of a snapshot.
  package static let byteCountMax = 256 << 10

  /// The rules of each principal that has any, in order.
  package private(set) var rules: [String: [AccessRule]] = [:]
  /// The valid API keys, by their id.
  package private(set) var keys: [UInt64: APIKey] = [:]
  /// Whether a principal was ever created. It decides no outcome, and snapshots of 1.6.0 lose it
  /// with the last principal. So it is left out wherever states are compared.
  package private(set) var hasHadPrincipal: Bool = false

  /// Stands for the number of principals if all of them were removed.
  private static let emptiedMark: UInt16 = .max

  /// A table without principals.
  package init() {}

  /// Whether no principal may do anything.
  package var isEmpty: Bool { rules.isEmpty && keys.isEmpty }

  /// Returns whether a principal has a role for the account with this name.
  package func grants(_ role: AccessRole, to principal: String, for name: [UInt8]) -> Bool {
    rules[principal]?.contains { $0.role == role && AccessRule.covers($0.prefix, name) } ?? false
  }

  /// Whether a change can be applied: the table has room for it, and a key is new and belongs to a
  /// principal with rules.
  package func allows(_ action: AccessAction) -> Bool {
    guard action.isWellFormed, isPossible(action) else { return false }
    var changed = self
    changed.carryOut(action)
    var writer = ByteWriter()
    changed.encode(into: &writer)
    return writer.count <= Self.byteCountMax
  }

  private func isPossible(_ action: AccessAction) -> Bool {
    switch action {
    case .setRules(let principal, let list):
      list.isEmpty || rules[principal] != nil || rules.count < Self.countMax
    case .addKey(let key):
      keys[key.id] == nil && keys.count < Self.countMax && rules[key.principal] != nil
    case .removeKey(let id): keys[id] != nil
    }
  }

  /// Applies a change. One that is not allowed changes nothing.
  mutating func apply(_ action: AccessAction) {
    if allows(action) { carryOut(action) }
  }

  private mutating func carryOut(_ action: AccessAction) {
    switch action {
    case .setRules(let principal, let list):
      rules[principal] = list.isEmpty ? nil : list
      hasHadPrincipal = hasHadPrincipal || !list.isEmpty
      if list.isEmpty { keys = keys.filter { $0.value.principal != principal } }
    case .addKey(let key): keys[key.id] = key
    case .removeKey(let id): keys[id] = nil
    }
  }

  /// Appends the table: u16 count and the rules of each principal, u16 count and the keys, each as
  /// the body of an access change without its stamp. Both lists are sorted. Unless `isCanonical`,
  /// the first count is ``emptiedMark`` after the removal of the last principal.
  func encode(into writer: inout ByteWriter, isCanonical: Bool = false) {
    let isEmptied: Bool = hasHadPrincipal && rules.isEmpty && !isCanonical
    writer.integer(isEmptied ? Self.emptiedMark : UInt16(rules.count))
    for (principal, list) in rules.sorted(by: { $0.key < $1.key }) {
      AccessAction.setRules(principal: principal, list).encode(into: &writer)
    }
    writer.integer(UInt16(keys.count))
    for (_, key) in keys.sorted(by: { $0.key < $1.key }) {
      AccessAction.addKey(key).encode(into: &writer)
    }
  }

  /// Reads what ``encode(into:isCanonical:)`` wrote. Throws if the order differs.
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    var lastPrincipal = ""
    let count: UInt16 = try reader.integer(UInt16.self, in: bytes)
    hasHadPrincipal = count > 0
    for _ in 0..<(count == Self.emptiedMark ? 0 : count) {
      let start = reader.offset
      let action = try AccessAction(from: &reader, in: bytes)
      guard case .setRules(let principal, let list) = action, !list.isEmpty,
        principal > lastPrincipal, isPossible(action)
      else { throw .invalidField("access.rules", offset: start) }
      lastPrincipal = principal
      carryOut(action)
    }
    var lastID: UInt64?
    for _ in 0..<(try reader.integer(UInt16.self, in: bytes)) {
      let start = reader.offset
      let action = try AccessAction(from: &reader, in: bytes)
      guard case .addKey(let key) = action, lastID.map({ key.id > $0 }) ?? true, isPossible(action)
      else { throw .invalidField("access.keys", offset: start) }
      lastID = key.id
      carryOut(action)
    }
  }
}
