/// The earlier operations that captures, voids and refunds refer to. Responses and statements take
/// accounts and references from them.
package struct Originals: Sendable {
  /// The longest chain of references: a refund refers to a capture, which refers to a hold.
  package static let depthMax = 2

  private var byID: [TransactionID: ClientOperation] = [:]

  package init() {}

  package mutating func add(_ operations: [ClientOperation]) {
    for operation in operations { byID[operation.id] = operation }
  }

  /// Returns the ids of the operations that must still be loaded to follow these references.
  package func missing(for names: [StepName]) -> Set<TransactionID> {
    Set((names + names.flatMap(holds)).map(\.id).filter { byID[$0] == nil })
  }

  private func members(_ name: StepName) -> ArraySlice<any OperationContent> {
    let all = byID[name.id]?.members ?? []
    return name.member.map { all.dropFirst($0).prefix(1) } ?? all[...]
  }

  /// The holds that an original has ended.
  private func holds(of name: StepName) -> [StepName] {
    members(name).flatMap(\.references).filter { !$0.mayBePayment }.map(\.name)
  }

  /// Returns the reference of an original. A capture without a reference uses its hold's.
  /// `accounts` are those of the step that refers to the original, with the receiver first.
  package func reference(of name: StepName, returnedBetween accounts: [AccountKey]) -> [UInt8]? {
    guard let operation = byID[name.id] else { return nil }
    var meant = [name.member]
    if name.member == nil, operation.isGroup {
      // The refund of a whole group does not say which leg each of its steps returns. These
      // accounts must not see the texts of legs between other accounts.
      let all = operation.members
      meant = all.indices.filter { parties(of: all[$0], depth: 1).contains(accounts) }
    }
    var texts = Set(meant.map { operation.reference(member: $0) })
    if let own = texts.count == 1 ? texts.first ?? nil : operation.content.reference { return own }
    let ended = meant.flatMap { holds(of: StepName(name.id, member: $0)) }
    texts = Set(ended.map { byID[$0.id]?.reference(member: $0.member) })
    return texts.count == 1 ? texts.first ?? nil : nil
  }

  /// Decides whether a reader may see a leg, given the leg's accounts and `all` accounts of its
  /// operation.
  package typealias Sight = (_ accounts: [AccountKey], _ all: [AccountKey]) -> Bool

  /// Returns the operations that a step inherits its reference and metadata from: the legs that it
  /// refers to, their group, and likewise the holds that those legs have ended.
  package func sources(of name: StepName, for sight: Sight?, depth: Int = 1)
    -> [any OperationContent]
  {
    guard depth <= Self.depthMax, let operation = byID[name.id] else { return [] }
    // The refund of a whole group names its payments and captures.
    var named = members(name).filter {
      name.member != nil || !operation.isGroup
        || [.detailedPayment, .capture].contains(type(of: $0).kind)
    }
    if let sight {
      func accounts(_ member: any OperationContent) -> [AccountKey] {
        member.accounts + parties(of: member, depth: 1).joined()
      }
      let all = operation.members.flatMap(accounts)
      named.removeAll { !sight(accounts($0), all) }
    }
    guard !named.isEmpty else { return [] }
    let holds = named.flatMap(\.references).filter { !$0.mayBePayment }
    return named + (operation.isGroup ? [operation.content] : [])
      + holds.flatMap { sources(of: $0.name, for: sight, depth: depth + 1) }
  }

  /// Returns the sender and the receiver of each step that a member may make, or empty if they are
  /// not known. With `originalMember`, only that member of a refunded group counts. `within` is the
  /// member's own operation, which it may refer to even if that was rejected.
  package func parties(
    of content: any OperationContent, within own: ClientOperation? = nil,
    originalMember: Int? = nil, depth: Int = 0
  ) -> [[AccountKey]] {
    guard let reference = content.references.first else {
      return content.accounts.count == 2 ? [content.accounts] : []
    }
    guard depth < Self.depthMax, let original = reference.id == own?.id ? own : byID[reference.id]
    else { return [[]] }
    let member = reference.name.member ?? originalMember
    // A refund returns payments and captures, and the others use a hold.
    let kinds: [EventKind] = reference.mayBePayment ? [.detailedPayment, .capture] : [.hold]
    let named = member.map { original.members.dropFirst($0).prefix(1) } ?? original.members[...]
    let pairs = named.filter { kinds.contains(type(of: $0).kind) }
      .flatMap { parties(of: $0, within: own, depth: depth + 1) }
    return reference.mayBePayment ? pairs.map { $0.reversed() } : pairs
  }
}
