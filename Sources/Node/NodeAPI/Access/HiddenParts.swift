import Ledger

/// What a reader of an operation may not see: the members and steps that concern only accounts
/// which it may neither read nor pay from.
struct HiddenParts: Sendable {
  /// The positions of the hidden members of a group.
  private(set) var members: Set<Int> = []
  /// The members with a hidden step, nil standing for an operation that is no group. The refund of
  /// a whole group may also have steps that are not hidden.
  private var withHiddenSteps: Set<Int?> = []
  private var viewer: RequestParty?

  /// Nothing is hidden.
  init() {}

  /// `steps`: one entry of each step that it made. `viewer`: see ``RequestParty/viewer``.
  init(
    of operation: ClientOperation, steps: @autoclosure () -> [NamedEntry], from viewer: RequestParty
  ) {
    guard viewer.isLimited, operation.content.stepCountMax > 1 else { return }
    self.viewer = viewer
    var seen: Set<Int?> = []
    for step in steps() {
      let member = step.entry.step?.member
      if hides(step) { withHiddenSteps.insert(member) } else { seen.insert(member) }
    }
    guard operation.isGroup else { return }
    for (place, member) in operation.members.enumerated() where !seen.contains(place) {
      // The accounts of a capture, a void or a refund that was not applied are not known.
      let isOwn =
        member.accounts.isEmpty && !withHiddenSteps.contains(place)
        && operation.principal == viewer.principal
      if !isOwn, !member.accounts.contains(where: { viewer.covers($0.name) }) {
        members.insert(place)
      }
    }
  }

  var isEmpty: Bool { members.isEmpty && withHiddenSteps.isEmpty }

  func hides(_ step: NamedEntry) -> Bool { viewer?.covers(step) == false }

  /// The steps that give members their amounts. A sum with a hidden part would disclose that.
  func stated(_ steps: [NamedEntry]) -> [NamedEntry] {
    withHiddenSteps.isEmpty
      ? steps : steps.filter { !withHiddenSteps.contains($0.entry.step?.member) }
  }
}

extension RequestParty {
  /// Whether the rules cover one of a step's accounts.
  func covers(_ step: NamedEntry) -> Bool { covers(step.sender.name) || covers(step.receiver.name) }
}
