import LedgerRecords
import Books

/// What a reader of an operation may not see: the members and steps that concern only accounts
/// which it may neither read nor pay from.
struct HiddenParts: Sendable {
  /// The positions of the hidden legs of a group.
  private(set) var members: Set<Int> = []
  /// The members with a hidden step, nil standing for an operation that is not a group. The refund
  /// of a whole group may also have steps that are not hidden.
  private var withHiddenSteps: Set<Int?> = []
  private var viewer: RequestParty?

  /// Creates a value that hides nothing.
  init() {}

  /// Finds the parts that are hidden from `viewer` (see ``RequestParty/viewer``).
  init(of decided: DecidedOperation, from viewer: RequestParty) {
    let operation: ClientOperation = decided.operation
    // The receipt of an annotation has its target's fingerprint, which would let a reader test
    // guesses at the hidden legs.
    if decided.annotatedEvent != nil,
      decided.attempts.contains(where: {
        !viewer.covers($0.sender.name) && !viewer.covers($0.receiver.name)
      })
    {
      withHiddenSteps = [nil]
    }
    guard viewer.isLimited, decided.expired == nil, operation.content.stepCountMax > 1 else {
      return
    }
    self.viewer = viewer
    withHiddenSteps = Set(decided.steps.filter(hides).map { $0.entry.step?.member })
    guard operation.isGroup else { return }
    var seen: Set<Int?> = []
    _ = decided.concerns { account, member in
      if viewer.covers(account.name) { seen.insert(member) }
      return false
    }
    for (place, member) in operation.members.enumerated() where !seen.contains(place) {
      // A client sees its own captures, voids and refunds that made no entries.
      let isOwn =
        member.accounts.isEmpty && !withHiddenSteps.contains(place)
        && operation.principal == viewer.principal
      if !isOwn { members.insert(place) }
    }
  }

  var isEmpty: Bool { members.isEmpty && withHiddenSteps.isEmpty }

  func hides(_ step: NamedEntry) -> Bool { viewer?.covers(step) == false }

  /// Returns the steps from which the legs' amounts may be shown. A total that includes a hidden
  /// step would disclose that step's amount.
  func stated(_ steps: [NamedEntry]) -> [NamedEntry] {
    withHiddenSteps.isEmpty
      ? steps : steps.filter { !withHiddenSteps.contains($0.entry.step?.member) }
  }
}

extension RequestParty {
  /// Returns whether the rules cover one of a step's accounts.
  func covers(_ step: NamedEntry) -> Bool { covers(step.sender.name) || covers(step.receiver.name) }
}

extension DecidedOperation {
  /// Returns whether the operation is a capture, a void, an adjustment or a refund that `principal`
  /// has sent, or a group with one. Its sender may read it even if it concerns no account.
  func refersToOther(for principal: String?) -> Bool {
    principal != nil && expired == nil && operation.principal == principal
      && !operation.content.references.isEmpty
  }
}
