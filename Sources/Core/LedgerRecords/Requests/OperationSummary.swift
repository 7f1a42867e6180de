/// What a node needs to know of an operation to admit it and to plan its work.
package struct OperationSummary: Equatable, Sendable {
  /// A bit for the type of each leg.
  private var kinds: UInt64 = 0
  /// See ``OperationContent/stepCountMax``.
  package private(set) var stepCountMax: Int = 0

  init() {}

  package init(of content: any OperationContent) {
    for leg in content.members { kinds |= 1 << type(of: leg).kind.rawValue }
    stepCountMax = content.stepCountMax
  }

  mutating func add(_ step: OperationStep) {
    kinds |= 1 << step.action.kind.rawValue
    stepCountMax += step.countMax
  }

  /// Returns whether the operation, or one of its legs, has a type.
  package func has(_ kind: EventKind) -> Bool { kinds & 1 << kind.rawValue != 0 }

  /// Whether the operation, or one of its legs, moves or reserves money.
  package var movesMoney: Bool {
    has(.detailedPayment) || has(.hold) || has(.adjustHold) || has(.capture) || has(.refund)
  }
}
